//! Which triggers a stage of a run sends, and in which order.

use crate::drill::observed::{JobTrigger, Run, TriggerKind, TryReason};
use crate::drill::scenario::Order;

/// Triggers that are sent at the same moment, by their index.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Batch {
    pub(crate) triggers: Vec<usize>,
    pub(crate) reason: TryReason,
}

/// Returns what is sent in the latest stage of a run.
pub(crate) fn batches(run: &Run) -> Vec<Batch> {
    let (stage, is_last) = (run.last_stage(), run.stages.last().is_some_and(|stage| stage.is_last));
    let select = |is_wanted: &dyn Fn(&JobTrigger) -> bool| -> Vec<usize> {
        let all = run.triggers.iter().enumerate();
        let wanted = all.filter(|(_, trigger)| trigger.kind != TriggerKind::Webhook && is_wanted(trigger));
        wanted.map(|(index, _)| index).collect()
    };
    let (mut first, mut again) = (select(&|trigger| trigger.stage == stage), Vec::new());
    let kind = |index: &usize| run.triggers[*index].kind;
    match run.history.order() {
        Some(Order::Together) if !first.is_empty() => {
            return vec![Batch {
                triggers: first,
                reason: TryReason::First,
            }];
        }
        Some(Order::Reversed | Order::Overtaking { is_reversed: true }) => first.reverse(),
        Some(Order::OldEventsAgain) if is_last => {
            again = select(&|one| one.stage < stage && one.kind == TriggerKind::Event)
        }
        Some(Order::ReturnAgain) if is_last => {
            again = select(&|one| one.stage < stage && one.kind != TriggerKind::Event)
        }
        Some(Order::Late(delayed)) if stage == delayed => first.clear(),
        Some(Order::Late(delayed)) if is_last => first.extend(select(&|trigger| trigger.stage == delayed)),
        Some(Order::WithoutReturn) => first.retain(|index| kind(index) != TriggerKind::Return),
        Some(Order::WithoutWebhooks) => first.retain(|index| kind(index) != TriggerKind::Event),
        Some(Order::Without(left_out)) => first.retain(|index| *index != left_out),
        _ => {}
    }
    let copies = if run.history.starts_twice() { 2 } else { 1 };
    let batch = |reason| {
        move |index| Batch {
            triggers: vec![index; copies],
            reason,
        }
    };
    let again = again.into_iter().map(batch(TryReason::AfterSuccess));
    first.into_iter().map(batch(TryReason::First)).chain(again).collect()
}
