//! Tests of the sources' precedence and of the reported problems.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use super::{AuthMechanism, Config, LogFormat, RawSettings, SETTINGS, Setting, SettingOrigin};

fn raw(flags: &[(&'static str, &[&str])], env: &[(&str, &str)], file: &str) -> RawSettings {
    let owned = |texts: &[&str]| texts.iter().map(|text| (*text).to_owned()).collect();
    RawSettings {
        flags: flags.iter().map(|(name, values)| (*name, owned(values))).collect(),
        env: env
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect(),
        file: Some((PathBuf::from("ackdrop.toml"), file.to_owned())),
    }
}

fn problems(raw: &RawSettings) -> Vec<String> {
    let problems = Config::validate(raw).expect_err("is wrong");
    problems.as_slice().iter().map(ToString::to_string).collect()
}

#[test]
fn a_rule_with_two_readings_gets_a_warning_with_its_place() {
    let config = Config::validate(&raw(&[], &[], r#"fault = ["pass", "refuse; subject='Mug'"]"#)).unwrap();
    let [warning] = config.warnings.try_into().unwrap();
    assert!(
        warning.contains("ackdrop.toml") && warning.contains("two ways"),
        "{warning}"
    );
}

/// Returns three values that differ from each other and from the default.
fn samples(setting: &Setting) -> [&'static str; 3] {
    match (setting.value_name, setting.name) {
        ("ADDR", _) => ["127.0.0.1:0", "[::1]:0", ":0"],
        ("BOOL", _) => ["true", "true", "true"],
        ("LIST", _) => ["cram-md5", "xoauth2", "login"],
        ("FORM", _) => ["json", "off", "json"],
        ("COUNT", _) => ["11", "12", "13"],
        ("SIZE", "memory") => ["65MiB", "70MB", "80000000"],
        ("SIZE", _) => ["11KiB", "12MB", "13"],
        ("TIME", _) => ["11ms", "12s", "13m"],
        ("URL", _) => ["http://a", "http://b;events=charge.failed", "http://c"],
        ("ORIGIN", _) => ["http://a", "https://b:8443", "*"],
        ("RULE", _) => ["pass", "refuse; status=402", r#"{"mode":"pass"}"#],
        ("RELAY", _) => ["a=:0,http://x", "b=:0,http://x", "c=:0,https://x"],
        // The seed file is read at once, so these must be existing TOML files.
        (_, "seed") => [
            concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml"),
            concat!(env!("CARGO_MANIFEST_DIR"), "/.deny.toml"),
            concat!(env!("CARGO_MANIFEST_DIR"), "/.rustfmt.toml"),
        ],
        _ => ["one", "two", "three"],
    }
}

/// Returns the configuration as text, or only the value of a setting whose text would not do for a comparison.
fn shown(setting: &Setting, raw: &RawSettings) -> String {
    let config = Config::validate(raw).unwrap_or_else(|problems| panic!("{problems}"));
    match setting.name {
        // Each rule has its source beside it.
        "fault" => format!("{:?}", config.faults.iter().map(|rule| &rule.text).collect::<Vec<_>>()),
        // The text leaves the token out.
        "admin_token" => format!("{:?}", config.admin_token.as_ref().map(super::HiddenText::reveal)),
        _ => format!("{config:?}"),
    }
}

#[test]
fn every_setting_by_flag_environment_and_file_in_this_order() {
    let mut seen = BTreeMap::new();
    for setting in SETTINGS.iter() {
        let [flag, env, file] = samples(setting);
        let variable = format!("ACKDROP_{}", setting.name.to_ascii_uppercase());
        let key = format!("{} = {file:?}", setting.name);
        // A file cannot name itself.
        let key = if setting.name == "config" { "" } else { &key };
        let value = |text: &'static str| shown(setting, &raw(&[(setting.name, &[text])], &[], ""));
        let (by_flag, by_env, by_file) = (value(flag), value(env), value(file));
        let default = shown(setting, &RawSettings::default());

        assert_ne!(by_flag, default, "{}: the sample is not the default", setting.name);
        // Settings of one type have the same samples, so the same text means the same field.
        let other = seen.insert(by_flag.clone(), setting.name);
        assert_eq!(other, None, "{} writes the field of another setting", setting.name);
        assert_eq!(shown(setting, &raw(&[], &[(&variable, env)], "")), by_env, "{variable}");
        if !key.is_empty() {
            assert_eq!(shown(setting, &raw(&[], &[], key)), by_file, "{key}");
        }
        if setting.merges_sources() {
            continue;
        }
        let all = raw(&[(setting.name, &[flag])], &[(&variable, env)], key);
        assert_eq!(shown(setting, &all), by_flag, "{}: flag wins", setting.name);
        assert_eq!(
            shown(setting, &raw(&[], &[(&variable, env)], key)),
            by_env,
            "{variable} wins"
        );
    }
}

#[test]
fn the_defaults() {
    let config = Config::default();
    let addresses = [&config.http, &config.https, &config.smtp, &config.smtps]
        .map(|listeners| (listeners[0].addr.to_string(), listeners[0].both_loopbacks));
    let expected = ["127.0.0.1:8080", "127.0.0.1:8443", "127.0.0.1:1025", "127.0.0.1:1465"];
    assert_eq!(addresses, expected.map(|addr| (addr.to_owned(), true)));
    assert_eq!(config.log, LogFormat::Text);
    assert_eq!(
        *config.smtp_settings.mechanisms,
        [AuthMechanism::Plain, AuthMechanism::Login]
    );
    let limits = &config.limits;
    assert_eq!((limits.journal_entries, limits.connections), (100_000, 10_000));
    assert_eq!((limits.body_memory, limits.arriving_memory), (256 << 20, 256 << 20));
    assert!(limits.memory >= 64 << 20, "{}", limits.memory);
    assert_eq!((limits.http_body, limits.mail_size), (10 << 20, 50 << 20));
    let minutes = Duration::from_secs(60);
    assert_eq!((limits.idle_timeout, limits.hang_cap), (5 * minutes, 30 * minutes));
    assert!(config.faults.is_empty() && config.ca.is_none() && config.admin_token.is_none());
    assert!(!config.smtp_settings.starttls && !config.mocks.declared.switch("orders_require_key"));
}

#[test]
fn all_problems_are_reported_together_with_their_sources() {
    let raw = raw(
        &[("http", &["127.0.0.1:0", "nowhere"]), ("log", &["loud"])],
        &[
            ("ACKDROP_HTTPS", "off\n:0"),
            ("ACKDROP_CONNECTIONS", "0"),
            ("ACKDROP_JURNAL_ENTRIES", "5"),
            ("ACKDROP_URL", "http://localhost:1"),
            ("ACKDROP_PORT", "tcp://10.0.0.1:8080"),
            ("ACKDROP_PORT_8080_TCP", "tcp://10.0.0.1:8080"),
            ("ACKDROP_SERVICE_HOST", "10.0.0.1"),
            ("ACKDROP_SCOPE", "alice"),
        ],
        "smtp = \"1025\"\nidle_timeout = 5\nmail-size = 1\nbody_memory = [1]\nnothing_like_it = 1\nconfig = \"x\"",
    );
    insta::assert_snapshot!(problems(&raw).join("\n"), @"
    ACKDROP_JURNAL_ENTRIES: is no variable that ackdrop knows; did you mean ACKDROP_JOURNAL_ENTRIES?
    ackdrop.toml: body_memory: must be one plain value, not an array
    ackdrop.toml: config: a file cannot name another; use --config
    ackdrop.toml: mail-size: is no key that ackdrop knows; did you mean mail_size?
    ackdrop.toml: nothing_like_it: is no key that ackdrop knows; `ackdrop serve --help` lists all, such as --http
    --http #2: `nowhere` is no address; write IP:PORT, localhost:PORT, :PORT for all interfaces, or off
    ACKDROP_HTTPS line 1: `off` stands beside other values; give it alone
    ackdrop.toml: smtp: `1025` is no address (127.0.0.1:1025 for this machine only, :1025 for all interfaces); write IP:PORT, localhost:PORT, :PORT for all interfaces, or off
    --log: `loud` is none of text, json, off
    ACKDROP_CONNECTIONS: must be at least 1
    ackdrop.toml: idle_timeout: `5` is not a duration: a whole number and a unit, like 250ms, 2s, 5m, 1h
    ");
}

#[test]
fn a_file_that_is_no_toml_is_named_with_its_line() {
    let reported = problems(&raw(&[], &[], "http = \":0\"\nsmtp = = 2\n"));
    assert!(reported[0].starts_with("ackdrop.toml: line 2: "), "{reported:?}");
    assert_eq!(reported.len(), 1);
}

#[test]
fn lists_replace_each_other_but_rules_add_up_in_the_order_of_their_sources() {
    let file = "http = [\":0\", \"[::1]:0\"]\nfault = [\"pass\", {mode = \"refuse\", status = 402}]";
    let flags: &[(&'static str, &[&str])] = &[("http", &["127.0.0.1:0"]), ("fault", &["a"])];
    let config = Config::validate(&raw(flags, &[("ACKDROP_FAULT", "b\n\n  c\n")], file)).unwrap();
    assert_eq!(config.http.len(), 1);
    let rules: Vec<_> = config
        .faults
        .iter()
        .map(|rule| (rule.text.as_str(), rule.source.to_string()))
        .collect();
    let expected = [
        ("pass", "ackdrop.toml: fault #1"),
        (r#"{"mode":"refuse","status":402}"#, "ackdrop.toml: fault #2"),
        ("a", "--fault"),
        ("b", "ACKDROP_FAULT line 1"),
        ("c", "ACKDROP_FAULT line 2"),
    ];
    assert_eq!(rules, expected.map(|(text, source)| (text, source.to_owned())));
    assert_eq!(config.faults[3].source.origin, SettingOrigin::Environment);
}

#[test]
fn listeners_can_be_repeated_and_turned_off() {
    let env = [
        ("ACKDROP_HTTP", ":0\n127.0.0.1:0"),
        ("ACKDROP_SMTP", "off"),
        ("ACKDROP_HTTPS", " "),
    ];
    let config = Config::validate(&raw(&[], &env, "smtps = []")).unwrap();
    assert_eq!((config.http.len(), config.smtp.len(), config.smtps.len()), (2, 0, 0));
    assert_eq!(config.https.len(), 1, "an empty variable is an unset one");
}

#[test]
fn values_without_commas_of_their_own_can_be_separated_by_commas() {
    let env = [
        ("ACKDROP_HTTP", ":0, 127.0.0.1:0"),
        ("ACKDROP_ADMIN_HOST", "a.example,b.example"),
    ];
    let config = Config::validate(&raw(&[("smtp", &[":0,:0"])], &env, "")).unwrap();
    assert_eq!((config.http.len(), config.smtp.len()), (2, 2));
    assert_eq!(config.admin_host, ["a.example", "b.example"]);
    let relay = ("relay", &["pay=:0,http://127.0.0.1:9"][..]);
    assert_eq!(Config::validate(&raw(&[relay], &[], "")).unwrap().relays.len(), 1);
    let reported = problems(&raw(&[("http", &[":0,"])], &[], ""));
    assert!(reported[0].starts_with("--http: "), "{reported:?}");
}

#[test]
fn a_suite_without_a_listener_is_refused() {
    let off: &[&str] = &["off"];
    let flags = [("http", off), ("https", off), ("smtp", off), ("smtps", off)];
    let reported = problems(&raw(&flags, &[], ""));
    assert_eq!(
        reported,
        ["--http: every listener is off: leave at least one of http, https, smtp and smtps on"]
    );
}

#[test]
fn two_listeners_that_want_one_address_are_refused() {
    let reported = problems(&raw(&[("http", &[":1025"])], &[], ""));
    assert_eq!(reported, ["default of --smtp: 127.0.0.1:1025 is wanted by --http too"]);
}

#[test]
fn a_token_is_never_shown() {
    let config = Config::validate(&raw(&[("admin_token", &["hunter2"])], &[], "")).unwrap();
    assert!(!format!("{config:?}").contains("hunter2"));
    let reported = problems(&raw(&[("admin_token", &["hunter2", "hunter3"])], &[], ""));
    assert_eq!(reported, ["--admin-token #2: takes one value, not several"]);
}

#[test]
fn the_named_file_is_read_and_a_missing_one_is_a_problem_beside_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("ackdrop.toml");
    std::fs::write(&path, "log = \"json\"").unwrap();
    let flags = |path: &str| BTreeMap::from([("config", vec![path.to_owned()])]);
    let env = |name: &str, value: &str| BTreeMap::from([(name.to_owned(), value.to_owned())]);
    let path = path.to_str().unwrap();
    let config = Config::load(flags(path), BTreeMap::new()).unwrap();
    assert_eq!(
        (config.log, config.config),
        (LogFormat::Json, Some(PathBuf::from(path)))
    );
    assert_eq!(
        Config::load(BTreeMap::new(), env("ACKDROP_CONFIG", path)).unwrap().log,
        LogFormat::Json
    );

    let reported = Config::load(flags("/nowhere.toml"), env("ACKDROP_LOG", "loud"))
        .unwrap_err()
        .to_string();
    let lines: Vec<_> = reported.lines().collect();
    assert!(
        lines[0].starts_with("--config: cannot read /nowhere.toml: "),
        "{reported}"
    );
    assert_eq!(lines[1], "ACKDROP_LOG: `loud` is none of text, json, off");
}

#[test]
fn kubernetes_variables_of_any_service_are_ignored_and_mistyped_settings_are_not() {
    for service in ["", "_SMTP", "_SERVICE", "_HTTP_BODY", "_MOCKS_PORT_2"] {
        for (link, value) in [
            ("SERVICE_HOST", "fd00::1"),
            ("SERVICE_PORT", "1025"),
            ("SERVICE_PORT_WEB_UI", "8080"),
            ("SERVICE_PORT_PORT", "8080"),
            ("PORT", "tcp://10.0.0.1:1025"),
            ("PORT_1025_TCP", "tcp://10.0.0.1:1025"),
            ("PORT_1025_TCP_ADDR", "10.0.0.1"),
            ("PORT_1025_TCP_PORT", "1025"),
            ("PORT_53_UDP_PROTO", "udp"),
        ] {
            let name = format!("ACKDROP{service}_{link}");
            assert!(Config::validate(&raw(&[], &[(&name, value)], "")).is_ok(), "{name}");
        }
    }
    for (name, value) in [
        ("ACKDROP_SMTP_PORT", "1025"),
        ("ACKDROP_SMTP_HOST", "10.0.0.1"),
        ("ACKDROP_SMPT", ":1025"),
        ("ACKDROP_HTTP_PORT_8080", "on"),
    ] {
        assert!(problems(&raw(&[], &[(name, value)], ""))[0].contains(name));
    }
}

#[test]
fn the_tunnel_delay_may_be_zero() {
    let config = Config::validate(&raw(&[("tunnel_delay", &["0s"])], &[], "")).unwrap();
    assert_eq!(config.tunnel_delay, Duration::ZERO);
}
