//! Whether a known event still gets its work done when it comes again: unchanged, with another list, or with another value.
//!
//! `edits` chooses what to change, and `rules` judges the `writes` of both workflows. None of them knows the event's id.

mod edits;
mod rules;
#[cfg(test)]
mod tests;
mod writes;

use std::time::Duration;

use self::edits::Edit;
use self::rules::Seen;
use self::writes::Write;
use super::Differences;
use super::journal::{SUMMARIES, next_run, requests_since};
use crate::client::SuiteClient;
use crate::n8n::N8nError;
use crate::n8n::drill::{Delivery, DrilledTrigger, Workflow};

/// The most values that are changed, one after the other, until the original writes one.
const MAX_VALUES: usize = 2;

/// A part of the proof that not every workflow can have.
#[derive(Debug, Default)]
pub(crate) struct Check {
    /// Whether it was made for any trigger.
    pub(crate) is_tried: bool,
    pub(crate) against: Vec<String>,
}

/// The deliveries of one event to one workflow.
struct Deliveries {
    first: Seen,
    unchanged: Seen,
    /// One for each edit that was made.
    edited: Vec<Seen>,
}

impl Differences {
    /// Adds what the repair does worse when an event comes again. Returns how long each first delivery took.
    pub(super) async fn add_known_event(
        &mut self,
        client: &SuiteClient,
        before: &DrilledTrigger,
        after: &DrilledTrigger,
    ) -> Result<[Duration; 2], N8nError> {
        let (baseline, inputs) = (&before.outcome.baseline, before.workflow.analysis.bundle.inputs());
        let usual = baseline
            .expected
            .iter()
            .filter_map(|one| Write::of(&one.effect, &baseline.run.id));
        let usual: Vec<_> = usual.collect();
        let list = edits::list(&inputs, &usual, &baseline.run.id, &next_run(client).await?);
        let mut values = edits::values(&inputs, &usual, &baseline.run.id, &next_run(client).await?);
        values.truncate(MAX_VALUES);
        let (has_list, has_value) = (list.is_some(), !values.is_empty());
        let edits: Vec<_> = list.into_iter().chain(values).collect();

        let is_enough = |edit: &Edit, seen: &Seen| !edit.is_list && seen.has_new_write(edit);
        let old = deliver(client, before, &edits, is_enough).await?;
        let mut made = edits.iter().zip(&old.edited);
        let needed = made.rposition(|(edit, seen)| seen.has_new_write(edit));
        let new = deliver(client, after, &edits[..needed.map_or(0, |at| at + 1)], |_, _| false).await?;

        let title = before.subject.title();
        let mut note = |what: &str, why: &str| self.untried.push(format!("{what} was not tried on {title}: {why}."));
        // Where every delivery fails, a failure tells nobody anything.
        if old.first.end.failure.is_some() && new.first.end.failure.is_some() {
            note("A repeated event", "its first delivery fails");
            return Ok([old.first.end.took, new.first.end.took]);
        }
        match old.unchanged.end.failure {
            Some(_) => note("An unchanged repeat", "the original fails on it"),
            None => self.same_event.add(rules::failed_repeat(&new.unchanged)),
        }
        let (mut lacks_list, mut lacks_value) = (has_list, true);
        for (edit, (was, is)) in edits.iter().zip(old.edited.iter().zip(&new.edited)) {
            if !was.has_new_write(edit) {
                continue;
            }
            if edit.is_list {
                lacks_list = false;
                self.changed_list.add(rules::skipped(edit, was, is));
                self.changed_list.add(rules::repeated(edit, &new.first, was, is));
            } else {
                lacks_value = false;
                self.changed_values.add(rules::skipped(edit, was, is));
            }
        }
        if lacks_list {
            note("A changed list", "the original writes nothing for the new items");
        }
        match (lacks_value, has_value) {
            (true, true) => note("A changed value", "the original does not write the new value"),
            (true, false) => note(
                "A changed value",
                "no number or text of its event or rows shows in a write",
            ),
            (false, _) => {}
        }
        Ok([old.first.end.took, new.first.end.took])
    }
}

impl Check {
    fn add(&mut self, against: impl IntoIterator<Item = String>) {
        self.is_tried = true;
        for text in against {
            if !self.against.contains(&text) {
                self.against.push(text);
            }
        }
    }
}

/// Delivers a new event twice, and then once with each edit, until one is enough.
async fn deliver(
    client: &SuiteClient,
    drilled: &DrilledTrigger,
    edits: &[Edit],
    is_enough: impl Fn(&Edit, &Seen) -> bool,
) -> Result<Deliveries, N8nError> {
    let (workflow, run) = (&*drilled.workflow, next_run(client).await?);
    let _summaries = client.stream(SUMMARIES).await?;
    workflow.begin_deliveries(&run).await?;
    let inputs = workflow.analysis.bundle.inputs();
    let plain = Delivery {
        event: inputs["event"].clone(),
        rows: None,
    };
    let mut sender = Sender {
        client,
        workflow,
        run: &run,
        revision: 0,
        last_id: None,
    };
    let mut all = Deliveries {
        first: sender.send(&plain).await?,
        unchanged: sender.send(&plain).await?,
        edited: Vec::new(),
    };
    for edit in edits {
        let seen = sender.send(&edit.delivery(&inputs, &run)).await?;
        let is_last = is_enough(edit, &seen);
        all.edited.push(seen);
        if is_last {
            break;
        }
    }
    workflow.end().await?;
    Ok(all)
}

/// Tells the requests of each delivery from those of the earlier ones.
struct Sender<'s> {
    client: &'s SuiteClient,
    workflow: &'s Workflow,
    run: &'s str,
    revision: u64,
    last_id: Option<u64>,
}

impl Sender<'_> {
    async fn send(&mut self, delivery: &Delivery) -> Result<Seen, N8nError> {
        let end = self.workflow.deliver_next(delivery).await?;
        let mut requests = requests_since(self.client, self.revision).await?;
        requests.retain(|request| Some(request.id) > self.last_id);
        for request in &requests {
            self.revision = self.revision.max(request.revision);
            self.last_id = self.last_id.max(Some(request.id));
        }
        let writes = Write::all(&requests, self.run);
        Ok(Seen { end, writes })
    }
}
