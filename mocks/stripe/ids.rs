//! Ids and other texts that are derived from existing data, so they need no memory.

use std::sync::Arc;

use crate::attempt::hash;

const LETTERS: &[u8; 62] = b"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

/// How the ids of new objects are chosen.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NewIds<'i> {
    /// Randomly.
    Random,
    /// As given, by prefix. An object whose prefix has no id here gets one derived from the first.
    Chosen(&'i [(&'static str, &'i str)]),
}

impl<'i> NewIds<'i> {
    /// Returns the given id for this prefix.
    pub(crate) fn chosen(self, prefix: &str) -> Option<&'i str> {
        let Self::Chosen(chosen) = self else { return None };
        chosen.iter().find(|(own, _)| *own == prefix).map(|(_, id)| *id)
    }

    /// Returns the id of a new object, unless ids are random.
    pub(crate) fn made(self, prefix: &str) -> Option<Arc<str>> {
        let Self::Chosen(chosen) = self else { return None };
        let own = chosen.iter().find(|(own, _)| *own == prefix);
        Some(match (own, chosen.first()) {
            (Some((_, id)), _) => (*id).into(),
            (None, Some((_, first))) => beside(prefix, first),
            (None, None) => return None,
        })
    }
}

/// Returns whether a user may choose this id. It must fit into a path.
pub(crate) fn is_valid_id(id: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    (1..=255).contains(&id.len()) && id.bytes().all(is_allowed)
}

/// Derives the id of an object that is created together with another.
pub(crate) fn beside(prefix: &str, id: &str) -> Arc<str> {
    [prefix, &letters(&[b"beside", id.as_bytes()], 24)].concat().into()
}

/// Derives letters and digits from a hash of the parts. Equal parts give equal letters.
pub(crate) fn letters(parts: &[&[u8]], length: usize) -> String {
    let bytes = hash(parts.iter().copied());
    let letter = |i: usize| {
        let mixed = usize::from(bytes[i % 16]) + usize::from(bytes[(i * 7 + 3) % 16]) * (i / 16 + 1);
        char::from(LETTERS[mixed % LETTERS.len()])
    };
    (0..length).map(letter).collect()
}

/// Derives the id of an object that belongs to exactly one other: `ch_1` has the card `card_1`.
pub(crate) fn sibling(prefix: &str, id: &str) -> String {
    let rest = id.split_once('_').map_or(id, |(_, rest)| rest);
    [prefix, rest].concat()
}
