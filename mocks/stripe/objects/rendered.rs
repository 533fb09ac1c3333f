//! An object as a response shows it, with its expanded objects.

use std::sync::Arc;

use bytes::Bytes;
use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::ObjectVersion;
use crate::ledger::RenderBody;
use crate::mocks::stripe::indented::pretty;

/// A version of an object, with its expanded objects. It always renders to the same bytes.
#[derive(Clone, Debug)]
pub(crate) struct RenderedObject {
    pub(crate) thing: ObjectVersion,
    pub(crate) expanded: Option<Box<[(&'static str, Expanded)]>>,
}

/// What a response shows in place of an id.
#[derive(Clone, Debug)]
pub(crate) enum Expanded {
    One(RenderedObject),
    Many(ListPage),
    Each(Vec<RenderedObject>),
    /// A value that is no object of its own.
    Value(Value),
    /// Fields that are set in the object's JSON, beside its own or in their place.
    Overrides(Vec<(&'static str, Override)>),
}

/// The value of a field that is set in an object's JSON.
#[derive(Clone, Debug)]
pub(crate) enum Override {
    Given(Expanded),
    /// The first value that the JSON has at one of these pointers.
    CopyOf(&'static [&'static str]),
}

/// The name under which `Expanded::Overrides` stands among the expanded fields.
const OVERRIDES: &str = "";

/// A page of a list.
#[derive(Clone, Debug)]
pub(crate) struct ListPage {
    pub(crate) url: Box<str>,
    pub(crate) has_more: bool,
    pub(crate) data: Vec<RenderedObject>,
    /// The number of objects over all pages: in a list inside an object, and in a search result that was asked for it.
    pub(crate) total_count: Option<usize>,
    /// The additional fields of a search result.
    pub(crate) search: Option<SearchPage>,
}

/// The additional fields of a search result.
#[derive(Clone, Debug)]
pub(crate) struct SearchPage {
    /// The token of the next page.
    pub(crate) next_page: Option<Box<str>>,
}

/// A reference to another object in the JSON: an id or the expanded object.
#[derive(Debug)]
pub(crate) enum Link<'s> {
    Null,
    Id(&'s str),
    /// An id that is derived while rendering.
    Made(String),
    Expanded(&'s Expanded),
}

/// An array of references in the JSON.
#[derive(Debug)]
pub(crate) enum Links<'s> {
    Ids(&'s [Arc<str>]),
    Expanded(&'s Expanded),
}

impl RenderedObject {
    /// Sets fields in the object's JSON.
    pub(crate) fn with_overrides(mut self, mut fields: Vec<(&'static str, Override)>) -> Self {
        if fields.is_empty() {
            return self;
        }
        let mut expanded = self.expanded.take().map(Vec::from).unwrap_or_default();
        match expanded.iter_mut().find(|(name, _)| *name == OVERRIDES) {
            Some((_, Expanded::Overrides(earlier))) => earlier.append(&mut fields),
            _ => expanded.push((OVERRIDES, Expanded::Overrides(fields))),
        }
        self.expanded = Some(expanded.into());
        self
    }

    /// Sets one field in the object's JSON.
    pub(crate) fn with_value(self, field: &'static str, value: Value) -> Self {
        self.with_overrides(vec![(field, Override::Given(Expanded::Value(value)))])
    }

    /// Returns the JSON of an optional reference.
    pub(crate) fn link<'s>(&'s self, field: &str, id: &'s Option<Arc<str>>) -> Link<'s> {
        match (self.expansion(field), id) {
            (Some(expanded), _) => Link::Expanded(expanded),
            (None, Some(id)) => Link::Id(id),
            (None, None) => Link::Null,
        }
    }

    /// Returns the JSON of a reference that always exists.
    pub(crate) fn link_to<'s>(&'s self, field: &str, id: &'s str) -> Link<'s> {
        self.expansion(field).map_or(Link::Id(id), Link::Expanded)
    }

    /// Returns the JSON of an optional reference with a derived id.
    pub(crate) fn link_made(&self, field: &str, id: Option<String>) -> Link<'_> {
        let made = || id.map_or(Link::Null, Link::Made);
        self.expansion(field).map_or_else(made, Link::Expanded)
    }

    /// Returns the JSON of an array of references.
    pub(crate) fn links<'s>(&'s self, field: &str, ids: &'s [Arc<str>]) -> Links<'s> {
        self.expansion(field).map_or(Links::Ids(ids), Links::Expanded)
    }

    pub(crate) fn expansion(&self, field: &str) -> Option<&Expanded> {
        let expanded = self.expanded.as_deref().unwrap_or_default();
        expanded.iter().find(|(name, _)| *name == field).map(|(_, e)| e)
    }
}

/// An object's own JSON, without its overrides.
pub(super) struct OwnJson<'s>(pub(super) &'s RenderedObject);

impl Serialize for RenderedObject {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Some(Expanded::Overrides(fields)) = self.expansion(OVERRIDES) else {
            return OwnJson(self).serialize(serializer);
        };
        let mut json = json!(OwnJson(self));
        for (name, field) in fields {
            json[*name] = match field {
                Override::Given(value) => json!(value),
                Override::CopyOf(pointers) => json!(pointers.iter().find_map(|pointer| json.pointer(pointer))),
            };
        }
        json.serialize(serializer)
    }
}

impl RenderBody for RenderedObject {
    fn render(&self) -> Bytes {
        pretty(self).into()
    }
}

impl RenderBody for ListPage {
    fn render(&self) -> Bytes {
        pretty(self).into()
    }
}

impl Serialize for ListPage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut page = serializer.serialize_struct("Page", 6)?;
        let kind = if self.search.is_some() { "search_result" } else { "list" };
        page.serialize_field("object", kind)?;
        page.serialize_field("data", &self.data)?;
        page.serialize_field("has_more", &self.has_more)?;
        if let Some(found) = &self.search {
            page.serialize_field("next_page", &found.next_page)?;
        }
        if let Some(total) = self.total_count {
            page.serialize_field("total_count", &total)?;
        }
        page.serialize_field("url", &self.url)?;
        page.end()
    }
}

impl Serialize for Expanded {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::One(shown) => shown.serialize(serializer),
            Self::Many(page) => page.serialize(serializer),
            Self::Each(shown) => serializer.collect_seq(shown),
            Self::Value(value) => value.serialize(serializer),
            Self::Overrides(_) => serializer.serialize_none(),
        }
    }
}

impl Serialize for Link<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Null => serializer.serialize_none(),
            Self::Id(id) => serializer.serialize_str(id),
            Self::Made(id) => serializer.serialize_str(id),
            Self::Expanded(expanded) => expanded.serialize(serializer),
        }
    }
}

impl Serialize for Links<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Ids(ids) => serializer.collect_seq(ids.iter()),
            Self::Expanded(expanded) => expanded.serialize(serializer),
        }
    }
}
