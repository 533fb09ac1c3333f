//! The start of a relayed connection: asks the rules, then connects to the upstream.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use super::CONNECTION;
use super::connection::TcpConnection;
use super::rules::ConnectionRules;
use crate::attempt::{BeforeCommit, watch_client};
use crate::faults::LossKind;
use crate::ledger::{Arrival, Entry, Fate, Outcome, Peer, RelayRecord};
use crate::net::ending::Ending;
use crate::net::socket::Socket;
use crate::net::stream::ClientStream;
use crate::relay::Relay;
use crate::store::AttemptHandle;

/// The time limit for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// Serves one client until its connection ends.
pub(in crate::relay) async fn serve(relay: Arc<Relay>, socket: Socket, peer: Peer) {
    let scope = relay.spec.scope.clone().unwrap_or_default();
    let arrival = Arrival {
        provider: relay.info.name,
        class: relay.info.class,
        operation: CONNECTION,
        line: format!("connection to {}", relay.spec.upstream),
        peer,
    };
    let pipeline = relay.context.pipeline.clone();
    let client = ClientStream::Plain(socket);
    let handle = match pipeline.store.begin(&scope, arrival) {
        Ok(handle) => handle,
        Err(error) => {
            tracing::warn!("relay {}: {error}", relay.spec.name);
            return Ending::Close.apply(client, &pipeline.stop, pipeline.hang_cap).await;
        }
    };
    handle.note(|entry| entry.relayed = Some(Box::new(RelayRecord::default())));
    let pending = PendingConnection {
        connection_rules: ConnectionRules::new(relay.info.name, scope.name()),
        relay,
        handle,
    };
    pending.run(client).await;
}

/// A client's connection before the upstream is connected.
pub(super) struct PendingConnection {
    pub(super) relay: Arc<Relay>,
    pub(super) handle: AttemptHandle,
    pub(super) connection_rules: ConnectionRules,
}

impl PendingConnection {
    async fn run(mut self, client: ClientStream) {
        let pipeline = self.relay.context.pipeline.clone();
        if let Err(ending) = self.ask(&client).await {
            drop(self);
            return ending.apply(client, &pipeline.stop, pipeline.hang_cap).await;
        }
        let connected = tokio::select! {
            () = pipeline.stop.cancelled() => return,
            connected = connect(&self.relay) => connected,
        };
        match connected {
            Ok(server) => TcpConnection::new(self, client, server).run().await,
            Err(why) => {
                let Self { mut handle, .. } = self;
                handle.note(|entry| entry.notes.push(format!("no connection to the upstream: {why}")));
                handle.decide(Outcome::Failed);
                handle.finish(Fate::Answered);
                Ending::Close.apply(client, &pipeline.stop, pipeline.hang_cap).await;
            }
        }
    }

    /// Asks the rules about the new connection, and waits if they demand it. Fails if the connection must end.
    async fn ask(&mut self, client: &ClientStream) -> Result<(), Ending> {
        let pipeline = self.relay.context.pipeline.clone();
        let asked = self.connection_rules.connected(&pipeline.rules, &self.handle);
        let Some(fault) = asked.map_err(|_| Ending::Close)? else {
            return Ok(());
        };
        let (socket, gone) = (client.socket(), CancellationToken::new());
        let applying = pipeline.apply_before(fault, &mut self.handle, &gone);
        match watch_client(socket.connection_failed(), &gone, applying).await {
            BeforeCommit::Continue => Ok(()),
            BeforeCommit::Fail(how) => Err(self.fail(how)),
            // TCP has no answer that could refuse a connection.
            BeforeCommit::Refuse(_) | BeforeCommit::Gateway(_) => Err(self.fail(LossKind::Close)),
            BeforeCommit::ClientLeft => {
                self.handle.note(Entry::record_disconnect);
                Err(Ending::Gone)
            }
            BeforeCommit::WorldReset => Err(Ending::Close),
        }
    }

    fn fail(&mut self, how: LossKind) -> Ending {
        self.handle.decide(Outcome::Failed);
        self.handle.finish(Fate::Withheld);
        Ending::Fault(how, self.handle.world_reset().clone())
    }
}

async fn connect(relay: &Relay) -> io::Result<Socket> {
    let upstream = &relay.spec.upstream;
    let connect_timeout = relay.spec.timeout.unwrap_or(CONNECT_TIMEOUT).min(CONNECT_TIMEOUT);
    let connecting = tokio::time::timeout(
        connect_timeout,
        TcpStream::connect((upstream.host.as_str(), upstream.port)),
    );
    match connecting.await {
        Ok(stream) => Ok(Socket::new(stream?)),
        Err(_) => Err(io::Error::new(
            io::ErrorKind::TimedOut,
            format!("it took longer than {connect_timeout:?}"),
        )),
    }
}
