//! Pairs of HTTP requests, judged alike by the mocks, provider files, relays and deliveries.

use serde_json::json;
use wiremock::ResponseTemplate;

use super::{multipart, post};
use crate::relay::support::{spec, upstream};
use crate::support::{App, Call, gzip, with, with_defaults};

const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";

/// Lists pairs of requests to a path, each with what tells them apart and whether they are the same thing.
#[rustfmt::skip]
fn pairs(path: &str) -> Vec<(&'static str, bool, Call, Call)> {
    let json = |body: &str| post(path, JSON, body);
    let form = |body: &str| post(path, FORM, body);
    let query = |query: &str| post(&format!("{path}?{query}"), JSON, "{}");
    let field = |name: &str| format!("Content-Disposition: form-data; name=\"{name}\"");
    let parts = |kind: &str, boundary: &str, parts: &[(String, &[u8])]| {
        post(path, &format!("multipart/{kind}; boundary=\"{boundary}\""), multipart(boundary, parts))
    };
    let upload = |boundary, name: &str, content: &[u8]| {
        let file = format!("{}; filename=\"{name}\"", field("file"));
        parts("form-data", boundary, &[(field("a"), b"1"), (file, content)])
    };
    let related = |id: &str| {
        let root = format!("<doc href=\"cid:{id}\"/>");
        let file = format!("Content-Type: image/png\r\nContent-ID: <{id}>");
        parts("related", id, &[("Content-Type: application/xop+xml".to_owned(), root.as_bytes()), (file, b"png")])
    };
    let inline = |name: &str| parts("form-data", "b", &[(format!("{}; filename={name}", field("inline")), b"png")]);
    let media = |content: &[u8]| parts("related", "b", &[("Content-Type: text/csv".to_owned(), content)]);
    let compressed = post(path, JSON, gzip(br#"{"a":1}"#)).header("content-encoding", "gzip");
    vec![
        ("spacing and key order", true, json(r#"{"a":1,"b":[{"c":"ü","d":2.50}]}"#), json(r#"{ "b": [{"d": 2.5, "c": "\u00fc"}], "a": 1 }"#)),
        ("JSON that curl calls a form", true, form(r#"{"a":1,"b":2}"#), post(path, "text/plain;charset=UTF-8", r#"{"b": 2, "a": 1}"#)),
        ("a byte order mark", true, json("{}"), json("\u{feff}{}")),
        ("compression", true, json(r#"{"a": 1}"#), compressed),
        ("a date in a header", true, json("{}").header("date", "Mon, 1 Jun 2026 10:00:00 GMT"), json("{}")),
        ("field order and escapes", true, form("a=x+y&b=%c3%bc"), form("b=%C3%BC&a=x%20y")),
        ("JSON in a field", true, form("payload=%7B%22a%22:1,%22b%22:2%7D"), form("payload=%7B%22b%22:2,+%22a%22:1%7D")),
        ("query order", true, query("a=1&b=2"), query("b=2&a=%31")),
        ("a form in parts", true, form("b=2&a=1"), parts("form-data", "x", &[(field("a"), b"1"), (field("b"), b"2")])),
        ("the boundary", true, upload("one", "a.pdf", b"\0\xff two"), upload("two", "a.pdf", b"\0\xff two")),
        ("Content-IDs", true, related("id1"), related("id2")),
        ("the charset", true, post(path, "text/plain", "ü"), post(path, "text/plain; charset=ISO-8859-1", *b"\xfc")),
        ("the charset of XML", true, post(path, "application/xml", "<a>ü</a>"), post(path, "application/xml; charset=latin1", *b"<a>\xfc</a>")),
        ("the charset of a form", true, form("a=%C3%BC"), post(path, &format!("{FORM}; charset=ISO-8859-1"), "a=%FC")),
        ("a doubled slash", true, json("{}"), post(&path.replace('/', "//"), JSON, "{}")),
        ("the line ends of an upload", false, media(b"a\nb\n"), media(b"a\r\nb")),
        ("a text in brackets", false, form("a=[1.10]"), form("a=[1.1]")),
        ("digits past a float", false, json(r#"{"a":0.1}"#), json(r#"{"a":0.10000000000000000001}"#)),
        ("a long id", false, json(r#"{"id":18446744073709551616}"#), json(r#"{"id":18446744073709551617}"#)),
        ("a number and a string", false, json(r#"{"a":1}"#), json(r#"{"a":"1"}"#)),
        ("the order of a list", false, json("[1,2]"), json("[2,1]")),
        ("the order of a field's values", false, form("item=a&n=1&item=b&n=2"), form("item=a&n=2&item=b&n=1")),
        ("bytes that are not UTF-8", false, form("a=%A3"), form("a=%A5")),
        ("an escaped separator", false, form("a=1&b=2"), form("a=1%26b=2")),
        ("the query", false, query("a=1"), query("a=2")),
        ("a file's bytes", false, upload("one", "a.pdf", b"a\nb"), upload("one", "a.pdf", b"a\r\nb")),
        ("a file's name", false, upload("one", "a.pdf", b"a"), upload("one", "b.pdf", b"a")),
        ("an inline file's name", false, inline("a.png"), inline("b.png")),
        ("a file that has its boundary", false, upload("one", "a.txt", b"x one"), upload("two", "a.txt", b"x two")),
        ("spacing in text", false, post(path, "text/plain", "a b"), post(path, "text/plain", "a  b")),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn mocks_provider_files_and_relays_judge_each_pair_alike() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            for (relay, path) in [
                (None, "/hooks/a"),
                (None, "/slack/api/anything"),
                (None, "/google/anything"),
                (None, "/openai/v1/audio/speech"),
                (Some("api"), "/things"),
            ] {
                for (difference, is_same, first, second) in pairs(path) {
                    let is_repeat = app.is_repeat(relay, &first, &second).await;
                    assert_eq!(is_repeat, is_same, "{path}: {difference}");
                }
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_only_one_provider_knows() {
    let append = |range: &str, body: &str| {
        let path = format!("/google/v4/spreadsheets/s/values/{range}:append?valueInputOption=RAW");
        post(&path, JSON, body)
    };
    let payment = |key: &str, amount: u32| {
        let body =
            json!({"idempotency_key": key, "source_id": "card", "amount_money": {"amount": amount, "currency": "USD"}});
        post("/square/v2/payments", JSON, body.to_string())
    };
    let keyed = |path: &str, body: &str| post(path, JSON, body).key("order-17");
    #[rustfmt::skip]
    let pairs = [
        ("a row's place", true, append("Sheet1!A1", r#"{"values":[["a",1]]}"#), append("Sheet1!A7", r#"{"range": "Sheet1!A7", "values": [["a", 1]]}"#)),
        ("a row's table", false, append("Sheet1!A:B", r#"{"values":[["a"]]}"#), append("Sheet1!F:G", r#"{"values":[["a"]]}"#)),
        ("a row's long number", false, append("Sheet1", r#"{"values":[[18446744073709551616]]}"#), append("Sheet1", r#"{"values":[[18446744073709551617]]}"#)),
        ("a new key in the body", true, payment("try-1", 100), payment("try-2", 100)),
        ("the amount", false, payment("try-1", 100), payment("try-2", 101)),
        ("the body under one key", true, keyed("/slack/api/a", "[1]"), keyed("/slack/api/a", "[2]")),
        ("the endpoint of one key", false, keyed("/slack/api/a", "[1]"), keyed("/slack/api/b", "[1]")),
    ];
    with_defaults(async |app: &App| {
        for (difference, is_same, first, second) in pairs {
            assert_eq!(app.is_repeat(None, &first, &second).await, is_same, "{difference}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_enforced_key_replays_the_same_content_and_refuses_other_digits() {
    with_defaults(async |app: &App| {
        for (path, provider, fields) in [
            ("/orders", "orders", r#""reference":"r""#),
            (
                "/resend/emails",
                "resend",
                r#""from":"a@x","to":"b@x","subject":"s","text":"t""#,
            ),
        ] {
            for body in [
                format!(r#"{{{fields},"n":0.1}}"#),
                format!(r#"{{ "n": 0.10, {fields} }}"#),
                format!(r#"{{{fields},"n":0.10000000000000000001}}"#),
            ] {
                app.call(post(path, JSON, body).key("k")).await;
            }
            let counts = app.counts(provider).await;
            assert_eq!((counts.accepted, counts.replayed, counts.refused), (1, 1, 1), "{path}");
        }
        let order = |n: &str| post("/orders", JSON, format!(r#"{{"reference":"s","n":{n}}}"#)).key("l");
        app.call(order("1")).await;
        assert_eq!(app.call(order("1.0")).await.status, 422);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_relay_decodes_up_to_the_body_limit_and_compares_bytes_beyond_it() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    let limits = ackdrop::suite::ConnectionLimits {
        http_body: 3 << 20,
        ..Default::default()
    };
    let upload = |boundary: &str, size: usize, last: u8| {
        let file = [vec![b'x'; size], vec![last]].concat();
        let body = multipart(
            boundary,
            &[("Content-Disposition: form-data; name=a; filename=a", file)],
        );
        post("/files", &format!("multipart/form-data; boundary={boundary}"), body)
    };
    with(
        |b| b.limits(limits).relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            let (large, too_large) = (2 << 20, 4 << 20);
            for (size, (boundary, last), is_repeat) in [
                (large, ("two", b'a'), true),
                (large, ("one", b'a'), true),
                (large, ("one", b'b'), false),
                (too_large, ("two", b'a'), false),
                (too_large, ("one", b'a'), true),
                (too_large, ("one", b'b'), false),
            ] {
                let (first, second) = (upload("one", size, b'a'), upload(boundary, size, last));
                assert_eq!(
                    app.is_repeat(Some("api"), &first, &second).await,
                    is_repeat,
                    "{size} {boundary} {last}"
                );
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_delivery_is_compared_by_its_decoded_content() {
    let receiver = upstream(ResponseTemplate::new(200)).await;
    with_defaults(async |app: &App| {
        for (body, duplicates) in [
            (json!({"a": 1, "b": 2}), 0),
            (json!({"b": 2, "a": 1}), 1),
            (json!({"a": 2}), 1),
        ] {
            let delivery = json!({"url": receiver.uri(), "body": body});
            app.admin(Call::post("/_deliver").json(&delivery)).await;
            assert_eq!(app.duplicates(), duplicates, "{body}");
        }
    })
    .await;
}
