//! The JSON that n8n gets for a working copy: its triggers behind webhooks, its stubs, and what a scenario needs besides.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::bundle::Bundle;
use super::items::required_fields;
use super::seeds::{lookup_expressions, table_name};
use super::working_copy::WorkingCopy;
use crate::n8n::analysis::{keeps_history, output_towards, uses_unmocked_store};
use crate::n8n::model::{ADDED, ChangeKind, Graph, Node, RUN_NUMBER, list, locator};

/// The pause between two tries of a node, in milliseconds.
pub(crate) const RETRY_PAUSE: u32 = 10;
/// The timeout of an HTTP Request whose response is held, in milliseconds.
pub(crate) const SHORT_TIMEOUT: u32 = 500;

/// What a deployed workflow is made for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum Variant {
    #[default]
    Plain,
    /// It also evaluates the expressions that decide what a node finds, and saves its progress after each node.
    Observed,
    /// Two executions pass each node together that ackdrop cannot hold.
    Aligned,
    /// The HTTP Request of this name gives up soon.
    ShortTimeout(String),
}

const CODE: &str = "n8n-nodes-base.code";

/// What the deployed workflows of one bundle refer to.
pub(crate) struct Links<'l> {
    pub(crate) control: ControlUrls,
    /// What makes the paths of their webhooks unique.
    pub(crate) key: &'l str,
    /// The id of each working copy in n8n, once all are there.
    pub(crate) ids: &'l [String],
    /// The ids of the Data Tables, by name.
    pub(crate) tables: &'l BTreeMap<String, String>,
}

/// The URLs at which the added nodes reach the drill.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ControlUrls {
    pub(crate) port: u16,
}

impl ControlUrls {
    /// Returns the URL that responds with the number of the run.
    pub(crate) fn run(self) -> String {
        format!("http://127.0.0.1:{}/run", self.port)
    }

    /// Returns the URL that responds to two requests at once.
    pub(crate) fn barrier(self, name: &str) -> String {
        format!("http://127.0.0.1:{}/barrier/{name}", self.port)
    }

    /// Returns the URL that responds with `fault` once a node's call has met one.
    fn fault(self, node: &str) -> String {
        format!("http://127.0.0.1:{}{}", self.port, fault_path(node))
    }
}

pub(crate) fn fault_path(node: &str) -> String {
    format!(
        "/fault/{}",
        percent_encoding::utf8_percent_encode(node, percent_encoding::NON_ALPHANUMERIC)
    )
}

/// Returns the path of the webhook that starts one of a bundle's triggers.
pub(crate) fn trigger_path(key: &str, trigger: usize) -> String {
    format!("{key}-{trigger}")
}

/// Returns the path of the webhook that fills the history of a working copy's Remove Duplicates.
pub(crate) fn primer_path(key: &str, copy: usize) -> String {
    format!("{key}-history-{copy}")
}

/// Returns the workflow that n8n gets for the working copy at this position.
pub(crate) fn deployed(bundle: &Bundle, at: usize, variant: &Variant, links: &Links<'_>) -> Value {
    let copy = &bundle.copies[at];
    let (mut graph, files) = (copy.graph.clone(), sample_files(copy));
    add_stubs(&mut graph, copy, &files, links.control);
    for node in &mut graph.nodes {
        link(node, copy, at, links);
        shorten_times(node, variant);
    }
    for (number, node) in graph.nodes.clone().iter().enumerate() {
        let added = match variant {
            Variant::Observed => observer(node),
            Variant::Aligned if uses_unmocked_store(node) => {
                Some(barrier(node, &links.control.barrier(&format!("{at}-{number}"))))
            }
            _ => None,
        };
        if let Some(added) = added {
            graph.add_beside(node.name(), added);
        }
    }
    let is_called = bundle
        .copies
        .iter()
        .any(|caller| caller.calls.values().any(|callee| *callee == at));
    for (number, started) in bundle
        .triggers
        .iter()
        .enumerate()
        .filter(|(_, started)| started.copy == at)
    {
        let trigger = graph.get(&started.node).clone();
        // A webhook for several methods has an output for each.
        let output = output_towards(&graph, &started.node, &|node| copy.is_target(node));
        let output = output.or_else(|| output_towards(&graph, &started.node, &|_| true));
        swap_trigger(
            &mut graph,
            &trigger,
            output.unwrap_or_default(),
            &trigger_path(links.key, number),
            &files,
        );
        if is_called && trigger.is("executeWorkflowTrigger") {
            keep_callable(&mut graph, trigger);
        }
    }
    for idle in &copy.idle {
        graph.add(idle, "n8n-nodes-base.noOp", 1.0, &json!({}));
    }
    let mut settings = json!({"saveExecutionProgress": *variant == Variant::Observed});
    let handler = copy.error_handler.filter(|handler| *handler != at);
    if let Some(id) = handler.and_then(|handler| links.ids.get(handler)) {
        settings["errorWorkflow"] = json!(id);
    }
    workflow_json(graph, settings)
}

/// Adds the scripts that give sample items and files.
fn add_stubs(graph: &mut Graph, copy: &WorkingCopy, files: &Value, control: ControlUrls) {
    let is_target = |node: &str| copy.is_target(node);
    let script_for =
        |node: &str, item: &Value| stub_script(item, &required_fields(&copy.graph, node, &is_target), files, control);
    for (node, item) in &copy.stubs {
        let output = output_towards(graph, node, &is_target).filter(|output| Some(*output) != graph.error_output(node));
        graph.replace(
            node,
            CODE,
            2.0,
            json!({"jsCode": script_for(node, item)}),
            output.unwrap_or_default(),
        );
    }
    for (node, item) in &copy.completed {
        continue_with_stub(graph, node, &script_for(node, item), control);
    }
    for change in copy
        .changes
        .iter()
        .filter(|change| change.kind == ChangeKind::GivenFiles)
    {
        let script = format!(
            "return $input.all().map((input, item) => ({{json: input.json, binary: {{...{files}, ...input.binary}}, pairedItem: {{item}}}}));"
        );
        let added = format!("{ADDED}files for {}", change.node);
        graph.add_before(&change.node, &added, CODE, 2.0, &json!({"jsCode": script}));
    }
}

fn shorten_times(node: &mut Node, variant: &Variant) {
    if node.retries() {
        node.set("waitBetweenTries", RETRY_PAUSE);
    }
    if matches!(variant, Variant::ShortTimeout(name) if name == node.name()) && has_timeout(node) {
        let options = &mut node.parameters_mut()["options"];
        if !options.is_object() {
            *options = json!({});
        }
        options["timeout"] = json!(SHORT_TIMEOUT);
    }
}

/// Returns whether a node has a timeout that the drill can shorten.
pub(crate) fn has_timeout(node: &Node) -> bool {
    node.service() == "httpRequest"
}

/// Returns a workflow that only gives each Remove Duplicates of a working copy an earlier value.
///
/// Without one, two executions both insert the node's first list, and the database stops one of them. In production that list exists.
pub(crate) fn primer(copy: &WorkingCopy, at: usize, key: &str) -> Option<Value> {
    let mut graph = copy.graph.clone();
    graph.nodes.retain(keeps_history);
    graph.connections = json!({});
    let guards: Vec<String> = graph.names().map(str::to_owned).collect();
    for node in &mut graph.nodes {
        let parameters = node.parameters_mut();
        parameters["dedupeValue"] = json!("earlier");
        parameters["incrementalDedupeValue"] = json!(1);
        parameters["dateDedupeValue"] = json!("2000-01-01T00:00:00Z");
        node.set("alwaysOutputData", true);
    }
    let start = add_webhook(
        &mut graph,
        "history",
        &primer_path(key, at),
        json!({"responseMode": "lastNode"}),
    );
    graph.connect(&start, "main", &guards);
    (!guards.is_empty()).then(|| workflow_json(graph, json!({})))
}

fn workflow_json(mut graph: Graph, mut settings: Value) -> Value {
    let own = &graph.original["settings"];
    settings["executionOrder"] = json!(own["executionOrder"].as_str().unwrap_or("v1"));
    if own["timezone"].is_string() {
        settings["timezone"] = own["timezone"].clone();
    }
    for node in &mut graph.nodes {
        if !node["position"].is_array() {
            node.set("position", [0, 0]);
        }
        if !node.is("webhook") {
            node.remove("webhookId");
        }
        // Remove Duplicates keeps its history by id, and a file may have none or one twice.
        node.set(
            "id",
            format!("{:032x}", twox_hash::XxHash3_128::oneshot(node.name().as_bytes())),
        );
    }
    let name: String = graph.name.chars().take(100).collect();
    json!({"name": name, "nodes": graph.nodes, "connections": graph.connections, "settings": settings})
}

/// Points a node at its deployed sub-workflow, or at its Data Table.
fn link(node: &mut Node, copy: &WorkingCopy, at: usize, links: &Links<'_>) {
    if let Some(callee) = copy.calls.get(node.name()).filter(|_| node.calls_workflow()) {
        // n8n checks that a fixed id is active, which two workflows that call each other cannot both be first.
        let id = match links.ids.get(*callee).filter(|_| *callee != at) {
            Some(id) => format!("={{{{ '{id}' }}}}"),
            None => "={{ $workflow.id }}".to_owned(),
        };
        let place = &mut node.parameters_mut()["workflowId"];
        *place = if place.is_object() { locator(&id) } else { json!(id) };
    }
    let table = &node.parameters()["dataTableId"];
    if let Some(name) = table_name(node).filter(|_| table.is_object() && table["mode"] != "name") {
        node.parameters_mut()["dataTableId"] = match links.tables.get(&name) {
            Some(id) => locator(id),
            None => json!({"__rl": true, "mode": "name", "value": name}),
        };
    }
}

/// Puts a webhook before a trigger, and turns the trigger into a node that gives the webhook's items. It keeps its name for expressions.
fn swap_trigger(graph: &mut Graph, trigger: &Node, output: usize, path: &str, files: &Value) {
    let own = trigger.parameters();
    let response = match own["responseMode"].as_str().filter(|_| trigger.is("webhook")) {
        Some("lastNode") if own["responseData"].is_string() => {
            json!({"responseMode": "lastNode", "responseData": own["responseData"]})
        }
        Some(mode @ ("lastNode" | "responseNode")) => json!({"responseMode": mode}),
        // This response only tells the drill that the execution has ended.
        _ => json!({"responseMode": "lastNode", "responseData": "noData"}),
    };
    let script = format!(
        "return $input.first().json.body.items.map(json => ({{json, binary: {files}, pairedItem: {{item: 0}}}}));"
    );
    graph.replace(trigger.name(), CODE, 2.0, json!({"jsCode": script}), output);
    let webhook = add_webhook(graph, trigger.name(), path, response);
    graph.connect(&webhook, "main", &[trigger.name().to_owned()]);
}

/// Lets the calls of a workflow still arrive after its trigger for callers was swapped. Their items pass as they are.
fn keep_callable(graph: &mut Graph, mut trigger: Node) {
    let swapped = trigger.name().to_owned();
    trigger.set("name", format!("{ADDED}call {swapped}"));
    if let Some(node) = graph.node_mut(&swapped) {
        let pass = "return $input.all().map((input, item) => ({...input, pairedItem: {item}}));";
        let script = format!(
            "if ($prevNode.name === {}) {pass}\n{}",
            trigger["name"],
            node.text("jsCode")
        );
        node.parameters_mut()["jsCode"] = json!(script);
    }
    graph.connect(trigger.name(), "main", &[swapped]);
    graph.nodes.push(trigger);
}

fn add_webhook(graph: &mut Graph, purpose: &str, path: &str, mut parameters: Value) -> String {
    let name = format!("{ADDED}start {purpose}");
    parameters["httpMethod"] = json!("POST");
    parameters["path"] = json!(path);
    // Later versions reject a Respond to Webhook that they do not wait for.
    graph
        .add(&name, "n8n-nodes-base.webhook", 1.1, &parameters)
        .set("webhookId", path);
    name
}

/// Returns the files of a sample item. They differ, or a workflow that uploads each would seem to upload one several times.
fn sample_files(copy: &WorkingCopy) -> Value {
    let mut files = json!({});
    for (number, name) in (1..).zip(copy.file_names()) {
        let data = STANDARD.encode(format!("Order {number}\n"));
        files[name] = json!({"mimeType": "text/plain", "fileName": format!("file{number}.txt"), "fileExtension": "txt", "data": data});
    }
    files
}

/// Returns a script that gives a sample for each item. A field that the item has in the same form keeps its value, unless a fork wants another.
fn stub_script(sample: &Value, compared: &Value, files: &Value, control: ControlUrls) -> String {
    let sample = json!(sample.to_string().replace(RUN_NUMBER, "{run}"));
    let url = json!(control.run());
    format!(
        "const run = String(await this.helpers.httpRequest({{url: {url}}}));
const sample = JSON.parse({sample}.replaceAll('{{run}}', run)), compared = {compared};
const isKept = ([name, value]) => typeof value !== 'object' && typeof sample[name] === typeof value && value !== '' && !(name in compared);
return $input.all().map((input, item) => ({{
  json: {{...sample, ...Object.fromEntries(Object.entries(input.json ?? {{}}).filter(isKept))}}, binary: {{...{files}, ...input.binary}}, pairedItem: {{item}}
}}));"
    )
}

/// Lets a node go on after its error, into a script that gives its sample. If the error was the drill's fault, the script fails in its place.
fn continue_with_stub(graph: &mut Graph, name: &str, script: &str, control: ControlUrls) {
    let (url, error) = (json!(control.fault(name)), json!(format!("The call of {name} failed")));
    let script =
        format!("if (await this.helpers.httpRequest({{url: {url}}}) === 'fault') throw new Error({error});\n{script}");
    let added = format!("{ADDED}response of {name}");
    graph.add(&added, CODE, 2.0, &json!({"jsCode": script}));
    let ends: Value = list(&graph.connections[name]["main"][0]).cloned().collect();
    graph.connections[&added]["main"] = json!([ends]);
    graph.connect(name, "main", &[added]);
    if let Some(node) = graph.node_mut(name) {
        node.set("onError", "continueRegularOutput");
    }
}

/// Returns a node that evaluates the expressions which decide what another node finds.
fn observer(node: &Node) -> Option<Node> {
    let mut assignments = Vec::new();
    for (at, (_, value)) in lookup_expressions(node).into_iter().enumerate() {
        assignments.push(json!({"id": at.to_string(), "name": format!("v{at}"), "type": "string", "value": value}));
    }
    let parameters = json!({"assignments": {"assignments": assignments}, "options": {"ignoreConversionErrors": true}});
    (!assignments.is_empty()).then(|| beside(node, "set", 3.4, &parameters))
}

fn barrier(node: &Node, url: &str) -> Node {
    let mut barrier = beside(node, "httpRequest", 4.2, &json!({"url": url, "options": {}}));
    barrier.set("executeOnce", true);
    barrier
}

fn beside(node: &Node, short_type: &str, version: f64, parameters: &Value) -> Node {
    Node::new(json!({
        "name": format!("{ADDED}{}", node.name()), "type": format!("n8n-nodes-base.{short_type}"), "typeVersion": version,
        "parameters": parameters, "onError": "continueRegularOutput",
    }))
}
