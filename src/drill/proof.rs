//! Whether a repaired workflow still does its work: a repair that drops a write, or takes all events for one, has no duplicate either.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::Method;
use serde_json::Value;

use super::baseline::Expected;
use super::names::CallName;
use super::outcome::DrillOutcome;
use super::request::Request;
use super::signature::Signature;
use super::state::{self, Effect, KEY_FIELD};
use crate::client::SuiteClient;
use crate::ledger::summary::Category;
use crate::n8n::{N8nError, Response, Workflow};

/// A trigger that was drilled, and can run again.
#[derive(Clone, Debug)]
pub(crate) struct DrilledTrigger {
    pub(crate) workflow: Arc<Workflow>,
    pub(crate) outcome: DrillOutcome,
}

/// What speaks against a repair. Each is empty if that part of the proof holds.
#[derive(Debug, Default)]
pub(crate) struct Differences {
    /// In a run without faults.
    pub(crate) fault_free: Vec<String>,
    /// With two different events.
    pub(crate) two_events: Vec<String>,
}

/// What two different events did.
struct TwoEvents {
    /// How many effects of each class they had, with the name of the first.
    counts: BTreeMap<String, (String, usize)>,
    responses: Vec<(Option<u16>, Signature)>,
}

impl Differences {
    /// Adds how one trigger differs after the repair.
    pub(crate) async fn add(
        &mut self,
        client: &SuiteClient,
        before: &DrilledTrigger,
        after: &DrilledTrigger,
    ) -> Result<(), N8nError> {
        let (old, new) = (&before.outcome.baseline, &after.outcome.baseline);
        self.fault_free
            .extend(compare(&old.expected, &new.expected, [&old.run.id, &new.run.id], ""));
        self.fault_free.extend(compare(
            &old.recurring,
            &new.recurring,
            [&old.run.id, &new.run.id],
            " in the next tick",
        ));

        if before.workflow.insight.uses_server() {
            // The original's sweeper first does the jobs that the last drill has left in review.
            two_events(client, &before.workflow, false).await?;
        }
        let old = two_events(client, &before.workflow, false).await?;
        let new = two_events(client, &after.workflow, false).await?;
        if let ([(status, one), (_, other)], [(new_status, body), _]) = (&old.responses[..], &new.responses[..])
            && before.workflow.reports_errors()
            && (status != new_status
                || !one.common(other).score(body).fits()
                || one.shape().len() != body.shape().len())
        {
            self.fault_free.push("The webhook's response differs.".to_owned());
        }
        self.two_events.extend(old.missing_in(&new, "one after the other"));
        if before.workflow.can_come_twice() {
            let new = two_events(client, &after.workflow, true).await?;
            // The original may lose work in that race, too.
            if old.missing_in(&new, "").next().is_some() {
                self.two_events.extend(
                    two_events(client, &before.workflow, true)
                        .await?
                        .missing_in(&new, "at once"),
                );
            }
        }
        Ok(())
    }
}

/// Says which effects of one baseline the other lacks, and which it has besides.
fn compare(old: &[Expected], new: &[Expected], [old_run, new_run]: [&str; 2], when: &str) -> Vec<String> {
    let mut left: Vec<&Effect> = new
        .iter()
        .map(|one| &one.effect)
        .filter(|effect| effect.matters())
        .collect();
    let mut differences = Vec::new();
    for Expected {
        effect,
        pattern,
        target,
        ..
    } in old.iter().filter(|one| one.effect.matters())
    {
        let pattern = pattern.without(KEY_FIELD);
        let is_same = |other: &Effect| {
            let has_same_sum = effect.change.category != Category::Money || effect.change.title == other.change.title;
            other.class == effect.class && target.matches_loosely(&other.target) && has_same_sum
        };
        let scores = left
            .iter()
            .enumerate()
            .filter(|(_, other)| is_same(other))
            .map(|(at, other)| (pattern.score(&other.signature), at));
        let (best, name) = (scores.max(), CallName::of_effect(effect, old_run).title());
        match best.map(|(score, at)| (score.fits(), left.remove(at))) {
            Some((true, _)) => {}
            // An upsert has the same values at other places.
            Some((false, other))
                if !other.request.is_like(&effect.request) && pattern.words().is_subset(&other.signature.words()) => {}
            Some((false, _)) => differences.push(format!("{name} has other content{when}.")),
            None => differences.push(format!("{name} is missing{when}.")),
        }
    }
    differences.extend(
        left.iter()
            .map(|effect| format!("{} is new{when}.", CallName::of_effect(effect, new_run).title())),
    );
    differences
}

async fn two_events(client: &SuiteClient, workflow: &Workflow, at_once: bool) -> Result<TwoEvents, N8nError> {
    let next_run =
        async || Ok::<_, N8nError>(client.json(Method::POST, "/_drills/runs", None).await?.1["run"].to_string());
    let runs = [next_run().await?, next_run().await?];
    // Providers describe a request fully only while such a stream is open.
    let _summaries = client.stream("/_events/stream?summary=true&body_bytes=0").await?;
    let responses = workflow.run_two(&runs, at_once).await?;
    let (_, page) = client
        .json(Method::GET, "/_events?limit=1000&summary=true&body_bytes=0", None)
        .await?;
    let requests: Vec<_> = page["events"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(Request::read)
        .map(Arc::new)
        .collect();
    let mut counts = BTreeMap::new();
    for effect in state::effects(&requests, &runs[0], &[])
        .iter()
        .filter(|effect| effect.matters() && effect.adds_up())
    {
        counts
            .entry(effect.class.clone())
            .or_insert_with(|| (CallName::of_effect(effect, &runs[0]).title(), 0))
            .1 += 1;
    }
    let response = |(Response { status, body }, run): (&Response, &String)| {
        let mut fields = Vec::new();
        flatten(
            "",
            &serde_json::from_str(body).unwrap_or_else(|_| Value::from(body.as_str())),
            &mut fields,
        );
        (
            *status,
            Signature::new(fields.iter().map(|(name, value)| (name.as_str(), value.as_str())), run),
        )
    };
    Ok(TwoEvents {
        counts,
        responses: responses.iter().zip(&runs).map(response).collect(),
    })
}

impl TwoEvents {
    fn missing_in<'e>(&'e self, other: &'e Self, how: &'e str) -> impl Iterator<Item = String> + 'e {
        self.counts.iter().filter_map(move |(class, (name, wanted))| {
            let count = other.counts.get(class).map_or(0, |(_, count)| *count);
            (count < *wanted).then(|| format!("{name}: two different events {how} make {count} instead of {wanted}."))
        })
    }
}

fn flatten(path: &str, value: &Value, fields: &mut Vec<(String, String)>) {
    match value {
        Value::Object(all) => all
            .iter()
            .for_each(|(name, value)| flatten(&format!("{path}.{name}"), value, fields)),
        Value::Array(all) => all
            .iter()
            .enumerate()
            .for_each(|(at, value)| flatten(&format!("{path}.{at}"), value, fields)),
        other => fields.push((path.to_owned(), other.to_string())),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::baseline::Baseline;
    use super::super::run::Run;
    use super::{Request, compare};
    use crate::ledger::summary::{Action, Category, Change, Summary};

    /// Returns the baseline of a workflow that sends emails with these subjects.
    fn sending(subjects: &[&str]) -> Baseline {
        let email = |(id, subject): (u64, &&str)| {
            let change = Change {
                kind: "email".to_owned(),
                action: Action::Created,
                category: Category::Message,
                fields: Some([("subject".to_owned(), (*subject).to_owned())].into()),
                ..Change::default()
            };
            Arc::new(Request {
                id,
                summary: Summary {
                    changes: vec![change],
                    modelled: true,
                    ..Summary::default()
                },
                ..Request::default()
            })
        };
        let run = Run {
            id: "310000001".to_owned(),
            requests: (1..).zip(subjects).map(email).collect(),
            ..Run::default()
        };
        Baseline::new(run.clone(), &run, &[])
    }

    #[test]
    fn a_repair_that_drops_changes_or_adds_a_write_is_rejected() {
        let before = sending(&["Receipt", "Welcome"]);
        for (after, wanted) in [
            (&["Welcome", "Receipt"][..], None),
            (&["Receipt"], Some("is missing.")),
            (&["Receipt", "undefined"], Some("has other content.")),
            (&["Receipt", "Welcome", "Alert"], Some("is new.")),
        ] {
            let found = compare(&before.expected, &sending(after).expected, ["310000001"; 2], "");
            assert_eq!(found.len(), usize::from(wanted.is_some()), "{found:?}");
            assert!(
                found.iter().zip(wanted).all(|(text, end)| text.ends_with(end)),
                "{found:?}"
            );
        }
    }
}
