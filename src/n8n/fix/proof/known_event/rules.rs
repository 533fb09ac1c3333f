//! Whether a repair does worse than its original with an event that it knows. Pure functions.

use super::edits::Edit;
use super::writes::Write;
use crate::drill::wording::times;
use crate::n8n::drill::DeliveryEnd;
use crate::terminal::printable;

/// What one delivery did.
#[derive(Debug, Default)]
pub(super) struct Seen {
    pub(super) end: DeliveryEnd,
    pub(super) writes: Vec<Write>,
}

impl Seen {
    /// Returns whether what an edit has brought has taken effect.
    pub(super) fn has_new_write(&self, edit: &Edit) -> bool {
        self.new_writes(edit).next().is_some()
    }

    fn new_writes(&self, edit: &Edit) -> impl Iterator<Item = &Write> {
        let writes = self.writes.iter();
        writes.filter(|write| write.category.is_some() && write.has(&edit.trace))
    }
}

/// Says how the repair fails on an unchanged repeat.
pub(super) fn failed_repeat(repaired: &Seen) -> Option<String> {
    let failure = printable(repaired.end.failure.as_ref()?.trim_end_matches('.'));
    Some(format!(
        "The second delivery of the same event ended well before the repair, and now fails: {failure}."
    ))
}

/// Names the writes with new values that the repair leaves out, although it tells nobody.
pub(super) fn skipped(edit: &Edit, original: &Seen, repaired: &Seen) -> Vec<String> {
    if repaired.end.failure.is_some() || repaired.end.has_failed_later {
        return Vec::new();
    }
    let mut made: Vec<_> = repaired.writes.iter().filter(|write| write.has(&edit.trace)).collect();
    let mut missing = Vec::new();
    for wanted in original.new_writes(edit) {
        let like = (0..made.len()).filter(|at| made[*at].is_like(wanted));
        match like.min_by_key(|at| made[*at].category.is_none()) {
            Some(at) => _ = made.swap_remove(at),
            None => missing.push(format!(
                "{}: when {}, the original makes this write. The repair skips it and ends well.",
                wanted.name, edit.story
            )),
        }
    }
    missing
}

/// Names the writes of its first delivery that the repair makes again, more often than the original writes earlier items.
pub(super) fn repeated(edit: &Edit, first: &Seen, original: &Seen, repaired: &Seen) -> Vec<String> {
    let is_earlier = |write: &&Write| write.adds_up && !write.has(&edit.trace);
    // An alert about a failure is no repeat.
    let is_repeat = |write: &&Write| {
        first
            .writes
            .iter()
            .any(|one| one.is_like(write) && one.text == write.text)
    };
    let repeats: Vec<_> = repaired.writes.iter().filter(is_earlier).filter(is_repeat).collect();
    let more_often = |write: &&Write| {
        let earlier = original.writes.iter().filter(is_earlier);
        let before = earlier.filter(|other| other.is_like(write)).count();
        let after = repeats.iter().filter(|other| other.is_like(write)).count();
        (after > before).then(|| {
            let (name, story, often) = (&write.name, &edit.story, times(after - before));
            format!("{name}: when {story}, the repair writes an earlier item {often} more than the original.")
        })
    };
    repeats.iter().filter_map(more_often).collect()
}
