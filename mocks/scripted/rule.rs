//! Rules of the user for what the model says.

use std::sync::Arc;

use serde_json::{Map, Value, json};

use crate::attempt::{InvalidField, PutResult, SeedProvider, SeedResource};
use crate::store::{Object, Tx};

const FIELDS: [&str; 6] = ["contains", "answer", "tool", "arguments", "again", "tools"];

/// A rule: if the last message contains a text, the model gives an answer or calls a tool.
#[derive(Debug)]
pub(super) struct Rule {
    id: Arc<str>,
    /// The text; empty for any message.
    pub(super) contains: String,
    pub(super) action: Action,
}

#[derive(Debug)]
pub(super) enum Action {
    Answer(String),
    /// Call a tool, with these arguments or else with some that its schema allows. It must be offered, and is called once for each
    /// message of the user.
    Call(String, Option<Value>),
    /// Call the tool again that has just failed, once.
    CallAgain,
    /// Call only these of the offered tools, in this order.
    Choose(Vec<String>),
}

impl Object for Rule {
    const TABLE: &'static str = "openai.rules";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }
}

/// Puts rules. There is one list of them, under whichever provider's name they are put.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rules;

impl SeedProvider for Rules {
    fn resources(&self) -> Vec<SeedResource> {
        vec![SeedResource {
            name: "rules",
            id: "any name",
            fields: Some(FIELDS.to_vec()),
        }]
    }

    fn put(
        &self,
        tx: &mut Tx<'_>,
        _: &str,
        id: &str,
        fields: &Map<String, Value>,
    ) -> Result<PutResult, Vec<InvalidField>> {
        let mut wrong = Vec::new();
        for (name, value) in fields {
            let why = match (name.as_str(), value) {
                ("contains" | "tool", Value::String(_))
                | ("arguments", Value::Object(_))
                | ("answer", _)
                | ("again", Value::Bool(true)) => continue,
                ("tools", _) if tool_names(value).is_some() => continue,
                ("tools", _) => "must be a list of one or more names of tools",
                ("contains" | "tool", _) => "must be a text",
                ("arguments", _) => "must be an object",
                ("again", _) => "must be true",
                _ => "is no field of a rule",
            };
            wrong.push(
                InvalidField::new(name, value, why).allowing(if why.starts_with("is no") { &FIELDS[..] } else { &[] }),
            );
        }
        let text = |name: &str| fields.get(name).and_then(Value::as_str).map(str::to_owned);
        let action = match (
            fields.get("answer"),
            text("tool"),
            fields.get("again"),
            fields.get("tools"),
        ) {
            (Some(Value::String(text)), None, None, None) => Some(Action::Answer(text.clone())),
            (Some(json), None, None, None) => Some(Action::Answer(json.to_string())),
            (None, Some(tool), None, None) => Some(Action::Call(tool, fields.get("arguments").cloned())),
            (None, None, Some(_), None) => Some(Action::CallAgain),
            (None, None, None, Some(tools)) => tool_names(tools).map(Action::Choose),
            _ => {
                let why = "give one of `answer` (a text or JSON), `tool` (the name of a tool to call), `tools` (the names of all tools to call) and `again`";
                wrong.push(InvalidField::new("", &Value::Null, why));
                None
            }
        };
        let Some(action) = action.filter(|_| wrong.is_empty()) else {
            return Err(wrong);
        };
        let new = tx.get::<Rule>(id).is_none();
        tx.put(Rule {
            id: id.into(),
            contains: text("contains").unwrap_or_default(),
            action,
        });
        let mut shown = json!({"id": id});
        for (name, value) in fields {
            shown[name] = value.clone();
        }
        Ok(PutResult { new, shown })
    }
}

fn tool_names(list: &Value) -> Option<Vec<String>> {
    let names = list.as_array().filter(|names| !names.is_empty())?.iter();
    names.map(|name| name.as_str().map(str::to_owned)).collect()
}
