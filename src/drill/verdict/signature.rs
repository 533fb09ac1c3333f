//! How alike two requests or things are, although they come from different runs.
//!
//! What varies by itself is learned from two runs without faults. No count depends on a guess of what an id looks like: masks only rank
//! candidates.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use twox_hash::XxHash3_128;
use unicode_width::UnicodeWidthChar as _;

use crate::text::is_uuid;

/// Stands for the number of a run.
pub(crate) const RUN: &str = "{run}";

/// The values of something, without the number of its run.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Signature(Arc<[(String, FieldValue)]>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FieldValue {
    masked: String,
    /// None in a pattern, if its numbers or ids vary.
    exact: Option<String>,
    words: BTreeSet<String>,
    /// The hashes of the name, of `masked` and of the exact text. A run of many like calls compares each with each.
    hashes: [u64; 3],
}

/// A field that a pattern compares.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FieldTest {
    /// The hash of its name.
    name: u64,
    /// Whether its numbers and ids count, too.
    is_exact: bool,
}

impl FieldValue {
    fn hash_for(&self, test: FieldTest) -> u64 {
        self.hashes[if test.is_exact { 2 } else { 1 }]
    }
}

/// How well something fits a pattern. A greater score is better.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Score {
    /// The fields that are missing or have other words.
    misses: Reverse<usize>,
    /// The fields that differ only in numbers or ids.
    near_misses: Reverse<usize>,
    hits: usize,
    shared_words: usize,
}

impl Score {
    /// Returns whether all fields of the pattern have their words.
    pub(crate) fn fits(self) -> bool {
        self.misses() == 0
    }

    /// Returns whether they also have their numbers.
    pub(crate) fn is_perfect(self) -> bool {
        self.fits() && self.near_misses.0 == 0
    }

    /// Returns whether fewer fields differ than in another score.
    pub(crate) fn is_closer_than(self, other: Self) -> bool {
        (self.misses, self.near_misses) > (other.misses, other.near_misses)
    }

    /// Returns the number of the pattern's fields that lack their words.
    pub(crate) fn misses(self) -> usize {
        self.misses.0
    }
}

impl Signature {
    pub(crate) fn new<'f>(fields: impl IntoIterator<Item = (&'f str, &'f str)>, run: &str) -> Self {
        let value = |(name, value): (&str, &str)| {
            let (name, exact) = (without_run(name, run), without_run(value, run));
            let masked = masked(&exact);
            let hashes = [&name, &masked, &exact].map(|text| XxHash3_128::oneshot(text.as_bytes()).to_le_bytes());
            let hashes = hashes.map(|hash| u64::from_le_bytes(*hash.first_chunk().expect("half of a hash")));
            let (words, exact) = (words(&masked), Some(exact));
            (
                name,
                FieldValue {
                    masked,
                    exact,
                    words,
                    hashes,
                },
            )
        };
        let mut fields: Vec<_> = fields.into_iter().map(value).collect();
        fields.sort_by_key(|(_, value)| value.hashes[0]);
        Self(fields.into())
    }

    fn get(&self, name: &str) -> Option<&FieldValue> {
        self.0.iter().find(|(own, _)| own == name).map(|(_, value)| value)
    }

    /// Returns the pattern of what both have in common.
    pub(crate) fn common(&self, other: &Self) -> Self {
        let steady = self.0.iter().filter_map(|(name, own)| {
            let theirs = other.get(name).filter(|theirs| theirs.masked == own.masked)?;
            let exact = own.exact.clone().filter(|_| own.exact == theirs.exact);
            Some((name.clone(), FieldValue { exact, ..own.clone() }))
        });
        Self(steady.collect())
    }

    pub(crate) fn without(&self, field: &str) -> Self {
        Self(self.0.iter().filter(|(name, _)| name != field).cloned().collect())
    }

    pub(crate) fn has(&self, field: &str) -> bool {
        self.get(field).is_some()
    }

    /// Returns how well something fits this pattern.
    pub(crate) fn score(&self, other: &Self) -> Score {
        let mut score = Score::default();
        let mut rest = &other.0[..];
        for (_, own) in self.0.iter() {
            while let [(_, first), behind @ ..] = rest
                && first.hashes[0] < own.hashes[0]
            {
                rest = behind;
            }
            match rest {
                [(_, theirs), ..] if theirs.hashes[0] == own.hashes[0] => {
                    let is_other = theirs.hashes[1] != own.hashes[1];
                    if is_other && own.exact.is_none() && fits_masks(&own.masked, &theirs.masked) {
                        score.near_misses.0 += 1;
                    } else if is_other {
                        score.misses.0 += 1;
                        score.shared_words += own.words.intersection(&theirs.words).count();
                    } else if theirs.hashes[2] != own.hashes[2] && own.exact.is_some() {
                        score.near_misses.0 += 1;
                    } else {
                        score.hits += 1;
                    }
                }
                _ => score.misses.0 += 1,
            }
        }
        score
    }

    /// Iterates over what a perfect fit of this pattern must have: each field, with the hash of its value.
    pub(super) fn tests(&self) -> impl Iterator<Item = (FieldTest, u64)> {
        self.0.iter().map(|(_, value)| {
            let (name, is_exact) = (value.hashes[0], value.exact.is_some());
            let test = FieldTest { name, is_exact };
            (test, value.hash_for(test))
        })
    }

    /// Returns the hash of the value that a pattern's test finds here.
    pub(super) fn tested_value(&self, test: FieldTest) -> Option<u64> {
        let at = self.0.partition_point(|(_, value)| value.hashes[0] < test.name);
        let (_, value) = self.0.get(at)?;
        (value.hashes[0] == test.name).then(|| value.hash_for(test))
    }

    /// Returns the first field of this pattern that something lacks or has with other words, and both of its values.
    pub(crate) fn first_miss<'s>(&'s self, other: &'s Self) -> Option<[&'s str; 3]> {
        let (name, own) = self
            .0
            .iter()
            .find(|field| !Self([(*field).clone()].into()).score(other).fits())?;
        Some([name, &own.masked, other.get(name).map_or("", |theirs| &theirs.masked)])
    }

    /// Returns the value of a field, if it does not vary.
    pub(crate) fn exact(&self, name: &str) -> Option<&str> {
        self.get(name)?.exact.as_deref()
    }

    /// Returns it without its numbers and ids.
    pub(crate) fn shape(&self) -> Vec<(String, String)> {
        let fields = self.0.iter();
        let mut shape: Vec<_> = fields
            .map(|(name, value)| (masked(name), value.masked.clone()))
            .collect();
        shape.sort();
        shape
    }

    /// Returns the words of all values.
    pub(crate) fn words(&self) -> BTreeSet<String> {
        self.0.iter().flat_map(|(_, value)| &value.words).cloned().collect()
    }
}

/// An address or a path in which the parts that vary from run to run are wildcards.
#[derive(Clone, Debug, Default)]
pub(crate) struct TargetPattern {
    /// The parts, each with the separator that follows it. None if not even their number is steady.
    parts: Option<Vec<(Option<String>, String)>>,
    /// The whole target, if no part varies.
    literal: Option<String>,
}

impl TargetPattern {
    /// Learns the pattern from one target in two runs.
    pub(crate) fn new(first: &str, second: &str) -> Self {
        let literal = (first == second).then(|| first.to_owned());
        let (first, second) = (parts(first), parts(second));
        let steady = first
            .iter()
            .zip(&second)
            .map(|((own, separator), (other, _))| ((own == other).then(|| (*own).to_owned()), (*separator).to_owned()));
        Self {
            parts: (first.len() == second.len()).then(|| steady.collect()),
            literal,
        }
    }

    pub(crate) fn matches(&self, target: &str) -> bool {
        match &self.literal {
            Some(literal) => literal == target,
            None => self.matches_by(target, |own, part| own == part),
        }
    }

    pub(crate) fn varies(&self) -> bool {
        self.literal.is_none()
    }

    /// Returns whether a target matches if numbers and ids are ignored.
    pub(crate) fn matches_loosely(&self, target: &str) -> bool {
        self.matches_by(target, |own, part| masked(own) == masked(part))
    }

    fn matches_by(&self, target: &str, is_same: impl Fn(&str, &str) -> bool) -> bool {
        let Some(own) = &self.parts else { return true };
        let given = parts(target);
        let fits = |((own, _), (part, _)): (&(Option<String>, String), &(&str, &str))| {
            own.as_deref().is_none_or(|own| is_same(own, part))
        };
        own.len() == given.len() && own.iter().zip(&given).all(fits)
    }

    /// Writes it with `*` for what varies.
    pub(crate) fn wildcard(&self) -> String {
        let Some(parts) = &self.parts else {
            return "*".to_owned();
        };
        let parts = parts
            .iter()
            .flat_map(|(part, separator)| [part.as_deref().unwrap_or("*"), separator]);
        parts.collect::<String>().replace(RUN, "*")
    }
}

fn parts(target: &str) -> Vec<(&str, &str)> {
    const SEPARATORS: [char; 4] = ['/', ' ', '@', '#'];
    let parts = target.split_inclusive(SEPARATORS);
    parts
        .map(|part| part.split_at(part.trim_end_matches(SEPARATORS).len()))
        .collect()
}

pub(crate) fn without_run(text: &str, run: &str) -> String {
    if run.is_empty() {
        text.to_owned()
    } else {
        text.replace(run, RUN)
    }
}

/// Replaces each word that has a digit, and each UUID, by `#`.
pub(crate) fn masked(text: &str) -> String {
    let mut masked = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let length = match rest.get(..36).filter(|start| is_uuid(start)) {
            Some(uuid) => uuid.len(),
            None if first.is_alphanumeric() => {
                let ends_word = |c: char| !c.is_alphanumeric() || is_unspaced(c) != is_unspaced(first);
                rest.find(ends_word).unwrap_or(rest.len())
            }
            None => first.len_utf8(),
        };
        let (word, behind) = rest.split_at(length);
        // n8n signs messages with a link to the workflow, and one in sixteen of its ids has no digit.
        let is_id = word.contains(|c: char| c.is_ascii_digit()) || (length == 16 && masked.ends_with("/workflow/"));
        masked.push_str(if is_id { "#" } else { word });
        rest = behind;
    }
    masked
}

/// Returns whether a letter is of a script in which no space ends a word: a wide one of East Asia, Thai, Lao, Myanmar or Khmer.
pub(crate) fn is_unspaced(letter: char) -> bool {
    !letter.is_ascii()
        && (letter.width() == Some(2)
            || matches!(letter, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}'))
}

/// Returns whether a text is a masked one with any token in place of each masked token. A random token can happen to have no digit.
fn fits_masks(pattern: &str, text: &str) -> bool {
    let ends_token = |c: char| !c.is_alphanumeric() && !"#-_".contains(c);
    let (own, theirs) = (pattern.split(ends_token), text.split(ends_token));
    pattern.matches(ends_token).eq(text.matches(ends_token))
        && own
            .zip(theirs)
            .all(|(own, theirs)| own == theirs || (own.contains('#') && !theirs.is_empty()))
}

/// Returns the words of a text in lower case, without numbers.
pub(crate) fn words(text: &str) -> BTreeSet<String> {
    let text = text.replace(RUN, " ");
    let words = text.split(|c: char| !c.is_alphanumeric());
    let words = words.filter(|word| !word.is_empty() && !word.contains(|c: char| c.is_ascii_digit()));
    words.map(str::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::{Signature, TargetPattern, masked};

    #[test]
    fn a_uuid_is_masked_whatever_its_groups_begin_with() {
        let uuid = |group: &str| masked(&format!("key 0f8fad5b-{group}-469f-a165-70867728950e."));
        assert_eq!([uuid("1234"), uuid("a234"), uuid("abcd")], ["key #."; 3]);
    }

    #[test]
    fn the_id_in_a_link_to_a_workflow_is_masked_without_a_digit() {
        let link = |id: &str| masked(&format!("<http://n8n.test/workflow/{id}?utm_source=n8n>"));
        assert_eq!(link("aBcDeFgHiJkLmNoP"), link("aBcDeFgH1JkLmNoP"));
        assert_ne!(link("orders"), link("refunds"));
    }

    #[test]
    fn what_varies_without_a_fault_is_not_compared() {
        let of = |run: &str, nonce: &str, item: &str| {
            Signature::new([("order", run), ("nonce", nonce), ("item", item)], run)
        };
        let pattern = of("308", "left", "seat 1").common(&of("309", "right", "seat 1"));
        assert!(pattern.score(&of("310", "up", "seat 1")) > pattern.score(&of("310", "left", "seat 2")));
        assert!(!pattern.score(&of("310", "left", "table 1")).fits());
    }

    #[test]
    fn a_random_token_fits_whatever_its_characters() {
        let of = |token: &str| Signature::new([("url", token)], "");
        let pattern = of("up?id=a1b").common(&of("up?id=c2d"));
        for (text, fits) in [
            ("up?id=abc", true),
            ("up?id=a-1_b", true),
            ("down?id=abc", false),
            ("up?id=", false),
        ] {
            assert_eq!(pattern.score(&of(text)).fits(), fits, "{text}");
        }
        assert!(
            !of("id=1").common(&of("id=1")).score(&of("id=a")).fits(),
            "a steady number is no token"
        );
    }

    #[test]
    fn a_target_keeps_its_steady_parts() {
        let pattern = TargetPattern::new("POST a.example/carts/xy/{run}", "POST a.example/carts/zz/{run}");
        assert_eq!(pattern.wildcard(), "POST a.example/carts/*/*");
        assert!(pattern.matches("POST a.example/carts/q/{run}") && !pattern.matches("POST a.example/users/q/{run}"));
    }
}
