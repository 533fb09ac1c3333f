//! The result of a drill. Every output renders this, and so shows the same verdict.

mod call_names;
mod closing;
mod decision;
mod descriptions;
mod extended;
pub(crate) mod model;
mod names;
pub(crate) mod network;
mod omissions;
mod reruns;
mod tool_arguments;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use time::OffsetDateTime;
use time::macros::format_description;

pub(crate) use self::call_names::{MAX_SINGLE_CALLS, call_names, tell_apart};
pub(crate) use self::decision::{Exit, Gap};
pub(crate) use self::names::CallName;
pub(crate) use self::network::{DirectConnections, blocked_note};
use super::acceptance::AcceptedEntries;
use super::observed::{NodeAdvice, Note, Repeat, Request, Run, TryReason};
use super::options::DrillOptions;
use super::scenario::ScenarioName;
use super::target::{TargetSummary, TargetTraits};
use super::verdict::{Baseline, Doubt, Duplicate, Effect, ScenarioResult, Verdict, judge_baseline};
use crate::ledger::summary::Transport;

/// The result of a drill, also of one that is under way.
#[derive(Clone, Debug, Default)]
pub(crate) struct DrillOutcome {
    /// What people call one event, such as `order`.
    pub(crate) event: String,
    pub(crate) baseline: Arc<Baseline>,
    /// The names of the baseline's calls.
    pub(crate) names: Vec<CallName>,
    /// The results by call and scenario. The baseline has one only if something is wrong with it.
    pub(crate) results: Vec<ScenarioResult>,
    /// The results whose scenario was run again.
    pub(crate) superseded: Vec<ScenarioResult>,
    /// The extended scenarios whose fault found no call to meet. They count as not tried.
    pub(crate) unfired: Vec<ScenarioResult>,
    /// What providers did later for the baseline, once days have passed.
    pub(crate) later_in_baseline: Option<Vec<Arc<Request>>>,
    /// The runs without a fault that followed the scenarios, the latest last.
    pub(crate) closing_runs: Vec<ScenarioResult>,
    /// The scenarios that the drill announced at its start.
    pub(crate) planned: Vec<ScenarioName>,
    /// The scenarios that were planned and have not run.
    pub(crate) pending: Vec<ScenarioName>,
    /// The scenarios whose event did not get through, because of what an earlier one had left behind.
    pub(crate) blocked: Vec<ScenarioName>,
    /// What the workflow wrote in other scopes than the drill's.
    pub(crate) outside_scope: Vec<Effect>,
    /// What was left out, each with the reason and, where there is one, the remedy.
    pub(crate) omitted: Vec<(String, String)>,
    /// What the verdict takes for granted about a model that calls tools.
    pub(crate) model_assumptions: Vec<String>,
    /// A doubt about the drill as a whole.
    pub(crate) doubt: Option<Doubt>,
    /// Whether the user has left no scenario out.
    pub(crate) is_whole: bool,
    /// Whether a run side by side with others ended differently than alone.
    pub(crate) shares_state: bool,
    /// The scenarios whose first run seemed to have a duplicate, because a call of another run counted for it.
    pub(crate) miscounted: Vec<ScenarioName>,
    /// The addresses for which a TLS handshake failed only after the baseline.
    pub(crate) failed_handshakes: Vec<String>,
    pub(crate) fails_on_lost: bool,
    /// Whether the drill has started the application.
    pub(crate) has_app: bool,
    /// Whether the clock advanced before each try of a job but the first.
    pub(crate) has_delayed_retries: bool,
    /// How long the drill watched for late calls. None if nothing could call once the command's processes had ended.
    pub(crate) quiet: Option<Duration>,
    pub(crate) hold_limit: Duration,
    /// The arguments that name the server and the workflow, to repeat a scenario.
    pub(crate) arguments: String,
    /// The flags that choose the scenarios and how many run at once, to repeat the whole drill.
    pub(crate) selection: String,
    /// The number of calls that were left out because others made them.
    pub(crate) others: usize,
    pub(crate) direct: DirectConnections,
    pub(crate) date: String,
    pub(crate) target: TargetTraits,
    pub(crate) target_summary: TargetSummary,
    /// What the target's nodes say about the example of each finding.
    pub(crate) node_advice: BTreeMap<Repeat, NodeAdvice>,
    /// The scenarios that had a duplicate and do not count for the verdict.
    pub(crate) warnings: Vec<ScenarioResult>,
    /// The nodes that write and that no drill of their trigger has reached.
    pub(crate) unreached: Vec<String>,
    /// The command that repairs its duplicates, if there is one.
    pub(crate) fix_command: String,
    pub(crate) accepted: AcceptedEntries,
    /// Whether the drill went on after each duplicate, because the user may accept it.
    pub(crate) may_accept: bool,
    /// The accepted names that no drill of the command has found. Only the first drill of a set has them.
    pub(crate) unmatched: Vec<String>,
    /// What the names of its duplicates begin with.
    pub(crate) name_prefix: String,
}

impl DrillOutcome {
    pub(crate) fn new(
        options: &DrillOptions,
        baseline: Arc<Baseline>,
        pending: Vec<ScenarioName>,
        mut omitted: Vec<(String, String)>,
    ) -> Self {
        omitted.extend(model::omission(options, &baseline));
        omitted.extend(tool_arguments::omissions(options, &baseline));
        let why = "only the first event created it, and later events use it";
        let set_up = baseline.set_up_by_first.iter();
        omitted.extend(set_up.map(|effect| (CallName::of_effect(effect, "").phrase(), why.to_owned())));
        let mut names = call_names(&baseline);
        for (name, call) in names.iter_mut().zip(&baseline.calls) {
            *name = name.clone().without_samples(options.traits().sample_hosts);
            name.nodes.clone_from(&call.origin.nodes);
        }
        tell_apart(&baseline, &mut names);
        let retry = if options.traits().ticks {
            TryReason::NextTick
        } else {
            TryReason::AfterError
        };
        let named_baseline = options.spec.only.iter().find(|name| **name == ScenarioName::BASELINE);
        let mut outcome = Self {
            // With watched data, `{run}` names whose rows these are, and not what arrives.
            event: match options.traits().event_name.as_str() {
                name if options.spec.stripe_checkout => name,
                name if name != "event" && !options.spec.watches_data() => name,
                _ if options.has_several_triggers() => "job",
                _ => "event",
            }
            .to_owned(),
            direct: DirectConnections::of(options, baseline.is_async),
            model_assumptions: model::assumptions(options, &baseline),
            has_delayed_retries: !baseline.is_async && options.delay_before(retry).is_some(),
            arguments: tool_arguments::repeat_flag(&baseline) + &options.command_line(),
            baseline,
            names,
            planned: pending.iter().chain(named_baseline).copied().collect(),
            pending,
            omitted,
            is_whole: options.spec.only.is_empty() && options.spec.skip.is_empty(),
            fails_on_lost: options.spec.fail_on.is_some(),
            has_app: options.spec.app.is_some(),
            hold_limit: options.spec.hold_limit,
            selection: options.selection(),
            date: today(),
            target: options.traits().clone(),
            accepted: options.accepted.clone(),
            may_accept: options.may_accept,
            name_prefix: options.name_prefix.clone(),
            ..Self::default()
        };
        outcome.judge_again(|_| {});
        outcome
    }

    /// Makes the outcome of a drill that could not run, so that no earlier report stays in its place.
    pub(crate) fn of_error(options: &DrillOptions, text: &str) -> Self {
        Self {
            arguments: options.command_line(),
            direct: DirectConnections::of(options, false),
            ..Self::of_failure(text)
        }
    }

    /// Does the same for a workflow that did not get as far as having settings.
    pub(crate) fn of_failure(text: &str) -> Self {
        let mut outcome = Self {
            event: "event".to_owned(),
            doubt: Some(Doubt::Error(text.to_owned())),
            date: today(),
            ..Self::default()
        };
        outcome.judge_again(|_| {});
        outcome
    }

    /// Draws the conclusions that need all runs, and returns the doubt that the closing runs raise.
    pub(crate) fn conclude(&mut self) -> Option<Doubt> {
        self.restore_duplicates();
        self.judge_later_work();
        let doubt = self.judge_closing_runs();
        self.set_aside_unfired();
        doubt
    }

    /// Lists something as not tried.
    pub(crate) fn omit(&mut self, what: &str, why: &str) {
        self.omitted.push((what.to_owned(), why.to_owned()));
    }

    /// Returns why the drill could not run.
    pub(crate) fn error(&self) -> Option<&str> {
        match &self.doubt {
            Some(Doubt::Error(text)) => Some(text),
            _ => None,
        }
    }

    /// Makes the drill inconclusive, unless it has a duplicate or an earlier doubt.
    pub(crate) fn add_doubt(&mut self, doubt: Doubt) {
        self.doubt.get_or_insert(doubt);
        self.judge_again(|_| {});
    }

    /// Returns whether a sweeper wrote anything in any run, or tried to claim a job.
    pub(crate) fn has_swept(&self) -> bool {
        let has_swept = |run: &Run| {
            let mut writes = run.requests.iter().filter(|request| request.wrote());
            writes.any(|request| run.reason_of(request.id) == TryReason::Sweep)
        };
        self.target_summary.has_sweeper_claimed
            || has_swept(&self.baseline.run)
            || self.results.iter().any(|result| has_swept(&result.run))
    }

    /// Adds a result, in place of an earlier one of its scenario.
    pub(crate) fn add(&mut self, result: ScenarioResult) {
        self.pending.retain(|name| *name != result.name);
        let earlier = self.results.extract_if(.., |known| known.name == result.name);
        self.superseded.extend(earlier);
        self.results.push(result);
        let place = |name: ScenarioName| {
            (
                name != ScenarioName::BASELINE,
                name.is_extended(),
                name.call.unwrap_or(usize::MAX),
                name.read.unwrap_or(usize::MAX),
                name.scenario.rank(),
                name.last().rank(),
            )
        };
        self.results.sort_by_key(|result| place(result.name));
    }

    /// Judges all runs again, after `update` has brought each up to date.
    pub(crate) fn judge_again(&mut self, update: impl Fn(&mut Run)) {
        self.results.retain(|result| result.name != ScenarioName::BASELINE);
        let (mut is_sweeper_prompt, baseline) = (false, Arc::clone(&self.baseline));
        for result in self.all_runs_mut() {
            update(&mut result.run);
            is_sweeper_prompt |= result.run.has_swept_after_failure();
        }
        for result in self.all_runs_mut() {
            result
                .run
                .notes
                .extend(is_sweeper_prompt.then_some(Note::PromptSweeper));
            result.judge_again(&baseline);
        }
        let runs: Vec<_> = self.results.iter().map(|result| &result.run).collect();
        let mut result = match baseline.redelivered.clone() {
            Some(run) => ScenarioResult::new(&baseline, ScenarioName::BASELINE, run),
            None => ScenarioResult::judged(
                ScenarioName::BASELINE,
                judge_baseline(&baseline, &runs),
                baseline.run.clone(),
            ),
        };
        let has_duplicate = |closing: &&ScenarioResult| {
            let mut duplicates = closing.judgement.duplicates.iter();
            duplicates.any(|duplicate| duplicate.call.is_some() && closing.owns(duplicate))
        };
        if result.verdict() != Verdict::Duplicate
            && let Some(closing) = self.closing_runs.iter().find(has_duplicate)
        {
            result = closing.clone();
            result.is_unsteady = true;
        }
        result.is_confirmed = true;
        result.judgement.doubt = self.doubt.clone().or(result.judgement.doubt.take());
        if result.verdict() != Verdict::Safe {
            self.add(result);
        }
    }

    fn all_runs_mut(&mut self) -> impl Iterator<Item = &mut ScenarioResult> {
        let earlier = self.superseded.iter_mut().chain(&mut self.closing_runs);
        self.results.iter_mut().chain(earlier)
    }

    /// Lets a further run without a fault show what varies in the data, and returns whether it could.
    pub(crate) fn add_plain_run(&mut self, run: &Run) -> bool {
        let is_sound = run.failure.is_none() && run.final_error().is_none();
        let is_usable = (self.baseline.data.as_ref()).is_some_and(|data| is_sound && !data.is_missed_by(run));
        if is_usable {
            Arc::make_mut(&mut self.baseline)
                .data
                .iter_mut()
                .for_each(|data| data.add_plain_run(run));
            self.judge_again(|_| {});
        }
        is_usable
    }

    /// Takes a result as confirmed, without a further run.
    pub(crate) fn confirm(&mut self, name: ScenarioName) {
        let results = self.results.iter_mut().filter(|result| result.name == name);
        results.for_each(|result| result.is_confirmed = true);
    }

    /// Returns whether the drill came as far as a baseline.
    pub(crate) fn has_run(&self) -> bool {
        !self.names.is_empty() || self.baseline.data.is_some()
    }

    /// Sets the results aside, so that all scenarios are pending.
    pub(crate) fn begin_again(&mut self) {
        for result in self
            .results
            .extract_if(.., |result| result.name != ScenarioName::BASELINE)
        {
            self.pending.push(result.name);
            self.superseded.push(result);
        }
    }

    /// Iterates over the nodes that make its calls.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = String> {
        self.names
            .iter()
            .flat_map(|call| &call.nodes)
            .map(|node| node.name.clone())
    }

    pub(crate) fn result(&self, name: ScenarioName) -> Option<&ScenarioResult> {
        self.results.iter().find(|result| result.name == name)
    }

    /// Iterates over the duplicates of all results.
    pub(crate) fn duplicates(&self) -> impl Iterator<Item = &Duplicate> {
        self.results.iter().flat_map(|result| &result.judgement.duplicates)
    }

    /// Returns whether the drill saw the writes to a database, in snapshots or behind a relay.
    pub(crate) fn has_watched_database(&self) -> bool {
        let runs = self
            .results
            .iter()
            .map(|result| &result.run)
            .chain([&self.baseline.run]);
        let mut requests = runs.flat_map(|run| &run.requests);
        self.baseline.data.is_some() || requests.any(|request| request.summary.transport == Transport::Sql)
    }

    /// Returns what a key or a claim should be made from. That is never the event, because one payment has several.
    pub(crate) fn job_name(&self) -> &str {
        match self.event.as_str() {
            "event" | "request" => "order or payment",
            name => name,
        }
    }

    /// Returns the number of calls, of scenarios that have run, and of those that have not.
    pub(crate) fn progress(&self) -> (usize, usize, usize) {
        let done = self
            .results
            .iter()
            .filter(|result| result.name != ScenarioName::BASELINE);
        (self.names.len(), done.count(), self.pending.len())
    }

    /// Iterates over the scenarios whose fault happened as they say. The baseline is one only if the user has asked for it.
    pub(crate) fn tried_scenarios(&self) -> impl Iterator<Item = ScenarioName> {
        let results = self.results.iter();
        let tried = results.filter(|result| result.run.has_fired() && result.untried().is_none());
        let with_fault = tried
            .map(|result| result.name)
            .filter(|name| *name != ScenarioName::BASELINE);
        let named_baseline = self.planned.iter().find(|name| **name == ScenarioName::BASELINE);
        with_fault.chain(named_baseline.copied())
    }

    pub(crate) fn tried(&self) -> usize {
        self.tried_scenarios().count()
    }

    /// Returns whether advice may name the settings of n8n: the calls say that they come from it, or the drill runs it.
    pub(crate) fn is_n8n(&self) -> bool {
        self.target.runtime.is_some() || self.baseline.run.requests.iter().any(|request| request.from_n8n)
    }
}

pub(crate) fn today() -> String {
    let date = format_description!("[day padding:none] [month repr:long] [year]");
    OffsetDateTime::now_utc().format(date).unwrap_or_default()
}
