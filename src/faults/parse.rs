//! Parses rules from JSON. This module checks each field alone; the module `check` then checks which fields fit together.

use std::time::Duration;

use http::{HeaderName, HeaderValue};
use serde_json::{Map, Value};

use super::catalog::{ProtocolSet, ProviderCatalog};
use super::check;
use super::condition::{Condition, ConditionField, ExpectedValue, comparable_sql};
use super::occurrence::{self, Occurrence};
use super::problem::RuleProblem;
use super::reader::{MAX_PROBLEMS, RuleReader};
use super::rule::{FaultMode, FaultPoint, FaultStep, RuleSpec};
use super::rules::MAX_API_RULES;
use super::wildcard::WildcardPattern;
use super::word::{Word, words};
use crate::ledger::Outcome;

/// All fields of a rule, in the order of the documentation.
pub(super) const FIELDS: [&str; 30] = [
    "provider",
    "operation",
    "scope",
    "method",
    "path",
    "key",
    "header",
    "sender",
    "recipient",
    "subject",
    "json",
    "sql",
    "or",
    "outcome",
    "mode",
    "how",
    "bytes",
    "after",
    "status",
    "code",
    "headers",
    "body",
    "delay",
    "at",
    "barrier",
    "copies",
    "behind",
    "step",
    "on",
    "expires_in",
];
/// The conditions for which `or` can give a second pattern.
pub(super) const FIELDS_WITH_ALTERNATIVE: [&str; 5] = ["key", "sender", "recipient", "subject", "sql"];
/// Other names of modes, which are common for relays and in other tools.
const ALIASES: [(&str, FaultMode); 6] = [
    ("forward-and-respond", FaultMode::Pass),
    ("fail-before-forward", FaultMode::FailBeforeCommit),
    ("forward-then-drop-response", FaultMode::DropAfterCommit),
    ("accept-then-timeout", FaultMode::DropAfterCommit),
    ("timeout-after-commit", FaultMode::DropAfterCommit),
    ("lost-response", FaultMode::DropAfterCommit),
];
/// Header fields that tell where an answer ends. No rule may set them.
const FRAMING_HEADERS: [&str; 3] = ["connection", "content-length", "transfer-encoding"];
/// How many attempts a barrier can wait for before it releases them together.
const BARRIER_SIZES: std::ops::RangeInclusive<u16> = 2..=1_000;
/// The maximum length of an answer's body, in bytes.
const LONGEST_BODY: usize = 1 << 20;

/// Parses one rule or a list of rules.
///
/// # Errors
/// Fails with all problems of all rules.
pub fn parse_json(text: &[u8], catalog: &ProviderCatalog) -> Result<Vec<RuleSpec>, Vec<RuleProblem>> {
    let value = serde_json::from_slice(text).map_err(|error| {
        let why = format!("is not JSON: {error}");
        vec![RuleProblem::new(None, "", &Value::Null, why)]
    })?;
    parse_value(&value, catalog)
}

/// Parses one rule or a list of rules from a JSON value.
///
/// # Errors
/// Fails with all problems of all rules.
pub fn parse_value(value: &Value, catalog: &ProviderCatalog) -> Result<Vec<RuleSpec>, Vec<RuleProblem>> {
    let Value::Array(values) = value else {
        return parse_one(None, value, catalog).map(|rule| vec![rule]);
    };
    if values.len() > MAX_API_RULES {
        let why = format!("lists more than {MAX_API_RULES} rules");
        return Err(vec![RuleProblem::new(None, "", &Value::Null, why)]);
    }
    let (mut rules, mut problems, mut wrong_rules) = (Vec::new(), Vec::new(), 0);
    for (index, value) in values.iter().enumerate() {
        match parse_one(Some(index), value, catalog) {
            Ok(rule) => rules.push(rule),
            Err(rule_problems) => {
                wrong_rules += 1;
                if wrong_rules <= MAX_PROBLEMS {
                    problems.extend(rule_problems);
                }
            }
        }
    }
    if wrong_rules > MAX_PROBLEMS {
        let why = format!("{} more rules are wrong", wrong_rules - MAX_PROBLEMS);
        problems.push(RuleProblem::new(None, "", &Value::Null, why));
    }
    if problems.is_empty() { Ok(rules) } else { Err(problems) }
}

/// Returns the names of all modes.
#[must_use]
pub fn mode_names() -> Vec<&'static str> {
    let names = FaultMode::ALL.iter().map(|mode| mode.as_str());
    names.chain(ALIASES.map(|(name, _)| name)).collect()
}

/// Parses a rule that a client sent in the same request that the rule is meant for. So it has no conditions.
pub(super) fn parse_request_rule(
    given: &Map<String, Value>,
    protocols: ProtocolSet,
) -> Result<RuleSpec, Vec<RuleProblem>> {
    let mut reader = RuleReader::new(None, given);
    let fields = read_fields(&mut reader, given);
    check::finish(reader, fields, protocols)
}

fn parse_one(index: Option<usize>, value: &Value, catalog: &ProviderCatalog) -> Result<RuleSpec, Vec<RuleProblem>> {
    let Value::Object(given) = value else {
        let why = "a rule is an object, such as {\"mode\": \"drop-after-commit\"}";
        return Err(vec![RuleProblem::new(index, "", value, why)]);
    };
    let mut reader = RuleReader::new(index, given);
    reader.only(&FIELDS);
    let fields = read_fields(&mut reader, given);
    let protocols = check::protocols(&mut reader, &fields, catalog);
    check::finish(reader, fields, protocols)
}

/// The parsed fields of a rule. `check` has not yet decided which of them fit together.
pub(super) struct RuleFields {
    /// The JSON as sent, but with the usual name of the mode instead of an alias.
    pub(super) given: Map<String, Value>,
    pub(super) conditions: Vec<Condition>,
    pub(super) mode: Option<FaultMode>,
    pub(super) how: Option<LossName>,
    pub(super) bytes: Option<u64>,
    pub(super) after: Option<u64>,
    pub(super) status: Option<u64>,
    pub(super) code: Option<String>,
    pub(super) headers: Vec<(String, String)>,
    pub(super) body: Option<String>,
    pub(super) delay: Option<Duration>,
    pub(super) at: Option<FaultPoint>,
    pub(super) barrier: Option<u16>,
    pub(super) copies: Option<u64>,
    pub(super) behind: Option<u64>,
    pub(super) step: Option<FaultStep>,
    pub(super) outcome: Option<Outcome>,
    pub(super) on: Option<Occurrence>,
    pub(super) expires_in: Option<Duration>,
}

words! {
    /// The way in which an answer is lost, as the field `how` names it.
    pub(super) enum LossName {
        Close = "close",
        Reset = "reset",
        Hang = "hang",
        Truncate = "truncate",
    }
}

impl RuleFields {
    /// Returns the pattern that this field of a request must match; `None` if the rule has no such condition.
    pub(super) fn pattern(&self, field: &ConditionField) -> Option<&WildcardPattern> {
        self.conditions
            .iter()
            .find(|condition| condition.field == *field)
            .and_then(|condition| match &condition.expected {
                ExpectedValue::Text(pattern) => Some(pattern),
                ExpectedValue::Either(_) | ExpectedValue::Outcome(_) | ExpectedValue::Committed => None,
            })
    }
}

fn read_fields(reader: &mut RuleReader<'_>, given: &Map<String, Value>) -> RuleFields {
    let mode = read_mode(reader);
    let mut given = given.clone();
    if let Some(mode) = mode {
        given.insert("mode".to_owned(), mode.as_str().into());
    }
    RuleFields {
        conditions: read_conditions(reader, &given),
        given,
        mode,
        how: reader.word("how"),
        bytes: reader.number("bytes"),
        after: reader.number("after"),
        status: reader.number("status"),
        code: reader.read("code", &[], read_code),
        headers: read_answer_headers(reader),
        body: reader.read("body", &[], read_body),
        delay: reader.duration("delay"),
        at: reader.word("at"),
        barrier: reader.read("barrier", &["2", "20", "1000"], read_barrier),
        copies: reader.number("copies"),
        behind: reader.number("behind"),
        step: reader.word("step"),
        outcome: reader.word("outcome"),
        on: reader.read("on", &occurrence::EXAMPLES, Occurrence::parse),
        expires_in: reader.duration("expires_in"),
    }
}

fn read_mode(reader: &mut RuleReader<'_>) -> Option<FaultMode> {
    if !reader.has("mode") {
        reader.report_allowing("mode", "is missing", FaultMode::words());
        return None;
    }
    let alias = |value: &Value| {
        let alias = ALIASES.iter().find(|(name, _)| value == name);
        Ok(alias.map(|(_, mode)| *mode))
    };
    let alias = reader.read("mode", &[], alias).flatten();
    alias.or_else(|| reader.word("mode"))
}

fn read_conditions(reader: &mut RuleReader<'_>, given: &Map<String, Value>) -> Vec<Condition> {
    let names = [
        (ConditionField::Provider, reader.name("provider")),
        (ConditionField::Operation, reader.name("operation")),
        (ConditionField::Scope, read_scope(reader)),
        (ConditionField::Method, reader.name("method")),
        (ConditionField::Path, reader.name("path")),
        (ConditionField::Key, reader.name("key")),
        (ConditionField::Sender, reader.pattern("sender")),
        (ConditionField::Recipient, reader.name("recipient")),
        (ConditionField::Subject, reader.pattern("subject")),
        (
            ConditionField::Sql,
            reader
                .name("sql")
                .map(|sql| WildcardPattern::new(comparable_sql(sql.as_str()))),
        ),
    ];
    let header = reader.entries("header", |name, _| check_header_name(name));
    let json = reader.entries("json", |pointer, _| check_pointer(pointer));
    let names = names.into_iter().filter_map(|(field, pattern)| Some((field, pattern?)));
    let header = header.into_iter().map(|(name, text)| {
        (
            ConditionField::Header(name.to_ascii_lowercase()),
            WildcardPattern::new(text),
        )
    });
    let json = json
        .into_iter()
        .map(|(pointer, text)| (ConditionField::Json(pointer.to_owned()), WildcardPattern::new(text)));
    let alternatives = reader.entries("or", |name, _| check_alternative(name, given));
    let condition = |(field, pattern): (ConditionField, WildcardPattern)| {
        let expected = match alternatives.iter().find(|(name, _)| *name == field.name()) {
            Some((_, sql)) if field == ConditionField::Sql => {
                ExpectedValue::Either([pattern, WildcardPattern::new(comparable_sql(sql))])
            }
            Some((_, text)) => ExpectedValue::Either([pattern, WildcardPattern::new(text.as_str())]),
            None => ExpectedValue::Text(pattern),
        };
        Condition { field, expected }
    };
    names.chain(header).chain(json).map(condition).collect()
}

fn check_alternative(name: &str, given: &Map<String, Value>) -> Result<(), String> {
    if !FIELDS_WITH_ALTERNATIVE.contains(&name) {
        return Err(format!(
            "only {} can have a second pattern",
            FIELDS_WITH_ALTERNATIVE.join(", ")
        ));
    }
    if !given.contains_key(name) {
        return Err(format!("is a second pattern, so the rule also needs the field {name}"));
    }
    Ok(())
}

fn read_scope(reader: &mut RuleReader<'_>) -> Option<WildcardPattern> {
    let scope = reader.name("scope")?;
    let is_valid = |c: char| c.is_ascii_alphanumeric() || "._-*".contains(c);
    if scope.as_str().len() > 64 || !scope.as_str().chars().all(is_valid) {
        reader.report(
            "scope",
            "is no name of a scope: 1 to 64 of A-Z a-z 0-9 . _ -, and * as wildcard",
        );
        return None;
    }
    Some(scope)
}

fn read_answer_headers(reader: &mut RuleReader<'_>) -> Vec<(String, String)> {
    let headers = reader.entries("headers", |name, value| {
        check_header_name(name)?;
        if FRAMING_HEADERS.iter().any(|framing| name.eq_ignore_ascii_case(framing)) {
            return Err("is set by ackdrop, so that the response stays well-formed".to_owned());
        }
        HeaderValue::from_str(value)
            .map(drop)
            .map_err(|_| "is no value of a header field".to_owned())
    });
    headers
        .into_iter()
        .map(|(name, value)| (name.to_ascii_lowercase(), value))
        .collect()
}

fn check_header_name(name: &str) -> Result<(), String> {
    HeaderName::from_bytes(name.as_bytes())
        .map(drop)
        .map_err(|_| "is no name of a header field".to_owned())
}

/// Checks a JSON pointer (RFC 6901).
fn check_pointer(pointer: &str) -> Result<(), String> {
    let is_rooted = pointer.is_empty() || pointer.starts_with('/');
    let has_valid_escapes = pointer.split('~').skip(1).all(|rest| rest.starts_with(['0', '1']));
    if is_rooted && has_valid_escapes {
        Ok(())
    } else {
        Err("is no JSON pointer, such as /order/id".to_owned())
    }
}

fn read_barrier(value: &Value) -> Result<u16, String> {
    let number = value.as_u64().and_then(|number| u16::try_from(number).ok());
    number.filter(|number| BARRIER_SIZES.contains(number)).ok_or_else(|| {
        format!(
            "must be a whole number from {} to {}: how many gather",
            BARRIER_SIZES.start(),
            BARRIER_SIZES.end()
        )
    })
}

fn read_code(value: &Value) -> Result<String, String> {
    match value {
        Value::String(code) if (1..=128).contains(&code.len()) && !code.contains(char::is_control) => Ok(code.clone()),
        _ => Err("must be a string of 1 to 128 bytes without control characters".to_owned()),
    }
}

/// Parses the body of an answer: a string, or JSON to send.
fn read_body(value: &Value) -> Result<String, String> {
    let body = match value {
        Value::String(text) => text.clone(),
        Value::Object(_) | Value::Array(_) => value.to_string(),
        _ => return Err("must be a string, or JSON to send as it is".to_owned()),
    };
    if body.len() > LONGEST_BODY {
        return Err(format!("is longer than {LONGEST_BODY} bytes"));
    }
    Ok(body)
}
