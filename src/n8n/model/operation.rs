//! What a node does at its service. Each question has one function, which asks the node table first and then the operation's name.

use super::catalog::NodeTypes;
use super::node::Node;
use super::node_table::NodeRow;
use super::sql::Query;
use crate::text::name_words;

/// Parts of the URLs at which the scripted model responds.
const MODEL_URLS: [&str; 12] = [
    // Ollama's port, also in the host that stands for the owner's machine.
    ":11434/",
    "11434.example.com/",
    "api.openai.com/v1/threads",
    "api.openai.com/v1/engines/",
    "/chat/completions",
    "api.anthropic.com/v1/messages",
    ":generateContent",
    "api.openai.com/v1/completions",
    "api.openai.com/v1/responses",
    "api.openai.com/v1/embeddings",
    "api.openai.com/v1/images/",
    "api.openai.com/v1/audio/",
];

/// The verbs of the operations that are certain to change nothing, even at a service without a mock.
const LOOKUPS: [&str; 5] = ["get", "search", "list", "find", "lookup"];
/// The further verbs of operations that only read.
const READS: [&str; 12] = [
    "read", "query", "select", "download", "count", "info", "history", "status", "export", "enrich", "verify",
    "validate",
];
/// How n8n's editor begins the description of an operation that only reads.
const READING_ACTIONS: [&str; 4] = ["Get ", "Return ", "List ", "Check "];

/// The operation that a node has chosen.
pub(crate) struct Operation {
    pub(crate) name: String,
    row: &'static NodeRow,
}

impl Operation {
    /// Returns the verb of each step in its name: `findOneAndUpdate` has `find` and `update`.
    fn verbs(&self) -> Vec<String> {
        let mut words = name_words(&self.name);
        words.retain(|word| word != "batch" && word != "bulk");
        let steps = words.split(|word| word == "and" || word == "or");
        steps.filter_map(|step| step.first().cloned()).collect()
    }

    fn has_only_verbs(&self, allowed: &[&str]) -> bool {
        let verbs = self.verbs();
        !verbs.is_empty() && verbs.iter().all(|verb| allowed.contains(&verb.as_str()))
    }

    /// Returns whether the drill may assume that its calls only read.
    pub(crate) fn is_lookup(&self) -> bool {
        self.has_only_verbs(&LOOKUPS) && !self.row.writes.contains(&self.name)
    }

    /// Returns whether it only reads. `action` is its description in n8n's editor.
    fn is_read(&self, action: &str) -> bool {
        if self.row.writes.contains(&self.name) {
            return false;
        }
        // A description begins with the verb of the first step only.
        let is_described_as_read =
            self.verbs().len() <= 1 && READING_ACTIONS.iter().any(|start| action.starts_with(start));
        self.row.reads.contains(&self.name)
            || self.has_only_verbs(&[&LOOKUPS[..], &READS].concat())
            || is_described_as_read
    }

    pub(crate) fn is_list(&self) -> bool {
        matches!(self.name.as_str(), "read" | "getAll" | "search" | "list") || self.row.lists.contains(&self.name)
    }

    /// Returns whether it looks into its store, and passes the item on or drops it.
    pub(crate) fn is_check(&self) -> bool {
        self.row.checks.contains(&self.name)
    }

    /// Returns whether it changes something that exists.
    pub(crate) fn is_update(&self) -> bool {
        self.row.updates.contains(&self.name) || self.verbs().iter().any(|verb| verb == "update" || verb == "upsert")
    }

    pub(crate) fn adds(&self) -> bool {
        matches!(
            self.name.as_str(),
            "append" | "create" | "insert" | "upload" | "createFromText"
        )
    }

    pub(crate) fn deletes(&self) -> bool {
        self.name.starts_with("delete")
    }

    /// Returns whether it can take an item out of a list, by deleting, marking or moving it.
    pub(crate) fn unlists(&self) -> bool {
        self.deletes()
            || ["mark", "move", "addLabels", "removeLabels"]
                .iter()
                .any(|verb| self.name.starts_with(verb))
    }
}

impl NodeTypes {
    pub(crate) fn operation(&self, node: &Node) -> Operation {
        Operation {
            name: self.text(node, "operation"),
            row: node.row(),
        }
    }

    /// Returns whether a node calls a service and changes something there. Asking a model is no change.
    pub(crate) fn writes(&self, node: &Node) -> bool {
        let Some(kind) = self.find(node) else { return false };
        let row = node.row();
        if node.is_disabled() || self.is_trigger(node) || row.never_writes {
            return false;
        }
        if node.is_ai() {
            let parameters = node.parameters();
            let is_vector_store = node.short_type().starts_with("vectorStore") && !node.is("vectorStoreInMemory");
            return (row.request && parameters["method"].as_str().unwrap_or("GET") != "GET")
                || (is_vector_store && parameters["mode"] == "insert");
        }
        if row.request {
            let is_safe = |parameter| matches!(self.text(node, parameter).as_str(), "GET" | "HEAD" | "OPTIONS");
            return !asks_model(node) && !is_safe("method") && !is_safe("requestMethod");
        }
        (row.needs_no_credential || !kind.credentials.is_empty()) && !self.reads(node)
    }

    /// Returns whether a node only looks something up.
    pub(crate) fn reads(&self, node: &Node) -> bool {
        let Some(kind) = self.find(node) else { return false };
        match kind.value(node, "operation", 0).as_str() {
            Some("executeQuery") => Query::of(node).only_reads(),
            Some(name) => self.operation(node).is_read(kind.action(node, name)),
            None => kind.group.iter().all(|group| group == "input"),
        }
    }
}

/// Returns whether a node only asks a model.
pub(crate) fn asks_model(node: &Node) -> bool {
    let is_assistant =
        node.is("openAiAssistant") || (node.is("openAi") && node.parameters()["resource"] == "assistant");
    let url = node.parameters()["url"].as_str().unwrap_or_default();
    is_assistant || MODEL_URLS.iter().any(|part| url.contains(part))
}

#[cfg(test)]
mod tests {
    use super::Operation;
    use crate::n8n::model::node_table::row;

    fn operation(name: &str) -> Operation {
        Operation {
            name: name.to_owned(),
            row: row("mongoDb"),
        }
    }

    #[test]
    fn an_update_is_known_by_its_verb() {
        for name in "update updateFile upsert batchUpdate appendOrUpdate findOneAndUpdate findOneAndReplace".split(' ')
        {
            assert!(operation(name).is_update(), "{name}");
        }
        for name in "upload lookup sendMediaGroup duplicate addToGroup addUpdate getRecentlyCreatedUpdated".split(' ') {
            assert!(!operation(name).is_update(), "{name}");
        }
    }

    #[test]
    fn an_operation_only_reads_if_each_of_its_steps_does() {
        for name in ["find", "getAll", "lookupByEmail", "searchAndList"] {
            assert!(operation(name).is_read("") && operation(name).is_lookup(), "{name}");
        }
        for name in [
            "findOneAndUpdate",
            "findOneAndReplace",
            "getOrCreate",
            "listen",
            "counterOffer",
            "",
        ] {
            assert!(!operation(name).is_read("") && !operation(name).is_lookup(), "{name}");
        }
        assert!(operation("logo").is_read("Return a logo"));
        assert!(!operation("getOrCreate").is_read("Get or create a meeting"));
    }
}
