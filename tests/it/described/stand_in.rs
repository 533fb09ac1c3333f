//! `--stand-in`: every other host is played, and its writes are counted.

use serde_json::json;

use crate::support::{App, Call, with};

fn page(title: &str) -> Call {
    Call::post("http://api.example.com/v1/pages").json(&json!({"title": title}))
}

#[tokio::test(flavor = "multi_thread")]
async fn any_host_is_played_and_each_write_counts_under_its_name() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            let tunnel = Call::new("CONNECT", "api.example.com:443");
            let mut conn = app.connect().await;
            conn.send(&tunnel.bytes()).await;
            assert_eq!(conn.answer_head().await.status, 200);
            let mut conn = conn.secure(app.suite.ca_pem(), "api.example.com").await;
            conn.send(&Call::post("/v1/pages").json(&json!({"title": "a"})).bytes())
                .await;
            let answer = conn.answer().await;
            assert_eq!((answer.status, answer.json()), (200, json!({})));
            assert_eq!(answer.header("content-type"), Some("application/json"));
            assert_eq!(
                app.call(Call::get("http://api.example.com/v1/pages/1")).await.status,
                200
            );
            // The same page again, and another one.
            app.call(page("a")).await;
            app.call(page("b")).await;
            let counts = app.counts("api-example-com").await;
            assert_eq!((counts.accepted, counts.read, counts.duplicates), (3, 1, 1));
            assert_eq!(app.effects("request"), 3);
            assert!(app.suite.stats().refused_hosts.is_empty());
            // It has a name that no provider of the suite has.
            app.call(Call::post("http://orders/").json(&json!({}))).await;
            assert_eq!((app.now("orders").received, app.now("orders-host").accepted), (0, 1));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_changes_nothing_is_a_look_up() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            let token = Call::post("http://oauth2.test/token").form("grant_type=refresh_token&refresh_token=x");
            let token = app.call(token).await.json();
            assert_eq!(token["token_type"], "Bearer");
            let graphql = |query: &str| Call::post("http://graph.test/graphql").json(&json!({"query": query}));
            app.call(graphql("query { me { id } }")).await;
            app.call(graphql("mutation { make { id } }")).await;
            let counts = [app.counts("oauth2-test").await, app.counts("graph-test").await];
            assert_eq!(counts.map(|c| (c.accepted, c.read)), [(0, 1), (1, 1)]);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn only_the_reads_that_clients_need_before_a_write_get_more_than_an_empty_object() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            for (url, wanted) in [
                ("http://jira.test/tracker/rest/api/2/issuetype", json!([])),
                ("http://jira.test/rest/api/2/issuetype/17", json!({})),
                ("http://api.medium.com/v1/me", json!({"data": {"id": "1"}})),
                ("http://api.example.com/v1/me", json!({})),
                ("http://api.example.com/?location", json!({})),
            ] {
                assert_eq!(app.call(Call::get(url)).await.json(), wanted, "{url}");
            }
            let created = Call::post("http://jira.test/rest/api/2/issuetype").json(&json!({}));
            assert_eq!(app.call(created).await.json(), json!({}));
            assert_eq!(app.effects("request"), 1);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_multipart_body_sent_again_is_a_duplicate_though_its_boundary_is_new() {
    let upload = |boundary: &str, text: &str| {
        let body =
            format!("--{boundary}\r\ncontent-disposition: form-data; name=text\r\n\r\n{text}\r\n--{boundary}--\r\n");
        let kind = format!("multipart/form-data; boundary=\"{boundary}\"");
        Call::post("http://files.test/")
            .header("content-type", &kind)
            .body(body)
    };
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            for (boundary, text) in [("one", "a"), ("two", "a"), ("three", "b")] {
                app.call(upload(boundary, text)).await;
            }
            let counts = app.counts("files-test").await;
            assert_eq!((counts.accepted, counts.duplicates), (3, 1));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_answer_and_an_expectation_name_a_host_before_its_first_request() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            app.fault(json!({"mode": "drop-after-commit", "provider": "api-example-com", "on": 1}))
                .await;
            let none = json!({"expect": "api-example-com.request == 0"});
            assert_eq!(app.call(Call::post("/_expect").json(&none)).await.status, 200);
            let mut conn = app.connect().await;
            conn.send(&page("a").bytes()).await;
            assert!(conn.rest().await.0.is_empty());
            app.call(page("a")).await;
            let counts = app.counts("api-example-com").await;
            assert_eq!((counts.accepted, counts.withheld, counts.duplicates), (2, 1, 1));
            let wrong = json!({"mode": "pass", "provider": "strype"});
            assert_eq!(app.call(Call::post("/_faults").json(&wrong)).await.status, 400);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn telemetry_and_the_clients_own_machine_are_refused() {
    with(
        |b| b.stand_in(true),
        async |app: &App| {
            for host in [
                "telemetry.n8n.io",
                "ph.n8n.io",
                "api.n8n.io",
                "localhost:9",
                "127.0.0.1:9",
                "[::1]:9",
            ] {
                let answer = app.call(Call::get(&format!("http://{host}/"))).await;
                assert_eq!(answer.status, 403, "{host}");
            }
            let own = format!("http://{}/_health", app.http());
            assert_eq!(app.call(Call::get(&own)).await.json()["status"], "ok");
            // What the suite plays itself stays as it is.
            assert_eq!(app.call(Call::get("http://api.stripe.com/v1/x")).await.status, 401);
        },
    )
    .await;
}
