//! A workflow that acts and then fails without any fault. Its sender delivers the event again, so the drill does that too, once.

use std::sync::Arc;

use super::executor::play;
use super::other_scopes;
use super::playback::Playback;
use super::preparation::complete_baseline;
use super::session::{Pace, Session};
use crate::drill::error::DrillError;
use crate::drill::observed::{Run, TryReason};
use crate::drill::outcome::{CallName, DirectConnections, DrillOutcome};
use crate::drill::scenario::{History, Step, When};
use crate::drill::verdict::{Baseline, Verdict, unmodelled};
use crate::drill::wording::{and, distinct};

/// Returns the outcome of a drill whose baseline ended with `error`, if a redelivery makes a duplicate.
///
/// # Errors
///
/// Otherwise returns `error`, with what the workflow did before it failed.
pub(super) async fn outcome(session: &Session<'_>, pace: Pace, error: DrillError) -> Result<DrillOutcome, DrillError> {
    let options = session.options;
    let failed = session.take_failed_baseline();
    let Some(failed) = failed.filter(|_| matches!(error, DrillError::Workflow(_) | DrillError::NotStarted(_))) else {
        return Err(other_scopes::explain(session, error).await);
    };
    let first = own_calls(failed.clone(), options.is_private);
    let mut baseline = Baseline::new(first.clone(), &first, &options.spec.assume);
    let effects = baseline.expected.iter().map(|expected| &expected.effect);
    let done = effects.filter(|effect| effect.matters());
    let done = distinct(done.map(|effect| CallName::of_effect(effect, &first.id).phrase()));
    if done.is_empty() {
        return Err(error);
    }
    let error = error.with_line(&format!("Before it failed, {} took effect.", and(&done)));
    if !options.redelivers() || may_fail_only_here(session, &failed).await? {
        return Err(error);
    }
    let (job, when) = (0, When::AfterError);
    let steps = vec![Step::deliver(job), Step::Redeliver { job, when }];
    let playback = Playback {
        earlier: Some((failed, 1)),
        ..History { steps }.into()
    };
    // Without a baseline to compare with, the run waits for the whole quiet time.
    let redelivered = play(session, &Baseline::default(), playback, pace).await?;
    if !redelivered.has_try(TryReason::AfterError) {
        return Err(error);
    }
    complete_baseline(options, &mut baseline);
    baseline.redelivered = Some(own_calls(redelivered, options.is_private));
    let omitted = ("all scenarios", "the workflow fails without a fault; repair that first");
    let omitted = vec![(omitted.0.to_owned(), omitted.1.to_owned())];
    let outcome = DrillOutcome::new(options, Arc::new(baseline), Vec::new(), omitted);
    match outcome.verdict() {
        Verdict::Duplicate => Ok(outcome),
        _ => Err(error.with_line("One redelivery of the event showed no duplicate.")),
    }
}

/// Returns whether the failure may be the drill's doing: a call was turned away or not understood, or the workflow ran on samples.
async fn may_fail_only_here(session: &Session<'_>, failed: &Run) -> Result<bool, DrillError> {
    let (options, target) = (session.options, session.options.traits());
    let is_changed = target.runtime.iter().any(|runtime| !runtime.changes.is_empty());
    Ok(target.has_samples
        || is_changed
        // A repair needs a baseline to compare with.
        || options.drilled_nodes.is_some()
        || unmodelled::note(failed).is_some()
        || !DirectConnections::of(options, false).blocked.is_empty()
        || !session.rejections().await?.is_empty())
}

/// Removes what may be the calls of others: if some writes show the run, all that do not.
fn own_calls(mut run: Run, is_private: bool) -> Run {
    let marked = run.marked();
    let mut requests = run.requests.iter();
    if !is_private && requests.any(|request| request.wrote() && marked.contains(&request.id)) {
        run.requests.retain(|request| marked.contains(&request.id));
    }
    run
}
