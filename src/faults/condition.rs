//! Matches attempts against the conditions of a rule, and explains near misses.

use std::borrow::Cow;

use super::facts::MatchFacts;
use super::view::NearMiss;
use super::wildcard::WildcardPattern;
use crate::ledger::{FormerName, Outcome, secrets};

/// The number of characters of a value that a near miss shows.
const SHOWN: usize = 200;
/// The number of bytes of a value that are searched for secrets, before the first characters of them are shown.
const SEARCHED: usize = 16 << 10;
const SECRET: &str = "(secret)";

/// One condition of a rule.
#[derive(Clone, Debug)]
pub(super) struct Condition {
    pub(super) field: ConditionField,
    pub(super) expected: ExpectedValue,
}

/// The field that a condition checks. Ordered by the cost of reading it, so that cheap conditions are checked first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ConditionField {
    Provider,
    Operation,
    Scope,
    Method,
    Path,
    Key,
    Sender,
    Recipient,
    Subject,
    /// In lower case, with single spaces.
    Sql,
    Outcome,
    /// In lower case.
    Header(String),
    /// A JSON pointer.
    Json(String),
}

/// The value that a condition expects.
#[derive(Clone, Debug)]
pub(super) enum ExpectedValue {
    Text(WildcardPattern),
    /// The pattern of a field and its alternative from `or`.
    Either([WildcardPattern; 2]),
    Outcome(Outcome),
    /// Accepted, or replayed from an accepted attempt. The default for rules that act after the commit.
    Committed,
}

/// How close an attempt came to matching a rule. Later variants are closer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MatchProgress {
    Matched(usize),
    AllButOne,
}

/// The first condition that did not match.
pub(super) struct ConditionMiss<'r, 'f> {
    condition: &'r Condition,
    actual: ActualValue<'f>,
    /// The number of conditions that matched before it.
    matched_before: usize,
    /// Whether all other conditions are known to match.
    is_only_miss: bool,
}

/// Checks all conditions, cheapest first. On a miss, goes on to find out whether it is the only one, but does not parse the body for that.
pub(super) fn check<'r, 'f>(conditions: &'r [Condition], facts: &MatchFacts<'f>) -> Result<(), ConditionMiss<'r, 'f>> {
    let mut first_miss: Option<ConditionMiss<'r, 'f>> = None;
    for (matched_before, condition) in conditions.iter().enumerate() {
        if let Some(miss) = &mut first_miss
            && condition.field.needs_parsed_body()
            && !miss.condition.field.needs_parsed_body()
        {
            miss.is_only_miss = false;
            break;
        }
        let actual = condition.field.value_in(facts);
        if condition.expected.accepts(&actual) || condition.accepts_clean_path(facts) {
            continue;
        }
        if let Some(miss) = &mut first_miss {
            miss.is_only_miss = false;
            break;
        }
        first_miss = Some(ConditionMiss {
            condition,
            actual,
            matched_before,
            is_only_miss: true,
        });
    }
    first_miss.map_or(Ok(()), Err)
}

/// Checks all conditions under today's names, and then under the former ones. Of two misses it returns the closer one.
pub(super) fn check_either_name<'r, 'f>(
    conditions: &'r [Condition],
    facts: &MatchFacts<'f>,
    former_name: Option<FormerName>,
) -> Result<(), ConditionMiss<'r, 'f>> {
    let Err(miss) = check(conditions, facts) else {
        return Ok(());
    };
    // A rule for all of today's provider, or for any, keeps to today's outcome.
    let may_be_former = |condition: &Condition| match condition.field {
        ConditionField::Provider => !condition.expected.accepts(&condition.field.value_in(facts)),
        ConditionField::Operation => true,
        _ => false,
    };
    let Some(former) = former_name.filter(|_| conditions.iter().any(may_be_former)) else {
        return Err(miss);
    };
    let former_facts = MatchFacts {
        provider: former.provider,
        operation: Some(former.operation),
        outcome: facts.outcome.map(|outcome| former.outcome(outcome)),
        ..*facts
    };
    check(conditions, &former_facts).map_err(|former_miss| {
        if former_miss.matched_before > miss.matched_before {
            former_miss
        } else {
            miss
        }
    })
}

/// Returns whether these conditions need the body of this provider's attempts.
pub(super) fn need_body(conditions: &[Condition], provider: &str) -> bool {
    let names_other_provider = |condition: &Condition| match (&condition.field, &condition.expected) {
        (ConditionField::Provider, ExpectedValue::Text(pattern)) => !pattern.matches(provider),
        _ => false,
    };
    conditions.iter().any(|condition| condition.field.needs_parsed_body())
        && !conditions.iter().any(names_other_provider)
}

/// Returns whether the provider and the scope match these conditions. All other facts may still be unknown.
pub(super) fn may_match(conditions: &[Condition], facts: &MatchFacts<'_>) -> bool {
    let mut known = conditions
        .iter()
        .filter(|condition| matches!(condition.field, ConditionField::Provider | ConditionField::Scope));
    known.all(|condition| condition.expected.accepts(&condition.field.value_in(facts)))
}

impl Condition {
    /// Returns whether this is a condition on the path that holds once repeated slashes are merged, in the path and in the pattern.
    fn accepts_clean_path(&self, facts: &MatchFacts<'_>) -> bool {
        let (ConditionField::Path, ExpectedValue::Text(pattern), Some(path)) =
            (&self.field, &self.expected, facts.path)
        else {
            return false;
        };
        let is_unclean = pattern.as_str().contains("//") || path.contains("//");
        is_unclean && WildcardPattern::new(merge_slashes(pattern.as_str())).matches(&merge_slashes(path))
    }
}

/// Replaces each run of slashes in a path by one. A client whose base URL ends in `/` asks for `//v1/charges`.
pub(crate) fn merge_slashes(path: &str) -> Cow<'_, str> {
    if !path.contains("//") {
        return path.into();
    }
    let mut merged = String::with_capacity(path.len());
    for character in path.chars() {
        if character != '/' || !merged.ends_with('/') {
            merged.push(character);
        }
    }
    merged.into()
}

impl ConditionMiss<'_, '_> {
    pub(super) fn match_progress(&self) -> MatchProgress {
        if self.is_only_miss {
            MatchProgress::AllButOne
        } else {
            MatchProgress::Matched(self.matched_before)
        }
    }

    pub(super) fn near_miss(&self) -> NearMiss {
        let field = &self.condition.field;
        let actual = self.actual.text();
        let is_secret = field.is_secret();
        NearMiss {
            field: field.name(),
            expected: if is_secret {
                SECRET.to_owned()
            } else {
                shown(&self.condition.expected.text())
            },
            actual: actual.map(|actual| {
                if is_secret {
                    SECRET.to_owned()
                } else {
                    let searched = &actual[..actual.floor_char_boundary(SEARCHED)];
                    shown(&secrets::clean(searched))
                }
            }),
        }
    }
}

impl ConditionField {
    /// Returns whether reading the field needs a parsed body.
    fn needs_parsed_body(&self) -> bool {
        matches!(self, Self::Json(_))
    }

    /// Returns whether the value may be a credential.
    fn is_secret(&self) -> bool {
        const HEADERS: [&str; 4] = ["authorization", "proxy-authorization", "cookie", "x-api-key"];
        const MEMBERS: [&str; 6] = ["password", "secret", "token", "cvc", "api_key", "authorization"];
        match self {
            Self::Header(name) => HEADERS.contains(&name.as_str()),
            Self::Json(pointer) => {
                let member = pointer.rsplit('/').next().unwrap_or_default().to_ascii_lowercase();
                MEMBERS.iter().any(|secret| member.contains(secret))
            }
            _ => false,
        }
    }

    pub(super) fn name(&self) -> String {
        match self {
            Self::Provider => "provider".to_owned(),
            Self::Operation => "operation".to_owned(),
            Self::Scope => "scope".to_owned(),
            Self::Method => "method".to_owned(),
            Self::Path => "path".to_owned(),
            Self::Key => "key".to_owned(),
            Self::Sender => "sender".to_owned(),
            Self::Recipient => "recipient".to_owned(),
            Self::Subject => "subject".to_owned(),
            Self::Sql => "sql".to_owned(),
            Self::Outcome => "outcome".to_owned(),
            Self::Header(name) => format!("header.{name}"),
            Self::Json(pointer) => format!("json.{pointer}"),
        }
    }

    fn value_in<'f>(&self, facts: &MatchFacts<'f>) -> ActualValue<'f> {
        let text = |text: Option<&'f str>| ActualValue::Text(text.map(Cow::Borrowed));
        match self {
            Self::Provider => text(Some(facts.provider)),
            Self::Operation if !facts.operations.is_empty() => ActualValue::Texts(Cow::Borrowed(facts.operations)),
            Self::Operation => text(facts.operation),
            Self::Sql => ActualValue::Texts(Cow::Borrowed(facts.sql)),
            Self::Scope => text(facts.scope),
            Self::Method => text(facts.method),
            Self::Path => text(facts.path),
            Self::Key => text(facts.key),
            Self::Sender => text(facts.sender),
            Self::Subject => text(facts.subject),
            Self::Recipient => ActualValue::Texts(Cow::Borrowed(facts.recipients)),
            Self::Outcome => ActualValue::Outcome(facts.outcome, facts.replays_accepted),
            Self::Header(name) => ActualValue::Texts(Cow::Owned((facts.headers)(name))),
            Self::Json(pointer) => ActualValue::Text((facts.json)(pointer).map(Cow::Owned)),
        }
    }
}

impl ExpectedValue {
    fn accepts(&self, actual: &ActualValue<'_>) -> bool {
        match (self, actual) {
            (Self::Text(pattern), _) => actual.matches(pattern),
            (Self::Either(patterns), _) => patterns.iter().any(|pattern| actual.matches(pattern)),
            (Self::Outcome(expected), ActualValue::Outcome(actual, _)) => *actual == Some(*expected),
            (Self::Committed, ActualValue::Outcome(actual, replays_accepted)) => match actual {
                Some(Outcome::Accepted) => true,
                Some(Outcome::Replayed) => *replays_accepted,
                _ => false,
            },
            (Self::Outcome(_) | Self::Committed, ActualValue::Text(_) | ActualValue::Texts(_)) => false,
        }
    }

    fn text(&self) -> Cow<'_, str> {
        match self {
            Self::Text(pattern) => Cow::Borrowed(pattern.as_str()),
            Self::Either([one, other]) => Cow::Owned(format!("{} or {}", one.as_str(), other.as_str())),
            Self::Outcome(outcome) => Cow::Borrowed(outcome.as_str()),
            Self::Committed => Cow::Borrowed("accepted, or replayed from an accepted record"),
        }
    }
}

/// The value that an attempt has for a field.
enum ActualValue<'f> {
    Text(Option<Cow<'f, str>>),
    Texts(Cow<'f, [String]>),
    Outcome(Option<Outcome>, bool),
}

impl ActualValue<'_> {
    fn matches(&self, pattern: &WildcardPattern) -> bool {
        match self {
            Self::Text(text) => text.as_deref().is_some_and(|text| pattern.matches(text)),
            Self::Texts(texts) => texts.iter().any(|text| pattern.matches(text)),
            Self::Outcome(..) => false,
        }
    }

    fn text(&self) -> Option<String> {
        match self {
            Self::Text(text) => text.as_deref().map(str::to_owned),
            Self::Texts(texts) => (!texts.is_empty()).then(|| texts.join(", ")),
            Self::Outcome(Some(Outcome::Replayed), false) => {
                Some("replayed from a record that was not accepted".to_owned())
            }
            Self::Outcome(outcome, _) => outcome.map(|outcome| outcome.as_str().to_owned()),
        }
    }
}

fn shown(text: &str) -> String {
    match text.char_indices().nth(SHOWN) {
        None => text.to_owned(),
        Some((end, _)) => format!("{}…", &text[..end]),
    }
}

/// Normalizes an SQL statement for comparison: lower case, with single spaces.
#[must_use]
pub fn comparable_sql(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for word in text.split_whitespace() {
        if !out.is_empty() {
            out.push(' ');
        }
        out.extend(word.chars().flat_map(char::to_lowercase));
    }
    out
}
