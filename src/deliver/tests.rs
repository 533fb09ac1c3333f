//! Tests of the HTTP sender against receivers that send raw bytes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::{
    AllowedHosts, DeliveryAttempt, DeliveryReport, DeliverySource, DeliveryTarget, HttpSender, MAX_ANSWER_BYTES,
    OutgoingRequest, SendErrorKind, WebhookDelivery,
};
use crate::ledger::{Class, Fate, JournalLimits, Ledger, Outcome};
use crate::store::{Scope, Store};

const SOURCE: DeliverySource = DeliverySource {
    provider: "deliveries",
    operation: "deliver",
    effect: "delivery",
    requested: true,
};
const BODY: &str = r#"{"object": "event", "id": "evt_1"}"#;

struct TestSender {
    store: Store,
    http_sender: HttpSender,
}

impl TestSender {
    fn new() -> Self {
        Self {
            store: Store::new(Ledger::new(JournalLimits::default())),
            http_sender: HttpSender::new(AllowedHosts::default(), [])
                .unwrap()
                .timeout(Duration::from_secs(5)),
        }
    }

    fn delivery(&self, url: &str) -> WebhookDelivery {
        let target = DeliveryTarget::parse(url).unwrap();
        WebhookDelivery::new(self.store.ledger(), SOURCE, &target, OutgoingRequest::post(BODY))
    }

    async fn deliver(&self, url: &str) -> DeliveryReport {
        let delivery = self.delivery(url);
        let attempt = DeliveryAttempt::begin(&self.store, &Scope::default(), &delivery, Instant::now()).unwrap();
        let resolving = self.http_sender.resolve(delivery.target());
        let report = attempt
            .send(&self.http_sender, resolving, std::future::ready(()), &delivery)
            .await;
        let entry = self.store.ledger().entry(report.attempt).unwrap();
        assert_eq!((entry.outcome, entry.fate), (Some(report.outcome), Some(report.fate)));
        let sums = self.store.total().providers["deliveries"].clone();
        assert!(sums.counts.balanced() && sums.class == Class::KeyAdvisory);
        report
    }
}

/// Starts a receiver for one connection. The closure gets the connection after the head of the request.
async fn receiver<F>(answer: impl FnOnce(TcpStream) -> F + Send + 'static) -> String
where
    F: Future<Output = ()> + Send + 'static,
{
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    tokio::spawn(async move {
        let (mut stream, _) = listener.accept().await.unwrap();
        let mut head = Vec::new();
        while !head.ends_with(BODY.as_bytes()) {
            head.push(stream.read_u8().await.unwrap());
        }
        answer(stream).await;
    });
    url
}

fn answer_with(text: impl Into<String>) -> impl FnOnce(TcpStream) -> futures_util::future::BoxFuture<'static, ()> {
    let text = text.into();
    move |mut stream| {
        Box::pin(async move {
            stream.write_all(text.as_bytes()).await.unwrap();
            drop(stream.read(&mut [0; 16]).await);
        })
    }
}

fn summary(report: &DeliveryReport) -> (Outcome, Fate, Option<u16>, Option<SendErrorKind>) {
    let error = report.send_error.as_ref().map(|send_error| send_error.what);
    (report.outcome, report.fate, report.status.map(|s| s.as_u16()), error)
}

#[tokio::test]
async fn a_status_decides_and_a_whole_answer_is_answered() {
    let sender = TestSender::new();
    for (line, outcome) in [
        ("200 OK", Outcome::Accepted),
        ("204 No Content", Outcome::Accepted),
        ("302 Found", Outcome::Refused),
        ("409 Conflict", Outcome::Refused),
        ("500 Internal Server Error", Outcome::Refused),
    ] {
        let length = if line.starts_with("204") {
            ""
        } else {
            "content-length: 0\r\n"
        };
        let url = receiver(answer_with(format!("HTTP/1.1 {line}\r\n{length}\r\n"))).await;
        let report = sender.deliver(&url).await;
        let status = line[..3].parse().unwrap();
        assert_eq!(summary(&report), (outcome, Fate::Answered, Some(status), None));
        let times = report.times;
        let order = [
            times.connected,
            times.released,
            times.sent,
            times.first_byte,
            times.done,
        ];
        assert!(order.is_sorted() && order.iter().all(Option::is_some), "{times:?}");
    }
    let sums = sender.store.total().providers["deliveries"].clone();
    assert_eq!(
        (sums.counts.received, sums.counts.accepted, sums.counts.refused),
        (5, 2, 3)
    );
}

#[tokio::test]
async fn the_same_event_accepted_twice_by_one_receiver_is_a_duplicate() {
    let sender = TestSender::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/hook", listener.local_addr().unwrap());
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            drop(stream.read(&mut [0; 4_096]).await);
            drop(
                stream
                    .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok")
                    .await,
            );
        }
    });
    for duplicates in 0..3 {
        assert!(sender.deliver(&url).await.accepted());
        let sums = sender.store.total().providers["deliveries"].clone();
        assert_eq!(sums.counts.duplicates, duplicates);
    }
}

#[tokio::test]
async fn bytes_that_left_without_an_answer_are_unknown() {
    let sender = TestSender::new();
    let reset = |stream: TcpStream| async move { stream.set_zero_linger().unwrap() };
    let url = receiver(reset).await;
    let got = summary(&sender.deliver(&url).await);
    assert_eq!(got, (Outcome::Unknown, Fate::Lost, None, Some(SendErrorKind::Reset)));

    let url = receiver(|stream| async move { drop(stream) }).await;
    let got = summary(&sender.deliver(&url).await);
    assert_eq!(got, (Outcome::Unknown, Fate::Lost, None, Some(SendErrorKind::Closed)));

    let url = receiver(answer_with("SSH-2.0-OpenSSH\r\n")).await;
    let got = summary(&sender.deliver(&url).await);
    assert_eq!(got, (Outcome::Unknown, Fate::Lost, None, Some(SendErrorKind::Protocol)));
}

#[tokio::test]
async fn a_head_counts_though_the_body_never_comes_whole() {
    let mut sender = TestSender::new();
    let url = receiver(answer_with(format!(
        "HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{}",
        MAX_ANSWER_BYTES + 1,
        "x".repeat(MAX_ANSWER_BYTES + 1)
    )))
    .await;
    let report = sender.deliver(&url).await;
    assert_eq!(
        summary(&report),
        (Outcome::Accepted, Fate::Lost, Some(200), Some(SendErrorKind::TooLarge))
    );
    assert_eq!(report.body.len(), MAX_ANSWER_BYTES);

    let long = "x".repeat(2 * MAX_ANSWER_BYTES);
    let url = receiver(answer_with(format!("HTTP/1.1 200 OK\r\nx-long: {long}\r\n\r\n"))).await;
    let got = summary(&sender.deliver(&url).await);
    assert_eq!(got, (Outcome::Unknown, Fate::Lost, None, Some(SendErrorKind::TooLarge)));

    let cut = "HTTP/1.1 201 Created\r\ncontent-length: 9\r\n\r\nhalf";
    let url = receiver(move |mut stream| async move { stream.write_all(cut.as_bytes()).await.unwrap() }).await;
    let report = sender.deliver(&url).await;
    assert_eq!(
        summary(&report),
        (Outcome::Accepted, Fate::Lost, Some(201), Some(SendErrorKind::Closed))
    );

    sender.http_sender = sender.http_sender.timeout(Duration::from_millis(150));
    let url = receiver(answer_with(cut)).await;
    let report = sender.deliver(&url).await;
    assert_eq!(
        summary(&report),
        (Outcome::Accepted, Fate::Lost, Some(201), Some(SendErrorKind::Timeout))
    );
    let url = receiver(answer_with("")).await;
    let got = summary(&sender.deliver(&url).await);
    assert_eq!(got, (Outcome::Unknown, Fate::Lost, None, Some(SendErrorKind::Timeout)));
}

#[tokio::test]
async fn what_never_left_has_failed() {
    let sender = TestSender::new();
    let closed = {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        format!("http://{}/", listener.local_addr().unwrap())
    };
    for (url, what) in [
        (closed.as_str(), SendErrorKind::Refused),
        ("http://no-such-host.invalid/", SendErrorKind::Unresolved),
        ("http://8.8.8.8/", SendErrorKind::Forbidden),
        ("http://[::ffff:8.8.8.8]/", SendErrorKind::Forbidden),
        ("http://169.254.169.254/latest/meta-data/", SendErrorKind::Forbidden),
        // The resolver reads this name without dots as 8.8.8.8.
        ("http://134744072/", SendErrorKind::Forbidden),
    ] {
        let report = sender.deliver(url).await;
        assert_eq!(
            summary(&report),
            (Outcome::Failed, Fate::Lost, None, Some(what)),
            "{url}"
        );
        assert_eq!(report.times.connected, None);
    }
}

#[tokio::test]
async fn a_receiver_that_leaves_an_open_connection_fails_it_before_a_byte_left() {
    let sender = TestSender::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let delivery = sender.delivery(&format!("http://{}/", listener.local_addr().unwrap()));
    let mut attempt = DeliveryAttempt::begin(&sender.store, &Scope::default(), &delivery, Instant::now()).unwrap();
    let resolved = sender.http_sender.resolve(delivery.target()).await.unwrap();
    let mut opened = attempt.open(&sender.http_sender, &resolved).await.unwrap();
    drop(listener.accept().await.unwrap());
    opened.wait(tokio::time::sleep(Duration::from_millis(100))).await;
    let report = attempt.send_and_read(&sender.http_sender, opened, &delivery).await;
    assert_eq!(
        summary(&report),
        (Outcome::Failed, Fate::Lost, None, Some(SendErrorKind::Closed))
    );
}

#[tokio::test]
async fn connections_that_are_opened_have_sent_nothing() {
    let sender = TestSender::new();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let delivery = Arc::new(sender.delivery(&format!("http://{}/", listener.local_addr().unwrap())));
    let resolved = sender.http_sender.resolve(delivery.target()).await.unwrap();
    let mut opened = Vec::new();
    let mut streams = Vec::new();
    for _ in 0..10 {
        let mut attempt = DeliveryAttempt::begin(&sender.store, &Scope::default(), &delivery, Instant::now()).unwrap();
        let connection = attempt.open(&sender.http_sender, &resolved).await.unwrap();
        opened.push((attempt, connection));
        streams.push(listener.accept().await.unwrap().0);
    }
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert!(streams.iter().all(|stream| stream.try_read(&mut [0; 1]).is_err()));
    let sums = sender.store.total().providers["deliveries"].clone();
    assert_eq!(
        (sums.counts.received, sums.counts.in_flight, sums.counts.open),
        (10, 10, 10)
    );
    drop(opened);
    let sums = sender.store.total().providers["deliveries"].clone();
    assert_eq!((sums.counts.failed, sums.counts.lost), (10, 10));
}

#[tokio::test]
async fn the_last_byte_of_a_request_waits_at_its_barrier() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let target = DeliveryTarget::parse(&format!("http://{}/", listener.local_addr().unwrap())).unwrap();
    let (sender, request) = (TestSender::new().http_sender, OutgoingRequest::post(BODY));
    let barrier = Arc::new(tokio::sync::Barrier::new(2));
    let receive = async {
        let (mut stream, mut received) = (listener.accept().await.unwrap().0, Vec::new());
        while !received.ends_with(&BODY.as_bytes()[..BODY.len() - 1]) {
            assert!(stream.read_buf(&mut received).await.unwrap() > 0 && !received.ends_with(b"}"));
        }
        assert!(
            tokio::time::timeout(Duration::from_millis(100), stream.read_u8())
                .await
                .is_err()
        );
        barrier.wait().await;
        assert_eq!(stream.read_u8().await.unwrap(), b'}');
        stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await.unwrap();
    };
    let (response, ()) = tokio::join!(
        sender.request_with(&target, &request, Some(Arc::clone(&barrier))),
        receive
    );
    assert_eq!(response.unwrap().0, 204);
}
