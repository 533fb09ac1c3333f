//! SMTP replies: a code and lines of text. We write the bytes ourselves, since a library could neither cut a reply off nor send an invalid
//! one.

use crate::ledger::Reply;

/// The longest text of a line, in characters (RFC 5321, section 4.5.3.1.5, less the code and the line end).
const LONGEST: usize = 480;

/// An SMTP reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct SmtpReply {
    code: u16,
    lines: Vec<String>,
}

impl SmtpReply {
    /// Builds a reply of one line.
    pub(crate) fn new(code: u16, text: impl Into<String>) -> Self {
        Self {
            code,
            lines: vec![printable(text.into())],
        }
    }

    /// Builds a reply of several lines.
    pub(crate) fn lines(code: u16, lines: &[String]) -> Self {
        let lines = lines.iter().cloned().map(printable).collect();
        Self { code, lines }
    }

    /// Builds the SMTP reply for a provider's reply, whose content is the text.
    pub(crate) fn of(reply: &Reply) -> Self {
        let content = reply.content.bytes();
        let text = String::from_utf8_lossy(&content);
        Self {
            code: reply.status,
            lines: text.lines().map(ToOwned::to_owned).map(printable).collect(),
        }
    }

    /// Builds the reply that the ledger records.
    pub(crate) fn to_reply(&self) -> Reply {
        Reply::new(self.code, self.lines.join("\n"))
    }

    /// Returns the code.
    #[cfg(test)]
    pub(crate) fn code(&self) -> u16 {
        self.code
    }

    /// Returns whether the server closes the connection after this reply (RFC 5321, section 3.8).
    pub(crate) fn ends(&self) -> bool {
        matches!(self.code, 221 | 421)
    }

    /// Returns the bytes to send.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        let code = self.code.to_string();
        let Some((last, others)) = self.lines.split_last() else {
            return [&code, "\r\n"].concat().into_bytes();
        };
        let others: String = others.iter().flat_map(|line| [&code, "-", line, "\r\n"]).collect();
        [&others, &code, " ", last, "\r\n"].concat().into_bytes()
    }
}

/// Removes control characters, which could break the line in two, and shortens the line to what every client can read.
fn printable(line: String) -> String {
    if line.len() <= LONGEST && line.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return line;
    }
    line.chars().filter(|c| !c.is_control()).take(LONGEST).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_joined_by_dashes_and_no_text_breaks_them() {
        let said = |reply: &Reply| String::from_utf8(SmtpReply::of(reply).bytes()).unwrap();
        assert_eq!(said(&Reply::new(250, "2.0.0 Ok")), "250 2.0.0 Ok\r\n");
        assert_eq!(said(&Reply::new(451, "a\nb\r\nc\rd")), "451-a\r\n451-b\r\n451 cd\r\n");
        assert_eq!(said(&Reply::new(250, "")), "250\r\n");
        assert!(SmtpReply::new(421, "x").ends() && SmtpReply::new(221, "x").ends() && !SmtpReply::new(250, "x").ends());
    }
}
