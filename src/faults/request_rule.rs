//! Rules that arrive with their own attempt: in a request header, a mail header, or the address of a recipient.
//!
//! SDKs and workflow engines repeat such a rule on each retry. So its `on` field counts matches by scope, provider, operation and key.

use std::collections::{HashMap, VecDeque};

use serde_json::{Map, Value};
use sha2::{Digest, Sha256};

use super::catalog::ProtocolSet;
use super::facts::MatchFacts;
use super::occurrence::Occurrence;
use super::parse;
use super::problem::RuleProblem;
use super::rule::RuleSpec;
use super::syntax::{self, NoValue};
use super::word::words;

/// The maximum number of counters. Beyond it, the oldest are removed.
const MAX_COUNTERS: usize = 1_000_000;
/// The fields that a rule in a header may have.
const FIELDS: [&str; 8] = ["how", "on", "bytes", "delay", "at", "status", "code", "barrier"];
/// The domain of recipients that contain a rule.
const DOMAIN: &str = "fault.test";

/// A rule that arrived with its own attempt.
#[derive(Clone, Debug)]
pub struct RequestRule {
    pub(super) place: RequestRulePlace,
    pub(super) spec: RuleSpec,
}

words! {
    /// The place where a rule arrived. Rules are asked in this order.
    pub(super) enum RequestRulePlace {
        Header = "header",
        MailHeader = "mail-header",
        Recipient = "recipient",
    }
}

impl RequestRulePlace {
    pub(super) fn id(self) -> &'static str {
        self.as_str()
    }
}

impl RequestRule {
    /// Returns whether the attempt contains the same rule twice.
    pub(super) fn is_same_as(&self, other: &Self) -> bool {
        self.place == other.place && self.spec.given == other.spec.given
    }
}

/// Parses the `X-Ackdrop-Fault` header of a request: `drop-after-commit; how=reset; on=1`.
///
/// # Errors
/// Fails with the first problem.
pub fn parse_header(text: &str) -> Result<RequestRule, RuleProblem> {
    in_header(text, RequestRulePlace::Header)
}

/// Parses the `X-Ackdrop-Fault` header of a mail.
///
/// # Errors
/// Fails with the first problem.
pub fn parse_mail_header(text: &str) -> Result<RequestRule, RuleProblem> {
    in_header(text, RequestRulePlace::MailHeader)
}

/// Parses a recipient such as `drop-after-commit+reset+on1@fault.test`. Returns `None` for other domains.
#[must_use]
pub fn parse_recipient(address: &str) -> Option<Result<RequestRule, RuleProblem>> {
    let (local, domain) = address.rsplit_once('@')?;
    domain
        .eq_ignore_ascii_case(DOMAIN)
        .then(|| in_recipient(address, &local.to_ascii_lowercase()))
}

fn in_header(text: &str, place: RequestRulePlace) -> Result<RequestRule, RuleProblem> {
    let parts = syntax::split(text)
        .map_err(|NoValue(part)| wrong("header", part, "is not of the form field=value").allowing(FIELDS))?;
    let mut given = Map::new();
    given.insert("mode".to_owned(), parts.mode.into());
    for part in &parts.fields {
        let (field, value) = (part.name.to_ascii_lowercase(), part.value.as_str());
        if !FIELDS.contains(&field.as_str()) {
            return Err(wrong(&field, value, "is no field of a rule in a header").allowing(FIELDS));
        }
        if given.insert(field.clone(), to_json_value(&field, value)).is_some() {
            return Err(wrong(&field, &format!("{}={value}", part.name), "is given twice"));
        }
    }
    read(&given, place)
}

fn in_recipient(address: &str, local: &str) -> Result<RequestRule, RuleProblem> {
    let mut parts = local.split('+');
    let mut given = Map::new();
    given.insert("mode".to_owned(), parts.next().unwrap_or_default().into());
    for part in parts {
        let (field, value) = match part {
            "close" | "reset" | "hang" | "truncate" => ("how", part),
            "before" | "after" => ("at", part),
            _ => ["on", "bytes", "delay", "status", "barrier"]
                .into_iter()
                .find_map(|field| Some((field, part.strip_prefix(field)?)))
                .ok_or_else(|| {
                    let why = format!("{part:?} is no word of a magic recipient");
                    wrong("recipient", address, &why).allowing([
                        "close",
                        "reset",
                        "hang",
                        "truncate",
                        "before",
                        "after",
                        "on1",
                        "bytes20",
                        "delay2s",
                        "status451",
                        "barrier20",
                    ])
                })?,
        };
        let value = to_json_value(field, value);
        if given.insert(field.to_owned(), value).is_some() {
            return Err(wrong("recipient", address, &format!("gives {field} twice")));
        }
    }
    read(&given, RequestRulePlace::Recipient)
}

fn read(given: &Map<String, Value>, place: RequestRulePlace) -> Result<RequestRule, RuleProblem> {
    let protocols = match place {
        RequestRulePlace::Header => ProtocolSet::HTTP,
        RequestRulePlace::MailHeader | RequestRulePlace::Recipient => ProtocolSet::SMTP,
    };
    parse::parse_request_rule(given, protocols)
        .map(|spec| RequestRule { place, spec })
        .map_err(|problems| {
            let first = problems.into_iter().next();
            first.expect("a rule that is not read has a problem")
        })
}

/// Converts a value to the JSON type of its field. A value that does not fit stays a string, and the parser reports it.
fn to_json_value(field: &str, text: &str) -> Value {
    let number = |text: &str| text.trim().parse::<u64>().map(Value::from);
    match field {
        "bytes" | "status" | "barrier" => number(text).unwrap_or_else(|_| text.into()),
        "on" if text.contains(',') => text
            .split(',')
            .map(number)
            .collect::<Result<Vec<_>, _>>()
            .map_or_else(|_| text.into(), Value::from),
        "on" => number(text).unwrap_or_else(|_| text.into()),
        _ => text.into(),
    }
}

fn wrong(field: &str, value: &str, why: &str) -> RuleProblem {
    RuleProblem::new(None, field, &value.into(), why)
}

type Hash = [u8; 16];

/// The match counters of rules in requests.
#[derive(Default)]
pub(super) struct RequestRuleCounters {
    counts: HashMap<Hash, RequestRuleCounter>,
    /// The keys of `counts`, oldest first.
    order: VecDeque<Hash>,
}

struct RequestRuleCounter {
    scope: Hash,
    matched: u64,
}

impl RequestRuleCounters {
    /// Counts a match. Returns whether the rule fires.
    pub(super) fn advance(&mut self, rule: &RequestRule, facts: &MatchFacts<'_>) -> bool {
        // A rule that fires at every match needs no counter.
        if rule.spec.on == Occurrence::Always {
            return true;
        }
        let scope = facts.scope.unwrap_or_default();
        let text = Value::Object(rule.spec.given.clone()).to_string();
        let key = hash(&[
            rule.place.id().as_bytes(),
            text.as_bytes(),
            scope.as_bytes(),
            facts.provider.as_bytes(),
            facts.operation.unwrap_or_default().as_bytes(),
            &facts.content,
        ]);
        let Self { counts, order } = self;
        let counter = counts.entry(key).or_insert_with(|| {
            order.push_back(key);
            let scope = hash(&[scope.as_bytes()]);
            RequestRuleCounter { scope, matched: 0 }
        });
        counter.matched += 1;
        let may_fire = rule.spec.on.allows(counter.matched);
        self.trim(MAX_COUNTERS);
        may_fire
    }

    fn trim(&mut self, limit: usize) {
        while self.order.len() > limit
            && let Some(oldest) = self.order.pop_front()
        {
            self.counts.remove(&oldest);
        }
    }

    /// Removes all counters, or only those of one scope.
    pub(super) fn forget(&mut self, scope: Option<&str>) {
        let Some(scope) = scope else {
            *self = Self::default();
            return;
        };
        let scope = hash(&[scope.as_bytes()]);
        self.counts.retain(|_, counter| counter.scope != scope);
        let counts = &self.counts;
        self.order.retain(|key| counts.contains_key(key));
    }
}

/// Hashes a list of parts. Each part is hashed with its length, so that different lists have different hashes.
fn hash(parts: &[&[u8]]) -> Hash {
    let mut sha = Sha256::new();
    for part in parts {
        sha.update((part.len() as u64).to_be_bytes());
        sha.update(part);
    }
    let mut truncated = Hash::default();
    truncated.copy_from_slice(&sha.finalize()[..16]);
    truncated
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn past_the_limit_the_oldest_counter_goes() {
        let rule = parse_header("refuse; on=1").unwrap();
        let facts = |content| MatchFacts {
            content: [content; 16],
            ..MatchFacts::new("stripe")
        };
        let mut counters = RequestRuleCounters::default();
        assert!((1..=3).all(|content| counters.advance(&rule, &facts(content))));
        counters.trim(2);
        assert_eq!((counters.counts.len(), counters.order.len()), (2, 2));
        assert!(!counters.advance(&rule, &facts(3)));
        assert!(counters.advance(&rule, &facts(1)));
    }

    #[test]
    fn a_header_may_quote_its_values() {
        let rule = parse_header(r#"refuse; code="a; b"; on='1,3'"#).unwrap();
        let expected = serde_json::json!({"mode": "refuse", "code": "a; b", "on": [1, 3]});
        assert_eq!(Value::Object(rule.spec.given), expected);
    }

    #[test]
    fn what_fires_always_keeps_no_counter() {
        let rule = parse_header("refuse").unwrap();
        let mut counters = RequestRuleCounters::default();
        assert!(counters.advance(&rule, &MatchFacts::new("stripe")));
        assert!(counters.counts.is_empty());
    }
}
