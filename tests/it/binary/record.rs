//! `ackdrop record`: calls to a real service become a provider file.

use super::{Served, ackdrop, run};

/// Calls a service through the proxy, although its name means this machine.
const CALL: &str = r#"curl -sS --fail-with-body --noproxy '' -H 'authorization: Bearer sk_live_abcdef123456' "$@""#;

#[test]
fn what_a_service_answered_is_played_again_without_its_secrets() {
    if !crate::support::is_installed("curl") {
        return;
    }
    let service = Served::start(&["--log", "off"], &[]);
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let (ca, file) = (path("ca.pem"), path("recorded.toml"));
    std::fs::write(&ca, service.ask(&["ca"]).1).unwrap();
    let port = service.addr("https").port();
    let (host, url) = (format!("localhost:{port}"), format!("https://localhost:{port}/orders"));
    let order = r#"{"reference": "order-17", "items": [{"sku": "a"}], "password": "correct horse"}"#;
    let arguments = ["record", &host, "--upstream-ca", &ca, "--output", &file, "--"];
    let record = |call: &[&str]| run(ackdrop(&arguments).args(["sh", "-c", CALL, "sh"]).args(call));

    let (code, out, err) = record(&[
        "-d",
        order,
        &url,
        "--next",
        "-sS",
        "--noproxy",
        "",
        &format!("{url}/order-17"),
    ]);
    assert!(
        code == 0 && out.contains("Wrote ") && err.contains("real service"),
        "{out}{err}"
    );
    assert_eq!(
        service.ask(&["assert", "orders.order == 1"]).0,
        0,
        "the service was called"
    );
    let recorded = std::fs::read_to_string(&file).unwrap();
    for secret in ["sk_live", "correct horse"] {
        assert!(!recorded.contains(secret), "{recorded}");
    }

    let played = Served::start(&["--log", "off", "--provider", &file], &[]);
    let again = format!("{}/localhost/orders", played.url("http"));
    let (_, answer, _) = run(std::process::Command::new("curl").args([
        "-sS",
        "-d",
        r#"{"reference": "order-18"}"#,
        "-H",
        "content-type: application/json",
        &again,
    ]));
    let answer: serde_json::Value = serde_json::from_str(&answer).unwrap();
    assert_eq!(answer["reference"], "order-18", "{answer}");
    assert!(!recorded.contains(answer["created"].as_str().unwrap()), "{answer}");
    assert!(answer["id"].as_str().unwrap().starts_with("ord_"), "{answer}");
    assert_eq!(played.ask(&["assert", "localhost.order == 1"]).0, 0);

    let (code, _, err) = record(&["-d", order, &url]);
    assert!(code == 2 && err.contains("exists already"), "{err}");
}

#[test]
fn without_a_call_nothing_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("a.toml");
    let output = file.display().to_string();
    let (code, _, err) = run(&mut ackdrop(&[
        "record",
        "api.example.com",
        "--output",
        &output,
        "--",
        "true",
    ]));
    assert!(code == 2 && err.contains("made no call to api.example.com"), "{err}");
    assert!(!file.exists());
}
