//! `GET /_events`: whole entries, filtered, page by page.

use serde_json::{Value, json};

use crate::support::{App, Call, mail_text, with_defaults};

async fn events(app: &App, query: &str) -> Vec<Value> {
    let list = app.admin(Call::get(&format!("/_events{query}"))).await;
    list["events"].as_array().unwrap().clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_entry_tells_all_there_is_to_know() {
    with_defaults(async |app: &App| {
        let rule = app.fault(json!({"mode": "error-after-commit", "status": 504})).await;
        let call = Call::order("order-17").key("k-1").header("x-ackdrop-scope", "alice");
        app.call(call).await;
        let entry = events(app, "").await.remove(0);
        for (field, value) in [
            ("generation", json!(1)),
            ("scope", json!("alice")),
            ("provider", json!("orders")),
            ("operation", json!("orders.create")),
            ("line", json!("POST /orders")),
            ("key", json!("k-1")),
            ("outcome", json!("accepted")),
            ("fate", json!("withheld")),
            ("duplicate", json!(null)),
            (
                "fault",
                json!({"rule": rule, "mode": "error-after-commit", "how": "status"}),
            ),
        ] {
            assert_eq!(entry[field], value, "{field}");
        }
        assert_eq!(entry["correlation"]["parameters"].as_str().unwrap().len(), 32);
        let effect = &entry["effects"][0];
        assert_eq!((&effect["kind"], &effect["count"]), (&json!("order"), &json!(1)));
        assert!(effect["id"].as_str().unwrap().starts_with("ord_"), "{effect}");
        let times = ["arrived", "committed", "answering", "ended"].map(|name| entry[name].as_str().unwrap());
        assert!(times.is_sorted(), "{times:?}");
        assert!(entry["client"].as_str().unwrap().starts_with("127.0.0.1:"));
        assert!(entry["connection"].as_u64().unwrap() > 0 && entry["bytes"]["sent"].as_u64().unwrap() > 0);
        assert_eq!(entry["request"]["body"], r#"{"reference":"order-17"}"#);
        assert!(
            entry["request"]["headers"]
                .as_str()
                .unwrap()
                .contains("idempotency-key: k-1")
        );
        // What the provider did stands here, and not what the transport made of it.
        assert_eq!(entry["answer"]["status"], 201);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_filter_shows_its_own_and_nothing_else() {
    with_defaults(async |app: &App| {
        app.call(Call::order("a").key("k-1")).await;
        app.call(Call::order("a").header("x-ackdrop-scope", "alice")).await;
        app.call(Call::order("a")).await;
        app.call(Call::get("/orders/a")).await;
        app.call(Call::post("/hooks/t").fault("error-after-commit")).await;
        app.post("a@b.test", &mail_text("m-1", "x")).await;
        app.settled().await;
        for (query, expected) in [
            ("", 6),
            ("?scope=alice", 1),
            ("?scope=nobody", 0),
            ("?provider=orders", 4),
            ("?operation=orders.retrieve", 1),
            ("?outcome=refused", 1),
            ("?outcome=accepted", 4),
            ("?fate=withheld", 1),
            ("?key=k-1", 1),
            ("?provider=orders&outcome=accepted", 2),
            ("?provider=smtp&key=m-1", 1),
        ] {
            assert_eq!(events(app, query).await.len(), expected, "{query}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_follow_each_other_and_miss_nothing() {
    with_defaults(async |app: &App| {
        for n in 0..7 {
            app.order_of(n).await;
        }
        app.settled().await;
        let (mut since, mut seen) = (0, Vec::new());
        loop {
            let page = app.admin(Call::get(&format!("/_events?limit=3&since={since}"))).await;
            seen.extend(
                page["events"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .map(|e| e["id"].as_u64().unwrap()),
            );
            since = page["next"].as_u64().unwrap();
            if page["has_more"] == false {
                break;
            }
        }
        // In the order of their last change, which is not quite that of their arrival.
        seen.sort_unstable();
        assert_eq!(seen, [1, 2, 3, 4, 5, 6, 7]);
        let full = app.admin(Call::get("/_events?limit=7")).await;
        assert_eq!(
            (&full["has_more"], &full["next"]),
            (&json!(false), &json!(since)),
            "a page can be full and the last one"
        );
        let after = app.admin(Call::get(&format!("/_events?since={since}"))).await;
        assert_eq!(
            (&after["events"], &after["next"]),
            (&json!([]), &json!(since)),
            "a cursor at the end stays there"
        );
        let none = app.admin(Call::get("/_events?outcome=failed")).await;
        assert_eq!(
            (&none["events"], &none["next"]),
            (&json!([]), &json!(since)),
            "what a filter leaves out is not looked at twice"
        );
        app.order_of(8).await;
        assert_eq!(events(app, &format!("?since={since}")).await.len(), 1);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_newest_come_first_from_any_place_and_with_their_number() {
    with_defaults(async |app: &App| {
        for n in 0..5 {
            app.order_of(n).await;
        }
        app.settled().await;
        for (query, ids, total, has_more) in [
            ("", vec![5, 4, 3, 2, 1], 5, false),
            ("&limit=2", vec![5, 4], 5, true),
            ("&limit=2&skip=3", vec![2, 1], 5, false),
            ("&before=3", vec![2, 1], 2, false),
            ("&search=O.3", vec![4], 1, false),
            ("&skip=9", vec![], 5, false),
        ] {
            let page = app.admin(Call::get(&format!("/_events?order=newest{query}"))).await;
            let shown = page["events"]
                .as_array()
                .unwrap()
                .iter()
                .map(|e| e["id"].as_u64().unwrap());
            assert_eq!(shown.collect::<Vec<_>>(), ids, "{query}");
            assert_eq!(
                (&page["total"], &page["has_more"]),
                (&json!(total), &json!(has_more)),
                "{query}"
            );
        }
        for wrong in [
            "?skip=1",
            "?before=1",
            "?order=oldest",
            "?repeats=1",
            "?correlation=x",
            "/stream?order=newest",
        ] {
            assert_eq!(
                app.call(Call::get(&format!("/_events{wrong}"))).await.status,
                400,
                "{wrong}"
            );
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_repeat_leads_to_all_that_it_repeats() {
    with_defaults(async |app: &App| {
        for (id, text) in [("m-1", "x"), ("m-2", "x"), ("m-3", "y")] {
            app.post("a@b.test", &mail_text(id, text)).await;
        }
        app.settled().await;
        let repeats = events(app, "?repeats=true").await;
        assert_eq!((repeats.len(), &repeats[0]["key"]), (1, &json!("m-2")));
        assert_eq!(events(app, "?repeats=false").await.len(), 2);
        let by = repeats[0]["duplicate"].as_str().unwrap();
        let value = repeats[0]["correlation"][by].as_str().unwrap();
        let same = events(app, &format!("?correlation={value}&body_bytes=4")).await;
        assert_eq!(same.iter().map(|e| &e["key"]).collect::<Vec<_>>(), ["m-1", "m-2"]);
        assert_eq!(
            (
                &same[0]["request"]["body_cut"],
                same[0]["request"]["body"].as_str().unwrap().len()
            ),
            (&json!(true), 4)
        );
        let one = app.admin(Call::get("/_events/2")).await;
        assert_eq!(
            (&one["key"], &one["request"]["body_cut"]),
            (&json!("m-2"), &json!(false))
        );
        for missing in ["/_events/9", "/_events/x", "/_events/2?scope=alice"] {
            assert_eq!(app.call(Call::get(missing)).await.status, 404, "{missing}");
        }
    })
    .await;
}

impl App {
    async fn order_of(&self, n: usize) {
        assert_eq!(self.call(Call::order(&format!("o.{n}"))).await.status, 201);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_filter_that_cannot_match_is_refused_with_what_can() {
    with_defaults(async |app: &App| {
        for (query, words) in [
            (
                "?outcome=acepted",
                "accepted, replayed, refused, read, failed, incomplete, unknown",
            ),
            ("?fate=dropped", "answered, withheld, lost"),
            ("?scpe=alice", "unknown query parameter `scpe`; allowed are: scope"),
            (
                "?limit=many",
                "`limit` is `many`, and must be a whole number from 0 to 1000",
            ),
            ("?limit=1001", "from 0 to 1000"),
            ("?since=-1", "`since` is `-1`"),
            ("?scope=a%20b", "`a b` is no scope name"),
        ] {
            for path in ["/_events", "/_events/stream"] {
                let answer = app.call(Call::get(&format!("{path}{query}"))).await;
                if answer.status == 200 {
                    assert!(query.starts_with("?limit"), "{path}{query}");
                    continue;
                }
                assert_eq!(answer.status, 400, "{path}{query}");
                let said = answer.json()["error"]["message"].as_str().unwrap().to_owned();
                assert!(said.contains(words), "{query}: {said}");
            }
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_headers_are_cut_like_bodies_and_the_entry_says_so() {
    with_defaults(async |app: &App| {
        let long = "X-Long: of no use\r\n".repeat(10_000);
        app.post("a@b.test", &format!("{long}{}", mail_text("long", "x"))).await;
        app.post("a@b.test", &mail_text("short", "x")).await;
        app.settled().await;
        let shown = events(app, "").await;
        let [long, short] = [&shown[0]["request"], &shown[1]["request"]];
        assert_eq!(
            (&long["headers_cut"], &short["headers_cut"]),
            (&json!(true), &json!(false))
        );
        assert_eq!(long["headers"].as_str().unwrap().len(), 64 << 10);
        assert!(short["headers"].as_str().unwrap().contains("Subject: Receipt"));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn text_finds_subjects_recipients_and_amounts_but_no_secrets() {
    with_defaults(async |app: &App| {
        app.call(Call::charge()).await;
        let header = "To: ann@example.com\r\nSubject: =?utf-8?q?Rechnung_M=C3=A4rz?=";
        app.post("ann@example.com", &format!("{header}\r\n\r\nThanks\r\n"))
            .await;
        let with_secret = "Subject: Key sk_test_51abcdef\r\n\r\nThanks\r\n";
        app.post("bob@example.com", with_secret).await;
        app.settled().await;
        for (text, ids, total) in [
            ("Stripe+charge,+10.99+USD", vec![1], 1),
            ("%22rechnung+M%C3%84RZ%22+to+ann@", vec![2], 1),
            ("%22m%C3%A4rz+rechnung%22", vec![], 0),
            ("email", vec![3, 2], 2),
            ("email&skip=1", vec![2], 2),
            ("email&limit=1", vec![3], 2),
            ("email&provider=stripe", vec![], 0),
            ("51abcdef", vec![], 0),
            ("", vec![3, 2, 1], 3),
        ] {
            let query = format!("/_events?order=newest&text={text}");
            let page = app.admin(Call::get(&query)).await;
            let events = page["events"].as_array().unwrap();
            let shown: Vec<u64> = events.iter().map(|event| event["id"].as_u64().unwrap()).collect();
            assert_eq!((shown, &page["total"]), (ids, &json!(total)), "{text}");
        }
        for path in ["/_events?text=a", "/_events/stream?text=a"] {
            assert_eq!(app.call(Call::get(path)).await.status, 400, "{path}");
        }
    })
    .await;
}
