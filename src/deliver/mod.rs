//! Requests that the suite sends: webhooks and deliveries.
//!
//! - [`HttpSender`] resolves a host and opens the connection. [`AllowedHosts`] checks every resolved address. The connection goes to one
//!   of the checked addresses, without a second look-up.
//! - [`OpenConnection`] is a connection that has sent nothing yet. To send copies at the same moment, all connections are opened first.
//! - [`DeliveryAttempt`] is one request in the ledger. [`DeliveryAttempt::send`] does all of this in one call.
//!
//! Invariants: every request is in the ledger before it is sent, and an attempt is `failed` only if not one byte of it was sent.

mod allowed;
mod attempt;
mod connection;
mod delivery;
mod error;
mod meter;
mod request;
mod sender;
mod signature;
mod target;
#[cfg(test)]
mod tests;

pub use allowed::{AllowedHosts, LOCAL_NAMES, is_local_name};
pub use attempt::{DeliveryAttempt, DeliveryObserver, DeliveryReport, DeliveryTimes};
pub use connection::{OpenConnection, ResponseHead};
pub use delivery::{DeliverySource, WebhookDelivery};
pub use error::{SendError, SendErrorKind};
pub use request::{InvalidHeader, OutgoingRequest};
pub use sender::{CertificateError, HttpSender, ResolvedTarget};
pub use signature::{SignatureScheme, SigningSecret};
pub use target::{DeliveryTarget, InvalidUrl};

use std::time::Duration;

crate::renamed! {
    type NoRoots = CertificateError;
}

/// The default time limit of one request. It applies to connecting, and again from sending to the end of the answer.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);
/// The most bytes that are read of an answer's head, and of its body.
pub const MAX_ANSWER_BYTES: usize = 64 << 10;
