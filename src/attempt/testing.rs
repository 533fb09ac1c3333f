//! Sends requests through the pipeline without sockets, for tests of providers.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use http::{HeaderName, Method};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::*;
use crate::faults::{RequestRule, Rules};
use crate::ledger::{Arrival, Counts, Entry, JournalLimits, Ledger, Peer, Reply};
use crate::store::{Scope, Store};

/// A provider with a pipeline of its own.
pub(crate) struct TestPipeline<P> {
    pub(crate) provider: Arc<P>,
    pub(crate) pipeline: Pipeline,
}

/// An attempt that has ended.
pub(crate) struct EndedAttempt {
    /// The answer; none if the client got none.
    pub(crate) reply: Option<Reply>,
    pub(crate) entry: Entry,
}

impl<P: Provider> TestPipeline<P> {
    pub(crate) fn new(provider: P) -> Self {
        Self::with_ledger(Ledger::new(JournalLimits::default()), provider)
    }

    /// Takes the ledger that the provider keeps mails or bodies in.
    pub(crate) fn with_ledger(ledger: Ledger, provider: P) -> Self {
        let pipeline = Pipeline {
            store: Store::new(ledger),
            rules: Rules::new(),
            holds: HoldRegistry::default(),
            stop: CancellationToken::new(),
            tasks: TaskTracker::new(),
            hang_cap: Duration::from_secs(60),
        };
        Self {
            provider: Arc::new(provider),
            pipeline,
        }
    }

    /// Runs an attempt to its end. The client stays until then.
    pub(crate) async fn run(
        &self,
        operation: &'static Operation,
        request: P::Request,
        rule: Option<RequestRule>,
    ) -> EndedAttempt {
        let info = self.provider.info();
        let arrival = Arrival {
            provider: info.name,
            class: info.class,
            operation: operation.name,
            line: String::new(),
            peer: Peer {
                address: (Ipv4Addr::LOCALHOST, 1).into(),
                connection: 1,
            },
        };
        let store = &self.pipeline.store;
        let handle = store.begin(&Scope::default(), arrival).expect("room for a world");
        let id = handle.id();
        let request = CompleteRequest {
            request,
            operation,
            request_rules: rule.into_iter().collect(),
        };
        let (responder, mut action) = Responder::new(CancellationToken::new());
        run_mock_pipeline(
            self.pipeline.clone().into(),
            Arc::clone(&self.provider),
            request,
            handle,
            responder,
        )
        .await;
        let reply = match action.try_recv() {
            Ok(ResponseAction::Answer(answer)) => {
                let reply = answer.reply.clone();
                answer.sent_whole(0);
                Some(reply)
            }
            Ok(ResponseAction::Lose { .. }) | Err(_) => None,
        };
        let entry = store.ledger().entry(id).expect("a short journal");
        for effect in &entry.effects {
            assert!(operation.effects.contains(&&*effect.kind), "{}", effect.kind);
        }
        EndedAttempt { reply, entry }
    }

    /// Returns the counts, and how many effects of a kind there were. Every attempt must have ended.
    pub(crate) fn counts(&self, effect: &str) -> (Counts, u64) {
        let snapshot = self.pipeline.store.snapshot(&Scope::default());
        let summary = &snapshot.providers[self.provider.info().name];
        let counts = summary.counts;
        assert!(counts.balanced(), "{counts:?}");
        assert_eq!((counts.in_flight, counts.open), (0, 0), "{counts:?}");
        (counts, summary.effects.get(effect).copied().unwrap_or_default())
    }
}

impl<P: HttpProvider> TestPipeline<P> {
    /// Sends a request, and returns its answer.
    pub(crate) fn send(&self, request: &HttpRequest) -> Reply {
        let ended = self.run(request.operation, request.clone(), None).now_or_never();
        ended.expect("no rule waits").reply.expect("no rule drops the answer")
    }
}

/// Makes a request to a provider.
pub(crate) fn http_request(
    provider: &impl HttpProvider,
    method: Method,
    target: &str,
    headers: &[(&str, &str)],
    body: &[u8],
) -> HttpRequest {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let header = |(name, value): &(&str, &str)| {
        let name: HeaderName = name.parse().expect("the name of a header");
        (name, value.parse().expect("the value of a header"))
    };
    HttpRequest {
        operation: provider.route(&method, path),
        method,
        path: path.to_owned(),
        query: query.to_owned(),
        base_url: "http://localhost".into(),
        client: Ipv4Addr::LOCALHOST.into(),
        headers: headers.iter().map(header).collect(),
        body: Bytes::copy_from_slice(body),
    }
}

/// Returns a header of an answer.
pub(crate) fn header<'r>(reply: &'r Reply, name: &str) -> Option<&'r str> {
    reply.all_headers().find(|(n, _)| *n == name).map(|(_, v)| v)
}
