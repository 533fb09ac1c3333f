//! What clients get when there are too many of them.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{FREE_PORTS, Served, ackdrop};

fn connect(addr: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(addr).unwrap();
    stream.set_read_timeout(Some(Duration::from_secs(20))).unwrap();
    stream
}

/// Sends a GET on a connection that stays open, and returns the status line of what comes back.
fn get(stream: &mut TcpStream, path: &str) -> String {
    write!(stream, "GET {path} HTTP/1.1\r\nhost: x\r\n\r\n").unwrap();
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line).unwrap();
    line
}

fn stats(served: &Served) -> Value {
    let (code, out, err) = served.ask(&["stats", "--json"]);
    assert_eq!(code, 0, "{err}");
    serde_json::from_str(&out).unwrap()
}

/// Orders until there is a place again.
fn order_in_the_end(served: &Served) {
    let begun = Instant::now();
    while !served.order("later").starts_with("HTTP/1.1 201") {
        assert!(begun.elapsed() < Duration::from_secs(20), "no place is free");
    }
}

#[test]
fn hung_clients_take_no_place_from_the_admin_api_and_others_are_told() {
    let mut served = Served::start(&["--connections", "2"], &[]);
    let hung: Vec<TcpStream> = (0..2)
        .map(|n| {
            let mut stream = connect(served.addr("http"));
            let body = format!("{{\"reference\": \"{n}\"}}");
            let fault = "x-ackdrop-fault: drop-after-commit; how=hang";
            let length = body.len();
            write!(
                stream,
                "POST /orders HTTP/1.1\r\nhost: x\r\n{fault}\r\ncontent-length: {length}\r\n\r\n{body}"
            )
            .unwrap();
            stream
        })
        .collect();
    while stats(&served)["total"]["withheld"] != 2 {}
    for _ in 0..3 {
        let answer = served.order("refused");
        assert!(answer.starts_with("HTTP/1.1 503"), "{answer}");
        assert!(answer.contains("--connections"), "{answer}");
    }
    let mut greeting = String::new();
    connect(served.addr("smtp")).read_to_string(&mut greeting).unwrap();
    assert!(
        greeting.starts_with("421 4.3.2 ") && greeting.contains("--connections"),
        "{greeting}"
    );
    assert_eq!(served.ask(&["ready"]).0, 0);
    let counted = stats(&served);
    assert_eq!(counted["refused_connections"], json!({"http": 3, "smtp": 1}));
    assert_eq!(
        (&counted["total"]["received"], &counted["effects"]),
        (&json!(2), &json!({"order": 2}))
    );
    assert_eq!(served.ask(&["reset"]).0, 0);
    for mut stream in hung {
        let mut rest = Vec::new();
        stream.read_to_end(&mut rest).unwrap();
        assert_eq!(rest, b"");
    }
    order_in_the_end(&served);
    let log: Vec<String> = (0..4).map(|_| served.log_line()).collect();
    let refusals = log.iter().filter(|line| line.contains("http refuses connections"));
    assert_eq!(refusals.count(), 1, "{log:#?}");
}

#[test]
fn silent_clients_beyond_the_limit_do_not_delay_the_admin_api() {
    let served = Served::start(&["--connections", "2"], &[]);
    let mut silent: Vec<TcpStream> = (0..200).map(|_| connect(served.addr("http"))).collect();
    let stream = get(&mut connect(served.addr("http")), "/_events/stream");
    assert!(stream.starts_with("HTTP/1.1 503"), "{stream:?}");
    assert_eq!(served.ask(&["reset"]).0, 0);
    let mut refusal = String::new();
    silent.pop().unwrap().read_to_string(&mut refusal).unwrap();
    assert!(
        refusal.starts_with("HTTP/1.1 503") && refusal.contains("--connections"),
        "{refusal}"
    );
    // Nor does one that does not begin its TLS handshake keep its place for longer.
    let is_ended_early = |_| {
        let begun = Instant::now();
        connect(served.addr("https")).read_to_end(&mut Vec::new()).unwrap();
        begun.elapsed() < Duration::from_secs(2)
    };
    // Waiting for the handshake takes two seconds every time. Other processes may slow a try down, so one fast try is enough.
    assert!((0..20).any(is_ended_early));
}

/// Starts a suite in a shell that has set a limit of open files.
pub(super) fn start_limited(limit: &str, args: &[&str]) -> Served {
    let mut command = Command::new("sh");
    let binary = ackdrop(&[]);
    command.args(["-c", &format!("{limit} && exec \"$0\" \"$@\"")]);
    command.arg(binary.get_program()).args(FREE_PORTS).args(args);
    Served::of(command)
}

#[test]
fn without_a_descriptor_clients_are_told_and_the_admin_api_answers() {
    let upstream = TcpListener::bind("127.0.0.1:0").unwrap();
    let relay = format!("pay=127.0.0.1:0,http://{}", upstream.local_addr().unwrap());
    let mut served = start_limited("ulimit -n 100", &["--relay", &relay]);
    let mut relayed = connect(served.relay_addr());
    let mut open = Vec::new();
    let refused = loop {
        let mut stream = connect(served.addr("http"));
        let line = get(&mut stream, "/nothing");
        if !line.contains("404") {
            break line;
        }
        open.push(stream);
        assert!(open.len() < 100);
    };
    assert!(refused.starts_with("HTTP/1.1 503"), "{refused:?}");
    let answer = served.order("refused");
    assert!(answer.contains("ulimit -n"), "{answer}");
    let refused = get(&mut relayed, "/");
    assert!(refused.starts_with("HTTP/1.1 503"), "{refused:?}");
    let counted = stats(&served);
    assert!(counted["refused_connections"]["http"].as_u64() >= Some(2));
    assert_eq!(counted["refused_connections"]["relay pay"], 1);
    assert_eq!(counted["providers"]["pay"]["failed"], 1);
    drop(open);
    order_in_the_end(&served);
}

#[test]
fn a_soft_limit_of_open_files_is_raised() {
    let served = start_limited("ulimit -Sn 64", &[]);
    let open = (0..100).map(|_| {
        let mut stream = connect(served.addr("http"));
        assert!(get(&mut stream, "/nothing").contains("404"));
        stream
    });
    assert_eq!(open.collect::<Vec<_>>().len(), 100);
}
