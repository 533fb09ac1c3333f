//! The name of one run of a scenario, such as `2:no-answer`, `r1:read-fails` or `2:no-answer+lookup-fails`.

use std::fmt;
use std::str::FromStr;

use super::{BASELINE, History, Injection, Place, Redelivery, SCENARIOS, Scenario, Step, Subject, When};

/// A scenario at a call or a read. Without a number it stands for the scenario at all of them, or for one about the event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ScenarioName {
    /// The number of the call, from 0.
    pub(crate) call: Option<usize>,
    /// The number of the read, from 0.
    pub(crate) read: Option<usize>,
    pub(crate) scenario: &'static Scenario,
    /// The second fault that is added to it.
    pub(crate) second: Option<&'static Scenario>,
}

impl ScenarioName {
    pub(crate) const BASELINE: Self = Self::of(&BASELINE);

    pub(crate) const fn of(scenario: &'static Scenario) -> Self {
        Self {
            call: None,
            read: None,
            scenario,
            second: None,
        }
    }

    pub(crate) fn at_call(self, call: usize) -> Self {
        Self {
            call: Some(call),
            ..self
        }
    }

    pub(crate) fn with_second(self, second: Option<&'static Scenario>) -> Self {
        Self { second, ..self }
    }

    /// Returns the scenario that only holds the response to a call.
    pub(crate) fn held(call: usize) -> Self {
        Self::known("hang").at_call(call)
    }

    /// Returns the scenario in which the event comes again after a success.
    pub(crate) fn redelivered() -> Self {
        Self::known("redelivered-later")
    }

    pub(crate) fn days_pass() -> Self {
        Self::known("days-pass")
    }

    fn known(name: &str) -> Self {
        Self::of(find(name).expect("the table has this scenario"))
    }

    /// Returns whether this name stands for the other one.
    pub(crate) fn selects(self, other: Self) -> bool {
        let is_same_scenario = (self.scenario, self.second) == (other.scenario, other.second);
        let is_same_number = (self.call, self.read) == (other.call, other.read);
        (is_same_scenario || Some(self.scenario) == other.second) && (!self.has_number() || is_same_number)
    }

    /// Returns whether `--skip` with this name leaves out the other one: it selects that one, its first fault, or what it is a variant of.
    pub(crate) fn skips(self, other: Self) -> bool {
        let basic = other.last().variant_of.map(|basic| Self {
            call: other.call,
            ..Self::known(basic)
        });
        let first = other.second.map(|_| other.with_second(None));
        let mut names = [Some(other), first.filter(|first| *first != Self::BASELINE), basic].into_iter();
        names.any(|name| name.is_some_and(|name| self.selects(name)))
    }

    pub(crate) fn has_number(self) -> bool {
        self.call.is_some() || self.read.is_some()
    }

    /// Returns its second fault, or else its scenario.
    pub(crate) fn last(self) -> &'static Scenario {
        self.second.unwrap_or(self.scenario)
    }

    pub(crate) fn is_extended(self) -> bool {
        self.last().is_extended
    }

    pub(crate) fn has_fault(self, fault: Injection) -> bool {
        self.scenario.fault == fault || self.last().fault == fault
    }

    /// Returns the call that meets the first fault.
    pub(crate) fn faulted_call(self) -> Option<usize> {
        Some(self.call? + usize::from(self.scenario.place == Some(Place::Call(1))))
    }

    /// Returns its history. A second fault waits from the first fault on, or else from the end of the first delivery.
    pub(crate) fn history(self) -> History {
        let mut steps = self.scenario.steps.to_vec();
        if let Some([fault, rest @ ..]) = self.second.map(|second| second.steps) {
            steps.insert(1, *fault);
            steps.extend(rest);
        }
        steps.push(Step::Sweep);
        for step in &mut steps {
            match step {
                Step::Fault(fault) => match &mut fault.place {
                    Place::Call(call) => *call += self.call.unwrap_or_default(),
                    Place::Read(read) => *read += self.read.unwrap_or_default(),
                    Place::EveryCall | Place::AnyRead | Place::Recovery => {}
                },
                // After a second fault, the event comes again as it did after the first.
                Step::Redeliver {
                    when: When::AfterFault { even_after_success },
                    ..
                } => {
                    *even_after_success = matches!(self.scenario.redelivery, Redelivery::Always(_));
                }
                _ => {}
            }
        }
        History { steps }
    }

    /// Returns the name without its number.
    pub(crate) fn faults(self) -> String {
        match self.second {
            Some(second) => format!("{}+{}", self.scenario.name, second.name),
            None => self.scenario.name.to_owned(),
        }
    }

    fn parse(text: &str) -> Option<Self> {
        let (number, faults) = text
            .split_once(':')
            .map_or((None, text), |(number, faults)| (Some(number), faults));
        let mut name = match faults.split_once('+') {
            Some((first, second)) => Self::of(find(first)?).with_second(Some(find(second)?)),
            None => Self::of(find(faults)?),
        };
        let index = |number: &str| number.parse::<usize>().ok()?.checked_sub(1);
        match (number, name.scenario.subject) {
            (None, _) => {}
            (Some(_), Subject::Event) => return None,
            (Some(number), Subject::Read) => name.read = Some(index(number.strip_prefix('r')?)?),
            (Some(number), Subject::Call(_) | Subject::Recovery) => name.call = Some(index(number)?),
        }
        name.second
            .is_none_or(|second| name.scenario.can_precede(second))
            .then_some(name)
    }
}

fn all() -> impl Iterator<Item = &'static Scenario> {
    SCENARIOS.iter().chain([&BASELINE])
}

fn find(name: &str) -> Option<&'static Scenario> {
    all().find(|known| known.name == name)
}

impl fmt::Display for ScenarioName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.call, self.read) {
            (Some(call), _) => write!(f, "{}:{}", call + 1, self.faults()),
            (_, Some(read)) => write!(f, "r{}:{}", read + 1, self.faults()),
            _ => f.write_str(&self.faults()),
        }
    }
}

impl FromStr for ScenarioName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let names = |is_wanted: fn(Subject) -> bool| {
            let wanted = all().filter(|scenario| is_wanted(scenario.subject));
            wanted.map(|scenario| scenario.name).collect::<Vec<_>>().join(", ")
        };
        Self::parse(text).ok_or_else(|| {
            format!(
                "write a scenario, with the number of a call as in 2:no-answer or without: {}; or one of {}; \
                 or with the number of a read as in r1:read-fails or without: {}; \
                 or a second fault, alone or behind a first one that it can follow, as in 2:no-answer+lookup-fails: {}",
                names(|subject| matches!(subject, Subject::Call(_))),
                names(|subject| subject == Subject::Event),
                names(|subject| subject == Subject::Read),
                names(|subject| subject == Subject::Recovery),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::ScenarioName;

    fn name(text: &str) -> ScenarioName {
        text.parse().unwrap()
    }

    #[test]
    fn a_name_is_a_scenario_with_or_without_its_number_and_a_second_fault() {
        let valid =
            "2:no-answer 1:killed-after hang twins baseline r2:read-fails 1:no-answer+lookup-fails killed-in-pause";
        for text in valid.split(' ') {
            assert_eq!(name(text).to_string(), text);
        }
        let invalid =
            " 0:no-answer 2 2:nothing x:no-answer 1:twins 1:read-fails r1:hang twins+lookup-fails 1:hang+hang";
        for text in invalid.split(' ') {
            let error = text.parse::<ScenarioName>().unwrap_err();
            assert!(error.contains("2:no-answer"), "{text}");
        }
    }

    #[test]
    fn a_skipped_scenario_takes_those_along_that_build_on_it() {
        for (skipped, other, expected) in [
            ("no-answer", "1:no-answer+lookup-fails", true),
            ("lookup-fails", "1:no-answer+lookup-fails", true),
            ("killed", "1:no-answer+killed-in-pause", true),
            ("redelivered-later", "redelivered-last", true),
            ("2:no-answer", "1:no-answer+lookup-fails", false),
            ("lookup-fails", "1:no-answer", false),
            ("r1:read-fails", "r2:read-fails", false),
        ] {
            assert_eq!(name(skipped).skips(name(other)), expected, "{skipped} {other}");
        }
    }
}
