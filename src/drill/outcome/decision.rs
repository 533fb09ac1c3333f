//! The verdict and the exit code of a drill: the first of an ordered list of checks that applies. Pure functions.
//!
//! Work that the drill saw but could not judge is inconclusive. Only what the user has left out, and a scenario that the target cannot
//! have, may be missing from a drill that passes.

use super::DrillOutcome;
use crate::drill::verdict::Verdict;

/// How `ackdrop drill` exits. Of several drills, the one that comes first here decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exit {
    Failure,
    Inconclusive,
    Success,
}

/// A reason why a drill is inconclusive that lies in no single run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gap {
    /// An earlier scenario left something behind, so that the events of later ones did not get through.
    BlockedScenarios,
    /// The workflow wrote outside the drill's scope, where nothing is faulted or counted.
    OutsideScope,
    /// Only the first event did some work, so no scenario could repeat it.
    FirstEventOnly,
    /// An agent also succeeds with the other choice of its tools' optional arguments, and then does other work.
    OtherArguments,
    NoScenario,
}

impl Gap {
    const ALL: [Self; 5] = [
        Self::BlockedScenarios,
        Self::OutsideScope,
        Self::FirstEventOnly,
        Self::OtherArguments,
        Self::NoScenario,
    ];

    fn is_in(self, outcome: &DrillOutcome) -> bool {
        match self {
            Self::BlockedScenarios => !outcome.blocked.is_empty(),
            Self::OutsideScope => !outcome.outside_scope.is_empty(),
            Self::FirstEventOnly => !outcome.baseline.only_at_first.is_empty(),
            Self::OtherArguments => {
                let mut choice = outcome.baseline.argument_choice.iter();
                choice.any(|choice| choice.other.has_succeeded() && !choice.missed.is_empty())
            }
            // A drill that has failed, was stopped or was blocked already says why it tried nothing.
            Self::NoScenario => {
                let is_explained = outcome.has_result(Verdict::Duplicate)
                    || outcome.has_result(Verdict::Inconclusive)
                    || !outcome.pending.is_empty()
                    || !outcome.blocked.is_empty();
                outcome.has_run() && outcome.tried() == 0 && !is_explained
            }
        }
    }
}

/// A condition, and what follows from it for the drill.
#[derive(Debug)]
pub(crate) struct Check {
    /// Its name in the JSON report.
    pub(crate) name: &'static str,
    pub(crate) verdict: Verdict,
    pub(crate) exit: Exit,
    applies: fn(&DrillOutcome) -> bool,
}

/// The checks, in their order. The last one always applies.
#[rustfmt::skip]
static CHECKS: [Check; 14] = {
    use Verdict::{Accepted, Diverged, Duplicate, Inconclusive, Lost, Review, Safe};
    [
        check("duplicate",             Duplicate,    Exit::Failure,      |drill| drill.has_result(Duplicate)),
        check("diverged",              Diverged,     Exit::Failure,      |drill| drill.has_result(Diverged)),
        check("inconclusive-scenario", Inconclusive, Exit::Inconclusive, |drill| drill.has_result(Inconclusive)),
        check("unfinished",            Inconclusive, Exit::Inconclusive, |drill| !drill.pending.is_empty()),
        check("blocked-scenarios",     Inconclusive, Exit::Inconclusive, |drill| Gap::BlockedScenarios.is_in(drill)),
        check("outside-scope",         Inconclusive, Exit::Inconclusive, |drill| Gap::OutsideScope.is_in(drill)),
        check("first-event-only",      Inconclusive, Exit::Inconclusive, |drill| Gap::FirstEventOnly.is_in(drill)),
        check("other-arguments",       Inconclusive, Exit::Inconclusive, |drill| Gap::OtherArguments.is_in(drill)),
        check("no-scenario",           Inconclusive, Exit::Inconclusive, |drill| Gap::NoScenario.is_in(drill)),
        check("fail-on-lost",          Lost,         Exit::Failure,      |drill| drill.fails_on_lost && drill.has_result(Lost)),
        check("lost",                  Lost,         Exit::Success,      |drill| drill.has_result(Lost)),
        check("accepted",              Accepted,     Exit::Success,      |drill| drill.has_result(Accepted)),
        check("review",                Review,       Exit::Success,      |drill| drill.has_result(Review)),
        check("safe",                  Safe,         Exit::Success,      |_| true),
    ]
};

const fn check(name: &'static str, verdict: Verdict, exit: Exit, applies: fn(&DrillOutcome) -> bool) -> Check {
    Check {
        name,
        verdict,
        exit,
        applies,
    }
}

impl DrillOutcome {
    /// Returns the check that decides the verdict and the exit code.
    pub(crate) fn decision(&self) -> &'static Check {
        let mut checks = CHECKS.iter();
        checks
            .find(|check| (check.applies)(self))
            .expect("the last check always applies")
    }

    pub(crate) fn verdict(&self) -> Verdict {
        self.decision().verdict
    }

    pub(crate) fn gaps(&self) -> impl Iterator<Item = Gap> {
        Gap::ALL.into_iter().filter(|gap| gap.is_in(self))
    }

    fn has_result(&self, verdict: Verdict) -> bool {
        self.results.iter().any(|result| result.verdict() == verdict)
    }
}
