//! The model of one scope. It computes the expected result of each attempt, independently of ackdrop.

use std::collections::{BTreeMap, BTreeSet};

use ackdrop::ledger::Entry;

use crate::expected::{Expected, ExpectedAnswer};
use crate::objects::Objects;
use crate::observed::{Leave, SentRequest};
use crate::operations::RELAY;
use crate::request::{ProviderResult, Request};
use crate::rules::{self, Action, LossKind, Point, Rule};

/// How a hold ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Release {
    Answer,
    Drop(LossKind),
    /// The client closes its connection.
    Leave(Leave),
    /// The scope is reset.
    Reset,
}

/// A callback for the requests that arrive while an attempt is held.
pub(crate) type During<'a> = &'a mut dyn FnMut(&mut Model) -> Result<(), String>;

/// Whether the server still processes the next request on the same connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConnectionState {
    Goes,
    Ends,
}

/// An answer that the provider has saved under a key.
#[derive(Clone, Debug)]
struct SavedAnswer {
    parameters: String,
    status: u16,
    accepted: bool,
    /// The body, or `None` until a client has read it.
    body: Option<Vec<u8>>,
}

/// The model of one scope.
#[derive(Clone, Debug, Default)]
pub(crate) struct Model {
    pub(crate) objects: Objects,
    pub(crate) rules: Vec<Rule>,
    /// The saved answers by provider and key; while the first request with the key is in progress, its parameters.
    keys: BTreeMap<(String, String), Result<SavedAnswer, String>>,
    /// The identities of all accepted requests, which reveal duplicates.
    accepted: BTreeSet<String>,
    /// The expected counts of `/_stats`, named `provider.count`. Effects are named by their kind.
    pub(crate) counts: BTreeMap<String, u64>,
}

/// What the provider does with a request because of its key.
enum Admission {
    Fresh,
    Replay(SavedAnswer),
    Refused(u16),
}

impl Model {
    /// Computes the expected result of an attempt, and compares it with the journal and with what the client read.
    pub(crate) fn attempt(
        &mut self,
        sent: &SentRequest,
        entry: &Entry,
        release: Release,
        during: During<'_>,
    ) -> Result<ConnectionState, String> {
        let mut expected = Expected::new(sent.left);
        // A relay forwards a request while it arrives, so rules apply as soon as its head is there.
        if sent.whole || sent.request.provider == RELAY {
            self.carry_out(sent, entry, release, during, &mut expected)?;
        } else {
            expected.left_early();
        }
        let fate = expected.compare(sent, entry)?;
        self.count(&sent.request.provider, &expected, fate);
        self.learn(sent, &expected);
        Ok(if expected.ends {
            ConnectionState::Ends
        } else {
            ConnectionState::Goes
        })
    }

    /// Computes the expected result of an attempt, from its arrival to its answer.
    fn carry_out(
        &mut self,
        sent: &SentRequest,
        entry: &Entry,
        release: Release,
        during: During<'_>,
        expected: &mut Expected,
    ) -> Result<(), String> {
        let request = &sent.request;
        if let Some(early) = &request.early {
            let reads = ExpectedAnswer::Answer(early.status());
            let outcome = if matches!(early, ProviderResult::Incomplete(_)) {
                "incomplete"
            } else {
                "refused"
            };
            expected.end(outcome, reads);
            return Ok(());
        }
        let mut injected = None;
        let before = self.ask(request, Point::Before, entry, expected);
        match before {
            Some(Action::Fail(how)) => {
                expected.end("failed", ExpectedAnswer::Nothing(how));
                return Ok(());
            }
            Some(Action::FailWith(status)) => {
                expected.end("failed", ExpectedAnswer::Answer(status));
                return Ok(());
            }
            Some(Action::Refuse(status)) if request.key.is_some() && keeps(&request.provider, status) => {
                injected = Some(ProviderResult::Refused(status));
            }
            Some(Action::Refuse(status)) => {
                let outcome = if request.is_read() { "read" } else { "refused" };
                expected.end(outcome, ExpectedAnswer::Answer(status));
                return Ok(());
            }
            Some(action @ (Action::HoldBefore | Action::DelayBefore))
                if matches!(self.admit(request), Admission::Fresh) =>
            {
                self.reserve(request);
                expected.wait();
                if action == Action::HoldBefore {
                    let goes_on = self.hold(sent, release, during, expected)?;
                    if !goes_on {
                        self.give_up(request);
                        return Ok(());
                    }
                }
                self.give_up(request);
            }
            _ => {}
        }
        if !sent.whole {
            expected.left_early();
            return Ok(());
        }
        let reports_effect = self.commit(request, injected, entry, expected);
        if before == Some(Action::Pass) {
            return Ok(());
        }
        match self.ask(request, Point::After(expected.outcome, reports_effect), entry, expected) {
            Some(Action::Drop(how)) => expected.reads = ExpectedAnswer::Nothing(how),
            Some(Action::Error(status)) => expected.reads = ExpectedAnswer::Instead(status),
            Some(Action::DelayAfter) => expected.wait(),
            Some(Action::HoldAfter) => {
                expected.wait();
                self.hold(sent, release, during, expected)?;
            }
            _ => {}
        }
        Ok(())
    }

    /// Applies the requests that arrive during a hold, and then its end. Returns whether the attempt goes on.
    fn hold(
        &mut self,
        sent: &SentRequest,
        release: Release,
        during: During<'_>,
        expected: &mut Expected,
    ) -> Result<bool, String> {
        let is_before = expected.outcome.is_empty();
        if sent.left.is_some() {
            expected.leave(is_before);
            return Ok(false);
        }
        during(self)?;
        match release {
            Release::Answer | Release::Reset => return Ok(true),
            Release::Drop(how) if is_before => expected.end("failed", ExpectedAnswer::Nothing(how)),
            Release::Drop(how) => expected.reads = ExpectedAnswer::Nothing(how),
            Release::Leave(_) => expected.leave(is_before),
        }
        Ok(false)
    }

    /// Applies what the provider does: carries the request out, or repeats a saved answer. Returns whether the answer reports an effect.
    fn commit(
        &mut self,
        request: &Request,
        injected: Option<ProviderResult>,
        entry: &Entry,
        expected: &mut Expected,
    ) -> bool {
        let done = match self.admit(request) {
            Admission::Refused(status) => ProviderResult::Refused(status),
            Admission::Replay(kept) => {
                expected.end("replayed", ExpectedAnswer::Answer(kept.status));
                expected.body = kept.body;
                return kept.accepted;
            }
            Admission::Fresh => {
                let id = entry.effects.first().map_or("", |effect| &effect.id);
                let done = injected.unwrap_or_else(|| {
                    let marks = &mut self.objects.relayed;
                    request
                        .mark
                        .iter()
                        .for_each(|mark| *marks.entry(mark.clone()).or_default() += 1);
                    (request.carry_out)(&mut self.objects, id)
                });
                self.keep(request, &done);
                done
            }
        };
        let reads = ExpectedAnswer::Answer(done.status());
        match done {
            ProviderResult::Refused(_) | ProviderResult::Nobody(_) | ProviderResult::Incomplete(_) => {
                expected.end("refused", reads)
            }
            ProviderResult::Read(_) => expected.end("read", reads),
            ProviderResult::Unknown(_) => expected.end("unknown", reads),
            ProviderResult::Replayed(_) => {
                expected.end("replayed", reads);
                return true;
            }
            ProviderResult::Accepted(_, effects) => {
                expected.end("accepted", reads);
                expected.effects = effects;
                for same in &request.same {
                    expected.duplicate |= !self.accepted.insert(same.clone());
                }
                return true;
            }
        }
        false
    }

    fn ask(&mut self, request: &Request, point: Point<'_>, entry: &Entry, expected: &mut Expected) -> Option<Action> {
        let fired: Vec<String> = entry.fired.iter().map(|fired| fired.rule.to_string()).collect();
        let (id, action) = rules::ask(&mut self.rules, request, point, &fired)?;
        expected.fired.push(id);
        Some(action)
    }

    /// Looks up the key of a request. Without a key, every request is new.
    fn admit(&self, request: &Request) -> Admission {
        let Some(kept) = request.name().and_then(|name| self.keys.get(&name)) else {
            return Admission::Fresh;
        };
        match kept {
            Err(parameters) if *parameters == request.parameters => Admission::Refused(409),
            Ok(kept) if kept.parameters == request.parameters => Admission::Replay(kept.clone()),
            _ => Admission::Refused(if request.provider == "stripe" { 400 } else { 422 }),
        }
    }

    fn reserve(&mut self, request: &Request) {
        if let Some(name) = request.name() {
            self.keys.insert(name, Err(request.parameters.clone()));
        }
    }

    fn give_up(&mut self, request: &Request) {
        if let Some(name) = request.name() {
            self.keys.remove(&name);
        }
    }

    fn keep(&mut self, request: &Request, done: &ProviderResult) {
        let Some(name) = request.name().filter(|_| keeps(&request.provider, done.status())) else {
            return;
        };
        let kept = SavedAnswer {
            parameters: request.parameters.clone(),
            status: done.status(),
            accepted: matches!(done, ProviderResult::Accepted(..)),
            body: None,
        };
        self.keys.insert(name, Ok(kept));
    }

    /// Saves the body that was read, because every later answer with the same key must repeat it.
    fn learn(&mut self, sent: &SentRequest, expected: &Expected) {
        let own = matches!(expected.reads, ExpectedAnswer::Answer(_)) && sent.answer.whole;
        let name = sent.request.name().filter(|_| own && expected.is_kept());
        let kept = name
            .and_then(|name| self.keys.get_mut(&name))
            .and_then(|kept| kept.as_mut().ok());
        if let Some(kept) = kept.filter(|kept| kept.body.is_none() && kept.status == sent.answer.status) {
            kept.body = Some(sent.answer.body.clone());
        }
    }

    fn count(&mut self, provider: &str, expected: &Expected, fate: &str) {
        let mut count = |name: String, n| *self.counts.entry(name).or_default() += n;
        count(format!("{provider}.received"), 1);
        count(format!("{provider}.{}", expected.outcome), 1);
        count(format!("{provider}.{fate}"), 1);
        count(format!("{provider}.duplicates"), u64::from(expected.duplicate));
        for (kind, n) in &expected.effects {
            count((*kind).to_owned(), *n);
        }
    }
}

/// Returns whether a provider saves answers with this status under their key.
fn keeps(provider: &str, status: u16) -> bool {
    match provider {
        "stripe" => matches!(status, 200..=299 | 402 | 404 | 424 | 500..),
        "orders" => !matches!(status, 400 | 401 | 403 | 405 | 408 | 413 | 415 | 429),
        _ => false,
    }
}
