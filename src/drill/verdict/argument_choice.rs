//! Whether a drill's model gives tools their optional arguments. Some tools act only with them, and others fail on made-up values.

use super::signature::{masked, without_run};
use super::state::{Effect, effects};
use crate::client::ToolArguments;
use crate::drill::assumption::Assumption;
use crate::drill::observed::Run;
use crate::ledger::summary::{Action, Category};

/// A run without faults in which the model made up these arguments.
#[derive(Clone, Debug)]
pub(crate) struct Trial {
    pub(crate) arguments: ToolArguments,
    pub(crate) run: Run,
    /// The calls that ackdrop blocked or rejected, so that their effects are unknown.
    pub(crate) unseen: Vec<String>,
}

/// The arguments with which a drill runs, and what it misses by that.
#[derive(Clone, Debug)]
pub(crate) struct ArgumentChoice {
    pub(crate) arguments: ToolArguments,
    pub(crate) reason: ChoiceReason,
    /// The trial that was not chosen.
    pub(crate) other: Trial,
    /// The effects that only that trial had.
    pub(crate) missed: Vec<Effect>,
}

/// What the trial that was not chosen did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChoiceReason {
    Failed,
    FewerEffects,
    AsManyEffects,
}

impl ArgumentChoice {
    /// Chooses the trial that succeeds with more effects, or else the usual one.
    pub(crate) fn between(usual: &Trial, other: &Trial, assumptions: &[Assumption]) -> Self {
        let rank = |trial: &Trial| trial.has_succeeded().then(|| trial.effects(assumptions).len());
        let (chosen, other) = if rank(other) > rank(usual) {
            (other, usual)
        } else {
            (usual, other)
        };
        Self {
            arguments: chosen.arguments,
            reason: match rank(other) {
                None => ChoiceReason::Failed,
                count if count < rank(chosen) => ChoiceReason::FewerEffects,
                _ => ChoiceReason::AsManyEffects,
            },
            missed: other.effects_beyond(&[chosen], assumptions),
            other: other.clone(),
        }
    }
}

impl Trial {
    pub(crate) fn has_succeeded(&self) -> bool {
        self.run.failure.is_none() && self.run.final_error().is_none()
    }

    /// Returns its payments and messages that later trials lack, such as a welcome to a new customer.
    pub(crate) fn only_at_first(&self, later: &[&Self], assumptions: &[Assumption]) -> Vec<Effect> {
        let mut effects = self.effects_beyond(later, assumptions);
        effects.retain(|effect| effect.change.category < Category::Record);
        effects
    }

    /// Returns its effects that have no counterpart in other trials.
    fn effects_beyond(&self, others: &[&Self], assumptions: &[Assumption]) -> Vec<Effect> {
        let mut left = self.effects(assumptions);
        for other in others {
            for theirs in other.effects(assumptions) {
                let kind = other.kind_of(&theirs);
                if let Some(at) = left.iter().position(|own| self.kind_of(own) == kind) {
                    left.remove(at);
                }
            }
        }
        left
    }

    fn effects(&self, assumptions: &[Assumption]) -> Vec<Effect> {
        let mut all = effects(&self.run.requests, &self.run.id, assumptions);
        all.retain(|effect| effect.matters() && effect.change.action != Action::Unchanged);
        all
    }

    /// Returns what an effect has in common with its counterpart. Recipients and contents may come from the arguments, and so differ.
    fn kind_of<'e>(&self, effect: &'e Effect) -> (&'e str, String) {
        let topic = match effect.class.as_str() {
            "email" => effect.change.title.as_deref().unwrap_or_default(),
            _ => &effect.request.summary.endpoint,
        };
        (&effect.class, masked(&without_run(topic, &self.run.id)))
    }
}

/// Returns the arguments that the model made up in a run, if it called a tool with optional ones.
pub(crate) fn made_up_arguments(run: &Run) -> Option<ToolArguments> {
    let mut requests = run.requests.iter();
    requests.find_map(|request| request.summary.model.as_ref()?.arguments)
}

#[cfg(test)]
mod tests {
    use super::ChoiceReason::{AsManyEffects, Failed, FewerEffects};
    use super::ToolArguments::{All, Required};
    use super::{ArgumentChoice, ToolArguments, Trial};
    use crate::drill::observed::{EndKind, TriggerEnd};
    use crate::drill::tests::run;

    /// Sends an email for each word. `!` ends the run with an error.
    fn trial(number: u64, arguments: ToolArguments, subjects: &str) -> Trial {
        let mut run = run(number);
        for subject in subjects.split_whitespace() {
            match subject {
                "!" => run.tries[0].end = Some(TriggerEnd::new(EndKind::Error, "exit code 1")),
                _ => {
                    run = run.mails(
                        &format!("{}@example.com", arguments.name()),
                        &format!("{subject} {{run}}"),
                    )
                }
            }
        }
        let unseen = Vec::new();
        Trial { arguments, run, unseen }
    }

    #[test]
    fn the_trial_that_succeeds_with_more_effects_is_chosen_and_the_rest_is_missed() {
        for (required, all, chosen, reason, missed) in [
            ("Receipt", "Receipt Copy", All, FewerEffects, ""),
            ("", "Receipt", All, FewerEffects, ""),
            ("Receipt", "Receipt", Required, AsManyEffects, ""),
            ("Receipt Receipt", "Receipt", Required, FewerEffects, ""),
            ("Receipt", "Receipt Copy !", Required, Failed, "Copy"),
            ("Receipt Alert !", "Receipt", All, Failed, "Alert"),
            ("!", "Receipt !", Required, Failed, "Receipt"),
            ("Receipt", "Invoice", Required, AsManyEffects, "Invoice"),
            ("Receipt", "Invoice Copy", All, FewerEffects, "Receipt"),
        ] {
            let choice = ArgumentChoice::between(&trial(1, Required, required), &trial(2, All, all), &[]);
            let subjects = choice
                .missed
                .iter()
                .filter_map(|effect| effect.change.title.as_deref()?.split(' ').next());
            let found = (choice.arguments, choice.reason, subjects.collect::<String>());
            assert_eq!(found, (chosen, reason, missed.to_owned()), "{required} or {all}");
        }
    }

    #[test]
    fn what_no_later_trial_has_came_only_at_first() {
        let first = trial(1, Required, "Welcome Receipt Note");
        let later = [&trial(2, All, "Receipt Copy"), &trial(3, Required, "Receipt Note")];
        let [welcome] = &first.only_at_first(&later, &[])[..] else {
            panic!("one effect is expected")
        };
        assert_eq!(welcome.change.title.as_deref(), Some("Welcome 310000001"));
    }
}
