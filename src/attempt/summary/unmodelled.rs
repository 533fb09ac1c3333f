//! What a request to an unknown service is assumed to do, by the conventions of HTTP APIs.

use super::fields::RecordedRequest;
use crate::ledger::summary::Action;
use crate::text::name_words;

/// The words that make a path or a procedure an evident read.
const READS: [&str; 9] = [
    "search", "msearch", "query", "lookup", "find", "count", "get", "mget", "fetch",
];
/// The words with which a name says that its request sets values.
const UPDATES: [&str; 16] = [
    "archive",
    "delete",
    "edit",
    "invite",
    "join",
    "mark",
    "modify",
    "open",
    "pin",
    "pins",
    "reactions",
    "remove",
    "set",
    "unpin",
    "update",
    "upsert",
];

/// Returns what a write is assumed to do, or `None` for an evident read. At a known provider nothing is assumed
/// beyond what HTTP promises.
pub(super) fn action(request: &RecordedRequest, is_unknown_host: bool) -> Option<Action> {
    let procedure = procedure(request);
    let last_segment = request
        .path
        .trim_end_matches('/')
        .rsplit('/')
        .next()
        .unwrap_or_default();
    let name = name_words(if procedure.is_empty() { last_segment } else { &procedure });
    match request.method.as_str() {
        "PUT" => Some(Action::Changed),
        "DELETE" => Some(Action::Deleted),
        "POST" if is_read(request, &name) => None,
        // An upsert adds nothing the second time if it finds the first, and only its service knows what it matches by.
        _ if !is_unknown_host || name.iter().any(|word| word == "upsert") => Some(Action::Unknown),
        _ => Some(Action::Created),
    }
}

/// Returns whether a POST with these words in its name only reads: `_search`, `orders:search` or `getOrder`, but not `find_or_create`.
fn is_read(request: &RecordedRequest, name: &[String]) -> bool {
    let is_read = |word: Option<&String>| word.is_some_and(|word| READS.contains(&word.as_str()));
    let also_writes = |word: &String| {
        ["or", "and", "create", "save", "saved", "by"].contains(&word.as_str()) || UPDATES.contains(&word.as_str())
    };
    let is_search = name.last().is_some_and(|word| word != "count" || name.len() == 1) && is_read(name.last());
    let is_named_read = (is_read(name.first()) && !name.iter().any(|word| word != "by" && also_writes(word)))
        || (is_search && !name.iter().any(also_writes));
    let is_list =
        (name.len() > 1 && name[0] == "list" && !name.iter().any(also_writes) && !name.contains(&"add".to_owned()))
            || request.path.ends_with("/batch/read");
    (is_named_read || is_list) && !request.fields.values().any(|text| has_write(text))
}

/// Returns whether a text has a writing SQL statement or a GraphQL mutation.
fn has_write(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    let words: Vec<_> = text
        .split(|c: char| c.is_whitespace() || "(;{}".contains(c))
        .filter(|word| !word.is_empty())
        .collect();
    let writes = |at: usize| {
        matches!(
            words[at..],
            ["insert" | "merge" | "replace" | "upsert", "into" | "or", ..]
                | ["delete", "from", ..]
                | ["update", _, "set", ..]
        )
    };
    (0..words.len()).any(writes) || (words.contains(&"mutation") && text.contains('{'))
}

/// Returns the GraphQL field or the remote procedure that a request calls, after a `#`; empty for any other request.
pub(super) fn procedure(request: &RecordedRequest) -> String {
    let field = |name: &str| request.fields.get(name).map(String::as_str);
    let mutation = field("query").filter(|text| text.trim_start().starts_with("mutation"));
    let mutation = mutation.and_then(|text| {
        let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_';
        text.split_once('{')?
            .1
            .split(|c| !is_name(c))
            .find(|name| !name.is_empty())
    });
    let name = mutation.or_else(|| field("jsonrpc").and(field("method")));
    name.map(|name| format!("#{name}")).unwrap_or_default()
}

/// Returns the value of a header or field whose name marks it as an idempotency key.
pub(super) fn key(request: &RecordedRequest) -> Option<String> {
    let is_key = |name: &str| {
        let name = name.to_ascii_lowercase().replace(['-', '_'], "");
        ["idempoten", "dedup", "webhookid"]
            .iter()
            .any(|part| name.contains(part))
            || ["clienttoken", "clientrequesttoken", "clientmutationid"]
                .iter()
                .any(|end| name.ends_with(end))
    };
    let headers = request.headers.iter().map(|(name, value)| (name, value));
    let mut all = headers.chain(&request.fields);
    all.find(|(name, value)| is_key(name) && !value.is_empty())
        .map(|(_, value)| value.clone())
}

#[cfg(test)]
mod tests {
    use super::{Action, RecordedRequest, action};

    #[test]
    fn only_evident_reads_and_idempotent_methods_are_harmless() {
        let created = Some(Action::Created);
        for (line, query, expected) in [
            ("PUT /orders/17", "", Some(Action::Changed)),
            ("DELETE /carts/17", "", Some(Action::Deleted)),
            ("PATCH /orders/17", "", created),
            ("POST /orders/_search", "", None),
            ("POST /v1/orders:search", "", None),
            ("POST /rpc/getOrderById", "", None),
            ("POST /db/query", "SELECT 1", None),
            ("POST /db/query", "INSERT INTO t VALUES (1)", created),
            ("POST /db/query", "BEGIN; UPDATE t SET a = a + 1; COMMIT", created),
            ("POST /db/query", "SELECT last_update FROM t", None),
            (
                "POST /query",
                "fragment F on T { id } mutation { make { ...F } }",
                created,
            ),
            ("POST /search/alerts", "", created),
            ("POST /saved-search", "", created),
            ("POST /customers/find_or_create", "", created),
            ("POST /orders/_update_by_query", "", created),
            ("POST /page-view-count", "", created),
            ("POST /research", "", created),
            ("POST /contacts/upsert", "", Some(Action::Unknown)),
            (
                "POST /graphql",
                "mutation { upsertContact { id } }",
                Some(Action::Unknown),
            ),
            ("POST /upsert/emails", "", created),
            ("POST /graphql", "mutation { createOrder { id } }", created),
        ] {
            let (method, path) = line.split_once(' ').unwrap();
            let mut request = RecordedRequest::default();
            (request.method, request.path) = (method.to_owned(), path.to_owned());
            request.fields.insert("query".to_owned(), query.to_owned());
            assert_eq!(action(&request, true), expected, "{line} {query}");
        }
    }
}
