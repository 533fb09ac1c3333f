//! What the baseline of a job with several triggers needs besides: each trigger must work, and some runs leave one out.

use super::executor::play;
use super::session::{Pace, Session};
use crate::drill::error::DrillError;
use crate::drill::observed::{Run, TriggerKind, WebhookDelivery};
use crate::drill::options::DrillOptions;
use crate::drill::scenario::{History, Order, Step};
use crate::drill::verdict::Baseline;
use crate::drill::wording::distinct;

/// Makes the runs that show whether two triggers change the data in the same way.
pub(super) async fn compare_triggers(
    session: &Session<'_>,
    baseline: &mut Baseline,
    pace: Pace,
) -> Result<(), DrillError> {
    let Some(mut data) = baseline.data.clone() else {
        return Ok(());
    };
    let has_several = baseline.run.has_several_triggers();
    if !has_several && let Some(run) = webhooks_one_by_one(session, baseline, None, pace).await? {
        data.set_stepwise_run(&run);
    }
    // A run without a trigger that moves a number as another one does shows whether the two moves add up.
    for trigger in data.suspected_triggers() {
        let run = if has_several {
            let steps = vec![Step::Arrange(Order::Without(trigger)), Step::deliver(0), Step::Sweep];
            Some(play(session, baseline, History { steps }.into(), pace).await?)
        } else {
            webhooks_one_by_one(session, baseline, Some(trigger), pace).await?
        };
        run.iter().for_each(|run| data.add_run_without(trigger, run));
    }
    baseline.data = Some(data);
    Ok(())
}

/// Runs the job, and then sends the webhooks that the mock has for it one by one. Returns None if they cannot be kept apart.
async fn webhooks_one_by_one(
    session: &Session<'_>,
    baseline: &Baseline,
    without: Option<usize>,
    pace: Pace,
) -> Result<Option<Run>, DrillError> {
    let target = session.options.traits();
    let has_webhooks = baseline.run.webhooks.iter().any(WebhookDelivery::has_succeeded);
    // The rule that keeps them back would also drop those of another client.
    if !has_webhooks || target.is_hosted() || session.recorder.lock().has_neighbours() {
        return Ok(None);
    }
    let steps = vec![
        Step::Arrange(Order::WithoutWebhooks),
        Step::DeliverBeforeWebhooks { without },
        Step::Sweep,
    ];
    let run = play(session, baseline, History { steps }.into(), pace).await?;
    let is_apart =
        run.failure.is_none() && run.final_error().is_none() && run.tries.iter().all(|one| !one.is_simultaneous);
    Ok(is_apart.then(|| run.with_webhooks_as_triggers(&target.name)))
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
