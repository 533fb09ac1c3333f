//! What to change in a workflow, by the names of its nodes. It asks for nothing that is there, and blames no setting that is off.

use serde_json::Value;
use time::OffsetDateTime;

use super::flow::{continues, name, service};
use super::insight::{Insight, Node, quoted};
use super::store::{access, keeps_history, sql, uses_server, uses_static_data};
use crate::terminal::printable;

const TELL: &str = "tell a person if the outcome is unknown";
const CLAIM: &str = "claim the event in a database under a unique key, and let an If stop the run that did not get it";

/// Which second runs repeated a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Repeat {
    /// Only one at the same time, while a later one after a success was stopped.
    OnlyConcurrent,
    /// One after a success.
    AfterSuccess,
    /// One after a failure, or the next tick.
    AfterFailure,
}

impl Insight {
    /// Returns the node with Retry On Fail during one run of which both calls came.
    pub(crate) fn retrying_node(&self, first: OffsetDateTime, repeat: OffsetDateTime) -> Option<Node<'_>> {
        let nodes = self
            .all_at(repeat)
            .into_iter()
            .filter(|node| node.json["retryOnFail"] == true);
        { nodes }.find(|node| self.ran_from_to(*node, first, repeat))
    }

    /// Returns the fix for a call that one execution, or its error workflow, made twice.
    pub(crate) fn retry_advice(&self, first: OffsetDateTime, repeat: OffsetDateTime) -> Option<String> {
        let (sender, repeater) = (*self.nodes_at(first).first()?, *self.nodes_at(repeat).first()?);
        let (own, other) = (printable(sender.name()), printable(repeater.name()));
        if let Some(node) = self.retrying_node(first, repeat) {
            let has_output = node.json["onError"] == "continueErrorOutput";
            let then = if has_output {
                format!("Its error output should {TELL}")
            } else {
                format!("Let its error output {TELL}")
            };
            let whole = if node.name() == sender.name() {
                "its first item".to_owned()
            } else {
                format!("before {}", quoted(sender.name()))
            };
            return Some(format!(
                "{}: turn Retry On Fail off, which starts again from {whole}. {then}.",
                printable(node.name())
            ));
        }
        let flow = &self.bundle.members[repeater.member].flow;
        let is_handler = flow
            .nodes
            .iter()
            .any(|node| service(node) == "errorTrigger" && flow.leads(name(node), repeater.name()));
        Some(match () {
            () if is_handler => format!(
                "{other}: the error workflow repeats what {} may have done. Let it only {TELL}.",
                quoted(sender.name())
            ),
            () if own == other => {
                format!("{own}: after an error, the workflow leads back to it. Cut that loop, and {TELL}.")
            }
            () => format!(
                "{other}: it repeats what {} may have done. Do not send again after an error, but {TELL}.",
                quoted(sender.name())
            ),
        })
    }

    /// Returns the fix for a call that a second execution repeated, from the guard that stands before its node.
    pub(crate) fn guard_advice(&self, time: OffsetDateTime, repeat: Repeat) -> Option<String> {
        let write = *self.nodes_at(time).first()?;
        // The guard of a sub-workflow's write may stand before its caller.
        let places = [write].into_iter().chain(self.all_at(time));
        let advice = { places }.find_map(|place| self.advice_before(place, write.name(), repeat));
        Some(advice.unwrap_or_else(|| format!("{}: no node before it knows whether the event was handled. First {CLAIM}. Hand a claim that was never finished to a person.", printable(write.name()))))
    }

    fn advice_before(&self, place: Node<'_>, write: &str, repeat: Repeat) -> Option<String> {
        let guards = self.bundle.guards(place.member);
        let (flow, types, write) = (guards.flow, guards.types, quoted(write));
        let before = flow
            .nodes
            .iter()
            .filter(|node| flow.leads(name(node), place.name()) && guards.reads_state(name(node)));
        let guard = before.min_by_key(|node| !access(types, node).writes)?;
        let (own, shown) = (name(guard), printable(name(guard)));
        let node_of = |name: &str| flow.node(name).unwrap_or(&Value::Null);
        let later = |writer: &&str| *writer == place.name() || flow.leads(place.name(), writer);
        let is_removal = |writer: &&str| {
            let deletes = types.text(node_of(writer), "operation").starts_with("delete")
                || sql(node_of(writer)).contains("delete from");
            deletes && self.has_run(place.member, writer)
        };
        let has_fork = guards.is_tested(own);
        let is_claim = uses_server(guard) && access(types, guard).writes;
        let holds = "It holds when the event comes again later";
        Some(match repeat {
            _ if is_claim && !has_fork && service(guard) == "redis" => format!(
                "{shown}: nothing looks at its result. Add an If behind it that lets only the first run reach {write}."
            ),
            _ if is_claim && !has_fork => format!(
                "{shown}: it lacks its If. n8n goes on even if the query returns no row. Let it return whether it claimed the event, and test that in an If before {write}."
            ),
            Repeat::OnlyConcurrent if keeps_history(guard) => format!(
                "{shown}: two executions at once both pass, because it reads its list and then writes it. {holds}. For both cases, {CLAIM}."
            ),
            Repeat::OnlyConcurrent if uses_static_data(guard) => format!(
                "{shown}: two executions at once both pass, because n8n saves static data only at their end. {holds}. For both cases, {CLAIM}."
            ),
            Repeat::OnlyConcurrent => {
                let writer = guards.writers(own).next().map_or_else(
                    || "it is recorded".to_owned(),
                    |writer| format!("{} writes", quoted(writer)),
                );
                format!(
                    "{shown}: two executions at once both look before {writer}. {holds}. Make the check and its record one atomic step, such as an insert under a unique key."
                )
            }
            _ if let Some(removal) = guards
                .writers(own)
                .find(is_removal)
                .filter(|_| is_claim || guards.is_log(own)) =>
            {
                format!(
                    "{}: it removes the claim of {}, so a later delivery passes again. Keep the claim once {write} may have run.",
                    printable(removal),
                    quoted(own)
                )
            }
            Repeat::AfterFailure
                if let Some(mark) = guards
                    .writers(own)
                    .find(|writer| flow.leads(writer, place.name()) && !later(writer)) =>
            {
                let usual = flow.without_errors_from(place.name());
                match guards.writers(own).filter(later).find(|writer| !usual.contains(writer)) {
                    Some(reset) => format!(
                        "{}: it takes back the mark of {} although {write} may have run. Leave the item marked, and {TELL}.",
                        printable(reset),
                        quoted(mark)
                    ),
                    None if continues(node_of(mark)) => format!(
                        "{}: it goes on after an error, so {write} runs for an item that is not marked. Let it stop the workflow.",
                        printable(mark)
                    ),
                    None => format!(
                        "{}: what it writes before {write} does not keep {} from finding the item again. Leave out pending items there, and hand one that stays pending to a person.",
                        printable(mark),
                        quoted(own)
                    ),
                }
            }
            Repeat::AfterFailure
                if let Some(mark) = guards.writers(own).filter(|writer| *writer != place.name()).find(later) =>
            {
                format!(
                    "{}: it comes after {write}, so after a failure {} finds the same work again. Mark each item as pending before {write}, and hand one that stays pending to a person.",
                    printable(mark),
                    quoted(own)
                )
            }
            Repeat::AfterFailure if uses_static_data(guard) => format!(
                "{shown}: its static data is lost or incomplete when the execution does not end well. Before {write}, {CLAIM}."
            ),
            Repeat::AfterFailure => format!(
                "{shown}: it stops a repeat only after a success. Record the job before {write}, keep that after a failure, and hand an unfinished one to a person."
            ),
            Repeat::AfterSuccess => format!(
                "{shown}: it lets the same event pass again. Check that it compares the event's id, and that its result decides whether {write} runs."
            ),
        })
    }
}
