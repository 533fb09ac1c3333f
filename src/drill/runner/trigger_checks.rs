//! What the baseline of a job with several triggers needs besides: each trigger must work, and some runs leave one out.

use super::executor::play;
use super::session::{Pace, Session};
use crate::drill::error::DrillError;
use crate::drill::observed::{Run, TriggerKind};
use crate::drill::options::DrillOptions;
use crate::drill::scenario::{History, Order, Step};
use crate::drill::verdict::Baseline;
use crate::drill::wording::distinct;

/// Runs the job without each trigger that moves a number as another one does. That shows whether the two moves add up.
pub(super) async fn run_without_suspects(
    session: &Session<'_>,
    baseline: &mut Baseline,
    pace: Pace,
) -> Result<(), DrillError> {
    for trigger in baseline
        .data
        .as_ref()
        .map(|data| data.suspected_triggers())
        .unwrap_or_default()
    {
        let steps = vec![Step::Arrange(Order::Without(trigger)), Step::deliver(0), Step::Sweep];
        let run = play(session, baseline, History { steps }.into(), pace).await?;
        baseline
            .data
            .iter_mut()
            .for_each(|data| data.add_run_without(trigger, &run));
    }
    Ok(())
}

/// Returns an error if a run without a fault has sent nothing, or if one of its triggers has failed on every try.
pub(super) fn check(options: &DrillOptions, run: &Run) -> Result<(), DrillError> {
    if !run.has_trigger(TriggerKind::Event) && !options.spec.event_types.is_empty() && run.final_error().is_none() {
        let made = options.target.summary().omitted.into_iter().next();
        let made = made.map(|(types, _)| types).unwrap_or_default();
        return Err(DrillError::Workflow(format!(
            "--event-types names none of the checkout's events. They are {made}"
        )));
    }
    let error_of = |index: usize| {
        run.final_error_at(0, Some(index))
            .filter(|_| run.triggers[index].kind != TriggerKind::Webhook)
    };
    let Some((trigger, end)) = (0..run.triggers.len()).find_map(|index| Some((&run.triggers[index], error_of(index)?)))
    else {
        return Ok(());
    };
    let events = || (0..run.triggers.len()).filter(|index| run.triggers[*index].kind == TriggerKind::Event);
    let failed = distinct(
        events()
            .filter(|index| error_of(*index).is_some())
            .map(|index| run.triggers[index].name.clone()),
    );
    let hint = match trigger.kind {
        _ if end.is_unreachable() => String::new(),
        _ if options.spec.once && trigger.kind != TriggerKind::Return => "\nBecause of --once, it was not retried.".to_owned(),
        TriggerKind::Return => {
            "\nIf the page needs a login, let --setup print the buyer's `Cookie:` line. --no-return-page leaves the visit out.".to_owned()
        }
        TriggerKind::Event if events().any(|index| error_of(index).is_none()) || !matches!(end.status, Some(400 | 401 | 403)) => format!(
            "\nIt fails for {}. If your real endpoint does not get these, name the types that it gets with --event-types.",
            failed.join(", ")
        ),
        _ if matches!(end.status, Some(400 | 401 | 403)) => options.traits().hint_if_rejected.map(|hint| format!("\n{hint}")).unwrap_or_default(),
        _ => String::new(),
    };
    Err(DrillError::Workflow(format!(
        "{} fails already without a fault, so there is nothing to compare with: {}{hint}",
        trigger.phrase(),
        end.text
    )))
}
