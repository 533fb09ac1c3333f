//! The scenarios: what goes wrong in a run. To add one, add a row to [`SCENARIOS`].

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// One way in which a run goes wrong.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Scenario {
    /// The name that users write.
    pub(crate) name: &'static str,
    /// What happens, to follow "When": `{call}` stands for the call and `{event}` for what people call one event.
    pub(crate) story: &'static str,
    /// The column of the report's table that shows it.
    pub(crate) column: &'static str,
    pub(crate) point: Point,
    pub(crate) fault: Injection,
    pub(crate) redelivery: Redelivery,
    pub(crate) applies: Applies,
}

/// The moment at which a fault meets its call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Point {
    BeforeCommit,
    AfterCommit,
    /// Before the commit of the call that follows it.
    NextCall,
    /// The scenario is about the event, and takes no call number.
    Event,
}

/// What is done to the call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Injection {
    None,
    /// The connection closes.
    Drop,
    /// The connection closes on each try, until the client gives up or uses another key.
    DropEveryTry,
    /// The connection closes, and searches do not find what the call created.
    DropAndLag,
    /// A gateway responds with this status, or with the protocol's usual error.
    Error(Option<u16>),
    /// The provider rejects the call with this status, or with its usual error.
    Refuse(Option<u16>),
    /// The call waits until its client gives up, or up to the hold limit.
    Hold,
    /// As `Hold`, and it commits once the client's retries have ended.
    CommitLate,
    /// The worker, or else the drilled command, is killed.
    Kill,
    /// Each call waits until the other copy of the event has come as far.
    Align,
}

/// When the event comes again. It always does so once after an error, as from a webhook sender or a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Redelivery {
    AfterError,
    /// Also after a success, with this pause.
    Always(Duration),
    Concurrent,
    /// Again and again while the call is held.
    WhileHeld,
    /// Never, but a person presses Retry on the failed execution in n8n.
    ManualRetry,
}

/// The calls for which a scenario can show something new.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Applies {
    Always,
    Http,
    Sql,
    NotSql,
    /// Calls that a client can repeat without a second effect. Any other is a duplicate at its first retry.
    Repeatable,
    /// Calls to a provider whose search lags.
    LaggingSearch,
    /// Calls for which the `killed-after` of the call before is not run. That is the same moment.
    NoCallBefore,
}

/// The run without a fault, with which all others are compared.
pub(crate) static BASELINE: Scenario = Scenario {
    name: "baseline",
    story: "nothing fails",
    column: "baseline",
    point: Point::Event,
    fault: Injection::None,
    redelivery: Redelivery::AfterError,
    applies: Applies::Always,
};

/// All scenarios. Of those that show one finding, the first is given as its example, so the quick ones come first.
#[rustfmt::skip]
pub(crate) static SCENARIOS: [Scenario; 19] = {
    use {Applies::*, Injection::*, Point::*, Redelivery::*};
    const fn row(
        name: &'static str, column: &'static str, (point, fault): (Point, Injection), redelivery: Redelivery, applies: Applies,
        story: &'static str,
    ) -> Scenario {
        Scenario { name, story, column, point, fault, redelivery, applies }
    }
    const LATER: Redelivery = Redelivery::Always(Duration::from_secs(2));
    const AT_ONCE: Redelivery = Redelivery::Always(Duration::ZERO);
    const ANY: Applies = Applies::Always;
    [
        row("never-arrived", "not arrived", (BeforeCommit, Drop), AfterError, ANY, "{call} never arrives"),
        row("no-answer", "no response", (AfterCommit, Drop), AfterError, ANY, "the response to {call} is lost"),
        row("error-answer", "error", (AfterCommit, Error(Option::None)), AfterError, ANY, "{call} commits but gets a gateway error"),
        row("error-500", "error", (AfterCommit, Error(Some(500))), AfterError, Http, "{call} commits but gets a 500"),
        row("error-503", "error", (AfterCommit, Error(Some(503))), AfterError, Http, "{call} commits but gets a 503"),
        row("error-504", "error", (AfterCommit, Error(Some(504))), AfterError, Http, "{call} commits but gets a 504"),
        row("rate-limited", "not arrived", (BeforeCommit, Refuse(Some(429))), AfterError, Http, "{call} is rejected with a 429"),
        row("commit-fails", "not arrived", (BeforeCommit, Refuse(Option::None)), AfterError, Sql, "the commit of {call} fails"),
        row("outage", "no response", (AfterCommit, DropEveryTry), AfterError, Repeatable, "every try of {call} loses its response"),
        row("search-lag", "no response", (AfterCommit, DropAndLag), AT_ONCE, LaggingSearch, "the response to {call} is lost and no search finds it yet"),
        row("killed", "killed", (AfterCommit, Kill), AfterError, ANY, "the process is killed before the response to {call}"),
        row("killed-after", "killed", (NextCall, Kill), AfterError, ANY, "the process is killed after {call}"),
        row("killed-before", "killed", (BeforeCommit, Kill), AfterError, NoCallBefore, "the process is killed before {call} commits"),
        row("twins", "event again", (Event, Align), Concurrent, ANY, "the {event} arrives twice at once"),
        row("redelivered-later", "event again", (Event, Injection::None), LATER, ANY, "the {event} arrives again after a success"),
        row("hang", "timeout", (AfterCommit, Hold), AfterError, ANY, "the response to {call} does not come"),
        row("lease", "event again", (AfterCommit, Hold), WhileHeld, ANY, "the {event} arrives again while {call} waits for its response"),
        row("late-commit", "timeout", (BeforeCommit, CommitLate), AfterError, NotSql, "{call} commits after its client gave up"),
        row("manual-retry", "no response", (AfterCommit, Drop), ManualRetry, ANY, "the response to {call} is lost and a person presses Retry"),
    ]
};

impl Scenario {
    /// Returns whether it can take as long as the hold limit.
    pub(crate) fn waits(&self) -> bool {
        matches!(self.fault, Injection::Hold | Injection::CommitLate)
    }

    /// Returns its place in [`SCENARIOS`]. The baseline comes before all.
    pub(crate) fn rank(&self) -> Option<usize> {
        SCENARIOS.iter().position(|known| known == self)
    }
}

/// Lists the scenarios for `--help`, each with its story.
pub(crate) fn scenario_list() -> String {
    let mut list = "Scenarios:".to_owned();
    for scenario in &SCENARIOS {
        let story = scenario.story.replace("{call}", "a call").replace("{event}", "event");
        list += &format!("\n  {:<18} {story}", scenario.name);
    }
    list
}

/// A scenario at a call, such as `2:no-answer`. Without a call it stands for the scenario at every call, or for one about the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScenarioName {
    /// The number of the call, from 0.
    pub(crate) call: Option<usize>,
    pub(crate) scenario: &'static Scenario,
}

impl ScenarioName {
    pub(crate) const BASELINE: Self = Self {
        call: None,
        scenario: &BASELINE,
    };

    /// Returns the scenario that only holds the response to a call.
    pub(crate) fn held(call: usize) -> Self {
        let scenario = SCENARIOS.iter().find(|scenario| scenario.fault == Injection::Hold);
        Self {
            call: Some(call),
            scenario: scenario.expect("the table has a hold"),
        }
    }

    /// Returns whether this name stands for the other one.
    pub(crate) fn selects(self, other: Self) -> bool {
        self.scenario == other.scenario && (self.call.is_none() || self.call == other.call)
    }

    /// Returns the call that meets the fault.
    pub(crate) fn faulted_call(self) -> Option<usize> {
        Some(self.call? + usize::from(self.scenario.point == Point::NextCall))
    }
}

impl fmt::Display for ScenarioName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.call {
            Some(call) => write!(f, "{}:{}", call + 1, self.scenario.name),
            None => f.write_str(self.scenario.name),
        }
    }
}

impl FromStr for ScenarioName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let all = || SCENARIOS.iter().chain([&BASELINE]);
        let read = || {
            let (call, name) = match text.split_once(':') {
                Some((call, name)) => (Some(call.parse::<usize>().ok()?.checked_sub(1)?), name),
                None => (None, text),
            };
            let scenario = all().find(|known| known.name == name)?;
            (call.is_none() || scenario.point != Point::Event).then_some(Self { call, scenario })
        };
        let names = |of_event: bool| {
            let wanted = all().filter(|scenario| (scenario.point == Point::Event) == of_event);
            wanted.map(|scenario| scenario.name).collect::<Vec<_>>().join(", ")
        };
        read().ok_or_else(|| {
            let (of_calls, of_event) = (names(false), names(true));
            format!("write a scenario, with the number of a call as in 2:no-answer or without: {of_calls}; or one of {of_event}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::ScenarioName;

    #[test]
    fn a_name_is_a_scenario_with_or_without_its_call() {
        for text in ["2:no-answer", "1:killed-after", "hang", "twins", "baseline"] {
            assert_eq!(text.parse::<ScenarioName>().unwrap().to_string(), text);
        }
        for text in ["", "0:no-answer", "2", "2:nothing", "x:no-answer", "1:twins"] {
            assert!(
                text.parse::<ScenarioName>().unwrap_err().contains("2:no-answer"),
                "{text}"
            );
        }
    }
}
