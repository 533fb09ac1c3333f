//! Receiving the content of a mail: after DATA up to the final dot, or in BDAT chunks.

use std::sync::LazyLock;

use memchr::memmem::Finder;

static DOT_LINE: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new("\r\n."));

/// A receiver of content. Received bytes are never removed again, so the size only grows. A dot at the beginning of a line is removed,
/// whether or not the client has added it as dot-stuffing (RFC 5321, section 4.5.2).
#[derive(Debug)]
pub(crate) enum ContentReceiver {
    Data(LinePosition),
    Chunk { left: u64 },
}

/// The position within a line. Only CRLF, dot, CRLF ends a mail, so that a lone CR or LF cannot smuggle in a second one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinePosition {
    /// At the beginning of the content, or after a CRLF.
    Begin,
    /// After a dot at the beginning of a line, which is not content.
    Dot,
    /// After such a dot and a CR, which may turn out to be content.
    DotCr,
    Middle,
    Cr,
}

impl ContentReceiver {
    /// Receives the content after DATA.
    pub(crate) fn data() -> Self {
        Self::Data(LinePosition::Begin)
    }

    /// Receives one BDAT chunk.
    pub(crate) fn chunk(size: u64) -> Self {
        Self::Chunk { left: size }
    }

    /// Moves content from the input to `content`. Returns whether the end was reached.
    pub(crate) fn ingest(&mut self, input: &mut &[u8], content: &mut Vec<u8>) -> bool {
        match self {
            Self::Data(at) => unstuff(at, input, content),
            Self::Chunk { left } => {
                let length = usize::try_from(*left).map_or(input.len(), |left| left.min(input.len()));
                content.extend_from_slice(&input[..length]);
                *input = &input[length..];
                *left -= length as u64;
                *left == 0
            }
        }
    }
}

fn unstuff(at: &mut LinePosition, input: &mut &[u8], content: &mut Vec<u8>) -> bool {
    content.reserve(input.len());
    while !input.is_empty() {
        if *at == LinePosition::Middle {
            // Nothing changes before the next line that begins with a dot. The last two bytes may be the CRLF before such a line.
            let plain = DOT_LINE.find(input).unwrap_or(input.len().saturating_sub(2));
            content.extend_from_slice(&input[..plain]);
            *input = &input[plain..];
        }
        let Some(byte) = input.split_off_first() else { break };
        match (*at, byte) {
            (LinePosition::DotCr, b'\n') => return true,
            (LinePosition::Begin, b'.') => {
                *at = LinePosition::Dot;
                continue;
            }
            (LinePosition::Dot, b'\r') => {
                *at = LinePosition::DotCr;
                continue;
            }
            (LinePosition::DotCr, _) => content.push(b'\r'),
            _ => {}
        }
        content.push(*byte);
        *at = match (*at, byte) {
            (LinePosition::Cr, b'\n') => LinePosition::Begin,
            (_, b'\r') => LinePosition::Cr,
            _ => LinePosition::Middle,
        };
    }
    false
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Adds dot-stuffing and the final dot, as a client does. The mail must end with a line end.
    fn stuffed(mail: &[u8]) -> Vec<u8> {
        let mut wire = Vec::new();
        let mut begins = true;
        for (i, byte) in mail.iter().enumerate() {
            if begins && *byte == b'.' {
                wire.push(b'.');
            }
            begins = *byte == b'\n' && i > 0 && mail[i - 1] == b'\r';
            wire.push(*byte);
        }
        wire.extend_from_slice(b".\r\n");
        wire
    }

    fn received(parts: &[&[u8]]) -> Option<(Vec<u8>, Vec<u8>)> {
        let mut receiver = ContentReceiver::data();
        let mut content = Vec::new();
        let mut rest = Vec::new();
        let mut over = false;
        for part in parts {
            let mut input = *part;
            if !over {
                over = receiver.ingest(&mut input, &mut content);
                assert!(over || input.is_empty());
            }
            rest.extend_from_slice(input);
        }
        over.then_some((content, rest))
    }

    #[test]
    fn an_empty_mail_ends_and_a_first_dot_is_taken_out() {
        assert_eq!(received(&[b".\r\n"]), Some((vec![], vec![])));
        assert_eq!(received(&[b".", b"\r", b"\n"]), Some((vec![], vec![])));
        assert_eq!(
            received(&[b"..x\r\n.\r\nQUIT\r\n"]),
            Some((b".x\r\n".to_vec(), b"QUIT\r\n".to_vec()))
        );
    }

    #[test]
    fn a_dot_that_begins_a_line_is_taken_out_whatever_follows() {
        let wire = b".x\r\n.\rx\r\n..\r\n.\n\r\n.\r\r\n.\r\n";
        let content = b"x\r\n\rx\r\n.\r\n\n\r\n\r\r\n";
        for cut in 0..=wire.len() {
            let parts = [&wire[..cut], &wire[cut..]];
            assert_eq!(received(&parts), Some((content.to_vec(), vec![])), "cut at {cut}");
        }
    }

    #[test]
    fn the_content_only_grows() {
        let (mut receiver, mut content) = (ContentReceiver::data(), Vec::new());
        for byte in b".x\r\n..\r\nlast\r\n.\r\n" {
            let before = content.len();
            receiver.ingest(&mut [*byte].as_slice(), &mut content);
            assert!(content.len() >= before, "{content:?}");
        }
        assert_eq!(content, b"x\r\n.\r\nlast\r\n");
    }

    #[test]
    fn nothing_but_crlf_dot_crlf_ends_a_mail() {
        for smuggled in [
            "x\n.\nMAIL",
            "x\n.\r\nMAIL",
            "x\r.\rMAIL",
            "x\r.\r\nMAIL",
            "x\r\n.\rMAIL",
            "x\r\n.\nMAIL",
        ] {
            assert_eq!(received(&[smuggled.as_bytes()]), None, "{smuggled:?}");
            let whole = format!("{smuggled}\r\n.\r\n");
            let (content, rest) = received(&[whole.as_bytes()]).unwrap();
            assert!(content.ends_with(b"MAIL\r\n") && rest.is_empty(), "{smuggled:?}");
        }
    }

    #[test]
    fn a_chunk_is_counted_and_not_read() {
        let mut content = Vec::new();
        let mut receiver = ContentReceiver::chunk(7);
        let mut input = b".\r\nQUIT\r\n".as_slice();
        assert!(receiver.ingest(&mut input, &mut content));
        assert_eq!(
            (content.as_slice(), input),
            (b".\r\nQUIT".as_slice(), b"\r\n".as_slice())
        );
        assert!(ContentReceiver::chunk(0).ingest(&mut b"".as_slice(), &mut content));
    }

    proptest! {
        #[test]
        fn any_split_gives_the_same_mail(
            lines in proptest::collection::vec("[.a\r\n]{0,6}", 0..8),
            cuts in proptest::collection::vec(0usize..120, 0..8),
        ) {
            let mail: Vec<u8> = lines.iter().flat_map(|l| [l.as_bytes(), b"\r\n"].concat()).collect();
            let mut wire = stuffed(&mail);
            wire.extend_from_slice(b"NOOP\r\n");
            let mut cuts: Vec<usize> = cuts.into_iter().map(|c| c.min(wire.len())).chain([0, wire.len()]).collect();
            cuts.sort_unstable();
            let parts: Vec<&[u8]> = cuts.windows(2).map(|w| &wire[w[0]..w[1]]).collect();
            prop_assert_eq!(received(&parts), Some((mail, b"NOOP\r\n".to_vec())));
        }
    }
}
