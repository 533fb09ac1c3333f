//! The journal of one client's scope.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ackdrop::Suite;
use ackdrop::ledger::{Entry, Fate};

/// The time limit for everything that should happen soon.
const SOON: Duration = Duration::from_secs(20);

/// The journal of one scope, without the entries that were compared already.
#[derive(Clone)]
pub(crate) struct Journal {
    pub(crate) suite: Arc<Suite>,
    pub(crate) scope: String,
    /// The revision and attempt id up to which everything was compared.
    since: (u64, u64),
}

impl Journal {
    pub(crate) fn new(suite: Arc<Suite>, scope: String) -> Self {
        Self {
            suite,
            scope,
            since: (0, 0),
        }
    }

    /// Returns the attempts that were not compared yet, in the order of their arrival.
    pub(crate) fn uncompared(&self) -> Vec<Entry> {
        let (revision, last) = self.since;
        let mine = |entry: &Entry| entry.id > last && *entry.scope == *self.scope;
        let (mut entries, ..) = self.suite.ledger().changed_since(revision, usize::MAX, mine);
        entries.sort_unstable_by_key(|entry| entry.id);
        entries
    }

    /// Marks these attempts as compared.
    pub(crate) fn compared(&mut self, entries: &[Entry]) {
        if let Some(last) = entries.last() {
            let revision = entries.iter().map(|entry| entry.revision).max();
            self.since = (revision.unwrap_or_default(), last.id);
        }
    }

    /// Calls `look` after every change until it succeeds, and returns its result. After a time limit, returns its last error.
    pub(crate) async fn until<T>(&self, mut look: impl FnMut(Vec<Entry>) -> Result<T, String>) -> Result<T, String> {
        let mut changed = self.suite.ledger().subscribe();
        let mut last_error = String::new();
        let found = async {
            loop {
                changed.borrow_and_update();
                match look(self.uncompared()) {
                    Ok(found) => return found,
                    Err(why) => last_error = why,
                }
                drop(changed.changed().await);
            }
        };
        tokio::time::timeout(SOON, found).await.map_err(|_| last_error)
    }

    /// Returns the attempts of one client address that were not compared yet.
    pub(crate) fn of(&self, client: SocketAddr) -> Vec<Entry> {
        let mut entries = self.uncompared();
        entries.retain(|entry| entry.arrival.peer.address == client);
        entries
    }

    /// Waits until the attempt at this index on the client's connection has ended without an answer and without a close.
    pub(crate) async fn wait_until_hung(&self, client: SocketAddr, index: usize, released: bool) {
        let hangs = |entry: &Entry| {
            let how = entry.fired.last().and_then(|fired| fired.how);
            let of_hold = released && entry.fired.iter().any(|fired| fired.mode.starts_with("hold"));
            entry.fate == Some(Fate::Withheld) && (how == Some("hang") || of_hold)
        };
        let mut changed = self.suite.ledger().subscribe();
        while !self.of(client).get(index).is_some_and(hangs) {
            drop(changed.changed().await);
        }
    }
}
