//! Translates the parameters of an older API version to today's.

use std::borrow::Cow;

use super::ApiVersion;
use super::table::{CLOVER, PARAMETERS, Translation};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::form::{self, FormFields};
use crate::mocks::stripe::objects::Price;
use crate::store::Tx;

/// The texts of a request, each with its full name.
pub(super) type Pairs = Vec<(String, String)>;

/// The parameters of a request in today's version.
#[derive(Debug)]
pub(crate) struct Translated<'f> {
    pub(crate) fields: Cow<'f, FormFields>,
    /// Today's names, each with the name that the request used.
    renamed: Vec<(String, String)>,
}

impl Translated<'_> {
    /// Lets an error name its parameter as the request did.
    pub(crate) fn with_name_as_sent(&self, mut failure: Box<StripeError>) -> Box<StripeError> {
        let renamed = self
            .renamed
            .iter()
            .find(|(today, _)| failure.param.as_ref() == Some(today));
        if let Some((today, sent)) = renamed {
            failure.message = failure.message.replace(today, sent).into();
            failure.param = Some(sent.clone());
        }
        failure
    }
}

/// Applies the rows of the table that an operation has in a version, in their order.
pub(crate) fn translate_parameters<'f>(
    tx: &Tx<'_>,
    version: ApiVersion<'_>,
    operation: &str,
    fields: &'f FormFields,
) -> StripeResult<Translated<'f>> {
    let rows = if version.is_before(CLOVER) { PARAMETERS } else { &[] };
    let rows = rows
        .iter()
        .filter(|row| version.is_before(row.removed_in) && row.operations.contains(&operation));
    let mut rows = rows.peekable();
    let mut renamed = Vec::new();
    if rows.peek().is_none() {
        let fields = Cow::Borrowed(fields);
        return Ok(Translated { fields, renamed });
    }
    let canonical = fields.canonical(None).into_iter();
    let mut pairs: Pairs = canonical
        .map(|(name, value)| (name.into_owned(), value.to_owned()))
        .collect();
    for row in rows {
        match row.translation {
            Translation::Renamed(old, new) => rename(&mut pairs, old, new, &mut renamed)?,
            Translation::Implies(given, name, value) => imply(&mut pairs, given, name, value),
            Translation::NotModelled(name) if pairs.iter().any(|(sent, value)| sent == name && !value.is_empty()) => {
                let message = format!("`{name}` asks for something that is not modelled here.");
                return Err(StripeError::invalid(message).unmodelled_param(name));
            }
            Translation::NotModelled(name) => pairs.retain(|(sent, _)| sent != name),
            Translation::Computed(translate) => translate(tx, &mut pairs),
        }
    }
    drop_needless_clearing(&mut pairs, &renamed);
    let fields = form::of_pairs(pairs).map_err(|invalid| StripeError::invalid(invalid.to_string()))?;
    let fields = Cow::Owned(fields);
    Ok(Translated { fields, renamed })
}

/// Matches the beginning of a full name. Returns what `*` in the pattern stands for, and the rest of the name.
fn matched<'n>(name: &'n str, pattern: &str) -> Option<(&'n str, &'n str)> {
    let (index, rest) = match pattern.split_once('*') {
        None => ("", name.strip_prefix(pattern)?),
        Some((before, after)) => {
            let rest = name.strip_prefix(before)?;
            let (index, rest) = rest.split_at(rest.find(']')?);
            (index, rest.strip_prefix(after)?)
        }
    };
    (rest.is_empty() || rest.starts_with('[')).then_some((index, rest))
}

fn rename(pairs: &mut Pairs, old: &str, new: &str, renamed: &mut Vec<(String, String)>) -> StripeResult<()> {
    for place in 0..pairs.len() {
        let (name, value) = &pairs[place];
        let Some((index, rest)) = matched(name, old) else {
            continue;
        };
        let today = match new.split_once("[0]") {
            // What has become the only item of a list is cleared by clearing the list.
            Some((list, _)) if value.is_empty() => list.to_owned(),
            _ => new.replace('*', index) + rest,
        };
        if !value.is_empty() && pairs.iter().any(|(other, _)| *other == today) {
            let message = format!("You may only specify one of these parameters: {name}, {today}.");
            return Err(StripeError::invalid(message).param(name));
        }
        let sent = std::mem::replace(&mut pairs[place].0, today.clone());
        renamed.push((today, sent));
    }
    Ok(())
}

/// Drops a renamed parameter that only clears what another one clears or sets, as in `coupon=X&promotion_code=`.
fn drop_needless_clearing(pairs: &mut Pairs, renamed: &[(String, String)]) {
    for (today, _) in renamed {
        let empty = pairs.iter().position(|(name, value)| name == today && value.is_empty());
        let uses = pairs.iter().filter(|(name, _)| matched(name, today).is_some()).count();
        if let Some(place) = empty.filter(|_| uses > 1) {
            pairs.remove(place);
        }
    }
}

/// Adds a parameter that is missing. `given` is the name that asks for it, or `name=value`, or empty for every request.
fn imply(pairs: &mut Pairs, given: &str, name: &str, value: &str) {
    let index_of = |(sent, text): &(String, String)| match given.split_once('=') {
        Some((name, value)) => (sent == name && text == value).then(String::new),
        None if given.is_empty() => Some(String::new()),
        None => matched(sent, given).map(|(index, _)| index.to_owned()),
    };
    for index in pairs.iter().filter_map(index_of).collect::<Vec<_>>() {
        let name = name.replace('*', &index);
        if pairs.iter().all(|(other, _)| *other != name) {
            pairs.push((name, value.to_owned()));
        }
    }
}

/// Replaces a session's `trial_from_plan` by the days of the longest trial among its prices.
pub(super) fn trial_from_plan(tx: &Tx<'_>, pairs: &mut Pairs) {
    let wanted = ("subscription_data[trial_from_plan]".to_owned(), "true".to_owned());
    let is_wanted = pairs.contains(&wanted);
    pairs.retain(|(name, _)| *name != wanted.0);
    let ids = pairs
        .iter()
        .filter(|(name, _)| matched(name, "line_items[*][price]").is_some());
    let days = ids.filter_map(|(_, id)| tx.get::<Price>(id)?.trial_days).max();
    if let Some(days) = days.filter(|days| is_wanted && *days > 0) {
        imply(pairs, "", "subscription_data[trial_period_days]", &days.to_string());
    }
}
