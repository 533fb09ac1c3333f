//! The one definition of "the same thing again", for mocks, provider files, relays and deliveries.
//!
//! A fingerprint is a hash of decoded content. Two requests have the same one if they differ only in their encoding, or in what a client
//! makes anew on each try. Decoding must lose nothing: what cannot be decoded exactly is hashed by its bytes. That may miss a duplicate,
//! but it never merges two different things.
//!
//! [`http`] and [`email`] are the entry points. `docs/duplicates.md` has the rules for users.

pub(crate) mod email;
mod form;
pub(crate) mod http;
pub(crate) mod json;
mod parts;

use twox_hash::XxHash3_128;

use crate::ledger::{Correlation, Hash};

/// The names that lead to a field of a body, the outermost first.
pub(crate) type FieldPath = Vec<String>;

/// Hashes a list of values. Each is hashed with its length, so that different lists have different hashes.
///
/// The hash is XXH3: fast, and not cryptographic. Ids that must stay the same in every release use [`crate::ledger::hash`].
pub(crate) fn hash<'a>(values: impl IntoIterator<Item = &'a [u8]>) -> Hash {
    /// The size in bytes above which a value is hashed by itself, so that it is not copied.
    const LONG: usize = 128;
    let mut all = Vec::with_capacity(256);
    for value in values {
        all.extend_from_slice(&(value.len() as u64).to_le_bytes());
        if value.len() > LONG {
            all.extend_from_slice(&hash_bytes(value));
        } else {
            all.extend_from_slice(value);
        }
    }
    hash_bytes(&all)
}

fn hash_bytes(bytes: &[u8]) -> Hash {
    XxHash3_128::oneshot(bytes).to_le_bytes()
}

/// Returns one hash for the content of a whole attempt. The last correlations of an attempt are those of its content, and an email has
/// one for each recipient.
pub(crate) fn of_attempt(correlations: &[Correlation]) -> Hash {
    match correlations.chunk_by(|one, other| one.by == other.by).next_back() {
        None => Hash::default(),
        Some([only]) => only.hash,
        Some(all) => hash(all.iter().map(|correlation| &correlation.hash[..])),
    }
}
