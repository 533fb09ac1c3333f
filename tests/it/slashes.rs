//! A base URL that ends in `/` doubles a slash. Such a path is served, and matched by rules, like the clean one.

use serde_json::json;
use wiremock::ResponseTemplate;

use crate::relay::support::{spec, upstream};
use crate::support::{App, Call, with, with_defaults};

#[tokio::test(flavor = "multi_thread")]
async fn mocks_serve_it_wherever_the_base_url_ends() {
    with_defaults(async |app: &App| {
        let customer = |path| Call::stripe(path, "name=Ida").key("k");
        let first = app.call(customer("/~a/v1/customers")).await;
        for path in ["/~a//v1/customers", "//~a/v1//customers"] {
            assert_eq!(app.call(customer(path)).await.body, first.body, "{path}");
        }
        let message = json!({"channel": "c", "text": "t"});
        for path in [
            "/slack//api/chat.postMessage",
            "/slack/api//chat.postMessage",
            "//hooks/a",
            "/hooks//a",
        ] {
            app.call(Call::post(path).json(&message)).await;
        }
        let stats = app.admin(Call::get("//_stats")).await;
        assert_eq!(stats["effects"], json!({"customer": 1, "delivery": 2, "message": 2}));
        assert_eq!(
            (&stats["total"]["duplicates"], &stats["unmatched"]),
            (&json!(2), &json!(0))
        );
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_match_either_form_and_a_relay_forwards_the_path_as_it_was_sent() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            // A drill takes the path of its rules from the journal, which has it as it was sent.
            for pattern in ["/v1/customers", "//v1/customers", "/v1/*"] {
                let rule = app.fault(json!({"mode": "error-after-commit", "path": pattern})).await;
                let call = Call::stripe("//v1/customers", "");
                assert_eq!(app.call(call.clone()).await.status, 502, "{pattern}");
                assert_eq!(app.through("api", call).await.status, 502, "{pattern}");
                assert_eq!(app.call(Call::post("//hooks/a")).await.status, 200, "{pattern}");
                app.call(Call::new("DELETE", &format!("/_faults/{rule}"))).await;
            }
            assert_eq!(
                upstream.received_requests().await.unwrap()[0].url.path(),
                "//v1/customers"
            );
        },
    )
    .await;
}
