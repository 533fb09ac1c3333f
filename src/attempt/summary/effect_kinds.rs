//! What the name of an effect says: a new thing is named by its kind (`charge`), and a change by kind and verb (`charge_capture`).

use crate::ledger::summary::{Action, Category};

/// The verbs after which a thing no longer counts.
const REMOVALS: [&str; 5] = ["delete", "cancel", "void", "expire", "detach"];
/// The verbs that can be repeated without a second result.
const UPDATES: [&str; 20] = [
    "advance",
    "attach",
    "authenticate",
    "capture",
    "close",
    "complete",
    "confirm",
    "cycle",
    "deactivate",
    "fail",
    "finalize",
    "pause",
    "pay",
    "reactivate",
    "resume",
    "settle",
    "uncollectible",
    "update",
    "upsert",
    "verify",
];

/// Returns what an effect of this kind does, and to what. Returns `None` if it only counts a part of another effect.
pub(super) fn classify(kind: &str) -> Option<(Action, Category)> {
    let verb = kind.rsplit_once('_').map_or("", |(_, verb)| verb);
    Some(match kind {
        "recipient" | "connection" => return None,
        "charge" | "payment" | "capture" | "refund" | "payout" | "transfer" => (Action::Created, Category::Money),
        "payout_reversal" | "transfer_reversal" | "invoiceitem" => (Action::Created, Category::Money),
        "message" | "email" | "sms" | "call" | "delivery" | "notification" => (Action::Created, Category::Message),
        "completion" | "embedding" | "token" | "billing_portal_session" => (Action::Created, Category::Cost),
        // Rows are deleted by their position, so a repeat deletes the next ones.
        "row_delete" => (Action::Created, Category::Record),
        _ if verb == "send" => (Action::Created, Category::Message),
        _ if REMOVALS.contains(&verb) => (Action::Deleted, Category::Record),
        _ if UPDATES.contains(&verb) => (Action::Changed, Category::Record),
        _ => (Action::Created, Category::Record),
    })
}

#[cfg(test)]
mod tests {
    use super::{Action, Category, classify};

    #[test]
    fn a_verb_at_the_end_makes_an_effect_a_change() {
        for (kind, expected) in [
            ("capture", (Action::Created, Category::Money)),
            ("charge_capture", (Action::Changed, Category::Record)),
            ("payment_intent", (Action::Created, Category::Record)),
            ("payment_intent_cancel", (Action::Deleted, Category::Record)),
            ("transfer_reversal", (Action::Created, Category::Money)),
            ("transfer_reversal_update", (Action::Changed, Category::Record)),
            ("payout_reversal", (Action::Created, Category::Money)),
            ("payout_cancel", (Action::Deleted, Category::Record)),
            ("invoice_send", (Action::Created, Category::Message)),
            ("invoiceitem", (Action::Created, Category::Money)),
            ("row_update", (Action::Changed, Category::Record)),
            ("row_delete", (Action::Created, Category::Record)),
        ] {
            assert_eq!(classify(kind), Some(expected), "{kind}");
        }
    }
}
