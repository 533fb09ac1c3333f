//! Draws the nodes of a workflow, in the order that they have in n8n's editor.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use serde_json::Value;
use unicode_width::UnicodeWidthStr as _;

use crate::drill::report::escaped;
use crate::drill::wording::{counted, shortened};
use crate::n8n::model::{Graph, Node, is_claims_entry, is_claims_sweeper, only_keeps_claims, uses_claims};

const WIDTH: usize = 78;
const HEIGHT: usize = 42;
const COLUMN: usize = WIDTH + 14;
const ROW: usize = HEIGHT + 8;
/// The most lines of a name, and the most characters of each.
const LINES: usize = 3;
const LINE_WIDTH: usize = 12;
/// How far apart two nodes are at least on n8n's canvas, if they stand in different rows or columns.
const MIN_DISTANCE: f64 = 64.0;

/// Returns a figure that marks what the `original` lacks or has otherwise. The nodes that all claims share are only counted.
pub(super) fn picture(title: &str, workflow: &Value, original: &Value) -> String {
    let (graph, original) = (Graph::new("", workflow), Graph::new("", original));
    let shared = shared_nodes(&graph);
    let nodes: Vec<_> = graph
        .nodes
        .iter()
        .filter(|node| !shared.contains(node.name()))
        .collect();
    let [columns, rows] = [0, 1].map(|axis| lines(&nodes, axis));
    let corner = |node: &Node| {
        let place = |lines: &[f64], axis| {
            lines
                .iter()
                .rposition(|line| *line <= coordinate(node, axis))
                .unwrap_or_default()
        };
        (place(&columns, 0) * COLUMN + 2, place(&rows, 1) * ROW + 2)
    };
    let (mut wires, mut boxes) = (String::new(), String::new());
    for node in &nodes {
        let (x, y) = corner(node);
        let next = graph
            .successors(node.name())
            .chain(graph.nodes_named(graph.helpers(node.name())));
        for (to_x, to_y) in next.filter(|next| !shared.contains(next.name())).map(corner) {
            let (from_x, from_y, to_y) = (x + WIDTH, y + HEIGHT / 2, to_y + HEIGHT / 2);
            let (out, back) = (from_x + 12, to_x.saturating_sub(12));
            let _ = writeln!(
                wires,
                "<path d=\"M{from_x} {from_y}C{out} {from_y} {back} {to_y} {to_x} {to_y}\"/>"
            );
        }
        let class = match original.node(node.name()) {
            None => "added",
            Some(old) if !old.behaves_like(node) => "changed",
            Some(_) => "same",
        };
        boxes += &node_box(node.name(), class, (x, y));
    }
    let mut legend = Vec::new();
    legend.extend(
        boxes
            .contains("<g class=\"added\"")
            .then(|| "Dashed nodes are new.".to_owned()),
    );
    legend.extend(
        boxes
            .contains("<g class=\"changed\"")
            .then(|| "Bold ones are changed.".to_owned()),
    );
    legend.extend(
        (!shared.is_empty()).then(|| format!("Not shown: {} that all claims share.", counted(shared.len(), "node"))),
    );
    format!(
        "<figure tabindex=\"0\">\n<figcaption><b>{title}</b> {}</figcaption>\n\
         <svg width=\"{}\" height=\"{}\" role=\"img\" aria-label=\"{title}: the nodes of the workflow\">\n{wires}{boxes}</svg>\n</figure>\n",
        legend.join(" "),
        columns.len() * COLUMN,
        rows.len() * ROW
    )
}

fn shared_nodes(graph: &Graph) -> BTreeSet<&str> {
    let tables = graph.nodes.iter().filter(|node| uses_claims(node));
    let is_trigger =
        |name: &&str| is_claims_sweeper(graph, name) || is_claims_entry(graph, name) || only_keeps_claims(graph, name);
    let logic = tables.flat_map(|node| graph.reachable_from(node.name()));
    logic.chain(graph.names().filter(is_trigger)).collect()
}

fn coordinate(node: &Node, axis: usize) -> f64 {
    node["position"][axis].as_f64().unwrap_or_default()
}

/// Returns where each column or each row begins.
fn lines(nodes: &[&Node], axis: usize) -> Vec<f64> {
    let mut all: Vec<_> = nodes.iter().map(|node| coordinate(node, axis)).collect();
    all.sort_by(f64::total_cmp);
    all.dedup_by(|next, first| *next - *first < MIN_DISTANCE);
    all
}

fn node_box(name: &str, class: &str, (x, y): (usize, usize)) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in name.split_whitespace() {
        let is_last = lines.len() == LINES;
        match lines.last_mut() {
            Some(line) if is_last || line.width() + 1 + word.width() <= LINE_WIDTH => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    let mut shape = format!(
        "<g class=\"{class}\"><title>{}</title><rect x=\"{x}\" y=\"{y}\" width=\"{WIDTH}\" height=\"{HEIGHT}\" rx=\"7\"/>",
        escaped(name)
    );
    for (number, line) in lines.iter().enumerate() {
        let (middle, base) = (x + WIDTH / 2, y + HEIGHT / 2 + 10 + 12 * number - 6 * lines.len());
        let _ = write!(
            shape,
            "<text x=\"{middle}\" y=\"{base}\">{}</text>",
            escaped(&shortened(line, LINE_WIDTH))
        );
    }
    shape + "</g>\n"
}
