//! Which claims would do harm, because of what the workflow does with the result or the error of a write.

use std::collections::BTreeSet;

use super::{RepeatedWrite, Repetition};
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{Guards, is_fork};
use crate::n8n::model::{Graph, Node, node_references, strings_in};

/// Returns why a claim on a write would keep a new attempt of its event from doing the right thing, and what its owner can do.
pub(super) fn stale_result(guards: Guards<'_>, repeated: &[RepeatedWrite], write: &str) -> Option<String> {
    let graph = guards.graph;
    let payments = repeated.iter().filter(|one| one.is_payment).map(|one| &one.site.node);
    let is_payment = payments.clone().any(|node| node == write);
    if let Some(payment) = payments
        .filter(|_| !is_payment)
        .find(|node| uses(graph, node, write, true))
    {
        return Some(format!(
            "the payment {} uses its result, and a stored result could hold a card that was declined. \
             Look up what it has created before you create it again",
            in_quotes(payment)
        ));
    }
    let passes_failure = |node: &&Node| {
        let declines = repeated
            .iter()
            .any(|one| one.site.node == node.name() && one.decline_field.is_some());
        declines || (guards.types.writes(node) && node.continues_on_error() && !node.has_error_output())
    };
    let mut earlier = graph.nodes_named(graph.upstream(write)).filter(passes_failure);
    let earlier = in_quotes(earlier.find(|node| uses(graph, write, node.name(), false))?.name());
    Some(format!(
        "it also runs with a failure of {earlier}, and a claim would keep it from running with a later success. \
         Put an If behind {earlier} that sends a failure another way"
    ))
}

/// Returns whether a node reads values that may come from the result of an earlier one. A fork may have sorted that result's failures out.
fn uses(graph: &Graph, reader: &str, source: &str, passes_forks: bool) -> bool {
    let (mut behind, mut next) = (BTreeSet::new(), vec![source]);
    while let Some(name) = next.pop() {
        if behind.insert(name) && (passes_forks || !is_fork(graph.get(name))) {
            next.extend(graph.outputs(name).concat());
        }
    }
    let gets_input =
        |node: &Node, derived: &BTreeSet<&str>| graph.before(node.name()).iter().any(|one| derived.contains(one));
    let reads = |node: &Node, derived: &BTreeSet<&str>| {
        let is_explicit =
            node.row().reads_by_expression || node.parameters()["columns"]["mappingMode"] == "defineBelow";
        let reads_input = !is_explicit || node.mentions_any(&["$json", "$input"]);
        let mut named = strings_in(node.parameters()).into_iter().flat_map(node_references);
        (reads_input && gets_input(node, derived)) || named.any(|(name, _)| derived.contains(name))
    };
    let mut derived = BTreeSet::from([source]);
    while let Some(node) = graph
        .nodes_named(behind.difference(&derived).copied().collect::<Vec<_>>())
        .find(|node| {
            let passes_input = node.row().passes_items || node.is("set");
            node.name() != reader && (reads(node, &derived) || (passes_input && gets_input(node, &derived)))
        })
    {
        derived.insert(node.name());
    }
    reader != source && behind.contains(reader) && reads(graph.get(reader), &derived)
}

impl RepeatedWrite {
    /// Returns why no repair would keep what the owner has built for a failure, and what the owner can do.
    pub(crate) fn obstacle(&self) -> Option<String> {
        let branch = match &self.how {
            Repetition::Loop => "its error branch leads back to it".to_owned(),
            Repetition::Resend(other) => format!("{} sends the same after its error", in_quotes(other)),
            _ => return None,
        };
        Some(format!(
            "{branch}. Put an If on that branch which lets only a refusal through, such as a 429, and run this command again"
        ))
    }
}
