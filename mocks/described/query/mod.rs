//! The query languages in which clients filter a collection. Each turns a parameter into a predicate, or names the part that it does not
//! understand.

mod airtable;
mod hubspot;
mod notion;
mod postgrest;
mod sql;
#[cfg(test)]
mod tests;
mod tokens;
mod words;

use minijinja::Value;
use serde::Deserialize;
use time::OffsetDateTime;

use super::value::{is_equal, is_null, order, text};
pub(super) use words::matches_search;

/// The deepest nesting of a query. The limit protects the stack.
const MAX_DEPTH: usize = 64;

/// A result, or the words for what is not understood: "the function `REGEX_MATCH`".
type Understood<T> = Result<T, String>;

/// Says whether a stored item matches.
pub(super) type Predicate = Box<dyn Fn(&Value) -> Understood<bool>>;

/// A condition that can be unknown, as a comparison with `null` is in SQL.
type Condition = Box<dyn Fn(&Value) -> Option<bool>>;

/// The language of a parameter.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Language {
    syntax: Syntax,
    /// The fields that a query may name, where the service has others that the mock does not keep.
    #[serde(default)]
    fields: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Syntax {
    Airtable,
    Hubspot,
    Notion,
    Odata,
    Postgrest,
    Sql,
}

impl Language {
    pub(super) fn check(&self) -> Result<(), String> {
        match matches!(self.syntax, Syntax::Odata | Syntax::Sql) == self.fields.is_empty() {
            true => Err(
                "the syntaxes odata and sql need `fields`, such as [\"subject\"], and the others take none".to_owned(),
            ),
            false => Ok(()),
        }
    }

    /// Parses the value of the parameter with this name.
    pub(super) fn parse(&self, name: &str, value: &Value, now: OffsetDateTime) -> Understood<Predicate> {
        let condition = match self.syntax {
            Syntax::Airtable => return airtable::parse(&text(value), now),
            Syntax::Hubspot => hubspot::parse(name, value)?,
            Syntax::Notion => return notion::parse(value, now),
            Syntax::Postgrest => return postgrest::parse(name, &text(value), now),
            Syntax::Odata | Syntax::Sql => sql::parse(&text(value), self.syntax == Syntax::Odata, &self.fields)?,
        };
        Ok(Box::new(move |stored| Ok(condition(stored) == Some(true))))
    }
}

/// A comparison of two values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Comparison {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

impl Comparison {
    /// Reads any of the usual spellings.
    fn named(name: &str) -> Option<Self> {
        Some(match name.to_ascii_lowercase().as_str() {
            "=" | "eq" => Self::Equal,
            "!=" | "<>" | "ne" | "neq" => Self::NotEqual,
            "<" | "lt" => Self::Less,
            "<=" | "le" | "lte" => Self::LessOrEqual,
            ">" | "gt" => Self::Greater,
            ">=" | "ge" | "gte" => Self::GreaterOrEqual,
            _ => return None,
        })
    }

    /// Compares two values; unknown if one is `null`.
    fn of(self, one: &Value, other: &Value) -> Option<bool> {
        if is_null(one) || is_null(other) {
            return None;
        }
        Some(match self {
            Self::Equal => is_equal(one, other),
            Self::NotEqual => !is_equal(one, other),
            Self::Less => order(one, other)?.is_lt(),
            Self::LessOrEqual => order(one, other)?.is_le(),
            Self::Greater => order(one, other)?.is_gt(),
            Self::GreaterOrEqual => order(one, other)?.is_ge(),
        })
    }
}

/// Joins conditions by "and", or else by "or".
fn join(is_and: bool, conditions: Vec<Condition>) -> Condition {
    Box::new(move |stored| {
        let mut is_known = true;
        for condition in &conditions {
            match condition(stored) {
                Some(holds) if holds != is_and => return Some(holds),
                result => is_known &= result.is_some(),
            }
        }
        is_known.then_some(is_and)
    })
}

fn not(condition: Condition) -> Condition {
    Box::new(move |stored| condition(stored).map(|holds| !holds))
}

fn check_depth(depth: usize) -> Understood<()> {
    match depth > MAX_DEPTH {
        true => Err(format!("more than {MAX_DEPTH} levels")),
        false => Ok(()),
    }
}

/// Matches a pattern of SQL's `LIKE`: `%` stands for any text, `_` for one character, and `\` escapes.
fn is_like(text: &str, pattern: &str) -> bool {
    let (text, pattern): (Vec<char>, Vec<char>) = (text.chars().collect(), pattern.chars().collect());
    let (mut at, mut next, mut retry) = (0, 0, None);
    while at < text.len() {
        match pattern.get(next..).unwrap_or_default() {
            ['%', ..] => (next, retry) = (next + 1, Some((at, next + 1))),
            ['\\', wanted, ..] if *wanted == text[at] => (at, next) = (at + 1, next + 2),
            [wanted, ..] if *wanted == '_' || (*wanted != '\\' && *wanted == text[at]) => {
                (at, next) = (at + 1, next + 1)
            }
            _ => {
                let Some((from, after)) = retry else { return false };
                (at, next, retry) = (from + 1, after, Some((from + 1, after)));
            }
        }
    }
    pattern[next..].iter().all(|rest| *rest == '%')
}
