//! Sample values: by the name of a field, by the type of a node, or from pinned data. `{run}` stands where one must be new in each run.

use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use crate::n8n::model::{FIELD, Hint, Node, RUN_NUMBER, Step, list};
use crate::text::{is_uuid, name_words};

/// The address in sample items. It is new in each run, because a guard may know a customer by it.
const ADDRESS: &str = "ann.{run}@example.com";
/// The host of the URLs in sample items.
pub(crate) const SAMPLE_HOST: &str = "files.example.com";
const UUID: &str = "00000000-0000-4000-8000-000{run}";
/// The words by which the name of a field says that it identifies something.
const ID_WORDS: [&str; 9] = [
    "id",
    "key",
    "number",
    "order",
    "invoice",
    "reference",
    "ref",
    "uuid",
    "slug",
];

/// Returns whether the last word of a field's name says that it identifies something.
pub(crate) fn is_id_word(word: &str) -> bool {
    ID_WORDS.contains(&word)
}

/// Returns a value with the number of a run in it.
pub(crate) fn with_run(value: &Value, run_id: &str) -> Value {
    let text = value.to_string().replace(RUN_NUMBER, "{run}").replace("{run}", run_id);
    serde_json::from_str(&text).unwrap_or_default()
}

/// Returns an event in which each id that is only the number of its run is a UUID.
pub(crate) fn with_long_ids(event: &Value) -> Value {
    let text = event.to_string().replace(":\"{run}\"", &format!(":\"{UUID}\""));
    serde_json::from_str(&text).unwrap_or_default()
}

/// Returns a pinned item whose ids are new in each run.
pub(crate) fn with_fresh_ids(item: &Value) -> Value {
    let field = |(name, value): (&String, &Value)| {
        let words = name_words(name);
        let is_id = words
            .last()
            .is_some_and(|word| ID_WORDS.contains(&word.as_str()) || word == "ts" || word == "sid")
            && !words
                .iter()
                .any(|word| ["row", "phone", "api"].contains(&word.as_str()));
        let value = match value {
            Value::String(text) if is_id && !text.is_empty() => json!(fresh(text)),
            Value::Number(number) if is_id && !number.is_f64() => run_number(),
            other => with_fresh_ids(other),
        };
        (name.clone(), value)
    };
    match item {
        Value::Object(fields) => fields.iter().map(field).collect(),
        Value::Array(items) => items.iter().map(with_fresh_ids).collect(),
        other => other.clone(),
    }
}

/// Puts the run into an id, and keeps its form: a UUID stays one, and a prefix stays in front.
fn fresh(id: &str) -> String {
    match is_uuid(id) {
        true => format!("{}{{run}}", &id[..36 - RUN_NUMBER.len()]),
        false => format!("{}{{run}}", id.trim_end_matches(|c: char| c.is_ascii_digit())),
    }
}

/// Puts the run into a text, and keeps its form: an address, a time, a UUID and the JSON of an object stay what they are.
pub(crate) fn fresh_text(text: &str) -> String {
    if OffsetDateTime::parse(text, &Rfc3339).is_ok() {
        let (seconds, rest) = text.split_at("2030-01-01T00:00:00".len());
        let zone = rest.trim_start_matches(|c: char| c == '.' || c.is_ascii_digit());
        return format!("{seconds}.{{run}}{zone}");
    }
    if let Ok(Value::Object(mut fields)) = serde_json::from_str(text) {
        fields.insert("ackdrop".to_owned(), json!("{run}"));
        return Value::Object(fields).to_string();
    }
    match text.split_once('@') {
        Some((local, host)) => format!("{local}{{run}}@{host}"),
        None if is_uuid(text) => fresh(text),
        None => format!("{text}{{run}}"),
    }
}

fn run_number() -> Value {
    RUN_NUMBER.parse().unwrap_or_default()
}

/// Returns the fields that a node of this type always gives.
pub(crate) fn usual_item(node: &Node) -> Value {
    let (row, parameters) = (node.row(), node.parameters());
    let timestamp = OffsetDateTime::now_utc().unix_timestamp().to_string();
    let sample = row
        .sample
        .as_deref()
        .unwrap_or("{}")
        .replace("{now}", &now())
        .replace("{timestamp}", &timestamp);
    // Outside of quotes, the run must be a number.
    let sample = sample.replace(": {run}", &format!(": {RUN_NUMBER}"));
    let mut item: Value = serde_json::from_str(&sample).expect("the samples of the node table are JSON");
    for (field, pointer) in &row.sample_parameters {
        item[field] = parameters.pointer(pointer).cloned().unwrap_or_default();
    }
    if let Some((pointer, key)) = &row.sample_fields {
        let names = parameters.pointer(pointer).into_iter().flat_map(list);
        for name in names
            .filter_map(|field| field[key].as_str())
            .filter(|name| *name != FIELD)
        {
            item[name] = sample_value(&[Step::Field(name.to_owned())], Hint::None);
        }
    }
    item
}

fn is_id(path: &[Step]) -> bool {
    matches!(path.last(), Some(Step::Field(name)) if name_words(name).last().is_some_and(|word| word == "id"))
}

/// Makes a value for a field, by its type as far as that is known, and by the words in its name.
pub(crate) fn sample_value(path: &[Step], hint: Hint) -> Value {
    match hint {
        Hint::Texts => json!(["Text {run}"]),
        Hint::Objects => json!([{"id": "{run}", "name": "Ann", "text": "Text {run}"}]),
        Hint::Object => json!({"id": "{run}"}),
        Hint::Number if is_id(path) => run_number(),
        Hint::Number => Some(value_by_name(path, false))
            .filter(Value::is_number)
            .unwrap_or(json!(17)),
        Hint::Flag => json!(true),
        Hint::Address => json!(ADDRESS),
        Hint::Uuid => json!(UUID),
        Hint::Text | Hint::None => value_by_name(path, hint == Hint::Text),
    }
}

fn value_by_name(path: &[Step], must_be_text: bool) -> Value {
    let name = path.iter().rev().find_map(|step| match step {
        Step::Field(name) => Some(name.as_str()),
        Step::Element => None,
    });
    let words = name_words(name.unwrap_or_default());
    let has = |known: &str| known.split(' ').any(|known| words.iter().any(|word| word == known));
    if has("email mail recipient to from") {
        json!(ADDRESS)
    } else if has("url link href website image photo picture file domain endpoint webhook api") {
        json!(format!("https://{SAMPLE_HOST}/{{run}}"))
    } else if has("row") {
        json!(2)
    } else if words.iter().any(|word| is_id_word(word)) {
        json!("{run}")
    } else if has("date time timestamp created updated at start end due") {
        // Some events have no other id than their time.
        json!(format!(
            "{}.{{run}}Z",
            now().split(['.', 'Z']).next().unwrap_or_default()
        ))
    } else if has("currency") {
        json!("usd")
    } else if has("amount price total") && !must_be_text {
        json!(1900)
    } else if has("phone mobile whatsapp") {
        json!("+15550100")
    } else if has("cost quantity qty count age score rating size") && !must_be_text {
        json!(17)
    } else if matches!(words.first().map(String::as_str), Some("is" | "has")) && !must_be_text {
        json!(true)
    } else if has("name first last author user username") {
        json!("Ann")
    } else {
        json!("Text {run}")
    }
}

fn now() -> String {
    OffsetDateTime::now_utc().format(&Rfc3339).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use time::OffsetDateTime;
    use time::format_description::well_known::Rfc3339;

    use super::{Hint, Step, fresh_text, sample_value, with_run};

    #[test]
    fn a_text_keeps_its_form_when_it_gets_the_run() {
        for (text, wanted) in [
            ("2030-01-05T09:00:00Z", "2030-01-05T09:00:00.{run}Z"),
            ("2030-01-05T09:00:00.120-05:00", "2030-01-05T09:00:00.{run}-05:00"),
            (r#"{"to": "a@b"}"#, r#"{"to":"a@b","ackdrop":"{run}"}"#),
            ("ann@example.com", "ann{run}@example.com"),
            (
                "00000000-0000-4000-8000-000310000001",
                "00000000-0000-4000-8000-000{run}",
            ),
            ("Order 17", "Order 17{run}"),
        ] {
            assert_eq!(fresh_text(text), wanted);
        }
    }

    #[test]
    fn two_events_have_different_times() {
        let sample = sample_value(&[Step::Field("startDate".to_owned())], Hint::None);
        let time = |run| OffsetDateTime::parse(with_run(&sample, run).as_str().unwrap(), &Rfc3339).unwrap();
        assert_ne!(time("310000001"), time("310000002"));
    }
}
