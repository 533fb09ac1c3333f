//! Providers that a file describes: those that are built in, and the user's own.

use std::time::Duration;

use ackdrop::Suite;
use serde_json::{Value, json};

use crate::support::{App, Call, with, with_defaults};

fn mail(key: &str, to: &str) -> Call {
    let mail = json!({"from": "a@example.com", "to": to, "subject": "s", "text": "t"});
    Call::post("http://api.resend.com/emails").key(key).json(&mail)
}

#[tokio::test(flavor = "multi_thread")]
async fn resends_key_sends_one_mail_a_day() {
    with_defaults(async |app: &App| {
        let first = app.call(mail("k", "b@example.com")).await;
        assert_eq!(first.status, 200, "{first:?}");
        let again = app.call(mail("k", "b@example.com")).await;
        assert_eq!((again.status, again.json()), (200, first.json()));
        let refused = |name: &str| (409, Value::from(name));
        let other = app.call(mail("k", "c@example.com")).await;
        assert_eq!(
            (other.status, other.json()["name"].clone()),
            refused("invalid_idempotent_request")
        );

        app.fault(json!({"provider": "resend", "mode": "hold-before-commit", "key": "held", "on": 1}))
            .await;
        let mut conn = app.connect().await;
        conn.send(&mail("held", "b@example.com").bytes()).await;
        let held = app.until_held(1).await;
        let busy = app.call(mail("held", "b@example.com")).await;
        assert_eq!(
            (busy.status, busy.json()["name"].clone()),
            refused("concurrent_idempotent_requests")
        );
        app.release(&held[0], json!({})).await;
        assert_eq!(conn.answer().await.status, 200);

        app.suite.advance(None, Duration::from_secs(24 * 3600)).unwrap();
        let later = app.call(mail("k", "b@example.com")).await;
        assert_ne!(later.json(), first.json());
        // Another key is another mail.
        app.call(mail("l", "b@example.com")).await;
        let counts = app.counts("resend").await;
        assert_eq!((counts.accepted, counts.replayed, counts.refused), (4, 1, 2));
        assert_eq!(app.effects("email"), 4);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn built_in_providers_answer_at_their_hosts_and_under_their_names() {
    let calls = [
        (
            "slack",
            "slack.com",
            "/api/chat.postMessage",
            json!({"channel": "C1", "text": "hi"}),
            "/message/text",
            json!("hi"),
        ),
        (
            "telegram",
            "api.telegram.org",
            "/bot1:a/sendMessage",
            json!({"chat_id": 7, "text": "hi"}),
            "/result/chat/id",
            json!(7),
        ),
        (
            "notion",
            "api.notion.com",
            "/v1/pages",
            json!({"parent": {"database_id": "d"}}),
            "/parent/database_id",
            json!("d"),
        ),
        (
            "airtable",
            "api.airtable.com",
            "/v0/app1/Table%201",
            json!({"records": [{"fields": {"a": 1}}, {"fields": {"a": 2}}]}),
            "/records/1/fields/a",
            json!(2),
        ),
        (
            "discord",
            "discord.com",
            "/api/webhooks/1/t",
            json!({"content": "hi"}),
            "/content",
            json!("hi"),
        ),
        (
            "resend",
            "api.resend.com",
            "/emails/batch",
            json!([{"from": "a", "to": "b", "subject": "s", "text": "t"}, {"from": "a", "to": "c", "subject": "s", "text": "t"}]),
            "/data/2",
            Value::Null,
        ),
    ];
    with_defaults(async |app: &App| {
        for (name, host, path, body, pointer, expected) in &calls {
            for url in [format!("http://{host}{path}"), format!("/{name}{path}")] {
                let answer = app.call(Call::post(&url).json(body)).await;
                assert_eq!(answer.status, 200, "{url} {answer:?}");
                let json = answer.json();
                assert_eq!(json.pointer(pointer).unwrap_or(&Value::Null), expected, "{url} {json}");
            }
            let counts = app.counts(name).await;
            assert_eq!((counts.accepted, counts.duplicates), (2, 1), "{name}");
        }
        let effects = ["message", "page", "record", "email"].map(|kind| app.effects(kind));
        assert_eq!(effects, [6, 2, 4, 4]);
        // What the file does not describe is played like any host.
        let test = app.call(Call::post("/slack/api/auth.test")).await.json();
        assert_eq!(test["ok"], json!(true));
        assert_eq!(
            app.call(Call::new("DELETE", "/notion/v1/views/1")).await.json(),
            json!({})
        );
        assert_eq!(
            (app.counts("slack").await.read, app.counts("notion").await.accepted),
            (1, 3)
        );
    })
    .await;
}

const OWN: &str = r#"
name = "shop"
hosts = ["api.shop.test"]
refusal = { status = 418, body = '{"no": {{ code }}}' }

[key]
body = "/key"
compare = "nothing"
replay = { status = 422, body = '{"error": "duplicate"}' }

[[routes]]
request = "POST /v1/sales/{shop}"
operation = "sales.create"
effect = "sale"
each = "/items"
id = "sale_{{ digits(4) }}"

[routes.answer]
status = 201
headers = { "X-Sale" = "{{ id }}" }
body = '{"id": {{ id }}, "shop": {{ path.shop }}, "items": {{ body.items | length }}, "currency": {{ query.currency }}}'
"#;

#[tokio::test(flavor = "multi_thread")]
async fn an_own_file_describes_a_provider() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.toml");
    std::fs::write(&file, OWN).unwrap();
    with(
        |b| b.provider_file(&file),
        async |app: &App| {
            let sale = |key: &str| {
                let sale = json!({"key": key, "items": ["a", "b", "c"]});
                Call::post("http://api.shop.test/v1/sales/north?currency=eur").json(&sale)
            };
            let answer = app.call(sale("k")).await;
            let id = answer.json()["id"].clone();
            assert_eq!((answer.status, answer.header("x-sale")), (201, id.as_str()));
            assert_eq!(
                answer.json(),
                json!({"id": id, "shop": "north", "items": 3, "currency": "eur"})
            );
            let again = app.call(sale("k")).await;
            assert_eq!((again.status, again.json()), (422, json!({"error": "duplicate"})));
            let refused = app.call(sale("l").fault("refuse; code=closed")).await;
            assert_eq!((refused.status, refused.json()), (418, json!({"no": "closed"})));
            // The template counts items, and there are none: no answer, and so no effect.
            let none = Call::post("/shop/v1/sales/north").json(&json!({"key": "m"}));
            let none = app.call(none).await;
            assert!(
                none.status == 500 && none.text().contains("cannot calculate length"),
                "{none:?}"
            );
            let counts = app.counts("shop").await;
            assert_eq!((counts.accepted, counts.replayed, counts.refused), (1, 1, 2));
            assert_eq!(app.effects("sale"), 3);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_file_is_an_error_with_line_and_reason() {
    let route = "name = 'a'\n[[routes]]\nrequest = 'GET /x/{a}'\noperation = 'x'\n";
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("wrong.toml");
    for (text, line, says) in [
        ("hosts = []".to_owned(), 1, "missing field `name`"),
        ("name = 'A b'".to_owned(), 1, "small letters"),
        (
            "name = 'a'\nhost = ['x']".to_owned(),
            2,
            "unknown field `host`, expected one of `name`, `hosts`",
        ),
        ("name = 'a'\nhosts = ['https://x']".to_owned(), 2, "without scheme"),
        (
            "name = 'a'\n[[routes]]\nrequest = '/x'".to_owned(),
            3,
            "such as GET /users/{id}",
        ),
        (format!("{route}answer = {{ status = 99 }}"), 5, "use 200 to 599"),
        (
            format!("{route}answer = {{ body = '{{{{ foo(1) }}}}' }}"),
            5,
            "foo is unknown",
        ),
        (
            format!("{route}[[routes]]\nrequest = 'GET /x/{{b}}'\noperation = 'y'"),
            6,
            "conflict",
        ),
        ("name = 'a'\n[key]\nlife = '24h'".to_owned(), 2, "either `header`"),
        (
            "name = 'a'\n[key]\nheader = 'k'\nlife = '1 day'".to_owned(),
            4,
            "like 30m or 24h",
        ),
        (
            "name = 'a'\n[key]\nheader = 'k'\nkeep = 'some'".to_owned(),
            4,
            "`successes`, `declines`, `all`",
        ),
        (
            format!("{route}required = ['body.']"),
            5,
            "`body.` is no expression: the template is wrong",
        ),
        (format!("{route}only_if = 'body.a | big'"), 5, "filter big is unknown"),
        (
            format!("{route}required = ['bdy.a']"),
            5,
            "`bdy` is unknown; there are body, query",
        ),
        (
            format!("{route}answer = {{ body = '{{{{ maid.id }}}}' }}"),
            5,
            "`maid` is unknown",
        ),
        (
            format!("{route}find = 'order'"),
            5,
            "no route has the effect `order`; there are: none",
        ),
        (
            format!("{route}effect = 'order'\nfind = 'order'"),
            3,
            "`find` needs the parameter {id}",
        ),
        (
            format!("{route}effect = 'email'\n[mail]\neffect = 'mail'\nfrom = 'body.from'\nto = 'body.to'"),
            7,
            "no route has the effect `mail`; there are: email",
        ),
        (
            "name = 'a'\n[mail]\neffect = 'mail'\nfrom = 'body.from'".to_owned(),
            2,
            "missing field `to`",
        ),
        ("name = 'stripe'".to_owned(), 0, "is taken by another provider"),
        ("name = 'hooks'".to_owned(), 0, "is taken by another provider"),
    ] {
        std::fs::write(&file, &text).unwrap();
        let started = Suite::builder().provider_file(&file).start().await;
        let error = started.expect_err(&text).to_string();
        let place = if line == 0 {
            String::new()
        } else {
            format!("wrong.toml: line {line}: ")
        };
        assert!(error.contains(&place) && error.contains(says), "{text}\n{error}");
    }
}

/// The page must be enough to write a file. So each example on it is used here.
#[tokio::test(flavor = "multi_thread")]
async fn the_examples_of_the_page_work() {
    let page = include_str!("../../../docs/provider-files.md");
    let mut examples = page.split("```toml\n").skip(1);
    let mut example = || examples.next().unwrap().split("```").next().unwrap();
    let [shop, route, errors, mail, key] = std::array::from_fn(|_| example());
    let all = format!(
        "name = 'all'\n{errors}{mail}{key}\n[[routes]]\nrequest = 'POST /mails'\noperation = 'mail'\neffect = 'email'\n\
         [[routes]]\nrequest = 'POST /sales'\noperation = 'sale'\neffect = 'sale'\n{route}"
    );
    let folder = tempfile::tempdir().unwrap();
    let files = [("shop.toml", shop), ("all.toml", &all)].map(|(name, text)| {
        let file = folder.path().join(name);
        std::fs::write(&file, text).unwrap();
        file
    });
    with(
        |b| files.iter().fold(b, |b, file| b.provider_file(file)),
        async |app: &App| {
            let sale = json!({"items": [{"number": 1}, {"number": 2}], "email": "b@example.com"});
            let made = app
                .call(Call::post("http://api.shop.example/v1/sales/north").json(&sale))
                .await;
            assert_eq!((made.status, &made.json()["items"]), (201, &json!(2)));
            let place = format!("/shop/v1/sales/north/{}", made.json()["id"].as_str().unwrap());
            assert_eq!(app.call(Call::get(&place)).await.json(), made.json());
            let sale = Call::post("/all/sales").json(&sale);
            assert_eq!(app.call(sale.clone().key("a")).await.status, 200);
            assert_eq!(app.call(sale.key("b")).await.json()["error"], "exists");
            let refused = app
                .call(Call::post("/shop/v1/sales/north").json(&json!({"items": ["a"]})))
                .await;
            assert_eq!(refused.json()["error"]["message"], "`email` is missing.");
            assert_eq!(app.effects("sale"), 3);
        },
    )
    .await;
}
