//! The filter of a query for Notion's pages. Source: developers.notion.com, "Filter data source entries".

use minijinja::Value;
use minijinja::value::ValueKind;
use time::{Duration, OffsetDateTime};

use super::{Comparison, Condition, Predicate, Understood, check_depth, join, not};
use crate::mocks::described::value::{elements, field, is_null, member, members, text, time_in};

const TEXT_TYPES: [&str; 7] = ["title", "rich_text", "url", "email", "phone_number", "text", "phone"];
const LIST_TYPES: [&str; 4] = ["multi_select", "people", "relation", "files"];
const DATE_TYPES: [&str; 3] = ["date", "created_time", "last_edited_time"];
const OTHER_TYPES: [&str; 4] = ["number", "checkbox", "select", "status"];

pub(super) fn parse(filter: &Value, now: OffsetDateTime) -> Understood<Predicate> {
    let condition = nested(filter, now, 0)?;
    Ok(Box::new(move |page| {
        condition(page).ok_or_else(|| "a property that may be the title under another name".to_owned())
    }))
}

fn nested(filter: &Value, now: OffsetDateTime, depth: usize) -> Understood<Condition> {
    check_depth(depth)?;
    for word in ["and", "or"] {
        let inner = member(filter, word);
        if !is_null(&inner) {
            let all: Vec<_> = elements(&inner)
                .iter()
                .map(|one| nested(one, now, depth + 1))
                .collect::<Understood<_>>()?;
            return Ok(join(word == "and" || all.is_empty(), all));
        }
    }
    let mut kinds = members(filter);
    kinds.retain(|(name, _)| !["property", "timestamp", "type"].contains(&name.as_str()));
    let [(kind, tests)] = &kinds[..] else {
        return Err("a condition without exactly one type".to_owned());
    };
    if ![&TEXT_TYPES[..], &LIST_TYPES, &DATE_TYPES, &OTHER_TYPES]
        .concat()
        .contains(&kind.as_str())
    {
        return Err(format!("the type `{kind}`"));
    }
    let compares_text = members(tests).iter().any(|(name, _)| !name.ends_with("_empty"));
    let tests: Vec<_> = members(tests)
        .iter()
        .map(|(name, given)| relative_date(kind, name, now).map_or_else(|| test(kind, name, given.clone()), Ok))
        .collect::<Understood<_>>()?;
    if tests.is_empty() {
        return Err("an empty condition".to_owned());
    }
    let (test, kind, name) = (join(true, tests), kind.clone(), text(&member(filter, "property")));
    Ok(Box::new(move |page| {
        let (own, title) = (property(page, &name), || test(&plain(&property(page, "title"))));
        match kind.as_str() {
            "created_time" | "last_edited_time" => test(&member(page, &kind)),
            // A client that is given no schema writes the title under the default name.
            "title" if is_null(&own) => title(),
            "rich_text" | "text" if is_null(&own) && compares_text && !is_null(&property(page, "Name")) => {
                test(&own).filter(|holds| *holds || title() != Some(true))
            }
            _ => test(&plain(&own)),
        }
    }))
}

/// Finds a property by its name or its id. That of the title is `title`.
fn property(page: &Value, name: &str) -> Value {
    let properties = member(page, "properties");
    let has_id = |property: &Value| {
        text(&member(property, "id")) == name || (name == "title" && !is_null(&member(property, name)))
    };
    let by_id = || {
        members(&properties)
            .into_iter()
            .map(|(_, property)| property)
            .find(has_id)
    };
    Some(member(&properties, name))
        .filter(|own| !is_null(own))
        .or_else(by_id)
        .unwrap_or_default()
}

/// Returns what a property holds, without its formatting: a text, a number, a boolean, or a list of names or ids.
fn plain(property: &Value) -> Value {
    let mut contents = members(property)
        .into_iter()
        .filter(|(name, _)| name != "id" && name != "type");
    let (kind, content) = contents
        .next()
        .unwrap_or_else(|| ("title".to_owned(), property.clone()));
    let first_of =
        |value: &Value, names: &[&str]| names.iter().map(|name| field(value, name)).find(|own| !is_null(own));
    match kind.as_str() {
        "title" | "rich_text" if content.kind() == ValueKind::Seq => {
            let parts = elements(&content)
                .into_iter()
                .filter_map(|part| first_of(&part, &["plain_text", "text.content"]));
            parts.map(|part| text(&part)).collect::<String>().into()
        }
        "multi_select" | "files" => elements(&content)
            .iter()
            .filter_map(|one| first_of(one, &["name", "id"]))
            .collect(),
        "people" | "relation" => elements(&content).iter().map(|one| member(one, "id")).collect(),
        _ => first_of(&content, &["name", "start"]).unwrap_or(content),
    }
}

/// Returns the condition for a name such as `past_week`. It counts whole days in UTC, today among them.
fn relative_date(kind: &str, name: &str, now: OffsetDateTime) -> Option<Condition> {
    let (direction, span) = name.split_once('_').filter(|_| DATE_TYPES.contains(&kind))?;
    let days = Duration::days(match span {
        "week" => 7,
        "month" => 30,
        "year" => 365,
        _ => return None,
    });
    let range = match direction {
        "past" => now.saturating_sub(days).date()..=now.date(),
        "next" => now.date()..=now.saturating_add(days).date(),
        _ => return None,
    };
    let day = |own: &Value| Some(time_in(own)?.checked_to_offset(time::UtcOffset::UTC)?.date());
    Some(Box::new(move |own| {
        Some(day(own).is_some_and(|day| range.contains(&day)))
    }))
}

/// Returns the condition on the plain value of a property.
fn test(kind: &str, name: &str, given: Value) -> Understood<Condition> {
    let opposite = match name {
        "does_not_equal" => "equals",
        "does_not_contain" => "contains",
        "is_not_empty" => "is_empty",
        _ => "",
    };
    if !opposite.is_empty() {
        return test(kind, opposite, given).map(not);
    }
    if given.kind() == ValueKind::Seq {
        let any = elements(&given)
            .into_iter()
            .map(|one| test(kind, name, text(&one).into()));
        return Ok(join(false, any.collect::<Understood<_>>()?));
    }
    let wanted = text(&given).to_lowercase();
    let in_text = |test: fn(&str, &str) -> bool| -> Condition {
        let wanted = wanted.clone();
        Box::new(move |own| Some(test(&text(own).to_lowercase(), &wanted)))
    };
    let comparison = match name {
        _ if given.kind() == ValueKind::Map || (kind == "people" && wanted == "me") => {
            return Err(format!("the condition `{name}` with this value"));
        }
        "is_empty" => return Ok(Box::new(|own| Some(is_null(own) || own.len() == Some(0)))),
        "contains" if LIST_TYPES.contains(&kind) => {
            let is_id = kind != "multi_select";
            let bare = move |one: &Value| if is_id { text(one).replace('-', "") } else { text(one) };
            return Ok(Box::new(move |own| {
                Some(elements(own).iter().any(|one| bare(one) == bare(&given)))
            }));
        }
        "contains" => return Ok(in_text(|own, wanted| own.contains(wanted))),
        "starts_with" => return Ok(in_text(|own, wanted| own.starts_with(wanted))),
        "ends_with" => return Ok(in_text(|own, wanted| own.ends_with(wanted))),
        "equals" if kind == "checkbox" => return Ok(Box::new(move |own| Some(own.is_true() == (wanted == "true")))),
        "equals" if TEXT_TYPES.contains(&kind) => return Ok(Box::new(move |own| Some(text(own) == text(&given)))),
        "equals" => Comparison::Equal,
        "greater_than" | "after" => Comparison::Greater,
        "less_than" | "before" => Comparison::Less,
        "greater_than_or_equal_to" | "on_or_after" => Comparison::GreaterOrEqual,
        "less_than_or_equal_to" | "on_or_before" => Comparison::LessOrEqual,
        _ => return Err(format!("the condition `{name}`")),
    };
    let is_date = DATE_TYPES.contains(&kind);
    if is_date && time_in(&given).is_none() {
        return Err(format!("the date `{wanted}`"));
    }
    // A date without a time stands for its whole day.
    let is_day = is_date && wanted.len() == 10;
    Ok(Box::new(move |own| {
        let day = text(own).get(..10).filter(|_| is_day).map(Value::from);
        Some(comparison.of(day.as_ref().unwrap_or(own), &given) == Some(true))
    }))
}
