//! The direction of a rule: incoming attempts, outgoing deliveries, or both.
//!
//! A delivery matches only rules that name its provider or its operation, or whose mode exists only for deliveries. So rules for incoming
//! attempts keep their meaning when somebody subscribes to webhooks.

use super::catalog::ProtocolSet;
use super::condition::ConditionField;
use super::facts::MatchFacts;
use super::parse::RuleFields;
use super::reader::RuleReader;
use super::rule::{FaultMode, FaultPoint};

/// Modes that exist only for deliveries.
const DELIVERY_MODES: [FaultMode; 5] = [
    FaultMode::Duplicate,
    FaultMode::Reorder,
    FaultMode::Drop,
    FaultMode::BadSignature,
    FaultMode::StaleTimestamp,
];
/// Of these, the modes that do not go with a requested delivery: the request itself sets copies and order.
const AUTOMATIC_ONLY_MODES: [FaultMode; 2] = [FaultMode::Duplicate, FaultMode::Reorder];
/// Other modes that also work for deliveries.
const COMMON_MODES: [FaultMode; 5] = [
    FaultMode::Pass,
    FaultMode::FailBeforeCommit,
    FaultMode::DropAfterCommit,
    FaultMode::HoldBeforeCommit,
    FaultMode::Delay,
];
/// Fields about the suite's own answer or about a mail, which no delivery has.
const NON_DELIVERY_FIELDS: [&str; 10] = [
    "how",
    "bytes",
    "status",
    "code",
    "headers",
    "body",
    "step",
    "sender",
    "recipient",
    "subject",
];

/// The kinds of attempts that a rule may match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct TrafficDirection {
    pub(super) incoming: bool,
    /// Deliveries that the suite sends automatically.
    pub(super) sent: bool,
    /// Deliveries that a user requested.
    pub(super) requested: bool,
}

impl TrafficDirection {
    const INCOMING: Self = Self {
        incoming: true,
        sent: false,
        requested: false,
    };
    const SENT: Self = Self {
        incoming: false,
        sent: true,
        requested: true,
    };

    /// Returns whether the attempt is of one of these kinds.
    pub(super) fn holds(self, facts: &MatchFacts<'_>) -> bool {
        match (facts.sent, facts.requested) {
            (false, _) => self.incoming,
            (true, true) => self.requested,
            (true, false) => self.sent,
        }
    }
}

/// Returns the kinds of attempts that a rule may match. Reports the mode and fields that do not go with them.
pub(super) fn check(reader: &mut RuleReader<'_>, fields: &RuleFields, protocols: ProtocolSet) -> TrafficDirection {
    let Some(mode) = fields.mode else {
        return TrafficDirection::INCOMING;
    };
    let names_target =
        fields.pattern(&ConditionField::Provider).is_some() || fields.pattern(&ConditionField::Operation).is_some();
    let of_sent = NON_DELIVERY_FIELDS.iter().filter(|field| reader.has(field)).copied();
    let unfit_fields: Vec<&str> = of_sent.collect();
    if DELIVERY_MODES.contains(&mode) {
        if !protocols.sent {
            let why = format!("mode {mode} is for requests that ackdrop sends, but this rule matches incoming ones");
            reader.report_allowing("mode", why, ["with provider stripe-webhooks"]);
        }
        if protocols.sent && !protocols.automatic && AUTOMATIC_ONLY_MODES.contains(&mode) {
            let why = format!(
                "mode {mode} does not go with what is sent because somebody asks for it: the call itself says `copies` and `order`"
            );
            let allowed = DELIVERY_MODES
                .iter()
                .chain(&COMMON_MODES)
                .filter(|mode| !AUTOMATIC_ONLY_MODES.contains(mode));
            reader.report_allowing("mode", why, allowed.map(|mode| mode.as_str()));
        }
        refuse(reader, mode, &unfit_fields);
        return TrafficDirection {
            requested: !AUTOMATIC_ONLY_MODES.contains(&mode),
            ..TrafficDirection::SENT
        };
    }
    if !protocols.sent || !names_target {
        return TrafficDirection::INCOMING;
    }
    let delays_answer = mode == FaultMode::Delay && fields.at == Some(FaultPoint::After);
    if !protocols.words().is_empty() {
        let is_plain_delay = mode == FaultMode::Delay && fields.at.is_none();
        let matches_sent = COMMON_MODES.contains(&mode) && unfit_fields.is_empty() && !delays_answer && !is_plain_delay;
        return TrafficDirection {
            incoming: true,
            sent: matches_sent,
            requested: matches_sent,
        };
    }
    if !COMMON_MODES.contains(&mode) {
        let why = format!("mode {mode} does not apply to requests that ackdrop sends");
        let allowed = DELIVERY_MODES.iter().chain(&COMMON_MODES);
        reader.report_allowing("mode", why, allowed.map(|mode| mode.as_str()));
    }
    if delays_answer {
        reader.report_allowing("at", "what is sent can only be late before it is sent", ["before"]);
    }
    refuse(reader, mode, &unfit_fields);
    TrafficDirection::SENT
}

fn refuse(reader: &mut RuleReader<'_>, mode: FaultMode, unfit_fields: &[&str]) {
    for field in unfit_fields {
        reader.report(
            field,
            format!("does not go with mode {mode} for requests that ackdrop sends"),
        );
    }
}
