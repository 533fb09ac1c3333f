//! What a drill says and writes when it cannot run, or ends early.

use std::path::Path;
use std::process::{Output, Stdio};

use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;

use super::command::{drill, report};
use crate::support::{App, is_installed, with};

const REPORTS: [&str; 8] = [
    "--junit",
    "r.xml",
    "--badge",
    "r.svg",
    "--html",
    "r.html",
    "--markdown",
    "r.md",
];
const OLD: &str = "green, from the last run";

/// Returns a drill in a folder that has old reports.
fn over_old_reports(folder: &Path, arguments: &[&str]) -> Command {
    for flag in REPORTS.chunks(2) {
        std::fs::write(folder.join(flag[1]), OLD).unwrap();
    }
    std::fs::write(folder.join("empty.json"), "{}").unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    command.arg("drill").args(REPORTS).args(arguments).current_dir(folder);
    command.env("XDG_CACHE_HOME", folder).kill_on_drop(true);
    command
}

#[track_caller]
fn assert_all_inconclusive(folder: &Path) {
    for (file, part) in [
        ("r.xml", "errors=\"1\""),
        ("r.svg", "inconclusive"),
        ("r.html", "Inconclusive"),
        ("r.md", "Inconclusive"),
    ] {
        let text = std::fs::read_to_string(folder.join(file)).unwrap();
        assert!(text.contains(part), "{file}: {text}");
    }
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test]
async fn no_old_report_survives_a_drill_that_cannot_run() {
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let down = format!("http://{}", closed.local_addr().unwrap());
    for arguments in [
        &["--url", &down, "--", "true"][..],
        &["broken.json"],
        &["--seed", "broken.json", "--", "true"],
        &["--seed", "empty.json", "--", "no-such-command"],
        &["--only", "no-such-scenario", "--", "true"],
        &[],
    ] {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("broken.json"), r#"{"nodes": ["#).unwrap();
        let output = over_old_reports(folder.path(), &[&["--json"], arguments].concat())
            .output()
            .await
            .unwrap();
        let json: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
        assert_eq!(output.status.code(), Some(2), "{output:?}");
        assert!(
            json["verdict"] == "inconclusive" && json["error"].is_string(),
            "{json:#}"
        );
        assert_all_inconclusive(folder.path());
    }
}

#[tokio::test]
async fn no_old_report_survives_a_killed_drill() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = over_old_reports(folder.path(), &["--seed", "empty.json", "--", "sleep", "2"]);
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    while !lines.next_line().await.unwrap().unwrap().starts_with("Running") {}
    child.kill().await.unwrap();
    assert_all_inconclusive(folder.path());
}

#[tokio::test]
async fn a_report_never_replaces_a_workflow() {
    let folder = tempfile::tempdir().unwrap();
    let workflow = folder.path().join("order.json");
    std::fs::write(&workflow, r#"{"nodes": []}"#).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    let output = command
        .args(["drill", "--html"])
        .arg(&workflow)
        .args(["--", "true"])
        .output()
        .await
        .unwrap();
    assert!(stderr(&output).contains("is no earlier report"), "{output:?}");
    assert_eq!(std::fs::read_to_string(workflow).unwrap(), r#"{"nodes": []}"#);
}

#[tokio::test]
async fn an_error_after_a_duplicate_does_not_hide_it() {
    if !is_installed("curl") {
        return;
    }
    // The two runs of the baseline and the first scenario sweep twice each.
    let sweep = r#"echo >> "$STATE/sweeps"; [ $(wc -l < "$STATE/sweeps") -le 6 ] || exit 127"#;
    let flags = ["--sweep", sweep, "--seed", "/dev/null"];
    let found = report(&["no-answer", "error-answer"], &flags, "twice charge").await;
    assert_eq!(found["verdict"], "duplicate", "{found:#}");
    assert!(
        found["findings"].to_string().contains("the sweeper did not start"),
        "{found:#}"
    );
}

#[tokio::test]
async fn a_failed_command_shows_its_last_lines() {
    let script = "echo 'Fatal: no such table'; printf 'Error: first\\n  at second\\n  at third\\n' >&2; exit 3";
    let said = stderr(&drill(&[], script).await.output);
    assert!(
        said.contains("Error: first\n    at second") && said.contains("Fatal: no such table"),
        "{said}"
    );
}

#[tokio::test]
async fn a_failed_handshake_is_named_and_is_no_pass() {
    if !is_installed("curl") {
        return;
    }
    let distrusts = r#"(unset CURL_CA_BUNDLE SSL_CERT_FILE; call -x "$HTTPS_PROXY" https://api.stripe.com/v1/charges -d a=1 2> /dev/null)"#;
    let said = stderr(&drill(&[], distrusts).await.output);
    assert!(
        said.contains("TLS handshake with ackdrop failed, for api.stripe.com"),
        "{said}"
    );
    let swallows = format!(r#"{distrusts}; charge -H "Idempotency-Key: $0""#);
    let found = report(&["no-answer"], &[], &swallows).await;
    assert_eq!(found["verdict"], "inconclusive", "{found:#}");
    assert!(
        found["findings"][0]["title"].as_str().unwrap().contains("TLS"),
        "{found:#}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_drill_first_names_the_server_that_it_joins() {
    with(
        |b| b,
        async |app: &App| {
            let url = format!("http://{}", app.http());
            let said = stderr(&drill(&["--url", &url], "exit 3").await.output);
            assert!(
                said.starts_with(&format!("Using the ackdrop server at {url}.")),
                "{said}"
            );
        },
    )
    .await;
}
