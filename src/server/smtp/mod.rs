//! The SMTP listeners: the session as a state machine, the connection that drives it, and the attempts of its mails.
//!
//! An attempt begins at its MAIL line and ends once:
//!
//! | event | outcome | fate |
//! | --- | --- | --- |
//! | the final dot (or `BDAT … LAST`) | as the provider and the rules decide | that of the reply to the dot |
//! | MAIL or DATA refused; DATA without a recipient; too large; an invalid rule in the mail | refused | that of the refusing reply |
//! | RSET, EHLO, HELO, QUIT, STARTTLS or another MAIL, unless a rule refuses it; our 421 before the dot | incomplete | that of the reply to it, or of the 421 |
//! | the client leaves before the dot | incomplete | lost |
//! | a rule fails the attempt before the dot | failed | withheld, or that of the gateway's reply |
//!
//! A MAIL line that cannot be parsed, or comes before EHLO, begins no attempt. A client that closes only its sending half counts as gone:
//! the commands that it sent are still carried out, but it gets no more bytes. If a rule holds, delays or ends one of its attempts, no
//! later one is begun.

mod auth;
mod connection;
mod event;
mod mail;
mod session;

pub use auth::AuthMechanism;
pub(crate) use connection::serve;

crate::renamed! {
    type Offer = SmtpSettings;
    use Mechanism = AuthMechanism;
}

/// The settings of SMTP sessions.
#[derive(Clone, Debug)]
pub struct SmtpSettings {
    /// The mechanisms offered for AUTH. The default is PLAIN and LOGIN.
    pub mechanisms: std::sync::Arc<[AuthMechanism]>,
    /// Whether STARTTLS is offered. The default is no, since a client that does not trust the CA would fail where plaintext works.
    pub starttls: bool,
}

impl Default for SmtpSettings {
    fn default() -> Self {
        Self {
            mechanisms: [AuthMechanism::Plain, AuthMechanism::Login].into(),
            starttls: false,
        }
    }
}
