//! Ends the holds of fault rules while a client waits for its answer.

use ackdrop::attempt;
use ackdrop::faults;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use crate::connection::Connection;
use crate::exchange::{Exchange, Plan};
use crate::journal::Journal;
use crate::model::Release;
use crate::request::Request;
use crate::rules::LossKind;

/// A watcher that ends holds as planned, the newest first. During the first hold it can send a request on another connection.
pub(crate) struct HoldWatcher {
    journal: Journal,
    release: Release,
    /// Cancelled when the clients should close their connections.
    leave: CancellationToken,
    other: Option<(Request, Connection)>,
    asking: Option<JoinHandle<(Exchange, Option<Connection>)>>,
    pub(crate) has_reset: bool,
}

impl HoldWatcher {
    pub(crate) fn new(
        journal: Journal,
        release: Release,
        leave: CancellationToken,
        other: Option<(Request, Connection)>,
    ) -> Self {
        Self {
            journal,
            release,
            leave,
            other,
            asking: None,
            has_reset: false,
        }
    }

    /// Ends holds until it is dropped. Returns only if something went wrong.
    pub(crate) async fn watch(&mut self) -> String {
        loop {
            until_held(&self.journal, 1).await;
            if let Some((request, connection)) = self.other.take() {
                let plan = Plan {
                    requests: vec![request],
                    left: None,
                    missing: 0,
                    release: self.release,
                };
                let asking = tokio::spawn(plan.run(self.journal.clone(), connection, self.leave.clone()));
                let asking = self.asking.insert(asking);
                let journal = &self.journal;
                tokio::select! {
                    () = until_held(journal, 2) => {}
                    () = async { while !asking.is_finished() { tokio::task::yield_now().await; } } => {}
                }
            }
            if let Err(error) = self.end_hold().await {
                return error;
            }
        }
    }

    /// Returns what was sent and read on the other connection, if it was used.
    pub(crate) async fn other(&mut self) -> Option<Exchange> {
        Some(self.asking.take()?.await.ok()?.0)
    }

    /// Ends the newest hold, and waits until its attempt is over or held again.
    async fn end_hold(&mut self) -> Result<(), String> {
        let holds = self.journal.suite.holds();
        let Some(held) = holds.list(Some(&self.journal.scope)).pop() else {
            return Ok(());
        };
        let then = match self.release {
            Release::Answer => attempt::Release::Answer,
            Release::Drop(LossKind::Reset) => attempt::Release::Drop(faults::LossKind::Reset),
            Release::Drop(LossKind::Hang) => attempt::Release::Drop(faults::LossKind::Hang),
            Release::Drop(_) => attempt::Release::Drop(faults::LossKind::Close),
            Release::Leave(_) => {
                self.leave.cancel();
                return std::future::pending().await;
            }
            Release::Reset => {
                self.has_reset = true;
                let scope = ackdrop::store::Scope::parse(&self.journal.scope).map_err(|e| e.to_string())?;
                self.journal.suite.reset(Some(&scope));
                return std::future::pending().await;
            }
        };
        holds
            .release(&held.id, then)
            .ok_or_else(|| format!("{} was let go by nobody", held.id))?;
        let over = self.journal.until(|entries| {
            let of_hold = entries.iter().find(|entry| Some(entry.id) == held.attempt);
            match of_hold {
                Some(entry) if !entry.closed() => Err(format!("let go, and never over: {}", entry.log_line())),
                _ => Ok(()),
            }
        });
        tokio::select! {
            over = over => over,
            // Another rule holds the same attempt once more: that is the next hold to end.
            () = until_held_again(&self.journal, held.attempt) => Ok(()),
        }
    }
}

async fn until_held_again(journal: &Journal, attempt: Option<u64>) {
    let holds = journal.suite.holds();
    let mut changed = holds.subscribe();
    while !holds
        .list(Some(&journal.scope))
        .iter()
        .any(|held| held.attempt == attempt)
    {
        drop(changed.changed().await);
    }
}

async fn until_held(journal: &Journal, count: usize) {
    let holds = journal.suite.holds();
    let mut changed = holds.subscribe();
    while holds.list(Some(&journal.scope)).len() < count {
        drop(changed.changed().await);
    }
}
