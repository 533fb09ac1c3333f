//! What n8n says about its kinds of nodes: which credentials one needs, and whether it writes somewhere.

use http::Method;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::N8nError;
use super::api::Api;
use super::flow::{kind, short_kind};

/// How deep one default may depend on others.
const MAX_DEPTH: u8 = 5;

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

/// Returns whether a node only asks a model.
pub(super) fn asks_model(node: &Value) -> bool {
    let url = node["parameters"]["url"].as_str().unwrap_or_default();
    let is_assistant = short_kind(node) == "openAiAssistant"
        || (short_kind(node) == "openAi" && node["parameters"]["resource"] == "assistant");
    is_assistant || MODEL_URLS.iter().any(|part| url.contains(part))
}

/// All kinds of nodes and credentials that an n8n has. A node's description is parsed only when a workflow uses it.
#[derive(Debug, Default)]
pub(super) struct Catalog {
    nodes: Vec<(String, Box<RawValue>)>,
    pub(super) credentials: Vec<Value>,
}

impl Catalog {
    pub(super) async fn read(api: &Api) -> Result<Self, N8nError> {
        let nodes = api.bytes(Method::GET, "/types/nodes.json", None).await?;
        let credentials = api.bytes(Method::GET, "/types/credentials.json", None).await?;
        Self::parse(&nodes, &credentials)
            .map_err(|error| N8nError::N8n(format!("n8n's list of types is unreadable: {error}")))
    }

    pub(super) fn parse(nodes: &[u8], credentials: &[u8]) -> serde_json::Result<Self> {
        #[derive(Deserialize)]
        struct Named {
            name: String,
        }
        let named = |node: Box<RawValue>| Ok((serde_json::from_str::<Named>(node.get())?.name, node));
        let nodes: Vec<Box<RawValue>> = serde_json::from_slice(nodes)?;
        Ok(Self {
            nodes: nodes.into_iter().map(named).collect::<serde_json::Result<_>>()?,
            credentials: serde_json::from_slice(credentials)?,
        })
    }
}

/// The kinds of nodes in a workflow, as n8n describes them.
#[derive(Debug, Default)]
pub(super) struct NodeTypes(Vec<NodeType>);

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeType {
    name: String,
    #[serde(default)]
    display_name: String,
    version: OneOrMany,
    #[serde(default)]
    group: Vec<String>,
    #[serde(default)]
    polling: bool,
    #[serde(default)]
    credentials: Vec<Needed>,
    properties: Vec<Property>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum OneOrMany {
    One(f64),
    Many(Vec<f64>),
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Needed {
    name: String,
    #[serde(default)]
    display_options: Value,
}

/// A parameter of a node.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Property {
    pub(super) name: String,
    #[serde(rename = "type")]
    pub(super) kind: String,
    #[serde(default)]
    pub(super) default: Value,
    #[serde(default)]
    pub(super) required: bool,
    #[serde(default)]
    pub(super) options: Value,
    #[serde(default)]
    pub(super) type_options: Value,
    #[serde(default)]
    display_options: Value,
}

impl NodeTypes {
    /// Takes those of n8n's kinds that these nodes use.
    pub(super) fn of<'n>(nodes: impl Iterator<Item = &'n Value>, catalog: &Catalog) -> Self {
        let used: std::collections::BTreeSet<&str> = nodes.map(kind).collect();
        let used = catalog.nodes.iter().filter(|(name, _)| used.contains(name.as_str()));
        Self(
            used.filter_map(|(_, description)| serde_json::from_str(description.get()).ok())
                .collect(),
        )
    }

    fn find(&self, node: &Value) -> Option<&NodeType> {
        let version = node["typeVersion"].as_f64().unwrap_or(1.0);
        let mut named = self.0.iter().filter(|kind| kind.name == self::kind(node));
        let has = |kind: &&NodeType| kind.versions().iter().any(|one| (one - version).abs() < 0.001);
        named.clone().find(has).or_else(|| named.next_back())
    }

    /// Returns the newest version of a node's kind, if there is none that the node asks for.
    pub(super) fn newest_instead(&self, node: &Value) -> Option<f64> {
        let version = node["typeVersion"].as_f64().unwrap_or(1.0);
        let versions = self
            .0
            .iter()
            .filter(|kind| kind.name == self::kind(node))
            .flat_map(NodeType::versions)
            .copied();
        let newest = versions.fold(0.0, f64::max);
        (newest > 0.0 && newest < version).then_some(newest)
    }

    pub(super) fn knows(&self, node: &Value) -> bool {
        self.find(node).is_some()
    }

    pub(super) fn is_trigger(&self, node: &Value) -> bool {
        let is_listed = |kind: &NodeType| kind.group.iter().any(|group| group == "trigger");
        self.find(node)
            .map_or_else(|| kind(node).ends_with("Trigger"), is_listed)
            || matches!(
                short_kind(node),
                "webhook" | "executeWorkflowTrigger" | "manualTrigger" | "start"
            )
    }

    /// Returns whether a trigger asks its service for news, and remembers what it has seen.
    pub(super) fn polls(&self, node: &Value) -> bool {
        self.find(node).is_some_and(|kind| kind.polling) || !node["parameters"]["pollTimes"].is_null()
    }

    /// Returns the value of a parameter that is a text, or its default.
    pub(super) fn text(&self, node: &Value, name: &str) -> String {
        match self
            .find(node)
            .map_or_else(|| node["parameters"][name].clone(), |kind| kind.value(node, name, 0))
        {
            Value::String(text) => text,
            Value::Null => String::new(),
            other => other.to_string(),
        }
    }

    /// Returns what n8n tells a model about a tool that has no description of its own: "Send a message in Gmail".
    pub(super) fn description(&self, tool: &Value) -> String {
        let Some(kind) = self.find(tool) else {
            return String::new();
        };
        let service = kind.display_name.trim_end_matches(" Tool");
        match kind.action(tool, &self.text(tool, "operation")) {
            "" => service.to_owned(),
            action => format!("{action} in {service}"),
        }
    }

    /// Returns the names of the credentials that a node needs.
    pub(super) fn credentials(&self, node: &Value) -> Vec<String> {
        let Some(kind) = self.find(node) else { return Vec::new() };
        let needed = kind
            .credentials
            .iter()
            .filter(|needed| kind.shows(&needed.display_options, node, 0));
        let mut names: Vec<String> = needed.map(|needed| needed.name.clone()).collect();
        let parameters = &node["parameters"];
        let chosen = match parameters["authentication"].as_str() {
            Some("predefinedCredentialType") => &parameters["nodeCredentialType"],
            Some("genericCredentialType") => &parameters["genericAuthType"],
            _ => &Value::Null,
        };
        names.extend(chosen.as_str().map(str::to_owned));
        names
    }

    /// Returns the parameters that a node has with these others.
    pub(super) fn properties(&self, node: &Value) -> Vec<&Property> {
        let Some(kind) = self.find(node) else { return Vec::new() };
        let all = kind.properties.iter();
        all.filter(|property| kind.shows(&property.display_options, node, 0))
            .collect()
    }

    /// Returns whether a node calls a service and changes something there. Asking a model is no change.
    pub(super) fn writes(&self, node: &Value) -> bool {
        let Some(kind) = self.find(node) else { return false };
        if node["disabled"] == true || self.is_trigger(node) {
            return false;
        }
        let name = short_kind(node);
        if kind.name.contains("langchain") {
            let method = node["parameters"]["method"].as_str().unwrap_or("GET");
            return (name == "toolHttpRequest" && method != "GET")
                || (name.starts_with("vectorStore")
                    && name != "vectorStoreInMemory"
                    && node["parameters"]["mode"] == "insert");
        }
        match name {
            "httpRequest" | "httpRequestTool" => {
                let method = ["method", "requestMethod"].map(|name| kind.value(node, name, 0));
                !asks_model(node)
                    && !method
                        .iter()
                        .any(|method| matches!(method.as_str(), Some("GET" | "HEAD" | "OPTIONS")))
            }
            "respondToWebhook" | "form" | "wait" | "crypto" | "jwt" | "n8n" | "rssFeedRead" | "openAi" => false,
            // Its first version has the URL of a webhook in place of a credential.
            "discord" => !self.reads(node),
            _ => !kind.credentials.is_empty() && !self.reads(node),
        }
    }

    /// Returns whether a node only looks something up.
    pub(super) fn reads(&self, node: &Value) -> bool {
        let Some(kind) = self.find(node) else { return false };
        let query = kind.value(node, "query", 0);
        let operation = kind.value(node, "operation", 0);
        match operation.as_str() {
            Some("executeQuery") => {
                let query = query.as_str().unwrap_or_default().trim_start_matches('=').trim_start();
                query.get(..6).is_some_and(|word| word.eq_ignore_ascii_case("select"))
            }
            Some(operation) => {
                const READS: [&str; 17] = [
                    "get", "list", "search", "find", "read", "lookup", "query", "select", "download", "count", "info",
                    "history", "status", "export", "enrich", "verify", "validate",
                ];
                let name = operation.to_ascii_lowercase();
                let says = |verb: &str| kind.action(node, operation).starts_with(verb);
                READS.iter().any(|read| name.starts_with(read))
                    || ["Get ", "Return ", "List ", "Check "].into_iter().any(says)
            }
            None => kind.group.iter().all(|group| group == "input"),
        }
    }
}

impl NodeType {
    fn versions(&self) -> &[f64] {
        match &self.version {
            OneOrMany::One(one) => std::slice::from_ref(one),
            OneOrMany::Many(many) => many,
        }
    }

    /// Returns what n8n's page says that an operation does: "Return current weather data".
    fn action(&self, node: &Value, operation: &str) -> &str {
        let shown = self.properties.iter().filter(|property| property.name == "operation");
        let shown = shown.filter(|property| self.shows(&property.display_options, node, 0));
        let mut options = shown.flat_map(|property| property.options.as_array().into_iter().flatten());
        let option = options.find(|option| option["value"] == operation);
        option.and_then(|option| option["action"].as_str()).unwrap_or_default()
    }

    fn value(&self, node: &Value, name: &str, depth: u8) -> Value {
        let mut place = &node["parameters"];
        for part in name.trim_start_matches('/').split('.') {
            place = &place[part];
        }
        if !place.is_null() {
            return if place["__rl"] == true {
                place["value"].clone()
            } else {
                place.clone()
            };
        }
        let mut defaults = self.properties.iter().filter(|property| property.name == name);
        let shown =
            defaults.find(|property| depth < MAX_DEPTH && self.shows(&property.display_options, node, depth + 1));
        shown.map_or(Value::Null, |property| property.default.clone())
    }

    /// Returns whether n8n shows something with these `displayOptions`.
    fn shows(&self, options: &Value, node: &Value, depth: u8) -> bool {
        let meets = |(name, allowed): (&String, &Value)| {
            let value = match name.as_str() {
                "@version" => node["typeVersion"].clone(),
                name => self.value(node, name, depth),
            };
            // The value of an expression is not known.
            let is_open = value.as_str().is_some_and(|text| text.starts_with('='));
            is_open
                || allowed
                    .as_array()
                    .into_iter()
                    .flatten()
                    .any(|allowed| is_allowed(&value, allowed))
        };
        let part = |name: &str| options[name].as_object().into_iter().flatten();
        part("show").all(meets) && !part("hide").any(meets)
    }
}

fn is_allowed(value: &Value, allowed: &Value) -> bool {
    let Some((condition, limit)) = allowed["_cnd"].as_object().and_then(|all| all.iter().next()) else {
        return value == allowed || (value.as_f64().is_some() && value.as_f64() == allowed.as_f64());
    };
    let (value, number) = (value.as_f64().unwrap_or_default(), limit.as_f64().unwrap_or_default());
    match condition.as_str() {
        "gte" => value >= number,
        "gt" => value > number,
        "lte" => value <= number,
        "lt" => value < number,
        "eq" => (value - number).abs() < 0.001,
        "between" => {
            let end = |name: &str| limit[name].as_f64().unwrap_or_default();
            (end("from")..=end("to")).contains(&value)
        }
        _ => true,
    }
}
