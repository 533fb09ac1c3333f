//! The attempts that rules hold now, their release, and the barriers at which they gather.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use serde::Serialize;
use tokio::sync::{broadcast, oneshot, watch};
use tokio_util::sync::CancellationToken;

use super::hold_event::{HoldEnd, HoldEvent};
use crate::faults::{FaultPoint, LossKind};
use crate::ledger::secrets;

/// The number of hold events that are kept for a slow reader. Beyond it the oldest are dropped.
const EVENT_CAPACITY: usize = 1_024;

/// An attempt, or an SMTP session, that a rule holds.
#[derive(Clone, Debug, Serialize)]
pub struct HeldAttempt {
    /// The hold's id, `h1`, `h2`, …
    pub id: String,
    /// The scope; none for an SMTP session without one.
    pub scope: Option<Arc<str>>,
    /// The provider.
    pub provider: Arc<str>,
    /// The operation; none for an SMTP session without an attempt.
    pub operation: Option<Arc<str>>,
    /// The attempt's id in the ledger.
    pub attempt: Option<u64>,
    /// The key that the client sent.
    pub key: Option<Arc<str>>,
    /// Whether it is held before or after the commit.
    pub point: FaultPoint,
    /// The rule that holds it.
    pub rule: Arc<str>,
    /// The time at which the hold began, RFC 3339.
    pub since: Option<String>,
    /// The barrier at which it waits, if any. The registry fills this in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub barrier: Option<BarrierProgress>,
}

/// The state of a barrier.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct BarrierProgress {
    /// The number of attempts that wait there.
    pub gathered: u16,
    /// The number of attempts that open the barrier.
    pub of: u16,
}

/// What happens to a held attempt after its release.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Release {
    /// It continues: it commits if it was held before the commit, then answers.
    Answer,
    /// Its answer is lost. If it was held before the commit, nothing is committed.
    Drop(LossKind),
}

/// A fault with which a held attempt is released.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReleaseFault {
    /// The client gets a gateway's error, with this status or the usual one.
    Error(Option<u16>),
    /// The provider rejects the request, with this status or its usual one.
    Refuse(Option<u16>),
    /// The provider declines the payment.
    Decline,
    /// The attempt is held again, and stays held when its client disconnects.
    Outlast,
}

/// The registry of all holds. Clones refer to the same registry.
#[derive(Clone, Debug, Default)]
pub struct HoldRegistry(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    register: Mutex<Register>,
    changed: watch::Sender<u64>,
    notices: broadcast::Sender<HoldEvent>,
}

#[derive(Debug, Default)]
struct Register {
    next: u64,
    held: BTreeMap<u64, HoldEntry>,
}

#[derive(Debug)]
struct HoldEntry {
    held: HeldAttempt,
    to: oneshot::Sender<Release>,
    fault: Arc<OnceLock<ReleaseFault>>,
    /// Cancelled when the client disconnects or the world is reset. The hold then no longer counts at a barrier.
    ends: [CancellationToken; 2],
}

/// A hold. Dropping it removes it from the registry.
#[derive(Debug)]
pub struct HoldGuard {
    holds: HoldRegistry,
    number: u64,
    /// Why the hold ends if nobody releases it.
    pub(super) ended: HoldEnd,
    /// Set before the release, if that comes with a fault.
    pub(super) fault: Arc<OnceLock<ReleaseFault>>,
    /// Receives the release.
    pub release: oneshot::Receiver<Release>,
}

impl HoldRegistry {
    /// Adds a hold and gives it an id. `ends` are cancelled when the client disconnects or the world is reset.
    ///
    /// With a barrier, the hold that fills it releases all that wait there: the holds of one rule at one point in one scope.
    pub fn enter(&self, mut held: HeldAttempt, barrier: Option<u16>, ends: [CancellationToken; 2]) -> HoldGuard {
        let (to, release) = oneshot::channel();
        held.key = held.key.map(|key| secrets::clean(&key).into());
        held.barrier = barrier.map(|of| BarrierProgress { gathered: 0, of });
        let mut register = self.lock();
        register.next += 1;
        let number = register.next;
        held.id = format!("h{number}");
        let fault = Arc::<OnceLock<_>>::default();
        let entry = HoldEntry {
            held,
            to,
            fault: Arc::clone(&fault),
            ends,
        };
        register.held.insert(number, entry);
        let released = register.gathered(number);
        if let Some(held) = register.shown(number) {
            self.send_event(held, None);
        }
        if let Some(all) = released {
            for number in all {
                self.release_locked(&mut register, number, Release::Answer);
            }
        }
        drop(register);
        self.changed();
        HoldGuard {
            holds: self.clone(),
            number,
            ended: HoldEnd::Reset,
            fault,
            release,
        }
    }

    /// Lists the holds of one scope, or all.
    #[must_use]
    pub fn list(&self, scope: Option<&str>) -> Vec<HeldAttempt> {
        let register = self.lock();
        let counts = register.counts();
        let held = register.held.values().map(|entry| entry.shown(&counts));
        held.filter(|h| scope.is_none() || h.scope.as_deref() == scope)
            .collect()
    }

    /// Releases a hold and returns it; none if there is no such hold.
    pub fn release(&self, id: &str, release: Release) -> Option<HeldAttempt> {
        let number: u64 = id.strip_prefix('h')?.parse().ok()?;
        let held = self.release_locked(&mut self.lock(), number, release);
        self.changed();
        held
    }

    /// Releases a hold with a fault and returns it; none if there is no such hold.
    pub(crate) fn release_with(&self, id: &str, fault: ReleaseFault) -> Option<HeldAttempt> {
        let number: u64 = id.strip_prefix('h')?.parse().ok()?;
        self.lock().held.get(&number)?.fault.set(fault).ok()?;
        match fault {
            ReleaseFault::Outlast => self.release(id, Release::Answer),
            _ => self.release(id, Release::Drop(LossKind::Close)),
        }
    }

    /// Releases the holds of one scope, or all, in one instant and returns them.
    pub fn release_all(&self, scope: Option<&str>, release: Release) -> Vec<HeldAttempt> {
        self.release_those(release, |held| scope.is_none() || held.scope.as_deref() == scope)
    }

    /// Releases the selected holds in one instant and returns them.
    pub fn release_those(&self, release: Release, is_selected: impl Fn(&HeldAttempt) -> bool) -> Vec<HeldAttempt> {
        let mut register = self.lock();
        let all = register.held.iter().filter(|(_, entry)| is_selected(&entry.held));
        let all: Vec<u64> = all.map(|(number, _)| *number).collect();
        let all = all
            .into_iter()
            .filter_map(|number| self.release_locked(&mut register, number, release))
            .collect();
        drop(register);
        self.changed();
        all
    }

    /// Subscribes to changes of the registry.
    #[must_use]
    pub fn subscribe(&self) -> watch::Receiver<u64> {
        self.0.changed.subscribe()
    }

    /// Subscribes to the begin and the end of each hold. Also returns the holds that exist now.
    #[must_use]
    pub fn notices(&self) -> (Vec<HeldAttempt>, broadcast::Receiver<HoldEvent>) {
        let notices = self.0.notices.subscribe();
        (self.list(None), notices)
    }

    fn release_locked(&self, register: &mut Register, number: u64, release: Release) -> Option<HeldAttempt> {
        let held = register.shown(number)?;
        let entry = register.held.remove(&number)?;
        entry.to.send(release).ok()?;
        self.send_event(held.clone(), Some(release.into()));
        Some(held)
    }

    /// Sends an event. Called under the lock, so that no reader gets the end of a hold before its begin.
    fn send_event(&self, held: HeldAttempt, ended: Option<HoldEnd>) {
        // Sending fails only if there is no reader.
        drop(self.0.notices.send(HoldEvent { held, ended }));
    }

    fn changed(&self) {
        self.0.changed.send_modify(|n| *n += 1);
    }

    fn lock(&self) -> MutexGuard<'_, Register> {
        self.0.register.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for Shared {
    fn default() -> Self {
        Self {
            register: Mutex::default(),
            changed: watch::Sender::default(),
            notices: broadcast::Sender::new(EVENT_CAPACITY),
        }
    }
}

/// The identity of a barrier: rule, point, size and scope. Attempts of different scopes never wait for each other.
type BarrierKey = (Arc<str>, FaultPoint, u16, Option<Arc<str>>);

impl Register {
    /// Returns all holds at the barrier of this one if the barrier is full.
    fn gathered(&self, number: u64) -> Option<Vec<u64>> {
        let barrier = self.held.get(&number)?.barrier()?;
        let waiting_here = self
            .held
            .iter()
            .filter(|(_, entry)| entry.counts_at_barrier() && entry.barrier().as_ref() == Some(&barrier));
        let waiting_here: Vec<u64> = waiting_here.map(|(number, _)| *number).collect();
        (waiting_here.len() >= usize::from(barrier.2)).then_some(waiting_here)
    }

    fn counts(&self) -> HashMap<BarrierKey, u16> {
        let mut counts = HashMap::new();
        for barrier in self
            .held
            .values()
            .filter(|entry| entry.counts_at_barrier())
            .filter_map(HoldEntry::barrier)
        {
            *counts.entry(barrier).or_default() += 1;
        }
        counts
    }

    fn shown(&self, number: u64) -> Option<HeldAttempt> {
        let entry = self.held.get(&number)?;
        let counts = match entry.held.barrier {
            Some(_) => self.counts(),
            None => HashMap::new(),
        };
        Some(entry.shown(&counts))
    }
}

impl HoldEntry {
    fn counts_at_barrier(&self) -> bool {
        !self.ends.iter().any(CancellationToken::is_cancelled)
    }

    fn barrier(&self) -> Option<BarrierKey> {
        let HeldAttempt { rule, point, scope, .. } = &self.held;
        let of = self.held.barrier?.of;
        Some((Arc::clone(rule), *point, of, scope.clone()))
    }

    fn shown(&self, counts: &HashMap<BarrierKey, u16>) -> HeldAttempt {
        let mut held = self.held.clone();
        if let (Some(progress), Some(barrier)) = (&mut held.barrier, self.barrier()) {
            progress.gathered = counts.get(&barrier).copied().unwrap_or_default();
        }
        held
    }
}

impl Drop for HoldGuard {
    fn drop(&mut self) {
        let mut register = self.holds.lock();
        let Some(held) = register.shown(self.number) else {
            return;
        };
        register.held.remove(&self.number);
        self.holds.send_event(held, Some(self.ended));
        drop(register);
        self.holds.changed();
    }
}
