//! What was observed in one run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::data::WatchedData;
use super::fault_log::{FaultLog, FaultState};
use super::request::Request;
use super::trigger_end::{EndKind, TriggerEnd};
use super::triggers::{JobTrigger, Stage, TriggerKind, WebhookDelivery};
use crate::drill::scenario::History;
use crate::ledger::Fate;
use crate::ledger::summary::Transport;

/// A history that was played, with all that the workflow did in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize), serde(default))]
pub(crate) struct Run {
    #[cfg_attr(test, serde(skip))]
    pub(crate) history: History,
    /// The number that stood in place of `{run}` for its first job.
    pub(crate) id: String,
    /// The numbers of its further jobs.
    pub(crate) more_ids: Vec<String>,
    pub(crate) requests: Vec<Arc<Request>>,
    /// The reads that came meanwhile, and may belong to this run or to another.
    pub(crate) unowned_reads: Vec<Arc<Request>>,
    /// What providers later did by themselves with the things that it created.
    pub(crate) later: Vec<Arc<Request>>,
    /// The responses to the reads of a baseline, by request.
    pub(crate) responses: BTreeMap<u64, String>,
    /// Each start of the workflow, or of its sweeper.
    pub(crate) tries: Vec<Try>,
    /// The stages that have begun, if its job has several triggers.
    pub(crate) stages: Vec<Stage>,
    /// The triggers of those stages, and the webhooks that were sent again.
    pub(crate) triggers: Vec<JobTrigger>,
    /// What the mocks have sent by themselves about its job.
    pub(crate) webhooks: Vec<WebhookDelivery>,
    pub(crate) data: WatchedData,
    /// Each fault of its history.
    pub(crate) faults: Vec<FaultLog>,
    /// The last request before the worker or the command was killed.
    pub(crate) killed_after: Option<u64>,
    /// The last request before the next tick or the second sweep of a hosted target. What follows is partly meant to repeat.
    pub(crate) recurs_after: Option<u64>,
    /// The last request before the first try ended.
    pub(crate) ended_after: u64,
    pub(crate) notes: BTreeSet<Note>,
    pub(crate) company: Company,
    /// The requests that carry the number of another run, too.
    pub(crate) shared_requests: Vec<u64>,
    /// The ids of the drill's own rules that fired on its requests.
    pub(crate) own_rules: Vec<String>,
    pub(crate) failure: Option<RunFailure>,
    /// How long the first try took.
    pub(crate) took: Duration,
    /// How long the slowest try took.
    #[cfg_attr(test, serde(skip))]
    pub(crate) longest_try: Duration,
    #[cfg_attr(test, serde(skip))]
    pub(crate) began: Option<Instant>,
    #[cfg_attr(test, serde(skip))]
    pub(crate) ended: Option<Instant>,
}

/// Something that was seen in a run, besides its requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum Note {
    /// The sweeper of a hosted target asked for a person.
    SweeperAlerted,
    /// A sub-workflow failed while no caller waited for it.
    DetachedFailure,
    /// The sweeper took up a failed job at once in some run of the drill. So it leaves other jobs alone on purpose.
    PromptSweeper,
    /// Calls came, or were still open, after the first try and its processes had ended.
    OutlivedTrigger,
    /// The command's processes were still running at the end.
    LeftProcesses,
}

/// Whether other runs were under way at the same time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum Company {
    #[default]
    Alone,
    Parallel,
    /// They were, and a call came that may belong to this run or to another.
    Ambiguous,
}

/// One start of the workflow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize), serde(default))]
pub(crate) struct Try {
    pub(crate) reason: TryReason,
    pub(crate) job: usize,
    pub(crate) stage: usize,
    /// The index of its trigger, if the job has several.
    pub(crate) trigger: Option<usize>,
    /// Whether it began at the same moment as the try before.
    pub(crate) is_simultaneous: bool,
    /// How far the clock of the mocks advanced before it.
    pub(crate) delay: Option<Duration>,
    /// The last request before it.
    pub(crate) after: u64,
    pub(crate) end: Option<TriggerEnd>,
    /// The last request before its end.
    pub(crate) ended_after: Option<u64>,
    #[cfg_attr(test, serde(skip))]
    pub(crate) began: Option<Instant>,
}

impl Try {
    pub(crate) fn error(&self) -> Option<&TriggerEnd> {
        self.end.as_ref().filter(|end| end.kind != EndKind::Success)
    }

    pub(crate) fn is_running_at(&self, request: u64) -> bool {
        self.after < request && self.ended_after.is_none_or(|last| request <= last)
    }
}

/// Why the workflow was started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum TryReason {
    /// The event arrived. In a concurrent scenario it does so twice.
    #[default]
    First,
    WhileHeld,
    AfterError,
    AfterSuccess,
    Sweep,
    NextTick,
    /// A person pressed Retry on a failed execution.
    ManualRetry,
    /// The same news came in an event with a new id.
    SecondEvent,
}

/// What kept a run from its end.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub(crate) enum RunFailure {
    /// It was still busy after this time.
    Timeout(Duration),
    /// The worker could not be killed, or did not come back.
    Worker(String),
}

impl Run {
    /// Gives it a history, and a log for each of its faults that has none yet.
    pub(crate) fn with_history(mut self, history: History) -> Self {
        let mut logs = std::mem::take(&mut self.faults).into_iter();
        for fault in history.faults() {
            self.faults.push(
                logs.next()
                    .map_or(FaultLog::new(fault), |log| FaultLog { fault, ..log }),
            );
        }
        Self { history, ..self }
    }

    pub(crate) fn has(&self, note: Note) -> bool {
        self.notes.contains(&note)
    }

    pub(crate) fn was_parallel(&self) -> bool {
        self.company != Company::Alone
    }

    /// Iterates over the numbers of its jobs.
    pub(crate) fn ids(&self) -> impl Iterator<Item = &str> {
        [&self.id].into_iter().chain(&self.more_ids).map(String::as_str)
    }

    pub(crate) fn job_id(&self, job: usize) -> &str {
        self.ids().nth(job).unwrap_or(&self.id)
    }

    /// Returns the job that a request names, or else the one that was started last before it.
    pub(crate) fn job_of(&self, request: &Request) -> usize {
        let named = (0..=self.more_ids.len()).rfind(|job| request.mentions(self.job_id(*job)));
        named.unwrap_or_else(|| self.job_started_before(request))
    }

    pub(crate) fn job_started_before(&self, request: &Request) -> usize {
        let latest = self.tries.iter().rfind(|one| one.after < request.id);
        latest.map_or(0, |one| one.job)
    }

    /// Returns how the first try ended.
    pub(crate) fn first_end(&self) -> Option<&TriggerEnd> {
        self.tries.first()?.end.as_ref()
    }

    /// Returns the error that the sender of the event saw last, if it saw one.
    pub(crate) fn final_error(&self) -> Option<&TriggerEnd> {
        self.final_error_of(0)
    }

    /// Does the same for any of its jobs.
    pub(crate) fn final_error_of(&self, job: usize) -> Option<&TriggerEnd> {
        // A mock's webhook is not the drill's event, and its endpoint may be none of the workflow's.
        let own = (0..self.triggers.len()).filter(|index| self.triggers[*index].kind != TriggerKind::Webhook);
        [None]
            .into_iter()
            .chain(own.map(Some))
            .find_map(|trigger| self.final_error_at(job, trigger))
    }

    /// Does the same for one trigger of a job.
    pub(crate) fn final_error_at(&self, job: usize, trigger: Option<usize>) -> Option<&TriggerEnd> {
        let tries = || self.tries.iter().filter(|one| (one.job, one.trigger) == (job, trigger));
        let is_redelivery = |one: &&Try| matches!(one.reason, TryReason::AfterError | TryReason::AfterSuccess);
        match tries().rfind(is_redelivery) {
            Some(last) => last.error(),
            None => tries()
                .filter(|one| one.reason == TryReason::First)
                .find_map(Try::error),
        }
    }

    /// Returns the number of the job that a request is about.
    pub(crate) fn event_of(&self, request: &Request) -> &str {
        self.job_id(self.job_of(request))
    }

    /// Returns whether the client gave up on a call that the scenario did not delay, as it does when the machine is too busy.
    pub(crate) fn has_unplanned_timeout(&self) -> bool {
        self.requests.iter().any(|request| {
            let mut fired = self.faults.iter().filter(|log| log.state != FaultState::NotFired);
            let is_planned = fired.any(|log| log.touched.contains(&request.id));
            request.fate == Some(Fate::Lost) && request.summary.transport != Transport::Sql && !is_planned
        })
    }

    pub(crate) fn may_cause_later_work(&self) -> bool {
        let mut writes = self.requests.iter().filter(|request| request.wrote());
        writes.any(|request| request.summary.has_later_work)
    }

    pub(crate) fn has_try(&self, reason: TryReason) -> bool {
        self.tries.iter().any(|one| one.reason == reason)
    }

    /// Returns why the try was started that sent a request.
    pub(crate) fn reason_of(&self, request: u64) -> TryReason {
        let started = || self.tries.iter().filter(|one| one.after < request);
        let running = || started().filter(|one| one.is_running_at(request));
        // Once the client of a held call has given up, a repeat may be its own retry. So the redelivery is not blamed without evidence.
        let has_given_up = !self.failed().is_empty() && request > self.failed_after();
        let is_likely = |one: &&Try| one.reason != TryReason::WhileHeld || !has_given_up;
        let sender = running().rfind(is_likely).or(running().next_back());
        let sender = sender.or(started().rfind(is_likely));
        sender.map_or(TryReason::First, |one| one.reason)
    }

    /// Returns whether a request carries the number of this run and of no other, so that it cannot belong to another event.
    pub(crate) fn owns(&self, request: &Request) -> bool {
        request.mentions(self.event_of(request)) && !self.shared_requests.contains(&request.id)
    }

    /// Returns whether the sweeper wrote, or tried to, after a call of this run had failed. That may be the sweep of another run.
    pub(crate) fn has_swept_after_failure(&self) -> bool {
        let is_during_delivery = |request: u64| {
            let mut deliveries = self.tries.iter().filter(|one| one.reason != TryReason::Sweep);
            deliveries.any(|one| one.is_running_at(request))
        };
        let mut later = self.requests.iter().filter(|request| request.id > self.failed_after());
        !self.failed().is_empty() && later.any(|request| request.is_work() && !is_during_delivery(request.id))
    }

    /// Returns whether the try ended with an error during which a request arrived.
    pub(crate) fn has_failed_at(&self, request: u64) -> bool {
        let end = self
            .tries
            .iter()
            .rfind(|one| one.after < request)
            .and_then(|one| one.end.as_ref());
        end.is_some_and(|end| end.kind != EndKind::Success)
    }

    /// Returns how often the job had been started when a request arrived, as far as the drill can see.
    pub(crate) fn try_number(&self, request: u64) -> usize {
        let starts = self.tries.iter().map(|one| one.after).chain(self.killed_after);
        starts.filter(|after| *after < request).count()
    }

    /// Returns the run with only its recurring requests, or with only the others.
    pub(crate) fn part(&self, is_recurring: bool) -> Self {
        let mut part = self.clone();
        part.requests.retain(|request| self.recurs(request) == is_recurring);
        part
    }

    pub(crate) fn recurs(&self, request: &Request) -> bool {
        self.recurs_after.is_some_and(|last| request.id > last)
    }

    /// Returns the number of requests that created or changed something.
    pub(crate) fn writes(&self) -> usize {
        self.requests.iter().filter(|request| request.wrote()).count()
    }

    /// Returns the requests that show their run: by its number, or by the id of something that such a request created.
    pub(crate) fn marked(&self) -> Vec<u64> {
        self.marked_by(&self.ids().collect::<Vec<_>>())
    }

    /// Returns the requests that show one of these events in that way.
    pub(crate) fn marked_by(&self, events: &[&str]) -> Vec<u64> {
        let mut marks = events.to_vec();
        let mut marked = Vec::new();
        for request in &self.requests {
            if marks.iter().any(|mark| request.mentions(mark)) {
                marked.push(request.id);
                marks.extend(created_ids(request));
            }
        }
        marked
    }
}

/// Iterates over the ids of what a request created, if they are too long to occur by chance.
pub(crate) fn created_ids(request: &Request) -> impl Iterator<Item = &str> {
    let created = request.summary.changes.iter().filter(|change| {
        let is_word = change.id.chars().all(is_id_character);
        change.action == crate::ledger::summary::Action::Created && change.id.len() >= 12 && is_word
    });
    created.map(|change| change.id.as_str())
}

pub(crate) fn is_id_character(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_' || c == '-'
}
