//! Pages in a browser may call the mocks from loopback and from allowed origins, and never the admin API.

use serde_json::json;

use crate::support::{App, Call, with, with_defaults};

const ALLOW_ORIGIN: &str = "access-control-allow-origin";

fn preflight(path: &str, origin: &str) -> Call {
    let call = Call::new("OPTIONS", path).header("origin", origin);
    call.header("access-control-request-method", "DELETE")
        .header("access-control-request-headers", "authorization,idempotency-key")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_preflight_from_loopback_is_granted_and_is_no_attempt() {
    with_defaults(async |app: &App| {
        app.fault(json!({"mode": "refuse", "status": 429, "on": 1})).await;
        for origin in [
            "http://localhost:3000",
            "https://127.0.0.1",
            "http://[::1]:5173",
            "http://app.localhost",
        ] {
            for path in [
                "/v1/customers",
                "/~alice/hooks/a",
                "/orders",
                "/slack/api/chat.postMessage",
            ] {
                let answer = app.call(preflight(path, origin)).await;
                assert_eq!((answer.status, answer.header(ALLOW_ORIGIN)), (204, Some(origin)));
                assert_eq!(answer.header("access-control-allow-methods"), Some("DELETE"));
                assert_eq!(
                    answer.header("access-control-allow-headers"),
                    Some("authorization,idempotency-key")
                );
            }
        }
        assert_eq!(app.suite.stats().total.received, 0);
        // The fault hits the call itself, and the page can read its error too.
        for status in [429, 200] {
            let answer = app.call(Call::charge().header("origin", "http://localhost:3000")).await;
            assert_eq!(
                (answer.status, answer.header(ALLOW_ORIGIN)),
                (status, Some("http://localhost:3000"))
            );
            assert!(
                answer
                    .header("access-control-expose-headers")
                    .unwrap()
                    .contains("request-id")
            );
        }
        assert_eq!(app.call(Call::new("OPTIONS", "/hooks/a")).await.status, 204);
        assert_eq!(
            app.counts("webhook").await.read,
            1,
            "without an origin it is an ordinary request"
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_origin_needs_the_flag() {
    with(
        |b| b.allow_origin("http://web:3000".parse().unwrap()),
        async |app: &App| {
            assert_eq!(app.call(preflight("/v1/charges", "http://web:3000")).await.status, 204);
            for origin in [
                "http://web:3001",
                "https://web:3000",
                "http://localhost.example.com",
                "null",
                "localhost",
            ] {
                let answer = app.call(preflight("/v1/charges", origin)).await;
                assert_eq!((answer.status, answer.header(ALLOW_ORIGIN)), (403, None), "{origin}");
                assert!(answer.text().contains(&format!("--allow-origin {origin}")));
                let answer = app.call(Call::post("/hooks/a").header("origin", origin)).await;
                assert_eq!((answer.status, answer.header(ALLOW_ORIGIN)), (200, None), "{origin}");
            }
            assert_eq!(app.suite.stats().total.received, 5);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_admin_api_is_closed_to_every_other_origin() {
    with(
        |b| b.allow_origin("*".parse().unwrap()),
        async |app: &App| {
            for origin in ["http://localhost:3000", "https://shop.example.com"] {
                assert_eq!(app.call(preflight("/v1/charges", origin)).await.status, 204);
                for path in ["/_stats", "/_reset", "/_mail", "/api/v1/messages"] {
                    for call in [preflight(path, origin), Call::get(path).header("origin", origin)] {
                        assert_eq!(app.call(call).await.header(ALLOW_ORIGIN), None, "{path}");
                    }
                }
                assert_eq!(
                    app.call(Call::post("/_reset").header("origin", origin)).await.status,
                    403
                );
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_file_may_answer_other_origins_itself() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let text = r#"
        name = "shop"
        [[routes]]
        request = "ANY /sales"
        operation = "sales.preflight"
        answer = { headers = { access-control-allow-origin = "*" } }
    "#;
    std::fs::write(file.path(), text).unwrap();
    with(
        |b| b.provider_file(file.path()),
        async |app: &App| {
            let answer = app.call(preflight("/shop/sales", "http://web:3000")).await;
            assert_eq!((answer.status, answer.header(ALLOW_ORIGIN)), (200, Some("*")));
        },
    )
    .await;
}
