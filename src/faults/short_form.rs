//! Converts the short form of a rule, `drop-after-commit; how=reset; on=1`, to JSON. Request headers use the same form.

use serde_json::{Map, Value};

use super::former_syntax;
use super::parse::FIELDS_WITH_ALTERNATIVE;
use super::syntax::{self, Field, NoValue, ShortRule};

/// Fields whose values may be numbers. All other values stay strings, even if they look like numbers.
const NUMBERS: [&str; 7] = ["after", "barrier", "bytes", "status", "on", "copies", "behind"];
/// Fields whose values are JSON even in quotes.
const STRUCTURED: [&str; 5] = ["on", "header", "headers", "json", "or"];

/// The rules of a text.
#[derive(Debug)]
pub(crate) struct ReadRules {
    pub(crate) rules: Vec<Value>,
    /// What to tell the user if the text can be read in two ways.
    pub(crate) warning: Option<String>,
}

/// Reads a rule or a list of rules, as JSON or in the short form. [`parse_value`](super::parse_value) checks their content.
///
/// # Errors
///
/// Fails if the text has neither form.
pub fn read_rules(text: &str) -> Result<Vec<Value>, String> {
    read_text(text).map(|read| read.rules)
}

/// Reads like [`read_rules`], and keeps the warning.
pub(crate) fn read_text(text: &str) -> Result<ReadRules, String> {
    let text = text.trim();
    if !text.starts_with(['{', '[']) {
        return read_short(text, text);
    }
    let rules = match serde_json::from_str(text).map_err(|error| format!("`{text}` is no JSON: {error}"))? {
        Value::Array(rules) => rules,
        rule => vec![rule],
    };
    Ok(ReadRules { rules, warning: None })
}

/// Reads a line of a rule file, which may end in a comment.
pub(crate) fn read_line(line: &str) -> Result<ReadRules, String> {
    if line.starts_with(['{', '[']) {
        return read_text(syntax::json_without_comment(line));
    }
    let (text, _) = former_syntax::split_comment(line);
    let mut read = read_short(text.trim_end(), line)?;
    if read.warning.is_none() && former_syntax::holds_field(&line[syntax::comment_start(line, 0)..]) {
        read.warning = Some(format!(
            "`{line}` has fields after a `#`, and is read as {}. Write that, or give the comment a line of its own",
            read.rules[0]
        ));
    }
    Ok(read)
}

/// Reads a short rule. Where its whole `line` meant something else in the former syntax, the rule matches that too.
fn read_short(text: &str, line: &str) -> Result<ReadRules, String> {
    let parts = syntax::split(text).map_err(|NoValue(part)| format!("`{part}` in `{text}` is not FIELD=VALUE"))?;
    let mut rule = to_json(&parts, text)?;
    let others = former_syntax::other_fields(line, &parts.fields);
    let warning = (!others.is_empty()).then(|| {
        let (today, mut former) = (Value::Object(rule.clone()), rule.clone());
        former.extend(others.iter().map(|field| (field.name.to_owned(), to_json_value(field))));
        let has_same_fields = former.len() == rule.len() && !rule.contains_key("or");
        let patterns = others
            .iter()
            .filter(|field| has_same_fields && FIELDS_WITH_ALTERNATIVE.contains(&field.name));
        let patterns: Map<_, _> = patterns
            .map(|field| (field.name.to_owned(), field.value.as_str().into()))
            .collect();
        let result = match patterns.len() {
            0 => "the first applies",
            count if count == others.len() => "the rule matches both",
            _ => "the rule matches both and has the body of the first",
        };
        if !patterns.is_empty() {
            rule.insert("or".to_owned(), patterns.into());
        }
        let former = Value::Object(former);
        format!("`{line}` can be read in two ways, and {result}. To choose, write {today} or {former}")
    });
    Ok(ReadRules {
        rules: vec![rule.into()],
        warning,
    })
}

fn to_json(parts: &ShortRule<'_>, text: &str) -> Result<Map<String, Value>, String> {
    let mode = parts.mode;
    if mode.is_empty() || mode.contains('=') {
        return Err(format!(
            "`{text}` names no mode; write JSON, or MODE; FIELD=VALUE; …, as drop-after-commit; how=reset; on=1"
        ));
    }
    let mut rule = Map::from_iter([("mode".to_owned(), Value::from(mode))]);
    for field in &parts.fields {
        let name = field.name;
        if rule.insert(name.to_owned(), to_json_value(field)).is_some() {
            return Err(format!("`{name}` is given twice in `{text}`"));
        }
    }
    Ok(rule)
}

fn to_json_value(field: &Field<'_>) -> Value {
    let (name, value) = (field.name, field.value.as_str());
    let json = || serde_json::from_str(value).ok();
    let converted = match value.starts_with(['{', '[']) {
        true if !field.is_quoted || STRUCTURED.contains(&name) => json(),
        false if NUMBERS.contains(&name) => json().filter(Value::is_number),
        _ => None,
    };
    converted.unwrap_or_else(|| Value::from(value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::read_rules as read;

    #[test]
    fn both_forms_say_the_same() {
        let expected = json!({"mode": "drop-after-commit", "how": "reset", "on": 1});
        assert_eq!(read("drop-after-commit; how=reset; on=1"), Ok(vec![expected.clone()]));
        assert_eq!(
            read(" drop-after-commit;how = reset;on=1; "),
            Ok(vec![expected.clone()])
        );
        assert_eq!(read(&expected.to_string()), Ok(vec![expected.clone()]));
        assert_eq!(read(&json!([expected, expected]).to_string()).unwrap().len(), 2);
    }

    #[test]
    fn only_numbers_become_numbers() {
        let rule =
            read("delay; delay=2s; key=17; body=503; on=every 3; bytes=20; barrier=3; on2=1; header={\"x\":\"a*\"}")
                .unwrap();
        assert_eq!(
            rule,
            [
                json!({"mode": "delay", "delay": "2s", "key": "17", "body": "503", "on": "every 3", "bytes": 20, "barrier": 3, "on2": "1", "header": {"x": "a*"}})
            ]
        );
        assert_eq!(
            read("reorder; behind=2; copies=3; after=100").unwrap(),
            [json!({"mode": "reorder", "behind": 2, "copies": 3, "after": 100})]
        );
        assert_eq!(
            read("pass; on=[1, 3]").unwrap(),
            [json!({"mode": "pass", "on": [1, 3]})]
        );
    }

    #[test]
    fn a_quoted_value_has_the_type_of_its_field() {
        assert_eq!(
            read(r#"refuse; subject="[17]"; status="402"; on='[1, 3]'; header='{"x": "a;b"}'; key="17""#).unwrap(),
            [
                json!({"mode": "refuse", "subject": "[17]", "status": 402, "on": [1, 3], "header": {"x": "a;b"}, "key": "17"})
            ]
        );
    }

    #[test]
    fn a_wrong_rule_says_what_is_wrong() {
        for (text, expected) in [
            ("", "names no mode"),
            ("how=reset", "names no mode"),
            ("pass; on", "is not FIELD=VALUE"),
            ("pass; on=1; on=2", "given twice"),
            ("{", "is no JSON"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
