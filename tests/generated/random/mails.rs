//! Random mails: with DATA or BDAT, with several or invalid recipients, repeated, or cancelled.

use std::fmt::Write as _;

use fastrand::Rng;

use crate::request::{ProviderResult, Request};

/// Makes a random mail for the mail mock or for an SMTP relay. The relay does not support BDAT.
pub(crate) fn any(random: &mut Rng, provider: &str, scope: &str) -> Request {
    let (id, text, kind) = (random.u8(..12), random.u8(..12), random.u8(..12));
    let chunked = random.u8(..3) == 0 && provider == "smtp";
    let mark = format!("{scope}-{:016x}", random.u64(..));
    let mut lines = format!("MAIL FROM:<{mark}@shop.test>\r\n");
    let mut replies = vec![250];
    let mut recipients = Vec::new();
    for _ in 0..random.u8(1..4) {
        let recipient = random.u8(..4);
        if recipient == 3 {
            lines += "RCPT TO:<broken\r\n";
            replies.push(501);
        } else {
            write!(lines, "RCPT TO:<r{recipient}@shop.test>\r\n").unwrap_or_default();
            replies.push(250);
            recipients.push(recipient);
        }
    }
    let count = recipients.len() as u64;
    recipients.sort_unstable();
    // An email is a duplicate if any of its recipients has it. One who is named twice gets it once.
    let mut same: Vec<String> = (recipients.iter())
        .flat_map(|to| {
            [
                format!("{provider} to {to} id {id}"),
                format!("{provider} to {to} text {text}"),
            ]
        })
        .collect();
    same.sort_unstable();
    same.dedup();
    if kind == 0 {
        return Request::mail(
            provider,
            lines + "RSET\r\n",
            replies,
            same,
            ProviderResult::Incomplete(250),
        );
    }
    let content = format!("Message-ID: <m{id}@shop.test>\r\nSubject: Receipt\r\n\r\nNumber {text}\r\n");
    if chunked {
        write!(lines, "BDAT {} LAST\r\n{content}", content.len()).unwrap_or_default();
    } else {
        lines += "DATA\r\n";
    }
    if recipients.is_empty() {
        if provider == "smtp" {
            return Request::mail(provider, lines, replies, same, ProviderResult::Nobody(554));
        }
        // Behind a relay the transaction is still open, until the upstream accepts its end.
        replies.push(554);
        let mut mail = Request::mail(provider, lines + "RSET\r\n", replies, same, ProviderResult::Nobody(250));
        mail.is_sent_whole = true;
        return mail;
    }
    if !chunked {
        replies.push(354);
        write!(lines, "{content}.\r\n").unwrap_or_default();
    }
    let done = ProviderResult::Accepted(250, vec![("message", 1), ("recipient", count)]);
    let mut mail = Request::mail(provider, lines, replies, same, done).field("key", format!("m{id}@shop.test"));
    for recipient in recipients {
        mail = mail.field("recipient", format!("r{recipient}@shop.test"));
    }
    if provider == "smtp" { mail } else { mail.mark(mark) }
}
