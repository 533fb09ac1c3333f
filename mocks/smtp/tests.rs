use proptest::prelude::*;

use super::*;
use crate::attempt::Envelope;
use crate::attempt::mail::inbox::{Head, StoredMail, with_message_id};
use crate::attempt::testing::TestPipeline;
use crate::ledger::JournalLimits;
use crate::store::Scope;

fn mail(content: &str) -> Mail {
    let envelope = Envelope {
        helo: "client.test".into(),
        sender: "a@example.com".into(),
        recipients: vec!["b@example.com".into(), "c@example.com".into()],
        lines: vec!["MAIL FROM:<a@example.com>".into()],
        ..Envelope::default()
    };
    Mail::new(envelope, content.as_bytes().to_vec())
}

fn smtp(limits: JournalLimits) -> TestPipeline<MailSink> {
    let ledger = Ledger::new(limits);
    TestPipeline::with_ledger(ledger.clone(), MailSink::new(ledger))
}

async fn send(smtp: &TestPipeline<MailSink>, mail: &Mail) -> Reply {
    let operation = smtp.provider.info().operation("messages.send");
    let ended = smtp.run(operation, mail.clone(), None).await;
    ended.reply.expect("no rule drops the answer")
}

fn content_of(smtp: &TestPipeline<MailSink>, mail: &Mail) -> [u8; 16] {
    smtp.provider.identify(mail).correlations.last().unwrap().hash
}

#[tokio::test]
async fn every_copy_lands_and_is_counted() {
    let smtp = smtp(JournalLimits::default());
    let first = mail("Message-ID: <1@x>\r\nSubject: Receipt\r\n\r\nhello\r\n");
    let again = mail("Message-ID: <2@x>\r\nSubject: Receipt\r\nDate: later\r\n\r\nhello\r\n");
    for mail in [&first, &first, &again] {
        let reply = send(&smtp, mail).await;
        let text = String::from_utf8(reply.content.bytes().to_vec()).unwrap();
        assert_eq!(reply.status, 250);
        assert!(text.starts_with("2.0.0 Ok: queued as msg_"), "{text}");
    }
    let total = smtp.pipeline.store.total();
    let summary = &total.providers["smtp"];
    assert_eq!((summary.effects["message"], summary.effects["recipient"]), (3, 6));
    assert_eq!(summary.counts.duplicates, 2);
    assert_eq!(summary.duplicates_by["message-id"], 1);
    assert_eq!(summary.duplicates_by["content"], 1);
    smtp.pipeline.store.read(&Scope::default(), |tx| {
        assert_eq!(with_message_id(tx, "1@x").count(), 2);
        assert_eq!(with_message_id(tx, "2@x").count(), 1);
        assert_eq!(with_message_id(tx, "3@x").count(), 0);
        let newest = tx.list::<StoredMail>().next().unwrap();
        assert_eq!(newest.body.content().unwrap(), *again.content());
        assert_eq!(newest.message_id.as_deref(), Some("2@x"));
    });
}

#[test]
fn what_no_parser_reads_is_still_a_mail() {
    let smtp = smtp(JournalLimits::default());
    for content in ["", "\r\n", "just text", ".", "\0\u{1}\u{2}", "Subject"] {
        let identified = smtp.provider.identify(&mail(content));
        assert!(identified.early_refusal.is_none(), "{content:?}");
        assert_eq!(identified.correlations.len(), 2, "one for each recipient: {content:?}");
    }
    assert_ne!(
        content_of(&smtp, &mail("just text")),
        content_of(&smtp, &mail("just other text"))
    );
    assert_ne!(content_of(&smtp, &mail("\r\none")), content_of(&smtp, &mail("\r\ntwo")));
}

#[tokio::test]
async fn a_mail_let_go_keeps_its_header_but_no_endless_one() {
    let smtp = smtp(JournalLimits {
        entries: 10,
        bodies: 1_000,
    });
    let header = "Subject: kept\r\nMessage-ID: <1@x>\r\n\r\n";
    send(&smtp, &mail(&format!("{header}{}", "x".repeat(900)))).await;
    send(&smtp, &mail(&format!("Subject: b\r\n\r\n{}", "y".repeat(900)))).await;
    let old = smtp
        .pipeline
        .store
        .read(&Scope::default(), |tx| with_message_id(tx, "1@x").next().unwrap());
    assert_eq!(old.body.content(), None);
    assert_eq!(*old.head.get().unwrap().header, *header.as_bytes());
    assert_eq!(old.body.size(), header.len() as u64 + 900);
    let smtp = self::smtp(JournalLimits::default());
    let endless = smtp.provider.identify(&mail(&"x: y\r\n".repeat(Head::LONGEST_HEADER)));
    assert_eq!(endless.call.head.get().unwrap().header.len(), Head::LONGEST_HEADER);
}

#[tokio::test]
async fn headers_count_against_the_budget_and_the_oldest_go() {
    let smtp = smtp(JournalLimits {
        bodies: 1 << 20,
        ..JournalLimits::default()
    });
    for n in 0..50 {
        let filling = "x".repeat(60_000);
        send(&smtp, &mail(&format!("Subject: {n}\r\nX: {filling}\r\n\r\n"))).await;
    }
    let heads: Vec<usize> = smtp.pipeline.store.read(&Scope::default(), |tx| {
        tx.list::<StoredMail>()
            .map(|mail| mail.head.get().map_or(0, |head| head.header.len()))
            .collect()
    });
    assert_eq!(heads.len(), 50, "every mail stays listed");
    assert!(
        heads[0] > 60_000 && heads[49] == 0 && heads.iter().sum::<usize>() <= 1 << 20,
        "{heads:?}"
    );
}

#[test]
fn a_mail_is_shown_parsed() {
    let parsed = ParsedMail::read(
        b"From: Ann <ann@example.com>\r\nTo: b@example.com, \"C, D\" <c@example.com>\r\nSubject: =?utf-8?b?w6Q=?=\r\nDate: today\r\n\
          Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\nContent-Type: text/html\r\n\r\n<b>hi</b>\r\n\
          --x\r\nContent-Type: application/pdf\r\nContent-Disposition: attachment; filename=a.pdf\r\nContent-Transfer-Encoding: base64\r\n\r\nQUJD\r\n--x--\r\n",
    );
    assert_eq!(parsed.from[0].name, "Ann");
    assert_eq!(parsed.to.len(), 2);
    assert_eq!(parsed.subject.as_deref(), Some("ä"));
    assert_eq!(parsed.html.as_deref(), Some("<b>hi</b>"));
    assert_eq!(parsed.text.as_deref().map(str::trim), Some("hi"));
    let attachment = &parsed.attachments[0];
    assert_eq!(attachment.name.as_deref(), Some("a.pdf"));
    assert_eq!(
        (attachment.media_type.as_str(), attachment.size),
        ("application/pdf", 3)
    );
    assert!(attachment.sha256.starts_with("b5d4045c"));
    assert_eq!(ParsedMail::read(b""), ParsedMail::default());
}

#[test]
fn parts_that_nobody_sends_are_left_out_and_it_is_said() {
    let nested = "Content-Type: multipart/mixed; boundary=x\r\n\r\n--x\r\n".repeat(19_000);
    let parsed = ParsedMail::read(format!("From: a@b.test\r\n{nested}").as_bytes());
    assert_eq!((parsed.from.len(), parsed.text, parsed.attachments.len()), (1, None, 0));
    assert!(parsed.left_out.unwrap().contains("deep"));
    let attached = "--x\r\nContent-Disposition: attachment\r\n\r\na\r\n".repeat(1_001);
    let parsed = ParsedMail::read(format!("Content-Type: multipart/mixed; boundary=x\r\n\r\n{attached}").as_bytes());
    assert_eq!(parsed.attachments.len(), 1_000);
    assert!(parsed.left_out.unwrap().contains("1001 attachments"));
}

proptest! {
    #[test]
    fn no_bytes_are_too_broken(content: Vec<u8>) {
        let smtp = smtp(JournalLimits::default());
        let mail = Mail::new(Envelope::default(), content.clone());
        let identified = smtp.provider.identify(&mail);
        prop_assert_eq!(&identified.call.body.content().unwrap()[..], &content[..]);
        let parsed = ParsedMail::read(&content);
        prop_assert!(parsed.attachments.len() <= content.len());
    }
}
