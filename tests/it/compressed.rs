//! Compressed request bodies: providers and rules read them, and the size limit applies to what they hold.

use std::io::Read as _;

use ackdrop::deliver::{SignatureScheme, SigningSecret};
use ackdrop::suite::ConnectionLimits;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use flate2::read::{DeflateEncoder, ZlibEncoder};
use serde_json::json;
use wiremock::ResponseTemplate;

use crate::relay::support::{spec, upstream};
use crate::support::{App, Call, gzip, with, with_defaults};

/// [`event`] as Node's `zlib` compresses it, with Zstandard in two frames.
const BROTLI: &str = "G6ETgIzUYs0Z7oxQ6SmCt5csOn2wAQfMgZZNKufDwypHptXkiiYpeNACQDQ=";
const ZSTANDARD: &str = "KLUv/SAQgQAAeyJzdGF0ZSI6InBhaWQiLCi1L/1gkhKVAABYIm5vdGUiOiJ4In0BAITTgyM=";

fn event() -> String {
    format!(r#"{{"state":"paid","note":"{}"}}"#, "x".repeat(5000))
}

/// Lists the event in each coding.
fn codings() -> [(&'static str, Vec<u8>); 7] {
    let (event, level) = (event().into_bytes(), flate2::Compression::default());
    let (mut zlib, mut raw) = (Vec::new(), Vec::new());
    ZlibEncoder::new(&event[..], level).read_to_end(&mut zlib).unwrap();
    DeflateEncoder::new(&event[..], level).read_to_end(&mut raw).unwrap();
    let brotli = STANDARD.decode(BROTLI).unwrap();
    [
        ("gzip", gzip(&event)),
        ("X-GZIP", [gzip(&event[..9]), gzip(&event[9..])].concat()),
        ("deflate", zlib),
        ("deflate", raw),
        ("br, gzip", gzip(&brotli)),
        ("br", brotli),
        ("zstd", STANDARD.decode(ZSTANDARD).unwrap()),
    ]
}

fn compressed(path: &str, coding: &str, body: &[u8]) -> Call {
    let call = Call::post(path).header("authorization", "Bearer sk_test_1");
    call.header("content-encoding", coding).body(body)
}

#[tokio::test(flavor = "multi_thread")]
async fn rules_read_each_coding_and_a_relay_forwards_it_as_it_was_sent() {
    let upstream = upstream(ResponseTemplate::new(200)).await;
    with(
        |b| b.relay(spec("api", &upstream.uri(), "")),
        async |app: &App| {
            app.fault(json!({"mode": "error-after-commit", "json": {"/state": "paid"}}))
                .await;
            for (coding, body) in codings() {
                let call = compressed("/hooks/a", coding, &body);
                assert_eq!(app.call(call.clone()).await.status, 502, "{coding}");
                let listed = app.admin(Call::get("/_hooks/a?limit=1")).await;
                assert_eq!(listed["deliveries"][0]["body"], event(), "{coding}");
                assert_eq!(app.through("api", call).await.status, 502, "{coding}");
                assert_eq!(upstream.received_requests().await.unwrap().pop().unwrap().body, body);
            }
            assert_eq!((app.now("webhook").duplicates, app.now("api").duplicates), (6, 6));
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn every_provider_reads_a_compressed_body() {
    with_defaults(async |app: &App| {
        #[rustfmt::skip]
        let requests = [
            ("/v1/charges", "amount=100&currency=usd&source=tok_visa", "charge"),
            ("/orders", r#"{"reference":"r"}"#, "order"),
            ("/google/v4/spreadsheets/s/values/Sheet1:append?valueInputOption=RAW", r#"{"values":[["a"]]}"#, "row"),
            ("/openai/v1/responses", r#"{"model":"m","input":"a"}"#, "completion"),
            ("/resend/emails", r#"{"from":"a@x","to":"b@x","subject":"s","text":"t"}"#, "email"),
            ("/api/v1/send", r#"{"From":{"Email":"a@x"},"To":[{"Email":"b@x"}]}"#, "message"),
        ];
        for (path, body, effect) in requests {
            let answer = app.call(compressed(path, "gzip", &gzip(body.as_bytes()))).await;
            assert_eq!(app.effects(effect), 1, "{path}: {}", answer.text());
        }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_is_too_large_after_decompression_or_broken_is_refused_with_the_reason() {
    let limits = ConnectionLimits {
        http_body: event().len() as u64 - 1,
        ..ConnectionLimits::default()
    };
    with(
        |b| b.limits(limits),
        async |app: &App| {
            for (coding, body) in codings() {
                let large = app.call(compressed("/hooks/a", coding, &body)).await;
                assert_eq!(large.status, 413, "{coding}");
                assert!(large.text().contains("after decompression") && large.text().contains("--http-body"));
                for broken in [&body[..body.len() / 4], b"{}"] {
                    let answer = app.call(compressed("/hooks/a", coding, broken)).await;
                    assert_eq!(answer.status, 400, "{coding} {broken:?}");
                    assert!(answer.text().contains("Content-Encoding"), "{}", answer.text());
                }
            }
            assert_eq!((app.counts("webhook").await.refused, app.effects("delivery")), (21, 0));
            let at_limit = gzip(&event().as_bytes()[1..]);
            for (coding, body) in [
                ("gzip", &at_limit[..]),
                ("gzip", b""),
                ("utf-8", b"{}"),
                ("aes128gcm", b"\xff"),
            ] {
                assert_eq!(
                    app.call(compressed("/hooks/a", coding, body)).await.status,
                    200,
                    "{coding}"
                );
            }
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signature_may_be_of_the_bytes_before_or_after_compression() {
    with_defaults(async |app: &App| {
        let settings = json!({"secret": "whsec_a", "scheme": "stripe"});
        app.admin(Call::new("PUT", "/_hooks/a").json(&settings)).await;
        let secret = SigningSecret::parse(SignatureScheme::Stripe, "whsec_a").unwrap();
        let (sent, now) = (gzip(b"{}"), time::OffsetDateTime::now_utc().unix_timestamp());
        for (signed, verdict) in [(&sent[..], "valid"), (b"{}", "valid"), (b"[]", "invalid")] {
            let (name, value) = &secret.headers("", now, signed)[0];
            app.call(compressed("/hooks/a", "gzip", &sent).header(name, value))
                .await;
            let listed = app.admin(Call::get("/_hooks/a?limit=1")).await;
            assert!(
                listed["deliveries"][0]["signature"]
                    .as_str()
                    .unwrap()
                    .starts_with(verdict),
                "{listed}"
            );
        }
    })
    .await;
}
