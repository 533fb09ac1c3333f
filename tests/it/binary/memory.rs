//! The real peak of memory, as the kernel reports it.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use super::Served;

/// How far the peak may rise under `--memory 64MiB`, in MiB. The rest is for the program itself, which is far larger in a debug build.
const ALLOWED_RISE: u64 = 56;

const SLACK: &str = "POST /slack/api/chat.postMessage";
const JSON: &str = "application/json";

/// A suite with `--memory 64MiB`, and its peak before the test.
struct Measured {
    served: Served,
    idle: u64,
}

impl Measured {
    fn start() -> Self {
        // Otherwise the peak also has freed pages, more or fewer by the timing of the threads.
        let served = Served::start(&["--memory", "64MiB"], &[("MIMALLOC_PURGE_DELAY", "0")]);
        let mut measured = Self { served, idle: 0 };
        measured.send(SLACK, JSON, r#"{"channel": "c", "text": "t"}"#);
        measured.idle = measured.rise();
        measured
    }

    /// Returns by how many MiB the peak has risen.
    fn rise(&self) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.served.child.id())).unwrap();
        let peak = status
            .split_once("VmHWM:")
            .unwrap()
            .1
            .split_whitespace()
            .next()
            .unwrap();
        peak.parse::<u64>().unwrap() / 1024 - self.idle
    }

    /// Sends a request, and returns its status and the whole response.
    fn send(&self, line: &str, content_type: &str, body: &str) -> (u16, String) {
        let mut stream = TcpStream::connect(self.served.addr("http")).unwrap();
        let length = body.len();
        let head = format!(
            "{line} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\nauthorization: Bearer a\r\ncontent-type: {content_type}\r\ncontent-length: {length}\r\n\r\n"
        );
        // A request may be rejected before all of it is sent.
        drop(stream.write_all((head + body).as_bytes()));
        let mut response = String::new();
        drop(stream.read_to_string(&mut response));
        (
            response.get(9..12).map_or(0, |status| status.parse().unwrap()),
            response,
        )
    }
}

fn list(element: &str, length: usize) -> String {
    format!("[{}]", vec![element; length].join(","))
}

fn message(text: &str) -> String {
    format!(r#"{{"reference": "r", "channel": "c", "text": "t", "items": {text}}}"#)
}

#[test]
fn wide_json_is_rejected_before_it_is_parsed() {
    let suite = Measured::start();
    let body = message(&list(r#"{"a":1}"#, 600_000));
    for line in [SLACK, "POST /orders"] {
        let (status, response) = suite.send(line, JSON, &body);
        assert!(status == 413 && response.contains("--memory"), "{response}");
    }
    assert!(suite.rise() < 20, "{} MiB", suite.rise());
}

#[test]
fn the_widest_requests_that_are_accepted_stay_within_the_limit() {
    type Write = fn(usize) -> String;
    let cases: [(&str, &str, Write); 4] = [
        ("POST /hubspot/crm/v3/objects/contacts", JSON, |n| {
            format!(r#"{{"properties": {}}}"#, list(r#"{"a":{"a":1}}"#, n))
        }),
        ("POST /openai/v1/responses", JSON, |n| {
            format!(r#"{{"model": "m", "input": "a", "tools": {}}}"#, list("[[[[1]]]]", n))
        }),
        ("PUT /_objects/orders/orders/a", JSON, |n| {
            format!(r#"{{"x": {}}}"#, list("1", 4 * n))
        }),
        (SLACK, "application/x-www-form-urlencoded", |n| {
            (0..n).map(|n| format!("{n}.a.a=1&")).collect::<String>() + "channel=c&text=t"
        }),
    ];
    for (line, content_type, write) in cases {
        let suite = Measured::start();
        let (_, rejected) = suite.send(line, content_type, &write(40_000));
        let (_, estimate) = rejected.split_once("would take about ").unwrap();
        let estimate: usize = estimate.split_once(' ').unwrap().0.parse().unwrap();
        let (status, response) = suite.send(line, content_type, &write(40_000 * 39 / estimate));
        assert!(status < 300, "{line}: {response:.300}");
        assert!(suite.rise() < ALLOWED_RISE, "{line}: {} MiB", suite.rise());
    }
}

#[test]
fn the_longest_text_is_accepted_within_the_limit() {
    let text = "x".repeat(8_000_000);
    let email = format!(r#"{{"from": "a@x", "to": "b@x", "subject": "s", "html": "{text}"}}"#);
    let suite = Measured::start();
    assert_eq!(suite.send("POST /resend/emails", JSON, &email).0, 200);
    assert!(suite.rise() < ALLOWED_RISE, "{} MiB", suite.rise());
}

#[test]
fn large_requests_at_once_stay_within_the_limit_and_are_counted() {
    let suite = Measured::start();
    let body = message(&list(r#"{"a":1}"#, 10_000));
    let statuses = std::thread::scope(|threads| {
        let sending = [(); 12].map(|()| threads.spawn(|| suite.send(SLACK, JSON, &body).0));
        sending.map(|thread| thread.join().unwrap())
    });
    assert!(suite.rise() < ALLOWED_RISE, "{} MiB", suite.rise());
    let count = |wanted| statuses.iter().filter(|status| **status == wanted).count();
    let stats: serde_json::Value = serde_json::from_str(&suite.served.ask(&["stats", "--json"]).1).unwrap();
    assert!(count(200) > 0 && count(200) + count(503) == 12, "{statuses:?}");
    assert_eq!(
        (&stats["total"]["accepted"], &stats["total"]["refused"]),
        (&(1 + count(200)).into(), &count(503).into())
    );
}

#[test]
fn the_summary_of_a_wide_webhook_takes_little() {
    let suite = Measured::start();
    assert_eq!(suite.send("POST /hooks/a", JSON, &list("[[[[1]]]]", 50_000)).0, 200);
    let (_, summaries) = suite.send("GET /_events?summary=true&body_bytes=0", JSON, "");
    assert!(summaries.contains("\"199.0.0.0.0\""), "{summaries:.3000}");
    assert!(suite.rise() < 10, "{} MiB", suite.rise());
}

#[test]
fn the_log_warns_when_objects_take_80_percent_of_their_share() {
    let suite = Measured::start();
    // Each takes 1.4 MB of the 32 MiB.
    let file = format!(r#"{{"name": "a", "properties": {}}}"#, list("1", 20_000));
    for _ in 0..21 {
        assert_eq!(suite.send("POST /google/drive/v3/files", JSON, &file).0, 200);
    }
    let (_, log) = suite.served.terminate();
    assert!(log.contains("80 %") && !log.contains("--memory is full"), "{log}");
}
