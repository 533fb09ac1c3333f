//! The HTTP relay: one request is one attempt, accepted when the head of the upstream's response arrives.
//!
//! In reading order: `respond` (one request, from its head), `forward` (the handler: forwards, then counts), `upload` and `download` (the
//! streamed bodies), `progress` (how much of the request's body has arrived), `recorded_part` (what the journal keeps of a body),
//! `silence` (the timeout for a silent upstream), `headers` (which headers are passed on), `client` and `connection` (the
//! connection to the upstream), `own_responses` (the relay's own responses).

mod client;
mod comparison;
mod connection;
mod connector;
mod download;
mod forward;
mod headers;
mod own_responses;
mod progress;
mod recorded_part;
mod respond;
mod silence;
mod upload;

use std::net::IpAddr;
use std::sync::Arc;

use http::Request;

use super::Relay;
use crate::ledger::Peer;
use crate::net;
use crate::net::accept::{HTTP_1_ALPN, handshake};
use crate::net::http::{HttpConnection, RequestBody, ResponseResult};
use crate::net::socket::Socket;
use crate::net::stream::ClientStream;
use crate::store::Scope;
use client::UpstreamClient;

/// One HTTP relay, with its client for the upstream.
#[derive(Debug)]
pub(crate) struct HttpRelay {
    relay: Arc<Relay>,
    client: UpstreamClient,
}

impl HttpRelay {
    pub(super) fn new(relay: Arc<Relay>) -> Self {
        let client = UpstreamClient::new(&relay);
        Self { relay, client }
    }

    /// Returns whether the upstream is on `host`, given in lower case.
    pub(super) fn has_upstream_host(&self, host: &str) -> bool {
        let upstream_host = self.relay.spec.upstream.host.trim_end_matches('.');
        match (upstream_host.parse::<IpAddr>(), host.parse::<IpAddr>()) {
            (Ok(upstream_host), Ok(host_address)) => upstream_host == host_address,
            _ => upstream_host.eq_ignore_ascii_case(host),
        }
    }

    /// Returns the upstream's port.
    pub(super) fn port(&self) -> u16 {
        self.relay.spec.upstream.port
    }

    /// Serves one client of the forward proxy until its connection ends.
    pub(crate) async fn serve_through(self: Arc<Self>, stream: ClientStream, peer: Peer, proxy_client: ProxyClient) {
        serve_by(self, stream, peer, Some(proxy_client)).await;
    }

    /// Answers one request of a forward proxy's client, or ends its connection.
    pub(crate) async fn respond_through(
        self: &Arc<Self>,
        connection: &HttpConnection,
        request: Request<RequestBody>,
        proxy_client: &ProxyClient,
    ) -> ResponseResult {
        respond::respond(self, connection, request, Some(proxy_client)).await
    }
}

/// A client that asked the forward proxy for the upstream's host, and does not know of the relay.
#[derive(Clone, Debug)]
pub(crate) struct ProxyClient {
    /// The scope that the client named to the proxy.
    pub(crate) scope: Option<Scope>,
}

/// Serves one client of the relay's own listener until its connection ends.
pub(super) async fn serve(http_relay: Arc<HttpRelay>, socket: Socket, peer: Peer) {
    let stream = ClientStream::Plain(socket);
    let stream = match http_relay.relay.spec.tls {
        false => Some(stream),
        true => handshake(HTTP_1_ALPN, stream, &http_relay.relay.context).await,
    };
    if let Some(stream) = stream {
        serve_by(http_relay, stream, peer, None).await;
    }
}

async fn serve_by(http_relay: Arc<HttpRelay>, stream: ClientStream, peer: Peer, proxy_client: Option<ProxyClient>) {
    let (context, stop) = (http_relay.relay.context.clone(), http_relay.relay.stop.clone());
    let respond = |connection: Arc<HttpConnection>, request| {
        let (http_relay, proxy_client) = (Arc::clone(&http_relay), proxy_client.clone());
        async move { respond::respond(&http_relay, &connection, request, proxy_client.as_ref()).await }
    };
    net::http::serve(&context, &stop, stream, peer, respond).await;
}
