//! What to do about work that the drill saw and could not put through its scenarios.

use super::advice::{Advice, flag};
use super::doubt_advice::with_wildcards;
use crate::drill::assumption::Assumed;
use crate::drill::outcome::{CallName, DrillOutcome, Gap};
use crate::drill::verdict::Effect;
use crate::drill::wording::{and, counted, distinct};

pub(crate) const OUTSIDE_SCOPE_FIX: &str = "Let every client name the scope: a mailer logs in as SMTP_USER, and an HTTP client uses HTTPS_PROXY or ACKDROP_URL. Or drill without --scope.";

pub(super) fn for_gap(outcome: &DrillOutcome, gap: Gap) -> Advice {
    let (event, choice) = (&outcome.event, outcome.baseline.argument_choice.as_ref());
    let (title, why, fix, effects): (_, _, _, &[Effect]) = match gap {
        Gap::BlockedScenarios => (
            format!("{} could not be tried", counted(outcome.blocked.len(), "scenario")),
            format!("New {event}s no longer got through, so these scenarios may hide a duplicate."),
            "Repair what stops later events, or leave out the scenario that causes it with --skip.",
            &[],
        ),
        Gap::OutsideScope => (
            "The workflow writes outside the drill's scope".to_owned(),
            format!(
                "Another scope got {}. The drill neither counts such calls nor makes them fail.",
                phrases(&outcome.outside_scope)
            ),
            OUTSIDE_SCOPE_FIX,
            &outcome.outside_scope,
        ),
        Gap::FirstEventOnly => (
            format!("Some work was done only for the first {event}"),
            format!(
                "Only the first {event} led to {}, so no scenario could repeat that. The {event}s may share a customer.",
                phrases(&outcome.baseline.only_at_first)
            ),
            "Give each run a new customer or user, with {run} in its id. If another client made the call, use --scope.",
            &outcome.baseline.only_at_first,
        ),
        Gap::OtherArguments => (
            "The agent does other work with and without optional arguments".to_owned(),
            format!(
                "One drill takes only one of the two ways, so it has not tried {}.",
                phrases(choice.map_or(&[], |choice| &choice.missed))
            ),
            "Drill twice: with --model-arguments required, and with --model-arguments all.",
            &[],
        ),
        Gap::NoScenario => (
            "No scenario was tried".to_owned(),
            "None of the chosen scenarios happened as described, or they can only lead to a warning.".to_owned(),
            "Choose another one with --only, or run the whole drill.",
            &[],
        ),
    };
    let endpoint = effects.first().map(|effect| &effect.request.summary.endpoint);
    Advice {
        title,
        why,
        fix: fix.to_owned(),
        assume: endpoint.map(|endpoint| flag(Assumed::Repeatable, with_wildcards(endpoint))),
    }
}

fn phrases(effects: &[Effect]) -> String {
    let phrases = effects.iter().map(|effect| CallName::of_effect(effect, "").phrase());
    and(&distinct(phrases))
}
