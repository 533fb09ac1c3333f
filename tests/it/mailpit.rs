//! Mailpit's API over the inbox. `tests/providers/clients/mailpit` runs its real clients.

use serde_json::{Value, json};

use crate::support::{Answer, App, Call, with, with_defaults};

const MAIL: &str = "From: \"Shop, Ltd\" <shop@shop.test>\r\nTo: Ann <ann+vip@example.com>\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n\
                    Message-ID: <1@shop.test>\r\nDate: Mon, 21 Dec 2026 03:53:26 +0100\r\nX-Tags: paid, Order 17\r\n\
                    List-Unsubscribe: <mailto:out@shop.test>, <https://shop.test/out>\r\n\
                    Content-Type: multipart/mixed; boundary=b\r\n\r\n\
                    --b\r\nContent-Type: text/html\r\n\r\n<p>Thank  you</p><script>alert(1)</script><img src=\"cid:logo\">\r\n\
                    --b\r\nContent-Type: image/png\r\nContent-ID: <logo>\r\nContent-Disposition: inline\r\n\r\nabc\r\n\
                    --b\r\nContent-Disposition: attachment; filename=a.csv\r\nContent-Type: text/csv\r\n\r\na,b\r\n--b--\r\n";

impl App {
    /// Makes a call that Mailpit's clients make, and returns its JSON.
    async fn mailpit(&self, path: &str) -> Value {
        self.admin(Call::get(&format!("/api/v1/{path}"))).await
    }

    /// Changes how mails are seen.
    async fn change(&self, method: &str, path: &str, body: Value) {
        let answer = self
            .call(Call::new(method, &format!("/api/v1/{path}")).json(&body))
            .await;
        assert_eq!(
            (answer.status, answer.text().as_str()),
            (200, "ok"),
            "{method} {path} {body}"
        );
    }

    async fn subjects(&self, path: &str) -> Vec<String> {
        let list = self.mailpit(path).await;
        let subjects = list["messages"].as_array().unwrap().iter();
        subjects
            .map(|mail| mail["Subject"].as_str().unwrap().to_owned())
            .collect()
    }
}

fn send(fields: Value) -> Call {
    let mut body = json!({"From": {"Email": "shop@shop.test"}, "To": [{"Email": "ann@example.com", "Name": "Ann"}]});
    if let (Value::Object(body), Value::Object(fields)) = (&mut body, fields) {
        body.extend(fields);
    }
    Call::post("/api/v1/send").json(&body)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_is_a_second_mail_and_a_deleted_mail_still_counts() {
    with_defaults(async |app: &App| {
        app.fault(json!({"provider": "smtp", "mode": "drop-after-commit", "on": 1}))
            .await;
        let mut mailer = app.mailer().await;
        mailer.expect("MAIL FROM:<shop@shop.test>", "250").await;
        mailer.expect("RCPT TO:<ann@example.com>", "250").await;
        mailer.expect("DATA", "354").await;
        mailer.send_content(MAIL).await;
        assert!(mailer.conn.rest().await.0.is_empty(), "the reply is lost");
        assert_eq!(app.mailpit("messages").await["messages_count"], 1);
        app.post("ann@example.com", MAIL).await;
        let list = app.mailpit("messages?limit=1").await;
        assert_eq!(
            (&list["messages_count"], &list["total"], &list["count"]),
            (&json!(2), &json!(2), &json!(1))
        );

        let newest = list["messages"][0]["ID"].clone();
        app.change("DELETE", "messages", json!({"IDs": [newest]})).await;
        let list = app.mailpit("messages").await;
        assert_eq!(list["messages_count"], 1);
        assert_ne!(list["messages"][0]["ID"], newest);
        let answer = app.call(Call::new("DELETE", "/api/v1/messages")).await;
        assert_eq!(
            (answer.status, answer.text().as_str()),
            (200, "ok"),
            "no body means all"
        );
        let list = app.mailpit("messages").await;
        assert_eq!(
            (&list["total"], &list["messages"], &list["tags"]),
            (&json!(0), &json!([]), &json!([]))
        );
        let info = app.mailpit("info").await;
        assert_eq!(
            (&info["Messages"], &info["RuntimeStats"]["SMTPAccepted"]),
            (&json!(0), &json!(2))
        );

        let counts = app.counts("smtp").await;
        assert_eq!((counts.accepted, counts.duplicates, app.effects("message")), (2, 1, 2));
        assert_eq!(
            app.mails("").await.len(),
            2,
            "ackdrop's own inbox still shows what happened"
        );
        let unknown = Call::new("DELETE", "/api/v1/messages").json(&json!({"ids": ["x"]}));
        assert_eq!(
            app.call(unknown).await.status,
            400,
            "a misspelt field does not delete all"
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_has_mailpits_fields() {
    with_defaults(async |app: &App| {
        app.post("ann+vip@example.com", MAIL).await;
        app.post("hidden@example.com", "\r\n").await;
        let list = app.mailpit("messages").await;
        let [empty, mail] = &list["messages"].as_array().unwrap()[..] else {
            panic!("{list}")
        };
        assert_eq!(
            (&empty["To"], &empty["Tags"], &empty["Subject"]),
            (&json!([]), &json!([]), &json!(""))
        );
        assert_eq!(empty["Bcc"], json!([{"Name": "", "Address": "hidden@example.com"}]));
        assert_eq!(list["tags"], json!(["Order 17", "paid", "vip"]));
        let common = json!({
            "MessageID": "1@shop.test",
            "From": {"Name": "Shop, Ltd", "Address": "shop@shop.test"},
            "To": [{"Name": "Ann", "Address": "ann+vip@example.com"}],
            "Cc": [], "Bcc": [], "ReplyTo": [],
            "Subject": "Grüße", "Username": "", "Tags": ["Order 17", "paid", "vip"], "Size": MAIL.len(),
        });
        let shown = app.mailpit(&format!("message/{}", mail["ID"].as_str().unwrap())).await;
        for (name, value) in common.as_object().unwrap() {
            assert_eq!((&mail[name], &shown[name]), (value, value), "{name}");
        }
        assert_eq!(
            (&mail["Read"], &mail["Attachments"], &mail["Snippet"]),
            (&json!(false), &json!(1), &json!("Thank you"))
        );
        assert_eq!(shown["Date"], "2026-12-21T03:53:26+01:00");
        assert_eq!(
            shown["ListUnsubscribe"]["Links"],
            json!(["mailto:out@shop.test", "https://shop.test/out"])
        );
        assert_eq!(shown["Text"], "Thank you");
        assert_eq!(
            (&shown["Inline"][0]["ContentID"], &shown["Inline"][0]["FileName"]),
            (&json!("logo"), &json!("logo"))
        );
        assert_eq!(
            (&shown["Attachments"][0]["FileName"], &shown["Attachments"][0]["Size"]),
            (&json!("a.csv"), &json!(3))
        );

        let path = format!("/api/v1/message/{}", shown["ID"].as_str().unwrap());
        let get = async |rest: &str| app.call(Call::get(&format!("{path}{rest}"))).await;
        let part = get(&format!(
            "/part/{}",
            shown["Attachments"][0]["PartID"].as_str().unwrap()
        ))
        .await;
        assert_eq!(
            (part.header("content-type"), &*part.body),
            (Some("text/csv"), &b"a,b"[..])
        );
        assert_eq!(get("/part/7").await.status, 404);
        assert_eq!(get("/part/0/thumb").await.header("content-type"), Some("image/jpeg"));
        assert_eq!(get("/headers").await.json()["Message-Id"], json!(["<1@shop.test>"]));
        assert_eq!(get("/raw").await.text(), MAIL);
        assert_eq!(app.mailpit("message/latest?query=thank").await["ID"], shown["ID"]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_page_of_a_mail_runs_nothing_and_shows_its_own_images() {
    with_defaults(async |app: &App| {
        app.post("ann@example.com", MAIL).await;
        // cypress-mailpit writes two slashes.
        for path in ["/view/latest.html", "//view/latest.html", "/~default/view/latest.html"] {
            let page = app.call(Call::get(path)).await;
            assert_eq!(
                (page.status, page.header("content-type")),
                (200, Some("text/html; charset=utf-8")),
                "{path}"
            );
            assert!(
                page.header("content-security-policy")
                    .unwrap()
                    .starts_with("default-src 'none'; style-src")
            );
            let (_, link) = page
                .text()
                .split_once("src=\"..")
                .map(|(a, b)| (a.to_owned(), b.to_owned()))
                .unwrap();
            let image = app.call(Call::get(link.split('"').next().unwrap())).await;
            assert_eq!(
                (image.header("content-type"), &*image.body),
                (Some("image/png"), &b"abc"[..])
            );
        }
        assert_eq!(app.call(Call::get("/view/latest.txt")).await.text(), "Thank you");
        app.post("ann@example.com", "Subject: text\r\n\r\nonly text\r\n").await;
        assert_eq!(app.call(Call::get("/view/latest.html")).await.status, 404);
        assert_eq!(app.call(Call::get("/view/nothing.txt")).await.status, 404);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn searches_find_what_they_find_in_mailpit() {
    with_defaults(async |app: &App| {
        app.post("ann@example.com", MAIL).await;
        app.post(
            "bob@example.com",
            "Subject: Re: Receipt 17\r\nTo: bob@example.com\r\n\r\nYour order\r\n",
        )
        .await;
        let (first, second) = ("Grüße", "Re: Receipt 17");
        for (query, found) in [
            ("EXAMPLE.com", &[second, first][..]),
            ("to:ann", &[first]),
            ("TO:Bob", &[second]),
            ("shop@shop.test", &[second, first]),
            ("!to:ann", &[second]),
            ("-to:ann", &[second]),
            ("from:\"shop ltd\"", &[first]),
            ("bcc:ann@example.com", &[first]),
            ("subject:\"receipt 17\"", &[second]),
            ("\"subject:receipt 17\"", &[second]),
            ("\"your order\"", &[second]),
            ("\"order your\"", &[]),
            ("order your", &[second]),
            ("re: !thank", &[second]),
            ("thank you", &[first]),
            ("alert", &[]),
            ("a.csv", &[first]),
            ("message-id:<1@SHOP.test>", &[first]),
            ("tag:\"order 17\"", &[first]),
            ("is:tagged", &[first]),
            ("has:attachment", &[first]),
            ("!has:inline", &[second]),
            ("is:unread to:bob", &[second]),
            ("is:read", &[]),
            ("larger:0.5kb", &[first]),
            ("smaller:500", &[second]),
            ("after:2020-01-01", &[second, first]),
            ("before:2020/01/01", &[]),
            ("before:\"2120-01-01 12:00\"", &[second, first]),
            ("after:2120-01-01T12:00:00+01:00", &[]),
        ] {
            let encoded = form_urlencoded::Serializer::new(String::new())
                .append_pair("query", query)
                .finish();
            assert_eq!(app.subjects(&format!("search?{encoded}")).await, found, "{query}");
        }
        for (query, why) in [
            ("", "no search query"),
            ("query=%20%22%22", "no search query"),
            ("query=after:soon", "is no date"),
            ("query=after:2026-01-01&tz=America/Chicago", "time zone"),
            ("query=larger:much", "no size"),
        ] {
            for method in ["GET", "DELETE"] {
                let answer = app.call(Call::new(method, &format!("/api/v1/search?{query}"))).await;
                assert!(
                    answer.status == 400 && answer.text().contains(why),
                    "{query}: {answer:?}"
                );
            }
        }
        let answer = app.call(Call::new("DELETE", "/api/v1/search?query=to:bob")).await;
        assert_eq!(
            (answer.status, app.subjects("messages").await),
            (200, vec![first.to_owned()])
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mails_are_read_and_tagged() {
    with_defaults(async |app: &App| {
        for subject in ["one", "two"] {
            app.call(send(json!({"Subject": subject, "Tags": ["new"]}))).await;
        }
        let two = app.mailpit("message/latest").await["ID"].clone();
        assert_eq!(
            app.subjects("search?query=is:read").await,
            ["two"],
            "a mail that was shown is read"
        );
        let list = app.mailpit("search?query=two").await;
        assert_eq!((&list["unread"], &list["messages_unread"]), (&json!(1), &json!(0)));
        app.change("PUT", "messages", json!({"Read": true})).await;
        assert_eq!(app.mailpit("messages").await["unread"], 0);
        app.change("PUT", "messages", json!({"Search": "subject:one"})).await;
        assert_eq!(app.subjects("search?query=is:unread").await, ["one"]);
        app.change("PUT", "messages", json!({"IDs": [two], "Read": false}))
            .await;
        assert_eq!(app.mailpit("messages").await["unread"], 2);

        app.change("PUT", "tags", json!({"IDs": [two], "Tags": ["b/c", "B c", "a"]}))
            .await;
        assert_eq!(app.mailpit("tags").await, json!(["a", "b c", "new"]));
        app.change("PUT", "tags/b%20c", json!({"Name": "d"})).await;
        assert_eq!(app.subjects("search?query=tag:D").await, ["two"]);
        let taken = app
            .call(Call::new("PUT", "/api/v1/tags/d").json(&json!({"Name": "a"})))
            .await;
        assert_eq!((taken.status, taken.text().as_str()), (400, "tag already exists: a"));
        assert_eq!(app.call(Call::new("DELETE", "/api/v1/tags/new")).await.text(), "ok");
        assert_eq!(app.mailpit("info").await["Tags"], json!({"a": 1, "d": 1}));
        app.admin(Call::post("/_reset")).await;
        app.call(send(json!({"Subject": "three"}))).await;
        assert_eq!(app.subjects("search?query=is:unread").await, ["three"]);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_mail_by_api_counts_and_its_answer_can_be_lost() {
    with_defaults(async |app: &App| {
        app.fault(json!({"provider": "mailpit", "mode": "drop-after-commit", "on": 1})).await;
        let mail = json!({
            "Subject": "Receipt", "Text": "t", "HTML": "<p>h</p>", "Bcc": ["x@example.com"], "Headers": {"X-Order": "17"},
            "Attachments": [{"Content": "data:text/plain;base64,YSxi", "FileName": "ä \"b\".csv"}],
        });
        let mut conn = app.connect().await;
        conn.send(&send(mail.clone()).bytes()).await;
        assert!(conn.rest().await.0.is_empty());
        let answer = app.call(send(mail).header("authorization", "Basic YW5uOng=")).await;
        let counts = app.counts("mailpit").await;
        assert_eq!((counts.accepted, counts.withheld, counts.duplicates), (2, 1, 1));
        assert_eq!((app.effects("message"), app.effects("recipient")), (2, 4));
        let shown = app.mailpit(&format!("message/{}", answer.json()["ID"].as_str().unwrap())).await;
        assert_eq!((&shown["Text"], &shown["HTML"], &shown["Username"]), (&json!("t"), &json!("<p>h</p>"), &json!("ann")));
        let file = &shown["Attachments"][0];
        assert_eq!((&file["FileName"], &file["Size"]), (&json!("ä \"b\".csv"), &json!(3)));
        assert_eq!(app.mailpit("message/latest/headers").await["X-Order"], json!(["17"]));
        for (fields, why) in [
            (json!({"To": []}), "no recipients"),
            (json!({"To": [{"Email": "a@b, c@d"}]}), "invalid To address: a@b, c@d"),
            (json!({"Headers": {"subject": "x"}}), "cannot overwrite header"),
            (json!({"Headers": {"a b": "x"}}), "invalid header name"),
            (json!({"Attachments": [{"Content": "?"}]}), "error decoding base64"),
            (json!({"From": {}}), "missing field `Email`"),
        ] {
            let answer = app.call(send(fields)).await;
            let error = answer.json()["Error"].as_str().unwrap().to_owned();
            assert!(answer.status == 400 && error.contains(why), "{why}: {error}");
        }
        assert_eq!((app.counts("mailpit").await.refused, app.effects("message")), (6, 2));
        assert_eq!(app.call(Call::get("/api/v1/send")).await.status, 405);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_names_its_scope_and_is_neither_counted_nor_hit_by_a_rule() {
    with(
        |b| b.admin(Some("t0k"), &[]),
        async |app: &App| {
            let as_user = |call: Call, user_and_password: &str| {
                use base64::Engine as _;
                let login = base64::engine::general_purpose::STANDARD.encode(user_and_password);
                call.header("authorization", &format!("Basic {login}"))
            };
            let rule = Call::post("/_faults").json(&json!({"mode": "drop-after-commit"}));
            let mut alice = send(json!({"Subject": "for alice"}));
            alice.path.insert_str(0, "/~alice");
            assert_eq!(app.call(alice).await.status, 200, "providers need no token");
            app.admin(as_user(rule, "x:t0k")).await;
            let list = || Call::get("/api/v1/messages");
            let count = |answer: Answer| answer.json()["messages_count"].clone();
            assert_eq!(count(app.call(as_user(list(), "ann:t0k")).await), 0);
            assert_eq!(count(app.call(as_user(list(), "~alice:t0k")).await), 1);
            assert_eq!(count(app.call(as_user(list().in_scope("alice"), "ann:t0k")).await), 1);
            assert_eq!(
                count(app.call(as_user(Call::get("/~alice/api/v1/messages"), "ann:t0k")).await),
                1
            );
            assert_eq!(app.call(list()).await.status, 401);
            for path in ["/livez", "/readyz"] {
                assert_eq!(app.call(Call::get(path)).await.status, 200, "{path}");
            }
            for (method, path, status, text) in [
                ("GET", "/api/v1/chaos", 400, "Chaos is not enabled"),
                ("PUT", "/api/v1/chaos", 400, "POST /_faults"),
                ("GET", "/api/v1/message/latest/sa-check", 400, "checks no mails"),
                ("POST", "/api/v1/message/latest/release", 400, "no mail leaves ackdrop"),
                ("GET", "/api/v1/message/latest", 404, "Message not found"),
                ("GET", "/api/v1/nothing", 404, "/api/v1/nothing"),
            ] {
                let answer = app.call(as_user(Call::new(method, path), "ann:t0k")).await;
                assert!(
                    answer.status == status && answer.text().contains(text),
                    "{path}: {answer:?}"
                );
            }
            let chaos = app.call(as_user(Call::get("/api/v1/chaos"), "ann:t0k")).await.text();
            let (_, rule) = chaos.split_once("POST /_faults ").unwrap();
            app.admin(as_user(Call::post("/_faults").body(rule), "ann:t0k")).await;
            let stats = app.suite.stats();
            assert_eq!(
                (stats.total.received, stats.unmatched),
                (1, 1),
                "only the mail and the wrong path count"
            );
        },
    )
    .await;
}
