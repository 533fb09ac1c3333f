//! Removes one thing that made an execution fail, hang or wait before its writes.

use serde_json::json;

use super::parameters::{accept_any_value, fix_values, replace_ids};
use super::working_copy::WorkingCopy;
use crate::n8n::analysis::is_fork;
use crate::n8n::model::{
    Change, ChangeKind, Execution, Graph, Node, NodeTypes, fields_of, is_claim, is_claim_node, is_record, is_stop,
    uses_claims,
};

/// A node that failed in a setup run.
struct Failure<'f> {
    types: &'f NodeTypes,
    execution: &'f Execution,
    node: &'f str,
    /// The agent, chain or vector store for which the node works, or else the node itself.
    root: &'f str,
    error: &'f str,
}

impl Failure<'_> {
    /// Returns whether n8n found fault with the node's parameters before running it. Then other input would not help.
    fn is_about_parameters(&self) -> bool {
        self.execution.is_rejected || self.error.contains("has issues") || self.error.contains("have issues")
    }

    fn reason(&self) -> String {
        format!("it failed: {}", self.error)
    }
}

/// A way to get past a failed node. It changes nothing and returns `None` if it does not apply.
type Remedy = fn(&mut WorkingCopy, &Failure<'_>) -> Option<Change>;

/// The remedies in the order in which they are tried: those that leave most of the node come first.
const REMEDIES: [Remedy; 13] = [
    complete_write,
    replace_refused_ids,
    skip_column_check,
    fill_named_parameter,
    give_files,
    |copy, failure| copy.use_plain_loader(failure.node, failure.error),
    |copy, failure| {
        copy.use_mocked_model(
            failure.types,
            failure.root,
            &format!("its node failed: {}", failure.error),
        )
    },
    stub_missing_workflow,
    force_failed_fork,
    avoid_stop_and_error,
    stub_failed_node,
    stub_its_source,
    pass_over,
];

impl WorkingCopy {
    /// Changes the one node that made an execution fail, hang or wait.
    pub(crate) fn after_failure(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        // A loop may poll a service without a mock for ever, or ask for an approval again and again.
        if (execution.stopped.is_some() || execution.waiting.is_some())
            && let Some((fork, output)) = exit_of_loop(&self.graph, execution)
        {
            return Some(self.force(types, &fork, output));
        }
        if execution.stopped.is_some() {
            return self.replace_busy_node(types, execution);
        }
        if let Some(waiting) = execution.waiting.as_ref().filter(|name| self.can_stub(types, name)) {
            return Some(self.stub(types, waiting, "it waits for a person or for another workflow"));
        }
        if let Some((node, error)) = execution.errors.iter().find(|(node, _)| self.is_lost_read(types, node)) {
            return Some(self.stub(types, node, &format!("it failed: {error}")));
        }
        let node = self.failed_node(execution)?;
        let root = self.graph.root_of(&node).unwrap_or(&node).to_owned();
        let error = execution.errors.get(&node).map_or("", String::as_str);
        let failure = Failure {
            types,
            execution,
            node: &node,
            root: &root,
            error,
        };
        let stops_without_fork = self.graph.get(&node).is("stopAndError") && fork_before(&self.graph, &node).is_none();
        if stops_without_fork {
            return None;
        }
        REMEDIES.iter().find_map(|remedy| remedy(self, &failure))
    }

    /// Replaces the node that got items and never ended, such as one that asks for one page after the other.
    fn replace_busy_node(&mut self, types: &NodeTypes, execution: &Execution) -> Option<Change> {
        let is_busy = |node: &&Node| {
            let got_items = self
                .graph
                .before(node.name())
                .into_iter()
                .any(|before| execution.gave_items(before));
            got_items && !execution.ran(node.name()) && !uses_claims(node) && !is_claim_node(node)
        };
        let busy = self.graph.nodes.iter().filter(is_busy).map(Node::name);
        let busy = busy.min_by_key(|name| !self.can_stub(types, name))?.to_owned();
        if self.can_stub(types, &busy) {
            return Some(self.stub(types, &busy, "it did not end"));
        }
        let mocked = self.use_mocked_model(types, &busy, "its node did not end");
        mocked.or_else(|| self.leave_out(types, &busy, "it did not end".to_owned()))
    }

    /// Returns whether a node is a read that goes on after its error, so that later nodes get that error in place of their items.
    fn is_lost_read(&self, types: &NodeTypes, name: &str) -> bool {
        let node = self.graph.get(name);
        let reads = types.reads(node) || node.service() == "rssFeedRead";
        reads && node.continues_on_error() && self.can_stub(types, name) && !self.guards(types).may_guard(name)
    }

    /// Returns the node whose failure must be removed. A target write counts even if the workflow went on after its error, because
    /// otherwise only the workflow's way for failures would be drilled.
    fn failed_node(&self, execution: &Execution) -> Option<String> {
        let is_final = |kind: &ChangeKind| {
            matches!(
                kind,
                ChangeKind::ContinueOnError(_) | ChangeKind::LeftOut(_) | ChangeKind::Completed(_)
            )
        };
        let has_failed_unnoticed = |write: &&String| {
            execution.errors.contains_key(*write)
                && !execution.writers.contains(*write)
                && !self.has_change(write, is_final)
                && self.graph.get(write).continues_on_error()
                && !self.calls.contains_key(*write)
        };
        let failed = self
            .target_writes
            .iter()
            .find(has_failed_unnoticed)
            .or(execution.failed.as_ref())?;
        match self.graph.node(failed)? {
            node if is_claim(node) => None,
            // These pass on the error of their write.
            node if is_record(node) => Some((*self.graph.before(failed).first()?).to_owned()),
            node if is_stop(node) => write_behind(&self.graph, node),
            _ => Some(failed.clone()),
        }
    }
}

/// Returns the write whose error a repair's node passes on.
fn write_behind(graph: &Graph, stop: &Node) -> Option<String> {
    let is_record_of_it = |node: &&Node| is_record(node) && graph.reaches(node.name(), stop.name());
    let back = graph.successors(stop.name()).map(Node::name);
    let mut near = graph.before(stop.name());
    // The one for a list follows no Record, and leads back to the loop that Record leads to.
    near.extend(back.flat_map(|next| graph.before(next)));
    let record = graph.nodes_named(near).find(is_record_of_it)?;
    graph.before(record.name()).first().map(|write| (*write).to_owned())
}

/// Lets a node that wrote, and then could not read the mock's response, give a sample item.
fn complete_write(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let name = failure.node;
    let is_plain =
        !copy.graph.get(name).retries() && copy.graph.root_of(name).is_none() && !copy.calls.contains_key(name);
    if !is_plain
        || !copy.is_write(name)
        || !failure.execution.writers.contains(name)
        || copy.completed.contains_key(name)
    {
        return None;
    }
    copy.completed.insert(name.to_owned(), copy.item(name));
    Some(Change::new(name, ChangeKind::Completed(failure.error.to_owned())))
}

fn replace_refused_ids(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let node = copy
        .graph
        .node_mut(failure.node)
        .filter(|_| failure.error.contains("Not a valid"))?;
    let replaced = replace_ids(node, failure.types);
    (!replaced.is_empty()).then(|| Change::new(failure.node, ChangeKind::Filled(replaced)))
}

fn skip_column_check(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let column = accept_any_value(copy.graph.node_mut(failure.node)?, failure.error)?;
    Some(Change::new(failure.node, ChangeKind::Unchecked(column)))
}

/// Sets the parameters that n8n's error asks for.
fn fill_named_parameter(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let wanted = if failure.error.contains("Mime type doesn't match") {
        json!({"loader": "textLoader"})
    } else if failure.error.contains("No prompt specified") {
        json!({"promptType": "define", "text": "={{ JSON.stringify($json) }}"})
    } else {
        return None;
    };
    let (parameters, mut filled) = (copy.graph.node_mut(failure.node)?.parameters_mut(), Vec::new());
    for (name, value) in fields_of(&wanted) {
        if parameters[name] != *value {
            parameters[name] = value.clone();
            filled.push(name.clone());
        }
    }
    (!filled.is_empty()).then(|| Change::new(failure.node, ChangeKind::Filled(filled)))
}

fn give_files(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    const ERRORS: [&str; 3] = ["contain a binary file", "No binary data", "has no binary field"];
    let name = failure.node;
    let applies = ERRORS.iter().any(|text| failure.error.contains(text))
        && !copy.has_change(name, |kind| *kind == ChangeKind::GivenFiles)
        && copy.is_write(name)
        && !copy.graph.before(name).is_empty();
    applies.then(|| Change::new(name, ChangeKind::GivenFiles))
}

fn stub_missing_workflow(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let node = copy.graph.get(failure.node);
    if !node.calls_workflow() || copy.calls.contains_key(failure.node) || copy.graph.is_tool(failure.node) {
        return None;
    }
    let why = format!("the workflow {} was not given", node.text("workflowId"));
    Some(copy.stub(failure.types, failure.node, &why))
}

fn force_failed_fork(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    if !is_fork(copy.graph.get(failure.node)) {
        return None;
    }
    let output = copy.output_to_targets(failure.node).unwrap_or_default();
    Some(copy.force(failure.types, failure.node, output))
}

/// Forces the fork before a Stop and Error to its other output.
fn avoid_stop_and_error(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    if !copy.graph.get(failure.node).is("stopAndError") {
        return None;
    }
    let fork = fork_before(&copy.graph, failure.node)?.to_owned();
    let output = copy
        .graph
        .outputs(&fork)
        .iter()
        .position(|next| !next.contains(&failure.node));
    Some(copy.force(failure.types, &fork, output.unwrap_or(1)))
}

fn stub_failed_node(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let can_stub = copy.can_stub(failure.types, failure.root);
    can_stub.then(|| copy.stub(failure.types, failure.root, &failure.reason()))
}

/// Stubs the node from which a write got its items, so that the write gets every field that it reads.
fn stub_its_source(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let Failure {
        types,
        execution,
        node,
        root,
        error,
    } = failure;
    if failure.is_about_parameters() || copy.graph.is_tool(node) {
        return None;
    }
    let empty = copy.empty_sources(types, execution, root).into_iter().next();
    let source = empty.or_else(|| copy.source_of(types, root).map(str::to_owned))?;
    Some(copy.stub(
        types,
        &source,
        &format!("\"{node}\" could not use what it gave: {error}"),
    ))
}

/// The last resort: a write gets fixed values, or else goes on after its error. If that does not help, or it is no write, it is left out.
fn pass_over(copy: &mut WorkingCopy, failure: &Failure<'_>) -> Option<Change> {
    let (name, error) = (failure.node, failure.error.to_owned());
    let was_passed_over = copy.has_change(name, |kind| matches!(kind, ChangeKind::ContinueOnError(_)));
    if !copy.is_write(name) || failure.is_about_parameters() || was_passed_over || copy.completed.contains_key(name) {
        return copy.leave_out(failure.types, name, failure.reason());
    }
    let is_guard = copy.feeds_guard(failure.types, name);
    let node = copy.graph.node_mut(name)?;
    // A fixed value would make any key look stable, and would hide a record from its guard.
    let has_key = node.parameters().to_string().to_lowercase().contains("idempoten");
    let row = node.row();
    if !is_guard && !has_key && !copy.calls.contains_key(name) && fix_values(node.parameters_mut(), row, "") {
        return Some(Change::new(name, ChangeKind::FixedValues(error)));
    }
    node.set("onError", "continueRegularOutput");
    node.set("retryOnFail", false);
    Some(Change {
        is_guard,
        ..Change::new(name, ChangeKind::ContinueOnError(error))
    })
}

fn fork_before<'g>(graph: &'g Graph, node: &str) -> Option<&'g str> {
    graph.before(node).into_iter().find(|name| is_fork(graph.get(name)))
}

/// Returns a fork that ran and forms a loop, and its exit output.
fn exit_of_loop(graph: &Graph, execution: &Execution) -> Option<(String, usize)> {
    let mut forks = execution.items.keys().filter(|name| is_fork(graph.get(name)));
    forks.find_map(|fork| {
        let leads_back = |nodes: &Vec<&str>| {
            nodes
                .iter()
                .any(|node| graph.reachable_from(node).contains(fork.as_str()))
        };
        // Inside a larger loop, all outputs lead back. Then the exit is the one that was never taken.
        let is_exit = |nodes: &Vec<&str>| {
            !nodes.is_empty() && (!leads_back(nodes) || !nodes.iter().any(|node| execution.ran(node)))
        };
        let outputs = graph.outputs(fork);
        let exit = outputs.iter().position(is_exit)?;
        outputs.iter().any(leads_back).then(|| (fork.clone(), exit))
    })
}
