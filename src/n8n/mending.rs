//! Mends what a file lacks without its owner's accounts, as far as that can be seen before a run.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::change::{Change, ChangeKind};
use super::claims::{MCP_SCOPE, is_tool_caller};
use super::flow::{Flow, kind, short_kind};
use super::node_type::NodeTypes;
use super::parameters::fill;
use super::store::Guards;

/// OpenAI's nodes, by the connection with which they serve an agent or a store.
pub(super) const MOCKED_MODELS: [(&str, &str, f64); 2] = [
    ("ai_languageModel", "@n8n/n8n-nodes-langchain.lmChatOpenAi", 1.0),
    ("ai_embedding", "@n8n/n8n-nodes-langchain.embeddingsOpenAi", 1.0),
];

/// Items that stand in for the output of nodes, by node.
pub(super) type Pins = BTreeMap<String, Value>;

/// Puts an agent in the place of each MCP server: somebody has to call its tools.
pub(super) fn call_tools(flow: &mut Flow) -> Vec<Change> {
    let servers = flow.nodes.iter_mut().filter(|node| short_kind(node) == "mcpTrigger");
    let mut names = Vec::new();
    for node in servers {
        node["type"] = json!("@n8n/n8n-nodes-langchain.agent");
        node["typeVersion"] = json!(2.2);
        node["parameters"] = json!({"promptType": "define", "text": "={{ $json.text }}"});
        names.extend(node["name"].as_str().map(str::to_owned));
    }
    if !names.is_empty() {
        let model = "Model of the agent";
        let parameters = json!({"model": {"__rl": true, "mode": "id", "value": "gpt-4o-mini"}});
        flow.add(model, "@n8n/n8n-nodes-langchain.lmChatOpenAi", 1.2, &parameters);
        flow.lead(model, "ai_languageModel", &names);
        flow.start_by_hand(&names);
    }
    // A job in review would hold up the next scenario, if the claims are in the owner's database.
    for tool in flow.nodes.iter_mut().filter(|node| is_tool_caller(node)) {
        let own = format!("{MCP_SCOPE} + $execution.id");
        let parameters = tool["parameters"].to_string().replace(MCP_SCOPE, &own);
        tool["parameters"] = serde_json::from_str(&parameters).unwrap_or_default();
    }
    names
        .iter()
        .map(|name| Change::new(name, ChangeKind::CallsTools))
        .collect()
}

/// Mends what can be seen in the file.
pub(super) fn before_a_run(flow: &mut Flow, types: &NodeTypes, version: &str) -> Vec<Change> {
    let mut changes = Vec::new();
    let names: Vec<String> = flow.names().map(str::to_owned).collect();
    for name in names {
        let has_tools = flow
            .helpers(&name)
            .iter()
            .any(|helper| flow.connections[*helper]["ai_tool"].is_array());
        let Some(node) = flow.node_mut(&name) else { continue };
        let is_off = node["disabled"] == true;
        let mut change = |kind| changes.push(Change::new(&name, kind));
        if types.is_trigger(node) {
            // The copy has a webhook in its place.
            if let Some(filled) = types
                .polls(node)
                .then(|| fill(node, types))
                .filter(|filled| !filled.is_empty())
            {
                change(ChangeKind::Filled(filled));
            }
            continue;
        }
        if !types.knows(node) && is_off {
            flow.pass(&name, 0);
            continue;
        }
        if !types.knows(node) {
            change(ChangeKind::LeftOut(format!(
                "n8n {version} has no node of the kind {}",
                kind(node)
            )));
            let is_guard = Guards { flow, types }.may_guard(&name);
            changes
                .last_mut()
                .into_iter()
                .for_each(|change| change.is_guard = is_guard);
            flow.pass(&name, 0);
            continue;
        }
        if let Some(newest) = types.newest_instead(node) {
            node["typeVersion"] = json!(newest);
        }
        match short_kind(node) {
            _ if is_off => {}
            "agent"
                if has_tools
                    && matches!(
                        types.text(node, "agent").as_str(),
                        "conversationalAgent" | "reActAgent" | "openAiFunctionsAgent"
                    ) =>
            {
                node["parameters"]["agent"] = json!("toolsAgent");
                if node["parameters"]["text"].is_null() {
                    node["parameters"]["text"] = json!("={{ $json.chatInput ?? $json.input }}");
                }
                if node["typeVersion"].as_f64() < Some(1.6) {
                    (node["typeVersion"], node["parameters"]["promptType"]) = (json!(1.6), json!("define"));
                }
                change(ChangeKind::UsesTools);
            }
            "lmChatOllama" | "lmOllama" | "embeddingsOllama" => {
                let (_, model, version) = MOCKED_MODELS[usize::from(short_kind(node).starts_with("embeddings"))];
                change(ChangeKind::MockedModel("it runs on its owner's machine".to_owned()));
                flow.replace(&name, model, version, json!({}), 0);
            }
            // A memory that outlasts a run would put that run's messages in the model calls of the next.
            "memoryPostgresChat" | "memoryRedisChat" | "memoryMongoDbChat" | "memoryBufferWindow"
                if is_shared_memory(node) =>
            {
                node["type"] = json!("@n8n/n8n-nodes-langchain.memoryBufferWindow");
                node["typeVersion"] = json!(1.3);
                node["parameters"] = json!({"sessionIdType": "customKey", "sessionKey": "={{ $execution.id }}"});
                change(ChangeKind::Remembers);
            }
            _ => {
                let filled = fill(node, types);
                if !filled.is_empty() {
                    change(ChangeKind::Filled(filled));
                }
            }
        }
    }
    if !flow.nodes.iter().any(|node| types.is_trigger(node)) {
        let first = flow.firsts();
        changes.extend(first.iter().map(|name| Change::new(name, ChangeKind::Started)));
        flow.start_by_hand(&first);
    }
    changes
}

/// Returns whether a memory needs a database, or has one session for all events.
fn is_shared_memory(node: &Value) -> bool {
    let key = node["parameters"]["sessionKey"].as_str();
    let is_used = node["parameters"]["sessionIdType"] == "customKey" || node["typeVersion"].as_f64() < Some(1.1);
    short_kind(node) != "memoryBufferWindow" || (is_used && key.is_none_or(|key| !key.contains('$')))
}

#[cfg(test)]
pub(super) mod tests {
    use serde_json::{Value, json};

    use super::super::flow::Flow;
    use super::super::node_type::{Catalog, NodeTypes};
    use super::{before_a_run, call_tools, is_shared_memory};

    /// Makes a workflow of `name: kind` and of ways such as `a>b`, all from the first outputs or, with `!`, from the second.
    pub(in crate::n8n) fn flow(nodes: &[(&str, &str, Value)], ways: &str) -> (Flow, NodeTypes) {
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
        let flow = Flow::new("", &json!({"nodes": all, "connections": connections}));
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
        let types = NodeTypes::of(flow.nodes.iter(), &catalog);
        (flow, types)
    }

    #[test]
    fn what_a_published_file_lacks_is_filled_in() {
        let (mut flow, types) = flow(
            &[
                ("Ask", "httpRequest", json!({"url": "http://localhost:9000/x"})),
                ("Tell", "telegram", json!({"chatId": "={{ your chat ID }}"})),
                ("Mail", "gmail", json!({"toList": "user@example.com"})),
                ("Own", "telegram", json!({"chatId": "={{ $json.chat }}"})),
                ("Later", "unknown", json!({})),
            ],
            "Ask>Tell Tell>Mail Mail>Own Own>Later",
        );
        flow.node_mut("Later").unwrap()["disabled"] = json!(true);
        let changes = before_a_run(&mut flow, &types, "2");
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
            flow.node("Mail").unwrap()["parameters"]["toList"],
            json!(["user@example.com"])
        );
        assert_eq!(
            flow.node("Ask").unwrap()["parameters"]["url"],
            "http://localhost9000.example.com/x"
        );
        assert_eq!(flow.before("Ask"), ["Started by hand"]);
        assert_eq!(flow.node("Later").unwrap()["type"], "n8n-nodes-base.noOp");
    }

    #[test]
    fn a_memory_for_all_events_is_told_from_one_for_each_chat() {
        let memory = |kind: &str, parameters| json!({"type": kind, "typeVersion": 1.3, "parameters": parameters});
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
        let (mut flow, _) = flow(&[("Server", "mcpTrigger", json!({"path": "x"}))], "");
        let changes = call_tools(&mut flow);
        assert_eq!(
            changes[0].to_string(),
            "\"Server\" waits for others to call its tools, so an agent calls them"
        );
        assert_eq!(flow.before("Server"), ["Started by hand"]);
        assert_eq!(flow.helpers("Server"), ["Model of the agent"]);
    }
}
