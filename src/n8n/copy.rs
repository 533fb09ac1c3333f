//! The JSON that n8n gets for a workflow: its triggers behind webhooks, its replaced nodes, and what a scenario needs besides.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::bundle::{Bundle, Member};
use super::change::{Change, ChangeKind};
use super::control::Control;
use super::event::compared;
use super::execution::ADDED;
use super::flow::{Flow, name, service, short_kind, text};
use super::fork::output_towards;
use super::seeds::{expressions, table_name};
use super::store::{is_unseen, keeps_history};
use super::values::RUN_NUMBER;

/// The pause between two tries of a node, in milliseconds.
pub(super) const RETRY_PAUSE: u32 = 10;
/// The timeout of an HTTP Request whose response is held, in milliseconds.
pub(super) const SHORT_TIMEOUT: u32 = 500;

/// What a copy is made for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) enum Variant {
    #[default]
    Plain,
    /// It also evaluates the expressions that decide what a node finds, and saves its progress after each node.
    Observed,
    /// Two executions pass each node together that ackdrop cannot hold.
    Aligned,
    /// The HTTP Request of this name gives up soon.
    Impatient(String),
}

/// What the copies of one bundle know of n8n.
pub(super) struct Target<'t> {
    pub(super) control: &'t Control,
    /// What makes the paths of their webhooks unique.
    pub(super) key: &'t str,
    /// The id of each member's copy, once all are there.
    pub(super) ids: &'t [String],
    /// The ids of the Data Tables, by name.
    pub(super) tables: &'t std::collections::BTreeMap<String, String>,
}

impl Target<'_> {
    /// Returns the path of the webhook that starts an entry.
    pub(super) fn path(key: &str, entry: usize) -> String {
        format!("{key}-{entry}")
    }

    /// Returns the path of the webhook that fills the history of a member's Remove Duplicates.
    pub(super) fn primer_path(key: &str, member: usize) -> String {
        format!("{key}-history-{member}")
    }
}

pub(super) fn copy(bundle: &Bundle, at: usize, variant: &Variant, target: &Target<'_>) -> Value {
    let member = &bundle.members[at];
    let mut flow = member.flow.clone();
    let files = files(member);
    for (node, item) in &member.pins {
        let output = output_towards(&flow, node, &|node| member.is_aim(node))
            .filter(|output| Some(*output) != flow.error_output(node));
        let script = stub(
            item,
            &compared(&member.flow, node, &|node| member.is_aim(node)),
            &files,
            target.control,
        );
        flow.replace(
            node,
            "n8n-nodes-base.code",
            2.0,
            json!({"jsCode": script}),
            output.unwrap_or_default(),
        );
    }
    for (node, item) in &member.completed {
        let compared = compared(&member.flow, node, &|node| member.is_aim(node));
        complete(
            &mut flow,
            node,
            &stub(item, &compared, &files, target.control),
            target.control,
        );
    }
    for change in member
        .changes
        .iter()
        .filter(|change| change.kind == ChangeKind::GivenFiles)
    {
        let script = format!(
            "return $input.all().map((input, item) => ({{json: input.json, binary: {{...{files}, ...input.binary}}, pairedItem: {{item}}}}));"
        );
        let added = format!("{ADDED}files for {}", change.node);
        flow.add_before(
            &change.node,
            &added,
            "n8n-nodes-base.code",
            2.0,
            &json!({"jsCode": script}),
        );
    }
    for node in &mut flow.nodes {
        link(node, member, at, target);
        if node["retryOnFail"] == true {
            node["waitBetweenTries"] = json!(RETRY_PAUSE);
        }
        if matches!(variant, Variant::Impatient(impatient) if impatient == name(node)) && service(node) == "httpRequest"
        {
            if !node["parameters"]["options"].is_object() {
                node["parameters"]["options"] = json!({});
            }
            node["parameters"]["options"]["timeout"] = json!(SHORT_TIMEOUT);
        }
    }
    for (number, node) in flow.nodes.clone().iter().enumerate() {
        let added = match variant {
            Variant::Observed => observer(node),
            Variant::Aligned if is_unseen(node) => {
                Some(barrier(node, &target.control.barrier_url(&format!("{at}-{number}"))))
            }
            _ => None,
        };
        added.into_iter().for_each(|added| flow.add_beside(name(node), added));
    }
    for (number, entry) in bundle
        .entries
        .iter()
        .enumerate()
        .filter(|(_, entry)| entry.member == at)
    {
        // A webhook for several methods has an output for each.
        let output = output_towards(&flow, &entry.node, &|node| member.is_aim(node))
            .or_else(|| output_towards(&flow, &entry.node, &|_| true));
        let is_called = bundle
            .members
            .iter()
            .any(|caller| caller.calls.values().any(|callee| *callee == at));
        let for_callers = flow
            .node(&entry.node)
            .filter(|node| is_called && short_kind(node) == "executeWorkflowTrigger")
            .cloned();
        swap_trigger(
            &mut flow,
            (&entry.node, output.unwrap_or_default()),
            &Target::path(target.key, number),
            &files,
        );
        for_callers
            .into_iter()
            .for_each(|trigger| keep_callable(&mut flow, trigger));
    }
    for idle in &member.idle {
        flow.add(idle, "n8n-nodes-base.noOp", 1.0, &json!({}));
    }
    let mut settings = json!({"saveExecutionProgress": *variant == Variant::Observed});
    if let Some(id) = member
        .error_handler
        .filter(|handler| *handler != at)
        .and_then(|handler| target.ids.get(handler))
    {
        settings["errorWorkflow"] = json!(id);
    }
    body(flow, settings)
}

/// Lets each pause end at once, and each wait for a call that has a time limit reach that limit.
pub(super) fn shorten_waits(flow: &mut Flow) -> Vec<Change> {
    let is_timed = |node: &&mut Value| {
        let is_open = matches!(node["parameters"]["resume"].as_str(), Some("webhook" | "form"))
            && node["parameters"]["limitWaitTime"] != true;
        short_kind(node) == "wait" && node["disabled"] != true && !is_open
    };
    let shorten = |node: &mut Value| {
        node["parameters"] = json!({"amount": 0.01, "unit": "seconds"});
        Change::new(name(node), ChangeKind::Shortened)
    };
    flow.nodes.iter_mut().filter(is_timed).map(shorten).collect()
}

/// Returns a workflow that only gives each Remove Duplicates of a member an earlier value.
///
/// Without one, two executions both insert the node's first list, and the database stops one of them. In production that list exists.
pub(super) fn primer(member: &Member, at: usize, key: &str) -> Option<Value> {
    let mut flow = member.flow.clone();
    let guards: Vec<String> = flow
        .nodes
        .iter()
        .filter(|node| keeps_history(node))
        .map(|node| name(node).to_owned())
        .collect();
    flow.retain(&guards.iter().cloned().collect());
    flow.connections = json!({});
    for node in &mut flow.nodes {
        let parameters = &mut node["parameters"];
        parameters["dedupeValue"] = json!("earlier");
        parameters["incrementalDedupeValue"] = json!(1);
        parameters["dateDedupeValue"] = json!("2000-01-01T00:00:00Z");
        node["alwaysOutputData"] = json!(true);
    }
    let start = add_webhook(
        &mut flow,
        "history",
        &Target::primer_path(key, at),
        json!({"responseMode": "lastNode"}),
    );
    flow.lead(&start, "main", &guards);
    (!guards.is_empty()).then(|| body(flow, json!({})))
}

fn body(mut flow: Flow, mut settings: Value) -> Value {
    let own = &flow.original["settings"];
    settings["executionOrder"] = json!(own["executionOrder"].as_str().unwrap_or("v1"));
    if own["timezone"].is_string() {
        settings["timezone"] = own["timezone"].clone();
    }
    for node in &mut flow.nodes {
        // Remove Duplicates keeps its history by id, and a file may have none or one twice.
        let id = format!("{:032x}", twox_hash::XxHash3_128::oneshot(name(node).as_bytes()));
        if !node["position"].is_array() {
            node["position"] = json!([0, 0]);
        }
        if short_kind(node) != "webhook" {
            node.as_object_mut().map(|node| node.shift_remove("webhookId"));
        }
        node["id"] = json!(id);
    }
    let name: String = flow.name.chars().take(100).collect();
    json!({"name": name, "nodes": flow.nodes, "connections": flow.connections, "settings": settings})
}

/// Points a node at the copy of its sub-workflow, or at its Data Table.
fn link(node: &mut Value, member: &Member, at: usize, target: &Target<'_>) {
    if let Some(callee) = member
        .calls
        .get(name(node))
        .filter(|_| super::plan::calls_workflow(node))
    {
        // n8n checks that a fixed id is active, which two workflows that call each other cannot both be first.
        let id = match target.ids.get(*callee).filter(|_| *callee != at) {
            Some(id) => format!("={{{{ '{id}' }}}}"),
            None => "={{ $workflow.id }}".to_owned(),
        };
        let place = &mut node["parameters"]["workflowId"];
        *place = if place.is_object() {
            json!({"__rl": true, "mode": "id", "value": id})
        } else {
            json!(id)
        };
    }
    let table = &node["parameters"]["dataTableId"];
    if let Some(name) = table_name(node).filter(|_| table.is_object() && table["mode"] != "name") {
        node["parameters"]["dataTableId"] = match target.tables.get(&name) {
            Some(id) => json!({"__rl": true, "mode": "id", "value": id}),
            None => json!({"__rl": true, "mode": "name", "value": name}),
        };
    }
}

/// Puts a webhook before a trigger, and turns the trigger into a node that gives the webhook's items. It keeps its name for expressions.
fn swap_trigger(flow: &mut Flow, (trigger, output): (&str, usize), path: &str, files: &Value) {
    let own = flow
        .node(trigger)
        .filter(|node| short_kind(node) == "webhook")
        .map(|node| node["parameters"].clone());
    let response = match own {
        Some(own) if own["responseMode"] == "responseNode" => json!({"responseMode": "responseNode"}),
        Some(own) if own["responseMode"] == "lastNode" && own["responseData"].is_string() => {
            json!({"responseMode": "lastNode", "responseData": own["responseData"]})
        }
        Some(own) if own["responseMode"] == "lastNode" => json!({"responseMode": "lastNode"}),
        // This response only tells the drill that the execution has ended.
        _ => json!({"responseMode": "lastNode", "responseData": "noData"}),
    };
    let script = format!(
        "return $input.first().json.body.items.map(json => ({{json, binary: {files}, pairedItem: {{item: 0}}}}));"
    );
    flow.replace(trigger, "n8n-nodes-base.code", 2.0, json!({"jsCode": script}), output);
    let webhook = add_webhook(flow, trigger, path, response);
    flow.lead(&webhook, "main", &[trigger.to_owned()]);
}

/// Lets the calls of a workflow still arrive after its trigger for callers was swapped. Their items pass as they are.
fn keep_callable(flow: &mut Flow, mut trigger: Value) {
    let (swapped, added) = (
        name(&trigger).to_owned(),
        json!(format!("{ADDED}call {}", name(&trigger))),
    );
    if let Some(script) = flow.node_mut(&swapped).map(|node| &mut node["parameters"]["jsCode"]) {
        let pass = "return $input.all().map((input, item) => ({...input, pairedItem: {item}}));";
        *script = json!(format!("if ($prevNode.name === {added}) {pass}\n{}", text(script)));
    }
    trigger["name"] = added;
    flow.lead(name(&trigger), "main", &[swapped]);
    flow.nodes.push(trigger);
}

fn add_webhook(flow: &mut Flow, purpose: &str, path: &str, mut parameters: Value) -> String {
    let name = format!("{ADDED}start {purpose}");
    (parameters["httpMethod"], parameters["path"]) = (json!("POST"), json!(path));
    // Later versions reject a Respond to Webhook that they do not wait for.
    flow.add(&name, "n8n-nodes-base.webhook", 1.1, &parameters);
    flow.node_mut(&name)
        .into_iter()
        .for_each(|node| node["webhookId"] = json!(path));
    name
}

/// Returns the files of a sample item. They differ, or a workflow that uploads each would seem to upload one several times.
fn files(member: &Member) -> Value {
    let file = |(number, name): (usize, String)| {
        let (file_name, data) = (
            format!("file{number}.txt"),
            STANDARD.encode(format!("Order {number}\n")),
        );
        let file = json!({"mimeType": "text/plain", "fileName": file_name, "fileExtension": "txt", "data": data});
        (name, file)
    };
    (1..).zip(member.file_names()).map(file).collect()
}

/// Returns a script that gives a sample for each item. A field that the item has in the same form keeps its value, unless a fork wants another.
fn stub(sample: &Value, compared: &Value, files: &Value, control: &Control) -> String {
    let (sample, url) = (
        json!(sample.to_string().replace(RUN_NUMBER, "{run}")),
        json!(control.run_url()),
    );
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
fn complete(flow: &mut Flow, node: &str, script: &str, control: &Control) {
    let (added, url, error) = (
        format!("{ADDED}response of {node}"),
        json!(control.fault_url(node)),
        json!(format!("The call of {node} failed")),
    );
    let script =
        format!("if (await this.helpers.httpRequest({{url: {url}}}) === 'fault') throw new Error({error});\n{script}");
    flow.add(&added, "n8n-nodes-base.code", 2.0, &json!({"jsCode": script}));
    flow.connections[&added]["main"] = json!([flow.connections[node]["main"][0]
        .as_array()
        .cloned()
        .unwrap_or_default()]);
    flow.lead(node, "main", &[added]);
    flow.node_mut(node)
        .into_iter()
        .for_each(|node| node["onError"] = json!("continueRegularOutput"));
}

/// Returns a node that evaluates the expressions which decide what another node finds.
fn observer(node: &Value) -> Option<Value> {
    let all = expressions(node).into_iter().enumerate();
    let all: Vec<_> = all.map(|(at, (_, value))| json!({"id": at.to_string(), "name": format!("v{at}"), "type": "string", "value": value})).collect();
    let parameters = json!({"assignments": {"assignments": all}, "options": {"ignoreConversionErrors": true}});
    (!all.is_empty()).then(|| beside(node, "set", 3.4, &parameters))
}

fn barrier(node: &Value, url: &str) -> Value {
    let mut barrier = beside(node, "httpRequest", 4.2, &json!({"url": url, "options": {}}));
    barrier["executeOnce"] = json!(true);
    barrier
}

fn beside(node: &Value, kind: &str, version: f64, parameters: &Value) -> Value {
    json!({
        "name": format!("{ADDED}{}", name(node)), "type": format!("n8n-nodes-base.{kind}"), "typeVersion": version,
        "parameters": parameters, "onError": "continueRegularOutput",
    })
}
