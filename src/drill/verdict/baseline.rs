//! What the workflow does when nothing fails, as two runs show it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::argument_choice::ArgumentChoice;
use super::data::DataBaseline;
use super::pattern_index::{PatternIndex, pair};
use super::signature::{Signature, TargetPattern, masked, without_run};
use super::state;
use super::state::{Effect, KEY_FIELD, request_signature};
use crate::drill::assumption::{Assumed, Assumption};
use crate::drill::observed::{CallOrigin, Note, Request, Run, TryReason};
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Transport};

/// The calls and effects that one event asks for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Baseline {
    /// The run from which they are taken.
    pub(crate) run: Run,
    /// That run with its recurring requests.
    pub(crate) whole_run: Run,
    pub(crate) calls: Vec<BaselineCall>,
    pub(crate) reads: Vec<BaselineRead>,
    pub(crate) expected: Vec<Expected>,
    /// What the next tick or the second sweep does without any fault, such as a daily report.
    pub(crate) recurring: Vec<Expected>,
    /// Whether its calls are made from samples, which can make two of them equal.
    pub(crate) has_samples: bool,
    /// For each request of the run, reads included, what stays the same from run to run.
    patterns: Vec<Signature>,
    request_index: PatternIndex,
    /// The index of the patterns in `expected`.
    effect_index: PatternIndex,
    /// The effects that only one of the two runs had, each with whether that was the first.
    pub(crate) unsteady: Vec<(Effect, bool)>,
    /// The work of earlier runs that these two runs lack. It may be another client's.
    pub(crate) only_at_first: Vec<Effect>,
    /// The records that an earlier run created once and for all, and that these runs use.
    pub(crate) set_up_by_first: Vec<Effect>,
    /// The run with one redelivery of its event, if it failed without a fault.
    pub(crate) redelivered: Option<Run>,
    /// Whether calls go on after the trigger has ended, as behind a queue.
    pub(crate) is_async: bool,
    /// Whether the user has named a sweeper, of which the drill sees only the calls.
    pub(crate) has_named_sweeper: bool,
    /// Whether a sweeper may put off a failed job until some later time.
    pub(crate) may_delay_retries: bool,
    /// Whether every call shows its run.
    pub(crate) is_marked: bool,
    pub(crate) assumptions: Vec<Assumption>,
    /// What it does to the application's own data, if that is watched.
    pub(crate) data: Option<DataBaseline>,
    /// The arguments that its model makes up, if the drill has chosen them.
    pub(crate) argument_choice: Option<ArgumentChoice>,
}

/// A request of the baseline that has an effect.
#[derive(Clone, Debug)]
pub(crate) struct BaselineCall {
    pub(crate) request: Arc<Request>,
    /// Its place among all requests of the run.
    pub(crate) position: usize,
    pub(crate) endpoint: TargetPattern,
    /// Its most important effect, as an index into `expected`.
    pub(crate) main: usize,
    /// The first of the calls that differ from it only in their values. Many such calls are drilled by sample.
    pub(crate) group: usize,
    /// Whether its key is made from the event, and so is the same on every try.
    pub(crate) has_stable_key: bool,
    pub(crate) origin: CallOrigin,
}

/// A request that only looks something up, in both runs.
#[derive(Clone, Debug)]
pub(crate) struct BaselineRead {
    pub(crate) request: Arc<Request>,
    /// Its place among all requests of the run.
    pub(crate) position: usize,
    /// Whether it shows its run.
    pub(crate) is_marked: bool,
    pub(crate) origin: CallOrigin,
}

/// An effect that the event asks for.
#[derive(Clone, Debug)]
pub(crate) struct Expected {
    pub(crate) effect: Effect,
    pub(crate) call: usize,
    pub(crate) pattern: Signature,
    pub(crate) target: TargetPattern,
    /// The same effect in the second run.
    pub(crate) twin: Effect,
}

/// The number of calls of one operation up to which those with different words count as different.
const FEW_CALLS: usize = 20;

impl Baseline {
    pub(crate) fn new(first: Run, second: &Run, assumptions: &[Assumption]) -> Self {
        if first.recurs_after.is_none() {
            return Self {
                whole_run: first.clone(),
                ..Self::of(first, second, assumptions)
            };
        }
        let part = |is_recurring| Self::of(first.part(is_recurring), &second.part(is_recurring), assumptions);
        Self {
            recurring: part(true).expected,
            whole_run: first.clone(),
            ..part(false)
        }
    }

    /// Returns a run without the requests that its next tick would have made without any fault, too.
    pub(crate) fn without_recurring<'r>(&self, run: &'r Run) -> Cow<'r, Run> {
        if self.recurring.is_empty() {
            return Cow::Borrowed(run);
        }
        let mut left: Vec<_> = self.recurring.iter().collect();
        let mut is_recurring = |effect: &Effect| {
            let score = |expected: &Expected| {
                let is_alike = expected.effect.class == effect.class && expected.target.matches(&effect.target);
                is_alike.then(|| expected.pattern.score(&effect.signature))
            };
            // One row in each tick: the first tick's row is a repeat, although the second's resembles it.
            let rival = self.expected.iter().filter_map(score).max();
            let fitting = left
                .iter()
                .enumerate()
                .filter_map(|(at, expected)| Some((score(expected)?, at)));
            let best = fitting
                .max()
                .filter(|(best, _)| rival.is_none_or(|rival| !rival.is_closer_than(*best)));
            best.map(|(_, at)| left.remove(at)).is_some()
        };
        let mut rest = run.clone();
        rest.requests.retain(|request| {
            let effects = state::effects(std::slice::from_ref(request), &run.id, &self.assumptions);
            !run.recurs(request) || effects.is_empty() || !effects.iter().all(&mut is_recurring)
        });
        Cow::Owned(rest)
    }

    fn of(first: Run, second: &Run, assumptions: &[Assumption]) -> Self {
        let runs = [&first, second];
        let signatures = runs.map(|run| {
            let signatures = run.requests.iter().map(|request| request_signature(request, &run.id));
            signatures.collect::<Vec<_>>()
        });
        let [own, others] = signatures.each_ref().map(|all| all.iter().collect::<Vec<_>>());
        let partners = pair(&own, &others, |own, other| {
            first.requests[own].is_like(&second.requests[other])
        });
        let patterns = own.iter().zip(&partners);
        let patterns =
            patterns.map(|(own, partner)| partner.map_or_else(|| (*own).clone(), |at| own.common(others[at])));
        let mut baseline = Self {
            patterns: patterns.collect(),
            reads: reads(&first, &partners),
            is_async: runs.iter().any(|run| run.has(Note::OutlivedTrigger)),
            is_marked: runs.into_iter().all(is_marked),
            assumptions: assumptions.to_vec(),
            ..Self::default()
        };
        let [effects, again] = runs.map(|run| state::effects(&run.requests, &run.id, assumptions));
        let [own, others] =
            [&effects, &again].map(|all| all.iter().map(|effect| &effect.signature).collect::<Vec<_>>());
        let twins = pair(&own, &others, |own, other| effects[own].class == again[other].class);
        for (effect, twin) in effects.iter().zip(&twins) {
            let other = twin.map_or(effect, |at| &again[at]);
            if twin.is_none() && effect.matters() {
                baseline.unsteady.push((effect.clone(), true));
            }
            let position = first
                .requests
                .iter()
                .position(|request| request.id == effect.request.id);
            baseline.add(effect, other, position.unwrap_or_default(), [&first.id, &second.id]);
        }
        let added = again
            .iter()
            .enumerate()
            .filter(|(at, effect)| !twins.contains(&Some(*at)) && effect.matters());
        baseline
            .unsteady
            .extend(added.map(|(_, effect)| (effect.clone(), false)));
        baseline.group_calls();
        baseline.request_index = PatternIndex::new(&baseline.patterns);
        baseline.effect_index = PatternIndex::new(baseline.expected.iter().map(|expected| &expected.pattern));
        Self { run: first, ..baseline }
    }

    fn add(&mut self, effect: &Effect, other: &Effect, position: usize, [run, other_run]: [&str; 2]) {
        let pattern = effect.signature.common(&other.signature);
        if self.calls.last().is_none_or(|call| call.position != position) {
            let endpoint = |effect: &Effect, run| without_run(&effect.request.summary.endpoint, run);
            self.calls.push(BaselineCall {
                request: Arc::clone(&effect.request),
                position,
                endpoint: TargetPattern::new(&endpoint(effect, run), &endpoint(other, other_run)),
                main: self.expected.len(),
                group: self.calls.len(),
                has_stable_key: pattern.exact(KEY_FIELD).is_some(),
                origin: CallOrigin::default(),
            });
        }
        let call = self.calls.len() - 1;
        let weight = |effect: &Effect| (effect.change.category, !effect.adds_up());
        if self
            .expected
            .get(self.calls[call].main)
            .is_some_and(|main| weight(effect) < weight(&main.effect))
        {
            self.calls[call].main = self.expected.len();
        }
        self.expected.push(Expected {
            effect: effect.clone(),
            call,
            pattern,
            target: TargetPattern::new(&effect.target, &other.target),
            twin: other.clone(),
        });
    }

    /// Groups calls that have the same words, or only the same fields if there are many with different words.
    fn group_calls(&mut self) {
        let shapes: Vec<_> = self
            .calls
            .iter()
            .map(|call| self.patterns[call.position].shape())
            .collect();
        let names = |call: usize| shapes[call].iter().map(|(name, _)| name).collect::<BTreeSet<_>>();
        let path = |call: &BaselineCall| {
            (call.request.summary.transport == Transport::Http).then(|| masked(&call.endpoint.wildcard()))
        };
        let mut kinds: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        for (at, call) in self.calls.iter().enumerate() {
            let operation = (&call.request.provider, &call.request.operation);
            let kind = (operation, call.has_stable_key, names(at), path(call));
            kinds.entry(kind).or_default().push(at);
        }
        let mut groups = vec![0; self.calls.len()];
        for alike in kinds.values() {
            let mut first_by_shape = BTreeMap::new();
            for &call in alike {
                first_by_shape.entry(&shapes[call]).or_insert(call);
            }
            for &call in alike {
                let is_sql = self.calls[call].request.summary.transport == Transport::Sql;
                groups[call] = match first_by_shape.len() > FEW_CALLS && !is_sql {
                    true => alike[0],
                    false => first_by_shape[&shapes[call]],
                };
            }
        }
        for (call, group) in self.calls.iter_mut().zip(groups) {
            call.group = group;
        }
    }

    /// Returns whether a run without a fault has been seen.
    pub(crate) fn is_known(&self) -> bool {
        !self.calls.is_empty() || self.data.is_some()
    }

    /// Declares the statements behind a relay repeatable whose tables are watched, so that the snapshots alone judge them.
    pub(crate) fn left_to_snapshots(&self, watches_all: bool) -> Vec<Assumption> {
        let effects = self.expected.iter().map(|expected| &expected.effect);
        let watched = effects.filter(|effect| {
            let table = effect.change.target.trim_start_matches("public.");
            let is_watched = self.data.as_ref().is_some_and(|data| data.watches_table(table));
            // The relay cannot see which tables a function writes to.
            effect.request.summary.transport == Transport::Sql
                && (is_watched || (watches_all && effect.change.action == Action::Unknown))
        });
        let patterns = watched.map(|effect| format!("SQL {}", effect.change.target));
        Vec::from_iter(patterns.map(|pattern| Assumption {
            kind: Assumed::Repeatable,
            pattern,
        }))
    }

    pub(crate) fn main_effect(&self, call: usize) -> &Effect {
        &self.expected[self.calls[call].main].effect
    }

    /// Iterates over the calls of a group.
    pub(crate) fn group(&self, group: usize) -> impl Iterator<Item = usize> + Clone {
        (0..self.calls.len()).filter(move |call| self.calls[*call].group == group)
    }

    /// Returns whether the sweeper makes a call even without a fault, as for a row of an outbox.
    pub(crate) fn is_swept(&self, call: usize) -> bool {
        self.run.reason_of(self.calls[call].request.id) == TryReason::Sweep
    }

    /// Returns whether a request of a run resembles this call more than any other of its operation.
    pub(crate) fn is_try_of(&self, call: usize, request: &Request, run: &str) -> bool {
        self.nearest(request, run).contains(&self.calls[call].position)
    }

    /// Returns whether repeating a call is harmless, whenever that happens.
    pub(crate) fn is_repeatable(&self, call: usize) -> bool {
        let is_harmless = |effect: &Effect| {
            !effect.adds_up() || !effect.matters() || (effect.enforces_key && self.calls[call].has_stable_key)
        };
        let mut own = self.expected.iter().filter(|expected| expected.call == call);
        own.all(|expected| is_harmless(&expected.effect))
    }

    /// Returns the positions of the baseline's requests that a request of a run resembles most.
    pub(crate) fn nearest(&self, request: &Request, run: &str) -> Vec<usize> {
        let signature = request_signature(request, run);
        let is_like = |at: &usize| self.run.requests[*at].is_like(request);
        let mut alike = self.request_index.perfect_fits(&signature);
        alike.retain(is_like);
        if alike.is_empty() {
            alike.extend((0..self.run.requests.len()).filter(is_like));
        }
        let scores = alike.into_iter().map(|at| (at, self.patterns[at].score(&signature)));
        let scores: Vec<_> = scores.collect();
        let best = scores.iter().map(|(_, score)| *score).max();
        scores
            .iter()
            .filter(|(_, score)| Some(*score) == best)
            .map(|(at, _)| *at)
            .collect()
    }

    /// Returns the positions of the expected effects whose pattern an effect fits perfectly.
    pub(super) fn perfect_fits(&self, effect: &Effect) -> Vec<usize> {
        self.effect_index.perfect_fits(&effect.signature)
    }

    /// Returns what stays the same in a call from run to run.
    pub(crate) fn pattern(&self, call: usize) -> &Signature {
        &self.patterns[self.calls[call].position]
    }

    /// Returns whether the baseline has a request with the same words.
    pub(crate) fn has(&self, request: &Request, run: &str) -> bool {
        let signature = request_signature(request, run);
        self.nearest(request, run)
            .first()
            .is_some_and(|at| self.patterns[*at].score(&signature).fits())
    }

    /// Returns whether a read is a worker's poll for jobs: it comes again and again, or goes on after the job.
    pub(crate) fn is_poll(&self, request: &Request) -> bool {
        let is_same = |own: &Arc<Request>| {
            own.is_read() && own.is_like(request) && own.summary.endpoint == request.summary.endpoint
        };
        let requests = &self.run.requests;
        self.is_async
            && (requests.iter().filter(|own| is_same(own)).count() > 2 || requests.last().is_some_and(is_same))
    }

    /// Returns whether it sends a message to the recipient of this one.
    pub(crate) fn also_writes_to(&self, message: &Effect) -> bool {
        let is_same =
            |expected: &Expected| expected.effect.class == message.class && expected.effect.target == message.target;
        self.expected.iter().any(is_same)
    }

    /// Returns how many requests before the one at a position cannot be told from it, and would be held at the same point.
    pub(crate) fn equal_before(&self, position: usize, is_after_commit: bool) -> usize {
        let request = &self.run.requests[position];
        let is_held = |at: &usize| match self.run.requests[*at].outcome {
            Some(Outcome::Accepted) => true,
            Some(Outcome::Replayed) => is_after_commit,
            _ => !is_after_commit,
        };
        let equal = self.nearest(request, &self.run.id).into_iter();
        equal.filter(|at| *at < position).filter(is_held).count()
    }
}

/// Returns the reads of a run that have a partner in the second run.
fn reads(run: &Run, partners: &[Option<usize>]) -> Vec<BaselineRead> {
    let marked = run.marked();
    let requests = run.requests.iter().enumerate();
    let reads = requests.filter(|(position, request)| request.is_read() && partners[*position].is_some());
    let read = |(position, request): (usize, &Arc<Request>)| BaselineRead {
        request: Arc::clone(request),
        position,
        is_marked: marked.contains(&request.id),
        origin: CallOrigin::default(),
    };
    reads.map(read).collect()
}

fn is_marked(run: &Run) -> bool {
    let marked = run.marked();
    let is_early = |request: &Request| !request.is_streamed || request.line.contains(&run.id);
    let mut writes = run.requests.iter().filter(|request| request.wrote());
    writes.all(|request| marked.contains(&request.id) && is_early(request))
}
