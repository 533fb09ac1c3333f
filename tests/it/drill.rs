//! `ackdrop drill`: its tests, and the workflows that they share.

mod agents;
mod command;
mod direct;
mod exits;
mod extended;
mod files;
mod limits;
mod optional_arguments;
mod queues;
mod released;
mod reports;
mod shared_state;
mod structure;
mod unjudged;
mod unmodelled;
mod urls;
mod verdicts;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use crate::support::{App, Call, Conn};

/// Starts a workflow that gets the text of each event and answers with the status that `work` returns.
async fn workflow<W: Future<Output = u16> + Send>(work: impl Fn(String) -> W + Send + Sync + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let work = Arc::new(work);
    tokio::spawn(async move {
        while let Ok((mut socket, _)) = listener.accept().await {
            let work = Arc::clone(&work);
            tokio::spawn(async move {
                let mut request = Vec::new();
                while !request.ends_with(b"}") && socket.read_buf(&mut request).await.unwrap_or(0) > 0 {}
                let request = String::from_utf8(request).unwrap();
                let event = request.split("\r\n\r\n").last().unwrap_or_default().to_owned();
                let status = work(event).await;
                let answer = format!("HTTP/1.1 {status} x\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
                drop(socket.write_all(answer.as_bytes()).await);
            });
        }
    });
    address
}

/// Posts to a webhook target, which takes every delivery, and returns whether there was a good answer.
async fn post(suite: SocketAddr, target: &str, event: &str) -> bool {
    post_in("default", suite, target, event).await
}

async fn post_in(scope: &str, suite: SocketAddr, target: &str, event: &str) -> bool {
    let mut conn = Conn::plain(suite).await;
    let call = Call::post(&format!("/~{scope}/hooks/{target}")).body(event.as_bytes().to_vec());
    conn.send(&call.bytes()).await;
    conn.try_answer().await.is_some_and(|answer| answer.status < 300)
}

/// The scenarios whose counts most of these tests compare.
const BASIC: [&str; 4] = ["never-arrived", "no-answer", "error-answer", "twins"];

/// Runs a drill to its end by the admin API.
async fn drill(app: &App, workflow: SocketAddr, more: &Value) -> Value {
    let mut request =
        json!({"url": format!("http://{workflow}/"), "body": {"order": "{run}"}, "quiet": "1s", "only": BASIC});
    request
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    let started = app.admin(Call::post("/_drills").json(&request)).await;
    let path = format!("/_drills/{}", started["id"].as_str().unwrap());
    let wait = async {
        loop {
            let drill = app.admin(Call::get(&path)).await;
            if drill["state"] != "running" {
                return drill;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(180), wait)
        .await
        .expect("the drill ends")
}

/// Returns how often each call happened, by the name of the cell.
fn counts(drill: &Value) -> Value {
    let cells = drill["result"]["cells"]
        .as_array()
        .unwrap_or_else(|| panic!("{drill:#}"));
    let name = |cell: &Value| match cell["call"].as_u64() {
        Some(call) => format!("{call}:{}", cell["fault"].as_str().unwrap()),
        None => cell["fault"].as_str().unwrap().to_owned(),
    };
    cells.iter().map(|cell| (name(cell), cell["counts"].clone())).collect()
}
