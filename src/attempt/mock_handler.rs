//! The work of a mock. A single transaction checks the key, lets the provider handle the call, and saves the answer.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use super::facts::AttemptFacts;
use super::fault;
use super::handler::{AttemptHandler, Committed, ReserveResult};
use super::{CompleteRequest, Identification, InjectedRefusal, KeyConflict, OperationKind, Provider};
use crate::faults::{FaultDecision, Rules};
use crate::fingerprint;
use crate::idempotency::{self, Key, KeyStatus, Reservation};
use crate::ledger::{Correlation, Entry, Outcome, Reply, RequestDetails, secrets};
use crate::store::{AttemptDecision, AttemptHandle, Findings, Stale, Tx};

/// A complete request to a mock, and how the provider identified it.
pub(super) struct MockHandler<P: Provider> {
    provider: Arc<P>,
    facts: AttemptFacts<P::Request>,
    identified: Identification<P::Call>,
    /// The refusal that a fault rule demands instead of the real answer. It is saved under the key, as the provider would do.
    injected: Option<Reply>,
    /// Whether a fault demands that the payment is declined.
    is_declined: bool,
    details: Option<Arc<RequestDetails>>,
    /// What the provider found out in the last transaction.
    findings: Mutex<Option<Box<Findings>>>,
}

/// How far a transaction goes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum CommitStage {
    /// It only reserves the key, if no answer is saved under it.
    Reserved,
    /// It does everything.
    Committed,
}

impl<P: Provider> MockHandler<P> {
    /// Identifies a complete request, and notes its key and content in the journal.
    pub(super) fn new(provider: Arc<P>, whole: CompleteRequest<P::Request>, handle: &AttemptHandle) -> Self {
        use super::RequestFacts as _;
        let identified = provider.identify(&whole.request);
        let stored_request = identified.recorded.clone().unwrap_or_else(|| {
            let (head, body) = whole.request.recordable();
            handle.ledger().keep(head, body)
        });
        let details = handle.ledger().details(|| {
            let mut details = provider.describe(&whole.request, &identified.call);
            let last = identified.correlations.last();
            let content = last.filter(|last| matches!(last.by, "content" | "parameters"));
            details.content = content.map(|content| content.hash);
            details.path = whole.request.path().map(|path| secrets::clean(path).into_owned());
            details
        });
        let stored_request = stored_request
            .with_details(details.clone())
            .with_former_name(handle.former_name());
        let name = identified.name.clone();
        handle.note_late(|facts| facts.request = Some((name, stored_request)));
        let facts = AttemptFacts {
            info: provider.info(),
            kind: match identified.only_reads {
                true => OperationKind::Read,
                false => whole.operation.kind,
            },
            whole,
            name: identified.name.clone(),
            content: fingerprint::of_attempt(&identified.correlations),
            scope: handle.scope().name(),
            parsed_body: OnceLock::new(),
        };
        Self {
            provider,
            facts,
            identified,
            injected: None,
            is_declined: false,
            details,
            findings: Mutex::default(),
        }
    }

    /// Returns the key to reserve; none if the request is refused before its key is checked.
    fn key(&self) -> Option<&Key> {
        self.identified
            .key
            .as_ref()
            .filter(|_| self.identified.early_refusal.is_none())
    }

    /// Runs the transaction up to a stage. If it decides the outcome, the rules "after" are asked in the same transaction.
    async fn settle(
        &self,
        handle: &mut AttemptHandle,
        rules: &Rules,
        until: CommitStage,
    ) -> Result<(Option<Committed>, Option<FaultDecision>), Stale> {
        let (id, former_name) = (handle.id(), handle.former_name());
        let decide = |committed: &Committed| AttemptDecision {
            outcome: committed.outcome,
            correlations: self.correlations(),
        };
        let ask = |committed: &Committed| {
            let commit = (committed.outcome, committed.replays_accepted);
            self.facts.ask_renamed(rules, Some(commit), former_name)
        };
        let committing = fault::commit(
            handle,
            |tx| self.run_in_transaction(tx, until, id),
            |committed| committed.as_ref().map(decide),
            |committed| committed.as_ref().and_then(ask),
        );
        let settled = committing.await?;
        let findings = self.findings().take();
        if let Some(findings) = findings {
            self.report(handle, *findings);
        }
        Ok(settled)
    }

    fn findings(&self) -> MutexGuard<'_, Option<Box<Findings>>> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the hashes by which a repeat of the attempt is found. One that changed nothing has none.
    fn correlations(&self) -> Vec<Correlation> {
        match self.findings().as_deref() {
            Some(found) if !found.emails.is_empty() => found.correlations.clone(),
            Some(found) if !found.unchanged.is_empty() => Vec::new(),
            _ => self.identified.correlations.clone(),
        }
    }

    /// Adds what the provider found out to the journal and to the summary.
    fn report(&self, handle: &AttemptHandle, findings: Findings) {
        let is_unchanged = !findings.unchanged.is_empty();
        if let Some(details) = &self.details {
            let _ = details.unchanged.set(findings.unchanged);
            let _ = details.cancels.set(findings.cancels);
            let _ = details.stored_emails.set(findings.emails);
            if let Some(turn) = findings.model_turn {
                let _ = details.model_turn.set(turn);
            }
        }
        handle.note(|entry| {
            let unmodelled = findings.unmodelled.iter().map(|what| Entry::unmodelled_note(what));
            let notes = findings.notes.iter().map(|note| Entry::clean_note(note));
            entry.notes.extend(unmodelled.chain(notes));
            entry.notes.extend(is_unchanged.then(|| "changed nothing".to_owned()));
        });
    }

    /// Runs inside the transaction: checks the key, lets the provider handle the call, and saves the answer under the key.
    /// Returns nothing if it only had to reserve the key.
    fn run_in_transaction(&self, tx: &mut Tx<'_>, until: CommitStage, attempt: u64) -> Option<Committed> {
        let (provider, identified) = (&self.provider, &self.identified);
        let (request, call) = (&self.facts.whole.request, &identified.call);
        if let Some(refusal) = &identified.early_refusal {
            return Some(self.refused(refusal.clone()));
        }
        let Some(key) = &identified.key else {
            tx.enter(&identified.partition);
            let reply = self.handle(tx);
            return Some(self.executed(tx, reply));
        };
        match idempotency::check_key(tx, key, attempt) {
            KeyStatus::Replay(record) => {
                return Some(Committed {
                    replays_accepted: record.accepted,
                    ..commit_result(provider.replay(request, call, &record), Outcome::Replayed)
                });
            }
            KeyStatus::InFlight => {
                return Some(self.refused(provider.conflict(request, call, &KeyConflict::InFlight)));
            }
            KeyStatus::Mismatch(endpoint) => {
                if let Some(details) = &self.details {
                    details.key_mismatch.store(true, Ordering::SeqCst);
                }
                return Some(self.refused(provider.conflict(request, call, &KeyConflict::Mismatch(&endpoint))));
            }
            KeyStatus::Fresh => {}
        }
        if until == CommitStage::Reserved {
            idempotency::reserve(tx, key, attempt);
            return None;
        }
        tx.enter(&identified.partition);
        let injected_refusal = self.injected.clone();
        let reply = injected_refusal.unwrap_or_else(|| self.handle(tx));
        if provider.saves_answer(call, reply.status) {
            idempotency::record(tx, key, &reply, provider.reference(call));
        }
        idempotency::release_key(tx, key, attempt);
        Some(self.executed(tx, reply))
    }

    fn handle(&self, tx: &mut Tx<'_>) -> Reply {
        let (request, call) = (&self.facts.whole.request, &self.identified.call);
        if self.is_declined {
            self.provider.decline(tx, request, call)
        } else {
            self.provider.handle(tx, request, call)
        }
    }

    fn refused(&self, reply: Reply) -> Committed {
        commit_result(reply, self.facts.refusal())
    }

    fn executed(&self, tx: &mut Tx<'_>, reply: Reply) -> Committed {
        let outcome = match self.facts.kind {
            OperationKind::Read => Outcome::Read,
            OperationKind::Write if tx.is_accepted() => Outcome::Accepted,
            OperationKind::Write => Outcome::Refused,
        };
        let mut findings = tx.findings.take();
        if let Some(found) = findings.as_mut().filter(|_| tx.has_effects()) {
            found.unchanged.clear();
        }
        *self.findings() = findings;
        commit_result(reply, outcome)
    }
}

fn commit_result(reply: Reply, outcome: Outcome) -> Committed {
    Committed {
        reply,
        streamed: None,
        outcome,
        replays_accepted: false,
    }
}

impl<P: Provider> AttemptHandler for MockHandler<P> {
    type Request = P::Request;

    const CHANGES_WORLD_ONLY: bool = true;

    fn facts(&self) -> &AttemptFacts<P::Request> {
        &self.facts
    }

    fn refuse(&self, refusal: &InjectedRefusal) -> Reply {
        let request = &self.facts.whole.request;
        self.provider.refuse(request, &self.identified.call, refusal)
    }

    fn gateway(&self, refusal: &InjectedRefusal) -> Reply {
        self.provider.gateway(refusal)
    }

    fn decline(&mut self) -> bool {
        self.is_declined = true;
        true
    }

    fn keep(&mut self, refusal: Reply) -> Option<Reply> {
        if self.identified.key.is_some() && self.provider.saves_answer(&self.identified.call, refusal.status) {
            self.injected = Some(refusal);
            return None;
        }
        Some(refusal)
    }

    /// Reserves the key in the same transaction in which the rules decide, so that no other attempt gets the key in between.
    fn reserve_at_once(&self, tx: &mut Tx<'_>, attempt: u64) {
        if let Some(key) = self.key()
            && let KeyStatus::Fresh = idempotency::check_key(tx, key, attempt)
        {
            idempotency::reserve(tx, key, attempt);
        }
    }

    async fn reserve(&mut self, handle: &mut AttemptHandle, rules: &Rules) -> Result<ReserveResult, Stale> {
        let Some(key) = self.key() else {
            return Ok(ReserveResult::Nothing);
        };
        Ok(match self.settle(handle, rules, CommitStage::Reserved).await? {
            (None, _) => ReserveResult::Key(Reservation::guard(handle, key)),
            (Some(committed), decision) => ReserveResult::Settled(Box::new(committed), decision),
        })
    }

    async fn commit(
        &mut self,
        handle: &mut AttemptHandle,
        rules: &Rules,
    ) -> Result<(Committed, Option<FaultDecision>), Stale> {
        let (committed, decision) = self.settle(handle, rules, CommitStage::Committed).await?;
        // Only a reservation gives no result, so this error never occurs.
        committed.map(|committed| (committed, decision)).ok_or(Stale)
    }
}
