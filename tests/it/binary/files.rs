//! Files as people save them, for the server and its commands.

use std::io::Write as _;
use std::process::Stdio;

use super::{FREE_PORTS, Served, ackdrop, run};
use crate::support::encodings;

const SEED: &str = r#"{"stripe": {"customers": {"cus_123": {"name": "Grüße"}}}}"#;
const RULES: &str =
    "# Receipts\r\ndrop-after-commit; provider=smtp; subject=Für; on=1\r\n\r\nrefuse; provider=stripe; status=402\r\n";

fn get(served: &Served, path: &str) -> String {
    served.call(&format!(
        "GET {path} HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer sk_test_1\r\nconnection: close\r\n\r\n"
    ))
}

#[test]
fn config_seed_and_provider_are_read_in_every_encoding_and_beside_the_config() {
    let provider = include_str!("../../project/compat/samples/format-1/shop.toml");
    let config = "seed = 'seed.JSON'\nprovider = ['shop.toml']\n";
    let files =
        [("c.toml", config), ("seed.JSON", SEED), ("shop.toml", provider)].map(|(name, text)| (name, encodings(text)));
    for form in 0..files[0].1.len() {
        let folder = tempfile::tempdir().unwrap();
        for (name, forms) in &files {
            std::fs::write(folder.path().join(name), &forms[form]).unwrap();
        }
        let served = Served::start(&["--config", folder.path().join("c.toml").to_str().unwrap()], &[]);
        assert!(get(&served, "/v1/customers/cus_123").contains("Grüße"), "{form}");
        assert!(get(&served, "/_providers").contains("\"shop\""), "{form}");
    }
}

#[test]
fn standard_input_is_read_once_and_a_seed_needs_no_extension() {
    let folder = tempfile::tempdir().unwrap();
    let seed = folder.path().join("seed");
    std::fs::write(&seed, SEED).unwrap();
    let served = Served::start(&["--seed", seed.to_str().unwrap()], &[]);
    assert!(get(&served, "/v1/customers/cus_123").contains("Grüße"));
    let (code, _, err) = run(ackdrop(&FREE_PORTS).args(["--config", "-", "--seed", "-"]));
    assert!(code == 2 && err.contains("only one argument can be `-`"), "{err}");
    std::fs::write(&seed, vec![b' '; (16 << 20) + 1]).unwrap();
    let (code, _, err) = run(ackdrop(&FREE_PORTS).arg("--seed").arg(&seed));
    assert!(code == 2 && err.contains("larger than 16 MiB"), "{err}");
}

#[test]
fn rules_and_expectations_come_from_files_standard_input_and_the_api_in_every_encoding() {
    let (served, folder) = (Served::start(&[], &[]), tempfile::tempdir().unwrap());
    let file = folder.path().join("rules");
    let name = file.to_str().unwrap();
    let json = r#"[{"mode": "drop-after-commit", "provider": "smtp", "subject": "Für"}, {"mode": "refuse", "provider": "stripe"}]"#;
    for (at, bytes) in encodings(RULES).into_iter().chain(encodings(json)).enumerate() {
        std::fs::write(&file, &bytes).unwrap();
        let argument = [name.to_owned(), format!("@{name}"), "-".to_owned()];
        let mut command = ackdrop(&["faults", "add", &argument[at % 3], "--url", &served.url("http")]);
        let (code, out, err) = run(command.stdin(Stdio::from(std::fs::File::open(&file).unwrap())));
        assert!(
            code == 0 && out.contains("Für") && out.contains("refuse"),
            "{at}: {out}{err}"
        );
    }
    let post = |served: &Served, bytes: &[u8]| {
        let mut stream = std::net::TcpStream::connect(served.addr("http")).unwrap();
        let head = format!(
            "POST /_faults HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: {}\r\n\r\n",
            bytes.len()
        );
        stream.write_all(&[head.as_bytes(), bytes].concat()).unwrap();
        std::io::read_to_string(stream).unwrap()
    };
    let wide = &encodings(&format!("[{}1]", r#"{"a":1},"#.repeat(100_000)))[1];
    assert!(post(&Served::start(&["--memory", "64MiB"], &[]), wide).starts_with("HTTP/1.1 413"));
    for bytes in encodings(json) {
        let response = post(&served, &bytes);
        assert!(
            response.starts_with("HTTP/1.1 201") && response.contains("Für"),
            "{response}"
        );
    }
    for bytes in encodings("# Nothing yet\nstripe.charge == 0\n") {
        std::fs::write(&file, bytes).unwrap();
        assert_eq!(served.ask(&["assert", &format!("@{name}")]).0, 0);
    }
    std::fs::write(&file, "refuse\n\n=\n").unwrap();
    let (code, _, err) = served.ask(&["faults", "add", name]);
    assert!(code == 2 && err.contains("rules, line 3: "), "{err}");
    std::fs::write(&file, vec![b'1'; (1 << 20) + 1]).unwrap();
    let (code, _, err) = served.ask(&["deliver", "http://127.0.0.1:9/", "--body", &format!("@{name}")]);
    assert!(code == 2 && err.contains("larger than 1 MiB"), "{err}");
}

#[test]
fn a_repeated_key_in_a_seed_and_a_json_body_that_is_none_get_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file.json");
    let name = file.to_str().unwrap();
    let seed = r#"{"stripe": {"customers": {"cus_1": {}}}, "stripe": {"customers": {"cus_2": {}}}}"#;
    std::fs::write(&file, seed).unwrap();
    let mut served = Served::start(&["--seed", name, "--log", "off"], &[]);
    for id in ["cus_1", "cus_2"] {
        assert!(get(&served, &format!("/v1/customers/{id}")).starts_with("HTTP/1.1 200"));
    }
    let warning = format!("ackdrop: {name}: `stripe` is repeated in line 1; the objects are merged");
    assert_eq!(served.log_line(), warning);

    std::fs::write(&file, "{\n  // from the shop\n}").unwrap();
    let receiver = format!("{}/hooks/in", served.url("http"));
    let (code, _, err) = served.ask(&["deliver", &receiver, "--body", &format!("@{name}")]);
    assert!(
        code == 0 && err.contains("file.json, line 2, column 3: this is no JSON"),
        "{err}"
    );
}

#[test]
fn a_write_that_fails_leaves_the_old_file_and_nothing_else() {
    let folder = tempfile::tempdir().unwrap();
    let (report, served) = (folder.path().join("junit.xml"), Served::start(&[], &[]));
    // With a second link, the file is overwritten and not renamed.
    for names in [1, 2] {
        std::fs::write(&report, "old").unwrap();
        if names == 2 {
            std::fs::hard_link(&report, folder.path().join("twin.xml")).unwrap();
        }
        // A limit on the size of files stands for a full disk.
        let mut command = std::process::Command::new("sh");
        command.args(["-c", r#"trap '' XFSZ; ulimit -f 1; exec "$0" "$@""#]);
        command.arg(ackdrop(&[]).get_program());
        command
            .args(["assert", "--url", &served.url("http"), "--junit"])
            .arg(&report);
        let (code, _, err) = run(command.args((1..40).map(|most| format!("stripe.charge < {most}"))));
        assert!(code == 2 && err.contains("cannot write"), "{err}");
        assert_eq!(std::fs::read_to_string(&report).unwrap(), "old");
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), names);
    }
}
