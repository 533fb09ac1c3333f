//! What a drill makes of its files and flags before it starts an n8n.

use std::io::Write as _;
use std::process::{Command, Stdio};

use crate::support::encodings;

const WORKFLOW: &str = r#"{"name": "Grüße", "nodes": [{"name": "Shop", "type": "n8n-nodes-base.webhook"}]}"#;
/// Ends a drill once all files are read and found right, before an n8n is looked for.
const NO_N8N: [&str; 2] = ["--n8n", "../2"];
const ALL_READ: &str = "`../2` is no version of n8n";

/// Runs a drill that cannot run, in a folder with these files, and returns what it says.
fn said(arguments: &[&str], files: &[(&str, &[u8])], input: &[u8]) -> String {
    said_by("drill", arguments, files, input)
}

fn said_by(subcommand: &str, arguments: &[&str], files: &[(&str, &[u8])], input: &[u8]) -> String {
    let folder = tempfile::tempdir().unwrap();
    std::fs::create_dir(folder.path().join("empty")).unwrap();
    for (name, content) in files {
        std::fs::write(folder.path().join(name), content).unwrap();
    }
    let mut command = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    command
        .arg(subcommand)
        .args(arguments)
        .current_dir(&folder)
        .env("XDG_CACHE_HOME", folder.path());
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop(child.stdin.take().unwrap().write_all(input));
    let output = child.wait_with_output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{said}");
    assert!(!said.contains("Starting an n8n"), "{said}");
    said
}

#[test]
fn workflow_event_and_credentials_are_read_in_every_encoding_and_from_standard_input() {
    let texts = [
        WORKFLOW,
        r#"{"id": 1{run}, "name": "ü {run}"}"#,
        r#"{"type": "postgres", "data": {}}"#,
    ];
    let [workflows, events, credentials] = texts.map(encodings);
    for (at, workflow) in workflows.iter().enumerate() {
        let files = [
            ("flow.TXT", &workflow[..]),
            ("event", &events[at]),
            ("own.json", &credentials[at]),
        ];
        let mut names = ["flow.TXT", "@event", "own.json"];
        names[at % 3] = ["-", "@-", "-"][at % 3];
        let arguments = [
            names[0],
            "-d",
            names[1],
            "--credentials",
            names[2],
            NO_N8N[0],
            NO_N8N[1],
        ];
        let said = said(&arguments, &files, files[at % 3].1);
        assert!(said.contains(ALL_READ), "{arguments:?}: {said}");
    }
    assert!(said(&["/dev/stdin", NO_N8N[0], NO_N8N[1]], &[], WORKFLOW.as_bytes()).contains(ALL_READ));
}

#[test]
fn a_wrong_target_is_rejected_with_the_cause() {
    let two = format!("[{WORKFLOW}, {}]", WORKFLOW.replace("Grüße", r"Other\u001b[2J"));
    let manual = WORKFLOW.replace("webhook", "manualTrigger");
    let files: [(&str, &[u8]); 5] = [
        ("a.json", WORKFLOW.as_bytes()),
        ("two.json", two.as_bytes()),
        ("manual.json", manual.as_bytes()),
        ("cut.json", b"{"),
        ("untyped.json", br#"{"nodes": ["a", 1]}"#),
    ];
    for (arguments, reason) in [
        (&["missing.txt"][..], "cannot read missing.txt: there is no such file"),
        (&["empty"], "empty: there is no n8n workflow to drill in it"),
        (&["-"], "standard input: it is empty"),
        (&["-", "-d", "@-"], "only one argument can read standard input"),
        (&["localhost:5678/webhook/order"], "put http:// in front"),
        (
            &["a.json", "http://localhost:5678/"],
            "a drill takes one URL, or workflow files",
        ),
        (&["python", "worker.py"], "A command stands behind --"),
        (&["a.json", "two.json", "cut.json", NO_N8N[0], NO_N8N[1]], ALL_READ),
        (&["a.json", "--sweep", "cut.json"], "cut.json: no JSON: EOF"),
        (&[".", "--shard", "3/2"], "write K/N with K from 1 to N"),
        (&["cut.json"], "cut.json: no JSON: EOF"),
        (&["untyped.json"], "node 1 has no `type`"),
        (
            &["two.json", "--workflow", "Third"],
            "There are:\n  Grüße\n  Other\\u{1b}[2J\n",
        ),
        (&["two.json", "--workflow", "Grüße", NO_N8N[0], NO_N8N[1]], ALL_READ),
        (
            &["a.json", "-d", "order=17"],
            "the event of a workflow file must be JSON",
        ),
        (&["a.json", "--credentials", "a.json"], "has no `type`"),
        (&["a.json", "--n8n", "3.0.1"], "n8n 3 comes only as a Docker image"),
        (&["manual.json", "-H", "X-Shop: berlin"], "-H is for a Webhook node"),
        (
            &["a.json", "--html", "/nowhere/report.html"],
            "there is no folder /nowhere",
        ),
        (
            &["a.json", "--allow-port", "web"],
            "give `all`, or one of the blocked ports: 25, 26, 80,",
        ),
    ] {
        let said = said(arguments, &files, b"");
        assert!(said.contains(reason), "{reason} is not in: {said}");
    }
}

#[test]
fn an_older_npm_gets_its_flag_and_an_installation_without_n8n_is_not_kept() {
    // Rejects the lock file as npm 10 does, and then reports success without installing anything.
    const NPM: &str = r#"#!/bin/sh
case "$*" in
ci*--legacy-peer-deps* | rebuild*) ;;
*) printf 'npm error %s\n' 'code EUSAGE' 1 2 3 4 5 6 >&2; exit 1 ;;
esac"#;
    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("a.json"), WORKFLOW).unwrap();
    // A shell writes the program, because one that this process has open while another test forks cannot be run.
    let script = r#"printf '%s\n' "$1" > npm; chmod +x npm; PATH=$PWD XDG_CACHE_HOME=$PWD exec "$0" drill a.json"#;
    let mut command = Command::new("sh");
    command.args(["-c", script, env!("CARGO_BIN_EXE_ackdrop"), NPM]);
    let output = command.current_dir(&folder).output().unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(2), "{said}");
    assert!(said.contains("npm reported success, but it has no program"), "{said}");
    assert!(!folder.path().join("ackdrop/n8n-2.41.1").exists());
}

#[test]
fn a_flag_without_effect_is_named() {
    // A second, wrong flag ends each drill before it calls anything.
    for (arguments, flags) in [
        (&["a.json", "-X", "PUT", "--jobs", "4"][..], &["-X", "--jobs"][..]),
        (
            &["--demo", "-d", "a", "-H", "A: b", "--sign", "stripe:whsec_a"],
            &["-d", "-H", "--sign"],
        ),
        (&["a.json", "--allow-port", "5432"], &["--allow-port"]),
        (&["a.json", "--sweep", "true", "--sweep-data", "{}"], &["--sweep-data"]),
        (
            &[
                "http://127.0.0.1:9/",
                "--no-mending",
                "--n8n",
                "2",
                "--credentials",
                "a",
                "--allow-port",
                "80",
            ],
            &["--allow-port", "--credentials", "--n8n", "--no-mending"],
        ),
        (
            &[
                "http://127.0.0.1:9/",
                "-X",
                "PUT",
                "--sweep",
                "true",
                "--allow-port",
                "80",
            ],
            &[],
        ),
    ] {
        let said = said(&[arguments, &["--html", "/nowhere/report.html"]].concat(), &[], b"");
        let named = said
            .lines()
            .filter_map(|line| line.strip_prefix("ackdrop: ")?.split_once(" has no effect: "));
        assert_eq!(named.map(|(flag, _)| flag).collect::<Vec<_>>(), flags, "{said}");
    }
}

#[test]
fn the_shards_of_a_folder_report_each_broken_file_once_in_every_format() {
    let folder = tempfile::tempdir().unwrap();
    let names = ["a.json", "b|<i>.JSON", "deep/c.json"];
    for (name, text) in names
        .map(|name| (name, "{"))
        .into_iter()
        .chain([("node_modules/d.json", "{"), ("package.json", "{}")])
    {
        let file = folder.path().join("set").join(name);
        std::fs::create_dir_all(file.parent().unwrap()).unwrap();
        std::fs::write(file, text).unwrap();
    }
    let drill = |shard: &str| {
        let arguments = [
            "drill",
            "set",
            "set/a.json",
            "--json",
            "--junit=x",
            "--markdown=m",
            "--html=h",
            "--badge=b",
            "--shard",
            shard,
        ];
        let output = Command::new(env!("CARGO_BIN_EXE_ackdrop"))
            .args(arguments)
            .current_dir(&folder)
            .output()
            .unwrap();
        let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        let files = report["workflows"]
            .as_array()
            .unwrap()
            .iter()
            .map(|drill| drill["file"].as_str().unwrap().replace("set/", ""));
        (output.status.code().unwrap(), files.collect::<Vec<_>>())
    };
    let written = |name: &str| std::fs::read_to_string(folder.path().join(name)).unwrap();
    assert_eq!(drill("1/2"), (2, vec![names[0].to_owned(), names[2].to_owned()]));
    assert_eq!(drill("2/2"), (2, vec![names[1].to_owned()]));
    assert_eq!(drill("4/4"), (0, Vec::new()));
    assert!(written("b").contains("not everything was tried"));
    assert_eq!(drill("1/1").1, names);
    assert_eq!(written("x").matches("<error ").count(), 3);
    assert!(
        written("m").contains(r"| ? | set/b\|\<i\>.JSON | Could not run"),
        "{}",
        written("m")
    );
    assert!(written("m").contains("- set/package.json: no n8n workflow"));
    assert!(written("h").contains("set/b|&lt;i&gt;.JSON") && !written("h").contains("<i>.JSON"));
}

#[test]
fn the_default_n8n_is_installed_from_the_lock_file_with_progress() {
    use std::os::unix::fs::PermissionsExt as _;

    let folder = tempfile::tempdir().unwrap();
    let npm = r#"#!/bin/sh
for prefix; do :; done
for n in $(seq 450); do echo "npm http fetch GET 200 /a/-/a-$n.tgz" >&2; done
echo "npm $1 with $(grep -c '"node_modules/n8n"' "$prefix/package-lock.json") locked n8n" >&2
exit 1"#;
    std::fs::write(folder.path().join("npm"), npm).unwrap();
    std::fs::set_permissions(folder.path().join("npm"), std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::write(folder.path().join("a.json"), WORKFLOW).unwrap();
    let path = format!("{}:{}", folder.path().display(), std::env::var("PATH").unwrap());
    let mut drill = Command::new(env!("CARGO_BIN_EXE_ackdrop"));
    drill.args(["drill", "a.json", "--n8n", "2.41.1"]).current_dir(&folder);
    let said = drill
        .env("PATH", path)
        .env("XDG_CACHE_HOME", folder.path())
        .output()
        .unwrap()
        .stderr;
    let said = String::from_utf8(said).unwrap();
    assert!(
        said.contains("  400 of at most ") && said.contains("npm ci with 1 locked n8n"),
        "{said}"
    );
}

#[test]
fn a_repair_rejects_wrong_arguments_before_it_starts() {
    let two = format!("[{WORKFLOW}, {}]", WORKFLOW.replace("Grüße", "Other"));
    let files: [(&str, &[u8]); 4] = [
        ("a.json", WORKFLOW.as_bytes()),
        ("two.json", two.as_bytes()),
        ("cut.json", b"{"),
        (
            "databases.json",
            br#"[{"name": "Shop", "type": "postgres", "data": {}}, {"name": "Test", "type": "postgres", "data": {}}]"#,
        ),
    ];
    for (arguments, why) in [
        (&["a.json"][..], ALL_READ),
        (&["two.json", "--workflow", "Other"], ALL_READ),
        (
            &["a.json", "-o", "./a.json"],
            "--output must name a file that this command does not use",
        ),
        (&["a.json", "--html", "a.fixed.json"], "--html must name"),
        (&["a.json", "-o", "nowhere/b.json"], "there is no folder nowhere"),
        (
            &["a.json", "--id", "{{ $execution.id }}"],
            "$execution differs when the event comes again",
        ),
        (&["a.json", "--store", "postgres"], "--credentials"),
        (
            &["a.json", "--store", "postgres", "--credentials", "databases.json"],
            "a.json names no postgres credential, and --credentials has several: \"Shop\", \"Test\".",
        ),
        (&["two.json"], "choose one with --workflow"),
        (&["cut.json"], "cut.json: no JSON"),
        (&["empty"], "one n8n workflow file"),
        (&["-"], "one n8n workflow file"),
    ] {
        let said = said_by("fix", &[arguments, &NO_N8N].concat(), &files, b"");
        assert!(said.contains(why), "{arguments:?}: {said}");
    }
}

#[test]
fn an_event_that_is_no_json_and_a_repeated_key_in_a_seed_get_a_warning() {
    let drill = |event: &str, seed: &str| {
        let files = [("flow.json", WORKFLOW), ("event.json", event), ("seed.json", seed)];
        let arguments = [&["flow.json", "-d", "@event.json", "--seed", "seed.json"][..], &NO_N8N].concat();
        said(&arguments, &files.map(|(name, text)| (name, text.as_bytes())), b"")
    };
    let text = drill(r#"{"n": {run}, m: 1}"#, r#"{"stripe": {}, "stripe": {}}"#);
    assert!(
        text.contains("event.json, line 1, column 14: this is no JSON"),
        "{text}"
    );
    assert!(text.contains("seed.json: `stripe` is repeated in line 1"), "{text}");
    let text = drill(r#"{"n": {run}}"#, r#"{"stripe": {}}"#);
    assert!(text.contains(ALL_READ) && !text.contains(".json"), "{text}");
}
