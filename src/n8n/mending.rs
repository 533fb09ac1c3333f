//! Mends what a file lacks without its owner's accounts, as far as that can be seen before a run.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::change::{Change, ChangeKind};
use super::claims::{MCP_SCOPE, is_tool_caller};
use super::flow::{Flow, kind, service, short_kind, text};
use super::node_type::{NodeTypes, Property};
use super::reading::{Hint, Step, is_address};
use super::store::Guards;
use super::values::value;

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

/// Fills the parameters that a published file lacks, and returns their names.
fn fill(node: &mut Value, types: &NodeTypes) -> Vec<String> {
    let mut filled: Vec<String> = Vec::new();
    if short_kind(node) == "airtable"
        && matches!(
            node["parameters"]["authentication"].as_str(),
            None | Some("airtableApi")
        )
    {
        // Airtable has ended the older keys, and n8n refuses them.
        node["parameters"]["authentication"] = json!("airtableTokenApi");
    }
    let mut absent = Value::Null;
    let columns = node["parameters"]
        .get_mut("columns")
        .filter(|columns| columns.is_object())
        .unwrap_or(&mut absent);
    if columns["mappingMode"] == "defineBelow" && columns["schema"].as_array().is_none_or(Vec::is_empty) {
        // n8n's page puts the columns there when it has asked for them.
        let names = columns["value"].as_object().into_iter().flatten();
        let schema = names.map(|(name, _)| {
            json!({"id": name, "displayName": name, "required": false, "defaultMatch": false, "display": true, "type": "string", "canBeUsedToMatch": true})
        });
        let schema = schema.collect();
        columns["schema"] = schema;
    }
    let sheet = node["parameters"]
        .get_mut("sheetName")
        .filter(|sheet| sheet.is_object())
        .unwrap_or(&mut absent);
    let is_number = |text: &str| text.starts_with('=') || text.trim_start_matches("gid=").parse::<u32>().is_ok();
    if sheet["value"]
        .as_str()
        .is_some_and(|text| !text.is_empty() && !text.contains("://") && !is_number(text))
    {
        // Whoever removed the number left the name.
        let name = sheet["cachedResultName"].as_str().filter(|name| !name.is_empty());
        *sheet = json!({"__rl": true, "mode": "name", "value": name.map_or_else(|| sheet["value"].clone(), |name| json!(name))});
    }
    let assignments = node.pointer_mut("/parameters/assignments/assignments");
    for set in assignments.and_then(Value::as_array_mut).into_iter().flatten() {
        // `<your e-mail address>`
        let is_open = |text: &str| text.starts_with('<') && text.ends_with('>') && !text.contains("</");
        if let Some(text) = set["value"].as_str().filter(|text| is_open(text)) {
            let name = set["name"].as_str().unwrap_or_default().to_owned();
            set["value"] = sample_text(&format!("{name} {text}"));
            filled.push(name);
        }
    }
    // One value may make others necessary.
    loop {
        let open = types
            .properties(node)
            .into_iter()
            .filter(|property| !filled.contains(&property.name));
        let next = { open }.find_map(|property| Some((property.name.clone(), usable_value(node, property)?)));
        let Some((name, value)) = next else { return filled };
        node["parameters"][&name] = value;
        filled.push(name);
    }
}

/// Makes a text for a field of this name.
fn sample_text(name: &str) -> Value {
    let made = value(&[Step::Field(name.to_owned())], Hint::Text);
    json!(made.as_str().unwrap_or_default().replace("{run}", "17"))
}

/// Makes an id of the form that a service has.
fn sample_id(kind: &str, parameter: &str) -> &'static str {
    match kind {
        _ if parameter.eq_ignore_ascii_case("calendar") => "ann@example.com",
        "slack" => "C0123456789",
        "notion" => "0123456789abcdef0123456789abcdef",
        _ => "17",
    }
}

/// Gives a node new ids in the place of those that n8n refuses, and returns the names of the parameters.
pub(super) fn replace_ids(node: &mut Value, types: &NodeTypes) -> Vec<String> {
    let locators = types
        .properties(node)
        .into_iter()
        .filter(|property| property.kind == "resourceLocator");
    let names: Vec<String> = locators.map(|property| property.name.clone()).collect();
    let is_refused = |name: &String| {
        let value = node["parameters"][name]["value"].as_str();
        value.is_some_and(|value| !value.starts_with('=') && value != sample_id(service(node), name))
    };
    let refused: Vec<String> = names.into_iter().filter(is_refused).collect();
    for name in &refused {
        node["parameters"][name] = json!({"__rl": true, "mode": "id", "value": sample_id(service(node), name)});
    }
    refused
}

/// Lets the mapped column that an error names take any value, and returns its name. n8n checks it against what the owner's account had.
pub(super) fn accept_any_value(node: &mut Value, error: &str) -> Option<String> {
    let parameters = node["parameters"].as_object_mut()?.values_mut();
    let mut columns = parameters
        .filter_map(|mapper| mapper.get_mut("schema")?.as_array_mut())
        .flatten();
    let column = columns.find(|column| {
        !column["type"].is_null() && error.contains(&format!("Invalid input for '{}'", text(&column["id"])))
    })?;
    column.as_object_mut()?.shift_remove("type");
    Some(text(&column["id"]))
}

/// Returns a URL with another host, if its own is a placeholder or the author's machine.
fn with_usable_host(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://").filter(|(scheme, _)| !scheme.contains("{{"))?;
    let (host, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_unusable = host.contains(['<', '[', '{', ' ']) || host.starts_with("localhost") || host.starts_with("127.");
    let name: String = host.chars().filter(char::is_ascii_alphanumeric).take(60).collect();
    (is_unusable && !host.contains("{{")).then(|| format!("{scheme}://{}.example.com{path}", name.to_lowercase()))
}

/// Puts sample values in the place of all expressions, for a write that cannot evaluate them. Returns whether there were any.
pub(super) fn fix_values(value: &mut Value, kind: &str, name: &str) -> bool {
    match value {
        Value::String(text) if text.starts_with('=') && text.contains("{{") => {
            let is_json = name.to_ascii_lowercase().contains("json");
            *value = if is_json {
                json!("{}")
            } else if is_address(name) {
                json!("ann@example.com")
            } else {
                sample_text(name)
            };
            true
        }
        Value::Object(fields) if fields.contains_key("__rl") => {
            let is_computed = fields
                .get("value")
                .and_then(Value::as_str)
                .is_some_and(|text| text.contains("{{"));
            if is_computed {
                *value = json!({"__rl": true, "mode": "id", "value": sample_id(kind, name)});
            }
            is_computed
        }
        Value::Object(fields) => {
            let label = fields.get("name").and_then(Value::as_str).unwrap_or(name).to_owned();
            let changed = fields
                .iter_mut()
                .map(|(own, value)| fix_values(value, kind, if own == "value" { &label } else { own }));
            changed.filter(|changed| *changed).count() > 0
        }
        Value::Array(items) => {
            items
                .iter_mut()
                .map(|item| fix_values(item, kind, name))
                .filter(|changed| *changed)
                .count()
                > 0
        }
        _ => false,
    }
}

/// Returns a value for a parameter that has none that can be used.
fn usable_value(node: &Value, property: &Property) -> Option<Value> {
    let name = &property.name;
    let own = &node["parameters"][name];
    let given = if own.is_null() { &property.default } else { own };
    let text = if given.is_object() { &given["value"] } else { given };
    let is_empty = text.is_null() || text == "" || text == "=" || text.as_array().is_some_and(Vec::is_empty);
    if property.kind == "resourceMapper" {
        return (own.is_object() && own["mappingMode"].is_null())
            .then(|| json!({"mappingMode": "autoMapInputData", "value": {}, "schema": []}));
    }
    let text = text.as_str().unwrap_or_default();
    let literal = Some(text.trim_start_matches('=')).filter(|literal| !literal.is_empty() && !text.contains("{{"));
    let lower = name.to_ascii_lowercase();
    let is_address = property.kind == "string" && is_address(name);
    let is_url = lower == "url";
    if let Some(url) = with_usable_host(text).filter(|_| is_url) {
        return Some(json!(url));
    }
    if name == "webhookUri" && (is_empty || literal.is_some_and(|text| !text.contains("://") || text.contains('<'))) {
        return Some(json!("https://discord.com/api/webhooks/17/token"));
    }
    let is_placeholder = match literal {
        // `{{ your chat id }}`
        None => text.to_ascii_lowercase().replace(' ', "").contains("{{your"),
        Some(text) if is_address => !text.contains('@'),
        Some(text) if is_url => !text.contains("://"),
        Some(_) => false,
    };
    let is_list = property.type_options["multipleValues"] == true;
    if is_list && given.is_string() && !is_empty && !is_placeholder {
        return Some(json!([given]));
    }
    if !(is_placeholder || (property.required && is_empty)) {
        return None;
    }
    if is_address {
        let address = json!("ann@example.com");
        return Some(if is_list { json!([address]) } else { address });
    }
    let id = sample_id(service(node), name);
    match property.kind.as_str() {
        "resourceLocator" => Some(json!({"__rl": true, "mode": "id", "value": id})),
        "options" => Some(match &property.options[0]["value"] {
            Value::Null => json!(id),
            first => first.clone(),
        }),
        "multiOptions" => Some(json!([property.options[0]["value"].as_str().unwrap_or(id)])),
        "string" if lower.ends_with("id") => Some(json!(id)),
        "string" => Some(sample_text(name)),
        "number" => Some(json!(1)),
        "dateTime" => Some(json!("2026-01-17T10:00:00Z")),
        "json" => Some(json!("{}")),
        _ => None,
    }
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
