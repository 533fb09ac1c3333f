//! What a client sent and read.

use crate::request::Request;
use crate::support::End;

/// How a client closes its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Leave {
    Close,
    Reset,
    /// Sends a FIN and keeps reading.
    HalfClose,
}

/// The answer to one request, as far as the client read it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Answer {
    /// The status, or zero if none came.
    pub(crate) status: u16,
    pub(crate) body: Vec<u8>,
    /// The number of bytes that came, including the head.
    pub(crate) size: usize,
    pub(crate) whole: bool,
    /// How the server ended the connection before the answer was complete. `None` if the client ended it.
    pub(crate) end: Option<End>,
}

/// A request with its answer.
#[derive(Clone, Debug)]
pub(crate) struct SentRequest {
    pub(crate) request: Request,
    /// Whether the whole request was sent.
    pub(crate) whole: bool,
    /// How the client closed the connection right after the request, if it did.
    pub(crate) left: Option<Leave>,
    pub(crate) answer: Answer,
}
