//! Lines of rule files, including those written before quotes and comments existed.

use serde_json::{Value, json};

use super::super::{FaultPoint, FaultStep, MatchFacts, read_line, read_text};
use super::{mail, rules, winner, wrong_fields};

/// Returns the subjects that a line selects, and its warning.
fn selected<'s>(line: &str, subjects: &[&'s str]) -> (Vec<&'s str>, Option<String>) {
    let read = read_line(line).unwrap();
    let is_selected = |subject: &&str| {
        let facts = MatchFacts {
            subject: Some(subject),
            ..mail(FaultStep::Dot)
        };
        winner(&rules(&Value::Array(read.rules.clone())), FaultPoint::Before, &facts).is_some()
    };
    (subjects.iter().copied().filter(is_selected).collect(), read.warning)
}

#[test]
fn a_line_selects_what_either_syntax_selects_and_warns_if_they_differ() {
    let subjects = ["Order", "Order # 18", "Mug", "\"Mug\"", "\"Mug\" shipped", "a; b"];
    for (fields, expected, warns) in [
        ("subject=Order # 18; on=1", &["Order # 18"][..], true),
        ("subject=* # 18; on=1 # the first", &["Order # 18"], true),
        ("subject=Order # 18", &["Order", "Order # 18"], true),
        ("subject=\"Mug\"; on=1", &["Mug", "\"Mug\""], true),
        ("subject=\"Mug*; on=1", &["\"Mug\"", "\"Mug\" shipped"], false),
        ("subject=\"Mug\" shipped", &["\"Mug\" shipped"], false),
        ("subject=Mug; provider=smtp # why", &["Mug"], false),
        ("subject=Mug; # why", &["Mug"], false),
        ("subject=\"Mug\"; on=1 # why", &["Mug"], false),
        ("subject=\"a; b\"", &["a; b"], false),
        ("subject=Mug # why; see=below", &["Mug"], false),
        ("on=1; subject=Mug # was; on=2", &["Mug"], true),
        ("subject=Mug; provider=smtp # later; on=2", &["Mug"], true),
    ] {
        let (found, warning) = selected(&format!("refuse; {fields}"), &subjects);
        assert_eq!(
            (&found[..], warning.is_some()),
            (expected, warns),
            "{fields}: {warning:?}"
        );
    }
}

#[test]
fn a_warning_spells_each_reading_as_json() {
    let warning = read_text("refuse; subject=\"Mug\"").unwrap().warning.unwrap();
    assert_eq!(
        warning,
        r#"`refuse; subject="Mug"` can be read in two ways, and the rule matches both. To choose, write {"mode":"refuse","subject":"Mug"} or {"mode":"refuse","subject":"\"Mug\""}"#
    );
    let read = read_text("refuse; body='Busy'").unwrap();
    assert_eq!(read.rules, [json!({"mode": "refuse", "body": "Busy"})]);
    assert!(read.warning.unwrap().contains("the first applies"));
}

#[test]
fn an_alternative_needs_its_field() {
    assert_eq!(
        wrong_fields(&json!({"mode": "pass", "or": {"subject": "a"}})),
        ["or.subject"]
    );
    assert_eq!(
        wrong_fields(&json!({"mode": "pass", "path": "/a", "or": {"path": "/b"}})),
        ["or.path"]
    );
}

#[test]
fn invalid_bytes_of_a_stall_are_one_problem() {
    let rule = json!({"mode": "drop-after-commit", "how": "hang", "bytes": "1KB"});
    assert_eq!(wrong_fields(&rule), ["bytes"]);
}
