//! The steps of a client since the last reset of its scope.

use std::collections::VecDeque;

/// The number of steps that are kept.
const KEPT: usize = 400;
/// The number of steps that a failure shows.
const SHOWN: usize = 15;

/// The last steps of a client.
#[derive(Default)]
pub(crate) struct History(VecDeque<String>);

impl History {
    pub(crate) fn note(&mut self, step: String) {
        if self.0.len() == KEPT {
            self.0.pop_front();
        }
        self.0.push_back(step);
    }

    /// Lists the last steps that are related to a failure: rules for its provider, and steps with the same key or object.
    pub(crate) fn info(&self, failure: &str) -> String {
        let is_name = |word: &&str| {
            ["key=", "/orders/", "ch_", "/hooks/"]
                .iter()
                .any(|name| word.contains(name))
        };
        let names: Vec<&str> = failure.split([' ', ',', ')', '\n', '&', ']']).filter(is_name).collect();
        let is_rule_for = |step: &str| {
            let provider = step
                .split("\"provider\":\"")
                .nth(1)
                .and_then(|rest| rest.split('"').next());
            provider.is_some_and(|provider| failure.contains(&format!("{provider} ")))
        };
        let last = self.0.len().saturating_sub(1);
        let info = self.0.iter().enumerate().filter(|(n, step)| {
            *n == last
                || *step == "all rules were removed"
                || is_rule_for(step)
                || names.iter().any(|name| step.contains(name))
        });
        let mut lines: Vec<String> = info.map(|(n, step)| format!("  step {n}: {step}")).collect();
        lines.drain(..lines.len().saturating_sub(SHOWN));
        format!("last steps about the same, oldest first:\n{}", lines.join("\n"))
    }
}
