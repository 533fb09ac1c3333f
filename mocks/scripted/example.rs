//! Examples that a JSON Schema allows.

use std::cell::Cell;

use serde_json::{Map, Value, json};

use super::pattern;
use crate::client::ToolArguments;
use crate::store::json_size;

/// The depth from which optional parts are left out, so that a schema that contains itself has an end.
const DEEP: usize = 8;
/// The depth at which an example ends in any case.
const DEEPEST: usize = 32;
/// The most parts of an example.
const MAX_PARTS: usize = 10_000;
/// The bytes of text that count as one more part, so that a schema cannot repeat a long text thousands of times.
const PART_SIZE: usize = 200;
/// The number of parts that a text with a pattern counts as.
const PATTERN_PARTS: usize = 50;
/// The most items in a list.
const MAX_ITEMS: u64 = 100;
/// n8n offers two forms for one thing, and takes only one of them.
const OTHER_FORM: &str = "__structured__output__array";
/// The last words of names that stand for an id, as in `order_id` and `invoiceRef`.
const ID_WORDS: [&str; 6] = ["id", "ids", "uuid", "key", "ref", "reference"];
/// The words that do so only after another one, as in `order_number`.
const NUMBER_WORDS: [&str; 3] = ["number", "no", "nr"];

/// Makes an answer that a schema allows. Every property is there, and every list has an item. Ids carry the number of a drill's run.
pub(crate) fn example(schema: &Value, run: Option<&str>) -> Value {
    Examples::new(schema, Purpose::Answer, run).of(schema, "", 0)
}

/// Makes the arguments of a tool. Any free text may name the order, so each carries the number of a drill's run.
pub(crate) fn arguments(schema: &Value, which: ToolArguments, run: Option<&str>) -> Value {
    Examples::new(schema, Purpose::Arguments(which), run).of(schema, "", 0)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Answer,
    Arguments(ToolArguments),
}

struct Examples<'s> {
    /// The schema that references point into.
    root: &'s Value,
    purpose: Purpose,
    run: Option<&'s str>,
    /// How many parts an example may still get.
    left: Cell<usize>,
}

impl<'s> Examples<'s> {
    fn new(root: &'s Value, purpose: Purpose, run: Option<&'s str>) -> Self {
        let left = Cell::new(MAX_PARTS);
        Self {
            root,
            purpose,
            run,
            left,
        }
    }

    /// Makes an example for a part of the schema. `name` is that of the property.
    fn of(&self, schema: &Value, name: &str, depth: usize) -> Value {
        if depth > DEEPEST || self.left.get() == 0 {
            return Value::Null;
        }
        self.count(PART_SIZE + name.len());
        if let Some(reference) = schema["$ref"].as_str() {
            let target = self.root.pointer(reference.trim_start_matches('#'));
            return self.of(target.unwrap_or(&Value::Null), name, depth + 1);
        }
        let first = |field: &str| schema[field].as_array().and_then(|list| list.first());
        let run_for_id = self.run.filter(|_| is_id(name));
        let given = [
            schema.get("const"),
            first("enum"),
            // An example of an id would be the same in every run.
            first("examples").filter(|_| run_for_id.is_none()),
            schema.get("default"),
        ];
        if let Some(given) = given.into_iter().flatten().find(|given| !given.is_null()) {
            self.count(json_size(given));
            return given.clone();
        }
        for choice in ["anyOf", "oneOf"] {
            if let Some(choices) = schema[choice].as_array().filter(|_| schema.get("properties").is_none()) {
                let is_null = |choice: &&Value| choice["type"] == "null";
                let found = choices.iter().find(|choice| depth <= DEEP && !is_null(choice));
                let found = found.or_else(|| choices.iter().find(is_null)).or(choices.first());
                return self.of(found.unwrap_or(&Value::Null), name, depth + 1);
            }
        }
        if let Some(all) = schema["allOf"].as_array() {
            let parts = all.iter().map(|part| self.of(part, name, depth + 1));
            return parts.reduce(merged).unwrap_or_default();
        }
        match kind(schema) {
            "object" => self.object(schema, depth),
            "array" => self.list(schema, name, depth),
            "integer" | "number" => number(schema, run_for_id),
            "boolean" => true.into(),
            "null" => Value::Null,
            _ => {
                let text = self.text(schema, name);
                self.count(text.len());
                text.into()
            }
        }
    }

    /// Counts bytes of the example against the parts that it may still get.
    fn count(&self, bytes: usize) {
        self.left.set(self.left.get().saturating_sub(bytes / PART_SIZE));
    }

    fn object(&self, schema: &Value, depth: usize) -> Value {
        // An object may demand one of several sets of properties.
        let lists = [schema, &schema["anyOf"][0], &schema["oneOf"][0]].map(|part| part["required"].as_array());
        let is_required = |name: &str| lists.iter().flatten().any(|list| list.iter().any(|one| one == name));
        let has_optional = self.purpose != Purpose::Arguments(ToolArguments::Required) && depth <= DEEP;
        let properties = schema["properties"].as_object().into_iter().flatten();
        let wanted = properties.filter(|(name, _)| is_required(name) || (has_optional && *name != OTHER_FORM));
        let value = |name: &str, part: &Value| match self.purpose {
            // A strict schema requires every property, and marks the optional ones by allowing null.
            Purpose::Arguments(ToolArguments::Required) if allows_null(part) && part["default"].is_null() => {
                self.count(PART_SIZE + name.len());
                Value::Null
            }
            _ => self.of(part, name, depth + 1),
        };
        let object: Map<_, _> = wanted.map(|(name, part)| (name.clone(), value(name, part))).collect();
        object.into()
    }

    /// Makes a text in the pattern or the format that the schema asks for, or that the name of the property suggests.
    fn text(&self, schema: &Value, name: &str) -> String {
        let length = |name: &str| schema[name].as_u64().map(|length| length.min(10_000) as usize);
        let (least, most) = (
            length("minLength").unwrap_or(0),
            length("maxLength").unwrap_or(usize::MAX),
        );
        let run = self.run.filter(|_| self.purpose != Purpose::Answer || is_id(name));
        let lower_name = name.to_ascii_lowercase();
        let format = match schema["format"].as_str() {
            Some(format) => format,
            None if run.is_some() && lower_name.ends_with("uuid") => "uuid",
            None if run.is_some() && is_id(name) => "",
            None if lower_name.contains("email") || lower_name == "to" => "email",
            None if lower_name.contains("url") => "uri",
            None if lower_name.contains("date") => "date",
            None => "",
        };
        let formatted = formatted(format, self.run);
        let pattern = schema["pattern"].as_str();
        // Some libraries spell out a format as a pattern too, which a text in that format fits better.
        if let Some(pattern) = pattern.filter(|_| formatted.is_none() || schema["format"].is_null()) {
            // Reading a pattern is work, also if it yields nothing.
            self.count(PART_SIZE * PATTERN_PARTS);
            if let Some(text) = pattern::matching(pattern, run.unwrap_or_default(), &(least..=most)) {
                return text;
            }
        }
        match (formatted, run) {
            (None, Some(run)) => {
                let text = match is_id(name) {
                    true => format!("{run:0>least$}"),
                    false => format!("{:x<least$}", format!("text-{run}")),
                };
                // The last digits are those that differ from run to run.
                text[text.len().saturating_sub(most)..].to_owned()
            }
            (formatted, _) => {
                let text = format!("{:x<least$}", formatted.as_deref().unwrap_or("text"));
                text.chars().take(most).collect()
            }
        }
    }

    fn list(&self, schema: &Value, name: &str, depth: usize) -> Value {
        let first = schema["prefixItems"].as_array().map_or(&[][..], Vec::as_slice);
        let least = schema["minItems"].as_u64().unwrap_or(0);
        let most = schema["maxItems"].as_u64().unwrap_or(MAX_ITEMS).min(MAX_ITEMS);
        let usual = u64::from(depth <= DEEP).max(first.len() as u64);
        let count = least.max(usual).min(most);
        let items = (0..count).map(|at| {
            let item = first.get(at as usize).unwrap_or(&schema["items"]);
            self.of(item, name, depth + 1)
        });
        items.collect::<Vec<_>>().into()
    }
}

/// Returns the type that a schema names, or that its other fields tell. Null is taken only if nothing else is allowed.
fn kind(schema: &Value) -> &str {
    let types = schema["type"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Value::as_str);
    let named = schema["type"]
        .as_str()
        .or_else(|| types.clone().find(|one| *one != "null"));
    let fields = [("properties", "object"), ("items", "array"), ("minimum", "number")];
    let told = || {
        fields
            .iter()
            .find(|(field, _)| schema.get(*field).is_some())
            .map(|(_, kind)| *kind)
    };
    named.or_else(told).unwrap_or("string")
}

fn merged(one: Value, other: Value) -> Value {
    match (one, other) {
        (Value::Object(mut one), Value::Object(other)) => {
            one.extend(other);
            one.into()
        }
        (one, _) => one,
    }
}

fn allows_null(schema: &Value) -> bool {
    let list = |field: &str| schema[field].as_array().into_iter().flatten();
    let mut choices = list("anyOf").chain(list("oneOf"));
    list("type").any(|kind| kind == "null") || choices.any(|choice| choice["type"] == "null")
}

/// Returns whether the name of a property says that it holds an id.
fn is_id(name: &str) -> bool {
    match &crate::text::name_words(name)[..] {
        [] => false,
        [only] => ID_WORDS.contains(&only.as_str()),
        [.., last] => ID_WORDS.contains(&last.as_str()) || NUMBER_WORDS.contains(&last.as_str()),
    }
}

/// Makes a number that a schema allows: the number of a run, wrapped into the allowed range, or else the one nearest to 1.
fn number(schema: &Value, run: Option<&str>) -> Value {
    let limit = |name: &str| schema[name].as_f64();
    let is_whole = kind(schema) == "integer";
    let step = limit("multipleOf").filter(|step| *step > 0.0);
    let above = limit("exclusiveMinimum").map(|limit| if is_whole { limit.floor() + 1.0 } else { limit + 0.5 });
    let below = limit("exclusiveMaximum").map(|limit| if is_whole { limit.ceil() - 1.0 } else { limit - 0.5 });
    let most = limit("maximum").unwrap_or(f64::MAX).min(below.unwrap_or(f64::MAX));
    let least = limit("minimum").unwrap_or(f64::MIN).max(above.unwrap_or(f64::MIN));
    let mut number = 1.0_f64.min(most).max(least);
    if let Some(run) = run.and_then(|run| run.parse::<f64>().ok()) {
        let step = step.unwrap_or(1.0);
        let choices = ((most - number) / step).floor().max(0.0) + 1.0;
        number = match (least..=most).contains(&(run * step)) {
            true => run * step,
            false => number + (run % choices) * step,
        };
    }
    if let Some(step) = step.or(is_whole.then_some(1.0)) {
        number = (number / step).ceil() * step;
        if [limit("maximum"), below]
            .into_iter()
            .flatten()
            .any(|most| number > most)
        {
            number -= step;
        }
    }
    if number.fract() == 0.0 {
        json!(number as i64)
    } else {
        json!(number)
    }
}

/// Returns a text in a format of JSON Schema, if that is a known one.
fn formatted(format: &str, run: Option<&str>) -> Option<String> {
    let text = match format {
        "email" => "someone@example.com",
        "uri" | "url" => "https://example.com/",
        "date-time" => "2026-01-01T12:00:00Z",
        "date" => "2026-01-01",
        "time" => "12:00:00Z",
        "duration" => "P1D",
        "uuid" | "uuid4" => {
            return Some(format!(
                "123e4567-e89b-42d3-a456-{:0>12}",
                run.unwrap_or("426614174000")
            ));
        }
        "hostname" => "example.com",
        "ipv4" => "192.0.2.1",
        "ipv6" => "2001:db8::1",
        _ => return None,
    };
    Some(text.to_owned())
}
