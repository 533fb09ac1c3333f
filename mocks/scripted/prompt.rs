//! What a request asks of the model, the same for all providers.

use serde_json::Value;

use super::embedded_json;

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
    pub(crate) history: History,
    /// The text of the first message after the last call of a tool.
    pub(super) result: String,
    has_result: bool,
    /// Whether that result is marked as an error.
    pub(super) is_error: bool,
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

/// What the model did since the user's last message.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    /// The names of the tools that it called.
    pub(super) called: Vec<String>,
    /// The arguments of the last call.
    pub(super) arguments: Value,
    /// The number of a drill's run, if a request that this one continues has shown it.
    pub(super) run: Option<String>,
}

impl History {
    pub(super) fn add_call(&mut self, name: String, arguments: Value) {
        self.called.push(name);
        self.arguments = arguments;
    }

    /// Returns about how many bytes it takes.
    pub(crate) fn size(&self) -> usize {
        crate::store::json_size(&self.arguments) + self.called.iter().map(String::len).sum::<usize>()
    }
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
        // An agent may add a reminder after the result.
        if !self.has_result {
            self.result.clone_from(&message.text);
            (self.is_error, self.has_result) = (message.reports_failure, true);
        }
        if message.is_users {
            self.history = History::default();
            self.has_user_message = true;
        }
        if !message.text.is_empty() {
            self.text.push('\n');
            self.text.push_str(&message.text);
            self.last = message.text;
        }
        for (name, arguments) in message.calls {
            self.history.add_call(name, arguments);
            self.result.clear();
            (self.is_error, self.has_result) = (false, false);
        }
    }

    /// Continues a conversation that the provider has stored.
    pub(crate) fn continue_from(&mut self, earlier: &History) {
        let own = std::mem::replace(&mut self.history, earlier.clone());
        if !own.called.is_empty() {
            self.history.called.extend(own.called);
            self.history.arguments = own.arguments;
        }
    }

    /// Returns the tool that the model called last, if it has called it only once.
    pub(super) fn tool_called_once(&self) -> Option<&str> {
        let (last, earlier) = self.history.called.split_last()?;
        (!earlier.contains(last)).then_some(last.as_str())
    }

    /// Returns whether the last result has the form of a failure: it is marked as one, is empty, or is an object whose `error` is set.
    pub(super) fn has_error_result(&self) -> bool {
        let is_set = |error: &Value| !(error.is_null() || *error == false || *error == "" || *error == 0);
        let has_error = || embedded_json(&self.result).is_some_and(|result| is_set(&result["error"]));
        self.is_error || self.result.trim().is_empty() || has_error()
    }

    /// Returns whether the request lets the model call a tool.
    pub(super) fn allows(&self, name: &str) -> bool {
        let is_chosen = match &self.choice {
            ToolChoice::Auto | ToolChoice::Required => true,
            ToolChoice::None => false,
            ToolChoice::Named(chosen) => chosen == name,
        };
        is_chosen && self.tools.iter().any(|tool| tool.name == name)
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

#[cfg(test)]
mod tests {
    use super::{Message, Prompt};

    #[test]
    fn a_reminder_after_a_result_is_not_the_result() {
        let mut prompt = Prompt::default();
        let text = |text: &str| Message {
            text: text.to_owned(),
            ..Message::default()
        };
        prompt.hear(text("Send the receipt."));
        prompt.hear(Message {
            calls: vec![("send".to_owned(), serde_json::json!({}))],
            ..Message::default()
        });
        prompt.hear(text("Timed out."));
        prompt.hear(text("Steps left: 7"));
        assert_eq!(prompt.result, "Timed out.");
    }
}
