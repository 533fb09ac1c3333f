//! A mail client that opens an SMTP session for each mail, as workflow engines do.

use std::error::Error;
use std::net::SocketAddr;

use lettre::transport::smtp::authentication::Credentials;
use lettre::{AsyncSmtpTransport, AsyncTransport as _, Message, Tokio1Executor};

use super::job::AttemptResult;

/// A mail, and the user name to log in with.
#[derive(Debug)]
pub(in crate::cli) struct DemoMail {
    pub(in crate::cli) login: String,
    pub(in crate::cli) sender: &'static str,
    pub(in crate::cli) recipient: String,
    pub(in crate::cli) subject: String,
    pub(in crate::cli) text: &'static str,
}

impl DemoMail {
    /// Sends the mail once, with a new Message-ID.
    pub(in crate::cli) async fn send(&self, addr: SocketAddr) -> AttemptResult {
        let message = match self.message() {
            Ok(message) => message,
            Err(error) => return AttemptResult::Refused(error.to_string()),
        };
        // "Dangerous" means without TLS; the server is this program's own.
        let transport = AsyncSmtpTransport::<Tokio1Executor>::builder_dangerous(addr.ip().to_string())
            .port(addr.port())
            .credentials(Credentials::new(self.login.clone(), "secret".to_owned()))
            .build();
        match transport.send(message).await {
            Ok(_) => AttemptResult::Accepted,
            Err(error) => match (error.status(), error.source()) {
                (Some(code), Some(text)) => AttemptResult::Refused(format!("{code} {text}")),
                (Some(code), None) => AttemptResult::Refused(code.to_string()),
                // lettre reports the end of the connection as a reply that it cannot parse.
                (None, _) if error.is_response() => AttemptResult::NoAnswer("the connection was closed".to_owned()),
                (None, _) => AttemptResult::NoAnswer(error.to_string()),
            },
        }
    }

    fn message(&self) -> Result<Message, Box<dyn Error + Send + Sync>> {
        let message = Message::builder()
            .message_id(Some(format!("<{:016x}@worker.example>", fastrand::u64(..))))
            .from(self.sender.parse()?)
            .to(self.recipient.parse()?)
            .subject(&self.subject);
        Ok(message.body(self.text.to_owned())?)
    }
}
