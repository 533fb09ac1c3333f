//! Mails that were sent without waiting for replies: what has arrived whole counts, however soon its client leaves.

use serde_json::json;

use crate::support::{App, Leave, MailTransport, mail_text, with_defaults};

/// How many sessions there are of each kind: where a mail can be missed, it is not missed every time.
const SESSIONS: u64 = 8;

/// Writes a mail with its envelope, by DATA or by BDAT.
pub(crate) fn whole(id: &str, by_chunk: bool) -> String {
    let content = mail_text(id, id);
    let envelope = "MAIL FROM:<a@b.test>\r\nRCPT TO:<c@d.test>\r\n";
    match by_chunk {
        true => format!("{envelope}BDAT {} LAST\r\n{content}", content.len()),
        false => format!("{envelope}DATA\r\n{content}.\r\n"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_whole_mail_is_carried_out_though_its_client_leaves() {
    with_defaults(async |app: &App| {
        let mut sent = 0;
        for (over, leave) in [
            (MailTransport::Smtp, None),
            (MailTransport::Smtp, Some(Leave::Fin)),
            (MailTransport::Smtp, Some(Leave::Rst)),
            (MailTransport::Smtps, None),
            (MailTransport::Smtps, Some(Leave::Fin)),
        ] {
            for by_chunk in [false, true] {
                for session in 0..SESSIONS {
                    let mut mailer = app.mailer_over(over).await;
                    let mails = (0..3).map(|n| whole(&format!("{sent}.{session}.{n}@x"), by_chunk));
                    let wire = mails.chain(["QUIT\r\n".to_owned()]).collect::<String>();
                    mailer.conn.send(wire.as_bytes()).await;
                    match leave {
                        Some(leave) => mailer.conn.leave(leave).await,
                        None => {
                            mailer.conn.half_close().await;
                            mailer.conn.rest().await;
                        }
                    }
                }
                sent += 3 * SESSIONS;
                app.until("every mail", |app| app.effects("message") == sent).await;
                app.settled().await;
                let counts = app.counts("smtp").await;
                assert_eq!(
                    (counts.received, counts.accepted, counts.answered + counts.lost),
                    (sent, sent, sent),
                    "{over:?} {leave:?} by_chunk={by_chunk}"
                );
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn behind_a_mail_that_a_rule_delays_none_is_begun_for_a_client_that_has_left() {
    with_defaults(async |app: &App| {
        for (n, at) in (1..).zip([json!({"at": "before"}), json!({"at": "after"}), json!({"step": "mail"})]) {
            let mut rule = json!({"provider": "smtp", "mode": "delay", "delay": "500ms", "on": 1});
            rule.as_object_mut().unwrap().extend(at.as_object().unwrap().clone());
            app.fault(rule).await;
            let mut mailer = app.mailer().await;
            let wire: String = (0..3).map(|m| whole(&format!("{n}.{m}@x"), false)).collect();
            mailer.conn.send(wire.as_bytes()).await;
            mailer.conn.leave(Leave::Fin).await;
            app.until("the mail", |app| app.effects("message") == n).await;
            app.settled().await;
            let counts = app.counts("smtp").await;
            assert_eq!((counts.received, counts.accepted, counts.lost), (n, n, n), "{at}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_web_page_sends_to_the_port_is_no_mail() {
    with_defaults(async |app: &App| {
        let long = format!("GET /{} HTTP/1.1\r\n", "x".repeat(10_000));
        for over in [MailTransport::Smtp, MailTransport::Smtps] {
            for line in [
                "POST / HTTP/1.1\r\n",
                "GET / HTTP/1.1\r\n",
                "PUT /x HTTP/1.1\r\n",
                &long,
            ] {
                for greeted in [false, true] {
                    let mut mailer = match greeted {
                        true => app.mailer_over(over).await,
                        false => app.connect_smtp(over).await,
                    };
                    let wire = format!("{line}Host: localhost\r\n\r\nEHLO x\r\n{}", whole("web@x", false));
                    let (replies, _) = mailer.send_to_the_end(&wire).await;
                    let last = replies.lines().last().unwrap_or_default();
                    assert!(
                        last.starts_with("221 ") && last.contains("HTTP"),
                        "{over:?} {line:.20}: {replies}"
                    );
                }
            }
        }
        assert_eq!((app.counts("smtp").await.received, app.effects("message")), (0, 0));
    })
    .await;
}
