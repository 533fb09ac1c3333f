//! Converts the short form of a rule, `drop-after-commit; how=reset; on=1`, to JSON. Request headers use the same form.

use serde_json::{Map, Value};

use super::syntax::{self, Field, SyntaxError};

/// Fields whose values may be numbers. All other values stay strings, even if they look like numbers.
const NUMBERS: [&str; 7] = ["after", "barrier", "bytes", "status", "on", "copies", "behind"];
/// Fields whose values are JSON even in quotes.
const STRUCTURED: [&str; 4] = ["on", "header", "headers", "json"];

/// Reads a rule or a list of rules, as JSON or in the short form. [`parse_value`](super::parse_value) checks their content.
///
/// # Errors
///
/// Fails if the text has neither form.
pub fn read_rules(text: &str) -> Result<Vec<Value>, String> {
    let text = text.trim();
    if text.starts_with(['{', '[']) {
        return match serde_json::from_str(text) {
            Ok(Value::Array(rules)) => Ok(rules),
            Ok(rule) => Ok(vec![rule]),
            Err(error) => Err(format!("`{text}` is no JSON: {error}")),
        };
    }
    short(text).map(|rule| vec![rule])
}

fn short(text: &str) -> Result<Value, String> {
    let parts = syntax::split(text).map_err(|error| match error {
        SyntaxError::NoValue(part) => format!("`{part}` in `{text}` is not FIELD=VALUE"),
        SyntaxError::UnclosedQuote(part) => {
            format!("`{part}` in `{text}` has no closing quote; inside quotes, write a quote as \\\"")
        }
    })?;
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
    Ok(Value::Object(rule))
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
            ("pass; subject=\"a; on=1", "has no closing quote"),
            ("{", "is no JSON"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
