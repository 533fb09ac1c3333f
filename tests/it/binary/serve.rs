//! `ackdrop serve`: its start, its log, and its end.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};

use super::{FREE_PORTS, Served, ackdrop, run};

#[test]
fn it_prints_where_it_listens_and_is_ready_then() {
    let served = Served::start(&[], &[]);
    assert_eq!(served.printed[0], concat!("ackdrop ", env!("CARGO_PKG_VERSION")));
    for kind in ["http", "https", "smtp", "smtps"] {
        assert_ne!(served.addr(kind).port(), 0);
        TcpStream::connect(served.addr(kind)).unwrap();
    }
    assert_eq!(served.ask(&["ready"]), (0, "ready\n".to_owned(), String::new()));
    let (code, _) = served.terminate();
    assert_eq!(code, 0);
}

#[test]
fn it_says_which_mocks_the_allowed_hosts_bypass() {
    let allowed = ["hooks.slack.com", "example.test", "*.supabase.co", "*.amazonaws.com"];
    let arguments: Vec<_> = allowed.iter().flat_map(|host| ["--allow-host", host]).collect();
    let (_, log) = Served::start(&arguments, &[]).terminate();
    let warnings: Vec<_> = log.lines().filter(|line| line.contains("--allow-host")).collect();
    let expected = [
        "hooks.slack.com bypasses the mock `slack`",
        "*.supabase.co bypasses the mock `supabase`",
        "*.amazonaws.com is too broad to bypass the mock `sqs`",
    ];
    assert_eq!(warnings.len(), expected.len(), "{log}");
    for (warning, expected) in warnings.iter().zip(expected) {
        assert!(warning.contains(expected), "{warning}");
    }
}

#[test]
fn it_ends_by_itself_whatever_its_clients_do() {
    let served = Served::start(
        &[
            "--fault",
            "drop-after-commit; how=hang; provider=orders",
            "--fault",
            "hold-before-commit; provider=webhook",
        ],
        &[],
    );
    let body = r#"{"reference": "a"}"#;
    let mut hung = TcpStream::connect(served.addr("http")).unwrap();
    hung.write_all(
        format!(
            "POST /orders HTTP/1.1\r\nhost: x\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        )
        .as_bytes(),
    )
    .unwrap();
    let mut held = TcpStream::connect(served.addr("http")).unwrap();
    held.write_all(b"POST /hooks/t HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\n\r\nx")
        .unwrap();
    let mut half = TcpStream::connect(served.addr("http")).unwrap();
    half.write_all(b"POST /orders HTTP/1.1\r\nhost: x\r\ncontent-length: 9\r\n\r\n{")
        .unwrap();
    let mail = TcpStream::connect(served.addr("smtp")).unwrap();
    let silent = TcpStream::connect(served.addr("https")).unwrap();
    let (code, listed, _) = served.ask(&["holds", "wait", "--timeout", "20s"]);
    assert!(code == 0 && listed.contains("deliveries.append"), "{listed}");
    let (code, log) = served.terminate();
    assert_eq!(code, 0, "{log}");
    let mut rest = Vec::new();
    drop(hung.read_to_end(&mut rest));
    assert_eq!(rest, b"");
    drop((held, half, mail, silent));
}

#[test]
fn a_taken_port_says_which_listener_which_address_and_how_to_move_it() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let addr = taken.local_addr().unwrap().to_string();
    for (flag, name) in [("--http", "http"), ("--smtps", "smtps")] {
        let mut arguments = FREE_PORTS;
        let place = arguments.iter().position(|argument| *argument == flag).unwrap();
        arguments[place + 1] = &addr;
        let (code, out, err) = run(&mut ackdrop(&arguments));
        assert_eq!((code, out.as_str()), (2, ""));
        assert!(
            err.starts_with(&format!(
                "ackdrop: cannot start: the {name} listener cannot take {addr}: Address already in use"
            )),
            "{err}"
        );
        assert!(
            err.contains(&format!("move it with {flag} ADDR:PORT")) && err.contains(&format!("{flag} off")),
            "{err}"
        );
        assert_eq!(err.lines().count(), 1, "{err}");
    }
}

#[test]
fn all_taken_ports_are_told_at_once_and_which_of_them_another_ackdrop_holds() {
    let other = Served::start(&["--log", "off"], &[]);
    let stranger = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = [
        other.addr("http").to_string(),
        stranger.local_addr().unwrap().to_string(),
        other.addr("smtp").to_string(),
    ];
    let (code, _, err) = run(&mut ackdrop(&[
        "--http", &taken[0], "--https", &taken[1], "--smtp", &taken[2], "--smtps", "off",
    ]));
    assert_eq!((code, err.lines().count()), (2, 3), "{err}");
    for (line, (addr, is_ackdrop)) in err.lines().zip(taken.iter().zip([true, false, true])) {
        assert!(
            line.contains(&format!("cannot take {addr}: Address already in use")),
            "{err}"
        );
        assert_eq!(line.contains("by another ackdrop"), is_ackdrop, "{err}");
    }
}

#[test]
fn a_client_that_takes_a_port_with_tls_for_one_without_is_one_line_in_the_log() {
    let mut served = Served::start(&[], &[]);
    // A mail client waits for a greeting.
    let silent = TcpStream::connect(served.addr("smtps")).unwrap();
    let hello = b"\x16\x03\x01\x00\x05hello";
    for (kind, sent, line) in [
        ("http", &hello[..], "which is a port without TLS"),
        ("smtp", hello, "which is a port without TLS"),
        (
            "https",
            b"GET / HTTP/1.1\r\n\r\n",
            "spoke without TLS to a port that wants TLS",
        ),
    ] {
        let mut client = TcpStream::connect(served.addr(kind)).unwrap();
        client.write_all(sent).unwrap();
        let logged = served.log_line();
        assert!(logged.contains(line), "{kind}: {logged}");
    }
    let logged = served.log_line();
    assert!(logged.contains("the client said nothing"), "{logged}");
    drop(silent);
    assert_eq!(served.terminate().1.lines().count(), 1, "nothing but the end follows");
}

#[test]
fn every_problem_of_the_settings_is_told_at_once_with_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("ackdrop.toml");
    std::fs::write(&file, "http_body = \"many\"\ncolour = 1\n").unwrap();
    let path = file.to_str().unwrap();
    let (code, out, err) = run(ackdrop(&[
        "serve",
        "--config",
        path,
        "--http",
        "nonsense",
        "--idle-timeout",
        "never",
    ])
    .env("ACKDROP_LOG", "loud")
    .env("ACKDROP_HTPP", "x"));
    assert_eq!((code, out.as_str()), (2, ""));
    assert!(err.starts_with("ackdrop: the settings are wrong\n"), "{err}");
    for words in [
        "--http: `nonsense` is no address".to_owned(),
        "--idle-timeout: `never`".to_owned(),
        "ACKDROP_LOG: `loud` is none of text, json, off".to_owned(),
        "ACKDROP_HTPP: is no variable that ackdrop knows; did you mean ACKDROP_HTTP".to_owned(),
        format!("{path}: http_body: `many` is no size"),
        format!("{path}: colour"),
    ] {
        assert!(err.contains(&words), "{words} is missing in\n{err}");
    }
    assert_eq!(err.lines().count(), 7, "{err}");
}

#[test]
fn wrong_rules_are_told_all_at_once_with_their_places() {
    let mut arguments = FREE_PORTS.to_vec();
    arguments.extend([
        "--fault",
        "explode",
        "--fault",
        "pass; provider=ordres",
        "--fault",
        "pass",
    ]);
    let (code, _, err) = run(ackdrop(&arguments).env("ACKDROP_FAULT", "refuse; how=reset"));
    assert_eq!(code, 2);
    for words in [
        "--fault #1: ",
        "\"explode\"",
        "drop-after-commit",
        "--fault #2: ",
        "\"ordres\"",
        "orders",
        "ACKDROP_FAULT: ",
        "how",
    ] {
        assert!(err.contains(words), "{words} is missing in\n{err}");
    }
}

#[test]
fn an_unknown_flag_and_an_unknown_command_are_wrong_usage() {
    for arguments in [&["--htpp", "x"][..], &["sats"], &["serve", "now"], &["faults", "add"]] {
        let (code, out, err) = run(&mut ackdrop(arguments));
        assert_eq!((code, out.as_str()), (2, ""), "{arguments:?}");
        assert!(err.contains("error: ") && err.contains("--help"), "{err}");
    }
    let (_, _, err) = run(&mut ackdrop(&["--htpp", "x"]));
    assert!(err.contains("--http"), "{err}");
    let (code, out, err) = run(&mut ackdrop(&["--help"]));
    assert_eq!((code, err.as_str()), (0, ""));
    assert!(out.contains("Exit codes") && out.contains("--fault"), "{out}");
    assert_eq!(
        run(&mut ackdrop(&["--version"])).1,
        concat!("ackdrop ", env!("CARGO_PKG_VERSION"), "\n")
    );
}

#[test]
fn an_open_admin_api_on_all_interfaces_is_warned_of() {
    let mut served = Served::start(&["--http", "0.0.0.0:0"], &[]);
    assert!(served.log_line().contains("--admin-token"));
}

#[test]
fn the_log_has_one_line_an_attempt() {
    let mut served = Served::start(&["--fault", "drop-after-commit; how=reset; on=1"], &[]);
    assert_eq!(served.order("order-17"), "");
    let line = served.log_line();
    let (time, text) = line.split_once(" orders ").unwrap();
    assert!(time.contains('T') && time.ends_with("INFO"), "{line}");
    assert_eq!(text, "orders.create key=order-17 accepted withheld(reset) fault=f1");
    served.order("a\\nb orders orders.create");
    let line = served.log_line();
    assert!(
        line.ends_with(r#"key="a\nb orders orders.create" accepted answered"#),
        "{line}"
    );
    let (_, rest) = served.terminate();
    assert_eq!(rest.lines().count(), 1, "{rest}");
    assert!(rest.contains("stopping"), "{rest}");
}

#[test]
fn the_log_is_json_or_nothing_where_that_is_asked_for() {
    let mut served = Served::start(&["--log", "json"], &[]);
    served.order("a");
    let line: serde_json::Value = serde_json::from_str(&served.log_line()).unwrap();
    assert_eq!(
        line["fields"]["message"],
        "orders orders.create key=a accepted answered"
    );
    let served = Served::start(&[], &[("ACKDROP_LOG", "off")]);
    served.order("a");
    assert_eq!(served.terminate().1, "");
}

#[test]
fn a_log_that_nobody_reads_stops_nothing_and_is_whole_once_it_is_read() {
    let mut served = Served::start(&[], &[]);
    // A pipe takes 64 KiB.
    let long = "x".repeat(8 << 10);
    let lines = 20;
    for n in 0..lines {
        let answer = served.call(&format!(
            "GET /{n}/{long} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n"
        ));
        assert!(answer.starts_with("HTTP/1.1 404"), "call {n}: {answer:?}");
    }
    assert_eq!(served.ask(&["ready"]).0, 0);
    for n in 0..lines {
        assert!(served.log_line().contains(&format!("unmatched GET /{n}/{long}")));
    }
    let (code, rest) = served.terminate();
    assert_eq!((code, rest.lines().count()), (0, 1), "{rest}");
}

#[test]
fn it_ends_though_nobody_reads_its_log() {
    let served = Served::start(&[], &[]);
    let long = "x".repeat(60 << 10);
    for _ in 0..4 {
        served.call(&format!("GET /{long} HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n"));
    }
    assert_eq!(served.terminate().0, 0);
}
