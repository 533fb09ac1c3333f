//! The parts of a rule, and the decision that a rule leads to.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value};

use super::condition::Condition;
use super::direction::TrafficDirection;
use super::facts::MatchFacts;
use super::occurrence::Occurrence;
use super::word::words;

/// A validated rule. Made by [`parse_json`](super::parse_json).
#[derive(Clone, Debug)]
pub struct RuleSpec {
    /// The rule as the user wrote it, with the canonical name of its mode.
    pub(super) given: Map<String, Value>,
    /// The conditions, cheapest first. All of them must match.
    pub(super) conditions: Vec<Condition>,
    /// The scope that the rule is bound to. `None` if the rule names no scope, or several by a wildcard.
    pub(super) owner: Option<String>,
    pub(super) direction: TrafficDirection,
    pub(super) mode: FaultMode,
    pub(super) action: FaultAction,
    /// Whether the response stalls in its body, which only an HTTP response can.
    pub(super) stalls: bool,
    pub(super) point: FaultPoint,
    pub(super) step: Option<FaultStep>,
    /// The number of bytes at which the rule is asked: received bytes for `mid-data` and `request`, and for `answer` the request bytes that
    /// were sent before the answer.
    pub(super) threshold: u64,
    pub(super) on: Occurrence,
    pub(super) expires_in: Option<Duration>,
}

impl RuleSpec {
    /// Returns whether the rule applies at this point and step.
    ///
    /// A rule without a step applies where its mode acts. For mail, that is `dot` or `commit`.
    pub(super) fn is_asked(&self, point: FaultPoint, facts: &MatchFacts<'_>) -> bool {
        if self.point != point || !self.direction.holds(facts) || (self.stalls && facts.method.is_none()) {
            return false;
        }
        match (self.step, facts.step) {
            (Some(own), Some(at)) if own.has_threshold() => own == at && self.threshold == facts.content_bytes,
            (Some(own), at) => at == Some(own),
            (None, None) => true,
            (None, Some(FaultStep::Answer)) => facts.content_bytes == 1,
            (None, Some(at)) if facts.is_tcp => at == FaultStep::Connect,
            (None, Some(at)) => at == point.mail_step(),
        }
    }
}

words! {
    /// The effect of a rule.
    pub enum FaultMode {
        /// Lets the attempt through and skips all other rules.
        Pass = "pass",
        /// Loses the request before the provider sees it.
        FailBeforeCommit = "fail-before-commit",
        /// Loses the answer after the provider committed.
        DropAfterCommit = "drop-after-commit",
        /// Answers with an error after the provider committed.
        ErrorAfterCommit = "error-after-commit",
        /// Holds the attempt before the commit until it is released.
        HoldBeforeCommit = "hold-before-commit",
        /// Holds the answer after the commit until it is released.
        HoldAfterCommit = "hold-after-commit",
        /// Delays the attempt before the commit, or the answer after it.
        Delay = "delay",
        /// Answers with the provider's own refusal.
        Refuse = "refuse",
        /// Sends several copies of a delivery at once.
        Duplicate = "duplicate",
        /// Sends a delivery after later ones.
        Reorder = "reorder",
        /// Discards a delivery, and does not retry it.
        Drop = "drop",
        /// Signs a delivery with a secret that is not the receiver's.
        BadSignature = "bad-signature",
        /// Signs a delivery with an old timestamp.
        StaleTimestamp = "stale-timestamp",
    }
}

words! {
    /// The side of the commit on which rules are asked.
    pub enum FaultPoint {
        /// On arrival, before anything is committed.
        Before = "before",
        /// Once, together with the final commit. The outcome is known by then.
        After = "after",
    }
}

words! {
    /// A step of an SMTP session, in protocol order, or of a TCP connection.
    pub enum FaultStep {
        /// The connection was accepted.
        Connect = "connect",
        /// The greeting is about to be sent.
        Greeting = "greeting",
        /// The first EHLO or HELO of the session.
        Ehlo = "ehlo",
        /// The first AUTH of the session.
        Auth = "auth",
        /// QUIT.
        Quit = "quit",
        /// A MAIL line, which begins an attempt.
        Mail = "mail",
        /// A RCPT line.
        Rcpt = "rcpt",
        /// The DATA command.
        Data = "data",
        /// A part of the content arrived.
        MidData = "mid-data",
        /// All of the content arrived, but nothing is committed yet.
        Dot = "dot",
        /// The mail is stored.
        Commit = "commit",
        /// Bytes from the client of a TCP connection are about to be forwarded.
        Request = "request",
        /// The first answer bytes arrived after forwarded request bytes.
        Answer = "answer",
    }
}

impl FaultPoint {
    /// Returns the step at which a rule without a step applies to a mail.
    pub(super) fn mail_step(self) -> FaultStep {
        match self {
            Self::Before => FaultStep::Dot,
            Self::After => FaultStep::Commit,
        }
    }
}

impl FaultStep {
    /// Returns whether the step belongs to the session and not to an attempt.
    ///
    /// At such a step `on` counts sessions, so ask the rules at most once per session.
    #[must_use]
    pub fn is_session(self) -> bool {
        self <= Self::Quit
    }

    /// Returns whether rules for this step wait for a number of bytes.
    pub(super) fn has_threshold(self) -> bool {
        matches!(self, Self::MidData | Self::Request | Self::Answer)
    }

    /// Returns the point at which rules for this step are asked.
    #[must_use]
    pub fn point(self) -> FaultPoint {
        if matches!(self, Self::Commit | Self::Answer) {
            FaultPoint::After
        } else {
            FaultPoint::Before
        }
    }
}

/// The action for one attempt, and the rule that chose it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultDecision {
    /// The rule's id: `f1`, or `header`, `mail-header`, `recipient` for a rule that arrived in the request.
    pub rule: Arc<str>,
    /// The rule's mode; but [`FaultMode::Delay`] with a truncation as its action, if the response stalls in its body.
    pub mode: FaultMode,
    /// The action.
    pub action: FaultAction,
}

// The released types can get no field or variant for a stall. So it is a truncation whose rest is delayed for ever, a pair of mode and
// action that no other rule has. Only this block knows that.
impl FaultDecision {
    /// Makes the decision of a rule that fires.
    pub(super) fn of(rule: Arc<str>, spec: &RuleSpec) -> Self {
        Self {
            rule,
            mode: if spec.stalls { FaultMode::Delay } else { spec.mode },
            action: spec.action.clone(),
        }
    }

    /// Returns the number of body bytes after which the response stalls, if it does.
    pub(crate) fn stalls_after(&self) -> Option<u64> {
        match (self.mode, &self.action) {
            (FaultMode::Delay, FaultAction::Drop(LossKind::Truncate { bytes })) => Some(*bytes),
            _ => None,
        }
    }

    /// Returns the mode that the rule names.
    pub(crate) fn written_mode(&self) -> FaultMode {
        self.stalls_after().map_or(self.mode, |_| FaultMode::DropAfterCommit)
    }
}

/// The action for one attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultAction {
    /// Do nothing, and ask no more rules about this attempt at any later point or step.
    Pass,
    /// Lose the request. Nothing is committed, and nothing is saved under its key.
    Fail(RequestLoss),
    /// Answer with the provider's own refusal. It is saved under the key if the provider would save it.
    Refuse(InjectedResponse),
    /// Hold the attempt until it is released.
    Hold {
        /// The number of attempts that gather and are then released together. `None` if each is released by itself.
        barrier: Option<u16>,
    },
    /// Wait for this long.
    Delay(Duration),
    /// Lose the answer. The effect stays.
    Drop(LossKind),
    /// Answer with an error. The effect stays.
    Error(InjectedResponse),
    /// Tamper with a delivery.
    Tamper(DeliveryFault),
}

/// A fault in a delivery, which is a request that the suite itself sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeliveryFault {
    /// Send this many copies at once.
    Copies(u32),
    /// Wait until this many other deliveries were sent to the same receiver, but no longer than the duration.
    AfterOthers(u32, Duration),
    /// Do not send it.
    Discard,
    /// Sign it with another secret.
    WrongSecret,
    /// Sign it with a timestamp of this age.
    Aged(Duration),
}

/// The way in which a request is lost before the commit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestLoss {
    /// The connection ends. There is no answer yet, so [`LossKind::Truncate`] is not possible here.
    End(LossKind),
    /// A gateway answers in the provider's place.
    Gateway(InjectedResponse),
}

/// The way in which an answer is lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossKind {
    /// An orderly close with FIN.
    Close,
    /// A reset with RST.
    Reset,
    /// No answer until the client disconnects.
    Hang,
    /// The first bytes of the answer, then FIN.
    Truncate {
        /// The number of plaintext answer bytes that are sent.
        bytes: u64,
    },
}

/// An answer that a rule injects. The provider fills in absent fields.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InjectedResponse {
    /// The HTTP status or SMTP reply code.
    pub status: Option<u16>,
    /// The provider's error code.
    pub code: Option<String>,
    /// Header fields to set, with lower-case names.
    pub headers: Vec<(String, String)>,
    /// The body, or the text of an SMTP reply.
    pub body: Option<String>,
}

impl LossKind {
    /// Returns the word that users see.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Close => "close",
            Self::Reset => "reset",
            Self::Hang => "hang",
            Self::Truncate { .. } => "truncate",
        }
    }
}
