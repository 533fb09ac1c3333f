//! What a request did at its provider, in words that all providers share.

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use serde::{Deserialize, Serialize};

use super::{Effect, Hash};
use crate::client::ToolArguments;

/// The decoded values of a request, by name. A nested one has a dotted name.
pub(crate) type Fields = BTreeMap<String, String>;

/// The `summary` of an attempt in `GET /_events`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Summary {
    /// What people call the provider: `Stripe`, or the name of a host.
    pub(crate) service: String,
    pub(crate) transport: Transport,
    /// Where the request went: `POST api.shop.example/orders`.
    pub(crate) endpoint: String,
    pub(crate) fields: Fields,
    /// The idempotency key or message id that the client sent.
    pub(crate) key: Option<String>,
    /// Where the provider takes a key that it enforces. None if it accepts duplicates.
    pub(crate) key_place: Option<String>,
    /// The header that takes the key, if that place is a header.
    pub(crate) key_header: Option<String>,
    /// For how many seconds the provider keeps such a key.
    #[serde(default)]
    pub(crate) key_life: Option<u64>,
    /// Whether the request was rejected because its key was used with other parameters.
    pub(crate) key_mismatch: bool,
    /// What else the service offers against a duplicate of this request.
    #[serde(default)]
    pub(crate) advice: Option<String>,
    /// Whether ackdrop knows what the real service does with this request. If not, the changes are assumed from its method and path.
    pub(crate) modelled: bool,
    /// Whether the real service's search finds new objects only after a delay.
    pub(crate) search_lags: bool,
    /// Whether the provider describes how it declines this request.
    #[serde(default)]
    pub(crate) can_decline: bool,
    /// What tells a decline from a success, if its status does not: a path with dots, then the values there that mean a decline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) decline_field: Option<Vec<String>>,
    /// Whether the provider does work of its own when time passes, such as collecting an invoice.
    #[serde(default)]
    pub(crate) has_later_work: bool,
    pub(crate) changes: Vec<Change>,
    /// The ids of what no longer counts because of these changes, such as the items of a voided invoice.
    #[serde(default)]
    pub(crate) cancels: Vec<String>,
    /// What the scripted model did, if the request offered it tools.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) model: Option<ModelTurn>,
}

/// A turn of the scripted model in which it was offered tools.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ModelTurn {
    /// The names of the offered tools.
    pub(crate) tools: Vec<String>,
    /// The tool whose result the request brought.
    pub(crate) follows: Option<String>,
    /// The tool that the model called.
    pub(crate) calls: Option<String>,
    /// Whether it called that tool again, because the tool had failed.
    pub(crate) is_retry: bool,
    /// Whether it would do so after a fault.
    pub(crate) may_retry: bool,
    /// Whether the request has the number of a drill's run in it.
    pub(crate) shows_run: bool,
    /// Which arguments the model made up in a drill, if the tool that it called has optional ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) arguments: Option<ToolArguments>,
}

/// The protocol of an attempt.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Transport {
    #[default]
    Http,
    Smtp,
    Sql,
    Tcp,
}

/// One thing that a request created, changed or left unchanged. An email is one for each recipient.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) action: Action,
    pub(crate) category: Category,
    /// The kind of effect: `charge`, `email`, `row`.
    pub(crate) kind: String,
    /// The provider's id of the thing; empty if it has none.
    pub(crate) id: String,
    pub(crate) count: u64,
    /// Who or what received it: an address, a channel, a table or a path.
    pub(crate) target: String,
    /// What a person would recognize it by: a subject, a text or an amount.
    pub(crate) title: Option<String>,
    /// A hash that is equal for equal content, as for `duplicates` in `/_stats`. None if the content is not visible.
    pub(crate) content: Option<String>,
    /// Its own values, if they are not those of the whole request.
    pub(crate) fields: Option<Fields>,
    /// The numbers that an SQL statement wrote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) numbers: Option<WrittenNumbers>,
}

/// The numbers that an SQL statement wrote. Its hashes can be compared only with others of the same server process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct WrittenNumbers {
    /// A hash of the values that select its rows.
    pub(crate) rows: String,
    /// What each column got. A column that got only a text or a time is left out.
    pub(crate) columns: BTreeMap<String, ColumnValue>,
}

/// What a statement wrote to a column.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ColumnValue {
    /// A value that the database calculated from the old one.
    Added,
    /// NULL.
    Cleared,
    /// The numbers with this hash.
    #[serde(untagged)]
    Hash(String),
}

/// Returns whether the whole name of a column or field says that it is meant to grow with each try. Case and separators do not count.
pub(crate) fn counts_tries(name: &str) -> bool {
    const TRY_COUNTERS: [&str; 11] = [
        "attempt",
        "attempts",
        "attemptcount",
        "try",
        "tries",
        "trycount",
        "retry",
        "retries",
        "retrycount",
        "version",
        "lockversion",
    ];
    TRY_COUNTERS.contains(&crate::text::name_words(name).concat().as_str())
}

/// What happened to a thing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    /// It is new, and a repeat of the request would make another.
    #[default]
    Created,
    /// It was given values, and a repeat would give it the same.
    Changed,
    /// It was given the values of an earlier request again.
    Unchanged,
    Deleted,
    /// The protocol does not show what happened.
    Unknown,
}

/// What is at stake if a thing exists twice, the worst first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Category {
    Money,
    Message,
    #[default]
    Record,
    /// Nothing stays but a cost, as of a model call.
    Cost,
}

/// What only a provider knows about a request. The rest of a summary follows from the journal entry.
#[derive(Debug, Default)]
pub struct RequestDetails {
    /// The provider's display name, if it is not its name with a capital.
    pub(crate) service: Option<String>,
    pub(crate) transport: Transport,
    pub(crate) key_place: Option<String>,
    /// The header that takes the key, if that place is a header.
    pub(crate) key_header: Option<String>,
    pub(crate) key_life: Option<time::Duration>,
    pub(crate) key_mismatch: AtomicBool,
    pub(crate) can_decline: bool,
    pub(crate) decline_field: Option<Vec<String>>,
    pub(crate) has_later_work: bool,
    pub(crate) cancels: OnceLock<Vec<String>>,
    pub(crate) advice: Option<String>,
    pub(crate) search_lags: bool,
    /// Whether the provider stands in for a host of which ackdrop knows nothing.
    pub(crate) is_catch_all: bool,
    /// Whether the request changes a thing that it names, although the name of its effect does not say so.
    pub(crate) is_update: bool,
    /// Whether its update removes the thing, as a move to the trash does.
    pub(crate) is_removal: bool,
    /// The path as the provider sees it.
    pub(crate) path: Option<String>,
    pub(crate) target: Option<String>,
    pub(crate) content: Option<Hash>,
    pub(crate) emails: Vec<EmailDetails>,
    /// The emails that were sent from what the provider had stored.
    pub(crate) stored_emails: OnceLock<Vec<EmailDetails>>,
    /// The effects that a write which changed nothing would have had.
    pub(crate) unchanged: OnceLock<Vec<Effect>>,
    pub(crate) model_turn: OnceLock<ModelTurn>,
    /// The changes, if they do not follow from the effects.
    pub(crate) changes: Option<Vec<Change>>,
}

/// An email that a request sends.
#[derive(Clone, Debug)]
pub(crate) struct EmailDetails {
    pub(crate) recipients: Vec<String>,
    pub(crate) subject: String,
    /// The beginning of its text.
    pub(crate) text: String,
    pub(crate) content: Hash,
}
