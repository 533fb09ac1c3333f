//! Makes Code nodes of the functions in `scripts.js`.

use serde_json::{Value, json};

use super::canvas::node;
use super::expressions::reference;

const SCRIPTS: &str = include_str!("scripts.js");

/// Returns a node that runs an exported function. `nodes` has the name for each `{placeholder}` in it.
pub(super) fn code_node(name: &str, function: &str, nodes: &[(&str, &str)]) -> Value {
    let code = nodes.iter().fold(script_of(function), |code, (placeholder, name)| {
        code.replace(&format!("$('{{{placeholder}}}')"), &reference(name))
    });
    node(name, "code", 2.0, &json!({"jsCode": code}))
}

/// Returns the lines of a function, without those that only give a type.
fn lines_of(start: &str) -> Vec<&'static str> {
    let lines = SCRIPTS.lines().skip_while(|line| !line.starts_with(start));
    let lines = lines.take_while(|line| *line != "}");
    lines
        .filter(|line| !line.trim_start().starts_with("/** @type"))
        .collect()
}

/// Returns the body of an exported function, behind the functions that it needs. Those follow it in the file.
fn script_of(function: &str) -> String {
    let start = format!("export function {function}(");
    let behind = SCRIPTS.lines().skip_while(|line| !line.starts_with(&start)).skip(1);
    let helpers = behind
        .take_while(|line| !line.starts_with("export "))
        .filter(|line| line.starts_with("function "));
    let helpers = helpers.map(|start| lines_of(start).join("\n") + "\n}\n\n");
    let body = lines_of(&start).into_iter().skip(1);
    helpers
        .chain(body.map(|line| line.get(2..).unwrap_or_default().to_owned() + "\n"))
        .collect()
}
