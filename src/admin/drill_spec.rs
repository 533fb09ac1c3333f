//! Reads the body of `POST /_drills` as the specification of a drill.

use serde::Deserialize as _;
use serde_json::{Map, Value, json};

use crate::drill::spec::{DrillSpec, MAX_JOBS};

/// The fields that a request may have, each with its name in a [`DrillSpec`]. None runs a command, names a file or has the address of a
/// database, so a new setting is refused until it is listed here.
const FIELDS: [(&str, &str); 20] = [
    ("url", "workflow"),
    ("body", "data"),
    ("method", "request"),
    ("headers", "header"),
    ("sign", "sign"),
    ("only", "only"),
    ("skip", "skip"),
    ("once", "once"),
    ("redeliver_after", "redeliver_after"),
    ("advance_clock", "advance_clock"),
    ("assume", "assume"),
    ("fail_on", "fail_on"),
    ("accept", "accept"),
    ("model_retry", "no_model_retry"),
    ("model_tools", "model_tool"),
    ("model_arguments", "model_arguments"),
    ("quiet", "quiet"),
    ("hold_limit", "hold_limit"),
    ("timeout", "timeout"),
    ("jobs", "jobs"),
];

pub(super) fn read(body: &[u8]) -> Result<DrillSpec, String> {
    let given: Map<String, Value> = serde_json::from_slice(body).map_err(|error| unreadable(&error.to_string()))?;
    let mut fields = Map::new();
    for (name, value) in given {
        let Some((_, own)) = FIELDS.iter().find(|(known, _)| *known == name) else {
            let allowed = FIELDS.map(|(name, _)| name).join(", ");
            return Err(format!(
                "unknown field `{name}`. A drill over HTTP takes no command, file or database; allowed: {allowed}"
            ));
        };
        if !value.is_null() {
            let value = converted(&name, value).map_err(|why| format!("`{name}` {why}"))?;
            // Each by itself first, so that the error can name it.
            DrillSpec::deserialize(json!({*own: value})).map_err(|error| format!("`{name}`: {error}"))?;
            fields.insert((*own).to_owned(), value);
        }
    }
    if !fields.contains_key("workflow") {
        return Err(unreadable("missing field `url`"));
    }
    DrillSpec::deserialize(Value::Object(fields)).map_err(|error| error.to_string())
}

fn unreadable(why: &str) -> String {
    let example = r#"{"url": "http://localhost:5678/webhook/order", "body": {"order": "{run}"}}"#;
    format!("the body cannot be read: {why}; it looks like {example}")
}

/// Returns a value as its flag takes it.
fn converted(name: &str, value: Value) -> Result<Value, String> {
    match (name, value) {
        ("body", body) => Ok(text(&body).into()),
        ("headers", Value::Object(headers)) if headers.keys().all(|name| !name.contains(':')) => Ok(headers
            .iter()
            .map(|(name, value)| format!("{name}: {}", text(value)))
            .collect()),
        ("headers", _) => Err("must be an object with the names and values of headers".to_owned()),
        ("model_retry", Value::Bool(retries)) => Ok((!retries).into()),
        ("jobs", jobs) if jobs.as_u64().is_none_or(|jobs| jobs == 0 || jobs > MAX_JOBS as u64) => {
            Err(format!("must be a number from 1 to {MAX_JOBS}"))
        }
        ("fail_on", verdict) if verdict != "lost" => Err("can only be `lost`".to_owned()),
        (_, value) => Ok(value),
    }
}

/// Returns a text as it stands, and anything else as JSON.
fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, FromArgMatches as _};

    use super::*;

    fn request(mut fields: Value) -> Result<DrillSpec, String> {
        fields["url"] = "http://localhost:3000/orders".into();
        read(fields.to_string().as_bytes())
    }

    fn flags(words: &[&str]) -> DrillSpec {
        let command = clap::Command::new("drill").arg(clap::Arg::new("url").long("url"));
        let words = ["drill", "http://localhost:3000/orders"].iter().chain(words);
        DrillSpec::from_arg_matches(&DrillSpec::augment_args(command).get_matches_from(words)).unwrap()
    }

    #[test]
    fn a_request_the_flags_and_the_repeat_command_give_one_specification() {
        assert_eq!(json!(request(json!({"quiet": null}))), json!({"Ok": flags(&[])}));
        let spec = request(json!({
            "body": 5, "method": "PUT", "only": ["2:no-answer", "twins"], "once": true, "redeliver_after": "7d", "jobs": 3,
            "fail_on": "lost", "accept": ["email-receipt:retry,max=2"], "model_retry": false, "model_tools": ["pay"],
            "model_arguments": "all", "quiet": "250ms", "assume": ["read-only=api.example/*"],
        }));
        let (spec, is_flag) = (spec.unwrap(), |name: &str| name != "workflow");
        let line = spec.flags(is_flag).replace('\'', "");
        assert_eq!(
            json!(flags(&line.split_whitespace().collect::<Vec<_>>())),
            json!(spec),
            "{line}"
        );
        assert!(
            spec.no_model_retry && spec.only.len() == 2 && line.contains("--redeliver-after 7d "),
            "{line}"
        );
    }

    #[test]
    fn every_other_setting_is_refused() {
        let usual = json!(DrillSpec::usual());
        let others = usual.as_object().unwrap().keys();
        let others: Vec<_> = others
            .filter(|name| FIELDS.iter().all(|(known, _)| known != name))
            .collect();
        for name in [
            "command",
            "sweep",
            "worker_kill",
            "worker_start",
            "seed",
            "provider",
            "accept_file",
        ] {
            assert!(others.iter().any(|other| *other == name), "{name}");
        }
        for name in others {
            let error = request(json!({name: "x"})).unwrap_err();
            assert!(error.starts_with(&format!("unknown field `{name}`")), "{error}");
        }
    }

    #[test]
    fn an_error_names_its_field() {
        let wrong =
            json!({"quiet": "soon", "only": ["nothing"], "jobs": 0, "headers": [], "fail_on": "safe", "method": "A B"});
        for (name, value) in wrong.as_object().unwrap() {
            let error = request(json!({name: value})).unwrap_err();
            assert!(error.starts_with(&format!("`{name}`")), "{error}");
        }
    }
}
