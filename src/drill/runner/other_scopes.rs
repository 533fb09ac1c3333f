//! The workflow's writes that miss the drill's `--scope`, such as an email without a login. They get no fault and are not counted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use http::Method;
use tokio::time::sleep;

use super::session::Session;
use crate::client::{ClientError, SuiteClient};
use crate::drill::assumption::is_excused;
use crate::drill::error::DrillError;
use crate::drill::findings::OUTSIDE_SCOPE_FIX;
use crate::drill::observed::Request;
use crate::drill::outcome::CallName;
use crate::drill::verdict::Effect;
use crate::drill::verdict::state::{Shape, effects, request_shape};

/// The scope of a request that names none.
const DEFAULT_SCOPE: &str = "default";

/// Returns one effect of each kind that the workflow has had in another scope during the drill.
pub(super) async fn own_writes(session: &Session<'_>) -> Result<Vec<Effect>, ClientError> {
    let options = session.options;
    if options.client.scope.is_none() {
        return Ok(Vec::new());
    }
    let (writes, revision) = writes_since(session, session.first_revision).await?;
    let runs = session.recorder.lock().run_ids();
    let run_of = |request: &Request| runs.iter().find(|run| request.mentions(run));
    let (mut own, unmarked): (Vec<_>, Vec<_>) = writes
        .into_iter()
        .partition(|request| options.is_private || run_of(request).is_some());
    let mut suspects = likely_own(unmarked, runs.len());
    if !suspects.is_empty() {
        // Another client goes on while the drill pauses.
        options.stop.run_until_cancelled(sleep(options.spec.quiet)).await;
        for request in writes_since(session, revision).await?.0 {
            suspects.remove(&request_shape(&request, ""));
        }
        own.extend(suspects.into_values());
    }
    let mut shapes = BTreeSet::new();
    let mut found = Vec::new();
    for request in own {
        let run = run_of(&request).map_or("", String::as_str);
        if shapes.insert(request_shape(&request, run)) {
            found.extend(effects(&[request], run, &options.spec.assume));
        }
    }
    found.retain(Effect::matters);
    Ok(found)
}

/// Adds to an error of the baseline that the workflow writes outside the scope, if it does.
pub(super) async fn explain(session: &Session<'_>, error: DrillError) -> DrillError {
    match own_writes(session).await.unwrap_or_default().first() {
        Some(effect) => error.with_line(&format!(
            "Outside the drill's scope, it made {}. {OUTSIDE_SCOPE_FIX}",
            CallName::of_effect(effect, "").phrase()
        )),
        None => error,
    }
}

/// Returns one request of each shape that names no scope, and came for every second run or twice with equal content.
fn likely_own(requests: Vec<Arc<Request>>, runs: usize) -> BTreeMap<Shape, Arc<Request>> {
    let mut by_shape: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for request in requests.into_iter().filter(|request| request.scope == DEFAULT_SCOPE) {
        by_shape.entry(request_shape(&request, "")).or_default().push(request);
    }
    by_shape.retain(|_, all| {
        let contents: BTreeSet<_> = all.iter().map(|request| &request.summary.fields).collect();
        all.len() >= runs.div_ceil(2).max(2) || contents.len() < all.len()
    });
    let groups = by_shape.into_iter();
    groups.map(|(shape, mut all)| (shape, all.swap_remove(0))).collect()
}

/// Returns the writes in other scopes after a revision of the journal, and the latest revision.
async fn writes_since(session: &Session<'_>, mut revision: u64) -> Result<(Vec<Arc<Request>>, u64), ClientError> {
    let options = session.options;
    let client = SuiteClient {
        scope: None,
        ..options.client.clone()
    };
    let is_outside = |request: &Request| {
        Some(&request.scope) != options.client.scope.as_ref()
            && request.wrote()
            && !is_excused(&options.spec.assume, &request.summary.endpoint)
    };
    let mut writes = BTreeMap::new();
    loop {
        let path = format!("/_events?since={revision}&outcome=accepted&limit=1000&summary=true&body_bytes=512");
        let (_, page) = client.json(Method::GET, &path, None).await?;
        let requests = page["events"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Request::read);
        writes.extend(
            requests
                .filter(is_outside)
                .map(|request| (request.id, Arc::new(request))),
        );
        revision = page["next"].as_u64().unwrap_or(u64::MAX);
        if page["has_more"] != true {
            return Ok((writes.into_values().collect(), revision));
        }
    }
}
