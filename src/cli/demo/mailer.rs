//! A mail client that opens an SMTP session for each mail, as workflow engines do.

use std::net::SocketAddr;

use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;

use super::job::AttemptResult;
use crate::net::smtp::submit::{SubmitError, header_text, submit};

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
        match submit(addr, &self.login, self.sender, &self.recipient, &self.message()).await {
            Ok(()) => AttemptResult::Accepted,
            Err(error @ (SubmitError::Address(_) | SubmitError::Refused(_))) => {
                AttemptResult::Refused(error.to_string())
            }
            Err(error) => AttemptResult::NoAnswer(error.to_string()),
        }
    }

    fn message(&self) -> String {
        let date = OffsetDateTime::now_utc().format(&Rfc2822).unwrap_or_default();
        let lines = [
            format!("Message-ID: <{:016x}@worker.example>", fastrand::u64(..)),
            format!("From: {}", self.sender),
            format!("To: {}", self.recipient),
            format!("Subject: {}", header_text(&self.subject)),
            "Content-Transfer-Encoding: 7bit".to_owned(),
            format!("Date: {date}"),
        ];
        format!("{}\r\n\r\n{}\r\n", lines.join("\r\n"), self.text)
    }
}
