//! What an assignment does to its column when its statement runs a second time.

use super::super::value::SqlValue;
use super::tokens::{Token, flattened, split, values};
use super::write::{Write, cut, is_query};
use crate::ledger::summary::counts_tries;

/// Functions whose result stays the same when it is fed back as an argument.
const IDEMPOTENT_FUNCTIONS: [&str; 16] = [
    "coalesce",
    "greatest",
    "least",
    "nullif",
    "abs",
    "ceil",
    "floor",
    "round",
    "trunc",
    "lower",
    "upper",
    "trim",
    "btrim",
    "array_remove",
    "jsonb_set",
    "jsonb_strip_nulls",
];
const APPENDING_FUNCTIONS: [&str; 6] = [
    "array_append",
    "array_prepend",
    "array_cat",
    "concat",
    "concat_ws",
    "jsonb_insert",
];
/// The words of an expression that name no column.
const KEYWORDS: [&str; 18] = [
    "and",
    "or",
    "not",
    "is",
    "in",
    "as",
    "at",
    "time",
    "zone",
    "when",
    "then",
    "else",
    "true",
    "false",
    "default",
    "current_date",
    "current_timestamp",
    "localtimestamp",
];

/// The effect of a repeat on a column. Of the parts of an expression, the last in this order decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Repetition {
    /// The expression does not read the column: `x = $1`.
    Overwrites,
    /// It reads the column, and gives the same again: `x = COALESCE(x, $1)`.
    Keeps,
    /// It changes the column again: `x = x + 1`.
    Adds,
    /// Only the data can tell: `x = f(x)`.
    Unknown,
}

/// Returns what a repeat of an assignment does.
pub(super) fn of(write: &Write<'_>, column: &str, expression: &[Token]) -> Repetition {
    let own = Assignment { write, column }.repetition(expression);
    let inputs = inputs(write, expression);
    let mentions = |name: Option<&str>| {
        let mut tokens = inputs.iter().flat_map(|input| flattened(input));
        tokens.any(|token| token.name() == name)
    };
    // A subquery or a join may bring the old value under another name.
    let rereads_table = mentions(write.table.last().map(String::as_str)) && mentions(Some(column));
    // In `SET previous = total, total = $1`, a repeat gives `previous` another value.
    let mut others = write.assignments.iter().map(|(other, _)| *other);
    let copies_other = others.any(|other| {
        other != column && !counts_tries(other) && Assignment { write, column: other }.is_in_result(expression)
    });
    match own {
        Repetition::Adds if write.has_branches => Repetition::Unknown,
        Repetition::Overwrites | Repetition::Keeps if rereads_table || copies_other => Repetition::Unknown,
        own => own,
    }
}

/// Lists an expression together with the other parts of its statement from which it may take values.
pub(super) fn inputs<'t>(write: &Write<'t>, expression: &'t [Token]) -> Vec<&'t [Token]> {
    let mut paths = references(expression);
    paths.sort_unstable();
    paths.dedup();
    let (mut inputs, mut reads_sources) = (vec![expression], false);
    for path in paths {
        let is_excluded = |column: &str| matches!(path, [table, name] if table == "excluded" && name == column);
        let inserted = write.inserted.iter().filter(|(column, _)| is_excluded(column));
        let known = inputs.len();
        inputs.extend(inserted.map(|(_, value)| *value));
        let is_own = write
            .assignments
            .iter()
            .any(|(column, _)| Assignment { write, column }.is_named_by(path));
        reads_sources |= inputs.len() == known && !is_own;
    }
    if reads_sources {
        inputs.extend(&write.sources);
    }
    inputs
}

/// Returns whether an expression reads a column that its statement sets.
pub(super) fn reads_assigned(write: &Write<'_>, expression: &[Token]) -> bool {
    let mut assignments = write.assignments.iter();
    assignments.any(|(column, _)| Assignment { write, column }.is_in(expression))
}

/// Lists the names in an expression that may be those of columns.
fn references(tokens: &[Token]) -> Vec<&[String]> {
    let mut paths = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        paths.extend(references(token.inner()));
        if is_reference(tokens, at) {
            paths.push(token.path());
        }
    }
    paths
}

fn is_reference(tokens: &[Token], at: usize) -> bool {
    // `date(x)`, `date '2030-01-01'` and `CAST(x AS date)` name a function or a type.
    let is_function_or_type = matches!(tokens.get(at + 1), Some(Token::Parentheses(_) | Token::Value(_)))
        || tokens[..at].last().is_some_and(|last| last.is("as"));
    tokens[at].name().is_some() && !tokens[at].is_any(&KEYWORDS) && !is_function_or_type
}

/// A column that a statement sets.
#[derive(Clone, Copy)]
struct Assignment<'a> {
    write: &'a Write<'a>,
    column: &'a str,
}

impl Assignment<'_> {
    fn is_named_by(self, path: &[String]) -> bool {
        let table = self.write.alias.or(self.write.table.last().map(String::as_str));
        match path {
            [name] => name == self.column,
            [.., qualifier, name] => name == self.column && Some(qualifier.as_str()) == table,
            [] => false,
        }
    }

    fn is_in(self, tokens: &[Token]) -> bool {
        references(tokens).into_iter().any(|path| self.is_named_by(path))
    }

    /// Returns whether an expression reads the column anywhere but in the conditions of a CASE.
    fn is_in_result(self, tokens: &[Token]) -> bool {
        tokens.iter().enumerate().any(|(at, token)| match token {
            Token::Case(inner) => branches(inner).1.into_iter().any(|result| self.is_in_result(result)),
            _ => (is_reference(tokens, at) && self.is_named_by(token.path())) || self.is_in_result(token.inner()),
        })
    }

    fn repetition(self, mut tokens: &[Token]) -> Repetition {
        if !self.is_in(tokens) {
            return Repetition::Overwrites;
        }
        while let [rest @ .., Token::Cast(_)] = tokens {
            tokens = rest;
        }
        match tokens {
            [Token::Word(_) | Token::Name(_)] => Repetition::Keeps,
            [Token::Parentheses(inner)] if is_query(inner) => Repetition::Unknown,
            [Token::Parentheses(inner)] => self.repetition(inner),
            [Token::Case(inner)] => self.of_case(inner),
            [function, Token::Parentheses(arguments)] if let Some(name) = function.name() => {
                self.of_call(name, arguments)
            }
            _ if tokens.iter().any(|token| token.is_any(&["and", "or"])) => {
                match self.of_all(tokens.split(|token| token.is_any(&["and", "or"]))) {
                    Repetition::Keeps => Repetition::Keeps,
                    _ => Repetition::Unknown,
                }
            }
            _ => self.of_operators(tokens),
        }
    }

    fn of_all<'t>(self, parts: impl Iterator<Item = &'t [Token]>) -> Repetition {
        let all = parts.map(|part| self.repetition(part));
        all.max().unwrap_or(Repetition::Overwrites)
    }

    fn of_call(self, function: &str, arguments: &[Token]) -> Repetition {
        match function {
            "cast" => self.repetition(cut(arguments, &["as"]).0),
            _ if IDEMPOTENT_FUNCTIONS.contains(&function) => self.of_all(split(arguments, ",")),
            _ if APPENDING_FUNCTIONS.contains(&function) => {
                // `array_append(array_remove(x, $1), $1)` adds an element once.
                let removes = flattened(arguments).iter().any(|token| token.is("array_remove"));
                let own = if removes { Repetition::Unknown } else { Repetition::Adds };
                self.of_all(split(arguments, ",")).max(own)
            }
            _ => Repetition::Unknown,
        }
    }

    fn of_case(self, tokens: &[Token]) -> Repetition {
        let (conditions, results) = branches(tokens);
        let results: Vec<_> = results.into_iter().map(|result| self.repetition(result)).collect();
        let count = |wanted| results.iter().filter(|result| **result == wanted).count();
        let may_change =
            |condition: &&[Token]| reads_assigned(self.write, condition) || has_word(condition, &["select"]);
        match results.iter().max() {
            // The first run may make the repeat take the branch that changes nothing.
            Some(Repetition::Adds) if count(Repetition::Keeps) > 0 && conditions.iter().any(may_change) => {
                Repetition::Unknown
            }
            Some(worst @ (Repetition::Adds | Repetition::Unknown)) => *worst,
            // It may step from one value to the next.
            _ if count(Repetition::Overwrites) > 1 && conditions.iter().any(|condition| self.is_in(condition)) => {
                Repetition::Unknown
            }
            _ => Repetition::Keeps,
        }
    }

    fn of_operators(self, tokens: &[Token]) -> Repetition {
        let is_operator = |token: &Token| matches!(token, Token::Symbol(_));
        let operators: Vec<_> = tokens.iter().filter(|token| is_operator(token)).collect();
        let mut others: Vec<_> = tokens.split(is_operator).collect();
        let Some(at) = others
            .iter()
            .position(|operand| self.is_in(operand))
            .filter(|_| others.len() > 1)
        else {
            return Repetition::Unknown;
        };
        let own = self.repetition(others.remove(at));
        let beside = &operators[at.saturating_sub(1)..operators.len().min(at + 1)];
        let is_between = |allowed: &[&str]| beside.iter().all(|operator| operator.is_any(allowed));
        let inputs = others.iter().flat_map(|operand| inputs(self.write, operand));
        let given: Vec<_> = inputs.flat_map(values).collect();
        let is_zero = |operand: &&[Token]| matches!(operand, [Token::Value(value), ..] if value.is_zero());
        let is_json = || {
            let is_json_name = |name: &str| name.contains("json") || name == "hstore";
            let names_json = flattened(tokens).into_iter().any(|token| match token {
                Token::Cast(name) | Token::Word(name) => is_json_name(name),
                _ => false,
            });
            names_json || given.iter().any(|value| matches!(value, SqlValue::Object(_)))
        };
        let is_key = || {
            let is_text = |value: &SqlValue| matches!(value, SqlValue::Text(_));
            !given.is_empty() && given.iter().all(is_text) && !has_word(tokens, &["interval", "select"])
        };
        own.max(match () {
            () if others.iter().any(|operand| self.may_vanish(operand)) => Repetition::Unknown,
            () if is_between(&["|", "&"]) => Repetition::Keeps,
            () if is_between(&["+", "-"]) && others.iter().all(is_zero) => Repetition::Keeps,
            // On JSON, `||` merges objects and `-` removes a key.
            () if is_between(&["||"]) && is_json() => Repetition::Unknown,
            () if is_between(&["-"]) && is_key() => Repetition::Unknown,
            () if is_between(&["+", "-", "*", "/", "||"]) => Repetition::Adds,
            () => Repetition::Unknown,
        })
    }

    /// Returns whether an operand may be zero or empty in a repeat, because it depends on what the first run wrote.
    fn may_vanish(self, operand: &[Token]) -> bool {
        let has_case = flattened(operand).iter().any(|token| matches!(token, Token::Case(_)));
        let sums_up = has_word(operand, &["select"]) && has_word(operand, &["coalesce", "count", "exists"]);
        has_case || sums_up || reads_assigned(self.write, operand)
    }
}

/// Splits a CASE into its conditions and its results. A missing ELSE is an empty result.
fn branches(case: &[Token]) -> (Vec<&[Token]>, Vec<&[Token]>) {
    let (whens, otherwise) = cut(case, &["else"]);
    let (subject, whens) = cut(whens, &["when"]);
    let (mut conditions, mut results): (Vec<_>, Vec<_>) = split(whens, "when").map(|when| cut(when, &["then"])).unzip();
    conditions.push(subject);
    results.push(otherwise);
    (conditions, results)
}

fn has_word(tokens: &[Token], words: &[&str]) -> bool {
    flattened(tokens).iter().any(|token| match token {
        Token::Cast(name) => words.contains(&name.as_str()),
        _ => token.is_any(words),
    })
}
