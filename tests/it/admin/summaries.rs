//! What a drill needs of the admin API: summaries of requests, releases with a fault, and searches that lag.

use serde_json::{Value, json};

use crate::support::{App, Call, Leave, with_defaults};

#[tokio::test]
async fn a_summary_says_what_a_request_created_changed_or_left_unchanged() {
    with_defaults(async |app: &App| {
        let mut stream = app.connect().await;
        stream.send(&Call::get("/_events/stream?summary=true").bytes()).await;
        stream.answer_head().await;
        let customer = app.admin(Call::stripe("/v1/customers", "email=a@example.com")).await;
        let path = format!("/v1/customers/{}", customer["id"].as_str().unwrap());
        let email = json!({"from": "a@example.com", "to": ["b@example.com", "c@EXAMPLE.com"], "subject": "Receipt", "text": "x"});
        for call in [
            Call::stripe(&path, "name=Ann"),
            Call::stripe(&path, "name=Ann"),
            Call::stripe("/v1/charges", "amount=500&currency=usd&source=tok_visa").key("k"),
            Call::stripe("/v1/charges", "amount=600&currency=usd&source=tok_visa").key("k"),
            Call::post("/resend/emails").json(&email),
        ] {
            app.call(call).await;
        }
        let events = app.admin(Call::get("/_events?summary=true")).await;
        let summaries: Vec<_> = events["events"].as_array().unwrap().iter().map(|event| &event["summary"]).collect();
        let changes = |summary: &&Value| {
            let changes = summary["changes"].as_array().unwrap().iter();
            changes.map(|change| json!([change["action"], change["category"], change["title"]])).collect::<Value>()
        };
        let expected = json!([
            [["created", "record", null]],
            [["changed", "record", null]],
            [["unchanged", "record", null]],
            [["created", "money", "500"]],
            [],
            [["created", "message", "Receipt"], ["created", "message", "Receipt"]],
        ]);
        assert_eq!(summaries.iter().map(changes).collect::<Value>(), expected);
        assert_eq!(summaries[3]["key_place"], "the Idempotency-Key header");
        assert_eq!(summaries[3]["key_header"], "Idempotency-Key");
        assert_eq!(summaries[4]["key_mismatch"], true);
        assert_eq!(summaries[5]["changes"][1]["target"], "c@example.com");
        assert!(app.admin(Call::get("/_events")).await["events"][0].get("summary").is_none());
    })
    .await;
}

#[tokio::test]
async fn a_hold_ends_in_an_error_or_a_rejection() {
    with_defaults(async |app: &App| {
        for (mode, then, status, charges) in [
            ("hold-before-commit", "refuse", 429, 0),
            ("hold-before-commit", "error", 503, 0),
            ("hold-after-commit", "error", 504, 1),
        ] {
            app.fault(json!({"mode": mode, "on": 1})).await;
            let mut conn = app.connect().await;
            conn.send(&Call::charge().key("k").bytes()).await;
            let hold = app.until_held(1).await.remove(0);
            assert_eq!(
                app.release(&hold, json!({"then": then, "status": 200})).await.status,
                400
            );
            assert_eq!(
                app.release(&hold, json!({"then": then, "status": status})).await.status,
                200
            );
            assert_eq!((conn.answer().await.status, app.effects("charge")), (status, charges));
        }
    })
    .await;
}

#[tokio::test]
async fn a_hold_that_outlasts_its_client_commits_late() {
    with_defaults(async |app: &App| {
        app.fault(json!({"mode": "hold-before-commit", "on": 1})).await;
        let mut conn = app.connect().await;
        conn.send(&Call::charge().key("k").bytes()).await;
        app.release(&app.until_held(1).await[0], json!({"then": "outlast"}))
            .await;
        let until_held = async |id: &str| {
            while app.held(None) != [id] {
                tokio::task::yield_now().await;
            }
        };
        crate::support::within("the second hold", until_held("h2")).await;
        conn.leave(Leave::Fin).await;
        crate::support::within("the third hold", until_held("h3")).await;
        assert_eq!(
            (app.call(Call::charge().key("k")).await.status, app.effects("charge")),
            (409, 0)
        );
        app.release("h3", json!({})).await;
        app.until("the late commit", |app| app.effects("charge") == 1).await;
    })
    .await;
}

#[tokio::test]
async fn a_hidden_object_is_listed_but_not_found_until_the_lag_has_passed() {
    with_defaults(async |app: &App| {
        let customer = app.admin(Call::stripe("/v1/customers", "name=Ann")).await;
        app.admin(Call::post("/_search_lag").json(&json!({"ids": [customer["id"]], "lag": "1m"})))
            .await;
        let count = async |path: &str| {
            let found = app
                .admin(Call::get(path).header("authorization", "Bearer sk_test_1"))
                .await;
            found["data"].as_array().unwrap().len()
        };
        let search = "/v1/customers/search?query=name%3A%27Ann%27";
        assert_eq!((count("/v1/customers").await, count(search).await), (1, 0));
        app.admin(Call::post("/_clock").json(&json!({"advance": "61s"}))).await;
        assert_eq!(count(search).await, 1);
    })
    .await;
}
