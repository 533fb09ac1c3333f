//! Finds the patterns that a signature fits perfectly, without scoring each. A job of many calls would otherwise compare each with each.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use super::signature::{FieldTest, Signature};

/// The positions of some patterns, by the fields that they test and the values that they want there.
#[derive(Clone, Debug, Default)]
pub(super) struct PatternIndex(BTreeMap<Vec<FieldTest>, HashMap<Vec<u64>, Vec<usize>>>);

impl PatternIndex {
    pub(super) fn new<'p>(patterns: impl IntoIterator<Item = &'p Signature>) -> Self {
        let mut index = Self::default();
        for (at, pattern) in patterns.into_iter().enumerate() {
            let (tests, values) = pattern.tests().unzip();
            index.0.entry(tests).or_default().entry(values).or_default().push(at);
        }
        index
    }

    /// Returns the positions of the patterns whose score for a signature is perfect, in order. Every other pattern scores lower.
    pub(super) fn perfect_fits(&self, signature: &Signature) -> Vec<usize> {
        let fitting = self.0.iter().filter_map(|(tests, by_values)| {
            let values: Option<Vec<_>> = tests.iter().map(|test| signature.tested_value(*test)).collect();
            by_values.get(&values?)
        });
        let mut positions: Vec<_> = fitting.flatten().copied().collect();
        positions.sort_unstable();
        positions
    }
}

/// Finds the partner of each item of one run in another run: the best fit among those that `may_pair` allows.
pub(crate) fn pair(
    first: &[&Signature],
    second: &[&Signature],
    may_pair: impl Fn(usize, usize) -> bool,
) -> Vec<Option<usize>> {
    let (mut partners, mut is_taken) = (vec![None; first.len()], vec![false; second.len()]);
    let index = PatternIndex::new(first.iter().copied());
    // Perfect fits take their partners first, so only the rest is compared each with each.
    for is_perfect in [true, false] {
        let unpaired: Vec<_> = (0..first.len()).filter(|own| partners[*own].is_none()).collect();
        let mut candidates = Vec::new();
        for other in (0..second.len()).filter(|other| !is_taken[*other]) {
            let owns = match is_perfect {
                true => &index.perfect_fits(second[other]),
                false => &unpaired,
            };
            let allowed = owns.iter().filter(|own| may_pair(**own, other));
            candidates.extend(allowed.map(|&own| (Reverse(first[own].score(second[other])), own, other)));
        }
        candidates.sort_unstable();
        for (_, own, other) in candidates {
            if partners[own].is_none() && !is_taken[other] {
                (partners[own], is_taken[other]) = (Some(other), true);
            }
        }
    }
    partners
}

#[cfg(test)]
mod tests {
    use super::{PatternIndex, Signature, pair};

    /// Returns every signature whose two fields are missing or have one of a few values.
    fn signatures() -> Vec<Signature> {
        let values = [None, Some("seat 1"), Some("seat 2"), Some("table 1")];
        let all = values.into_iter().flat_map(|item| values.map(|note| [item, note]));
        let fields = |values| ["item", "note"].into_iter().zip::<[_; 2]>(values);
        all.map(|values| Signature::new(fields(values).filter_map(|(name, value)| Some((name, value?))), ""))
            .collect()
    }

    #[test]
    fn the_index_finds_exactly_the_patterns_with_a_perfect_score() {
        let all = signatures();
        let common = all.iter().flat_map(|one| all.iter().map(|other| one.common(other)));
        let patterns: Vec<_> = common.collect();
        let index = PatternIndex::new(&patterns);
        for signature in &all {
            let perfect = (0..patterns.len()).filter(|at| patterns[*at].score(signature).is_perfect());
            assert_eq!(index.perfect_fits(signature), perfect.collect::<Vec<_>>());
        }
    }

    #[test]
    fn equal_items_are_paired_without_looking_at_the_others() {
        let seats = (0..300).map(|seat| Signature::new([("item", format!("seat {seat}").as_str())], ""));
        let (seats, changed) = (seats.collect::<Vec<_>>(), Signature::new([("item", "seat 999")], ""));
        let first: Vec<_> = seats.iter().collect();
        let second: Vec<_> = seats[1..].iter().rev().chain([&changed]).collect();
        let looks = std::cell::Cell::new(0);
        let partners = pair(&first, &second, |_, _| {
            looks.set(looks.get() + 1);
            true
        });
        assert_eq!(partners, (0..300).rev().map(Some).collect::<Vec<_>>());
        assert_eq!(looks.get(), 300);
    }
}
