//! `GET /v1/…/search`: objects by a query. Results lag by a configured time, as Stripe's do by up to a minute or more. So a test
//! catches code that searches for recent objects where it should list them.

mod fields;
mod query;
#[cfg(test)]
mod tests;
mod visibility;

use std::sync::Arc;

use super::context::{Context, OperationResult};
use super::error::{StripeError, StripeResult};
use super::list;
use super::metadata::Metadata;
use super::objects::ObjectVersion;
use crate::store::Object;

use query::SearchQuery;
pub(crate) use visibility::{SearchVisibility, note};

/// A resource that can be searched.
pub(crate) trait Searchable: Object + Sized {
    /// The name in paths and messages, such as `customers`.
    const NAME: &'static str;
    /// The query fields, without metadata.
    const FIELDS: &'static [(&'static str, FieldType)];

    /// The table of versions that are not yet visible.
    const NOTES: &'static str;
    /// The table of visible versions.
    const INDEX: &'static str;

    /// Returns the value of a query field.
    fn field_value(&self, field: &str) -> FieldValue<'_>;

    fn metadata(&self) -> &Metadata;

    fn created(&self) -> i64;

    /// Returns whether searches can find the object. Deleted objects cannot be found.
    fn living(&self) -> bool {
        true
    }
}

/// The type of a query field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldType {
    /// Matches the whole text.
    Token,
    /// Matches the whole text or a part of it.
    Text,
    Number,
    Flag,
}

/// The value of a query field.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldValue<'o> {
    None,
    Text(&'o str),
    Number(i64),
    Flag(bool),
}

impl<'o> From<Option<&'o str>> for FieldValue<'o> {
    fn from(text: Option<&'o str>) -> Self {
        text.map_or(Self::None, Self::Text)
    }
}

/// The value of `expand[]` that asks for the number of results over all pages.
pub(crate) const TOTAL: &str = "total_count";

/// The parameters of a search.
pub(crate) const SEARCH: &[&str] = &["limit#", "page$", "query$"];

/// Searches for objects of a type.
pub(crate) fn search<T: Searchable>(context: &mut Context<'_, '_>) -> StripeResult<OperationResult>
where
    ObjectVersion: From<Arc<T>>,
{
    let query = SearchQuery::read::<T>(context.params.required("query")?)?;
    let limit = list::limit(&context.params)?;
    let page = context.params.text("page")?;
    let hidden = crate::attempt::search_lag::hidden_ids(context.tx);
    let matches = |object: &Arc<T>| object.living() && query.matches(&**object) && !hidden.contains(&object.id());
    let counts = context.params.list("expand")?.contains(&TOTAL);
    let tx = &*context.tx;
    let one_more = limit + 1;
    let total;
    let mut found: Vec<Arc<T>> = if context.search_lag.is_zero() {
        total = counts.then(|| tx.list::<T>().filter(matches).count());
        match page {
            None => tx.list::<T>().filter(matches).take(one_more).collect(),
            Some(page) => {
                let older = tx.older::<T>(&last_of(page)?).ok_or_else(no_such_page)?;
                older.filter(matches).take(one_more).collect()
            }
        }
    } else {
        let mut all: Vec<_> = visibility::visible::<T>(tx, context.search_lag)
            .filter(matches)
            .collect();
        total = counts.then_some(all.len());
        all.sort_by_key(|object| std::cmp::Reverse(object.created()));
        let after = page.map(last_of).transpose()?;
        let start = match &after {
            None => 0,
            Some(last) => all.iter().position(|o| o.id() == *last).ok_or_else(no_such_page)? + 1,
        };
        all.into_iter().skip(start).take(one_more).collect()
    };
    let has_more = found.len() > limit;
    found.truncate(limit);
    let next_page = found.last().filter(|_| has_more).map(|last| token_of(&last.id()));
    let data = found.into_iter().map(ObjectVersion::from).collect();
    Ok(OperationResult::Found { data, next_page, total })
}

/// Returns the token of the page after an object.
fn token_of(id: &str) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::URL_SAFE_NO_PAD.encode(id)
}

fn last_of(token: &str) -> StripeResult<Arc<str>> {
    use base64::Engine as _;
    let bytes = base64::engine::general_purpose::URL_SAFE_NO_PAD.decode(token);
    let id = bytes.ok().and_then(|bytes| String::from_utf8(bytes).ok());
    id.map(Arc::from).ok_or_else(no_such_page)
}

fn no_such_page() -> Box<StripeError> {
    StripeError::invalid("The page token is invalid: take it from `next_page` of a search response.").param("page")
}
