//! Hands one mail to ackdrop's own server, for the demos: a session without TLS, one command at a time.

use std::io;
use std::net::SocketAddr;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;

/// Why the server has not confirmed a mail.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SubmitError {
    #[error("{0:?} is not an email address")]
    Address(String),
    /// The code and text of the server's reply.
    #[error("{0}")]
    Refused(String),
    #[error("the connection was closed")]
    Closed,
    #[error("network error: {0}")]
    Network(#[from] io::Error),
}

/// Logs in and sends `content`, whose lines end with CRLF, in a session of its own.
pub(crate) async fn submit(
    server: SocketAddr,
    login: &str,
    sender: &str,
    recipient: &str,
    content: &str,
) -> Result<(), SubmitError> {
    if let Some(wrong) = [sender, recipient].into_iter().find(|address| !is_address(address)) {
        return Err(SubmitError::Address(wrong.to_owned()));
    }
    let commands = [
        "EHLO [127.0.0.1]".to_owned(),
        format!("AUTH PLAIN {}", STANDARD.encode(format!("\0{login}\0secret"))),
        format!("MAIL FROM:<{sender}>"),
        format!("RCPT TO:<{recipient}>"),
        "DATA".to_owned(),
        format!("{}.", content.replace("\r\n.", "\r\n..")),
    ];
    let mut stream = BufReader::new(TcpStream::connect(server).await?);
    let session = async {
        read_reply(&mut stream).await?;
        for command in &commands {
            ask(&mut stream, command).await?;
        }
        Ok::<(), SubmitError>(())
    };
    let result = session.await;
    if matches!(result, Ok(()) | Err(SubmitError::Refused(_))) {
        // The mail is accepted or refused already, whatever becomes of the goodbye.
        let _ = ask(&mut stream, "QUIT").await;
    }
    result
}

/// Returns text as the value of a header: as it is if it is printable ASCII, or else as an encoded word (RFC 2047).
pub(crate) fn header_text(text: &str) -> String {
    match text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        true => text.to_owned(),
        false => format!("=?utf-8?b?{}?=", STANDARD.encode(text)),
    }
}

/// Returns whether the text can stand between the angle brackets of a command. The server checks the rest.
fn is_address(text: &str) -> bool {
    text.contains('@') && !text.contains(|c: char| c.is_control() || matches!(c, '<' | '>'))
}

async fn ask(stream: &mut BufReader<TcpStream>, command: &str) -> Result<(), SubmitError> {
    stream.write_all(format!("{command}\r\n").as_bytes()).await?;
    read_reply(stream).await
}

/// Reads a reply to its last line. A reply that is cut off is no reply, even if its code has arrived.
async fn read_reply(stream: &mut BufReader<TcpStream>) -> Result<(), SubmitError> {
    loop {
        let mut line = Vec::new();
        stream.read_until(b'\n', &mut line).await?;
        match line.strip_suffix(b"\r\n").ok_or(SubmitError::Closed)? {
            [_, _, _, b'-', ..] => {}
            [b'2' | b'3', ..] => return Ok(()),
            refusal => return Err(SubmitError::Refused(String::from_utf8_lossy(refusal).into_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_can_add_a_command_or_a_header() {
        assert!(is_address("a@example.com"));
        assert!(!is_address("a@example.com>\r\nRSET") && !is_address("nobody"));
        assert_eq!(header_text("Receipt 17"), "Receipt 17");
        assert_eq!(header_text("a\r\nb"), "=?utf-8?b?YQ0KYg==?=");
    }
}
