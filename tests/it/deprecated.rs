//! Tests as programs wrote them against the first release's Rust API. This file compiles against that release too: do not modernise it.

#![expect(deprecated, reason = "the former names are what is tested")]

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use ackdrop::Suite;
use ackdrop::admin::Stats;
use ackdrop::attempt::{Held, Holds, Release};
use ackdrop::expect::{Ended, Error, Judged, Options, Verdict};
use ackdrop::faults::{How, Source, Totals};
use ackdrop::ledger::{self, Summary};
use ackdrop::relay::{self, Relays, Scheme, Spec};
use ackdrop::store::{Scope, TooManyScopes};
use ackdrop::suite::Kind::{Http, Smtp};
use ackdrop::suite::{AllowHost, Connect, Direct, Limits, Listen, Mechanism, Offer, StartError};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

async fn send(suite: &Suite, line: &str, body: &str) -> TcpStream {
    let mut stream = TcpStream::connect(suite.addresses().http().unwrap()).await.unwrap();
    let head = "host: localhost\r\nconnection: close\r\nauthorization: Bearer sk_test_1";
    let request = format!(
        "{line} HTTP/1.1\r\n{head}\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

async fn call(suite: &Suite, line: &str, body: &str) -> String {
    let mut response = String::new();
    let mut stream = send(suite, line, body).await;
    stream.read_to_string(&mut response).await.unwrap();
    response
}

#[derive(Debug)]
struct Nowhere;

impl Connect for Nowhere {
    fn connect<'a>(&'a self, _: &'a str, _: u16) -> Pin<Box<dyn Future<Output = io::Result<TcpStream>> + Send + 'a>> {
        Box::pin(async { Err(io::ErrorKind::ConnectionRefused.into()) })
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_suite_is_built_and_asked_by_the_former_names() {
    let spec: Spec = Spec::parse("pay=127.0.0.1:0,http://127.0.0.1:9").unwrap();
    assert_eq!(spec.upstream.scheme, Scheme::Http);
    let suite = Suite::builder()
        .listen(Http, Listen::parse("127.0.0.1:0").unwrap())
        .listen(Smtp, Listen::ANY_LOOPBACK)
        .limits(Limits {
            connections: 50,
            ..Limits::default()
        })
        .ledger(ledger::Limits::default())
        .smtp(Offer {
            mechanisms: Arc::new([Mechanism::Plain]),
            ..Offer::default()
        })
        .allow_host("example.test".parse::<AllowHost>().unwrap())
        .connector(Arc::new(Direct))
        .connector(Arc::new(Nowhere))
        .relay(spec.clone())
        .fault(Source::Flag, "test", "hold-after-commit; provider=webhook")
        .start()
        .await
        .unwrap();

    let mut client = send(&suite, "POST /hooks/a", "{}").await;
    let holds: &Holds = suite.holds();
    let mut changes = holds.subscribe();
    while holds.list(None).is_empty() {
        changes.changed().await.unwrap();
    }
    let held: Vec<Held> = holds.release_all(None, Release::Drop(How::Close));
    assert_eq!((held.len(), client.read(&mut [0]).await.unwrap()), (1, 0));

    suite.ledger().settle_answers().await;
    let verdict: Verdict = suite.expect(&["delivery == 1"], &Options::default()).await.unwrap();
    let judged: &Judged = &verdict.expectations[0];
    assert_eq!((verdict.ended, judged.counted), (Ended::Held, 1));
    let unreadable = suite.expect(&["nothing"], &Options::default()).await;
    assert!(matches!(unreadable, Err(Error::Problems(_))));
    let stats: Stats = suite.stats();
    let (webhook, faults): (&Summary, Totals) = (&stats.providers["webhook"], stats.faults);
    assert_eq!((webhook.counts.withheld, faults.fired), (1, 1));

    let relays: &Relays = suite.relays();
    assert_eq!(relays.about()[0].name, "pay");
    assert!(matches!(relays.start(spec).await, Err(relay::StartError::Refused(_))));
    let taken = Listen::parse(&suite.addresses().http().unwrap().to_string()).unwrap();
    let second = Suite::builder().listen(Http, taken).start().await;
    assert!(matches!(second, Err(StartError::Listen(_))));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_former_settings_of_providers_act() {
    let hour = Duration::from_secs(3600);
    let builder = Suite::builder().orders_require_key(true).stripe_search_lag(hour);
    let suite = builder.start().await.unwrap();
    let order = call(&suite, "POST /orders", r#"{"reference": "a"}"#).await;
    assert!(order.starts_with("HTTP/1.1 400"), "{order}");

    call(&suite, "POST /v1/customers", "name=Ann").await;
    let search = "GET /v1/customers/search?query=name%3A%27Ann%27";
    assert!(!call(&suite, search, "").await.contains("cus_"));
    let advanced: Result<(), TooManyScopes> = suite.advance(Some(&Scope::default()), hour * 2);
    assert_ne!(advanced, Err(TooManyScopes));
    suite.caught_up(None).await;
    assert!(call(&suite, search, "").await.contains("cus_"));
}
