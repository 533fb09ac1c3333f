//! wiremock's server, safe to drop at any point of a test.

use std::ops::Deref;

use futures_util::FutureExt as _;
use tokio::task::coop;

use crate::support::within;

/// A [`wiremock::MockServer`] that is dropped outside of the task's cooperative budget.
///
/// wiremock's destructor blocks on a tokio lock. A task without budget gets no lock until it yields, so it would hang there forever.
pub(crate) struct MockServer(Option<wiremock::MockServer>);

impl MockServer {
    #[expect(clippy::disallowed_methods, reason = "this is the wrapper")]
    pub(crate) async fn start() -> Self {
        Self(Some(wiremock::MockServer::start().await))
    }
}

impl Deref for MockServer {
    type Target = wiremock::MockServer;

    fn deref(&self) -> &Self::Target {
        self.0.as_ref().expect("only the destructor takes it")
    }
}

impl Drop for MockServer {
    fn drop(&mut self) {
        coop::unconstrained(async { drop(self.0.take()) }).now_or_never();
    }
}

#[tokio::test]
async fn a_task_without_budget_can_drop_it() {
    let server = MockServer::start().await;
    let runtime = tokio::runtime::Handle::current();
    let (done, dropped) = tokio::sync::oneshot::channel();
    // A thread of its own, because no timeout can end a destructor.
    std::thread::spawn(move || {
        runtime.block_on(async {
            while coop::has_budget_remaining() {
                coop::consume_budget().await;
            }
            drop(server);
        });
        done.send(())
    });
    assert_eq!(within("the drop", dropped).await, Ok(()));
}
