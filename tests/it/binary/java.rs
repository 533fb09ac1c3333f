//! The ports of scopes, through which `ackdrop env` leads Java into its scope.

use std::io::{Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};

use serde_json::{Value, json};

use super::limits::start_limited;
use super::{Served, ackdrop, run};
use crate::support::{App, Call, Conn, is_installed, with_defaults};

#[test]
fn both_of_javas_clients_land_in_the_scope_with_and_without_tls() {
    if !is_installed("javac") {
        return;
    }
    let (served, cache) = (Served::start(&[], &[]), tempfile::tempdir().unwrap());
    let program = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/binary/Calls.java");
    let mut command = ackdrop(&[
        "env",
        "--scope",
        "alice",
        "--",
        "java",
        "-XX:TieredStopAtLevel=1",
        program,
    ]);
    command
        .env("ACKDROP_URL", served.url("http"))
        .env("XDG_CACHE_HOME", cache.path());
    let (code, out, err) = run(command.env_remove("JAVA_TOOL_OPTIONS"));
    assert_eq!((code, out), (0, "200\n".repeat(4)), "{err}");
    let stats: Value = serde_json::from_str(&served.ask(&["stats", "--json", "--scope", "alice"]).1).unwrap();
    assert_eq!(stats["effects"], json!({"charge": 4}));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_gives_its_scope_to_requests_that_name_none_and_outlasts_a_reset() {
    with_defaults(async |app: &App| {
        let open = || Call::post("/_proxy_ports?scope=alice");
        let port = app.admin(open()).await;
        app.admin(Call::post("/_reset")).await;
        assert_eq!(app.admin(open()).await, port);
        let mut conn = Conn::plain(port["address"].as_str().unwrap().parse().unwrap()).await;
        for call in [
            Call::post("http://slack.com/api/a"),
            Call::post("/hooks/a"),
            Call::post(&format!("http://{}/hooks/a", app.http())),
            Call::post("http://slack.com/api/a").in_scope("bob"),
            Call::post("http://slack.com/api/a").header("proxy-authorization", "Bearer ~bob"),
        ] {
            conn.send(&call.bytes()).await;
            assert_eq!(conn.answer().await.status, 200, "{call:?}");
        }
        assert_eq!(
            ["alice", "bob", "default"].map(|scope| app.of(scope).received),
            [3, 2, 0]
        );
        let mut secure = app.connect_tls(app.suite.addresses().https().unwrap()).await;
        secure.send(&open().bytes()).await;
        assert_eq!(secure.answer().await.status, 400);
    })
    .await;
}

/// Makes a call to Slack through a proxy. Returns the connection, which stays open.
fn use_as_proxy(address: SocketAddr) -> TcpStream {
    let mut stream = TcpStream::connect(address).unwrap();
    stream
        .write_all(b"GET http://slack.com/api/a HTTP/1.1\r\nhost: slack.com\r\n\r\n")
        .unwrap();
    stream.read_exact(&mut [0; 12]).unwrap();
    stream
}

#[test]
fn many_scopes_close_neither_a_port_in_use_nor_one_that_was_used() {
    // A quarter of the files: 50 ports.
    let served = start_limited("ulimit -n 200", &[]);
    let open = |scope: &str| -> SocketAddr {
        let response = served.call(&format!(
            "POST /_proxy_ports?scope={scope} HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n"
        ));
        let port: Value = serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap();
        port["address"].as_str().unwrap().parse().unwrap()
    };
    let [unused, used, connected] = ["unused", "used", "connected"].map(open);
    drop(use_as_proxy(used));
    let _waiting = TcpStream::connect(connected).unwrap();
    // More than there are files.
    let last: Vec<_> = (0..300).map(|n| open(&format!("test-{n}"))).collect();
    assert_eq!(
        [open("used"), open("connected"), open("test-270")],
        [used, connected, last[270]]
    );
    assert_ne!(open("unused"), unused);
}
