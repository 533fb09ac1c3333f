//! `ackdrop stripe trigger`: what it says about each delivery.

use std::net::TcpListener;

use serde_json::Value;
use socket2::{Domain, Socket, Type};

use super::Served;

/// Triggers one event and returns its deliveries. The time is only there to end a test that hangs.
fn deliveries(served: &Served, wait: &str) -> Vec<Value> {
    let (code, out, err) = served.ask(&["stripe", "trigger", "customer.created", "--json", "--wait", wait]);
    assert_eq!(code, 0, "{err}");
    let result: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(result["events"][0]["endpoints"], 1);
    result["deliveries"].as_array().unwrap().clone()
}

#[test]
fn a_refused_connection_is_shown_for_each_copy() {
    // The port is taken, and nothing listens on it.
    let closed = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    let address: std::net::SocketAddr = "127.0.0.1:0".parse().unwrap();
    closed.bind(&address.into()).unwrap();
    let url = format!("http://{}/", closed.local_addr().unwrap().as_socket().unwrap());
    let served = Served::start(&["--stripe-webhook", &url], &[]);
    let (code, out, err) = served.ask(&["stripe", "trigger", "--copies", "invoice.paid", "--wait", "60s"]);
    assert_eq!(code, 0, "{err}");
    let row = out.lines().find(|line| line.starts_with("invoice.paid")).unwrap();
    assert!(row.contains(&url), "{out}");
    // macOS lets a connection to such a port time out.
    assert!(
        cfg!(not(target_os = "linux")) || row.ends_with("connection refused (2 times)"),
        "{out}"
    );
}

#[test]
fn each_result_of_a_delivery_has_its_words() {
    let application = Served::start(&[], &[]);
    let url = format!("{}/hooks/shop", application.url("http"));
    let served = Served::start(&["--stripe-webhook", &url], &[]);
    for (ruled, rule, result, text) in [
        (&served, "pass", "accepted", "accepted with 200"),
        (&application, "refuse; status=503", "rejected", "rejected with 503"),
        (&application, "drop-after-commit", "failed", "no response: "),
        (
            &served,
            "fail-before-commit; provider=stripe-webhooks",
            "dropped",
            "dropped by rule f",
        ),
        (
            &served,
            "drop-after-commit; provider=stripe-webhooks",
            "accepted",
            "accepted with 200, but rule f",
        ),
    ] {
        let (code, _, err) = ruled.ask(&["faults", "add", &format!("{rule}; on=1")]);
        assert_eq!(code, 0, "{err}");
        let [delivery] = &deliveries(&served, "60s")[..] else {
            panic!("{rule}: not one delivery")
        };
        assert_eq!(delivery["event_type"], "customer.created");
        assert_eq!(delivery["result"], result, "{delivery}");
        assert!(delivery["text"].as_str().unwrap().starts_with(text), "{delivery}");
        assert_eq!(ruled.ask(&["faults", "clear"]).0, 0);
    }
}

#[test]
fn the_wait_for_a_silent_handler_ends() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", silent.local_addr().unwrap());
    let served = Served::start(&["--stripe-webhook", &url], &[]);
    assert_eq!(deliveries(&served, "100ms")[0]["result"], "waiting");
}

#[test]
fn an_email_that_is_not_used_is_a_warning() {
    let served = Served::start(&[], &[]);
    let trigger = |email| {
        served.ask(&[
            "stripe",
            "trigger",
            "invoice.paid",
            "--customer",
            "cus_1",
            "--email",
            email,
        ])
    };
    assert!(!trigger("ann@example.com").2.contains("`email`"));
    let (code, _, err) = trigger("bob@example.com");
    assert!(code == 0 && err.contains("`email` is not used"), "{err}");
}

#[test]
fn triggers_are_refused_when_their_deliveries_fill_the_memory() {
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/", silent.local_addr().unwrap());
    let served = Served::start(&["--memory", "64MiB", "--log", "off", "--stripe-webhook", &url], &[]);
    let trigger = || served.ask(&["stripe", "trigger", "invoice.paid", "--copies", "100", "--wait", "0s"]);
    let refusal = (0..300).map(|_| trigger()).find(|(code, ..)| *code != 0);
    let (code, _, err) = refusal.expect("a trigger is refused");
    assert!(code == 1 && err.contains("--memory"), "{err}");
    let stats: Value = serde_json::from_str(&served.ask(&["stats", "--json"]).1).unwrap();
    let memory = |name: &str| stats["memory"][name].as_u64().unwrap();
    assert!(
        memory("used") < memory("limit") + (1 << 20) && memory("refused") == 1,
        "{}",
        stats["memory"]
    );
    assert_eq!((served.ask(&["reset"]).0, trigger().0), (0, 0));
}
