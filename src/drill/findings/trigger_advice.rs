//! What to change when the triggers of one job get in each other's way.

use crate::drill::observed::TriggerKind;
use crate::drill::outcome::DrillOutcome;
use crate::drill::scenario::Order;
use crate::drill::verdict::{Duplicate, ScenarioResult, Verdict};

const FETCH_CURRENT: &str = "Events arrive late and in any order. Fetch the current object from Stripe and act on that, not on the copy in the event.";

/// Returns the fix for two triggers that each do the work. `how` says what makes the claim.
fn one_claim(outcome: &DrillOutcome, result: &ScenarioResult, how: &str) -> String {
    match result.run.has_trigger(TriggerKind::Event) {
        true => format!(
            "Make one claim for each payment, not for each event. Let every trigger {how}, with the id of the PaymentIntent, or of the invoice for a subscription."
        ),
        false => format!(
            "Make one claim for each {0}, not for each trigger. Let every trigger {how}, with the id of the {0}.",
            outcome.job_name()
        ),
    }
}

/// Returns the fix for work that is lost because a trigger never arrives.
fn for_missing_trigger(result: &ScenarioResult) -> Option<String> {
    let fix = match result.run.history.order()? {
        Order::WithoutReturn => {
            "A buyer may close the tab after paying. Do this work in the webhook too, behind one claim for each payment."
        }
        Order::WithoutWebhooks => {
            "Also do this work when the payment is confirmed in another way, or let a regular job look for paid orders that lack it. Keep one claim for each payment."
        }
        _ => return None,
    };
    Some(fix.to_owned())
}

/// Returns whether a run differs in a field to which two triggers each add without any fault.
fn is_shared(outcome: &DrillOutcome, result: &ScenarioResult) -> bool {
    let Some(data) = &outcome.baseline.data else {
        return false;
    };
    let (shared, doubled) = (data.shared_by_two_triggers(), data.changed_by_two_triggers());
    let mut fields = shared.keys().chain(doubled.iter().map(|one| &one.field));
    fields.any(|field| result.judgement.data.differences.iter().any(|one| one.field == *field))
}

/// Returns the fix for a difference in the data, if the order or the number of the triggers has caused it.
pub(super) fn for_data(outcome: &DrillOutcome, result: &ScenarioResult, verdict: Verdict) -> Option<String> {
    let claim = || {
        one_claim(
            outcome,
            result,
            "first insert a row under a unique key in the same transaction as this change",
        )
    };
    let has_events = result.run.has_trigger(TriggerKind::Event);
    match result.run.history.order() {
        None => (result.run.history.is_baseline() && result.run.has_several_triggers()).then(claim),
        Some(Order::OldEventsAgain) if verdict == Verdict::Duplicate => None,
        Some(Order::ReturnAgain) => Some(
            "A Checkout Session stays paid after its subscription has ended, and its link still works. Fetch the current subscription from Stripe and act on its status. A row that only notes the visit or the ended subscription is harmless.".to_owned(),
        ),
        Some(Order::Together | Order::Overtaking { .. } | Order::Reversed) if verdict == Verdict::Duplicate => {
            Some(claim())
        }
        Some(Order::WithoutReturn) if is_shared(outcome, result) => Some(format!(
            "Another trigger adds to this too. If both record the same thing, it is there twice whenever the buyer returns. {}",
            claim()
        )),
        Some(Order::WithoutReturn | Order::WithoutWebhooks) => for_missing_trigger(result),
        Some(Order::Together | Order::Overtaking { .. } | Order::Reversed)
            if has_events && verdict == Verdict::Diverged =>
        {
            Some(format!(
                "{FETCH_CURRENT} Lock the customer's row from that read to the write. A column that only notes which trigger came first is harmless."
            ))
        }
        Some(_) if has_events => Some(FETCH_CURRENT.to_owned()),
        Some(_) => Some(format!(
            "Let each trigger work out the result from the current state of the {}, under a lock, so that their order does not matter.",
            outcome.job_name()
        )),
    }
}

/// Returns the fix for a call that two different triggers each make.
pub(super) fn for_call(outcome: &DrillOutcome, result: &ScenarioResult, duplicate: &Duplicate) -> Option<String> {
    let is_shared = result.run.has_several_triggers()
        && result
            .run
            .are_from_two_triggers([duplicate.first.request.id, duplicate.repeat.request.id]);
    let how = match duplicate.repeat.enforces_key {
        true => "send the same idempotency key",
        false => "insert a row under a unique key before the call",
    };
    // A repeat of one trigger has another cause, even if a different one made the call first.
    let is_first_delivery =
        !result.name.has_number() && (result.run.history.is_baseline() || result.run.history.changes_order());
    (is_shared && is_first_delivery).then(|| one_claim(outcome, result, how))
}
