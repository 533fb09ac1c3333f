//! Gives a model's tool a claim. No node can stand beside a tool, so the tool calls its own workflow, and the write moves there.

use serde_json::{Map, Value, json};

use super::calls::must_stop;
use super::canvas::{Canvas, STEP, elements, field, node};
use super::canvas::{kind, name, short_kind, typed};
use super::claim::{Claim, HOLD_MINUTES, Jobs};
use super::expressions::literal;
use super::logic::{self, ROW};
use super::old_http_tool;
use super::parameters::{inputs, object, own_workflow, switch};
use crate::n8n::analysis::WorkflowSet;
use crate::n8n::model::{FIELD, Graph, MCP_SCOPE, Node, NodeTypes, is_tool_caller, list};

/// What an expression can read only where its tool stands.
const OF_THE_CALLER: [&str; 12] = [
    "$fromai",
    "$json",
    "$data",
    "$binary",
    "$(",
    "$node",
    "$input",
    "$item",
    "$execution",
    "$runindex",
    "$prevnode",
    "$tool",
];
/// The mark by which n8n's editor shows a whole parameter as left to the model.
const EDITOR_MARK: &str = "/*n8n-auto-generated-fromAI-override*/";
/// The height of the note's text above the nodes.
const TEXT_HEIGHT: i64 = 144;
const NOTE: &str = "## Tools: no second call after an unknown outcome\n\
    Added by `ackdrop fix`. Each of these tools calls this workflow with the model's values, and its write is made here. If the service \
    refuses it, the model may try again. After any other failure, the job goes to review, and the tool does nothing more in that \
    execution. Those calls go to review too, marked *not run*.\n\n\
    **To resume:** `call 57` is the id of the execution that shows the values. Look at the service, do by hand what is missing, and set \
    the row's `state` to `done`.";

/// A tool, taken apart.
#[derive(Debug)]
pub(super) struct MovedTool {
    pub(super) tool: String,
    /// What stands in its place.
    pub(super) caller: Value,
    write: Value,
    /// The fields that the caller gives beside its own, if it has no typed inputs.
    loose_fields: Option<Vec<String>>,
    /// Whether an MCP server offers it.
    pub(super) is_served: bool,
}

impl MovedTool {
    /// Fails with the reason why a tool cannot be moved.
    pub(super) fn new(workflows: &WorkflowSet, workflow: usize, tool: &str) -> Result<Self, &'static str> {
        let file = &workflows.graph(workflow).original;
        let find = |wanted: &str| list(&file["nodes"]).find(|node| node["name"] == wanted);
        let own = find(tool).unwrap_or(&Value::Null);
        let users: Vec<_> = list(&file["connections"][tool]["ai_tool"][0])
            .filter_map(|end| find(end["node"].as_str()?))
            .collect();
        let parameters = &own["parameters"];
        // An agent that is a tool itself may stand between them.
        let graph = Graph::new("", file);
        let mut servers = graph.nodes.iter().filter(|node| short_kind(node) == "mcpTrigger");
        let is_served = servers.any(|server| graph.reachable_from(name(server)).contains(tool));
        if is_tool_caller(&typed(own)) {
            return Err("it has one already");
        } else if parameters["operation"] == "sendAndWait" {
            return Err("it waits for a person");
        } else if parameters["optimizeResponse"] == true {
            return Err("it has Optimize Response, which only a tool can have. Turn that off");
        } else if users.iter().any(|user| takes_only_text(&workflows.types, &typed(user))) && !has_loose_fields(own) {
            return Err(
                "its agent is of an older kind, which cannot call a tool with several arguments. Make it a Tools Agent",
            );
        } else if short_kind(own) == "toolHttpRequest" {
            return Self::of_old_http_tool(own, is_served);
        } else if typed(own).calls_workflow() {
            return Ok(Self::of_workflow(own, is_served));
        } else if must_stop(own) {
            return Err("its result does not show whether it has failed. Move it into a sub-workflow");
        } else if parameters.to_string().contains("autoMapInputData") {
            return Err("it maps its columns automatically. Map each column");
        }
        let plain = kind(own)
            .strip_suffix("Tool")
            .filter(|_| !kind(own).contains("langchain"));
        let plain = plain.ok_or("it is neither a node of an app nor a call of a stored workflow")?;
        Ok(Self::of_node(
            own,
            plain,
            &workflows.types.description(&typed(own)),
            is_served,
        ))
    }

    fn of_node(own: &Value, plain: &str, usual_description: &str, is_served: bool) -> Self {
        let mut write = without_settings(own);
        write["type"] = json!(plain);
        let mut take = |name: &str| write["parameters"].as_object_mut()?.shift_remove(name);
        let is_usual = take("descriptionType").is_some_and(|kind| kind == "auto");
        let description = take("toolDescription").filter(|text| !is_usual && *text != "");
        let values = take_values(&mut write["parameters"]);
        Self::with_caller(
            own,
            write,
            description.unwrap_or_else(|| json!(usual_description)),
            values,
            is_served,
        )
    }

    fn of_old_http_tool(own: &Value, is_served: bool) -> Result<Self, &'static str> {
        let mut write = without_settings(own);
        let description = write["parameters"]
            .as_object_mut()
            .and_then(|all| all.shift_remove("toolDescription"));
        old_http_tool::check(&write["parameters"])?;
        let mut values = take_values(&mut write["parameters"]);
        old_http_tool::translate(&mut write, &mut values)?;
        Ok(Self::with_caller(
            own,
            write,
            description.unwrap_or_else(|| json!("")),
            values,
            is_served,
        ))
    }

    fn with_caller(own: &Value, write: Value, description: Value, values: Map<String, Value>, is_served: bool) -> Self {
        let mut caller = without_settings(own);
        for moved in ["credentials", "webhookId"] {
            caller.as_object_mut().map(|node| node.shift_remove(moved));
        }
        caller["type"] = json!("@n8n/n8n-nodes-langchain.toolWorkflow");
        caller["typeVersion"] = json!(2.2);
        caller["parameters"] = json!({
            "description": null, "workflowId": own_workflow(), "workflowInputs": inputs(&call_fields(own, is_served, Some(values))),
        });
        caller["parameters"]["description"] = description;
        Self {
            tool: name(own).to_owned(),
            caller,
            write,
            loose_fields: None,
            is_served,
        }
    }

    fn of_workflow(own: &Value, is_served: bool) -> Self {
        let (mut caller, parameters) = (without_settings(own), &own["parameters"]);
        let callee = match &parameters["workflowId"] {
            Value::Object(_) => parameters["workflowId"].clone(),
            id => json!({"__rl": true, "mode": "id", "value": id}),
        };
        // This version passes its items on as they are.
        let mut write = node(
            "",
            "executeWorkflow",
            1.1,
            &json!({"workflowId": callee, "options": {}}),
        );
        let new = &mut caller["parameters"];
        new["workflowId"] = match &parameters["workflowId"] {
            Value::Object(_) => own_workflow(),
            _ => own_workflow()["value"].clone(),
        };
        let mut loose_fields = None;
        if has_loose_fields(own) {
            let names =
                list(&parameters["fields"]["values"]).map(|field| name(field).split('.').next().unwrap_or_default());
            loose_fields = Some(names.chain(["query"]).map(str::to_owned).collect());
            let call = json!({"name": FIELD, "type": "objectValue", "objectValue": object(&call_fields(own, is_served, None))});
            elements(field(field(new, "fields"), "values")).push(call);
        } else if list(&parameters["workflowInputs"]["schema"]).next().is_some() {
            write["typeVersion"] = json!(1.2);
            write["parameters"]["workflowInputs"] = parameters["workflowInputs"].clone();
            new["workflowInputs"] = inputs(&call_fields(
                own,
                is_served,
                Some(take_values(&mut write["parameters"])),
            ));
        } else {
            let query = Map::from_iter([("query".to_owned(), json!("$fromAI('input')"))]);
            new["workflowInputs"] = inputs(&call_fields(own, is_served, Some(query)));
        }
        Self {
            tool: name(own).to_owned(),
            caller,
            write,
            loose_fields,
            is_served,
        }
    }
}

/// Returns whether a tool calls a workflow with the model's text and fields of its own, and not with typed inputs.
fn has_loose_fields(tool: &Value) -> bool {
    typed(tool).calls_workflow() && tool["typeVersion"].as_f64() < Some(2.0)
}

/// Returns whether an agent gives each tool one text.
fn takes_only_text(types: &NodeTypes, agent: &Node) -> bool {
    let kind = types.text(agent, "agent");
    short_kind(agent) == "agent"
        && matches!(
            kind.as_str(),
            "conversationalAgent" | "reActAgent" | "planAndExecuteAgent"
        )
}

/// Returns a tool without the settings that would retry its write, or hide its failure from the claim.
fn without_settings(tool: &Value) -> Value {
    let mut node = tool.clone();
    for setting in ["retryOnFail", "onError", "continueOnFail"] {
        node.as_object_mut().map(|node| node.shift_remove(setting));
    }
    node
}

/// Returns what a tool gives to its workflow, as JavaScript.
fn call_fields(tool: &Value, is_served: bool, values: Option<Map<String, Value>>) -> Vec<(&'static str, String)> {
    let from = match is_served {
        true => format!("{} + {MCP_SCOPE}", literal(name(tool))),
        false => format!("{} + $execution.id", literal(&format!("{} in execution ", name(tool)))),
    };
    let mut fields = vec![("step", literal("tool")), ("tool", literal(name(tool))), ("from", from)];
    let line = |(name, code): (String, Value)| format!("    {name}: {},\n", code.as_str().unwrap_or_default());
    fields.extend(values.map(|values| {
        (
            "values",
            format!("{{\n{}  }}", values.into_iter().map(line).collect::<String>()),
        )
    }));
    fields
}

/// Lets each expression that reads the model or the agent's items read a field instead. Returns the JavaScript of these fields.
fn take_values(parameters: &mut Value) -> Map<String, Value> {
    fn walk(label: &str, value: &mut Value, values: &mut Map<String, Value>) {
        match value {
            // SQL has expressions without the mark of one.
            Value::String(text) if text.starts_with('=') || matches!(label, "query" | "sqlQuery") => {
                *text = with_fields(label, text, values)
            }
            Value::Array(items) => items.iter_mut().for_each(|item| walk(label, item, values)),
            Value::Object(fields) => {
                for (name, field) in fields {
                    walk(if name == "value" { label } else { name }, field, values);
                }
            }
            _ => {}
        }
    }
    let mut values = Map::new();
    walk("", parameters, &mut values);
    values
}

fn with_fields(label: &str, template: &str, values: &mut Map<String, Value>) -> String {
    let label: String = label
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .skip_while(char::is_ascii_digit)
        .collect();
    let label = if label.is_empty() || label == FIELD {
        "value"
    } else {
        &label
    };
    let (mut text, mut rest) = (String::new(), template);
    while let Some((before, (code, after))) = rest
        .split_once("{{")
        .and_then(|(before, open)| Some((before, open.split_once("}}")?)))
    {
        let lower = code.to_ascii_lowercase();
        let mut read = code.to_owned();
        if OF_THE_CALLER.iter().any(|word| lower.contains(word)) {
            let mut names = [label.to_owned()]
                .into_iter()
                .chain((2..).map(|number| format!("{label}{number}")));
            let name = names.find(|name| !values.contains_key(name)).unwrap_or_default();
            read = format!(" $json.{name} ");
            values.insert(name, json!(on_its_own(code)));
        }
        text.extend([before, "{{", &read, "}}"]);
        rest = after;
    }
    text + rest
}

/// Returns the code of an expression as one value among others. n8n takes most errors for no value, which must not befall the others.
fn on_its_own(code: &str) -> String {
    let code = code.replace(EDITOR_MARK, "");
    let code = code.trim().trim_end_matches(';');
    if code.starts_with("$fromAI(") && code.find(')') == Some(code.len() - 1) {
        return code.to_owned();
    }
    format!(
        "(() => {{ try {{ return (\n      {code}\n    ); }} catch (error) {{ if (error.name.startsWith('Expression')) throw error; }} }})()"
    )
}

/// Adds the writes of these tools below all else. The workflow has its claim logic.
pub(super) fn add(canvas: &mut Canvas, tools: &[MovedTool]) {
    if tools.is_empty() {
        return;
    }
    let Some((calls, output, place)) = logic::source_of_calls(canvas) else {
        return;
    };
    let (left, bottom) = canvas.corner();
    let (top, fork) = (bottom + ROW / 4, canvas.free_name("Which tool?"));
    let at = |column: i64, row: i64| (left + 48 + column * STEP, top + TEXT_HEIGHT + 96 + row * (2 * ROW));
    // Other calls take the first output, because n8n pairs only those exactly.
    let names: Vec<_> = ["no tool"]
        .into_iter()
        .chain(tools.iter().map(|moved| &*moved.tool))
        .collect();
    let listed: Vec<_> = names[1..].iter().map(|name| literal(name)).collect();
    let which = format!(
        "[{}].find(tool => tool === $json.{FIELD}.tool) ?? 'no tool'",
        listed.join(", ")
    );
    canvas.add(switch(&fork, &which, &names), place);
    *canvas.output(&fork, 0) = std::mem::take(canvas.output(&calls, output));
    canvas.connect(&calls, output, &fork, 0);
    let mut rows = 0;
    for (output, moved) in (1..).zip(tools) {
        let (mut write, own) = (moved.write.clone(), canvas.free_name(&format!("{} call", moved.tool)));
        // Without a result, Record would not run.
        (write["name"], write["alwaysOutputData"]) = (json!(own), json!(true));
        canvas.add(write, at(2, rows));
        canvas.connect(&fork, output, &own, 0);
        for input in moved.loose_fields.iter().flatten() {
            logic::declare(canvas, input, "any");
        }
        let item = match moved.loose_fields {
            Some(_) => format!("$json.removeField('{FIELD}')"),
            None => format!("$json.{FIELD}.values"),
        };
        let is_served = moved.is_served;
        Claim::new(&own, &moved.tool, Jobs::ToolCalls { item, is_served }).add_to(canvas);
        rows += 1;
    }
    let served = tools.iter().any(|moved| moved.is_served).then(|| {
        format!(" Until then, the tool of an MCP server takes no call for {HOLD_MINUTES} minutes, and none with the same values.")
    });
    let text = NOTE.to_owned() + &served.unwrap_or_default();
    let note = json!({"content": text, "width": 7 * STEP + 32, "height": at(0, rows).1 - top - 64, "color": 7});
    canvas.add(
        node(&canvas.free_name("About tools"), "stickyNote", 1.0, &note),
        (left, top),
    );
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{on_its_own, take_values};

    #[test]
    fn only_what_reads_the_model_or_the_items_moves_to_the_caller() {
        let mut parameters = json!({
            "to": "={{ /*n8n-auto-generated-fromAI-override*/ $fromAI('To', ``, 'string') }}",
            "text": "=Dear {{$json.name}}, on {{ $now }}: {{ $('Order').item.json.id; }} {{ open",
            "sheet": {"__rl": true, "value": "={{ $fromAi('sheet') // which }}"},
            "columns": {"value": {"1 größe": "={{ $json.size }}", "key": "={{ $env.KEY }}", "plain": "{{ $json.a }}"}},
            "sqlQuery": "DELETE {{ $fromAI('id') }}",
        });
        let values = Value::from(take_values(&mut parameters));
        let wanted = json!({
            "to": "$fromAI('To', ``, 'string')", "text": on_its_own("$json.name"), "text2": on_its_own("$('Order').item.json.id"),
            "sheet": on_its_own("$fromAi('sheet') // which"), "gre": on_its_own("$json.size"), "sqlQuery": "$fromAI('id')",
        });
        assert_eq!(values, wanted);
        let wanted = json!({
            "to": "={{ $json.to }}",
            "text": "=Dear {{ $json.text }}, on {{ $now }}: {{ $json.text2 }} {{ open",
            "sheet": {"__rl": true, "value": "={{ $json.sheet }}"},
            "columns": {"value": {"1 größe": "={{ $json.gre }}", "key": "={{ $env.KEY }}", "plain": "{{ $json.a }}"}},
            "sqlQuery": "DELETE {{ $json.sqlQuery }}",
        });
        assert_eq!(parameters, wanted);
    }
}
