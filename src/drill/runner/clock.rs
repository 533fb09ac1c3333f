//! Advances the clock of the mocks.

use std::collections::BTreeSet;
use std::time::Duration;

use http::Method;
use serde_json::json;

use crate::client::{ClientError, SuiteClient};
use crate::drill::observed::Run;
use crate::duration;

/// Advances the clock of each scope that a run has called, and returns when the work that became due is done.
pub(super) async fn advance(client: &SuiteClient, run: &Run, by: Duration) -> Result<(), ClientError> {
    let scopes: BTreeSet<_> = run.requests.iter().map(|request| &request.scope).collect();
    for scope in scopes {
        let mut client = client.clone();
        client.scope = Some(scope.clone());
        let body = json!({"advance": duration::text(by)});
        client.call(Method::POST, "/_clock", Some(&body)).await?;
    }
    Ok(())
}
