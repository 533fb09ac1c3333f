//! The error of a request that got no complete answer.

use std::error::Error;
use std::fmt;
use std::io;

use serde::Serialize;

/// The reason why a request got no complete answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SendError {
    /// The kind of error.
    pub what: SendErrorKind,
    /// The reason in words.
    pub reason: String,
}

/// The kinds of errors between sender and receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SendErrorKind {
    /// The address is not allowed: a test double must not send there.
    Forbidden,
    /// The name has no address.
    Unresolved,
    /// Nobody listens at the address.
    Refused,
    /// The address cannot be reached.
    Unreachable,
    /// A step took too long.
    Timeout,
    /// The receiver reset the connection.
    Reset,
    /// The receiver closed the connection before its answer was complete.
    Closed,
    /// TLS failed.
    Tls,
    /// The answer is larger than the limit.
    TooLarge,
    /// The answer is not HTTP.
    Protocol,
    /// The suite stopped, or the scope was reset.
    Stopped,
}

impl SendError {
    pub(crate) fn new(what: SendErrorKind, reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self { what, reason }
    }

    /// Makes the error for a request that was cancelled because the suite stopped or the scope was reset.
    #[must_use]
    pub fn stopped() -> Self {
        Self::new(
            SendErrorKind::Stopped,
            "the server stopped, or the scope was reset, before the delivery ended",
        )
    }

    pub(super) fn from_connect(error: &io::Error) -> Self {
        let what = match error.kind() {
            io::ErrorKind::ConnectionRefused => SendErrorKind::Refused,
            io::ErrorKind::ConnectionReset | io::ErrorKind::ConnectionAborted => SendErrorKind::Reset,
            io::ErrorKind::TimedOut => SendErrorKind::Timeout,
            _ => SendErrorKind::Unreachable,
        };
        Self::new(what, error.to_string())
    }

    /// Converts an error of the TLS handshake, or of the stream below it.
    pub(super) fn from_tls(error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionReset => Self::new(SendErrorKind::Reset, "reset during the TLS handshake"),
            io::ErrorKind::UnexpectedEof => Self::new(SendErrorKind::Tls, "closed during the TLS handshake"),
            _ => Self::new(SendErrorKind::Tls, error.to_string()),
        }
    }

    pub(super) fn from_hyper(error: &hyper::Error) -> Self {
        if let Some(io) = source::<io::Error>(error) {
            return match io.kind() {
                io::ErrorKind::ConnectionReset | io::ErrorKind::ConnectionAborted | io::ErrorKind::BrokenPipe => {
                    Self::new(SendErrorKind::Reset, io.to_string())
                }
                io::ErrorKind::UnexpectedEof => Self::new(SendErrorKind::Closed, io.to_string()),
                io::ErrorKind::InvalidData => Self::new(SendErrorKind::Tls, io.to_string()),
                _ => Self::new(SendErrorKind::Protocol, io.to_string()),
            };
        }
        if error.is_parse_too_large() {
            let message = format!("the response headers have more than {} bytes", super::MAX_ANSWER_BYTES);
            Self::new(SendErrorKind::TooLarge, message)
        } else if error.is_incomplete_message() || error.is_canceled() || error.is_closed() {
            Self::new(
                SendErrorKind::Closed,
                "the receiver closed the connection before its response was complete",
            )
        } else {
            Self::new(SendErrorKind::Protocol, error.to_string())
        }
    }
}

/// Finds an error of type `T` among the causes of another.
fn source<'a, T: Error + 'static>(error: &'a (dyn Error + 'static)) -> Option<&'a T> {
    let mut next = error.source();
    while let Some(error) = next {
        if let Some(found) = error.downcast_ref::<T>() {
            return Some(found);
        }
        next = error.source();
    }
    None
}

impl SendErrorKind {
    /// Returns the name that users see.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Forbidden => "forbidden",
            Self::Unresolved => "unresolved",
            Self::Refused => "refused",
            Self::Unreachable => "unreachable",
            Self::Timeout => "timeout",
            Self::Reset => "reset",
            Self::Closed => "closed",
            Self::Tls => "tls",
            Self::TooLarge => "too-large",
            Self::Protocol => "protocol",
            Self::Stopped => "stopped",
        }
    }
}

impl fmt::Display for SendError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.what.as_str(), self.reason)
    }
}

impl Error for SendError {}
