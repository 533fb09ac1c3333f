//! What n8n says about its node types: their versions, parameters, defaults and credentials.

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::json::{fields_of, list};
use super::node::Node;
use super::node_table::TriggerKind;

/// How deep one default may depend on others.
const MAX_DEPTH: u8 = 5;

/// All types of nodes and credentials that an n8n has. A node's description is parsed only when a workflow uses it.
#[derive(Debug, Default)]
pub(crate) struct Catalog {
    nodes: Vec<(String, Box<RawValue>)>,
    pub(crate) credentials: Vec<Value>,
}

impl Catalog {
    pub(crate) fn parse(nodes: &[u8], credentials: &[u8]) -> serde_json::Result<Self> {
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

/// The node types of a workflow, as n8n describes them.
#[derive(Debug, Default)]
pub(crate) struct NodeTypes(Vec<NodeType>);

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct NodeType {
    name: String,
    #[serde(default)]
    display_name: String,
    version: OneOrMany,
    #[serde(default)]
    pub(super) group: Vec<String>,
    #[serde(default)]
    polling: bool,
    #[serde(default)]
    pub(super) credentials: Vec<NeededCredential>,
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
pub(super) struct NeededCredential {
    name: String,
    #[serde(default)]
    display_options: Value,
}

/// A parameter of a node.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Property {
    pub(crate) name: String,
    #[serde(rename = "type")]
    pub(crate) kind: String,
    #[serde(default)]
    pub(crate) default: Value,
    #[serde(default)]
    pub(crate) required: bool,
    #[serde(default)]
    pub(crate) options: Value,
    #[serde(default)]
    pub(crate) type_options: Value,
    #[serde(default)]
    display_options: Value,
}

impl NodeTypes {
    /// Takes the types that these nodes use.
    pub(crate) fn of<'n>(nodes: impl Iterator<Item = &'n Node>, catalog: &Catalog) -> Self {
        let used: std::collections::BTreeSet<&str> = nodes.map(Node::type_name).collect();
        let used = catalog.nodes.iter().filter(|(name, _)| used.contains(name.as_str()));
        Self(
            used.filter_map(|(_, json)| serde_json::from_str(json.get()).ok())
                .collect(),
        )
    }

    /// Returns the description of a node's version, or else the last one of its type.
    pub(super) fn find(&self, node: &Node) -> Option<&NodeType> {
        let version = node.version().unwrap_or(1.0);
        let mut named = self.0.iter().filter(|kind| kind.name == node.type_name());
        let has_version = |kind: &&NodeType| kind.versions().iter().any(|one| (one - version).abs() < 0.001);
        named.clone().find(has_version).or_else(|| named.next_back())
    }

    /// Returns the newest version of a node's type, if the node asks for a newer one.
    pub(crate) fn newest_instead(&self, node: &Node) -> Option<f64> {
        let named = self.0.iter().filter(|kind| kind.name == node.type_name());
        let newest = named.flat_map(NodeType::versions).copied().fold(0.0, f64::max);
        (newest > 0.0 && newest < node.version().unwrap_or(1.0)).then_some(newest)
    }

    pub(crate) fn knows(&self, node: &Node) -> bool {
        self.find(node).is_some()
    }

    pub(crate) fn is_trigger(&self, node: &Node) -> bool {
        let is_listed = match self.find(node) {
            Some(kind) => kind.group.iter().any(|group| group == "trigger"),
            None => node.type_name().ends_with("Trigger"),
        };
        is_listed || node.row().trigger.is_some()
    }

    /// Returns whether a trigger asks its service for news, and remembers what it has seen.
    pub(crate) fn polls(&self, node: &Node) -> bool {
        self.find(node).is_some_and(|kind| kind.polling) || !node.parameters()["pollTimes"].is_null()
    }

    pub(crate) fn trigger_kind(&self, trigger: &Node) -> TriggerKind {
        match trigger.row().trigger {
            Some(kind) => kind,
            None if self.polls(trigger) => TriggerKind::Poller,
            None => TriggerKind::Sender,
        }
    }

    /// Returns the value of a parameter as a text, or its default.
    pub(crate) fn text(&self, node: &Node, name: &str) -> String {
        let value = match self.find(node) {
            Some(kind) => kind.value(node, name, 0),
            None => node.parameters()[name].clone(),
        };
        match value {
            Value::String(text) => text,
            Value::Null => String::new(),
            other => other.to_string(),
        }
    }

    /// Returns what n8n tells a model about a tool that has no description of its own: "Send a message in Gmail".
    pub(crate) fn description(&self, tool: &Node) -> String {
        let Some(kind) = self.find(tool) else {
            return String::new();
        };
        let service = kind.display_name.trim_end_matches(" Tool");
        match kind.action(tool, &self.text(tool, "operation")) {
            "" => service.to_owned(),
            action => format!("{action} in {service}"),
        }
    }

    /// Returns the types of the credentials that a node needs.
    pub(crate) fn credentials(&self, node: &Node) -> Vec<String> {
        let Some(kind) = self.find(node) else { return Vec::new() };
        let needed = kind.credentials.iter();
        let needed = needed.filter(|needed| kind.shows(&needed.display_options, node, 0));
        let mut names: Vec<String> = needed.map(|needed| needed.name.clone()).collect();
        let parameters = node.parameters();
        let chosen = match parameters["authentication"].as_str() {
            Some("predefinedCredentialType") => &parameters["nodeCredentialType"],
            Some("genericCredentialType") => &parameters["genericAuthType"],
            _ => &Value::Null,
        };
        names.extend(chosen.as_str().map(str::to_owned));
        names
    }

    /// Returns the parameters that n8n's editor shows for a node.
    pub(crate) fn properties(&self, node: &Node) -> Vec<&Property> {
        let Some(kind) = self.find(node) else { return Vec::new() };
        let all = kind.properties.iter();
        all.filter(|property| kind.shows(&property.display_options, node, 0))
            .collect()
    }
}

impl NodeType {
    fn versions(&self) -> &[f64] {
        match &self.version {
            OneOrMany::One(one) => std::slice::from_ref(one),
            OneOrMany::Many(many) => many,
        }
    }

    /// Returns what n8n's editor says that an operation does: "Return current weather data".
    pub(super) fn action(&self, node: &Node, operation: &str) -> &str {
        let shown = self.properties.iter().filter(|property| property.name == "operation");
        let shown = shown.filter(|property| self.shows(&property.display_options, node, 0));
        let mut options = shown.flat_map(|property| list(&property.options));
        let option = options.find(|option| option["value"] == operation);
        option.and_then(|option| option["action"].as_str()).unwrap_or_default()
    }

    /// Returns the value of a parameter, or its default.
    pub(super) fn value(&self, node: &Node, name: &str, depth: u8) -> Value {
        let mut place = node.parameters();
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
    fn shows(&self, options: &Value, node: &Node, depth: u8) -> bool {
        let meets = |(name, allowed): (&String, &Value)| {
            let value = match name.as_str() {
                "@version" => node["typeVersion"].clone(),
                name => self.value(node, name, depth),
            };
            // The value of an expression is not known.
            let is_open = value.as_str().is_some_and(|text| text.starts_with('='));
            is_open || list(allowed).any(|allowed| is_allowed(&value, allowed))
        };
        fields_of(&options["show"]).all(meets) && !fields_of(&options["hide"]).any(meets)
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
