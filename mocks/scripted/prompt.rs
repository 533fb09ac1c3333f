//! What a request asks of the model, the same for all providers.

use serde_json::Value;

/// The words by which the result of a tool says that it failed.
const FAILURES: [&str; 3] = ["error", "fail", "closed"];

/// A parsed request to the model.
#[derive(Debug, Default)]
pub(crate) struct Prompt {
    pub(crate) model: String,
    /// The text of the last message, whoever wrote it.
    pub(super) last: String,
    /// All texts, a line each.
    pub(crate) text: String,
    pub(crate) format: Format,
    pub(crate) tools: Vec<Tool>,
    pub(crate) choice: ToolChoice,
    /// The names of the tools that the model called since the user's last message.
    pub(crate) called: Vec<String>,
    last_call: Option<Call>,
    /// Whether a user's message is among the new ones.
    pub(crate) has_user_message: bool,
}

/// One message of a conversation.
#[derive(Debug, Default)]
pub(crate) struct Message {
    /// Whether the user wrote it. The results of tools are not the user's, whatever role they have.
    pub(crate) is_users: bool,
    /// Its texts, including what tools returned.
    pub(crate) text: String,
    /// Whether it says in another way than by its text that a tool failed.
    pub(crate) reports_failure: bool,
    /// The tools that the model calls in it, with their arguments.
    pub(crate) calls: Vec<(String, Value)>,
}

/// A call of a tool earlier in the conversation.
#[derive(Debug)]
struct Call {
    name: String,
    arguments: Value,
    has_failed: bool,
}

/// The form that the answer must have.
#[derive(Debug, Default)]
pub(crate) enum Format {
    /// Any text.
    #[default]
    Text,
    /// Any JSON.
    Json,
    /// JSON that this JSON Schema allows.
    Schema(Value),
    /// One of the texts that this JSON Schema lists, without quotes.
    Choice(Value),
}

/// A function that the model can call.
#[derive(Debug)]
pub(crate) struct Tool {
    pub(crate) name: String,
    pub(crate) description: String,
    /// The JSON Schema of its arguments.
    pub(crate) parameters: Value,
}

/// Whether the model must call a tool.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum ToolChoice {
    /// It may.
    #[default]
    Auto,
    /// It must not.
    None,
    /// It must call any.
    Required,
    /// It must call this one.
    Named(String),
}

impl Prompt {
    /// Begins a conversation with the system's instructions.
    pub(crate) fn new(model: &str, instructions: String) -> Self {
        Self {
            model: model.to_owned(),
            text: instructions,
            ..Self::default()
        }
    }

    /// Adds the next message.
    pub(crate) fn hear(&mut self, message: Message) {
        if let Some(call) = &mut self.last_call {
            call.has_failed = message.reports_failure || is_failure(&message.text);
        }
        if message.is_users {
            self.called.clear();
            self.has_user_message = true;
        }
        if !message.text.is_empty() {
            self.text.push('\n');
            self.text.push_str(&message.text);
            self.last = message.text;
        }
        for (name, arguments) in message.calls {
            self.called.push(name.clone());
            self.last_call = Some(Call {
                name,
                arguments,
                has_failed: true,
            });
        }
    }

    /// Returns the last call with its arguments if it failed, and was the first of its tool.
    pub(super) fn failed_call(&self) -> Option<(String, Value)> {
        let call = self.last_call.as_ref()?;
        let calls = self.called.iter().filter(|called| **called == call.name).count();
        (call.has_failed && calls == 1).then(|| (call.name.clone(), call.arguments.clone()))
    }

    /// Returns whether the model must call a tool, and has none that it could call.
    pub(crate) fn lacks_forced_tool(&self) -> bool {
        match &self.choice {
            ToolChoice::Auto | ToolChoice::None => false,
            ToolChoice::Required => self.tools.is_empty(),
            ToolChoice::Named(name) => self.tools.iter().all(|tool| tool.name != *name),
        }
    }
}

/// A tool that fails returns an error or nothing.
fn is_failure(result: &str) -> bool {
    let result = result.to_ascii_lowercase();
    result.trim().is_empty() || FAILURES.iter().any(|word| result.contains(word))
}
