//! A client connection that reads answers one by one, including incomplete ones.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::SockRef;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use crate::observed::{Answer, Leave};
use crate::request::Request;
use crate::support::{Conn, End};

/// A connection with the bytes that were read but not used yet.
pub(crate) struct Connection {
    conn: Conn,
    unread: Vec<u8>,
    /// The number of replies read before the final one, of the current mail.
    replies: usize,
    pub(crate) address: SocketAddr,
    is_mail: bool,
}

impl Connection {
    pub(crate) fn new(conn: Conn, is_mail: bool) -> io::Result<Self> {
        let address = conn.stream.tcp().local_addr()?;
        conn.stream.tcp().set_nodelay(true)?;
        Ok(Self {
            conn,
            unread: Vec::new(),
            replies: 0,
            address,
            is_mail,
        })
    }

    /// Sends bytes, and ignores errors: the server may have closed the connection.
    pub(crate) async fn send(&mut self, bytes: &[u8]) {
        drop(self.conn.send_lossy(bytes).await);
    }

    /// Reads the answer to a request, after any replies that come before it. If cancelled, the next call continues.
    pub(crate) async fn answer_to(&mut self, request: &Request) -> Answer {
        while let Some(code) = request.replies.get(self.replies) {
            let reply = self.answer().await;
            if !reply.whole {
                return Answer { size: 0, ..reply };
            }
            if reply.status != *code {
                return reply;
            }
            self.replies += 1;
        }
        let answer = self.answer().await;
        self.replies = 0;
        answer
    }

    /// Reads one answer.
    pub(crate) async fn answer(&mut self) -> Answer {
        let mut chunk = [0; 16 * 1024];
        loop {
            let found = if self.is_mail {
                reply(&self.unread)
            } else {
                response(&self.unread)
            };
            if let Some(answer) = found {
                self.unread.drain(..answer.size);
                return answer;
            }
            let end = match self.conn.stream.read(&mut chunk).await {
                Ok(0) => End::Orderly,
                Ok(n) => {
                    self.unread.extend_from_slice(&chunk[..n]);
                    continue;
                }
                Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => End::Truncated,
                Err(_) => End::Reset,
            };
            let size = std::mem::take(&mut self.unread).len();
            return Answer {
                size,
                end: Some(end),
                ..Answer::default()
            };
        }
    }

    /// Waits a moment longer for an answer, and returns as much of it as has come.
    pub(crate) async fn read_late_answer(&mut self, request: &Request) -> Answer {
        let answer = tokio::time::timeout(Duration::from_millis(2), self.answer_to(request)).await;
        let size = self.unread.len();
        answer.unwrap_or_else(|_| Answer {
            size,
            ..Answer::default()
        })
    }

    /// Closes the connection. After a half-close, more can be read.
    pub(crate) async fn leave(&mut self, how: Leave) {
        match how {
            // With unread bytes, a plain close would send an RST and no FIN.
            Leave::Close | Leave::HalfClose => drop(self.conn.stream.shutdown().await),
            Leave::Reset => drop(SockRef::from(self.conn.stream.tcp()).set_linger(Some(Duration::ZERO))),
        }
    }
}

/// Parses the first HTTP response in these bytes, if it is complete.
fn response(bytes: &[u8]) -> Option<Answer> {
    let head = bytes.windows(4).position(|four| four == b"\r\n\r\n")? + 4;
    let answer = crate::support::Answer::parse(&bytes[..head]);
    let length: usize = answer
        .header("content-length")
        .map_or(Some(0), |length| length.parse().ok())?;
    let body = bytes.get(head..head + length)?;
    Some(Answer {
        status: answer.status,
        body: body.to_vec(),
        size: head + length,
        whole: true,
        end: None,
    })
}

/// Parses the first SMTP reply in these bytes, if it is complete.
fn reply(bytes: &[u8]) -> Option<Answer> {
    let mut size = 0;
    loop {
        let line = &bytes[size..];
        let end = line.iter().position(|byte| *byte == b'\n')? + 1;
        size += end;
        if line.get(3) != Some(&b'-') {
            let status = std::str::from_utf8(line.get(..3)?).ok()?.parse().unwrap_or(0);
            return Some(Answer {
                status,
                body: bytes[..size].to_vec(),
                size,
                whole: true,
                end: None,
            });
        }
    }
}
