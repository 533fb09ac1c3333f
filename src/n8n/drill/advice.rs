//! What to change in a workflow, by the names of its nodes. It asks for nothing that is there, and blames no setting that is off.

use super::analysis::WorkflowAnalysis;
use super::attribution::BundleNode;
use crate::drill::observed::{NodeAdvice, Repeat, RepeatKind};
use crate::drill::wording::in_quotes;
use crate::n8n::analysis::{Guards, access, keeps_history, uses_server, uses_static_data};
use crate::n8n::model::{Node, Query};
use crate::terminal::printable;

const TELL: &str = "tell a person if the outcome is unknown";
const CLAIM: &str =
    "claim the order or payment in a database under a unique key, and let an If stop the run that did not get it";

impl WorkflowAnalysis {
    pub(crate) fn advice(&self, repeat: Repeat) -> NodeAdvice {
        let repeaters = self.callers_at(repeat.second);
        let fix = match (repeat.kind, repeaters.first()) {
            (RepeatKind::Other, _) | (_, None) => None,
            (RepeatKind::Retry, Some(repeater)) => self.retry_advice(repeat, *repeater),
            (_, Some(write)) => Some(self.guard_advice(repeat, *write)),
        };
        NodeAdvice {
            node: repeaters.last().map(|node| node.name().to_owned()),
            can_send_key: repeaters
                .iter()
                .any(|repeater| repeater.node.service() == "httpRequest"),
            fix,
        }
    }

    /// Returns the fix for a call that one execution, or its error workflow, made twice.
    fn retry_advice(&self, repeat: Repeat, repeater: BundleNode<'_>) -> Option<String> {
        let sender = self.callers_at(repeat.first).first()?.name();
        let (first, second) = (in_quotes(sender), printable(repeater.name()));
        if let Some(BundleNode { node, .. }) = self.retrying_node(repeat.first, repeat.second) {
            let start = if node.name() == sender {
                "its first item".to_owned()
            } else {
                format!("before {first}")
            };
            let then = if node.has_error_output() {
                "Its error output should"
            } else {
                "Let its error output"
            };
            let name = printable(node.name());
            return Some(format!(
                "{name}: turn Retry On Fail off, which starts again from {start}. {then} {TELL}."
            ));
        }
        let graph = &self.bundle.copies[repeater.copy].graph;
        let mut handlers = graph.nodes.iter().filter(|node| node.is("errorTrigger"));
        Some(
            if handlers.any(|handler| graph.reaches(handler.name(), repeater.name())) {
                format!("{second}: the error workflow repeats what {first} may have done. Let it only {TELL}.")
            } else if sender == repeater.name() {
                format!("{second}: after an error, the workflow leads back to it. Cut that loop, and {TELL}.")
            } else {
                format!(
                    "{second}: it repeats what {first} may have done. Do not send again after an error, but {TELL}."
                )
            },
        )
    }

    /// Returns the fix for a call that a second execution repeated, from the guard that stands before its node.
    fn guard_advice(&self, repeat: Repeat, write: BundleNode<'_>) -> String {
        // The guard of a sub-workflow's write may stand before its caller.
        for place in [write].into_iter().chain(self.running_at(repeat.second)) {
            let guards = self.bundle.guards(place.copy);
            let before = guards
                .graph
                .nodes
                .iter()
                .filter(|node| guards.graph.reaches(node.name(), place.name()));
            let candidates = before.filter(|node| guards.reads_state(node.name()));
            if let Some(guard) = candidates.min_by_key(|node| !access(guards.types, node).writes) {
                let failed = FailedGuard {
                    analysis: self,
                    guards,
                    guard,
                    place,
                    write: in_quotes(write.name()),
                };
                let (node, fix) = failed.advice(repeat.kind);
                return format!("{}: {fix}", printable(node));
            }
        }
        format!(
            "{}: no node before it knows whether the event was handled. First {CLAIM}. Hand a claim that was never finished to a person.",
            printable(write.name())
        )
    }
}

/// A guard that let a second execution pass.
struct FailedGuard<'g> {
    analysis: &'g WorkflowAnalysis,
    guards: Guards<'g>,
    guard: &'g Node,
    /// The node that it guards: the write, or the caller of the write's sub-workflow.
    place: BundleNode<'g>,
    /// The name of the write, in quotes.
    write: String,
}

/// The node to change, and how.
type Fix<'g> = (&'g str, String);

impl<'g> FailedGuard<'g> {
    fn advice(&self, kind: RepeatKind) -> Fix<'g> {
        let (name, write) = (self.guard.name(), &self.write);
        let is_claim = uses_server(self.guard) && access(self.guards.types, self.guard).writes;
        if is_claim && !self.guards.is_tested(name) {
            return (name, self.for_untested_claim());
        }
        if kind == RepeatKind::OnlyConcurrent {
            return (name, self.for_race());
        }
        if let Some(removal) = self.removal().filter(|_| is_claim || self.guards.is_log(name)) {
            let guard = in_quotes(name);
            return (
                removal,
                format!(
                    "it removes the claim of {guard}, so a later delivery passes again. Keep the claim once {write} may have run."
                ),
            );
        }
        if kind == RepeatKind::AfterFailure {
            return self.after_failure();
        }
        (
            name,
            format!(
                "it lets the same event pass again. Check that it compares the id of the order or payment, and that its result decides whether {write} runs."
            ),
        )
    }

    fn for_untested_claim(&self) -> String {
        let write = &self.write;
        if self.guard.service() == "redis" {
            return format!(
                "nothing looks at its result. Add an If behind it that lets only the first run reach {write}."
            );
        }
        format!(
            "it lacks its If. n8n goes on even if the query returns no row. Let it return whether it claimed the event, and test that in an If before {write}."
        )
    }

    fn for_race(&self) -> String {
        let holds = "It holds when the event comes again later";
        let why = if keeps_history(self.guard) {
            "it reads its list and then writes it"
        } else if uses_static_data(self.guard) {
            "n8n saves static data only at their end"
        } else {
            let record = match self.writers().next() {
                Some(writer) => format!("{} writes", in_quotes(writer)),
                None => "it is recorded".to_owned(),
            };
            return format!(
                "two executions at once both look before {record}. {holds}. Make the check and its record one atomic step, such as an insert under a unique key."
            );
        };
        format!("two executions at once both pass, because {why}. {holds}. For both cases, {CLAIM}.")
    }

    fn after_failure(&self) -> Fix<'g> {
        let (graph, place) = (self.guards.graph, self.place.name());
        let (name, guard, write) = (self.guard.name(), in_quotes(self.guard.name()), &self.write);
        let (later, others): (Vec<_>, Vec<_>) = self
            .writers()
            .partition(|writer| *writer == place || graph.reaches(place, writer));
        if let Some(mark) = others.into_iter().find(|writer| graph.reaches(writer, place)) {
            let usual = graph.reachable_without_errors(place);
            return if let Some(reset) = later.into_iter().find(|writer| !usual.contains(writer)) {
                let mark = in_quotes(mark);
                (
                    reset,
                    format!(
                        "it takes back the mark of {mark} although {write} may have run. Leave the item marked, and {TELL}."
                    ),
                )
            } else if graph.get(mark).continues_on_error() {
                (
                    mark,
                    format!(
                        "it goes on after an error, so {write} runs for an item that is not marked. Let it stop the workflow."
                    ),
                )
            } else {
                (
                    mark,
                    format!(
                        "what it writes before {write} does not keep {guard} from finding the item again. Leave out pending items there, and hand one that stays pending to a person."
                    ),
                )
            };
        }
        if let Some(mark) = later.into_iter().find(|writer| *writer != place) {
            (
                mark,
                format!(
                    "it comes after {write}, so after a failure {guard} finds the same work again. Mark each item as pending before {write}, and hand one that stays pending to a person."
                ),
            )
        } else if uses_static_data(self.guard) {
            (
                name,
                format!(
                    "its static data is lost or incomplete when the execution does not end well. Before {write}, {CLAIM}."
                ),
            )
        } else {
            (
                name,
                format!(
                    "it stops a repeat only after a success. Record the job before {write}, keep that after a failure, and hand an unfinished one to a person."
                ),
            )
        }
    }

    /// Returns a node that has deleted from the guard's store.
    fn removal(&self) -> Option<&'g str> {
        self.writers().find(|writer| {
            let node = self.guards.graph.get(writer);
            let deletes = self.guards.types.operation(node).deletes() || Query::of(node).deletes();
            deletes && self.analysis.has_run(self.place.copy, writer)
        })
    }

    fn writers(&self) -> impl Iterator<Item = &'g str> {
        self.guards.writers(self.guard.name())
    }
}
