//! An SMTP client's connection: its socket, its replies in order, and the attempts that they answer.

use std::collections::BTreeSet;

use futures_util::FutureExt as _;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::open_mail::OpenMail;
use super::reply::SmtpReply;
use super::waiting::ClientTimeout;
use crate::attempt::{InjectedRefusal, ProviderInfo, TrackedResponse};
use crate::faults::FaultStep;
use crate::ledger::{Fate, Peer, Reply};
use crate::net::ServerContext;
use crate::net::accept::handshake;
use crate::net::ending::Ending;
use crate::net::socket::Socket;
use crate::net::stream::ClientStream;
use crate::store::{AttemptHandle, Scope};

/// The function that turns a refusal by a rule into the provider's reply.
type RefusalText = Box<dyn Fn(&InjectedRefusal) -> Reply + Send + Sync>;

/// The connection of one SMTP client.
pub(crate) struct SmtpClient {
    pub(crate) context: ServerContext,
    /// The provider, as rules and counts name it.
    pub(crate) info: &'static ProviderInfo,
    pub(crate) peer: Peer,
    /// The scope that the client's login names.
    pub(crate) login: Option<Scope>,
    /// The mail that has begun and is not answered yet.
    pub(crate) open_mail: Option<OpenMail>,
    pub(crate) stream: ClientStream,
    /// The scope for clients that name none.
    pub(super) default_scope: Option<Scope>,
    pub(super) refusal_reply: RefusalText,
    /// The steps of the session that were checked against the rules already.
    pub(super) asked_steps: BTreeSet<FaultStep>,
    /// Whether a `pass` rule has matched the session: its later steps are not checked against the rules.
    pub(super) exempt: bool,
    /// Whether the client has left. It gets no more bytes, but what it has sent is still carried out.
    pub(super) gone: bool,
    /// Whether the client left while a rule kept its attempt waiting. Then no other attempt is begun.
    pub(super) left_waiting: bool,
    waiting: ClientTimeout,
    /// Cancelled when the listener or relay stops.
    stop: CancellationToken,
    /// The bytes of replies that are not sent yet.
    out: Vec<u8>,
    /// The attempts answered by those replies, each with the length of its reply.
    pending_responses: Vec<(TrackedResponse, u64)>,
}

impl SmtpClient {
    /// Wraps an accepted connection, which is plaintext so far.
    pub(crate) fn new(
        context: ServerContext,
        info: &'static ProviderInfo,
        (socket, peer): (Socket, Peer),
        refusal_reply: impl Fn(&InjectedRefusal) -> Reply + Send + Sync + 'static,
    ) -> Self {
        Self {
            // A token of its own: every read locks it, and the suite's is shared by all threads.
            stop: context.pipeline.stop.child_token(),
            context,
            info,
            peer,
            login: None,
            open_mail: None,
            stream: ClientStream::Plain(socket),
            default_scope: None,
            refusal_reply: Box::new(refusal_reply),
            asked_steps: BTreeSet::new(),
            exempt: false,
            gone: false,
            left_waiting: false,
            waiting: ClientTimeout::default(),
            out: Vec::new(),
            pending_responses: Vec::new(),
        }
    }

    /// Makes this the client of a relay, which may have its own default scope and stops separately.
    pub(crate) fn of_relay(self, scope: Option<Scope>, stop: CancellationToken) -> Self {
        Self {
            default_scope: scope,
            stop,
            ..self
        }
    }

    /// Returns the scope that the login names, or else the default one.
    pub(crate) fn scope(&self) -> Scope {
        self.login
            .clone()
            .or_else(|| self.default_scope.clone())
            .unwrap_or_default()
    }

    /// Ends the connection, and returns when it is closed.
    pub(crate) async fn end(mut self, ending: Ending) {
        if let Some(open_mail) = self.open_mail.take_if(|open_mail| open_mail.data_refused && !self.gone) {
            open_mail.interrupt().finish(Fate::Answered);
        }
        let Self {
            context: crate::net::ServerContext { pipeline, .. },
            stop,
            stream,
            open_mail,
            pending_responses,
            ..
        } = self;
        // Open mails and unsent replies are lost. Dropping them records that now, since closing the connection may take long.
        drop((open_mail, pending_responses));
        ending.apply(stream, &stop, pipeline.hang_cap).await;
    }

    /// Switches to TLS. This forgets an earlier login (RFC 3207, section 4.2).
    pub(crate) async fn secure(&mut self) -> Result<(), Ending> {
        self.login = None;
        let plain = ClientStream::Plain(self.socket());
        self.stream = handshake(&[], plain, &self.context).await.ok_or(Ending::Gone)?;
        Ok(())
    }

    /// Sends the waiting replies, then reads more bytes. Returns 0 if the client has left.
    pub(crate) async fn read(&mut self, buffer: &mut [u8]) -> Result<usize, Ending> {
        self.flush().await?;
        let (started, remaining) = (Instant::now(), self.waiting.left(self.context.limits.idle));
        let read = tokio::select! {
            () = self.stop.cancelled() => return Err(Ending::Close),
            read = timeout(remaining, self.stream.read(buffer)) => read,
        };
        match read {
            Ok(Ok(read)) => {
                self.waiting.came(read, started.elapsed());
                Ok(read)
            }
            Ok(Err(_)) => Err(Ending::Gone),
            Err(_) => {
                let ended = self.interrupt();
                let smtp_reply = SmtpReply::new(421, "4.4.2 Nothing came for too long, or next to nothing");
                Err(self.send_last_reply(&smtp_reply, ended).await)
            }
        }
    }

    /// Ends the open transaction before its final dot, and returns its attempt.
    pub(crate) fn interrupt(&mut self) -> Option<AttemptHandle> {
        self.open_mail.take().map(OpenMail::interrupt)
    }

    /// Ends a session that turns out to be an HTTP request, before any of it can be taken for SMTP commands. A web page may have sent it.
    pub(crate) async fn refuse_http(&mut self) -> Ending {
        let (name, peer) = (self.info.name, &self.peer);
        tracing::warn!(
            "{name} refused {}: it speaks HTTP, connection={}",
            peer.address,
            peer.connection
        );
        let smtp_reply = SmtpReply::new(221, "2.7.0 This port speaks SMTP, not HTTP. Goodbye");
        let ended = self.interrupt();
        self.send_last_reply(&smtp_reply, ended).await
    }

    /// Queues a reply, and with it the attempt that it answers, if any. A 221 or 421 is sent at once and ends the connection.
    pub(crate) async fn send_reply(
        &mut self,
        smtp_reply: &SmtpReply,
        ended: Option<AttemptHandle>,
    ) -> Result<(), Ending> {
        self.out.extend_from_slice(&smtp_reply.bytes());
        if let Some(handle) = ended {
            self.answer_by(smtp_reply, handle);
        }
        if !smtp_reply.ends() {
            return Ok(());
        }
        // The same reply also ends and answers the open mail.
        if let Some(open) = self.interrupt() {
            self.answer_by(smtp_reply, open);
        }
        self.flush().await?;
        Err(Ending::Close)
    }

    /// Lets a queued reply answer an attempt: its fate depends on whether that reply is sent.
    pub(crate) fn answer_by(&mut self, smtp_reply: &SmtpReply, handle: AttemptHandle) {
        let reply = smtp_reply.to_reply();
        let answered = handle.ledger().record(&reply);
        handle.note(|entry| entry.answer = Some(answered));
        let outgoing = TrackedResponse::new(reply, None, Fate::Answered, handle);
        self.pending_responses.push((outgoing, smtp_reply.bytes().len() as u64));
    }

    /// Sends a last reply, and returns how the connection ends.
    pub(crate) async fn send_last_reply(&mut self, smtp_reply: &SmtpReply, ended: Option<AttemptHandle>) -> Ending {
        let sent = async {
            self.send_reply(smtp_reply, ended).await?;
            self.flush().await
        };
        sent.await.err().unwrap_or(Ending::Close)
    }

    /// Sends the queued replies. Their attempts count as answered only once the kernel has taken them, and as lost if the client has left.
    pub(crate) async fn flush(&mut self) -> Result<(), Ending> {
        if self.out.is_empty() {
            return Ok(());
        }
        let (out, pending_responses) = (
            std::mem::take(&mut self.out),
            std::mem::take(&mut self.pending_responses),
        );
        self.waiting = ClientTimeout::default();
        if self.gone || !pending_responses.is_empty() && self.has_left() {
            return Ok(());
        }
        pending_responses.iter().for_each(|(outgoing, _)| outgoing.begin());
        if self.write(&out).await? {
            for (outgoing, bytes) in pending_responses {
                outgoing.sent_whole(bytes);
            }
        }
        Ok(())
    }

    /// Checks whether the client has left, and remembers it.
    pub(super) fn has_left(&mut self) -> bool {
        self.gone |= self.socket().left().now_or_never().is_some();
        self.gone
    }

    /// Writes and flushes bytes. Returns whether the client was still connected.
    pub(super) async fn write(&mut self, bytes: &[u8]) -> Result<bool, Ending> {
        let stream = &mut self.stream;
        let written = async {
            stream.write_all(bytes).await?;
            stream.flush().await
        };
        let written = tokio::select! {
            biased;
            written = timeout(self.context.limits.idle, written) => written.map_err(|_| Ending::Gone)?,
            () = self.stop.cancelled() => return Err(Ending::Gone),
        };
        self.gone = written.is_err();
        Ok(!self.gone)
    }

    /// Returns a handle to the socket, which must be dropped before the connection ends.
    pub(super) fn socket(&self) -> Socket {
        self.stream.socket()
    }
}
