//! What test mode of the real Stripe did, as requests and what their answers must hold: `recorded.txt`.
//!
//! A `#` begins a section with names of its own. `name = 402 POST /path?a=b key=k times=3` makes a request three times, expects its status
//! (200 if none is written) and names the last answer. Below stand places in the answer with their JSON; `-` is a place that must not be
//! there, `keys` are the names in a hash, in order, `length` is that of a list or a text, and `+5` adds to a number. A text that ends in
//! `…` is the beginning of a text, and `"…"` is any value but null. `{name}` is the id of a named answer, and `{name.place}` something else
//! in it; `today` has a `month` and a `year`.

use std::collections::HashMap;

use serde_json::{Value, json};

use crate::support::{App, Call, with_defaults};

const RECORDED: &str = include_str!("recorded.txt");

#[tokio::test]
async fn answers_are_those_of_the_recording() {
    let (mut rows, mut wrong) = (0, Vec::new());
    with_defaults(async |app: &App| {
        for section in RECORDED.split("\n\n") {
            let today = time::OffsetDateTime::now_utc();
            let today = json!({"month": u8::from(today.month()), "year": today.year()});
            let (mut names, mut request, mut answer) =
                (HashMap::from([("today".to_owned(), today)]), String::new(), Value::Null);
            for line in section.lines().filter(|line| !line.starts_with('#')) {
                rows += 1;
                let line = filled(line, &names);
                if let Some(row) = line.strip_prefix("    ") {
                    let (place, wanted) = row.split_once(' ').expect("a place and its value");
                    let found = at(&answer, place);
                    let right = match (&found, wanted) {
                        (found, "-") => found.is_none(),
                        (None, _) => false,
                        (Some(found), wanted) => {
                            let wanted = serde_json::from_str(wanted).unwrap_or_else(|e| panic!("{row}: {e}"));
                            holds(found, &wanted)
                        }
                    };
                    if !right {
                        let found = found.map_or("nothing".to_owned(), |found| found.to_string());
                        wrong.push(format!("{request}\n    {row}\n    is {found}"));
                    }
                    continue;
                }
                let (name, problem);
                (name, problem, answer) = ask(app, &line).await;
                if let Some(problem) = problem {
                    wrong.push(format!("{line}\n    {problem}"));
                }
                if let Some(name) = name {
                    names.insert(name, answer.clone());
                }
                request = line;
            }
        }
    })
    .await;
    assert!(rows > 500, "only {rows} rows were read");
    assert!(wrong.is_empty(), "{} of {rows}:\n{}", wrong.len(), wrong.join("\n"));
}

#[tokio::test]
async fn a_browser_sends_its_publishable_key_in_the_form() {
    with_defaults(async |app: &App| {
        let token = "card[number]=4242424242424242&card[exp_month]=12&card[exp_year]=2040";
        for (path, form, status) in [
            ("/v1/tokens", format!("key=pk_test_1&{token}"), 200),
            ("/v1/tokens", token.to_owned(), 401),
            ("/v1/tokens", format!("key=sk_test_1&{token}"), 401),
            ("/v1/customers", "key=pk_test_1".to_owned(), 401),
        ] {
            let answer = app.call(Call::post(path).form(&form)).await;
            assert_eq!(answer.status, status, "{path} {form}: {}", answer.text());
        }
    })
    .await;
}

/// Makes the request of a line. Returns the name of its answer, what is wrong with it, and the answer.
async fn ask(app: &App, line: &str) -> (Option<String>, Option<String>, Value) {
    let (name, rest) = line
        .split_once(" = ")
        .map_or((None, line), |(name, rest)| (Some(name.to_owned()), rest));
    let mut words = rest.split(' ').peekable();
    let wanted = words
        .next_if(|word| word.parse::<u16>().is_ok())
        .map_or(200, |word| word.parse().unwrap());
    let (method, path) = (
        words.next().expect("a method"),
        format!("/v1{}", words.next().expect("a path")),
    );
    let mut call = match (method, path.split_once('?')) {
        ("POST", Some((path, form))) => Call::stripe(path, form),
        ("POST", None) => Call::stripe(&path, ""),
        _ => Call::new(method, &path).header("authorization", "Bearer sk_test_123"),
    };
    let mut times = 1;
    for word in words {
        match word.split_once('=') {
            Some(("key", key)) => call = call.key(key),
            Some(("times", number)) => times = number.parse().unwrap(),
            _ => panic!("`{word}` in {line}"),
        }
    }
    for _ in 1..times {
        app.call(call.clone()).await;
    }
    let answer = app.call(call).await;
    let json = answer.json();
    let problem = if answer.status != wanted {
        Some(format!("is {}: {}", answer.status, json["error"]["message"]))
    } else if answer.header("stripe-version").is_none() {
        Some("names no version".to_owned())
    } else {
        json.get("error").and_then(envelope)
    };
    (name, problem, json)
}

/// Says what is wrong with the parts that all errors have in common.
fn envelope(error: &Value) -> Option<String> {
    let keys: Vec<_> = error.as_object()?.keys().collect();
    let code = error["code"].as_str();
    let page = code.map(|code| format!("https://stripe.com/docs/error-codes/{}", code.replace('_', "-")));
    // The only code without a page.
    let page = page.filter(|_| code != Some("subscription_payment_intent_requires_action"));
    let all = ["message", "request_log_url", "type"]
        .iter()
        .all(|key| error.get(*key).is_some());
    let right = keys.is_sorted() && all && error.get("doc_url").and_then(Value::as_str) == page.as_deref();
    (!right).then(|| format!("has the error {error}"))
}

/// Puts what named answers hold into a line. Other braces belong to JSON.
fn filled(line: &str, names: &HashMap<String, Value>) -> String {
    let mut parts = line.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let found = part.split_once('}').and_then(|(path, rest)| {
            let (name, place) = path.split_once('.').unwrap_or((path, "id"));
            Some((at(names.get(name)?, place)?, rest))
        });
        match found {
            Some((Value::String(text), rest)) => filled += &(text + rest),
            Some((value, rest)) => filled += &(value.to_string() + rest),
            None => filled += &format!("{{{part}"),
        }
    }
    filled
}

/// Returns what stands at a place, such as `data.0.id`; `.` is the whole answer.
fn at(answer: &Value, place: &str) -> Option<Value> {
    let mut value = answer.clone();
    for step in place.split('.').filter(|step| !step.is_empty()) {
        value = match (&value, step) {
            (Value::Object(hash), "keys") => hash.keys().cloned().collect(),
            (Value::Array(list), "length") => list.len().into(),
            (Value::String(text), "length") => text.len().into(),
            (Value::Number(number), _) => (number.as_i64()? + step.parse::<i64>().ok()?).into(),
            (Value::Array(list), _) => list.get(step.parse::<usize>().ok()?)?.clone(),
            _ => value.get(step)?.clone(),
        };
    }
    Some(value)
}

/// Returns whether a value is the wanted one. A hash may hold more than the wanted names.
fn holds(value: &Value, wanted: &Value) -> bool {
    match (value, wanted) {
        (Value::Object(value), Value::Object(wanted)) => wanted
            .iter()
            .all(|(name, wanted)| value.get(name).is_some_and(|value| holds(value, wanted))),
        (Value::Array(value), Value::Array(wanted)) => {
            value.len() == wanted.len() && value.iter().zip(wanted).all(|(value, wanted)| holds(value, wanted))
        }
        (value, Value::String(wanted)) if wanted == "…" => !value.is_null(),
        (Value::String(value), Value::String(wanted)) if wanted.ends_with('…') => {
            value.starts_with(wanted.trim_end_matches('…'))
        }
        _ => value == wanted,
    }
}
