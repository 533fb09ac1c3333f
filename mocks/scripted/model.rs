//! The scripted model: what it says to a prompt.

use serde_json::{Value, json};

use super::example::example;
use super::prompt::{Format, Prompt, Tool, ToolChoice};
use super::rule::Rule;
use crate::store::Tx;

/// What the model says when nothing asks for more.
const ANSWER: &str = "ok";

/// What the model does next.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Turn {
    /// It answers.
    Answer(String),
    /// It calls a tool.
    Call {
        /// The name of the tool.
        name: String,
        /// The arguments.
        arguments: Value,
    },
}

/// Returns what the model does next: what the user's rules say, or else a call of each offered tool and then an answer in the form that is
/// asked for.
pub(crate) fn next_turn(tx: &Tx<'_>, prompt: &Prompt) -> Turn {
    let rules: Vec<_> = tx.list::<Rule>().collect();
    let by_rule = rules.iter().rev().find_map(|rule| rule.apply(prompt));
    if let Some(turn) = by_rule {
        return turn;
    }
    match next_tool(prompt) {
        Some(tool) => tool.call(),
        None => Turn::Answer(answer(prompt)),
    }
}

impl Tool {
    /// Calls the tool with arguments that its schema allows.
    pub(super) fn call(&self) -> Turn {
        let mut arguments = match &self.parameters {
            Value::Object(_) => example(&self.parameters),
            _ => json!({}),
        };
        if let Some(input) = arguments.get_mut("input").filter(|input| input.is_string())
            && let Some(schema) = described_arguments(&self.description)
        {
            *input = example(&schema).to_string().into();
        }
        Turn::Call {
            name: self.name.clone(),
            arguments,
        }
    }
}

/// Returns the JSON Schema of the arguments that a tool of n8n lists in its description, because it takes them as one text.
fn described_arguments(description: &str) -> Option<Value> {
    let (_, list) = description.split_once("expects valid stringified JSON object")?;
    let parts: Vec<_> = list.split(": (description: ").collect();
    let property = |pair: &[&str]| {
        let name = pair[0].lines().last()?.trim();
        let kind = match pair[1].rsplit_once(", type: ")?.1.split(',').next()? {
            "json" => "object",
            kind @ ("number" | "boolean" | "object") => kind,
            _ => "string",
        };
        Some((name.to_owned(), json!({"type": kind})))
    };
    let properties: Value = parts.windows(2).filter_map(property).collect();
    Some(json!({"type": "object", "properties": properties}))
}

fn next_tool(prompt: &Prompt) -> Option<&Tool> {
    let mut tools = prompt.tools.iter();
    let is_new = |tool: &&Tool| !prompt.called.contains(&tool.name);
    match &prompt.choice {
        ToolChoice::None => None,
        ToolChoice::Auto => tools.find(is_new),
        ToolChoice::Required => tools.find(is_new).or(prompt.tools.first()),
        ToolChoice::Named(name) => tools.find(|tool| tool.name == *name),
    }
}

fn answer(prompt: &Prompt) -> String {
    match &prompt.format {
        Format::Text => described_answer(prompt).map_or(ANSWER.to_owned(), |json| format!("```json\n{json:#}\n```")),
        Format::Json => described_answer(prompt)
            .unwrap_or_else(|| json!({"answer": ANSWER}))
            .to_string(),
        Format::Schema(schema) => example(schema).to_string(),
        Format::Choice(schema) => match example(schema) {
            Value::String(text) => text,
            other => other.to_string(),
        },
    }
}

/// Returns the JSON that the text of a prompt asks for, if it does.
fn described_answer(prompt: &Prompt) -> Option<Value> {
    if let Some(schema) = fenced_schema(&prompt.text) {
        return Some(example(&schema));
    }
    // LangChain's older agents describe in their prompt how an answer must look.
    let is_agent = prompt.text.contains("\"action_input\"");
    is_agent.then(|| json!({"action": "Final Answer", "action_input": ANSWER}))
}

/// Finds the last JSON Schema in a fenced block, as output parsers put it into their prompt.
fn fenced_schema(text: &str) -> Option<Value> {
    let blocks = text.split("```").skip(1).step_by(2);
    let schemas = blocks.filter_map(|block| {
        let schema = super::embedded_json(block.trim_start_matches("json").trim())?;
        let is_schema = ["properties", "items", "$schema", "anyOf"]
            .iter()
            .any(|name| schema.get(name).is_some());
        is_schema.then_some(schema)
    });
    schemas.last()
}
