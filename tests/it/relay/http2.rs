//! Upstreams that speak HTTP/2.

use std::convert::Infallible;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ackdrop::net::tls::CertificateAuthority;
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http_body_util::{BodyExt as _, BodyStream, StreamBody};
use hyper::body::{Frame, Incoming};
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioExecutor, TokioIo};
use tempfile::NamedTempFile;
use tokio_rustls::TlsAcceptor;

use super::support::{Raw, spec};
use crate::support::{App, Call, with};

/// A TLS upstream, which responds with the version, the host, the path and the body of each request.
struct Upstream {
    raw: Raw,
    ca: NamedTempFile,
    protocols: Arc<Mutex<&'static [&'static [u8]]>>,
}

impl Upstream {
    async fn start(protocols: &'static [&'static [u8]]) -> Self {
        let authority = CertificateAuthority::open(None).unwrap();
        let ca = NamedTempFile::new().unwrap();
        std::fs::write(ca.path(), authority.pem()).unwrap();
        let protocols = Arc::new(Mutex::new(protocols));
        let offered = Arc::clone(&protocols);
        let raw = Raw::start(move |stream| {
            let acceptor = TlsAcceptor::from(authority.server_config(&offered.lock().unwrap(), [127, 0, 0, 1].into()));
            async move {
                let Ok(tls) = acceptor.accept(stream).await else { return };
                let is_http_2 = tls.get_ref().1.alpn_protocol() == Some(b"h2");
                let (io, service) = (TokioIo::new(tls), service_fn(respond));
                drop(match is_http_2 {
                    true => {
                        http2::Builder::new(TokioExecutor::new())
                            .serve_connection(io, service)
                            .await
                    }
                    false => {
                        http1::Builder::new()
                            .keep_alive(false)
                            .serve_connection(io, service)
                            .await
                    }
                });
            }
        })
        .await;
        Self { raw, ca, protocols }
    }

    fn url(&self) -> String {
        self.raw.url().replace("http", "https")
    }
}

type Frames = StreamBody<stream::BoxStream<'static, io::Result<Frame<Bytes>>>>;

async fn respond(request: Request<Incoming>) -> Result<Response<Frames>, Infallible> {
    let (head, body) = request.into_parts();
    if head.uri.path() == "/echo" {
        // The head leaves before the body is read, and is larger than hyper's default limit.
        let response = Response::builder()
            .header("content-length", &head.headers["content-length"])
            .header("x-large", "x".repeat(20_000));
        let frames = BodyStream::new(body).map(|frame| frame.map_err(io::Error::other));
        return Ok(response.body(StreamBody::new(frames.boxed())).unwrap());
    }
    if let Some(status) = head.uri.path().strip_prefix("/late/") {
        // The stream ends a while after the last byte.
        let text = if status == "201" && head.method != "HEAD" {
            "done"
        } else {
            ""
        };
        let response = Response::builder().status(status);
        let response = if status == "204" {
            response
        } else {
            response.header("content-length", if status == "200" { 0 } else { 4 })
        };
        let end = stream::once(tokio::time::sleep(Duration::from_millis(200))).filter_map(async |()| None);
        let frames = stream::iter((!text.is_empty()).then(|| Ok(Frame::data(text.into())))).chain(end);
        return Ok(response.body(StreamBody::new(frames.boxed())).unwrap());
    }
    let body = body.collect().await.unwrap().to_bytes();
    let text = match head.uri.path() {
        "/large" => "x".repeat(4 << 20),
        _ => format!("{:?} {} {}", head.version, head.uri, String::from_utf8_lossy(&body)),
    };
    let failure = (head.uri.path() == "/broken").then(|| io::Error::other("broken"));
    let mut response = Response::builder();
    if failure.is_none() {
        response = response.header("content-length", text.len());
    }
    let failure = stream::iter(failure).then(async |error| {
        tokio::time::sleep(Duration::from_millis(100)).await;
        Err(error)
    });
    let frames = stream::iter([Ok(Frame::data(text.into()))]).chain(failure);
    Ok(response.body(StreamBody::new(frames.boxed())).unwrap())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_speaks_only_http_2_is_relayed_with_faults_and_counts() {
    let upstream = Upstream::start(&[b"h2"]).await;
    let (pay, kept) = (
        spec("pay", &upstream.url(), ""),
        spec("kept", &upstream.url(), ";host=keep"),
    );
    with(
        |b| b.upstream_ca(upstream.ca.path()).relay(pay).relay(kept),
        async |app: &App| {
            let call = || Call::post("/a?b=1").body("x");
            let text = app.through("pay", call()).await.text();
            assert_eq!(text, format!("HTTP/2.0 {}/a?b=1 x", upstream.url()));
            let text = app.through("kept", call()).await.text();
            assert_eq!(text, "HTTP/2.0 https://ackdrop.test/a?b=1 x");

            let before = upstream.raw.accepted();
            let mut conn = app.to("pay").await;
            conn.send(&call().fault("drop-after-commit").bytes()).await;
            assert!(conn.try_answer().await.is_none());
            let counts = app.counts("pay").await;
            assert_eq!((counts.accepted, counts.withheld, counts.duplicates), (2, 1, 1));
            assert_eq!(upstream.raw.accepted(), before + 1, "the version is found out once");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upstream_that_speaks_both_versions_gets_http_1_for_as_long_as_it_does() {
    let upstream = Upstream::start(&[b"h2", b"http/1.1"]).await;
    with(
        |b| {
            b.upstream_ca(upstream.ca.path())
                .relay(spec("pay", &upstream.url(), ""))
        },
        async |app: &App| {
            for _ in 0..2 {
                assert_eq!(
                    app.through("pay", Call::post("/a").body("x")).await.text(),
                    "HTTP/1.1 /a x"
                );
            }
            *upstream.protocols.lock().unwrap() = &[b"h2"];
            let text = app.through("pay", Call::post("/a")).await.text();
            assert!(text.starts_with("HTTP/2.0"), "{text}");
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_that_breaks_off_does_not_look_complete() {
    let upstream = Upstream::start(&[b"h2"]).await;
    with(
        |b| {
            b.upstream_ca(upstream.ca.path())
                .relay(spec("pay", &upstream.url(), ""))
        },
        async |app: &App| {
            let mut conn = app.to("pay").await;
            conn.send(&Call::post("/broken").bytes()).await;
            let (bytes, _) = conn.rest().await;
            assert!(!bytes.ends_with(b"0\r\n\r\n"), "{}", String::from_utf8_lossy(&bytes));
            assert_eq!(app.counts("pay").await.received, 1);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_that_expects_100_continue_reaches_an_upstream_that_responds_first() {
    let upstream = Upstream::start(&[b"h2"]).await;
    with(
        |b| {
            b.upstream_ca(upstream.ca.path())
                .relay(spec("pay", &upstream.url(), ""))
        },
        async |app: &App| {
            let call = Call::post("/echo").header("expect", "100-continue").body("hello");
            let mut conn = app.to("pay").await;
            conn.send(&call.bytes()).await;
            let mut response = conn.answer().await;
            if response.status == 100 {
                response = conn.answer().await;
            }
            assert_eq!((response.status, response.text()), (200, "hello".to_owned()));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_is_answered_although_its_stream_ends_later() {
    let upstream = Upstream::start(&[b"h2"]).await;
    with(
        |b| {
            b.upstream_ca(upstream.ca.path())
                .relay(spec("pay", &upstream.url(), ""))
        },
        async |app: &App| {
            let calls = [("POST", 201), ("POST", 200), ("POST", 204), ("GET", 304), ("HEAD", 201)];
            for (number, (method, status)) in (1..).zip(calls) {
                let mut conn = app.to("pay").await;
                conn.send(
                    &Call::new(method, &format!("/late/{status}"))
                        .header("connection", "close")
                        .bytes(),
                )
                .await;
                let (bytes, _) = conn.rest().await;
                assert!(
                    bytes.starts_with(format!("HTTP/1.1 {status}").as_bytes()),
                    "{method} {status}"
                );
                assert_eq!(app.counts("pay").await.answered, number, "{method} {status}");
            }
        },
    )
    .await;
}

/// If they shared a connection, they would share its window.
#[tokio::test(flavor = "multi_thread")]
async fn large_responses_that_are_held_hold_back_no_other() {
    let upstream = Upstream::start(&[b"h2"]).await;
    with(
        |b| {
            b.upstream_ca(upstream.ca.path())
                .relay(spec("pay", &upstream.url(), ""))
        },
        async |app: &App| {
            let mut held = Vec::new();
            for n in 1..=5 {
                let mut conn = app.to("pay").await;
                conn.send(&Call::post("/large").fault("hold-after-commit").bytes())
                    .await;
                app.until_held(n).await;
                held.push(conn);
            }
            assert_eq!(app.through("pay", Call::post("/")).await.status, 200);
            app.admin(Call::post("/_holds/release")).await;
            for mut conn in held {
                assert_eq!(conn.answer().await.body.len(), 4 << 20);
            }
            assert_eq!(app.counts("pay").await.answered, 6);
        },
    )
    .await;
}
