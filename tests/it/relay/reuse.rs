//! Upstream connections that serve several requests. A relay's first second has none, so most other tests never meet one.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::sync::Semaphore;

use super::support::{Raw, read_head, spec};
use crate::support::{App, Call, Conn, Leave, with, within};

/// An upstream that echoes each body, and numbers its connections in a header. Some paths make it pause until the test resumes it.
struct Echo {
    connections: AtomicUsize,
    requests: AtomicUsize,
    resumed: Semaphore,
    closed: Semaphore,
}

impl Echo {
    async fn serve(self: Arc<Self>, stream: TcpStream) -> std::io::Result<()> {
        let number = self.connections.fetch_add(1, Ordering::SeqCst);
        let mut stream = BufReader::new(stream);
        while !stream.fill_buf().await?.is_empty() {
            let request = read_head(&mut stream).await;
            let length = request.lines().find_map(|line| line.strip_prefix("content-length: "));
            let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
            stream.read_exact(&mut body).await?;
            self.requests.fetch_add(1, Ordering::SeqCst);
            let length = body.len();
            let head =
                format!("HTTP/1.1 201 Created\r\nconnection-number: {number}\r\ncontent-length: {length}\r\n\r\n");
            let response = [head.as_bytes(), &body].concat();
            let path = request.split(' ').nth(1).unwrap();
            let (first, rest) = response.split_at(match path {
                "/pause-before-head" => 0,
                "/pause-in-body" => response.len() - 1,
                _ => response.len(),
            });
            stream.write_all(first).await?;
            if path != "/" {
                self.resumed.acquire().await.unwrap().forget();
                stream.write_all(rest).await?;
            }
            if path == "/then-408" {
                let timeout = b"HTTP/1.1 408 Request Timeout\r\ncontent-length: 0\r\n\r\n";
                stream.write_all(timeout).await?;
            }
            if path.starts_with("/then-") {
                drop(stream);
                self.closed.add_permits(1);
                break;
            }
        }
        Ok(())
    }

    /// Returns how many requests have arrived since the last call.
    fn take_requests(&self) -> usize {
        self.requests.swap(0, Ordering::SeqCst)
    }

    async fn wait_for_request(&self) {
        let arrived = async {
            while self.take_requests() == 0 {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        within("a request at the upstream", arrived).await;
    }
}

/// Runs a test once the relay `pay` reuses connections, with the counts at zero.
async fn with_reuse(test: impl AsyncFnOnce(&App, &Echo)) {
    let echo = Arc::new(Echo {
        connections: AtomicUsize::new(0),
        requests: AtomicUsize::new(0),
        resumed: Semaphore::new(0),
        closed: Semaphore::new(0),
    });
    let served = Arc::clone(&echo);
    let raw = Raw::start(move |stream| {
        let serving = Arc::clone(&served).serve(stream);
        async { drop(serving.await) }
    })
    .await;
    with(
        |b| b.relay(spec("pay", &raw.url(), "")),
        async |app: &App| {
            let mut client = app.to("pay").await;
            let reused = async {
                while call(&mut client, "/", b"x").await != call(&mut client, "/", b"x").await {
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            };
            within("a reused connection", reused).await;
            app.admin(Call::post("/_reset")).await;
            echo.take_requests();
            test(app, &echo).await;
        },
    )
    .await;
}

/// Makes a request, and returns the number of the upstream's connection.
async fn call(client: &mut Conn, path: &str, body: &[u8]) -> String {
    client.send(&Call::post(path).body(body).bytes()).await;
    echoed(client, body).await
}

async fn echoed(client: &mut Conn, body: &[u8]) -> String {
    let response = client.answer().await;
    assert_eq!(response.status, 201);
    assert!(response.body == body, "the body differs");
    response.header("connection-number").unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_that_ended_while_idle_gets_no_request() {
    with_reuse(async |app, echo| {
        let mut client = app.to("pay").await;
        for path in ["/then-close", "/then-408"].repeat(10) {
            let ended = call(&mut client, path, b"first").await;
            echo.resumed.add_permits(1);
            echo.closed.acquire().await.unwrap().forget();
            // A round trip, so that the runtime has seen the end as well.
            app.counts("pay").await;
            assert_ne!(call(&mut client, "/", b"second").await, ended);
        }
        let counts = app.counts("pay").await;
        assert_eq!((counts.received, counts.accepted, echo.take_requests()), (40, 40, 40));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn small_and_large_bodies_follow_each_other() {
    with_reuse(async |app, echo| {
        let mut client = app.to("pay").await;
        for size in [0, 1, 16 << 10, 1, (16 << 10) + 1, 1, 3 << 20, 1] {
            let body: Vec<u8> = (b'a'..=b'z').cycle().take(size).collect();
            call(&mut client, "/", &body).await;
        }
        let counts = app.counts("pay").await;
        assert_eq!((counts.accepted, counts.answered, echo.take_requests()), (8, 8, 8));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_small_body_may_arrive_after_its_head() {
    with_reuse(async |app, echo| {
        let mut client = app.to("pay").await;
        client.send(&Call::post("/").body("late").head()).await;
        app.until("the head", |app| app.now("pay").received == 1).await;
        client.send(b"late").await;
        echoed(&mut client, b"late").await;
        assert_eq!((app.counts("pay").await.accepted, echo.take_requests()), (1, 1));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_rest_of_a_held_response_arrives_and_blocks_nobody() {
    with_reuse(async |app, echo| {
        let mut client = app.to("pay").await;
        let held = Call::post("/pause-in-body").fault("hold-after-commit").body("held");
        client.send(&held.bytes()).await;
        let holds = app.until_held(1).await;
        let other = call(&mut app.to("pay").await, "/", b"other").await;
        echo.resumed.add_permits(1);
        app.release(&holds[0], json!({})).await;
        assert_ne!(echoed(&mut client, b"held").await, other);
        let counts = app.counts("pay").await;
        assert_eq!((counts.accepted, counts.answered), (2, 2));
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_commits_after_its_client_has_left() {
    with_reuse(async |app, echo| {
        for how in Leave::BOTH {
            let mut client = app.to("pay").await;
            client.send(&Call::post("/pause-before-head").body("x").bytes()).await;
            echo.wait_for_request().await;
            client.leave(how).await;
            let has_left = |app: &App| app.entries().pop().unwrap().relayed.unwrap().client_left.is_some();
            app.until("the client's leaving", has_left).await;
            echo.resumed.add_permits(1);
            app.settled().await;
        }
        let counts = app.counts("pay").await;
        assert_eq!((counts.accepted, counts.lost, counts.unknown), (2, 2, 0));
    })
    .await;
}
