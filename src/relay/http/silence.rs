//! The timeout for a body that stops arriving.

use std::future::Future as _;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::Sleep;

/// A timer for how long a reader has waited for more data. Time in which nobody reads does not count, for example during a hold or with a
/// slow client.
#[derive(Debug)]
pub(super) struct SilenceTimer {
    longest: Duration,
    /// None while nobody waits.
    end: Option<Pin<Box<Sleep>>>,
}

impl SilenceTimer {
    pub(super) fn new(longest: Duration) -> Self {
        Self { longest, end: None }
    }

    /// Resets the timer, because data arrived.
    pub(super) fn broken(&mut self) {
        self.end = None;
    }

    /// Records that a reader waits for data; ready when it has waited for too long.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let end = self
            .end
            .get_or_insert_with(|| Box::pin(tokio::time::sleep(self.longest)));
        end.as_mut().poll(cx)
    }
}
