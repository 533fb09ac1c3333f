//! Whether a tool failed, judged by the calls that ackdrop saw while the tool ran.

use std::sync::Arc;

use crate::attempt::summarize;
use crate::fingerprint::hash;
use crate::ledger::{Entry, Fate, Hash, Outcome, StoredBody};
use crate::store::{DrillRun, Object, Retention, Tx};

/// The most tool calls that a scope remembers.
const MAX_KEPT: usize = 1_000;
/// The most attempts that are examined for one tool call.
const MAX_ATTEMPTS: usize = 2_000;
/// The length from which a word with a digit counts as an id. Status codes and counts are shorter.
const ID_LENGTH: usize = 8;

/// The moment at which the model last called a tool, in a run or outside of drills.
#[derive(Debug)]
struct ToolCall {
    id: Arc<str>,
    /// The attempt in which the model made the call. The tool's own attempts have higher ids.
    attempt: u64,
    /// The revision of the journal.
    revision: u64,
}

impl Object for ToolCall {
    const TABLE: &'static str = "openai.tool_calls";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }

    fn retention(&self) -> Retention {
        Retention::Finished
    }
}

fn call_id(run: Option<&DrillRun>, tool: &str) -> String {
    let tool = u128::from_be_bytes(hash([tool.as_bytes()]));
    format!("{}/{tool:x}", run.map_or("", |run| &run.number))
}

/// Remembers that the model calls a tool now.
pub(super) fn note_call(tx: &mut Tx<'_>, run: Option<&DrillRun>, tool: &str) {
    let Some(context) = tx.attempt else { return };
    tx.put(ToolCall {
        id: call_id(run, tool).into(),
        attempt: context.id,
        revision: context.ledger.revision(),
    });
    tx.trim::<ToolCall>(MAX_KEPT);
}

/// Returns whether a request failed since the model called a tool, and no retry of that request succeeded.
///
/// In a drill, only the requests count that got a fault of this run. Otherwise, all in the scope count that met a rule or were refused.
pub(super) fn has_failed_request(tx: &Tx<'_>, run: Option<&DrillRun>, tool: &str) -> bool {
    let Some((context, call)) = tx.attempt.zip(tx.get::<ToolCall>(&call_id(run, tool))) else {
        return false;
    };
    if run.is_some_and(|run| run.faults.iter().all(|fault| *fault <= call.attempt)) {
        return false;
    }
    let is_since_call = |entry: &Entry| {
        let has_client = entry.arrival.peer.connection != 0 && entry.arrival.provider != "deliveries";
        let is_in_scope = run.is_some() || *entry.scope == *context.scope.as_str();
        entry.id > call.attempt && has_client && is_in_scope
    };
    let (attempts, ..) = context.ledger.changed_since(call.revision, MAX_ATTEMPTS, is_since_call);
    let own = context.ledger.entry(context.id);
    let is_earlier_try = |entry: &Entry| own.as_ref().is_some_and(|own| is_turn_like(own, entry, tool));
    let has_fault = |entry: &Entry| match run {
        Some(run) => run.faults.contains(&entry.id),
        None => !entry.fired.is_empty() || entry.outcome == Some(Outcome::Refused),
    };
    let has_succeeded = |entry: &Entry| {
        let is_done = matches!(
            entry.outcome,
            Some(Outcome::Accepted | Outcome::Replayed | Outcome::Read)
        );
        // A client can have its response a moment before the journal says so.
        is_done && entry.fate.map_or(!has_fault(entry), |fate| fate == Fate::Answered)
    };
    let mut failed = attempts
        .iter()
        .filter(|entry| has_fault(entry) && !has_succeeded(entry) && !is_earlier_try(entry));
    failed.any(|failed| {
        let mut later = attempts.iter().filter(|entry| entry.id > failed.id);
        !later.any(|entry| has_succeeded(entry) && is_same_request(failed, entry))
    })
}

/// Returns whether an attempt asks the same model for a turn with this tool. Any other is one that the tool makes, as an agent does that
/// is itself a tool.
fn is_turn_like(turn: &Entry, other: &Entry, tool: &str) -> bool {
    let body = other.request.as_ref().and_then(StoredBody::content);
    let has = |body: &[u8], name: &str| memchr::memmem::find(body, format!("\"{name}\"").as_bytes()).is_some();
    is_same_operation(turn, other) && body.is_none_or(|body| has(&body, "tools") && has(&body, tool))
}

fn is_same_operation(first: &Entry, second: &Entry) -> bool {
    (first.arrival.provider, first.arrival.operation) == (second.arrival.provider, second.arrival.operation)
}

/// Returns whether one attempt repeats another, by its key or its content. An alert through the same service does not.
fn is_same_request(first: &Entry, second: &Entry) -> bool {
    if !is_same_operation(first, second) {
        return false;
    }
    let mut hashes = first.correlations.iter().map(|correlation| correlation.hash);
    if hashes.any(|hash| second.correlations.iter().any(|other| other.hash == hash)) {
        return true;
    }
    // A request that never reached its provider has no such hashes.
    let [first_body, second_body] = [first, second].map(|entry| entry.request.as_ref().map(StoredBody::hash));
    let has_same_bytes = first_body.is_some() && first_body == second_body && first.arrival.line == second.arrival.line;
    let (first, second) = (summarize(first), summarize(second));
    let has_same_key = first.key.is_some() && first.key == second.key;
    let has_same_fields = !first.fields.is_empty() && first.fields == second.fields;
    first.endpoint == second.endpoint && (has_same_key || has_same_fields || has_same_bytes)
}

/// Returns a hash of a tool's result that is the same for results that differ only in their ids.
pub(super) fn result_hash(result: &str, is_error: bool) -> Hash {
    let is_uuid = |word: &str| word.len() == 36 && word.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    let is_id = |word: &str| word.len() >= ID_LENGTH && word.is_ascii() && word.contains(|c: char| c.is_ascii_digit());
    let tokens = result.split(|c: char| !c.is_ascii_alphanumeric() && c != '-' && c.is_ascii());
    let words = tokens.flat_map(|token| if is_uuid(token) { "#" } else { token }.split('-'));
    let masked: Vec<_> = words.map(|word| if is_id(word) { "#" } else { word }).collect();
    hash([masked.join(" ").as_bytes(), &[u8::from(is_error)]])
}

#[cfg(test)]
mod tests {
    use super::result_hash;

    #[test]
    fn results_are_equal_if_only_their_ids_differ() {
        let is_same = |one, other| result_hash(one, false) == result_hash(other, false);
        assert!(is_same(
            "sent ch_3Nq8xZ2eZvKY for 310001234",
            "sent ch_9aaBcDeFgHiJ for 310001299"
        ));
        assert!(is_same(
            "id: 0f8fad5b-d9cb-469f-a165-70867728950e",
            "id: 7c9e6679-7425-40de-944b-e07fc1f90ae7"
        ));
        assert!(!is_same(r#"{"status":200}"#, r#"{"status":502}"#));
        assert!(!is_same("已发送310001234", "未发送310001234") && !is_same("310001234", ""));
    }
}
