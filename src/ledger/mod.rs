//! The only record of what happened. Every count is a sum over it.
//!
//! [`ScopeCounts`] has the counts of one scope and changes only under the lock of that scope's world. [`Ledger`] has the journal of
//! detailed entries. Counts are never evicted. The journal is bounded, and reports how many entries it evicted.

mod answering;
mod ascending;
mod bodies;
mod counts;
mod entries;
mod entry;
mod former_name;
mod journal;
mod outcome;
mod reply;
pub mod secrets;
mod seen;
pub(crate) mod summary;
mod text;
mod unmatched;

pub use bodies::{Bodies, Evictable, StoredBody};
pub use counts::{Correlation, Counts, Effect, Hash, OutcomeResult, ProviderCounts, ScopeCounts, hash};
pub use entries::RemovedEntries;
pub(crate) use entry::UNKNOWN_ROUTE;
pub use entry::{
    Arrival, Entry, FiredRule, LateFacts, MAX_SHOWN_BYTES, Peer, RecordedContent, RecordedResponse, RelayRecord,
    rfc3339,
};
pub(crate) use former_name::{FormerName, RenamedCounts};
pub use journal::{JournalChange, JournalLimits, Ledger};
pub use outcome::{Class, Fate, Outcome};
pub use reply::{Content, RenderBody, Reply};
pub use summary::RequestDetails;
pub use text::escape_non_utf8;
pub use unmatched::{NameCounts, UnmatchedRequests};

crate::renamed! {
    type Limits = JournalLimits;
    type Summary = ProviderCounts;
    type Body = StoredBody;
    type Answered = RecordedResponse;
    use Recorded = RecordedContent;
    type Fired = FiredRule;
    type Relayed = RelayRecord;
}
