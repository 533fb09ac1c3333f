//! The expected result of an attempt, and its comparison with the real one.

use ackdrop::ledger::Entry;

use crate::observed::{Leave, SentRequest};
use crate::rules::LossKind;
use crate::support::End;

/// What the client is expected to read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExpectedAnswer {
    /// An answer with this status.
    Answer(u16),
    /// An answer with this status from a fault rule, which withheld the provider's answer.
    Instead(u16),
    /// No answer, or only its first bytes.
    Nothing(LossKind),
}

/// The expected result of an attempt.
#[derive(Clone, Debug)]
pub(crate) struct Expected {
    pub(crate) outcome: &'static str,
    pub(crate) effects: Vec<(&'static str, u64)>,
    pub(crate) duplicate: bool,
    /// The ids of the rules that fired.
    pub(crate) fired: Vec<String>,
    pub(crate) reads: ExpectedAnswer,
    /// The exact body, if it is known.
    pub(crate) body: Option<Vec<u8>>,
    /// Whether the server ignores all later requests on the same connection.
    pub(crate) ends: bool,
    /// Whether a rule delays the attempt.
    waits: bool,
    left: Option<Leave>,
    /// Whether the client had left before the answer was ready.
    gone: bool,
}

impl Expected {
    pub(crate) fn new(left: Option<Leave>) -> Self {
        Self {
            outcome: "",
            effects: Vec::new(),
            duplicate: false,
            fired: Vec::new(),
            reads: ExpectedAnswer::Nothing(LossKind::Close),
            body: None,
            ends: false,
            waits: false,
            left,
            gone: false,
        }
    }

    pub(crate) fn end(&mut self, outcome: &'static str, reads: ExpectedAnswer) {
        (self.outcome, self.reads) = (outcome, reads);
    }

    /// Records that the client left before it had sent the whole request.
    pub(crate) fn left_early(&mut self) {
        self.leave(true);
    }

    /// Records that a rule delays the attempt. If the client has left by then, the server ignores its later requests.
    pub(crate) fn wait(&mut self) {
        self.waits = true;
    }

    /// Records that the client left before its answer.
    pub(crate) fn leave(&mut self, before_commit: bool) {
        (self.gone, self.ends) = (true, true);
        if before_commit {
            self.end("incomplete", ExpectedAnswer::Nothing(LossKind::Close));
        }
    }

    /// Returns whether the provider can save the answer under a key.
    pub(crate) fn is_kept(&self) -> bool {
        self.outcome != "failed"
    }

    /// Compares the expected result with the journal and with what the client read. Returns the fate.
    pub(crate) fn compare(&mut self, sent: &SentRequest, entry: &Entry) -> Result<&'static str, String> {
        self.ends |= matches!(self.reads, ExpectedAnswer::Nothing(_));
        // On a busy machine a client may leave only after the delay, when its answer is on its way.
        self.ends |= self.waits && self.left.is_some() && entry.answering.is_none();
        let outcome = entry.outcome.map_or("none", |outcome| outcome.as_str());
        let fate = entry.fate.map_or("none", |fate| fate.as_str());
        let effects: Vec<(&str, u64)> = entry.effects.iter().map(|e| (&*e.kind, e.count)).collect();
        let fired: Vec<&str> = entry.fired.iter().map(|fired| &*fired.rule).collect();
        let request = &sent.request;
        same("provider", &request.provider, &entry.arrival.provider)?;
        same("operation", &request.operation, &entry.arrival.operation)?;
        same("outcome", &self.outcome, &outcome)?;
        same("effects", &self.effects, &effects)?;
        same("rules that fired", &self.fired, &fired)?;
        same("duplicate", &self.duplicate, &entry.duplicate.is_some())?;
        if !self.fates().contains(&fate) {
            return Err(format!("fate: expected one of {:?}, saw {fate}", self.fates()));
        }
        self.compare_answer(sent, fate)?;
        Ok(entry.fate.map_or("none", |fate| fate.as_str()))
    }

    fn fates(&self) -> Vec<&'static str> {
        let there = if matches!(self.reads, ExpectedAnswer::Answer(_)) {
            "answered"
        } else {
            "withheld"
        };
        match (self.gone, self.left) {
            (true, _) => vec!["lost"],
            (false, None) => vec![there],
            // The client left while its answer was sent: either may have been first.
            (false, Some(_)) => vec![there, "lost"],
        }
    }

    fn compare_answer(&self, sent: &SentRequest, fate: &str) -> Result<(), String> {
        let answer = &sent.answer;
        match self.left {
            Some(Leave::Close | Leave::Reset) => return Ok(()),
            _ if self.gone || fate == "lost" => return same("bytes read by a client that was gone", &0, &answer.size),
            _ => {}
        }
        match self.reads {
            ExpectedAnswer::Answer(status) | ExpectedAnswer::Instead(status) => {
                same("whole answer", &true, &answer.whole)?;
                same("status", &status, &answer.status)?;
                match &self.body {
                    Some(body) if matches!(self.reads, ExpectedAnswer::Answer(_)) => {
                        let text = |body| String::from_utf8_lossy(body).into_owned();
                        same("body of a replay", &text(body), &text(&answer.body))
                    }
                    _ => Ok(()),
                }
            }
            ExpectedAnswer::Nothing(how) => {
                let size = if let LossKind::Truncate(bytes) = how { bytes } else { 0 };
                let how = if let LossKind::Stall(_) = how {
                    same("whole answer", &false, &answer.whole)?;
                    LossKind::Hang
                } else {
                    same("bytes of an answer that was to be lost", &size, &answer.size)?;
                    how
                };
                let right = match answer.end {
                    None => how == LossKind::Hang,
                    Some(End::Reset) => how == LossKind::Reset,
                    // A hang ends when the client leaves, which it does with a half-close.
                    Some(End::Orderly | End::Truncated) => match how {
                        LossKind::Hang => self.left.is_some(),
                        how => how != LossKind::Reset,
                    },
                };
                if right {
                    Ok(())
                } else {
                    Err(format!("end of the connection: expected {how:?}, saw {:?}", answer.end))
                }
            }
        }
    }
}

/// Fails with a description if two values differ.
fn same<A: PartialEq<B> + std::fmt::Debug, B: std::fmt::Debug>(
    what: &str,
    expected: &A,
    seen: &B,
) -> Result<(), String> {
    if expected == seen {
        return Ok(());
    }
    Err(format!("{what}: expected {expected:?}, saw {seen:?}"))
}
