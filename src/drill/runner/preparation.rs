//! The runs without faults, and the reasons why a workflow cannot be drilled.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use http::Method;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::argument_trials::run_without_fault;
use super::executor::{SHORT_QUIET, execute};
use super::session::{Pace, Session};
use super::{no_write, trigger_checks};
use crate::client::ClientError;
use crate::drill::assumption::{Assumed, Assumption};
use crate::drill::error::DrillError;
use crate::drill::observed::{EndKind, Note, Request, Run, RunFailure};
use crate::drill::options::DrillOptions;
use crate::drill::outcome::model;
use crate::drill::scenario::ScenarioName;
use crate::drill::verdict::data::{DataBaseline, has_changed_data};
use crate::drill::verdict::state::request_shape;
use crate::drill::verdict::{Baseline, Doubt, Neighbours, disturbance, reused_key, unmodelled};
use crate::drill::wording::counted;
use crate::duration;
use crate::ledger::summary::{Action, Category};

/// How long a call is held to see whether the trigger ends without it.
const ASYNC_CHECK: Duration = Duration::from_secs(1);

/// How long an application may take to log an event after its response.
const LOG_TIME: Duration = Duration::from_millis(200);
/// The number of runs without a fault on which the data must agree.
pub(super) const PLAIN_RUNS: usize = 3;

/// Runs the workflow until two runs agree, at most four times. Also returns a doubt that the runs raise.
pub(crate) async fn baseline(
    session: &Session<'_>,
    pace: Pace,
    tell: &(dyn Fn(String) + Sync),
) -> Result<(Baseline, Option<Doubt>), DrillError> {
    let options = session.options;
    session.recorder.lock().neighbours = None;
    let stepwise = |trigger_pause| Pace { trigger_pause, ..pace };
    let mut first = fault_free(session, &Baseline::default(), stepwise(SHORT_QUIET)).await?;
    let mut provisional = Baseline::new(first.clone(), &first, &options.spec.assume);
    provisional.data = first_data(session, &first, pace).await?;
    if first.has_several_triggers() {
        let triggers = counted(first.triggers.len(), "trigger");
        tell(format!(
            "One job has {triggers}. A few more runs show what each of them does…"
        ));
    }
    let has_only_data = provisional.calls.is_empty() && provisional.data.is_some();
    if provisional.calls.is_empty() && !has_changed_data(&first) {
        return Err(explained(
            DrillError::Workflow(no_write::explain(options, &first).await?),
            &first,
        ));
    }
    let (assumptions, mut data) = (assumptions(options, &provisional), provisional.data.clone());
    if first.has_several_triggers() && (provisional.is_async || data.as_ref().is_some_and(|data| data.is_late)) {
        // Work that follows a response can be told from the next trigger's only after the whole quiet time.
        let quiet = duration::text(pace.quiet);
        tell(format!(
            "It goes on working after its response, so one run waits {quiet} (--quiet) after each trigger. If its work takes less, a lower --quiet makes the whole drill faster."
        ));
        first = fault_free(session, &provisional, stepwise(pace.quiet)).await?;
        data.iter_mut().for_each(|data| data.add_plain_run(&first));
    }
    let (mut retries, mut only_at_first) = (0..2, Vec::new());
    let (mut baseline, doubt) = loop {
        let begun = Instant::now();
        let mut second = fault_free(session, &provisional, stepwise(SHORT_QUIET)).await?;
        data.iter_mut().for_each(|data| data.add_plain_run(&second));
        session.recorder.lock().fill(&mut first);
        let neighbours = match options.is_private {
            true => Neighbours::default(),
            false => remove_neighbours(session, [&mut first, &mut second], begun.elapsed()).await?,
        };
        let doubt = disturbance(&first).or_else(|| disturbance(&second));
        #[cfg(test)]
        crate::drill::tests::recording::note_baseline(&first, &second);
        let baseline = Baseline::new(first, &second, &assumptions);
        let is_last = (baseline.unsteady.is_empty() && doubt.is_none()) || retries.next().is_none();
        // Only a record may be made once and for all, as a product is.
        let mut first_only = baseline.unsteady.iter().filter(|(_, in_first)| *in_first);
        let is_known = first_only.any(|(effect, _)| {
            let is_own = options.is_private || effect.request.mentions(&baseline.run.id);
            !options.traits().names_run || (is_own && effect.change.category < Category::Record)
        });
        if (second.writes() == 0 && !(has_only_data && has_changed_data(&second)))
            || (is_known && doubt.is_none() && retries.start == 1 && !is_flaky(session, &baseline, pace).await?)
        {
            return Err(explained(DrillError::KnownEvent(knows_its_event(options)), &second));
        }
        if is_last {
            session.recorder.lock().neighbours = Some(neighbours);
            break (baseline, doubt);
        }
        let dropped = baseline.unsteady.into_iter().filter(|(_, in_first)| *in_first);
        let dropped = dropped.filter(|(effect, _)| effect.adds_up() && !effect.is_removed);
        only_at_first.extend(dropped.map(|(effect, _)| effect));
        first = second;
    };
    if baseline.calls.is_empty() && !has_only_data {
        return Err(DrillError::KnownEvent(knows_its_event(options)));
    }
    while let Some(data) = data.as_mut().filter(|data| data.plain_runs() < PLAIN_RUNS) {
        // The earlier runs have shown whether anything comes late.
        let pace = Pace {
            is_patient: false,
            ..pace
        };
        data.add_plain_run(&fault_free(session, &provisional, pace).await?);
    }
    baseline.data = data;
    baseline.note_first_event(only_at_first);
    session.argument_trials().complete(&mut baseline);
    model::check_baseline(options, &baseline).map_err(|error| explained(error, &baseline.run))?;
    complete_baseline(options, &mut baseline);
    trigger_checks::compare_triggers(session, &mut baseline, pace).await?;
    let may_hide_queue = !(options.is_self_contained() || options.traits().is_hosted() || baseline.calls.is_empty());
    if !baseline.is_async && may_hide_queue {
        baseline.is_async = ends_early(session, &baseline, pace).await?;
    }
    Ok((baseline, doubt.map(Doubt::Disturbed)))
}

/// Begins the baseline of the application's data. An event that no job is about shows which tables are logs.
async fn first_data(session: &Session<'_>, first: &Run, pace: Pace) -> Result<Option<DataBaseline>, DrillError> {
    let (options, job) = (session.options, session.job(&first.id));
    let Some(watcher) = &session.watcher else {
        return Ok(None);
    };
    let mut watcher = watcher.lock().await;
    let (tables, named) = watcher.tables();
    let mut data = DataBaseline::new(first, pace.quiet, tables, named, &options.spec.assume);
    data.has_setup = options.spec.setup.is_some();
    let changes = options.traits().runtime.iter().flat_map(|runtime| &runtime.changes);
    data.replaced_guard = changes
        .filter(|change| change.may_be_guard)
        .map(|change| change.text.clone())
        .next();
    session.recorder.set_aside(None).await?;
    if let Some(marks) = options.target.deliver_unrelated(&job).await {
        let wait = if data.is_late {
            pace.quiet
        } else {
            pace.quiet.min(LOG_TIME)
        };
        options.stop.run_until_cancelled(sleep(wait)).await;
        data.note_unrelated_event(watcher.read(options, &job, true).await?, &marks, first);
    }
    session.recorder.count_again().await?;
    Ok(Some(data))
}

/// Adds to a baseline what the settings and the target say about it.
pub(crate) fn complete_baseline(options: &DrillOptions, baseline: &mut Baseline) {
    let target = options.traits();
    baseline.is_marked &= model::prompts_show_run(&baseline.run);
    baseline.has_named_sweeper = options.sweep.is_some();
    baseline.may_delay_retries = baseline.has_named_sweeper || (target.is_hosted() && target.may_read_clock);
    baseline.has_samples = target.has_samples;
    for call in &mut baseline.calls {
        call.origin = options.target.origin(&call.request);
    }
    for read in &mut baseline.reads {
        read.origin = options.target.origin(&read.request);
    }
}

/// Removes the calls of others from two runs, of which the second took `length`. If a call may be a steady neighbour's, two pauses show it.
async fn remove_neighbours(
    session: &Session<'_>,
    [first, second]: [&mut Run; 2],
    length: Duration,
) -> Result<Neighbours, DrillError> {
    let mut neighbours = Neighbours::remove_from([first, second]);
    if neighbours.maybe_steady(second).is_empty() {
        return Ok(neighbours);
    }
    let (mut pauses, mut last) = ([Vec::new(), Vec::new()], second.clone());
    for pause in &mut pauses {
        let after = session.recorder.lock().last_id();
        let slept = session.options.stop.run_until_cancelled(sleep(length)).await;
        slept.ok_or(DrillError::Stopped)?;
        session.recorder.catch_up().await?;
        // What comes while no run is under way is kept with the last one.
        session.recorder.lock().fill(&mut last);
        pause.extend(last.requests.iter().filter(|request| request.id > after).cloned());
    }
    neighbours.learn_steady(second, &pauses);
    neighbours.remove(first);
    neighbours.remove(second);
    Ok(neighbours)
}

/// Returns the user's assumptions, and what the target's nodes say about their calls to services without a mock.
pub(crate) fn assumptions(options: &DrillOptions, baseline: &Baseline) -> Vec<Assumption> {
    let mut of_nodes = reads_of_tools(options, &baseline.run);
    for call in &baseline.calls {
        let summary = &call.request.summary;
        if baseline.expected[call.main].effect.adds_up()
            && !summary.modelled
            && let Some(kind) = options.target.origin(&call.request).assumed
        {
            of_nodes.push(Assumption {
                kind,
                pattern: without_ids(&summary.endpoint),
            });
        }
    }
    of_nodes.extend(baseline.left_to_snapshots(options.spec.watch.is_empty() && options.spec.database.is_some()));
    of_nodes.sort_by_cached_key(ToString::to_string);
    of_nodes.dedup();
    [options.spec.assume.clone(), of_nodes].concat()
}

/// Declares the reads that are not modelled and that only tools make. The mocked model does the same whatever they find.
/// That includes the reads of a Code Tool, although its script may act on the response.
fn reads_of_tools(options: &DrillOptions, run: &Run) -> Vec<Assumption> {
    let is_for_model = |request: &Request| options.target.origin(request).is_for_model;
    let mut reads = Vec::new();
    for request in &run.requests {
        let endpoint = &request.summary.endpoint;
        if request.unmodelled.is_empty() || !endpoint.starts_with("GET ") || !is_for_model(request) {
            continue;
        }
        let read = Assumption {
            kind: Assumed::ReadOnly,
            pattern: without_ids(endpoint),
        };
        let mut covered = run.requests.iter().filter(|other| read.covers(&other.summary.endpoint));
        if covered.all(|other| !other.wrote() && is_for_model(other)) {
            reads.push(read);
        }
    }
    reads
}

fn without_ids(endpoint: &str) -> String {
    let is_id = |at: usize, part: &str| at > 0 && part.matches(|c: char| c.is_ascii_digit()).count() > 2;
    let parts = endpoint.split('/').enumerate();
    let parts: Vec<_> = parts
        .map(|(at, part)| if is_id(at, part) { "*" } else { part })
        .collect();
    parts.join("/")
}

/// Returns whether what the second run lacked comes back in a later one. If not, the workflow took its event for a known one.
async fn is_flaky(session: &Session<'_>, baseline: &Baseline, pace: Pace) -> Result<bool, DrillError> {
    let created = |run: &Run| {
        let changes = run.requests.iter().flat_map(|request| &request.summary.changes);
        changes.filter(|change| change.action == Action::Created).count()
    };
    for _ in 0..3 {
        let run = fault_free(session, baseline, pace).await?;
        if run.writes() >= baseline.run.writes() && created(&run) >= created(&baseline.run) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether the trigger ends while the last call is held. A fast worker can be done before a slow trigger, and so hide its queue.
async fn ends_early(session: &Session<'_>, baseline: &Baseline, pace: Pace) -> Result<bool, DrillError> {
    let name = ScenarioName::held(baseline.calls.len() - 1);
    let pace = Pace {
        hold_limit: ASYNC_CHECK
            .max(baseline.run.took.min(ASYNC_CHECK * 3))
            .min(pace.hold_limit),
        is_patient: false,
        ..pace
    };
    let run = execute(session, baseline, name, pace).await?;
    Ok(run.has(Note::OutlivedTrigger)
        || (!run.has_fired() && run.final_error().is_none() && baseline.unsteady.is_empty()))
}

async fn fault_free(session: &Session<'_>, baseline: &Baseline, pace: Pace) -> Result<Run, DrillError> {
    let mut run = run_without_fault(session, baseline, pace).await?;
    run.responses = responses(session, &run).await?;
    session.note_baseline(&run);
    if run.has_several_triggers() && run.failure.is_none() {
        trigger_checks::check(session.options, &run).map_err(|error| explained(error, &run))?;
    }
    match (&run.failure, run.final_error()) {
        (Some(RunFailure::Timeout(limit)), _) => Err(DrillError::Workflow(format!(
            "the workflow was still busy after {} s; --timeout gives it longer. If others use this ackdrop, too, a scope of its own leaves them out (--scope)",
            limit.as_secs()
        ))),
        (Some(RunFailure::Worker(text)), _) => Err(DrillError::Workflow(text.clone())),
        (None, Some(end)) if end.kind == EndKind::NotStarted => {
            let error = DrillError::NotStarted(end.text.clone());
            let is_rejected = matches!(end.status, Some(400 | 401 | 403));
            match session.options.traits().hint_if_rejected.filter(|_| is_rejected) {
                Some(hint) => Err(error.with_line(hint)),
                None => Err(error),
            }
        }
        (None, Some(end)) => {
            let text = format!(
                "the workflow fails already without a fault, so there is nothing to compare with: {}",
                end.text
            );
            Err(explained(DrillError::Workflow(text), &run))
        }
        (None, None) => Ok(run),
    }
}

/// Returns what the reads of a run have found, as far as the journal still has it. Of like reads, the first is enough.
async fn responses(session: &Session<'_>, run: &Run) -> Result<BTreeMap<u64, String>, ClientError> {
    let (mut responses, mut shapes) = (BTreeMap::new(), BTreeSet::new());
    for read in run.requests.iter().filter(|request| request.is_read()) {
        if shapes.insert(request_shape(read, &run.id)) {
            let reply = session
                .options
                .client
                .ask(Method::GET, &format!("/_events/{}", read.id), None)
                .await?;
            let event: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
            let body = event["answer"]["body"]
                .as_str()
                .filter(|_| read.status.is_some_and(|status| status < 300));
            responses.extend(body.map(|body| (read.id, body.to_owned())));
        }
    }
    Ok(responses)
}

/// Adds to an error about a run what its mocks did not understand, or the key that it used for two requests.
fn explained(error: DrillError, run: &Run) -> DrillError {
    let reused = reused_key(run).map(|first| {
        format!(
            "It sent another request with the key of {}, so that one had no effect.",
            first.summary.endpoint
        )
    });
    match reused.or_else(|| unmodelled::note(run)) {
        Some(note) => error.with_line(&note),
        None => error,
    }
}

/// Returns a text on how to make each run an order of its own.
fn knows_its_event(options: &DrillOptions) -> String {
    let place = match (&options.traits().likely_field, options.traits().names_run) {
        (Some(field), false) => format!("write {{run}} as its value: \"{field}\": \"{{run}}\""),
        (None, false) => "write {run} in place of the number that names the order".to_owned(),
        (_, true) => "put {run} into the field by which it knows an order".to_owned(),
    };
    format!(
        "the second run did less than the first, because the workflow already knew its event. That has one of two causes.\n\
         A missing {{run}}. Each run must be a new order: {place}.\n\
         A key or a claim that is too coarse, such as one for a customer and a day. Then different orders share it, and work is lost"
    )
}
