//! Who may change anything.

use serde_json::json;

use crate::support::{Answer, App, Call, Conn, mail_text, with, with_defaults};

/// Makes a call whose Host is what a test says, and not the harness's.
async fn call_as(app: &App, head: &str) -> Answer {
    let mut conn: Conn = app.connect().await;
    conn.send(format!("{head}\r\ncontent-length: 0\r\n\r\n").as_bytes())
        .await;
    conn.answer().await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_foreign_page_changes_nothing_and_a_rebound_name_reads_only_counts() {
    with(
        |b| b.admin(None, &["mock.example.com".to_owned()]),
        async |app: &App| {
            app.call(Call::order("a")).await;
            for (head, status) in [
                ("POST /_reset HTTP/1.1\r\nhost: evil.example", 421),
                ("POST /~alice/_reset HTTP/1.1\r\nhost: evil.example", 421),
                (
                    "POST /_reset HTTP/1.1\r\nhost: localhost\r\norigin: http://evil.example",
                    403,
                ),
                (
                    "DELETE /_faults HTTP/1.1\r\nhost: localhost\r\nsec-fetch-site: cross-site",
                    403,
                ),
                (
                    "PUT /_hooks/t HTTP/1.1\r\nhost: localhost\r\nsec-fetch-site: same-site",
                    403,
                ),
                ("GET /_mail HTTP/1.1\r\nhost: evil.example", 421),
                ("GET /~alice/_events HTTP/1.1\r\nhost: evil.example:8080", 421),
                ("GET /_hooks HTTP/1.1\r\nhost: ackdrop.default.svc", 421),
                ("GET /api/v1/messages HTTP/1.1\r\nhost: ackdrop.default.svc", 421),
                ("GET /_faults HTTP/1.1\r\nhost: ackdrop.default.svc", 421),
                ("POST /_clock HTTP/1.1\r\nhost: ackdrop.default.svc", 421),
                ("GET /_stats HTTP/1.1\r\nhost: ackdrop.default.svc:8080", 200),
                ("GET /~alice/_stats HTTP/1.1\r\nhost: ackdrop.default.svc", 200),
                ("GET /metrics HTTP/1.1\r\nhost: ackdrop.default.svc", 200),
                ("GET /_health HTTP/1.1\r\nhost: evil.example", 200),
                ("GET /_ready HTTP/1.1\r\nhost: lb.example.com", 200),
                ("GET /_ca.pem HTTP/1.1\r\nhost: lb.example.com", 200),
                ("GET /_mail HTTP/1.1\r\nhost: ackdrop:8080", 200),
                ("GET /_mail HTTP/1.1\r\nhost: nas.lan", 200),
                (
                    "POST /orders HTTP/1.1\r\nhost: api.example.com\r\norigin: http://shop.example",
                    400,
                ),
            ] {
                let answer = call_as(app, head).await;
                assert_eq!(answer.status, status, "{head}: {}", answer.text());
            }
            app.call(Call::get("/nothing?text=private")).await;
            for (host, is_shown) in [("localhost", true), ("mock.example.com", true), ("evil.example", false)] {
                let stats = call_as(app, &format!("GET /_stats HTTP/1.1\r\nhost: {host}")).await;
                assert_eq!(
                    (stats.text().contains("private"), &stats.json()["unmatched"]),
                    (is_shown, &1.into()),
                    "{host}"
                );
            }
            let metrics = call_as(app, "GET /metrics HTTP/1.1\r\nhost: evil.example").await;
            assert!(!metrics.text().contains("private"));
            assert_eq!(app.effects("order"), 1, "nothing was reset");
            let named = call_as(app, "POST /_reset HTTP/1.1\r\nhost: Mock.Example.Com:8080").await;
            assert_eq!((named.status, app.effects("order")), (200, 0));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_browser_takes_what_came_in_for_nothing_else_than_it_is_said_to_be() {
    with_defaults(async |app: &App| {
        app.mailer().await.post("a@b.test", &mail_text("s", "<script>")).await;
        let id = app.mails("").await[0]["id"].as_str().unwrap().to_owned();
        for path in [
            format!("/_mail/{id}/raw"),
            format!("/_mail/{id}"),
            "/_hooks/t".to_owned(),
            "/_page/main.js".to_owned(),
            "/nothing".to_owned(),
        ] {
            let answer = app.call(Call::get(&path)).await;
            assert_eq!(answer.header("x-content-type-options"), Some("nosniff"), "{path}");
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_token_guards_all_but_health() {
    with(
        |b| b.admin(Some("t0k"), &[]),
        async |app: &App| {
            for path in [
                "/_stats",
                "/metrics",
                "/_events",
                "/_faults",
                "/_mail",
                "/_hooks",
                "/_addresses",
                "/_nothing",
            ] {
                let answer = app.call(Call::get(path)).await;
                assert_eq!(
                    (answer.status, answer.header("www-authenticate")),
                    (401, Some("Bearer")),
                    "{path}"
                );
                assert!(answer.text().contains("--admin-token") && !answer.text().contains("t0k"));
            }
            for open in ["/_health", "/_ready", "/_ca.pem"] {
                assert_eq!(app.call(Call::get(open)).await.status, 200, "{open}");
            }
            let reset = |token: &str| Call::post("/_reset").header("authorization", token);
            assert_eq!(app.call(reset("Bearer wrong")).await.status, 401);
            assert_eq!(app.call(reset("Bearer t0k")).await.status, 200);
            assert_eq!(app.call(Call::order("a")).await.status, 201, "providers ask for none");
            let stats = app
                .admin(Call::get("/_stats").header("authorization", "Bearer t0k"))
                .await;
            assert_eq!(stats["effects"], json!({"order": 1}));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_token_an_exposed_server_numbers_runs_and_starts_no_drill() {
    use ackdrop::suite::{ListenAddress, ListenerKind};
    for (addr, token, needs_token) in [
        ("0.0.0.0:0", None, true),
        ("0.0.0.0:0", Some("t0k"), false),
        ("127.0.0.1:0", None, false),
    ] {
        let listen = ListenAddress::parse(addr).unwrap();
        with(
            |b| b.listen(ListenerKind::Http, listen).admin(token, &[]),
            async |app: &App| {
                let call = async |call: Call| app.call(call.header("authorization", "Bearer t0k")).await;
                assert_eq!(call(Call::post("/_drills/runs")).await.status, 201);
                assert_eq!(call(Call::get("/_drills")).await.json()["needs_token"], needs_token);
                // The empty body is rejected only behind the guard.
                assert_eq!(
                    call(Call::post("/_drills")).await.status,
                    if needs_token { 401 } else { 400 }
                );
            },
        )
        .await;
    }
}
