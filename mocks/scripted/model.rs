//! The scripted model: what it says to a prompt.

use std::sync::Arc;

use serde_json::{Map, Value, json};

use super::example::{arguments, example};
use super::failure;
use super::prompt::{Format, Prompt, Tool, ToolChoice};
use super::rule::{Action, Rule};
use crate::client::ToolArguments;
use crate::ledger::summary::ModelTurn;
use crate::store::{DrillRun, ResultComparison, Tx};

/// The tool through which n8n's agents take their structured answer.
const ANSWER_TOOL: &str = "format_final_json_response";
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

/// Returns what the model does next, and adds it to the prompt's history. `request` is the whole body, which may name a drill's run.
///
/// A drill's retry of a tool comes first, then the user's rules, then a call of each tool, and then an answer in the form that is asked for.
pub(crate) fn next_turn(tx: &mut Tx<'_>, prompt: &mut Prompt, request: &Value) -> Turn {
    let run = drill_run(tx, prompt, request);
    let mut rules: Vec<_> = tx.list::<Rule>().collect();
    rules.reverse();
    let model = Model {
        tx,
        prompt,
        rules: &rules,
        run: run.as_ref(),
    };
    let (turn, is_retry, made_up) = match model.decide() {
        Decision::New(turn) => (turn, false, None),
        Decision::WithChoice(turn, arguments) => (turn, false, Some(arguments)),
        Decision::Retry(name) => {
            let arguments = prompt.history.arguments.clone();
            (Turn::Call { name, arguments }, true, None)
        }
    };
    let has_retry_rule = rules.iter().any(|rule| matches!(rule.action, Action::CallAgain));
    let may_retry = has_retry_rule || run.as_ref().is_some_and(|run| run.settings.retry);
    let mut summary = ModelTurn {
        tools: prompt.tools.iter().map(|tool| tool.name.clone()).collect(),
        follows: prompt.history.called.last().cloned(),
        calls: None,
        is_retry,
        may_retry,
        shows_run: run.as_ref().is_some_and(|run| run.is_shown),
        arguments: made_up,
    };
    if let Turn::Call { name, arguments } = &turn {
        // A retry keeps the moment of the first call, so that a client which repeats this request gets the same turn.
        if may_retry && !is_retry {
            failure::note_call(tx, run.as_ref(), name);
        }
        summary.calls = Some(name.clone()).filter(|name| !is_answer_tool(prompt, name));
        prompt.history.add_call(name.clone(), arguments.clone());
    }
    if prompt.tools.iter().any(|tool| !is_answer_tool(prompt, &tool.name)) {
        tx.describe_model_turn(summary);
    }
    prompt.history.run = run.filter(|run| run.is_shown).map(|run| run.number);
    turn
}

fn drill_run(tx: &Tx<'_>, prompt: &Prompt, request: &Value) -> Option<DrillRun> {
    let context = tx.attempt.filter(|context| !context.model_sessions.is_empty())?;
    let text = format!("{} {request}", prompt.history.run.as_deref().unwrap_or_default());
    let has_tools = !prompt.tools.is_empty();
    context.model_sessions.find_run(context.scope, &text, has_tools)
}

/// Returns whether a tool only carries a structured answer. Libraries ask for one by forcing the call of a single tool.
fn is_answer_tool(prompt: &Prompt, name: &str) -> bool {
    name == ANSWER_TOOL || (prompt.tools.len() == 1 && matches!(prompt.choice, ToolChoice::Named(_)))
}

/// All that a turn depends on.
struct Model<'m> {
    tx: &'m Tx<'m>,
    prompt: &'m Prompt,
    /// The oldest first.
    rules: &'m [Arc<Rule>],
    run: Option<&'m DrillRun>,
}

enum Decision {
    New(Turn),
    /// In a drill, it calls a tool that has optional arguments, and has made up these.
    WithChoice(Turn, ToolArguments),
    /// It calls this tool again, with the same arguments.
    Retry(String),
}

impl Model<'_> {
    fn decide(&self) -> Decision {
        let prompt = self.prompt;
        if let Some(tool) = prompt.tool_called_once()
            && self.run.is_some_and(|run| run.settings.retry)
            && self.has_failed(tool)
        {
            return Decision::Retry(tool.to_owned());
        }
        let mut chosen = self.own_run().map_or(&[][..], |run| &run.settings.tools);
        for rule in self.rules.iter().filter(|rule| prompt.last.contains(&rule.contains)) {
            match &rule.action {
                Action::CallAgain => {
                    // With `contains`, the user has said what a failure looks like.
                    let is_failure = !rule.contains.is_empty() || prompt.has_error_result();
                    if let Some(tool) = prompt
                        .tool_called_once()
                        .filter(|tool| is_failure || self.has_failed(tool))
                    {
                        return Decision::Retry(tool.to_owned());
                    }
                }
                Action::Answer(text) => return Decision::New(Turn::Answer(self.with_run(text))),
                Action::Call(name, arguments) => {
                    let tool = prompt.tools.iter().find(|tool| tool.name == *name);
                    if let Some(tool) = tool.filter(|_| !prompt.history.called.contains(name)) {
                        return self.call(tool, arguments.as_ref());
                    }
                }
                Action::Choose(tools) if chosen.is_empty() => chosen = tools,
                Action::Choose(_) => {}
            }
        }
        match next_tool(prompt, chosen) {
            Some(tool) => self.call(tool, None),
            None => Decision::New(Turn::Answer(answer(prompt, self.run_number()))),
        }
    }

    /// Returns whether a request of the last tool has failed, and the model can know it.
    fn has_failed(&self, tool: &str) -> bool {
        if let Some((run, context)) = self.run.zip(self.tx.attempt) {
            let result = failure::result_hash(&self.prompt.result, self.prompt.is_error);
            match context.model_sessions.compare_result(run, tool, result) {
                // The tool has recovered in some way, or hides its failure.
                ResultComparison::Same => return false,
                ResultComparison::UnknownTool if !run.is_certain() => return false,
                ResultComparison::UnknownTool | ResultComparison::Different => {}
            }
        }
        self.prompt.allows(tool) && failure::has_failed_request(self.tx, self.run, tool)
    }

    /// Returns the run, unless the prompt may be another client's.
    fn own_run(&self) -> Option<&DrillRun> {
        self.run.filter(|run| run.is_certain())
    }

    fn run_number(&self) -> Option<&str> {
        self.own_run().map(|run| run.number.as_str())
    }

    /// Fills in the `{run}` of a rule.
    fn with_run(&self, text: &str) -> String {
        text.replace("{run}", self.run_number().unwrap_or("{run}"))
    }

    /// Calls a tool with the arguments of a rule, or else with some that its schema allows.
    fn call(&self, tool: &Tool, given: Option<&Value>) -> Decision {
        let (name, run) = (tool.name.clone(), self.run_number());
        let arguments = match given {
            Some(given) => serde_json::from_str(&self.with_run(&given.to_string())).unwrap_or_else(|_| given.clone()),
            None if !tool.parameters.is_object() => json!({}),
            None if is_answer_tool(self.prompt, &tool.name) => example(&tool.parameters, run),
            None => {
                let which = self.wanted_arguments();
                let arguments = made_up_arguments(tool, which, run);
                if self.run.is_some() && arguments != made_up_arguments(tool, which.other(), run) {
                    return Decision::WithChoice(Turn::Call { name, arguments }, which);
                }
                arguments
            }
        };
        Decision::New(Turn::Call { name, arguments })
    }

    /// Returns the arguments that the drill's run asks for, or else the server's setting.
    fn wanted_arguments(&self) -> ToolArguments {
        let of_server = self
            .tx
            .attempt
            .map(|context| context.model_sessions.default_arguments());
        self.own_run()
            .map(|run| run.arguments)
            .or(of_server)
            .unwrap_or_default()
    }
}

fn made_up_arguments(tool: &Tool, which: ToolArguments, run: Option<&str>) -> Value {
    let properties = tool.parameters["properties"].as_object();
    // LangChain declares the `input` of a tool that takes one text as optional, although the tool needs it.
    let input = properties.filter(|all| all.len() == 1).and_then(|all| all.get("input"));
    match (input, described_arguments(&tool.description)) {
        (Some(_), Some(schema)) => json!({"input": arguments(&schema, which, run).to_string()}),
        (Some(input), None) if input["type"] == "string" => json!({"input": arguments(input, which, run)}),
        _ => arguments(&tool.parameters, which, run),
    }
}

/// Returns the JSON Schema of the arguments that a tool of n8n lists in its description, because it takes them as one text.
fn described_arguments(description: &str) -> Option<Value> {
    let (_, list) = description.split_once("expects valid stringified JSON object")?;
    let parts: Vec<_> = list.split(": (description: ").collect();
    let property = |pair: &[&str]| {
        let name = pair[0].lines().last()?.trim().to_owned();
        let kind = match pair[1].rsplit_once(", type: ")?.1.split(',').next()? {
            "json" => "object",
            kind @ ("number" | "boolean" | "object") => kind,
            _ => "string",
        };
        let is_optional = pair[1].rsplit_once(", type: ")?.1.contains(", required: false");
        Some((name, json!({"type": kind}), is_optional))
    };
    let (mut properties, mut required) = (Map::new(), Vec::new());
    for (name, schema, is_optional) in parts.windows(2).filter_map(property) {
        required.extend((!is_optional).then(|| name.clone()));
        properties.insert(name, schema);
    }
    Some(json!({"type": "object", "required": required, "properties": properties}))
}

/// Returns the next tool to call: of the chosen ones in their order, or of all if none is chosen.
fn next_tool<'p>(prompt: &'p Prompt, chosen: &[String]) -> Option<&'p Tool> {
    let named = |name: &str| prompt.tools.iter().find(|tool| tool.name == name);
    let wanted: Vec<&Tool> = match chosen {
        [] => prompt.tools.iter().collect(),
        _ => chosen
            .iter()
            .filter_map(|name| named(name))
            .chain(named(ANSWER_TOOL))
            .collect(),
    };
    let new = wanted
        .into_iter()
        .find(|tool| !prompt.history.called.contains(&tool.name));
    match &prompt.choice {
        ToolChoice::None => None,
        ToolChoice::Auto => new,
        ToolChoice::Required if chosen.is_empty() => new.or(prompt.tools.first()),
        // A library that always demands a call lists the tool for the final answer last.
        ToolChoice::Required => new.or(prompt.tools.last()),
        ToolChoice::Named(name) => named(name),
    }
}

fn answer(prompt: &Prompt, run: Option<&str>) -> String {
    match &prompt.format {
        Format::Text => {
            described_answer(prompt, run).map_or(ANSWER.to_owned(), |json| format!("```json\n{json:#}\n```"))
        }
        Format::Json => described_answer(prompt, run)
            .unwrap_or_else(|| json!({"answer": ANSWER}))
            .to_string(),
        Format::Schema(schema) => example(schema, run).to_string(),
        Format::Choice(schema) => match example(schema, run) {
            Value::String(text) => text,
            other => other.to_string(),
        },
    }
}

/// Returns the JSON that the text of a prompt asks for, if it does.
fn described_answer(prompt: &Prompt, run: Option<&str>) -> Option<Value> {
    if let Some(schema) = fenced_schema(&prompt.text) {
        return Some(example(&schema, run));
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
