//! What exists after a run.

use std::sync::Arc;

use super::signature::{Signature, without_run};
use crate::drill::assumption::{Assumed, Assumption, is_assumed};
use crate::drill::observed::Request;
use crate::ledger::Outcome;
use crate::ledger::summary::{Action, Category, Change};

/// The name under which a signature has the key.
pub(crate) const KEY_FIELD: &str = "#key";
/// The name under which it has the target or the endpoint.
pub(crate) const TARGET_FIELD: &str = "#target";

/// The kinds of records that are made for one try of a payment.
const PAYMENT_PARTS: [&str; 3] = ["order", "payment_method", "source"];

/// The kind of a page on which a buyer can pay, and that of the change which pays it.
const PAYMENT_PAGE: &str = "checkout_session";
const PAYMENT_PAGE_PAID: &str = "checkout_session_complete";

/// One side effect of a run.
#[derive(Clone, Debug)]
pub(crate) struct Effect {
    pub(crate) request: Arc<Request>,
    pub(crate) change: Change,
    /// What makes two effects the same sort of thing. Emails and payments are that at any provider.
    pub(crate) class: String,
    /// Its target, without the number of the run.
    pub(crate) target: String,
    pub(crate) signature: Signature,
    /// Whether a later request of the run deleted or cancelled it.
    pub(crate) is_removed: bool,
    /// Whether it is a payment page that nobody has paid during the run.
    pub(crate) is_unpaid: bool,
    /// Whether a repeat with the same key would have no effect.
    pub(crate) enforces_key: bool,
}

impl Effect {
    /// Returns whether a repeat of its request makes another, or may do so.
    pub(crate) fn adds_up(&self) -> bool {
        matches!(self.change.action, Action::Created | Action::Unknown)
    }

    /// Returns whether it matters if it is missing or exists twice.
    pub(crate) fn matters(&self) -> bool {
        self.change.category != Category::Cost
    }

    pub(crate) fn key(&self) -> Option<&str> {
        self.request.summary.key.as_deref()
    }

    pub(crate) fn is_modelled(&self) -> bool {
        self.request.summary.modelled
    }

    /// Returns whether both are one thing twice, by the notion of equal content that `/_stats` has.
    pub(crate) fn equals(&self, other: &Self) -> bool {
        let (own, theirs) = (&self.change, &other.change);
        let is_same_content = match self.request.provider == other.request.provider {
            true => own.content.is_some() && own.content == theirs.content,
            false => own.fields.is_some() && own.fields == theirs.fields,
        };
        self.class == other.class && self.target == other.target && is_same_content
    }
}

/// Folds the requests of a run into its effects, in their order.
pub(crate) fn effects(requests: &[Arc<Request>], run: &str, assumptions: &[Assumption]) -> Vec<Effect> {
    let mut effects: Vec<Effect> = Vec::new();
    for request in requests {
        let summary = &request.summary;
        let assumes = |kind| is_assumed(assumptions, kind, &summary.endpoint);
        let has_same_key = |earlier: &Effect| {
            earlier.request.summary.endpoint == summary.endpoint && earlier.key() == summary.key.as_deref()
        };
        let is_replay = assumes(Assumed::KeyEnforced) && summary.key.is_some() && effects.iter().any(has_same_key);
        if is_replay || assumes(Assumed::ReadOnly) {
            continue;
        }
        remove_cancelled(&mut effects, request);
        for change in &summary.changes {
            let mut effect = effect(request, change, run);
            let endpoint = match change.fields.as_ref().is_some_and(|fields| fields.contains_key("sql")) {
                true => format!("SQL {}", change.target),
                false => summary.endpoint.clone(),
            };
            if is_assumed(assumptions, Assumed::Idempotent, &endpoint) && effect.adds_up() {
                effect.change.action = Action::Changed;
            }
            if is_assumed(assumptions, Assumed::Repeatable, &endpoint) {
                effect.change.category = Category::Cost;
            }
            effect.is_removed = is_declined(request) && effect.change.category == Category::Record;
            effect.enforces_key |= assumes(Assumed::KeyEnforced);
            if change.action == Action::Deleted {
                remove(&mut effects, &effect);
            }
            if change.kind == PAYMENT_PAGE_PAID {
                let pages = effects.iter_mut().filter(|page| page.change.id == change.id);
                pages.for_each(|page| page.is_unpaid = false);
            }
            effects.push(effect);
        }
    }
    effects
}

fn effect(request: &Arc<Request>, change: &Change, run: &str) -> Effect {
    let summary = &request.summary;
    let class = match change.kind.as_str() {
        "email" => "email".to_owned(),
        "charge" | "payment" | "capture" => "payment".to_owned(),
        _ if !summary.modelled => format!("{} {}", request.provider, request.operation),
        kind => format!("{} {kind} {}", request.provider, change.action == Action::Deleted),
    };
    let target = match class.as_str() {
        "email" => change.target.to_lowercase(),
        _ => change.target.trim_start_matches('#').to_owned(),
    };
    let fields = change.fields.as_ref().unwrap_or(&summary.fields);
    let fields = fields.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let key = summary.key.as_deref().map(|key| (KEY_FIELD, key));
    Effect {
        request: Arc::clone(request),
        change: change.clone(),
        class,
        signature: Signature::new(fields.chain(key).chain([(TARGET_FIELD, target.as_str())]), run),
        target: without_run(&target, run),
        is_removed: false,
        is_unpaid: change.kind == PAYMENT_PAGE,
        enforces_key: summary.key_place.is_some() && summary.modelled,
    }
}

/// Marks the records that a deletion removes: the one with its id, or else as many at its target. Money and messages were seen, and stay.
fn remove(effects: &mut [Effect], deletion: &Effect) {
    let mut left = deletion.change.count;
    for effect in effects {
        let is_named = match deletion.change.id.as_str() {
            "" => effect.target == deletion.target,
            id => effect.change.id == id,
        };
        // A provider lets money be deleted or cancelled only before it has moved, as an invoice item that is not billed yet.
        let verb = deletion.change.kind.strip_prefix(&effect.change.kind);
        let is_unbilled = effect.change.category == Category::Money && matches!(verb, Some("_delete" | "_cancel"));
        let is_record =
            (effect.change.category == Category::Record || is_unbilled) && effect.change.action == Action::Created;
        let is_there = !effect.is_removed && effect.request.provider == deletion.request.provider;
        if is_named && is_record && is_there && effect.change.count <= left {
            effect.is_removed = true;
            left -= effect.change.count;
        }
    }
}

fn is_declined(request: &Request) -> bool {
    let summary = &request.summary;
    let is_told_by_field = summary.decline_field.is_some() && request.outcome == Some(Outcome::Refused);
    match request.status {
        Some(402 | 422) => summary.can_decline,
        Some(200..300) => summary.can_decline && is_told_by_field,
        _ => false,
    }
}

/// Marks what a request takes back along with its own changes, and what served only a payment that is declined.
fn remove_cancelled(effects: &mut [Effect], request: &Request) {
    let summary = &request.summary;
    for effect in effects.iter_mut().filter(|effect| !effect.change.id.is_empty()) {
        let Change { id, kind, .. } = &effect.change;
        let is_part_of_payment = || {
            let is_named =
                summary.endpoint.contains(id) || (PAYMENT_PARTS.contains(&kind.as_str()) && request.mentions(id));
            is_named && effect.change.category == Category::Record
        };
        effect.is_removed |= summary.cancels.contains(id) || (is_declined(request) && is_part_of_payment());
    }
}

/// A request without its numbers and ids.
pub(crate) type Shape = (String, Vec<(String, String)>);

pub(crate) fn request_shape(request: &Request, run: &str) -> Shape {
    let operation = format!("{} {}", request.provider, request.operation);
    (operation, request_signature(request, run).shape())
}

/// Returns the signature of a whole request. That of a relayed one lacks the body, which a held request has not sent yet.
pub(crate) fn request_signature(request: &Request, run: &str) -> Signature {
    let summary = &request.summary;
    let fields = summary.fields.iter().filter(|_| !request.is_streamed);
    let fields = fields.map(|(name, value)| (name.as_str(), value.as_str()));
    let key = summary.key.as_deref().filter(|_| !request.is_streamed);
    // The endpoint of a transaction is known only after its commit.
    let endpoint = (!summary.fields.contains_key("sql")).then_some((TARGET_FIELD, summary.endpoint.as_str()));
    Signature::new(fields.chain(key.map(|key| (KEY_FIELD, key))).chain(endpoint), run)
}
