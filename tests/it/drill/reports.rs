//! The forms of the report: they agree with the exit code, and stay small whatever the workflow sends.

use super::command::{drill, report};
use super::{post, workflow};
use crate::support::{App, is_installed, with};

const FILES: [&str; 6] = ["--junit", "r.xml", "--badge", "r.svg", "--html", "r.html"];

#[tokio::test]
async fn every_form_agrees_with_the_exit_code() {
    if !is_installed("curl") {
        return;
    }
    let lost = r#"! once || slack C1 "Order $0""#;
    // Its third run, the first with a fault, and all later ones make no call.
    let tiring = r#"echo >> "$STATE/runs"; [ $(wc -l < "$STATE/runs") -gt 2 ] || charge"#;
    let keyed = r#"charge -H "Idempotency-Key: $0""#;
    for (flags, script, code, mark, verdict, counts, badge) in [
        (
            &["--only", "no-answer"][..],
            "charge",
            1,
            "✗",
            "duplicate",
            r#"failures="1" errors="0" skipped="0""#,
            "charged twice",
        ),
        (
            &["--only", "no-answer"],
            tiring,
            2,
            "?",
            "inconclusive",
            // The scenario, and the last event without a fault.
            r#"failures="0" errors="2" skipped="0""#,
            "inconclusive",
        ),
        (
            &["--only", "no-answer"],
            "exit 3",
            2,
            "",
            "inconclusive",
            r#"failures="0" errors="1" skipped="0""#,
            "inconclusive",
        ),
        (
            &["--only", "never-arrived"],
            lost,
            0,
            "!",
            "lost",
            r#"failures="0" errors="0" skipped="1""#,
            "can be lost",
        ),
        (
            &["--only", "never-arrived", "--fail-on", "lost"],
            lost,
            1,
            "!",
            "lost",
            r#"failures="1" errors="0""#,
            "can be lost",
        ),
        (
            &["--hold-limit", "100ms"],
            keyed,
            0,
            "✓",
            "safe",
            // The client outwaits `hang` and `late-commit`.
            r#"failures="0" errors="0" skipped="2""#,
            "nothing happens twice",
        ),
    ] {
        let drilled = drill(&[flags, &FILES].concat(), script).await;
        let text = drilled.text();
        assert_eq!(
            drilled.output.status.code(),
            Some(code),
            "{script}: {:?}",
            drilled.output
        );
        assert!(
            text.starts_with(mark) && text.contains('✓') == (verdict == "safe"),
            "{text}"
        );
        assert!(drilled.file("r.xml").contains(counts), "{}", drilled.file("r.xml"));
        assert!(
            drilled.file("r.svg").contains(&format!("{badge}</text>")),
            "{}",
            drilled.file("r.svg")
        );
        assert!(
            drilled.file("r.html").contains(&format!("data-verdict=\"{verdict}\"")),
            "{script}"
        );
        assert!(
            verdict != "safe"
                || ["Tried: 18 scenarios", "Watched", "Not tried"]
                    .iter()
                    .all(|part| text.contains(part)),
            "{text}"
        );
    }
}

#[tokio::test]
async fn a_webhook_is_named_without_its_query_and_long_names_are_cut() {
    if !is_installed("curl") {
        return;
    }
    let script = format!(
        r#"json "$A/hooks/paid?email=anna@example.com" '{{"o": '$0'}}'; json "$A/hooks/{}" '{{"o": '$0'}}'"#,
        "x".repeat(150)
    );
    let drilled = drill(&[&["--only", "no-answer"][..], &FILES].concat(), &script).await;
    let (text, badge) = (drilled.text(), drilled.file("r.svg"));
    assert!(
        text.contains("the webhook \"paid\"") && !text.contains("anna") && !badge.contains("anna"),
        "{text}"
    );
    assert!(text.lines().all(|line| line.chars().count() <= 100), "{text}");
    let width: u32 = badge
        .split("width=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap()
        .parse()
        .unwrap();
    assert!(width < 500, "{badge}");
}

#[tokio::test]
async fn the_report_of_three_careless_calls_fits_one_screen_with_the_money_first() {
    if !is_installed("curl") {
        return;
    }
    let script = r#"twice json "$A/hooks/paid" '{"o": '$0'}' && twice slack C1 "Order $0" && twice charge"#;
    let text = drill(&["--hold-limit", "100ms"], script).await.text();
    // On a busy machine, the short hold limit can add a scenario, and the line that counts them then wraps.
    let most_lines = 40 + usize::from(text.contains(" added, "));
    assert!(
        text.lines().count() <= most_lines && text.lines().all(|line| line.chars().count() <= 100),
        "{text}"
    );
    let titles: Vec<_> = text.lines().filter(|line| line.starts_with('✗')).skip(1).collect();
    assert!(titles[0].contains("Stripe charge") && titles.len() == 4, "{text}");
}

#[tokio::test]
async fn many_like_calls_are_drilled_by_sample_and_shown_in_one_row() {
    if !is_installed("curl") {
        return;
    }
    let urls = r#"$(seq 100 | sed "s|.*|$A/hooks/items?order=$0\&item=&|")"#;
    let script = format!("curl -sf --fail-early -d x {urls} > /dev/null");
    let found = report(&["no-answer"], &[], &script).await;
    let calls: Vec<_> = found["cells"]
        .as_array()
        .unwrap()
        .iter()
        .map(|cell| &cell["call"])
        .collect();
    assert_eq!(calls, [1, 51, 100], "{found:#}");
    assert_eq!(found["table"]["rows"].as_array().unwrap().len(), 1);
    let drilled = drill(
        &["--only", "1:no-answer", "--only", "100:no-answer", "--html", "r.html"],
        &script,
    )
    .await;
    assert_eq!(drilled.output.status.code(), Some(1), "{:?}", drilled.output);
    // A whole drill has 46 scenarios, and its report must stay under 1 MB.
    assert!(drilled.file("r.html").len() < 2 * (1_000_000 / 46));
}

#[tokio::test(flavor = "multi_thread")]
async fn no_report_has_a_secret_and_the_repeat_command_asks_for_them() {
    with(
        |b| b,
        async |app: &App| {
            let (suite, folder) = (app.http(), tempfile::tempdir().unwrap());
            let shop = workflow(move |event: String| async move {
                // A file's byte order mark is not sent.
                assert!(event.starts_with('{') && event.contains("HIDDEN2"), "{event}");
                if post(suite, "paid", &event).await { 200 } else { 500 }
            });
            let url = format!("http://{}/o?token=HIDDEN1&shop=a", shop.await);
            std::fs::write(folder.path().join("event"), "\u{feff}{\"id\": \"{run}\", \"password\": \"HIDDEN2\"}").unwrap();
            let flags = format!(
                "--url http://{suite} --quiet 200ms --only 1:no-answer -d @event -H 'X-Api-Key: HIDDEN3' -H 'X-Shop: berlin' --sweep ': --token HIDDEN4' {}",
                FILES.join(" ")
            );
            let shell = |line: &str, variables: &[(&str, &str)]| {
                let mut command = std::process::Command::new("sh");
                let line = line.replacen("ackdrop", env!("CARGO_BIN_EXE_ackdrop"), 1);
                let output = command.args(["-c", &line]).envs(variables.iter().copied()).current_dir(&folder).output().unwrap();
                (output.status.code(), String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
            };
            let (code, json, progress) = shell(&format!("ackdrop drill '{url}' {flags} --json"), &[]);
            assert_eq!(code, Some(1), "{json}{progress}");
            let found: serde_json::Value = serde_json::from_str(&json).unwrap();
            let repeat = found["findings"][0]["repeat"].as_str().unwrap();
            assert!(repeat.contains("X-Shop: berlin") && repeat.contains("shop=a"), "{repeat}");
            let (_, text, asked) = shell(repeat, &[]);
            assert!(text.is_empty() && asked.contains("TOKEN"), "{asked}");
            let (code, text, _) = shell(repeat, &[("TOKEN", "HIDDEN1"), ("PASSWORD", "HIDDEN2"), ("X_API_KEY", "HIDDEN3")]);
            assert_eq!(code, Some(1), "{text}");
            let files = ["r.xml", "r.svg", "r.html"].map(|name| std::fs::read_to_string(folder.path().join(name)).unwrap());
            for shown in files.iter().chain([&json, &progress, &text]) {
                assert!(!shown.contains("HIDDEN"), "{shown}");
            }
        },
    )
    .await;
}

#[tokio::test]
async fn a_programs_own_text_stays_text_and_keeps_no_secret() {
    if !is_installed("curl") {
        return;
    }
    let mail = r#"printf 'Subject: =?utf-8?q?A=1B[2J=0AB=E9=A0=98=E5=8F=8E?= %s\n\nhi\n' $0 | curl -s "$SMTP_URL" --mail-from a@example.com --mail-rcpt b@example.com -T -"#;
    let text = drill(&["--only", "no-answer"], &format!("{mail}\ncharge")).await.text();
    assert!(text.contains(r"A\u{1b}[2J") && !text.contains('\u{1b}'), "{text}");
    let column = |line: &str| {
        line.split("  ")
            .next()
            .is_some_and(|number| ["1", "2"].contains(&number))
            .then(|| {
                let last_gap = line.rfind("  ").unwrap();
                unicode_width::UnicodeWidthStr::width(&line[..last_gap])
            })
    };
    let columns: Vec<_> = text.lines().filter_map(column).collect();
    assert!(columns.len() == 2 && columns[0] == columns[1], "{text}");
    let failed = drill(&FILES, r"printf 'no \033[2J password=HIDDEN' >&2; exit 3").await;
    for shown in [
        String::from_utf8_lossy(&failed.output.stderr).into_owned(),
        failed.file("r.html"),
    ] {
        assert!(shown.contains(r"no \u{1b}[2J password=[secret:"), "{shown}");
    }
}

#[tokio::test]
async fn the_markdown_has_the_table_what_was_assumed_and_what_was_not_tried() {
    if !is_installed("curl") {
        return;
    }
    let flags = ["--assume", "repeatable=*", "--only", "no-answer", "--markdown", "r.md"];
    let drilled = drill(&flags, r#"twice slack C1 "Order $0""#).await;
    let markdown = drilled.file("r.md");
    for part in [
        "| | Call | no response |",
        "**Assumed:** repeatable=",
        "**Not tried:** all other scenarios",
    ] {
        assert!(markdown.contains(part), "{markdown}");
    }
    let progress = String::from_utf8_lossy(&drilled.output.stderr);
    assert!(
        progress.contains("no duplicate so far") && !progress.contains("once"),
        "{progress}"
    );
}

#[tokio::test]
async fn the_repeat_command_has_the_seed_and_the_provider_files() {
    if !is_installed("curl") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let (seed, provider) = (folder.path().join("my seed.json"), folder.path().join("shop.toml"));
    std::fs::write(&seed, r#"{"stripe": {"customers": {"cus_1": {}}}}"#).unwrap();
    let routes = "name = 'shop'\n[[routes]]\nrequest = 'POST /sales'\noperation = 'sales.create'\neffect = 'sale'\n";
    std::fs::write(&provider, routes).unwrap();
    let flags = [
        "--seed",
        seed.to_str().unwrap(),
        "--provider",
        provider.to_str().unwrap(),
        "--only",
        "no-answer",
        "--json",
    ];
    let drilled = drill(
        &flags,
        r#"call "$A/v1/customers/cus_1" && call "$A/shop/sales" -d order=$0"#,
    )
    .await;
    let found: serde_json::Value = serde_json::from_str(&drilled.text()).unwrap();
    let repeat = found["findings"][0]["repeat"].as_str().unwrap();
    let mut shell = tokio::process::Command::new("sh");
    shell.args(["-c", &repeat.replacen("ackdrop", env!("CARGO_BIN_EXE_ackdrop"), 1)]);
    shell
        .current_dir(&drilled.folder)
        .env("XDG_CACHE_HOME", drilled.folder.path());
    let output = shell.output().await.unwrap();
    assert_eq!(output.status.code(), Some(1), "{repeat}: {output:?}");
}

#[tokio::test]
async fn calls_have_distinct_names_and_an_invoice_item_is_money() {
    if !is_installed("curl") {
        return;
    }
    let start = r#"
        new() { curl -sf -u sk_test_1: "$A/v1/$1" -H "Idempotency-Key: $3" -d "$2" | sed -n 's/^  "id": "\(.*\)",/\1/p' | grep .; }
        customer=$(new customers description=$0 customer-$0)
        item() { new invoiceitems "customer=$customer&amount=$1&currency=usd&description=$0" $2; }"#;
    let script = format!("{start}\nitem 500 first-$0; item 700 a$$ || item 700 b$$");
    let found = report(&["3:no-answer"], &[], &script).await;
    let names: Vec<_> = found["calls"]
        .as_array()
        .unwrap()
        .iter()
        .map(|call| &call["name"])
        .collect();
    assert_eq!(
        names,
        [
            "Stripe customer",
            "Stripe invoice item (500)",
            "Stripe invoice item (700)"
        ]
    );
    assert_eq!(found["too_often"], serde_json::json!(["billed twice"]), "{found:#}");
    assert_eq!(found["findings"][0]["category"], "money", "{found:#}");
    // An item that is deleted again is never billed.
    let script = format!(
        r#"{start}
        item 700 a$0 || {{ item 700 b$0; call -X DELETE "$A/v1/invoiceitems/$(item 700 a$0)"; }}"#
    );
    assert_eq!(report(&["2:no-answer"], &[], &script).await["verdict"], "safe");
}
