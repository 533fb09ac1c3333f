//! Sample values: by the name of a field, by the kind of a trigger, or from pinned data. `{run}` stands where one must be new in each run.

use serde_json::{Value, json};
use time::OffsetDateTime;
use time::format_description::well_known::Rfc3339;

use super::flow::short_kind;
use super::reading::{Hint, Step};

/// What stands for `{run}` where JSON needs a number.
pub(super) const RUN_NUMBER: &str = "730194726";
/// The address in sample items. It is new in each run, because a guard may know a customer by it.
const ADDRESS: &str = "ann.{run}@example.com";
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
pub(super) fn is_id_word(word: &str) -> bool {
    ID_WORDS.contains(&word)
}

/// Returns a value with the digits of a run in it.
pub(super) fn with_run(value: &Value, digits: &str) -> Value {
    let text = value.to_string().replace(RUN_NUMBER, "{run}").replace("{run}", digits);
    serde_json::from_str(&text).unwrap_or_default()
}

/// Returns a pinned item whose ids are new in each run.
pub(super) fn with_fresh_ids(item: &Value) -> Value {
    let field = |(name, value): (&String, &Value)| {
        let words = words(name);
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
pub(super) fn fresh_text(text: &str) -> String {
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

fn is_uuid(text: &str) -> bool {
    text.len() == 36 && text.is_ascii() && text.matches('-').count() == 4
}

fn run_number() -> Value {
    RUN_NUMBER.parse().unwrap_or_default()
}

/// Returns what the service behind a trigger always sends.
pub(super) fn usual(node: &Value) -> Value {
    let parameters = &node["parameters"];
    let labels = |list: &Value, field: &str| {
        let fields = list
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|item| item[field].as_str());
        let fields = fields.map(|name| (name.to_owned(), value(&[Step::Field(name.to_owned())], Hint::None)));
        Value::Object(fields.collect())
    };
    match short_kind(node) {
        "telegramTrigger" => json!({
            "update_id": run_number(),
            "message": {
                "message_id": run_number(),
                "from": {"id": 17, "is_bot": false, "first_name": "Ann", "username": "ann"},
                "chat": {"id": 17, "first_name": "Ann", "type": "private"},
                "date": OffsetDateTime::now_utc().unix_timestamp(),
                "text": "Order {run}"
            }
        }),
        "gmailTrigger" | "emailReadImap" => json!({
            "id": "{run}", "threadId": "{run}", "subject": "Order {run}", "Subject": "Order {run}", "snippet": "Order {run}",
            "from": {"value": [{"address": "ann@example.com", "name": "Ann"}], "text": "Ann <ann@example.com>"},
            "From": "Ann <ann@example.com>", "To": "shop@example.com", "to": "shop@example.com",
            "text": "Order {run}", "textPlain": "Order {run}", "html": "<p>Order {run}</p>", "textHtml": "<p>Order {run}</p>",
            "date": now(), "labelIds": ["INBOX"]
        }),
        "chatTrigger" | "manualChatTrigger" => {
            json!({"sessionId": "{run}", "action": "sendMessage", "chatInput": "Order {run}"})
        }
        "stripeTrigger" => {
            json!({"id": "evt_{run}", "type": parameters["events"][0], "data": {"object": {"id": "obj_{run}"}}})
        }
        "googleDriveTrigger" => json!({"id": "{run}", "name": "Order {run}.txt", "mimeType": "text/plain"}),
        "googleSheetsTrigger" => json!({"row_number": 2}),
        "notionTrigger" => {
            json!({"id": UUID, "url": "https://www.notion.so/Order-00000000000040008000000{run}"})
        }
        "rssFeedRead" | "rssFeedReadTrigger" => json!({
            "title": "News {run}", "link": "https://news.example.com/{run}", "guid": "news:{run}", "pubDate": now(), "isoDate": now(),
            "content": "Text {run}", "contentSnippet": "Text {run}"
        }),
        "airtableTrigger" => json!({"id": "rec00000{run}", "fields": {}}),
        "googleCalendarTrigger" | "microsoftOutlookTrigger" => json!({"id": "{run}"}),
        "slackTrigger" => {
            json!({"type": "message", "channel": "C0123456789", "user": "U17", "ts": "1{run}.000100", "text": "Order {run}"})
        }
        "webhook" => json!({"headers": {}, "params": {}, "query": {}, "body": {}}),
        "formTrigger" | "form" => labels(&parameters["formFields"]["values"], "fieldLabel"),
        "executeWorkflowTrigger" => {
            let mut inputs = labels(&parameters["workflowInputs"]["values"], "name");
            inputs
                .as_object_mut()
                .map(|inputs| inputs.shift_remove(super::claims::FIELD));
            inputs
        }
        _ => json!({}),
    }
}

fn is_id(path: &[Step]) -> bool {
    matches!(path.last(), Some(Step::Field(name)) if words(name).last().is_some_and(|word| word == "id"))
}

/// Makes a value for a field by the words in its name.
pub(super) fn value(path: &[Step], hint: Hint) -> Value {
    match hint {
        Hint::Texts => return json!(["Text {run}"]),
        Hint::Objects => return json!([{"id": "{run}", "name": "Ann", "text": "Text {run}"}]),
        Hint::Object => return json!({"id": "{run}"}),
        Hint::Number if !is_id(path) => {
            return Some(value(path, Hint::None))
                .filter(Value::is_number)
                .unwrap_or(json!(17));
        }
        Hint::Number => return run_number(),
        Hint::Flag => return json!(true),
        Hint::Address => return json!(ADDRESS),
        Hint::Uuid => return json!(UUID),
        Hint::Text | Hint::None => {}
    }
    let name = path.iter().rev().find_map(|step| match step {
        Step::Field(name) => Some(name.as_str()),
        Step::Element => None,
    });
    let words = words(name.unwrap_or_default());
    let is = |known: &[&str]| words.iter().any(|word| known.contains(&word.as_str()));
    let is_text = hint == Hint::Text;
    match () {
        () if is(&["email", "mail", "recipient", "to", "from"]) => json!(ADDRESS),
        () if is(&[
            "url", "link", "href", "website", "image", "photo", "picture", "file", "domain", "endpoint", "webhook",
            "api",
        ]) =>
        {
            json!("https://files.example.com/{run}")
        }
        () if is(&["row"]) => json!(2),
        () if is(&ID_WORDS) => json!("{run}"),
        () if is(&[
            "date",
            "time",
            "timestamp",
            "created",
            "updated",
            "at",
            "start",
            "end",
            "due",
        ]) =>
        {
            // Some events have no other id than their time.
            json!(format!(
                "{}.{{run}}Z",
                now().split(['.', 'Z']).next().unwrap_or_default()
            ))
        }
        () if is(&["currency"]) => json!("usd"),
        () if is(&["amount", "price", "total"]) && !is_text => json!(1900),
        () if is(&["phone", "mobile", "whatsapp"]) => json!("+15550100"),
        () if is(&["cost", "quantity", "qty", "count", "age", "score", "rating", "size"]) && !is_text => {
            json!(17)
        }
        () if matches!(words.first().map(String::as_str), Some("is" | "has")) && !is_text => json!(true),
        () if is(&["name", "first", "last", "author", "user", "username"]) => json!("Ann"),
        () => json!("Text {run}"),
    }
}

fn now() -> String {
    OffsetDateTime::now_utc().format(&Rfc3339).unwrap_or_default()
}

/// Splits `orderId` and `Order ID` into `order` and `id`.
pub(super) fn words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut was_lower = false;
    for c in name.chars() {
        if !c.is_alphanumeric() || (c.is_uppercase() && was_lower) {
            words.push(String::new());
        }
        was_lower = c.is_lowercase();
        if let Some(word) = words.last_mut().filter(|_| c.is_alphanumeric()) {
            word.extend(c.to_lowercase());
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use time::OffsetDateTime;
    use time::format_description::well_known::Rfc3339;

    use super::{Hint, Step, fresh_text, value, with_run, words};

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
        let sample = value(&[Step::Field("startDate".to_owned())], Hint::None);
        let time = |run| OffsetDateTime::parse(with_run(&sample, run).as_str().unwrap(), &Rfc3339).unwrap();
        assert_ne!(time("310000001"), time("310000002"));
    }

    #[test]
    fn names_of_fields_are_read_word_by_word() {
        for (name, expected) in [
            ("orderId", &["order", "id"][..]),
            ("Order ID", &["order", "id"]),
            ("message", &["message"]),
        ] {
            assert_eq!(words(name), expected);
        }
    }
}
