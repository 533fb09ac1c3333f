//! Which further branches of a trigger get an event of their own. Pure functions.

use super::doubts::UnreachedWrite;
use crate::drill::outcome::DrillOutcome;
use crate::drill::verdict::Doubt;
use crate::drill::wording::in_quotes;

/// The most further branches of one trigger that are drilled.
const MAX_BRANCHES: usize = 6;

/// The search for events that reach the writes which the first event did not.
#[derive(Debug)]
pub(crate) struct BranchSearch {
    /// The writes to try first, even if an earlier event has reached them.
    required: Vec<String>,
    unreached: Vec<UnreachedWrite>,
    tried: Vec<String>,
}

impl BranchSearch {
    pub(crate) fn new(required: Vec<String>, mut unreached: Vec<UnreachedWrite>) -> Self {
        // A write with Retry On Fail is the likeliest duplicate.
        unreached.sort_by_key(|write| !write.retries);
        Self {
            required,
            unreached,
            tried: Vec::new(),
        }
    }

    /// Returns the write that the next event should reach.
    pub(crate) fn next_write(&mut self) -> Option<String> {
        let mut writes = self
            .required
            .iter()
            .chain(self.unreached.iter().map(|write| &write.node));
        let next = writes
            .find(|node| !self.tried.contains(node))
            .filter(|_| self.tried.len() < MAX_BRANCHES)?
            .clone();
        self.tried.push(next.clone());
        Some(next)
    }

    /// Takes the writes that the drill of a branch has not reached either.
    pub(crate) fn note_unreached(&mut self, by_branch: &[UnreachedWrite]) {
        self.unreached.retain(|write| by_branch.contains(write));
    }

    pub(crate) fn has_begun(&self) -> bool {
        !self.tried.is_empty()
    }

    /// Notes in the first drill's outcome what no event has reached. If events were chosen for that, a write with Retry On Fail is too
    /// likely a duplicate to pass.
    pub(crate) fn conclude(&self, outcome: &mut DrillOutcome, has_searched: bool) {
        outcome.unreached = self.unreached.iter().map(|write| in_quotes(&write.node)).collect();
        if let Some(write) = self
            .unreached
            .iter()
            .find(|write| write.retries)
            .filter(|_| has_searched)
        {
            let text = format!(
                "{} writes with Retry On Fail, and no event reached it.",
                in_quotes(&write.node)
            );
            outcome.add_doubt(Doubt::Replaced(text));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{BranchSearch, DrillOutcome, MAX_BRANCHES, UnreachedWrite};
    use crate::drill::verdict::Verdict;

    /// A name in capitals has Retry On Fail.
    fn writes(names: &str) -> Vec<UnreachedWrite> {
        let write = |name: char| UnreachedWrite {
            node: name.to_string(),
            retries: name.is_uppercase(),
        };
        names.chars().map(write).collect()
    }

    fn order(mut search: BranchSearch) -> String {
        std::iter::from_fn(|| search.next_write()).collect()
    }

    #[test]
    fn required_writes_come_first_and_then_those_that_retry() {
        assert_eq!(
            order(BranchSearch::new(vec!["r".to_owned(), "b".to_owned()], writes("abC"))),
            "rbCa"
        );
        assert_eq!(
            order(BranchSearch::new(Vec::new(), writes("abcdefgh"))).len(),
            MAX_BRANCHES
        );
    }

    #[test]
    fn a_write_that_another_branch_has_reached_gets_no_event() {
        let mut search = BranchSearch::new(Vec::new(), writes("abc"));
        assert_eq!(search.next_write().as_deref(), Some("a"));
        search.note_unreached(&writes("cd"));
        assert_eq!(order(search), "c");
    }

    #[test]
    fn only_an_unreached_write_that_retries_keeps_a_searched_drill_from_passing() {
        for (unreached, has_searched, verdict) in [
            ("aB", true, Verdict::Inconclusive),
            ("aB", false, Verdict::Safe),
            ("ab", true, Verdict::Safe),
        ] {
            let mut outcome = DrillOutcome::default();
            BranchSearch::new(Vec::new(), writes(unreached)).conclude(&mut outcome, has_searched);
            assert_eq!((outcome.verdict(), outcome.unreached.len()), (verdict, 2));
        }
    }
}
