//! Collections: items that a provider file's routes create, change, delete and search. See `docs/provider-files.md`.
//!
//! `items` stores them, `filter` selects them, `list` orders and pages them, and `write` changes them.

mod filter;
mod items;
mod list;
mod seed;
mod write;

use std::collections::BTreeMap;
use std::sync::Arc;

use minijinja::{Value, context};
use serde::Deserialize;
use toml::Spanned;

use super::expression::{Expression, is_present};
use super::handle::{mark_unmodelled, respond};
use super::route::Route;
use super::template::Template;
use super::value::{elements, member, text};
use super::word::Life;
use super::{DescribedCall, DescribedProvider};
use crate::attempt::{HttpRequest, search_lag};
use crate::ledger::Reply;
use crate::store::Tx;
pub(super) use filter::Filter;
use filter::Selection;
use items::Items;
pub(super) use items::MAX_ITEMS;
pub(super) use list::{Order, Paging};
use write::{Failure, Writer};

/// The settings of a collection.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Collection {
    /// The fields of a new item.
    defaults: Option<Template>,
    /// The fields that each change sets.
    on_change: Option<Template>,
    /// The fields that divide the collection, each with its value for a request.
    #[serde(default)]
    within: BTreeMap<String, Expression>,
    unique: Option<FieldNames>,
    unique_for: Option<Life>,
    /// The field whose numbers `serial` stays above.
    serial_field: Option<String>,
}

/// What a route does with its collection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Action {
    Create,
    Get,
    Update,
    Upsert,
    Delete,
    List,
}

/// The names of fields.
#[derive(Debug, Deserialize)]
#[serde(try_from = "toml::Value")]
pub(super) enum FieldNames {
    Listed(Vec<String>),
    Computed(Expression),
}

/// Items that a route's templates need beside its own.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Load {
    pub(super) from: Spanned<String>,
    id: Option<Expression>,
    #[serde(rename = "where")]
    condition: Option<Expression>,
    /// Whether deleted items are loaded too.
    #[serde(default)]
    with_deleted: bool,
}

impl Action {
    pub(super) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

impl TryFrom<toml::Value> for FieldNames {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value {
            toml::Value::String(source) => Expression::try_from(source).map(Self::Computed),
            other => other.try_into().map(Self::Listed).map_err(|_| {
                "write a list of field names, such as [\"email\"], or an expression that gives one".to_owned()
            }),
        }
    }
}

impl FieldNames {
    pub(super) fn is_empty(&self) -> bool {
        matches!(self, Self::Listed(names) if names.is_empty())
    }

    fn names(&self, values: &Value) -> Vec<String> {
        match self {
            Self::Listed(names) => names.clone(),
            Self::Computed(expression) => elements(&expression.value(values)).iter().map(text).collect(),
        }
    }
}

impl Load {
    pub(super) fn has_one_selection(&self) -> bool {
        self.id.is_some() != self.condition.is_some()
    }
}

impl Collection {
    /// Returns the fields that name the part of the collection which a request sees.
    fn part(&self, values: &Value) -> BTreeMap<String, Value> {
        let all = self
            .within
            .iter()
            .map(|(name, value)| (name.clone(), value.value(values)));
        all.filter(|(_, value)| is_present(value)).collect()
    }
}

impl DescribedProvider {
    /// Runs the action of a route, and renders the response.
    pub(super) fn act(
        &self,
        tx: &mut Tx<'_>,
        route: &Route,
        (request, call): (&HttpRequest, &DescribedCall),
        values: &Value,
    ) -> Result<Reply, String> {
        let name = route.collection.as_ref().map_or("", |name| name.get_ref());
        let mut items = self.items(tx, name);
        let selection = Selection::new(tx, route, items.collection, request, values);
        if route.lags {
            items.hide(search_lag::hidden_ids(tx));
        }
        let result = match route.action {
            Some(Action::List) => list::list(tx, &mut items, route, &selection, values).map_err(Failure::Template),
            Some(Action::Get) => get(tx, &mut items, route, &selection, call, values),
            _ => Writer::new(self, route, call, items, &selection).run(tx, values),
        };
        let (answer, found) = match result {
            Ok(found) => return respond(tx, route, &context! { ..found, ..values.clone() }),
            Err(Failure::Template(why)) => return Err(why),
            Err(Failure::NotFound(found)) => (self.not_found(route), found),
            Err(Failure::Taken(found)) => (&route.taken, found),
        };
        mark_unmodelled(tx, route, &found);
        tx.discard();
        answer.try_reply(&found)
    }

    /// Returns the items that a route loads, by the names that it gives them.
    pub(super) fn load(&self, tx: &mut Tx<'_>, route: &Route, values: &Value) -> Value {
        let load = |(name, load): (&String, &Load)| {
            let mut items = self.items(tx, load.from.get_ref());
            let loaded = match (&load.id, &load.condition) {
                (Some(id), _) => {
                    let ids = [text(&id.value(values)), "*".to_owned()];
                    let found = ids.iter().find_map(|id| {
                        items
                            .find(tx, id)
                            .filter(|at| load.with_deleted || !items[*at].is_deleted)
                    });
                    found.map(|at| items[at].fields.clone()).unwrap_or_default()
                }
                (None, condition) => {
                    let selection = Selection::of_condition(condition.as_ref()).with_deleted(load.with_deleted);
                    let found = selection.all(tx, &mut items, values);
                    found.into_iter().map(|at| items[at].fields.clone()).collect()
                }
            };
            (name.clone(), loaded)
        };
        route.load.iter().map(load).collect::<BTreeMap<_, _>>().into()
    }

    fn items(&self, tx: &mut Tx<'_>, name: &str) -> Items<'_> {
        let partition = format!("described.{}.items.{name}", self.description.name());
        Items::open(tx, partition.into(), &self.description.collections[name])
    }
}

/// Returns the id of the item that a request names; empty if it names none.
fn named_id(route: &Route, values: &Value) -> Result<String, String> {
    match &route.id {
        Some(template) => Ok(template.text(values)?.trim().to_owned()),
        None => Ok(text(&member(&member(values, "path"), "id"))),
    }
}

/// Finds the items that a request names, one for each element of a batch.
fn get(
    tx: &mut Tx<'_>,
    items: &mut Items<'_>,
    route: &Route,
    selection: &Selection<'_>,
    call: &DescribedCall,
    values: &Value,
) -> Result<Value, Failure> {
    let mut found = Vec::new();
    for values in call.each(values) {
        let id = named_id(route, &values)?;
        let own = selection.named(tx, items, &id, &values);
        if own.is_empty() && route.filters.is_empty() {
            return Err(Failure::NotFound(context! { id, ..values }));
        }
        found.extend(own);
    }
    Ok(results(items, &found))
}

/// Returns what templates see of the items that a request found or wrote.
fn results(items: &Items<'_>, found: &[usize]) -> Value {
    let ids: Vec<Arc<str>> = found.iter().map(|at| Arc::clone(&items[*at].id)).collect();
    let results: Vec<Value> = found.iter().map(|at| items[*at].fields.clone()).collect();
    context! { id => ids.first(), ids, stored => results.first().cloned().unwrap_or_default(), results }
}
