//! Whether a repaired workflow still does its work: a repair that drops a write, or takes all events for one, has no duplicate either.

use std::collections::BTreeMap;
use std::sync::Arc;

use http::Method;
use serde_json::Value;

use crate::client::SuiteClient;
use crate::drill::observed::Request;
use crate::drill::outcome::CallName;
use crate::drill::verdict::{Expected, KEY_FIELD, Signature, pair, state};
use crate::ledger::summary::Category;
use crate::n8n::N8nError;
use crate::n8n::drill::{DrilledTrigger, Response, SeriesResult, Workflow};
use crate::terminal::printable;

/// The most characters of a value that a difference shows.
const MAX_SHOWN: usize = 200;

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
    /// Compares each drilled trigger and branch of the original with that of the repaired workflow.
    pub(crate) async fn between(
        client: &SuiteClient,
        before: &SeriesResult,
        after: &SeriesResult,
    ) -> Result<Self, N8nError> {
        let mut differences = Self::default();
        for old in &before.triggers {
            if let Some(new) = after
                .triggers
                .iter()
                .find(|new| new.subject.is_same_branch(&old.subject))
            {
                differences.add(client, old, new).await?;
                continue;
            }
            let errors = after
                .set
                .drills()
                .iter()
                .filter_map(|(subject, outcome)| Some((subject, outcome.error()?)));
            let mut errors = errors.chain(
                after
                    .failed_branches
                    .iter()
                    .map(|(subject, why)| (subject, why.as_str())),
            );
            let mut text = format!("{} no longer runs to its end.", old.subject.title());
            if let Some((_, why)) = errors.find(|(subject, _)| subject.is_same_branch(&old.subject)) {
                text += &format!(" {why}");
            }
            differences.fault_free.push(text);
        }
        Ok(differences)
    }

    /// Adds how one trigger differs after the repair.
    async fn add(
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

        if before.outcome.target.uses_database {
            // The original's sweeper first does the jobs that the last drill has left in review.
            two_events(client, &before.workflow, false).await?;
        }
        let old = two_events(client, &before.workflow, false).await?;
        let new = two_events(client, &after.workflow, false).await?;
        if let ([(status, one), (_, other)], [(new_status, body), _]) = (&old.responses[..], &new.responses[..])
            && before.workflow.reports_errors()
            && let Some(how) = response_difference((*status, [one, other]), (*new_status, body))
        {
            self.fault_free.push(format!("The webhook's response differs: {how}."));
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

/// Says how a response differs from what the original's two have in common.
fn response_difference(
    (status, [one, other]): (Option<u16>, [&Signature; 2]),
    (new_status, body): (Option<u16>, &Signature),
) -> Option<String> {
    let shown = |status: Option<u16>| status.map_or_else(|| "none".to_owned(), |status| status.to_string());
    if status != new_status {
        return Some(format!(
            "its status was {}, and is {}",
            shown(status),
            shown(new_status)
        ));
    }
    if let Some([field, was, is]) = one.common(other).first_miss(body).map(|texts| texts.map(excerpt)) {
        return Some(format!("body{field} was \"{was}\", and is \"{is}\""));
    }
    let (old, new) = (one.shape().len(), body.shape().len());
    (old != new).then(|| format!("it had {old} fields, and has {new}"))
}

/// Says which effects of one baseline the other lacks, and which it has besides.
fn compare(old: &[Expected], new: &[Expected], [old_run, new_run]: [&str; 2], when: &str) -> Vec<String> {
    let old: Vec<_> = old.iter().filter(|one| one.effect.matters()).collect();
    let new: Vec<_> = new
        .iter()
        .map(|one| &one.effect)
        .filter(|effect| effect.matters())
        .collect();
    let patterns: Vec<_> = old.iter().map(|one| one.pattern.without(KEY_FIELD)).collect();
    let may_pair = |own: usize, other: usize| {
        let (Expected { effect, target, .. }, other) = (old[own], new[other]);
        let has_same_sum = effect.change.category != Category::Money || effect.change.title == other.change.title;
        other.class == effect.class && target.matches_loosely(&other.target) && has_same_sum
    };
    let signatures: Vec<_> = new.iter().map(|effect| &effect.signature).collect();
    let partners = pair(&patterns.iter().collect::<Vec<_>>(), &signatures, may_pair);
    let difference = |((Expected { effect, .. }, pattern), partner): ((&Expected, &Signature), &Option<usize>)| {
        let name = CallName::of_effect(effect, old_run).title();
        let Some(other) = partner.map(|at| new[at]) else {
            return Some(format!("{name} is missing{when}."));
        };
        // An upsert has the same values at other places.
        let is_upsert = !other.request.is_like(&effect.request) && pattern.words().is_subset(&other.signature.words());
        let [field, was, is] = pattern
            .first_miss(&other.signature)
            .filter(|_| !is_upsert)?
            .map(excerpt);
        Some(format!(
            "{name} has other content{when}: {field} was \"{was}\", and is \"{is}\"."
        ))
    };
    let added = (0..new.len()).filter(|at| !partners.contains(&Some(*at)));
    let added = added.map(|at| format!("{} is new{when}.", CallName::of_effect(new[at], new_run).title()));
    old.iter()
        .copied()
        .zip(&patterns)
        .zip(&partners)
        .filter_map(difference)
        .chain(added)
        .collect()
}

fn excerpt(text: &str) -> String {
    printable(&text.chars().take(MAX_SHOWN).collect::<String>())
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

    use super::{Request, compare};
    use crate::drill::observed::Run;
    use crate::drill::verdict::Baseline;
    use crate::ledger::summary::{Action, Category, Change, Summary};

    /// Returns the baseline of a workflow that sends emails with these subjects.
    fn sending(subjects: &[&str]) -> Baseline {
        let email = |(id, subject): (u64, &&str)| {
            let field = Some(("subject".to_owned(), (*subject).to_owned()));
            let change = Change {
                kind: "email".to_owned(),
                action: Action::Created,
                category: Category::Message,
                fields: Some(field.filter(|_| !subject.is_empty()).into_iter().collect()),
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
    fn a_write_with_few_fields_does_not_take_the_partner_of_another() {
        let both = sending(&["", "Receipt"]).expected;
        assert_eq!(compare(&both, &both, ["310000001"; 2], ""), [""; 0]);
    }

    #[test]
    fn a_repair_that_drops_changes_or_adds_a_write_is_rejected() {
        let before = sending(&["Receipt", "Welcome"]);
        for (after, wanted) in [
            (&["Welcome", "Receipt"][..], None),
            (&["Receipt"], Some("is missing.")),
            (
                &["Receipt", "undefined"],
                Some("subject was \"Welcome\", and is \"undefined\"."),
            ),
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
