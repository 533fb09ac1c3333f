//! A whole checkout: the mock pays the session of a job's setup, and the drill sends all its events and the buyer's return.

use std::collections::BTreeSet;
use std::future::ready;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use http::Method;
use serde_json::{Value, json};
use tokio::sync::Barrier;

use super::return_page::{own_path, visit};
use super::triggered::{second_event, unrelated_event};
use super::{Job, Started, Target, TargetSummary, TargetTraits, UrlTarget};
use crate::client::SuiteClient;
use crate::deliver::DeliveryTarget;
use crate::drill::error::DrillError;
use crate::drill::observed::{EndKind, JobTrigger, Stage, TriggerEnd, TriggerKind, TryReason};
use crate::drill::spec::DrillSpec;
use crate::drill::wording::{counted, shortened};
use crate::faults::WildcardPattern;
use crate::ledger::secrets;
use crate::terminal::printable;

/// The stages as the mock names them, each with its story. A one-time payment has only the first.
const STAGES: [(&str, &str); 4] = [
    ("pay", "the buyer pays"),
    ("change", "the subscription changes"),
    ("renew", "the subscription renews"),
    ("cancel", "the subscription is cancelled"),
];

#[derive(Debug)]
pub(crate) struct CheckoutTarget {
    /// The handler of the events.
    handler: UrlTarget,
    /// Its address, which is also that of the application's pages.
    application: DeliveryTarget,
    client: SuiteClient,
    traits: TargetTraits,
    /// The types of events that are sent. Empty for all.
    event_types: Vec<WildcardPattern>,
    visits_return_page: bool,
    seen: Mutex<Seen>,
}

/// What the runs so far add to the report.
#[derive(Debug, Default)]
struct Seen {
    latest_event: Value,
    left_out_types: BTreeSet<String>,
    /// Why the return page is not visited.
    no_return: Option<String>,
    /// Where the return page sent the buyer of the first run.
    return_ends_at: Option<String>,
}

impl CheckoutTarget {
    pub(crate) fn new(handler: UrlTarget, application: DeliveryTarget, client: SuiteClient, spec: &DrillSpec) -> Self {
        let traits = TargetTraits {
            names_run: true,
            has_mock_events: true,
            event_name: "payment".to_owned(),
            ..handler.traits().clone()
        };
        let pattern = |name: &String| WildcardPattern::new(name.trim().to_owned());
        Self {
            handler,
            application,
            client,
            traits,
            event_types: spec.event_types.iter().map(pattern).collect(),
            visits_return_page: !spec.no_return_page,
            seen: Mutex::default(),
        }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn play_stage(&self, job: &Job, index: usize) -> Result<(Stage, Vec<JobTrigger>), DrillError> {
        let session = job.session.as_ref().ok_or_else(|| no_session(job))?;
        let (name, story) = STAGES[index];
        let fields = json!({"session": session, "stage": name, "run": job.id.parse::<u64>().ok()});
        let result = self.client.json(Method::POST, "/_stripe/checkout", Some(&fields)).await;
        let (_, result) = result.map_err(|error| {
            DrillError::Workflow(format!(
                "the drill could not {name} {session}, which --setup has printed: {error}\n\
                 Each setup must let the application create a new session, at the ackdrop and in the scope that the drill uses."
            ))
        })?;
        let mut triggers = self.events(index, result["events"].as_array().map_or(&[], Vec::as_slice));
        if index == 0 {
            triggers.extend(self.return_page(result["return_url"].as_str()));
        }
        let stage = Stage {
            story: story.to_owned(),
            is_last: result["next"].is_null() || index + 1 == STAGES.len(),
            clock: result["clock"].as_i64(),
        };
        Ok((stage, triggers))
    }

    fn events(&self, stage: usize, events: &[Value]) -> Vec<JobTrigger> {
        let (mut triggers, mut seen) = (Vec::new(), self.seen());
        for event in events {
            let kind = event["type"].as_str().unwrap_or_default();
            if self.event_types.is_empty() || self.event_types.iter().any(|pattern| pattern.matches(kind)) {
                triggers.push(JobTrigger::new(stage, TriggerKind::Event, kind, &format!("{event:#}")));
            } else {
                seen.left_out_types.insert(kind.to_owned());
            }
        }
        if let Some(last) = events.last() {
            seen.latest_event = last.clone();
        }
        triggers
    }

    fn return_page(&self, url: Option<&str>) -> Option<JobTrigger> {
        let why = match url.map(|url| (url, own_path(&self.application, "/", url))) {
            _ if !self.visits_return_page => "left out by --no-return-page".to_owned(),
            Some((_, Some(path))) => return Some(JobTrigger::new(0, TriggerKind::Return, &shown(&path), &path)),
            Some((url, None)) => format!(
                "{} is not on the origin of the drill's URL; if that page calls your server, add the call with --also",
                shown(url)
            ),
            None => return None,
        };
        self.seen().no_return.get_or_insert(why);
        None
    }

    async fn deliver(
        &self,
        job: Job,
        trigger: JobTrigger,
        reason: TryReason,
        barrier: Option<Arc<Barrier>>,
    ) -> TriggerEnd {
        let content = trigger.content.to_string();
        if trigger.kind == TriggerKind::Return {
            let (end, path) = visit(self.handler.sender(), &self.application, content, job.cookies, barrier).await;
            self.seen()
                .return_ends_at
                .get_or_insert_with(|| match path == *trigger.content {
                    true => String::new(),
                    false => format!("{} sent the buyer on to {}", trigger.name, shown(&path)),
                });
            return end;
        }
        let body = match reason {
            TryReason::SecondEvent => second_event(&self.client, &content).await,
            _ => Ok(content),
        };
        self.handler.deliver(&job, body, barrier).await
    }
}

impl Target for CheckoutTarget {
    fn traits(&self) -> &TargetTraits {
        &self.traits
    }

    fn start(&self, _: &Job, _: TryReason) -> Started<'_> {
        Started::without_processes(ready(TriggerEnd::new(
            EndKind::NotStarted,
            "a checkout has no single event",
        )))
    }

    fn begin_stage<'t>(
        &'t self,
        job: &'t Job,
        index: usize,
    ) -> BoxFuture<'t, Result<(Stage, Vec<JobTrigger>), DrillError>> {
        self.play_stage(job, index).boxed()
    }

    fn send(&self, job: &Job, trigger: &JobTrigger, reason: TryReason, barrier: Option<Arc<Barrier>>) -> Started<'_> {
        Started::without_processes(self.deliver(job.clone(), trigger.clone(), reason, barrier))
    }

    fn deliver_unrelated<'t>(&'t self, job: &'t Job) -> BoxFuture<'t, Option<[String; 2]>> {
        let event = unrelated_event(self.seen().latest_event.clone(), job);
        self.handler.deliver_as_unrelated(job, event).boxed()
    }

    fn summary(&self) -> TargetSummary {
        let (mut summary, seen) = (TargetSummary::default(), self.seen());
        let types = Vec::from_iter(seen.left_out_types.iter().cloned());
        if !types.is_empty() {
            let why = format!("{} left out by --event-types", counted(types.len(), "type"));
            summary.omitted.push((types.join(", "), why));
        }
        summary
            .omitted
            .extend(seen.no_return.clone().map(|why| ("the buyer's return".to_owned(), why)));
        let other_payments =
            "a second checkout by the same buyer, another price, a failed renewal, a refund or a dispute";
        summary.omitted.push((
            other_payments.to_owned(),
            "the drill has no scenario for these".to_owned(),
        ));
        if let Some(redirect) = seen.return_ends_at.as_ref().filter(|text| !text.is_empty()) {
            let text = format!("{redirect}. If that is a login, let --setup print the buyer's `Cookie:` line.");
            summary.remarks.push(("Return page", text));
        }
        summary
    }
}

/// Writes a URL or a path for the report, without its query.
fn shown(url: &str) -> String {
    shortened(
        &printable(&secrets::clean(url.split(['?', '#']).next().unwrap_or_default())),
        60,
    )
}

fn no_session(job: &Job) -> DrillError {
    let printed = match job.last_line.trim() {
        "" => "nothing".to_owned(),
        line => format!("`{}`", shortened(&secrets::clean(line), 200)),
    };
    DrillError::Workflow(format!(
        "--setup printed no Checkout Session, but {printed}.\n\
         Let it ask the application for one, as the Buy button does, and print its id (cs_test_…) or its URL."
    ))
}
