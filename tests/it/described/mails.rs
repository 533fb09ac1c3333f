//! Mails that are sent through an API land in the inbox, and count under the API's name.

use serde_json::{Value, json};

use crate::support::{App, Call, with_defaults};

/// Sends one mail through each API: Ann writes to b@example.com, with a text and an HTML part.
fn mails() -> Vec<(&'static str, Call)> {
    let person = |email: &str, name: &str| json!({"email": email, "name": name});
    let (ann, subject, text, html) = ("Ann <a@example.com>", "Grüße", "t", "<p>h</p>");
    let parts = json!({"Subject": {"Data": subject}, "Body": {"Text": {"Data": text}, "Html": {"Data": html}}});
    let field =
        |name: &str, value: &str| format!("--x\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
    let fields = [
        ("from", ann),
        ("to", "b@example.com"),
        ("subject", subject),
        ("text", text),
        ("html", html),
    ];
    let multipart: String = fields.iter().map(|(name, value)| field(name, value)).collect();
    let form = "Action=SendEmail&Version=2010-12-01&Source=Ann+%3Ca%40example.com%3E&Destination.ToAddresses.member.1=b%40example.com\
                &Message.Subject.Data=Gr%C3%BC%C3%9Fe&Message.Body.Text.Data=t&Message.Body.Html.Data=%3Cp%3Eh%3C%2Fp%3E";
    vec![
        (
            "resend",
            Call::post("http://api.resend.com/emails")
                .json(&json!({"from": ann, "to": ["b@example.com"], "subject": subject, "text": text, "html": html})),
        ),
        (
            "sendgrid",
            Call::post("http://api.sendgrid.com/v3/mail/send").json(&json!({
                "personalizations": [{"to": [{"email": "b@example.com"}]}], "from": person("a@example.com", "Ann"), "subject": subject,
                "content": [{"type": "text/plain", "value": text}, {"type": "text/html", "value": html}],
            })),
        ),
        (
            "ses",
            Call::post("http://email.eu-west-1.amazonaws.com/v2/email/outbound-emails").json(&json!({
                "FromEmailAddress": ann, "Destination": {"ToAddresses": ["b@example.com"]}, "Content": {"Simple": parts},
            })),
        ),
        ("ses", Call::post("http://email.us-east-1.amazonaws.com/").form(form)),
        (
            "postmark",
            Call::post("http://api.postmarkapp.com/email").json(
                &json!({"From": ann, "To": "b@example.com", "Subject": subject, "TextBody": text, "HtmlBody": html}),
            ),
        ),
        (
            "mailgun",
            Call::post("http://api.mailgun.net/v3/example.com/messages")
                .header("content-type", "multipart/form-data; boundary=x")
                .body(multipart + "--x--\r\n"),
        ),
        (
            "brevo",
            Call::post("http://api.brevo.com/v3/smtp/email").json(&json!({
                "sender": person("a@example.com", "Ann"), "to": [person("b@example.com", "B")], "subject": subject,
                "textContent": text, "htmlContent": html,
            })),
        ),
    ]
}

async fn newest(app: &App) -> Value {
    let list = app.admin(Call::get("/_mail?limit=1")).await;
    let id = list["mails"][0]["id"].as_str().unwrap();
    app.admin(Call::get(&format!("/_mail/{id}"))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_by_any_api_looks_in_the_inbox_as_it_was_sent() {
    with_defaults(async |app: &App| {
        for (sent, (provider, call)) in mails().into_iter().enumerate() {
            let before = app.counts(provider).await.accepted;
            let answer = app.call(call).await;
            assert!(answer.status < 300, "{provider} {answer:?}");
            assert_eq!(
                app.counts(provider).await.accepted,
                before + 1,
                "{provider} {}",
                answer.text()
            );
            let mail = newest(app).await;
            let person = json!({"name": "Ann", "address": "a@example.com"});
            assert_eq!(mail["from"], json!([person]), "{provider} {mail}");
            assert_eq!(mail["to"][0]["address"], "b@example.com", "{provider} {mail}");
            assert_eq!(mail["envelope"]["recipients"], json!(["b@example.com"]), "{provider}");
            assert_eq!(mail["subject"], "Grüße", "{provider}");
            assert_eq!(
                (&mail["text"], &mail["html"]),
                (&json!("t"), &json!("<p>h</p>")),
                "{provider}"
            );
            assert_eq!(
                app.admin(Call::get("/_mail")).await["total"],
                json!(sent + 1),
                "{provider}"
            );
            // The id in the answer finds it.
            let id = mail["id"].as_str().unwrap();
            let told = answer.text() + answer.header("x-message-id").unwrap_or_default();
            assert!(told.contains(id), "{provider}: {id} in {told}");
        }
        assert_eq!(app.effects("email"), 7);
        assert_eq!(app.now("smtp").received, 0);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_request_can_send_many_mails_or_a_finished_one() {
    with_defaults(async |app: &App| {
        let to = |email: &str, subject: &str| json!({"to": [{"email": email}], "subject": subject});
        let many = json!({
            "personalizations": [to("b@example.com", "one"), to("c@example.com", "two")],
            "from": {"email": "a@example.com"}, "content": [{"type": "text/plain", "value": "t"}],
        });
        let send = |mail: &Value| Call::post("http://api.sendgrid.com/v3/mail/send").json(mail);
        let answer = app.call(send(&many)).await;
        assert_eq!((answer.status, answer.text().as_str()), (202, ""));
        assert_eq!(answer.header("x-message-id").unwrap().len(), 22);
        assert_eq!(
            (app.effects("email"), &newest(app).await["subject"]),
            (2, &json!("two"))
        );

        let mut sandbox = many.clone();
        sandbox["mail_settings"] = json!({"sandbox_mode": {"enable": true}});
        app.call(send(&sandbox)).await;
        let counts = app.counts("sendgrid").await;
        assert_eq!((counts.accepted, counts.read, app.effects("email")), (1, 1, 2));

        // From: a@example.com, To: d@example.com, Subject: raw
        let raw = "RnJvbTogYUBleGFtcGxlLmNvbQpUbzogZEBleGFtcGxlLmNvbQpTdWJqZWN0OiByYXcKCnQ=";
        let raw = json!({"Content": {"Raw": {"Data": raw}}});
        let sent = app.call(Call::post("/ses/v2/email/outbound-emails").json(&raw)).await;
        assert_eq!(sent.status, 200, "{sent:?}");
        let mail = newest(app).await;
        assert_eq!((&mail["subject"], &mail["text"]), (&json!("raw"), &json!("t")));
        assert_eq!(mail["envelope"]["recipients"], json!(["d@example.com"]));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_answer_makes_two_mails_unless_a_key_prevents_it() {
    with_defaults(async |app: &App| {
        for (provider, call) in mails() {
            app.call(Call::post("/_reset")).await;
            app.fault(json!({"mode": "drop-after-commit", "provider": provider, "on": 1}))
                .await;
            let call = if provider == "resend" { call.key("k") } else { call };
            let mut conn = app.connect().await;
            conn.send(&call.bytes()).await;
            assert!(conn.rest().await.0.is_empty(), "{provider}");
            assert!(app.call(call).await.status < 300, "{provider}");
            let mails = if provider == "resend" { 1 } else { 2 };
            let counts = app.counts(provider).await;
            assert_eq!(
                (app.effects("email"), counts.duplicates),
                (mails, mails - 1),
                "{provider}"
            );
            assert_eq!(
                app.admin(Call::get("/_mail")).await["total"],
                json!(mails),
                "{provider}"
            );
        }
    })
    .await;
}
