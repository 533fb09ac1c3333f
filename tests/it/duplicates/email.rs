//! Emails are judged by recipient, over SMTP, through a relay and in the email APIs.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::{multipart, post};
use crate::relay::support::spec;
use crate::support::{App, Call, Mailer, with, with_defaults};

/// Recipients of a first and a second send, and whether somebody gets the email twice.
const SENDS: [(&[&str], &[&str], bool); 6] = [
    (&["a@x.test", "b@x.test"], &["c@x.test", "d@x.test"], false),
    (&["a@x.test", "b@x.test"], &["b@x.test", "c@x.test"], true),
    (&["a@x.test", "b@x.test"], &["a@x.test"], true),
    (&["a@x.test"], &["a@X.TEST"], true),
    (&["a@x.test"], &["A@x.test"], false),
    (&["a@x.test", "a@X.test"], &["b@x.test"], false),
];

fn hours(id: &str) -> String {
    format!("Message-ID: <{id}>\r\nFrom: shop@shop.test\r\nSubject: Hours\r\n\r\nWe open at nine.\r\n")
}

#[tokio::test(flavor = "multi_thread")]
async fn an_email_is_a_duplicate_if_any_recipient_has_it() {
    with_defaults(async |app: &App| {
        for (second_id, by) in [("1@x", "message-id"), ("2@x", "content")] {
            for (first, second, is_repeat) in SENDS {
                app.reset().await;
                app.email(first, hours("1@x").as_bytes()).await;
                app.email(second, hours(second_id).as_bytes()).await;
                let smtp = &app.suite.stats().providers["smtp"];
                let counted = (smtp.counts.duplicates, smtp.duplicates_by[by]);
                assert_eq!(counted, (is_repeat.into(), is_repeat.into()), "{first:?} {second:?}");
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_leads_to_the_email_that_its_recipient_had() {
    with_defaults(async |app: &App| {
        for (id, recipients) in [
            ("1@x", ["a@x", "m@x"]),
            ("2@x", ["y@x", "z@x"]),
            ("3@x", ["b@x", "m@x"]),
        ] {
            app.email(&recipients, hours(id).as_bytes()).await;
        }
        let repeats = app.admin(Call::get("/_events?repeats=true")).await;
        let value = repeats["events"][0]["correlation"]["content"].as_str().unwrap();
        let same = app.admin(Call::get(&format!("/_events?correlation={value}"))).await;
        let mut ids: Vec<_> = same["events"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["key"].as_str())
            .collect();
        ids.sort_unstable();
        assert_eq!(ids, [Some("1@x"), Some("3@x")]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_does_not_count_the_retry_for_a_deferred_recipient() {
    let server = ackdrop::Suite::builder().start().await.unwrap();
    let upstream = format!("smtp://{}", server.addresses().smtp().unwrap());
    with(
        |b| b.relay(spec("out", &upstream, "")),
        async |app: &App| {
            let deferral = json!({"mode": "refuse", "provider": "out", "step": "rcpt", "recipient": "b@x", "status": 450, "on": 1});
            app.fault(deferral).await;
            let sends: [(&[(&str, &str)], u64); 3] =
                [(&[("a@x", "250"), ("b@x", "450")], 0), (&[("b@x", "250")], 0), (&[("b@X", "250"), ("c@x", "250")], 1)];
            for (recipients, duplicates) in sends {
                let mut mailer = Mailer { conn: app.to("out").await };
                mailer.reply().await;
                mailer.expect("EHLO test", "250").await;
                mailer.expect("MAIL FROM:<shop@shop.test>", "250").await;
                for (recipient, reply) in recipients {
                    mailer.expect(&format!("RCPT TO:<{recipient}>"), reply).await;
                }
                mailer.expect("DATA", "354").await;
                mailer.expect(&format!("{}.", hours("1@x")), "250").await;
                assert_eq!((app.duplicates(), server.stats().total.duplicates), (duplicates, duplicates));
            }
        },
    )
    .await;
}

fn json(path: &str, body: &Value) -> Call {
    post(path, "application/json", body.to_string())
}

/// Makes the same send for each email API, with an attachment of this content.
fn api_sends(to: &[&str], attachment: &str) -> Vec<Call> {
    let people = |field: &str| to.iter().map(|address| json!({field: address})).collect::<Vec<_>>();
    let file = STANDARD.encode(attachment);
    let field = |name: &str| format!("Content-Disposition: form-data; name={name}");
    let mut mailgun = vec![
        (field("from"), "s@x"),
        (field("text"), "t"),
        (field("attachment; filename=a"), attachment),
    ];
    mailgun.extend(to.iter().map(|address| (field("to"), *address)));
    let boundary = format!("b{}", fastrand::u32(..));
    let raw = format!(
        "From: s@x\r\nTo: {}\r\nDate: {boundary}\r\n\r\n{attachment}",
        to.join(", ")
    );
    let members = to
        .iter()
        .enumerate()
        .map(|(n, to)| format!("&Destination.ToAddresses.member.{}={to}", n + 1));
    let ses = format!("Action=SendEmail&Source=s@x&Message.Subject.Data=s&Message.Body.Text.Data={file}");
    #[rustfmt::skip]
    let sends = vec![
        json("/resend/emails", &json!({"from": "s@x", "to": to, "subject": "s", "text": "t", "attachments": [{"content": file}]})),
        json("/sendgrid/v3/mail/send", &json!({"from": {"email": "s@x"}, "template_id": "d-1", "personalizations": [{"to": people("email"), "dynamic_template_data": {"a": file}}]})),
        json("/postmark/email", &json!({"From": "s@x", "To": to.join(","), "TextBody": "t", "Attachments": [{"Content": file}]})),
        json("/brevo/v3/smtp/email", &json!({"sender": {"email": "s@x"}, "to": people("email"), "subject": "s", "textContent": "t", "attachment": [{"content": file}]})),
        post("/mailgun/v3/x.test/messages", &format!("multipart/form-data; boundary={boundary}"), multipart(&boundary, &mailgun)),
        post("/ses/", "application/x-www-form-urlencoded", ses + &members.collect::<String>()),
        json("/ses/v2/email/outbound-emails", &json!({"Content": {"Raw": {"Data": STANDARD.encode(&raw)}}})),
        json("/google/gmail/v1/users/me/messages/send", &json!({"raw": STANDARD.encode(&raw)})),
        json("/api/v1/send", &json!({"From": {"Email": "s@x"}, "To": people("Email"), "Attachments": [{"Content": file, "Filename": "a"}]})),
    ];
    sends
}

#[tokio::test(flavor = "multi_thread")]
async fn email_apis_judge_by_recipient_and_compare_what_the_inbox_does_not_show() {
    with_defaults(async |app: &App| {
        let other_file = (&["a@x.test"][..], &["a@x.test"][..], "two", false);
        let cases = SENDS.map(|(first, second, is_repeat)| (first, second, "one", is_repeat));
        for (first, second, file, is_repeat) in cases.into_iter().chain([other_file]) {
            for (one, other) in api_sends(first, "one").iter().zip(&api_sends(second, file)) {
                let what = format!("{} {first:?} {second:?} {file}", one.path);
                assert_eq!(app.is_repeat(None, one, other).await, is_repeat, "{what}");
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_email_of_a_batch_is_judged_by_itself() {
    let email = |to: &str, text: &str| json!({"from": "s@x", "to": to, "subject": "s", "text": text});
    let batch = json("/resend/emails/batch", &json!([email("a@x", "1"), email("b@x", "2")]));
    let alone = |to, text| json("/resend/emails", &email(to, text));
    let sendgrid = |to: &str, id: &str, image: &str| {
        let html = json!({"type": "text/html", "value": format!("<img src=\"cid:{id}\">")});
        let body = json!({"from": {"email": "s@x"}, "subject": "s", "content": [html], "personalizations": [{"to": [{"email": to}]}],
            "attachments": [{"content_id": id, "content": image, "filename": "logo.png"}]});
        json("/sendgrid/v3/mail/send", &body)
    };
    let resend = |more: Value| {
        let mut body = email("a@x", "1");
        body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        json("/resend/emails", &body)
    };
    let bulk = |to: &str, data: &str| {
        let destination = format!(
            "Destinations.member.1.Destination.ToAddresses.member.1={to}&Destinations.member.1.ReplacementTemplateData={data}"
        );
        let form = format!("Action=SendBulkTemplatedEmail&Source=s@x&Template=t&{destination}");
        post("/ses/", "application/x-www-form-urlencoded", form)
    };
    let raw = |mut body: Value| {
        body["Content"] = json!({"Raw": {"Data": STANDARD.encode("From: s@x\r\nTo: a@x\r\n\r\nt")}});
        json("/ses/v2/email/outbound-emails", &body)
    };
    let mailgun = |id: &str| {
        let field = |name: &str| format!("Content-Disposition: form-data; name={name}");
        let (html, image) = (
            format!("<img src=\"cid:{id}\">"),
            field(&format!("inline; filename={id}")),
        );
        let fields = [
            (field("from"), "s@x"),
            (field("to"), "a@x"),
            (field("html"), &html),
            (image, "png"),
        ];
        post(
            "/mailgun/v3/x.test/messages",
            "multipart/form-data; boundary=b",
            multipart("b", &fields),
        )
    };
    let (one, two) = (
        json!({"filename": "a", "content": "QQ=="}),
        json!({"filename": "b", "content": "Qg=="}),
    );
    #[rustfmt::skip]
    let pairs = [
        ("the order of attachments", true, resend(json!({"attachments": [one, two]})), resend(json!({"attachments": [two, one]}))),
        ("data named like a Content-ID", false, resend(json!({"template": {"content_id": "1"}})), resend(json!({"template": {"content_id": "2"}}))),
        ("nothing, in bulk", true, bulk("a@x", "{1}"), bulk("a@x", "{1}")),
        ("the data beside a recipient", false, bulk("a@x", "{1}"), bulk("a@x", "{2}")),
        ("the recipient beside data", false, bulk("a@x", "{1}"), bulk("b@x", "{1}")),
        ("where the recipient is named", true, raw(json!({})), raw(json!({"Destination": {"ToAddresses": ["a@x"]}}))),
        ("the name of an inline file", true, mailgun("id1"), mailgun("id2")),
        ("one of them alone", true, batch.clone(), alone("b@x", "2")),
        ("the other's text", false, batch, alone("b@x", "1")),
        ("a new Content-ID", true, sendgrid("a@x", "id1", "QQ=="), sendgrid("a@x", "id2", "QQ==")),
        ("another image", false, sendgrid("a@x", "id1", "QQ=="), sendgrid("a@x", "id2", "Qg==")),
        ("one key for two batches", false, sendgrid("a@x", "i", "").key("k"), sendgrid("b@x", "i", "").key("k")),
    ];
    with_defaults(async |app: &App| {
        for (difference, is_same, first, second) in pairs {
            assert_eq!(app.is_repeat(None, &first, &second).await, is_same, "{difference}");
        }
    })
    .await;
}

/// Writes an email with lettre, which makes its boundaries, its Message-ID and its date anew each time.
fn by_lettre(from: &str, ids: [&str; 2], images: [&[u8]; 2]) -> Vec<u8> {
    use lettre::message::{Attachment, MultiPart, SinglePart};
    let html = format!("<p>Grüße</p><img src=\"cid:{}\"><img src='cid:{}'>", ids[0], ids[1]);
    let image =
        |n: usize| Attachment::new_inline(ids[n].to_owned()).body(images[n].to_vec(), "image/png".parse().unwrap());
    let parts = MultiPart::related()
        .singlepart(SinglePart::html(html))
        .singlepart(image(0))
        .singlepart(image(1));
    let head = lettre::Message::builder()
        .from(from.parse().unwrap())
        .to("a@x.test".parse().unwrap());
    head.subject("Grüße")
        .message_id(None)
        .multipart(parts)
        .unwrap()
        .formatted()
}

#[tokio::test(flavor = "multi_thread")]
async fn content_ids_make_no_difference_but_what_they_name_and_the_sender_do() {
    with_defaults(async |app: &App| {
        let (from, images) = ("Ann <ann@shop.test>", [&b"\x89one"[..], b"\x89two"]);
        for (difference, is_same, second) in [
            ("the ids", true, by_lettre(from, ["c@2", "d@2"], images)),
            (
                "the sender's domain in capitals",
                true,
                by_lettre("Ann <ann@SHOP.test>", ["a@1", "b@1"], images),
            ),
            (
                "the images' places",
                false,
                by_lettre(from, ["a@1", "b@1"], [images[1], images[0]]),
            ),
            (
                "the sender",
                false,
                by_lettre("Bo <bo@shop.test>", ["a@1", "b@1"], images),
            ),
        ] {
            app.reset().await;
            app.email(&["a@x.test"], &by_lettre(from, ["a@1", "b@1"], images)).await;
            app.email(&["a@x.test"], &second).await;
            assert_eq!(app.duplicates(), u64::from(is_same), "{difference}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn signatures_and_boundaries_inside_an_email_make_no_difference_and_attachments_do() {
    let email = |kind: &str, boundary: &str, header: &str, content: &[u8]| {
        let head = format!("Subject: s\r\nContent-Type: multipart/{kind}; boundary={boundary}\r\n\r\n");
        let parts = [("Content-Type: text/plain", &b"t"[..]), (header, content)];
        [head.into_bytes(), multipart(boundary, &parts)].concat()
    };
    let signature = |kind, content| email(kind, "b", "Content-Type: application/pgp-signature", content);
    let forwarded = |boundary, content| {
        let inner = email("alternative", boundary, "Content-Type: text/html", content);
        email("mixed", "outer", "Content-Type: message/rfc822", &inner)
    };
    let file = |name: &str| {
        let header = format!("Content-ID: <{name}>\r\nContent-Disposition: attachment; filename={name}");
        email("mixed", "b", &header, b"x")
    };
    let pairs = [
        (
            "its own signature",
            true,
            signature("signed", b"1"),
            signature("signed", b"2"),
        ),
        (
            "an attached signature",
            false,
            signature("mixed", b"1"),
            signature("mixed", b"2"),
        ),
        (
            "a forwarded boundary",
            true,
            forwarded("one", b"1"),
            forwarded("two", b"1"),
        ),
        (
            "a forwarded text",
            false,
            forwarded("one", b"1"),
            forwarded("one", b"2"),
        ),
        ("a name that is also an id", false, file("a.pdf"), file("b.pdf")),
    ];
    with_defaults(async |app: &App| {
        for (difference, is_same, first, second) in pairs {
            app.reset().await;
            app.email(&["a@x.test"], &first).await;
            app.email(&["a@x.test"], &second).await;
            assert_eq!(app.duplicates(), u64::from(is_same), "{difference}");
        }
    })
    .await;
}
