//! The HTTP client for the upstream.

use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::{Request, Response, Uri, header};
use hyper::body::Incoming;
use hyper::client::conn::{http1, http2};
use hyper_util::rt::TokioExecutor;
use tokio::time::Instant;

use super::super::Relay;
use super::connector::{BoxError, Connector, Negotiated};
use super::upload::RequestUpload;

/// How long a connection must stay open without a request before any is used again.
const TRIAL: Duration = Duration::from_secs(1);
/// How old the last response on a connection may be when the next request is sent on it. Far below [`TRIAL`], so that the upstream does not close at that moment.
const REUSE_WITHIN: Duration = Duration::from_millis(500);

/// The most bytes of headers in a response of HTTP/2: about what hyper takes in HTTP/1.1.
const LARGEST_HEAD: u32 = 400 << 10;

/// Sends requests on one connection to the upstream.
type Sender = http1::SendRequest<RequestUpload>;

/// The HTTP client for one upstream.
#[derive(Debug)]
pub(super) struct UpstreamClient {
    connector: Connector,
    kept: Arc<Mutex<KeptConnections>>,
}

/// Connections that may serve another request. An upstream may close one at any time, and then nobody knows what became of the request that was just
/// sent on it. So they are used again only if this upstream is known to keep them open.
#[derive(Debug, Default)]
struct KeptConnections {
    habit: UpstreamHabit,
    /// With the time of the last response. One may still be busy with it.
    connections: Vec<(Instant, Sender)>,
    /// Whether a task closes them when nobody uses them.
    has_closer: bool,
}

/// What the upstream does with a connection after a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum UpstreamHabit {
    #[default]
    Unknown,
    /// One connection is watched for it.
    OnTrial,
    KeepsOpen,
}

/// A connection to the upstream that is free for a request.
#[derive(Debug)]
pub(super) enum UpstreamConnection {
    Http1 {
        sender: Sender,
        is_used: bool,
    },
    /// It serves one request. If requests shared it, they would share its window, and a held response would hold back the others.
    Http2(http2::SendRequest<RequestUpload>),
}

impl UpstreamConnection {
    pub(super) fn is_http_2(&self) -> bool {
        matches!(self, Self::Http2(_))
    }
}

/// The failure of a request for which there was a connection.
pub(super) enum SendError {
    /// A used connection had been closed, and nothing was sent on it.
    Unsent(Box<Request<RequestUpload>>),
    /// Nobody knows whether the upstream got the request.
    Broken(hyper::Error),
    /// The request has no form in HTTP/2, and was not sent.
    Invalid(http::Error),
}

impl UpstreamClient {
    pub(super) fn new(relay: &Relay) -> Self {
        Self {
            connector: Connector::new(relay),
            kept: Arc::default(),
        }
    }

    /// Returns a connection that no other request uses. An upgrade needs HTTP/1.1.
    pub(super) async fn connect(&self, is_upgrade: bool) -> Result<UpstreamConnection, BoxError> {
        if let Some(sender) = lock(&self.kept).take() {
            return Ok(UpstreamConnection::Http1 { sender, is_used: true });
        }
        // Whoever waits for the response gets the error of the connection's task.
        match self.connector.connect(is_upgrade).await? {
            Negotiated::Http1(stream) => {
                let (sender, connection) = http1::handshake(stream).await?;
                tokio::spawn(connection.with_upgrades());
                Ok(UpstreamConnection::Http1 { sender, is_used: false })
            }
            Negotiated::Http2(stream) => {
                let (sender, connection) = http2::Builder::new(TokioExecutor::new())
                    .max_header_list_size(LARGEST_HEAD)
                    .handshake(stream)
                    .await?;
                tokio::spawn(connection);
                Ok(UpstreamConnection::Http2(sender))
            }
        }
    }

    /// Sends a request, and keeps the connection if the upstream does.
    pub(super) async fn send(
        &self,
        connection: UpstreamConnection,
        mut request: Request<RequestUpload>,
    ) -> Result<UpstreamResponse, SendError> {
        let (mut sender, is_used) = match connection {
            UpstreamConnection::Http1 { sender, is_used } => (sender, is_used),
            UpstreamConnection::Http2(mut sender) => {
                move_host_into_uri(&mut request).map_err(SendError::Invalid)?;
                return sender.send_request(request).await.map_err(SendError::Broken);
            }
        };
        match sender.try_send_request(request).await {
            Ok(response) => {
                KeptConnections::add(&self.kept, sender);
                Ok(response)
            }
            Err(mut error) => match error.take_message().filter(|_| is_used) {
                Some(request) => Err(SendError::Unsent(Box::new(request))),
                None => {
                    if is_used {
                        let mut kept = lock(&self.kept);
                        kept.habit = UpstreamHabit::Unknown;
                        kept.connections.clear();
                    }
                    Err(SendError::Broken(error.into_error()))
                }
            },
        }
    }
}

/// Names the host as HTTP/2 does.
fn move_host_into_uri(request: &mut Request<RequestUpload>) -> Result<(), http::Error> {
    let host = request.headers_mut().remove(header::HOST);
    let path = request.uri().path_and_query().map_or("/", |path| path.as_str());
    *request.uri_mut() = Uri::builder()
        .scheme("https")
        .authority(host.as_ref().map_or(&[][..], |host| host.as_bytes()))
        .path_and_query(path)
        .build()?;
    Ok(())
}

impl KeptConnections {
    fn take(&mut self) -> Option<Sender> {
        self.close_old();
        let free = self.connections.iter().rposition(|(_, sender)| sender.is_ready())?;
        Some(self.connections.swap_remove(free).1)
    }

    fn close_old(&mut self) {
        let now = Instant::now();
        self.connections
            .retain(|(last, sender)| now - *last < REUSE_WITHIN && !sender.is_closed());
    }

    /// Keeps a connection that may still be busy with its response.
    fn add(kept: &Arc<Mutex<Self>>, sender: Sender) {
        let mut all = lock(kept);
        match all.habit {
            UpstreamHabit::KeepsOpen => {
                all.connections.push((Instant::now(), sender));
                if !std::mem::replace(&mut all.has_closer, true) {
                    tokio::spawn(Self::close_in_time(Arc::clone(kept)));
                }
            }
            UpstreamHabit::OnTrial => {}
            UpstreamHabit::Unknown => {
                all.habit = UpstreamHabit::OnTrial;
                tokio::spawn(Self::learn(Arc::clone(kept), sender));
            }
        }
    }

    async fn close_in_time(kept: Arc<Mutex<Self>>) {
        loop {
            tokio::time::sleep(REUSE_WITHIN).await;
            let mut all = lock(&kept);
            all.close_old();
            if all.connections.is_empty() {
                all.has_closer = false;
                return;
            }
        }
    }

    async fn learn(kept: Arc<Mutex<Self>>, mut sender: Sender) {
        let mut stays_open = sender.ready().await.is_ok();
        if stays_open {
            tokio::time::sleep(TRIAL).await;
            stays_open = !sender.is_closed();
        }
        lock(&kept).habit = if stays_open {
            UpstreamHabit::KeepsOpen
        } else {
            UpstreamHabit::Unknown
        };
    }
}

fn lock(kept: &Mutex<KeptConnections>) -> MutexGuard<'_, KeptConnections> {
    kept.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the text of an error with all its causes.
pub(super) fn why(error: &(dyn std::error::Error + 'static)) -> String {
    let mut text = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        let more = error.to_string();
        if !text.contains(&more) {
            text = format!("{text}: {more}");
        }
        cause = error.source();
    }
    text
}

/// Returns whether an error was caused by such an error of the system.
pub(super) fn has_cause(error: &(dyn std::error::Error + 'static), is_such: impl Fn(&io::Error) -> bool) -> bool {
    let mut cause = Some(error);
    while let Some(error) = cause {
        if error.downcast_ref::<io::Error>().is_some_and(&is_such) {
            return true;
        }
        cause = error.source();
    }
    false
}

/// A response of the upstream, with its body still to be read.
pub(super) type UpstreamResponse = Response<Incoming>;
