//! Which items a request selects. Every parameter is applied, known to select nothing, or marked as not modelled.

use minijinja::{Value, context};
use serde::Deserialize;

use super::items::Items;
use super::{Action, Collection};
use crate::attempt::HttpRequest;
use crate::mocks::described::expression::{Expression, is_present};
use crate::mocks::described::query::{Language, Predicate};
use crate::mocks::described::route::Route;
use crate::mocks::described::value::{member, members, text};
use crate::store::Tx;

/// What a parameter means.
#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(in crate::mocks::described) enum Filter {
    Condition(Expression),
    Query(Language),
}

impl TryFrom<toml::Value> for Filter {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value {
            toml::Value::String(source) => Expression::try_from(source).map(Self::Condition),
            toml::Value::Table(table) => {
                let language: Language = table
                    .try_into()
                    .map_err(|error: toml::de::Error| error.message().to_owned())?;
                language.check().map(|()| Self::Query(language))
            }
            _ => {
                Err("a filter is a condition, such as \"stored.email == value\", or a table with a `syntax`".to_owned())
            }
        }
    }
}

/// What an item must meet.
#[derive(Default)]
pub(super) struct Selection<'r> {
    collection: Option<&'r Collection>,
    condition: Option<&'r Expression>,
    has_filters: bool,
    with_deleted: bool,
    /// The given filters, each with the name of its parameter.
    filters: Vec<(String, Applied<'r>)>,
}

enum Applied<'r> {
    Condition(&'r Expression, Value),
    Query(Predicate),
    /// It was not understood, and matches nothing.
    Unknown,
}

impl<'r> Selection<'r> {
    /// Reads the parameters of a request, and marks those that the route does not understand.
    pub(super) fn new(
        tx: &mut Tx<'_>,
        route: &'r Route,
        collection: &'r Collection,
        request: &HttpRequest,
        values: &Value,
    ) -> Self {
        let mut selection = Self {
            collection: Some(collection),
            has_filters: !route.filters.is_empty(),
            ..Self::of_condition(route.condition.as_ref())
        };
        if selection.has_filters || route.action == Some(Action::List) {
            let query = form_urlencoded::parse(request.query.as_bytes());
            let query = query.map(|(name, value)| (name.into_owned(), Value::from(&*value)));
            let body = members(&member(values, "body"))
                .into_iter()
                .filter(|_| route.effect.is_none());
            for (name, value) in query.chain(body) {
                selection.add(tx, route, name, value);
            }
        }
        selection
    }

    /// Selects by a condition alone.
    pub(super) fn of_condition(condition: Option<&'r Expression>) -> Self {
        Self {
            condition,
            ..Self::default()
        }
    }

    /// Sets whether deleted items can match.
    pub(super) fn with_deleted(self, with_deleted: bool) -> Self {
        Self { with_deleted, ..self }
    }

    fn add(&mut self, tx: &mut Tx<'_>, route: &'r Route, name: String, value: Value) {
        let head = name.split('[').next().unwrap_or_default();
        let fits = |pattern: &str| match pattern.strip_suffix('*') {
            Some(start) => name.starts_with(start),
            None => pattern == name || pattern == head,
        };
        let is_known = route
            .ignored
            .iter()
            .chain(route.page.iter().flat_map(super::Paging::parameters))
            .any(|one| fits(one));
        let own = route.filters.get(&name);
        if (!is_present(&value) && route.effect.is_none()) || (is_known && own.is_none()) {
            return;
        }
        let by_pattern = || {
            route
                .filters
                .iter()
                .rev()
                .find(|(pattern, _)| fits(pattern))
                .map(|(_, filter)| filter)
        };
        let applied = match own.or_else(by_pattern) {
            Some(Filter::Condition(condition)) => Applied::Condition(condition, value),
            Some(Filter::Query(language)) => match language.parse(&name, &value, tx.now()) {
                Ok(predicate) => Applied::Query(predicate),
                Err(what) => {
                    tx.unmodelled(format!("{what} in the filter `{name}`"));
                    Applied::Unknown
                }
            },
            None => {
                let inner = members(&value);
                let below = format!("{name}.");
                if inner.is_empty()
                    || !route
                        .filters
                        .keys()
                        .chain(&route.ignored)
                        .any(|known| known.starts_with(&below))
                {
                    tx.unmodelled(format!("the parameter `{name}`"));
                    // Ignoring it would let a write reach every item.
                    return self
                        .filters
                        .extend(route.effect.is_some().then_some((name, Applied::Unknown)));
                }
                return inner
                    .into_iter()
                    .for_each(|(inner, value)| self.add(tx, route, format!("{below}{inner}"), value));
            }
        };
        self.filters.push((name, applied));
    }

    /// Lists all items that match, oldest first.
    pub(super) fn all(&self, tx: &mut Tx<'_>, items: &mut Items<'_>, values: &Value) -> Vec<usize> {
        let all = items.all(tx);
        self.among(tx, items, all, values)
    }

    /// Finds the item with this id if it matches. Without an id, lists all that match, provided that the route selects by anything.
    pub(super) fn named(&self, tx: &mut Tx<'_>, items: &mut Items<'_>, id: &str, values: &Value) -> Vec<usize> {
        if id.is_empty() && (self.has_filters || self.condition.is_some()) {
            return self.all(tx, items, values);
        }
        let found = items.find(tx, id);
        self.among(tx, items, found, values)
    }

    fn among(
        &self,
        tx: &mut Tx<'_>,
        items: &Items<'_>,
        candidates: impl IntoIterator<Item = usize>,
        values: &Value,
    ) -> Vec<usize> {
        let part = self
            .collection
            .map(|collection| collection.part(values))
            .unwrap_or_default();
        let part: Vec<_> = part.iter().map(|(name, value)| (name, text(value))).collect();
        let matches = |at: &usize| {
            let stored = &items[*at].fields;
            let is_in_part = part.iter().all(|(name, value)| text(&member(stored, name)) == *value);
            is_in_part && (self.with_deleted || items.is_visible(*at)) && self.matches(tx, stored, values)
        };
        candidates.into_iter().filter(matches).collect()
    }

    fn matches(&self, tx: &mut Tx<'_>, stored: &Value, values: &Value) -> bool {
        let values = context! { stored, ..values.clone() };
        if self.condition.is_some_and(|condition| !condition.holds(&values)) {
            return false;
        }
        let mut unknown = None;
        for (name, filter) in &self.filters {
            let result = match filter {
                Applied::Condition(condition, value) => {
                    let result = condition.try_value(&context! { name, value, ..values.clone() });
                    result
                        .map(|result| result.is_true())
                        .ok_or_else(|| "the value".to_owned())
                }
                Applied::Query(predicate) => predicate(stored),
                Applied::Unknown => Ok(false),
            };
            match result {
                Ok(true) => {}
                Ok(false) => return false,
                Err(what) => unknown = Some(format!("{what} in the filter `{name}`")),
            }
        }
        // Only what decides about an item is marked.
        unknown.map(|what| tx.unmodelled(what)).is_none()
    }
}
