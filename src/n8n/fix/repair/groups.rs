//! The groups that n8n's editor collapses into one box. n8n does not save a workflow with a group that breaks its rules.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::canvas::{Canvas, ROW, elements, name};
use crate::n8n::model::{Graph, list, text};

/// How far above its topmost node n8n draws a collapsed group.
pub(super) const HEADER: i64 = 128;

/// Nodes that belong together.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) name: String,
    pub(super) description: &'static str,
    pub(super) nodes: Vec<String>,
}

/// Adds those of these groups that n8n allows. If the owner's own group has one of the `added` nodes, it gets them all instead.
pub(super) fn add(canvas: &mut Canvas, added: &[String], groups: Vec<Group>) {
    let ids: Vec<_> = added.iter().map(|node| canvas.id_of(node)).collect();
    let owners = canvas.json.get_mut("nodeGroups").and_then(Value::as_array_mut);
    let mut owners = owners.into_iter().flatten();
    if let Some(own) = owners.find(|own| list(&own["nodeIds"]).any(|id| ids.contains(id))) {
        let members = elements(&mut own["nodeIds"]);
        members.retain(|id| !ids.contains(id));
        members.extend(ids);
        return;
    }
    let graph = Graph::new("", &canvas.json);
    for group in groups {
        if group.nodes.len() < 2 || !is_allowed(&graph, &group.nodes.iter().map(String::as_str).collect()) {
            continue;
        }
        let is_free = |name: &String| !list(&canvas.json["nodeGroups"]).any(|other| other["name"] == *name);
        let numbered = (2..).map(|number| format!("{} {number}", group.name));
        let name = [group.name.clone()].into_iter().chain(numbered).find(is_free);
        let id = canvas.new_id(&json!(["group", name]));
        let ids: Value = group.nodes.iter().map(|node| canvas.id_of(node)).collect();
        let group = json!({"id": id, "name": name, "description": group.description, "nodeIds": ids});
        elements(&mut canvas.json["nodeGroups"]).push(group);
    }
}

/// Moves nodes down, so that their collapsed group stands in the line of the first. They stay if another node is in the way, or if n8n
/// would then run a branch beside them first.
pub(super) fn align(canvas: &mut Canvas, graph: &Graph, nodes: &[String]) {
    let places: Vec<_> = nodes.iter().map(|node| canvas.position(node)).collect();
    let (Some((_, line)), Some(top)) = (places.first().copied(), places.iter().map(|(_, y)| *y).min()) else {
        return;
    };
    let shift = line - top + HEADER;
    let others: Vec<_> = graph
        .names()
        .filter(|node| !nodes.iter().any(|own| own == node))
        .collect();
    let is_in_the_way = others.iter().map(|node| canvas.position(node)).any(|(x, y)| {
        let mut moved = places.iter();
        moved.any(|(left, top)| (x - left).abs() < ROW && (y - top - shift).abs() < ROW)
    });
    let branches = others.iter().map(|node| graph.outputs(node).concat());
    let mut beside = branches.filter(|next| next.contains(&nodes[0].as_str())).flatten();
    if is_in_the_way || beside.any(|node| node != nodes[0] && (line..=line + shift).contains(&canvas.position(node).1))
    {
        return;
    }
    for (node, (x, y)) in nodes.iter().zip(places) {
        canvas.edit(node, |node| node["position"] = json!([x, y + shift]));
    }
}

/// Removes the groups that the repair has made invalid, and returns their names.
pub(super) fn remove_invalid(canvas: &mut Canvas) -> Vec<String> {
    let graph = Graph::new("", &canvas.json);
    let is_valid = |group: &Value| {
        let is_member = |node: &&Value| list(&group["nodeIds"]).any(|id| *id == node["id"]);
        is_allowed(
            &graph,
            &graph
                .nodes
                .iter()
                .map(|node| &**node)
                .filter(is_member)
                .map(name)
                .collect(),
        )
    };
    let Some(groups) = canvas.json.get_mut("nodeGroups").and_then(Value::as_array_mut) else {
        return Vec::new();
    };
    let removed = groups.extract_if(.., |group| !is_valid(group));
    removed.map(|group| text(&group["name"])).collect()
}

/// Returns whether nodes are connected, and have one way in at their start and one way out at their end.
fn is_allowed(graph: &Graph, members: &BTreeSet<&str>) -> bool {
    let mut wires = Vec::new();
    let mut links = Vec::new();
    for node in graph.names() {
        wires.extend(graph.outputs(node).into_iter().flatten().map(|next| (node, next)));
        links.extend(graph.helpers(node).into_iter().map(|helper| (helper, node)));
    }
    let inside = |node: &str| members.contains(node);
    if links.iter().any(|(helper, node)| inside(helper) != inside(node)) {
        return false;
    }
    let inner: Vec<_> = wires.iter().filter(|(from, to)| inside(from) && inside(to)).collect();
    let crossing = || wires.iter().filter(|(from, to)| inside(from) != inside(to));
    let entries: BTreeSet<_> = crossing().map(|(_, to)| *to).filter(|to| inside(to)).collect();
    let exits: BTreeSet<_> = crossing().map(|(from, _)| *from).filter(|from| inside(from)).collect();
    let is_start = |node: &&str| !inner.iter().any(|(_, to)| to == node);
    let is_end = |node: &&str| !inner.iter().any(|(from, _)| from == node);
    // A loop has no start or no end, and may then be entered or left at any one node.
    let has_one_entry = entries.len() <= 1 && (entries.iter().all(is_start) || !members.iter().any(is_start));
    let has_one_exit = exits.len() <= 1 && (exits.iter().all(is_end) || !members.iter().any(is_end));

    let mut connected: BTreeSet<_> = members.iter().copied().take(1).collect();
    let all = || {
        inner
            .iter()
            .copied()
            .chain(links.iter().filter(|(helper, _)| inside(helper)))
    };
    while let Some((from, to)) = all().find(|(from, to)| connected.contains(from) != connected.contains(to)) {
        connected.extend([*from, *to]);
    }
    has_one_entry && has_one_exit && connected == *members
}
