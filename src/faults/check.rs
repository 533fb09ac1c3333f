//! Checks the fields of a rule against each other and builds the rule.

use std::time::Duration;

use serde_json::Value;

use super::catalog::{self, Protocol, ProtocolSet, ProviderCatalog};
use super::condition::{Condition, ConditionField, ExpectedValue};
use super::direction::{self, TrafficDirection};
use super::occurrence::Occurrence;
use super::parse::{LossName, RuleFields};
use super::problem::RuleProblem;
use super::reader::{RuleReader, with_suggestion};
use super::rule::{
    DeliveryFault, FaultAction, FaultMode, FaultPoint, FaultStep, InjectedResponse, LossKind, RequestLoss, RuleSpec,
};
use super::word::Word;
use crate::ledger::Outcome;

/// Fields that exist only for some protocols.
const PROTOCOL_FIELDS: [(&str, &[Protocol]); 12] = [
    ("sender", &[Protocol::Smtp]),
    ("recipient", &[Protocol::Smtp]),
    ("subject", &[Protocol::Smtp]),
    ("step", &[Protocol::Smtp, Protocol::Tcp]),
    ("method", &[Protocol::Http]),
    ("path", &[Protocol::Http]),
    ("json", &[Protocol::Http]),
    ("sql", &[Protocol::Postgres]),
    ("after", &[Protocol::Tcp]),
    ("header", &[Protocol::Http, Protocol::Smtp]),
    ("key", &[Protocol::Http, Protocol::Smtp]),
    ("code", &[Protocol::Http, Protocol::Smtp, Protocol::Postgres]),
];
/// The steps of a TCP connection. SMTP has only the first of them.
const TCP_STEPS: [FaultStep; 3] = [FaultStep::Connect, FaultStep::Request, FaultStep::Answer];
/// The length of a SQLSTATE.
const SQLSTATE: usize = 5;
/// The outcomes that an attempt can have when rules are asked after the commit.
const OUTCOMES: [Outcome; 5] = [
    Outcome::Accepted,
    Outcome::Replayed,
    Outcome::Refused,
    Outcome::Read,
    Outcome::Unknown,
];

/// The maximum of `copies` and of `behind`.
const MAX_COPIES: u64 = 100;
/// The default of the longest time that a reordered delivery waits.
const DEFAULT_REORDER_WAIT: Duration = Duration::from_secs(10);
/// The default age of a stale timestamp: twice what receivers tolerate.
const DEFAULT_TIMESTAMP_AGE: Duration = Duration::from_secs(600);

/// Checks provider and operation against the catalog. Returns the protocols of the attempts that the rule may match.
pub(super) fn protocols(reader: &mut RuleReader<'_>, fields: &RuleFields, catalog: &ProviderCatalog) -> ProtocolSet {
    let provider = fields.pattern(&ConditionField::Provider);
    let mut known = catalog.named(provider);
    if let Some(provider) = provider
        && known.is_empty()
    {
        let names = catalog.provider_names();
        let why = with_suggestion("unknown provider", provider.as_str(), names.iter().copied());
        reader.report_allowing("provider", why, names);
        return ProtocolSet::ANY;
    }
    if let Some(operation) = fields.pattern(&ConditionField::Operation) {
        let mut operations: Vec<&str> = known
            .iter()
            .flat_map(|known| known.operations.iter().map(String::as_str))
            .collect();
        let is_internal = known.iter().any(|known| known.has_internal_operation(operation));
        known.retain(|known| known.has_operation(operation));
        if known.is_empty() && is_internal {
            let why = "is what the provider does of itself: no client asks for it, so that no rule can meet it";
            operations.sort_unstable();
            operations.dedup();
            reader.report_allowing("operation", why, operations);
            return ProtocolSet::ANY;
        }
        if known.is_empty() {
            operations.sort_unstable();
            operations.dedup();
            let what = match provider {
                Some(provider) => format!("provider {:?} has no such operation", provider.as_str()),
                None => "no provider has such an operation".to_owned(),
            };
            let why = with_suggestion(&what, operation.as_str(), operations.iter().copied());
            reader.report_allowing("operation", why, operations);
            return ProtocolSet::ANY;
        }
    }
    catalog::protocols(&known)
}

/// Checks the fields against each other and builds the rule.
pub(super) fn finish(
    mut reader: RuleReader<'_>,
    fields: RuleFields,
    protocols: ProtocolSet,
) -> Result<RuleSpec, Vec<RuleProblem>> {
    let direction = direction::check(&mut reader, &fields, protocols);
    let protocols = check_protocol(&mut reader, &fields, protocols);
    check_status(&mut reader, &fields, protocols);
    let point = fields.mode.map(|mode| {
        check_fields_of_mode(&mut reader, &fields, mode, protocols);
        let point = point_of(mode, &fields, direction);
        check_step(&mut reader, &fields, mode, point, protocols);
        check_outcome(&mut reader, &fields, point);
        (mode, point)
    });
    let problems = reader.into_problems();
    match point {
        Some((mode, point)) if problems.is_empty() => Ok(build(fields, mode, point, direction)),
        _ => Err(problems),
    }
}

/// Reports fields that no matching attempt can have. Returns the protocols that have all of the rule's fields.
fn check_protocol(reader: &mut RuleReader<'_>, fields: &RuleFields, protocols: ProtocolSet) -> ProtocolSet {
    let mut narrowed = protocols;
    let mut narrowed_by = None;
    for (field, field_protocols) in PROTOCOL_FIELDS {
        if !reader.has(field) {
            continue;
        }
        let words = || {
            field_protocols
                .iter()
                .map(|protocol| protocol.word())
                .collect::<Vec<_>>()
                .join(" and ")
        };
        if field == "sql" && !protocols.postgres {
            reader.report(field, "sql matches only behind a PostgreSQL relay");
        } else if protocols.among(field_protocols).is_nothing() && !protocols.words().is_empty() {
            let why = format!(
                "belongs to {}, and what this rule names speaks {}",
                words(),
                protocols.words()
            );
            reader.report(field, why);
        } else if narrowed.among(field_protocols).is_nothing() && !narrowed.words().is_empty() {
            let other = narrowed_by.unwrap_or_default();
            let why = format!(
                "belongs to {} and {other} to {}: no attempt has both",
                words(),
                narrowed.words()
            );
            reader.report(field, why);
        } else if narrowed.among(field_protocols) != narrowed {
            narrowed = narrowed.among(field_protocols);
            narrowed_by = Some(field);
        }
    }
    narrowed = match fields.step {
        Some(FaultStep::Request | FaultStep::Answer) => narrowed.among(&[Protocol::Tcp]),
        Some(step) if !TCP_STEPS.contains(&step) => narrowed.among(&[Protocol::Smtp]),
        _ => narrowed,
    };
    if let Some(step) = fields.step
        && narrowed.words().is_empty()
        && !protocols.among(&[Protocol::Smtp, Protocol::Tcp]).words().is_empty()
    {
        reader.report(
            "step",
            format!(
                "{step} is no step of what this rule names, which speaks {}",
                protocols.words()
            ),
        );
    }
    if reader.has("headers") && !narrowed.http && !narrowed.words().is_empty() {
        let why = match narrowed.smtp {
            true => "an SMTP reply has no header fields",
            false => "only an HTTP response has header fields",
        };
        reader.report("headers", why);
    }
    narrowed
}

fn check_status(reader: &mut RuleReader<'_>, fields: &RuleFields, protocols: ProtocolSet) {
    let Some(status) = fields.status else { return };
    if protocols.is_only(Protocol::Postgres) {
        return reader.report("status", "PostgreSQL has none: its errors have a code, such as 40001");
    }
    if protocols.is_only(Protocol::Tcp) {
        return reader.report("status", "a connection over TCP has none");
    }
    if protocols.smtp && !(400..=599).contains(&status) {
        if protocols.http && (200..=599).contains(&status) {
            let why = "is no SMTP error reply (400 to 599): name a provider that speaks HTTP";
            reader.report("status", why);
        } else {
            reader.report("status", "must be 400 to 599");
        }
    } else if !(200..=599).contains(&status) {
        // A 1xx status is not final: the client would wait forever for the real answer.
        reader.report("status", "must be 200 to 599");
    }
}

/// Returns the modes that a field goes with.
fn modes_of(field: &str) -> &'static [FaultMode] {
    use FaultMode::{
        Delay, DropAfterCommit, Duplicate, ErrorAfterCommit, FailBeforeCommit, HoldAfterCommit, HoldBeforeCommit,
        Refuse, Reorder, StaleTimestamp,
    };
    match field {
        "how" => &[FailBeforeCommit, DropAfterCommit],
        "status" | "headers" | "body" => &[FailBeforeCommit, ErrorAfterCommit, Refuse],
        "code" => &[ErrorAfterCommit, Refuse],
        "delay" => &[Delay, Reorder, StaleTimestamp],
        "at" => &[Delay],
        "copies" => &[Duplicate],
        "behind" => &[Reorder],
        "barrier" => &[HoldBeforeCommit, HoldAfterCommit],
        _ => FaultMode::ALL,
    }
}

fn check_fields_of_mode(reader: &mut RuleReader<'_>, fields: &RuleFields, mode: FaultMode, protocols: ProtocolSet) {
    if protocols.is_only(Protocol::Tcp) && matches!(mode, FaultMode::Refuse | FaultMode::ErrorAfterCommit) {
        let why = format!("{mode} needs words, and a connection over TCP has none that a relay could speak");
        reader.report("mode", why);
    }
    if let Some(code) = fields.code.as_deref().filter(|_| protocols.is_only(Protocol::Postgres)) {
        let is_valid = |b: u8| b.is_ascii_uppercase() || b.is_ascii_digit();
        if code.len() != SQLSTATE || !code.bytes().all(is_valid) {
            let why = "is no SQLSTATE: five characters of A-Z and 0-9, such as 40001";
            reader.report("code", why);
        }
    }
    for field in [
        "how", "status", "code", "headers", "body", "delay", "at", "barrier", "copies", "behind",
    ] {
        let modes = modes_of(field);
        if reader.has(field) && !modes.contains(&mode) {
            let modes = modes.iter().map(|mode| format!("{field} with mode {mode}"));
            reader.report_allowing(field, format!("does not go with mode {mode}"), modes);
        }
    }
    match mode {
        FaultMode::Delay if !reader.has("delay") => {
            reader.report_allowing("delay", "is missing", crate::duration::EXAMPLES);
        }
        FaultMode::FailBeforeCommit => check_loss(reader, fields),
        _ => {}
    }
    check_bytes(reader, fields, mode, protocols);
    if fields.copies.is_some_and(|copies| !(2..=MAX_COPIES).contains(&copies)) {
        reader.report("copies", format!("must be 2 to {MAX_COPIES}"));
    }
    if fields.behind.is_some_and(|behind| !(1..=MAX_COPIES).contains(&behind)) {
        reader.report("behind", format!("must be 1 to {MAX_COPIES}"));
    }
    if reader.has("after") && fields.step.is_some_and(|step| step != FaultStep::Answer) {
        reader.report_allowing("after", "needs step=answer", ["answer"]);
    }
    if fields.after == Some(0) {
        reader.report(
            "after",
            "must be at least 1: a response only comes after the client has sent bytes",
        );
    }
}

fn check_loss(reader: &mut RuleReader<'_>, fields: &RuleFields) {
    // On a TCP connection truncate ends one direction, before the commit as after it.
    if fields.how == Some(LossName::Truncate) && fields.step != Some(FaultStep::Request) {
        let why = "truncate needs a response, and before the commit there is none";
        reader.report_allowing("how", why, ["close", "reset", "hang"]);
    }
    if reader.has("how") && reader.has("status") {
        reader.report(
            "status",
            "cannot be combined with how: the client gets either a gateway's response or none",
        );
    }
    for field in ["headers", "body"] {
        if reader.has(field) && !reader.has("status") {
            reader.report(field, "needs status: without a status there is no response");
        }
    }
}

/// Returns whether the rule stalls a response in its body.
fn stalls(fields: &RuleFields, mode: FaultMode) -> bool {
    mode == FaultMode::DropAfterCommit && fields.how == Some(LossName::Hang) && fields.bytes.is_some()
}

fn check_bytes(reader: &mut RuleReader<'_>, fields: &RuleFields, mode: FaultMode, protocols: ProtocolSet) {
    // An invalid value is reported already, and says nothing about where it fits.
    if reader.has("bytes") && fields.bytes.is_none() {
        return;
    }
    if stalls(fields, mode) {
        if !protocols.http && !protocols.words().is_empty() {
            let why = format!(
                "with how hang counts the body of an HTTP response, and what this rule names speaks {}",
                protocols.words()
            );
            reader.report_allowing("bytes", why, ["how hang without bytes", "with how truncate"]);
        }
        return;
    }
    let truncates = mode == FaultMode::DropAfterCommit && fields.how == Some(LossName::Truncate);
    let counts_bytes = matches!(fields.step, Some(FaultStep::MidData | FaultStep::Request));
    match (reader.has("bytes"), truncates, counts_bytes) {
        (false, true, _) => {
            reader.report("bytes", "is missing: how much of the response truncate lets through");
        }
        (true, false, false) => {
            let allowed = [
                "with how truncate",
                "with how hang after the commit",
                "with step mid-data",
                "with step request",
            ];
            reader.report_allowing("bytes", "has nothing to count here", allowed);
        }
        (true, false, true) if fields.bytes == Some(0) => {
            let why = match fields.step {
                Some(FaultStep::Request) => "must be at least 1 for request; before any byte is step connect",
                _ => "must be at least 1 for mid-data; before any content is step data",
            };
            reader.report("bytes", why);
        }
        _ => {}
    }
}

fn point_of(mode: FaultMode, fields: &RuleFields, direction: TrafficDirection) -> FaultPoint {
    match mode {
        FaultMode::Duplicate
        | FaultMode::Reorder
        | FaultMode::Drop
        | FaultMode::BadSignature
        | FaultMode::StaleTimestamp => FaultPoint::Before,
        FaultMode::Delay if !direction.incoming => FaultPoint::Before,
        FaultMode::FailBeforeCommit | FaultMode::HoldBeforeCommit | FaultMode::Refuse => FaultPoint::Before,
        FaultMode::DropAfterCommit | FaultMode::ErrorAfterCommit | FaultMode::HoldAfterCommit => FaultPoint::After,
        FaultMode::Delay => fields
            .at
            .or_else(|| fields.step.map(FaultStep::point))
            .unwrap_or(FaultPoint::After),
        FaultMode::Pass if fields.outcome.is_some() => FaultPoint::After,
        FaultMode::Pass => fields.step.map_or(FaultPoint::Before, FaultStep::point),
    }
}

fn check_outcome(reader: &mut RuleReader<'_>, fields: &RuleFields, point: FaultPoint) {
    let Some(outcome) = fields.outcome else { return };
    if point == FaultPoint::Before {
        reader.report(
            "outcome",
            "is known only after the commit, and this rule acts before it",
        );
    } else if !OUTCOMES.contains(&outcome) {
        let why = "never reaches a commit, so no rule is asked after it";
        reader.report_allowing("outcome", why, OUTCOMES.map(Outcome::as_str));
    }
}

fn check_step(
    reader: &mut RuleReader<'_>,
    fields: &RuleFields,
    mode: FaultMode,
    point: FaultPoint,
    protocols: ProtocolSet,
) {
    let Some(step) = fields.step else { return };
    if step.point() != point {
        let is_available = |step: &&FaultStep| match step {
            FaultStep::Connect => true,
            FaultStep::Request | FaultStep::Answer => protocols.tcp,
            _ => protocols.smtp,
        };
        let steps = FaultStep::ALL
            .iter()
            .filter(|step| step.point() == point)
            .filter(is_available);
        let why = format!("step {step} does not go with mode {mode}, which acts {point} the commit");
        reader.report_allowing("step", why, steps);
    }
    if !protocols.smtp {
        return;
    }
    for field in unknown_at(step, protocols) {
        if reader.has(field) {
            reader.report(field, format!("is not yet known at step {step}"));
        }
    }
}

/// Returns the condition fields of a mail that are not yet known at a step.
fn unknown_at(step: FaultStep, protocols: ProtocolSet) -> &'static [&'static str] {
    const AT_CONNECT: [&str; 7] = ["scope", "operation", "key", "header", "sender", "recipient", "subject"];
    match step {
        FaultStep::Connect | FaultStep::Greeting | FaultStep::Ehlo if protocols.fixed_scope => &AT_CONNECT[1..],
        FaultStep::Connect | FaultStep::Greeting | FaultStep::Ehlo => &AT_CONNECT,
        FaultStep::Auth | FaultStep::Quit => &AT_CONNECT[1..],
        FaultStep::Mail => &["key", "header", "recipient", "subject"],
        FaultStep::Rcpt | FaultStep::Data | FaultStep::MidData => &["key", "header", "subject"],
        FaultStep::Dot | FaultStep::Commit | FaultStep::Request | FaultStep::Answer => &[],
    }
}

fn build(fields: RuleFields, mode: FaultMode, point: FaultPoint, direction: TrafficDirection) -> RuleSpec {
    let owner = fields
        .pattern(&ConditionField::Scope)
        .and_then(|scope| scope.literal().map(str::to_owned));
    let threshold = match fields.step.or(fields.after.map(|_| FaultStep::Answer)) {
        Some(FaultStep::MidData | FaultStep::Request) => fields.bytes.unwrap_or(1),
        Some(FaultStep::Answer) => fields.after.unwrap_or(1),
        _ => 0,
    };
    let (action, stalls) = (action(&fields, mode), stalls(&fields, mode));
    let mut conditions = fields.conditions;
    if point == FaultPoint::After {
        conditions.push(Condition {
            field: ConditionField::Outcome,
            expected: fields.outcome.map_or(ExpectedValue::Committed, ExpectedValue::Outcome),
        });
    }
    conditions.sort_by(|a, b| a.field.cmp(&b.field));
    // The field `after` implies the step `answer`.
    let step = fields.step.or(fields.after.map(|_| FaultStep::Answer));
    RuleSpec {
        given: fields.given,
        conditions,
        owner,
        direction,
        mode,
        action,
        stalls,
        point,
        step,
        threshold,
        on: fields.on.unwrap_or(Occurrence::Always),
        expires_in: fields.expires_in,
    }
}

fn action(fields: &RuleFields, mode: FaultMode) -> FaultAction {
    let loss = match fields.how {
        None | Some(LossName::Close) => LossKind::Close,
        Some(LossName::Reset) => LossKind::Reset,
        Some(LossName::Hang) if !stalls(fields, mode) => LossKind::Hang,
        Some(LossName::Hang | LossName::Truncate) => LossKind::Truncate {
            bytes: fields.bytes.unwrap_or(0),
        },
    };
    let answer = || InjectedResponse {
        status: fields.status.and_then(|status| u16::try_from(status).ok()),
        code: fields.code.clone(),
        headers: answer_headers(fields),
        body: fields.body.clone(),
    };
    match mode {
        FaultMode::Pass => FaultAction::Pass,
        FaultMode::FailBeforeCommit if fields.status.is_some() => FaultAction::Fail(RequestLoss::Gateway(answer())),
        FaultMode::FailBeforeCommit => FaultAction::Fail(RequestLoss::End(loss)),
        FaultMode::DropAfterCommit => FaultAction::Drop(loss),
        FaultMode::ErrorAfterCommit => FaultAction::Error(answer()),
        FaultMode::HoldBeforeCommit | FaultMode::HoldAfterCommit => FaultAction::Hold {
            barrier: fields.barrier,
        },
        FaultMode::Delay => FaultAction::Delay(fields.delay.unwrap_or_default()),
        FaultMode::Refuse => FaultAction::Refuse(answer()),
        FaultMode::Duplicate => FaultAction::Tamper(DeliveryFault::Copies(as_u32_or(fields.copies, 2))),
        FaultMode::Reorder => {
            let most = fields.delay.unwrap_or(DEFAULT_REORDER_WAIT);
            FaultAction::Tamper(DeliveryFault::AfterOthers(as_u32_or(fields.behind, 1), most))
        }
        FaultMode::Drop => FaultAction::Tamper(DeliveryFault::Discard),
        FaultMode::BadSignature => FaultAction::Tamper(DeliveryFault::WrongSecret),
        FaultMode::StaleTimestamp => {
            FaultAction::Tamper(DeliveryFault::Aged(fields.delay.unwrap_or(DEFAULT_TIMESTAMP_AGE)))
        }
    }
}

fn as_u32_or(number: Option<u64>, default: u32) -> u32 {
    number.and_then(|number| u32::try_from(number).ok()).unwrap_or(default)
}

/// Returns the header fields of an answer. A body that is written as JSON gets the JSON content type, unless the rule sets another.
fn answer_headers(fields: &RuleFields) -> Vec<(String, String)> {
    const CONTENT_TYPE: &str = "content-type";
    let mut headers = fields.headers.clone();
    let is_json = matches!(fields.given.get("body"), Some(Value::Object(_) | Value::Array(_)));
    if is_json && headers.iter().all(|(name, _)| name != CONTENT_TYPE) {
        headers.push((CONTENT_TYPE.to_owned(), "application/json".to_owned()));
    }
    headers
}
