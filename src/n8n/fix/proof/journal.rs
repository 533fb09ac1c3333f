//! What the proof asks the server for in the runs that it makes itself.

use std::sync::Arc;

use http::Method;

use crate::client::SuiteClient;
use crate::drill::observed::Request;
use crate::n8n::N8nError;
use crate::n8n::model::list;

/// Providers describe a request fully only while this stream is open.
pub(super) const SUMMARIES: &str = "/_events/stream?summary=true&body_bytes=0";

/// Returns a number that no run has had.
pub(super) async fn next_run(client: &SuiteClient) -> Result<String, N8nError> {
    Ok(client.json(Method::POST, "/_drills/runs", None).await?.1["run"].to_string())
}

/// Returns the requests that have changed since this revision of the journal.
pub(super) async fn requests_since(client: &SuiteClient, revision: u64) -> Result<Vec<Arc<Request>>, N8nError> {
    let path = format!("/_events?since={revision}&limit=1000&summary=true&body_bytes=0");
    let (_, page) = client.json(Method::GET, &path, None).await?;
    Ok(list(&page["events"]).filter_map(Request::read).map(Arc::new).collect())
}
