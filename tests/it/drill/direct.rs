//! Calls that ignore the proxy. Each test has a loopback address of its own, whose mail port stands for the real service.

use std::net::TcpListener;
use std::process::Command;

#[cfg(target_os = "linux")]
use seccompiler::{BpfProgram, SeccompAction, SeccompFilter};
use serde_json::json;

use super::command::{drill, report};
use super::{post, workflow};
use crate::support::{App, is_installed, with};

const KEYED: &str = r#"charge -H "Idempotency-Key: $0""#;

/// Returns the listener, and a command that connects to it and ignores its failure. `None` where nothing can be blocked.
async fn real_service(number: u8) -> Option<(TcpListener, String)> {
    if !is_installed("curl") {
        return None;
    }
    let plain = report(&["1:no-answer"], &[], KEYED).await;
    if plain["direct_connections"]["blocked_ports"] == json!([]) {
        let note = plain["direct_connections"]["note"].as_str().unwrap();
        assert!(note.contains("are not blocked") && note.contains("Linux"), "{note}");
        crate::support::skip("Linux 6.7 with Landlock");
        return None;
    }
    assert_eq!(plain["verdict"], "safe");
    let listener = TcpListener::bind(format!("127.0.7.{number}:2587")).unwrap();
    listener.set_nonblocking(true).unwrap();
    Some((
        listener,
        format!("env -i curl -sS -m 0.2 http://127.0.7.{number}:2587/ || true"),
    ))
}

#[tokio::test]
async fn a_direct_call_is_blocked_and_named_and_the_drill_is_inconclusive() {
    let Some((real, call)) = real_service(1).await else {
        return;
    };
    let script = format!("{call}; {KEYED}");
    let found = report(&["1:no-answer"], &[], &script).await;
    assert_eq!(found["verdict"], "inconclusive");
    let (blocked, finding) = (&found["direct_connections"]["blocked"][0], &found["findings"][0]);
    assert_eq!(
        (&blocked["host"], &blocked["port"]),
        (&json!("127.0.7.1"), &json!(2587))
    );
    assert!(finding["why"].as_str().unwrap().contains("127.0.7.1:2587"), "{finding}");
    assert!(
        finding["fix"].as_str().unwrap().contains("--allow-port 2587"),
        "{finding}"
    );
    let flag: Vec<_> = finding["assume"].as_str().unwrap().split(' ').collect();
    assert_eq!(report(&["1:no-answer"], &flag, &script).await["verdict"], "safe");
    assert_eq!(
        report(&["1:no-answer"], &[], &format!("{call}; twice charge")).await["verdict"],
        "duplicate"
    );
    let unrelated = report(&["1:no-answer"], &["--assume", "not-retried=*"], &script).await;
    assert_eq!(unrelated["verdict"], "inconclusive");
    let error = report(&[], &[], &call).await["error"].to_string();
    assert!(
        error.contains("A direct connection to 127.0.7.1:2587 was blocked"),
        "{error}"
    );
    assert!(real.accept().is_err(), "the real service was reached");
}

#[tokio::test]
async fn a_silent_call_is_blocked_too_and_the_report_says_that_it_cannot_be_seen() {
    let Some((real, call)) = real_service(2).await else {
        return;
    };
    let text = drill(&["--only", "1:no-answer"], &format!("({call}) 2>/dev/null; {KEYED}"))
        .await
        .text();
    assert!(
        text.starts_with('✓') && text.contains("not every attempt can be listed"),
        "{text}"
    );
    let worker = [
        "--quiet",
        "200ms",
        "--worker-kill",
        "kill -9 -$(cat pid)",
        "--worker-start",
        &call,
    ];
    for (scenario, flags) in [("1:no-answer", &["--sweep", &call][..]), ("1:killed", &worker)] {
        let found = report(&[scenario], flags, &format!("echo $$ > pid; {KEYED}")).await;
        assert_eq!(
            found["direct_connections"]["blocked"][0]["host"], "127.0.7.2",
            "{found:#}"
        );
    }
    assert!(real.accept().is_err(), "the real service was reached");
}

#[tokio::test]
async fn multipath_tcp_is_no_way_around() {
    let Some((real, _)) = real_service(5).await.filter(|_| is_installed("python3")) else {
        return;
    };
    let call = r#"python3 -I -c 'import socket; socket.socket(socket.AF_INET, socket.SOCK_STREAM, 262).connect(("127.0.7.5", 2587))'"#;
    report(&["1:no-answer"], &[], &format!("{call}; {KEYED}")).await;
    assert!(real.accept().is_err(), "the real service was reached");
}

#[cfg(target_os = "linux")]
#[test]
fn without_landlock_a_drill_warns_and_env_runs_nothing() {
    // The filter stands for an old kernel. It holds for this thread and what it starts.
    let without_landlock = || {
        let calls = [(libc::SYS_landlock_create_ruleset, Vec::new())].into();
        let missing = SeccompAction::Errno(libc::ENOSYS.unsigned_abs());
        let filter = SeccompFilter::new(
            calls,
            SeccompAction::Allow,
            missing,
            std::env::consts::ARCH.try_into().unwrap(),
        );
        seccompiler::apply_filter(&BpfProgram::try_from(filter.unwrap()).unwrap()).unwrap();
        let job = format!("{} env --block-direct -- true", env!("CARGO_BIN_EXE_ackdrop"));
        let (folder, mut command) = (
            tempfile::tempdir().unwrap(),
            Command::new(env!("CARGO_BIN_EXE_ackdrop")),
        );
        command
            .args(["drill", "--json", "--", "sh", "-c", &job])
            .env("XDG_CACHE_HOME", folder.path());
        command.output().unwrap()
    };
    let output = std::thread::spawn(without_landlock).join().unwrap();
    let warning = "Direct calls to real services are not blocked: this system lacks Landlock for TCP (Linux 6.7).";
    assert!(
        String::from_utf8_lossy(&output.stderr).starts_with(warning),
        "{output:?}"
    );
    let found: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(
        found["direct_connections"],
        json!({"blocked_ports": [], "blocked": [], "note": warning})
    );
    assert!(
        found["error"].as_str().unwrap().contains("Nothing was run"),
        "{found:#}"
    );
}

#[tokio::test]
async fn other_ports_and_allowed_ones_stay_open() {
    let Some((real, call)) = real_service(3).await else {
        return;
    };
    let database = TcpListener::bind("127.0.0.1:0").unwrap();
    database.set_nonblocking(true).unwrap();
    let query = format!("curl -s -m 0.2 {}", database.local_addr().unwrap());
    assert_eq!(
        report(&["1:no-answer"], &[], &format!("{query}; {KEYED}")).await["verdict"],
        "safe"
    );
    assert!(database.accept().is_ok());
    for (port, note) in [
        ("2587", "blocked, except 2587"),
        ("all", "not blocked: every port is allowed"),
    ] {
        let found = report(&["1:no-answer"], &["--allow-port", port], &format!("{call}; {KEYED}")).await;
        assert!(
            found["direct_connections"]["note"].as_str().unwrap().contains(note),
            "{found:#}"
        );
        assert!(
            found["cells"][0]["repeat"]
                .as_str()
                .unwrap()
                .contains(&format!("--allow-port {port}"))
        );
        assert!(std::iter::from_fn(|| real.accept().ok()).count() > 0);
    }
}

#[tokio::test]
async fn the_alternative_mail_ports_are_blocked() {
    if real_service(8).await.is_none() {
        return;
    }
    // Of 26, 588 and 8465, only this one can be bound without root.
    let real = TcpListener::bind("127.0.7.8:8465").unwrap();
    real.set_nonblocking(true).unwrap();
    let script = format!("env -i curl -sS -m 0.2 smtp://127.0.7.8:8465/; {KEYED}");
    let found = report(&["1:no-answer"], &[], &script).await;
    let direct = &found["direct_connections"];
    assert_eq!(direct["blocked"][0]["port"], 8465, "{found:#}");
    assert!(real.accept().is_err(), "the real service was reached");
    let ports = direct["blocked_ports"].as_array().unwrap();
    assert!(ports.contains(&json!(26)) && ports.contains(&json!(588)), "{direct}");
}

#[tokio::test(flavor = "multi_thread")]
async fn env_blocks_on_request() {
    let Some((real, call)) = real_service(4).await else {
        return;
    };
    with(
        |b| b,
        async |app: &App| {
            let script = format!(r#"{call}; curl -sf "$ACKDROP_URL/hooks/a" -d 1"#);
            let block = ["--block-direct", "--allow-port", "2587"];
            for (flags, is_reached) in [(&block[..1], false), (&block, true), (&[], true)] {
                let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
                command
                    .args(["env", "--url", &format!("http://{}", app.http())])
                    .args(flags);
                let output = command.args(["--", "sh", "-c", &script]).output().unwrap();
                assert!(output.status.success(), "{output:?}");
                assert_eq!(real.accept().is_ok(), is_reached, "{flags:?}");
            }
            assert_eq!(app.effects("delivery"), 3);
        },
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_of_a_url_says_first_and_last_that_nothing_is_blocked() {
    with(
        |b| b,
        async |app: &App| {
            let suite = app.http();
            let shop =
                workflow(move |event: String| async move { if post(suite, "paid", &event).await { 200 } else { 500 } })
                    .await;
            let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
            command.args([
                "drill",
                &format!("http://{shop}/"),
                "-d",
                "{{run}}",
                "--url",
                &format!("http://{suite}"),
            ]);
            let output = command
                .args(["--only", "1:no-answer", "--quiet", "200ms"])
                .output()
                .unwrap();
            let warning = "Direct calls to real services are not blocked: the workflow runs outside the drill.";
            assert!(
                String::from_utf8_lossy(&output.stderr)
                    .lines()
                    .nth(1)
                    .unwrap()
                    .starts_with(warning),
                "{output:?}"
            );
            assert!(String::from_utf8_lossy(&output.stdout).contains(warning), "{output:?}");
        },
    )
    .await;
}
