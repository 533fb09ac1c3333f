//! Several requests on one connection, sent in one write, and their answers.

use ackdrop::ledger::Entry;
use tokio_util::sync::CancellationToken;

use crate::connection::Connection;
use crate::journal::Journal;
use crate::model::{ConnectionState, During, Model, Release};
use crate::observed::{Answer, Leave, SentRequest};
use crate::request::Request;
use crate::rules::LossKind;

/// What a client is going to do on one connection.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) requests: Vec<Request>,
    /// How the client closes the connection after sending, if it does.
    pub(crate) left: Option<Leave>,
    /// The part of the last request that is not sent, in percent.
    pub(crate) missing: usize,
    /// How holds end.
    pub(crate) release: Release,
}

/// What a client has sent and read on one connection.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    client: std::net::SocketAddr,
    sent: Vec<SentRequest>,
}

impl Plan {
    /// Carries out the plan. Also returns the connection if it can be used again. The client leaves when `leave` is cancelled, or when an
    /// answer never comes.
    pub(crate) async fn run(
        self,
        journal: Journal,
        mut connection: Connection,
        leave: CancellationToken,
    ) -> (Exchange, Option<Connection>) {
        let (bytes, whole) = self.bytes(&journal.scope);
        connection.send(&bytes).await;
        if let Some(left) = self.left {
            connection.leave(left).await;
        }
        let mut exchange = Exchange {
            client: connection.address,
            sent: Vec::new(),
        };
        let reads = !matches!(self.left, Some(Leave::Close | Leave::Reset));
        let mut open = reads;
        let count = whole.len();
        for (place, (request, whole)) in self.requests.into_iter().zip(whole).enumerate() {
            let told_to_leave = async {
                leave.cancelled().await;
                // If later requests have arrived, the answer to this one was sent already.
                if journal.of(exchange.client).len() > place + 1 {
                    std::future::pending().await
                }
            };
            let answer = if open {
                tokio::select! {
                    answer = connection.answer_to(&request) => answer,
                    () = told_to_leave => abandon(&mut connection, &request, self.release).await,
                    () = journal.wait_until_hung(exchange.client, place, self.release == Release::Drop(LossKind::Hang)) => {
                        abandon(&mut connection, &request, Release::Answer).await
                    }
                }
            } else {
                Answer::default()
            };
            open &= answer.whole;
            exchange.sent.push(SentRequest {
                request,
                whole,
                left: self.left,
                answer,
            });
        }
        let reusable = (open && self.left.is_none() && count > 0).then_some(connection);
        (exchange, reusable)
    }

    /// Returns the bytes to send, and for each request that counts as an attempt whether it is complete.
    fn bytes(&self, scope: &str) -> (Vec<u8>, Vec<bool>) {
        let (mut bytes, mut whole) = (Vec::new(), Vec::new());
        for (n, request) in self.requests.iter().enumerate() {
            let (mut request_bytes, head) = request.bytes(scope);
            let full_length = request_bytes.len();
            if n + 1 == self.requests.len() {
                request_bytes.truncate(full_length - full_length * self.missing / 100);
            }
            if request_bytes.len() >= head {
                whole.push(request_bytes.len() == full_length);
            }
            bytes.extend(request_bytes);
        }
        (bytes, whole)
    }
}

/// Closes the connection to a server that does not answer, and returns what was read.
async fn abandon(connection: &mut Connection, request: &Request, release: Release) -> Answer {
    let answer = connection.read_late_answer(request).await;
    let Release::Leave(how) = release else {
        connection.leave(Leave::Close).await;
        return answer;
    };
    connection.leave(how).await;
    if how == Leave::HalfClose {
        connection.answer_to(request).await
    } else {
        answer
    }
}

impl Exchange {
    /// Adds all requests to the model, and compares the expected results with the journal.
    pub(crate) fn compare(
        &self,
        model: &mut Model,
        entries: &[Entry],
        release: Release,
        during: During<'_>,
    ) -> Result<(), String> {
        let mut mine = entries.iter().filter(|entry| entry.arrival.peer.address == self.client);
        let mut next = ConnectionState::Goes;
        for sent in &self.sent {
            let wrong = |why| format!("{:?}: {why}", sent.request);
            if next == ConnectionState::Ends {
                if sent.answer.size > 0 {
                    return Err(wrong("it was answered behind the end of its connection".to_owned()));
                }
                continue;
            }
            let entry = mine
                .next()
                .ok_or_else(|| wrong("it arrived and was not counted".to_owned()))?;
            next = model
                .attempt(sent, entry, release, during)
                .map_err(|why| wrong(format!("{why}\n    journal: {}", entry.log_line())))?;
        }
        mine.next().map_or(Ok(()), |entry| {
            Err(format!("counted, and nobody asked for it: {}", entry.log_line()))
        })
    }
}
