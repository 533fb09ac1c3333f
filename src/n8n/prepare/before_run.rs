//! The changes that a file itself shows to be needed, so that it runs quickly and without its owner's accounts.

use serde_json::json;

use super::credentials::server_credential_types;
use super::parameters::fill_parameters;
use crate::n8n::analysis::{Guards, WorkflowSet};
use crate::n8n::model::{
    Catalog, Change, ChangeKind, GivenWorkflow, Graph, MCP_SCOPE, Node, NodeTypes, is_tool_caller, uses_claims,
};

/// OpenAI's nodes, by the connection with which they serve an agent or a vector store.
pub(crate) const MOCKED_MODELS: [(&str, &str); 2] = [
    ("ai_languageModel", "@n8n/n8n-nodes-langchain.lmChatOpenAi"),
    ("ai_embedding", "@n8n/n8n-nodes-langchain.embeddingsOpenAi"),
];

impl WorkflowSet {
    /// Makes these workflows ready for the n8n with this catalog and version.
    pub(crate) fn new(given: Vec<GivenWorkflow>, catalog: &Catalog, version: &str) -> Self {
        let mut graphs = Vec::new();
        for GivenWorkflow { source, .. } in &given {
            let mut graph = source.graph.clone();
            let mut changes = Vec::new();
            for change_node in [remove_proxy, shorten_wait, remove_age_limit] {
                for node in &mut graph.nodes {
                    changes.extend(change_node(node).map(|kind| Change::new(node.name(), kind)));
                }
            }
            if source.mends {
                changes.extend(call_tools(&mut graph));
                let types = NodeTypes::of(graph.nodes.iter(), catalog);
                changes.extend(fill_gaps(&mut graph, &types, version));
            }
            graphs.push((graph, changes));
        }
        // A later change may bring in one of the mocked models.
        let models = MOCKED_MODELS.map(|(_, type_name)| Node::new(json!({"type": type_name})));
        let types = NodeTypes::of(
            graphs.iter().flat_map(|(graph, _)| &graph.nodes).chain(&models),
            catalog,
        );
        Self {
            given,
            graphs,
            types: types.into(),
            servers: server_credential_types(&catalog.credentials),
            sweep_event: None,
            watches_data: false,
            job_setup: None,
        }
    }
}

fn remove_proxy(node: &mut Node) -> Option<ChangeKind> {
    let proxy = node
        .parameters_mut()
        .get_mut("options")?
        .as_object_mut()?
        .remove("proxy")?;
    (proxy != "").then_some(ChangeKind::WithoutProxy)
}

/// Lets a Wait node end at once, unless it waits for a call without a time limit.
fn shorten_wait(node: &mut Node) -> Option<ChangeKind> {
    let parameters = node.parameters();
    let waits_for_call = matches!(parameters["resume"].as_str(), Some("webhook" | "form"));
    if !node.is("wait") || node.is_disabled() || (waits_for_call && parameters["limitWaitTime"] != true) {
        return None;
    }
    *node.parameters_mut() = json!({"amount": 0.01, "unit": "seconds"});
    Some(ChangeKind::Shortened)
}

/// Lets the sweeper of claims take a job of any age, also if the owner has chosen another limit.
fn remove_age_limit(node: &mut Node) -> Option<ChangeKind> {
    if !uses_claims(node) {
        return None;
    }
    let parameters = node.parameters_mut();
    let query = parameters["query"].as_str().unwrap_or_default();
    if let Some((before, rest)) = query.split_once("claimed_at < now() - interval '") {
        parameters["query"] = json!(format!("{before}claimed_at <= now(){}", rest.split_once('\'')?.1));
    } else {
        let conditions = parameters.pointer_mut("/filters/conditions")?.as_array_mut()?;
        let limit = conditions
            .iter_mut()
            .find(|condition| condition["keyName"] == "claimedAt")?;
        limit["keyValue"] = json!("={{ $now.plus({ seconds: 1 }).toISO() }}");
    }
    Some(ChangeKind::WithoutAgeLimit)
}

/// Puts an agent in the place of each MCP server: somebody has to call its tools.
pub(crate) fn call_tools(graph: &mut Graph) -> Vec<Change> {
    let mut agents = Vec::new();
    for node in graph.nodes.iter_mut().filter(|node| node.is("mcpTrigger")) {
        let parameters = json!({"promptType": "define", "text": "={{ $json.text }}"});
        node.change_type("@n8n/n8n-nodes-langchain.agent", 2.2, parameters);
        agents.push(node.name().to_owned());
    }
    if !agents.is_empty() {
        let model = "Model of the agent";
        let parameters = json!({"model": {"__rl": true, "mode": "id", "value": "gpt-4o-mini"}});
        graph.add(model, "@n8n/n8n-nodes-langchain.lmChatOpenAi", 1.2, &parameters);
        graph.connect(model, "ai_languageModel", &agents);
        graph.start_by_hand(&agents);
    }
    // A job in review would hold up the next scenario, if the claims are in the owner's database.
    for tool in graph.nodes.iter_mut().filter(|node| is_tool_caller(node)) {
        let parameters = tool
            .parameters()
            .to_string()
            .replace(MCP_SCOPE, &format!("{MCP_SCOPE} + $execution.id"));
        *tool.parameters_mut() = serde_json::from_str(&parameters).unwrap_or_default();
    }
    agents
        .iter()
        .map(|name| Change::new(name, ChangeKind::CallsTools))
        .collect()
}

/// Fills in or replaces what would keep a node from running, and adds a trigger if there is none.
fn fill_gaps(graph: &mut Graph, types: &NodeTypes, version: &str) -> Vec<Change> {
    let mut changes = Vec::new();
    for node in graph.nodes.clone() {
        let name = node.name();
        if types.knows(&node) || types.is_trigger(&node) {
            changes.extend(make_runnable(graph, types, name).map(|kind| Change::new(name, kind)));
            continue;
        }
        if !node.is_disabled() {
            let why = format!("n8n {version} has no node of the kind {}", node.type_name());
            let is_guard = Guards { graph, types }.may_guard(name);
            changes.push(Change {
                is_guard,
                ..Change::new(name, ChangeKind::LeftOut(why))
            });
        }
        graph.pass(name, 0);
    }
    if !graph.nodes.iter().any(|node| types.is_trigger(node)) {
        let first = graph.firsts();
        changes.extend(first.iter().map(|name| Change::new(name, ChangeKind::Started)));
        graph.start_by_hand(&first);
    }
    changes
}

fn make_runnable(graph: &mut Graph, types: &NodeTypes, name: &str) -> Option<ChangeKind> {
    let has_tools = graph.helpers(name).iter().any(|helper| graph.is_tool(helper));
    let node = graph.node_mut(name)?;
    if types.is_trigger(node) {
        // A webhook takes its place. But the parameters of a poller say where its item is seeded.
        return if types.polls(node) {
            fill_parameters(node, types)
        } else {
            None
        };
    }
    if let Some(newest) = types.newest_instead(node) {
        node.set("typeVersion", newest);
    }
    let [(_, chat_model), (_, embeddings)] = MOCKED_MODELS;
    match node.short_type() {
        _ if node.is_disabled() => None,
        "agent" if has_tools && asks_for_tools_in_prompt(types, node) => {
            make_tools_agent(node);
            Some(ChangeKind::UsesTools)
        }
        local @ ("lmChatOllama" | "lmOllama" | "embeddingsOllama") => {
            let mocked = if local == "embeddingsOllama" {
                embeddings
            } else {
                chat_model
            };
            graph.replace(name, mocked, 1.0, json!({}), 0);
            Some(ChangeKind::MockedModel("it runs on its owner's machine".to_owned()))
        }
        // A memory that outlasts a run would put that run's messages in the model calls of the next.
        "memoryPostgresChat" | "memoryRedisChat" | "memoryMongoDbChat" | "memoryBufferWindow"
            if is_shared_memory(node) =>
        {
            let parameters = json!({"sessionIdType": "customKey", "sessionKey": "={{ $execution.id }}"});
            node.change_type("@n8n/n8n-nodes-langchain.memoryBufferWindow", 1.3, parameters);
            Some(ChangeKind::Remembers)
        }
        _ => fill_parameters(node, types),
    }
}

fn asks_for_tools_in_prompt(types: &NodeTypes, agent: &Node) -> bool {
    matches!(
        types.text(agent, "agent").as_str(),
        "conversationalAgent" | "reActAgent" | "openAiFunctionsAgent"
    )
}

fn make_tools_agent(agent: &mut Node) {
    let parameters = agent.parameters_mut();
    parameters["agent"] = json!("toolsAgent");
    if parameters["text"].is_null() {
        parameters["text"] = json!("={{ $json.chatInput ?? $json.input }}");
    }
    if agent.version() < Some(1.6) {
        agent.set("typeVersion", 1.6);
        agent.parameters_mut()["promptType"] = json!("define");
    }
}

/// Returns whether a memory needs a database, or has one session for all events.
fn is_shared_memory(node: &Node) -> bool {
    let key = node.parameters()["sessionKey"].as_str();
    let uses_key = node.parameters()["sessionIdType"] == "customKey" || node.version() < Some(1.1);
    !node.is("memoryBufferWindow") || (uses_key && key.is_none_or(|key| !key.contains('$')))
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value, json};

    use super::{Node, call_tools, fill_gaps, is_shared_memory};
    use crate::n8n::model::Graph;
    use crate::n8n::model::{Catalog, NodeTypes};

    /// Makes a workflow of `name: kind` and of ways such as `a>b`, all from the first outputs or, with `!`, from the second.
    pub(crate) fn graph(nodes: &[(&str, &str, Value)], ways: &str) -> (Graph, NodeTypes) {
        let all: Vec<Value> = nodes
            .iter()
            .map(|(name, kind, parameters)| json!({"name": name, "type": format!("n8n-nodes-base.{kind}"), "parameters": parameters}))
            .collect();
        let mut connections = json!({});
        for way in ways.split_whitespace() {
            let (from, to) = way.split_once('>').unwrap();
            let output = usize::from(from.ends_with('!'));
            let main = &mut connections[from.trim_end_matches('!')]["main"];
            if main.is_null() {
                *main = json!([[], []]);
            }
            main[output].as_array_mut().unwrap().push(json!({"node": to}));
        }
        let graph = Graph::new("", &json!({"nodes": all, "connections": connections}));
        let text = |name: &str| json!({"name": name, "type": "string", "default": "", "required": true});
        let mut to_list = text("toList");
        to_list["typeOptions"] = json!({"multipleValues": true});
        let described = [
            ("httpRequest", "output", json!([text("url")])),
            ("telegram", "output", json!([text("chatId")])),
            ("gmail", "output", json!([to_list])),
            ("googleSheets", "input", json!([])),
            (
                "notion",
                "output",
                json!([{"name": "pageId", "type": "resourceLocator"}, {"name": "to", "type": "resourceLocator"}]),
            ),
            ("form", "input", json!([])),
            ("if", "transform", json!([])),
            ("manualTrigger", "trigger", json!([])),
        ];
        let described = described.map(|(name, group, properties)| {
            let name = format!("n8n-nodes-base.{name}");
            json!({"name": name, "version": 1, "group": [group], "credentials": [{"name": "any"}], "properties": properties})
        });
        let catalog = Catalog::parse(json!(described).to_string().as_bytes(), b"[]").unwrap();
        let types = NodeTypes::of(graph.nodes.iter(), &catalog);
        (graph, types)
    }

    #[test]
    fn what_a_published_file_lacks_is_filled_in() {
        let (mut graph, types) = graph(
            &[
                ("Ask", "httpRequest", json!({"url": "http://localhost:9000/x"})),
                ("Tell", "telegram", json!({"chatId": "={{ your chat ID }}"})),
                ("Mail", "gmail", json!({"toList": "user@example.com"})),
                ("Own", "telegram", json!({"chatId": "={{ $json.chat }}"})),
                ("Later", "unknown", json!({})),
            ],
            "Ask>Tell Tell>Mail Mail>Own Own>Later",
        );
        graph.node_mut("Later").unwrap().set("disabled", true);
        let changes = fill_gaps(&mut graph, &types, "2");
        let changes: Vec<String> = changes.iter().map(ToString::to_string).collect();
        assert_eq!(
            changes,
            [
                "\"Ask\" had nothing usable in url, which was filled",
                "\"Tell\" had nothing usable in chatId, which was filled",
                "\"Mail\" had nothing usable in toList, which was filled",
                "\"Ask\" is started by hand, because the file has no trigger",
            ]
        );
        assert_eq!(
            graph.node("Mail").unwrap().parameters()["toList"],
            json!(["user@example.com"])
        );
        assert_eq!(
            graph.node("Ask").unwrap().parameters()["url"],
            "http://localhost9000.example.com/x"
        );
        assert_eq!(graph.before("Ask"), ["Started by hand"]);
        assert_eq!(graph.node("Later").unwrap()["type"], "n8n-nodes-base.noOp");
    }

    #[test]
    fn a_memory_for_all_events_is_told_from_one_for_each_chat() {
        let memory =
            |kind: &str, parameters| Node::new(json!({"type": kind, "typeVersion": 1.3, "parameters": parameters}));
        let with_key = |key: &str| {
            memory(
                "memoryBufferWindow",
                json!({"sessionIdType": "customKey", "sessionKey": key}),
            )
        };
        assert!(is_shared_memory(&with_key("main")) && is_shared_memory(&with_key("={{ 1 }}")));
        assert!(is_shared_memory(&memory("memoryPostgresChat", json!({}))));
        assert!(!is_shared_memory(&with_key("={{ $json.chat }}")));
        assert!(!is_shared_memory(&memory("memoryBufferWindow", json!({}))));
    }

    #[test]
    fn an_agent_calls_the_tools_of_an_mcp_server() {
        let (mut graph, _) = graph(&[("Server", "mcpTrigger", json!({"path": "x"}))], "");
        let changes = call_tools(&mut graph);
        assert_eq!(
            changes[0].to_string(),
            "\"Server\" waits for others to call its tools, so an agent calls them"
        );
        assert_eq!(graph.before("Server"), ["Started by hand"]);
        assert_eq!(graph.helpers("Server"), ["Model of the agent"]);
    }
}
