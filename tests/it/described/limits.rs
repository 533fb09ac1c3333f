//! What a request or a start gets when a template exceeds a limit. The limits themselves are tested in `mocks/described/sandbox`.

use ackdrop::mocks::described::Description;
use serde_json::json;

use crate::support::{App, Call, with};

const SHOP: &str = r#"
name = "shop"

[[routes]]
request = "POST /template"
operation = "sales.create"
effect = "sale"
answer = { body = '{{ ([1] * body.quantity) | length }}' }

[[routes]]
request = "POST /before-the-commit"
like = "sales.create"
only_if = "[1] * body.quantity"
answer = {}

[[routes]]
request = "POST /in-the-commit"
like = "sales.create"
reject = [{ when = "2 in [1] * body.quantity" }]
answer = {}
"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_exceeds_a_limit_gets_500_and_has_no_effect() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("shop.toml");
    std::fs::write(&file, SHOP).unwrap();
    let test = async |app: &App| {
        for path in ["/shop/template", "/shop/before-the-commit", "/shop/in-the-commit"] {
            let order = |quantity: u64| app.call(Call::post(path).json(&json!({"quantity": quantity})));
            let response = order(4_000_000_000).await;
            let message = response.json()["error"]["message"].to_string();
            assert_eq!(response.status, 500, "{path}");
            assert!(
                message.contains("body.quantity") && message.contains("64 MiB"),
                "{message}"
            );
            assert_eq!(order(10_000).await.status, 200, "{path}");
        }
        assert_eq!(app.effects("sale"), 3);
    };
    with(|builder| builder.provider_file(&file), test).await;
}

#[test]
fn a_file_that_exceeds_a_limit_without_a_request_is_rejected() {
    let includes = |name: &str| format!("{{% include \"{name}\" %}}").repeat(200);
    let fan_out = format!(
        "[templates]\na = ''\nb = '{}'\nc = '{}'\n",
        includes("a"),
        includes("b")
    );
    for (setting, expected) in [
        ("answer.body = '{{ [1] * 4000000000 }}'".to_owned(), "64 MiB"),
        ("when = '2 in [1] * 4000000000'".to_owned(), "64 MiB"),
        (format!("answer.body = '{}'\n{fan_out}", includes("c")), "10000 times"),
    ] {
        let text = format!("name = 'shop'\n[[routes]]\nrequest = 'GET /'\noperation = 'get.it'\n{setting}");
        let error = Description::parse(&text).unwrap_err().to_string();
        assert!(error.contains(expected) && error.contains("line 5"), "{error}");
    }
}
