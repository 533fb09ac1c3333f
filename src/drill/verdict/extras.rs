//! What only a failure causes, such as a refund or an alert, and whether it was done too often.

use super::Judgement;
use super::baseline::Baseline;
use super::doubt::Doubt;
use super::signature::masked;
use super::state::Effect;
use crate::drill::assumption::{Assumed, is_assumed};
use crate::drill::observed::Run;
use crate::ledger::summary::Category;

impl Judgement {
    /// Adds what only a failure causes, such as a refund, if it was done twice. An alert may come once for each failure and each try.
    pub(super) fn add_repeated_extras(&mut self, baseline: &Baseline, run: &Run) {
        let extras: Vec<_> = self
            .extras
            .iter()
            .filter(|extra| extra.adds_up() && extra.matters())
            .cloned()
            .collect();
        // An email to a recipient of the baseline is no mere alert.
        let is_resent_to_customer = |one: &Effect, found: &[Effect]| {
            let own_try = run.try_number(one.request.id);
            let in_try = found.iter().filter(|other| run.try_number(other.request.id) == own_try);
            run.touched_in_recovery().contains(&one.request.id)
                && one.class == "email"
                && baseline.also_writes_to(one)
                && in_try.count() > 1
        };
        let repeats = |one: &Effect| {
            let is_money = one.change.category == Category::Money;
            let is_same_sum = |other: &Effect| (&other.class, &other.change.title) == (&one.class, &one.change.title);
            let found: Vec<_> = extras
                .iter()
                .filter(|other| other.equals(one) || (is_money && is_same_sum(other)))
                .cloned()
                .collect();
            // Each of several duplicate payments may get a refund of its own.
            let allowed = match one.change.category {
                Category::Money => self.duplicates.iter().map(|duplicate| duplicate.count - 1).sum(),
                Category::Record if run.touched_in_recovery().contains(&one.request.id) => 1,
                _ if is_resent_to_customer(one, &found) => 1,
                // Without a fault, only a repeated delivery gives a reason for an alert.
                _ if run.touched().is_empty() => run.tries.len().saturating_sub(1),
                _ => run.tries.len().max(run.failures().len()),
            };
            (found.len() > allowed.max(1)).then_some(found)
        };
        let mut all: Vec<Vec<Effect>> = Vec::new();
        for one in &extras {
            let is_same = |known: &Effect| (known.request.id, &known.change.id) == (one.request.id, &one.change.id);
            if !all.iter().flatten().any(is_same) {
                all.extend(repeats(one));
            }
        }
        for found in all {
            self.add_repeat(None, &found, found.len());
        }
    }

    /// Judges the equal messages that one person gets after one decline. Only the user knows whether that person is staff or the buyer.
    pub(super) fn add_repeated_notices(&mut self, baseline: &Baseline) {
        let notices: Vec<_> = self
            .extras
            .iter()
            .filter(|extra| is_to_person(extra))
            .cloned()
            .collect();
        for (at, notice) in notices.iter().enumerate() {
            let copies: Vec<_> = notices
                .iter()
                .filter(|other| is_same_notice(other, notice))
                .cloned()
                .collect();
            let is_judged = notices[..at].iter().any(|earlier| is_same_notice(earlier, notice))
                || self.duplicates.iter().any(|known| is_same_notice(&known.first, notice));
            let endpoint = &notice.request.summary.endpoint;
            if copies.len() < 2 || is_judged || is_assumed(&baseline.assumptions, Assumed::Alert, endpoint) {
                continue;
            }
            if is_assumed(&baseline.assumptions, Assumed::Retry, endpoint) {
                self.add_repeat(None, &copies, copies.len());
            } else {
                self.doubt.get_or_insert(Doubt::RepeatedNotice(endpoint.clone()));
            }
        }
    }
}

/// Returns whether an effect is a message to an address or a phone number, and not to a channel.
fn is_to_person(effect: &Effect) -> bool {
    let mut fields = effect.request.summary.fields.keys();
    effect.change.category == Category::Message
        && effect.adds_up()
        && (effect.class == "email" || fields.any(|name| name.eq_ignore_ascii_case("to")))
}

/// Returns whether two messages have one recipient and one subject. A new link or time makes no new message.
fn is_same_notice(one: &Effect, other: &Effect) -> bool {
    let subject = |effect: &Effect| effect.change.title.as_deref().map(masked);
    one.equals(other) || (one.target == other.target && subject(one).is_some() && subject(one) == subject(other))
}
