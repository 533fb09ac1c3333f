//! Whether different events all get through: a repair that takes all events for one has no duplicate either.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use super::Differences;
use super::fault_free::excerpt;
use super::journal::{SUMMARIES, next_run, requests_since};
use crate::client::SuiteClient;
use crate::drill::outcome::CallName;
use crate::drill::verdict::{Signature, state};
use crate::n8n::N8nError;
use crate::n8n::drill::{DrilledTrigger, EventPair, Response, Workflow};

/// What two different events did.
struct TwoEvents {
    /// How many effects of each class they had, with the name of the first.
    counts: BTreeMap<String, (String, usize)>,
    responses: Vec<(Option<u16>, Signature)>,
    /// How long the faster one took.
    took: Duration,
}

impl Differences {
    /// Adds how the responses to two events differ after the repair, and which of their effects are missing. Returns how long
    /// the faster event took in each workflow.
    pub(super) async fn add_two_events(
        &mut self,
        client: &SuiteClient,
        before: &DrilledTrigger,
        after: &DrilledTrigger,
    ) -> Result<[Duration; 2], N8nError> {
        if before.outcome.target.uses_database {
            // The original's sweeper first does the jobs that the last drill has left in review.
            run(client, &before.workflow, EventPair::OneAfterTheOther).await?;
        }
        let old = run(client, &before.workflow, EventPair::OneAfterTheOther).await?;
        let new = run(client, &after.workflow, EventPair::OneAfterTheOther).await?;
        if let ([(status, one), (_, other)], [(new_status, body), _]) = (&old.responses[..], &new.responses[..])
            && before.workflow.reports_errors()
            && let Some(how) = response_difference((*status, [one, other]), (*new_status, body))
        {
            self.fault_free.push(format!("The webhook's response differs: {how}."));
        }
        self.two_events.extend(old.missing_in(&new, "one after the other"));
        let times = [old.took, new.took];
        let at_once = Some((EventPair::AtOnce, "at once")).filter(|_| before.workflow.can_come_twice());
        for (pair, how) in at_once
            .into_iter()
            .chain([(EventPair::WithLongIds, "with UUIDs as ids")])
        {
            let new = run(client, &after.workflow, pair).await?;
            // The original may lose work there, too.
            if old.missing_in(&new, how).next().is_some() {
                let old = run(client, &before.workflow, pair).await?;
                self.two_events.extend(old.missing_in(&new, how));
            }
        }
        Ok(times)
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

async fn run(client: &SuiteClient, workflow: &Workflow, how: EventPair) -> Result<TwoEvents, N8nError> {
    let runs = [next_run(client).await?, next_run(client).await?];
    let _summaries = client.stream(SUMMARIES).await?;
    let responses = workflow.run_two(&runs, how).await?;
    let requests = requests_since(client, 0).await?;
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
    let response = |(Response { status, body, .. }, run): (&Response, &String)| {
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
        took: responses.iter().map(|one| one.took).min().unwrap_or_default(),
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
