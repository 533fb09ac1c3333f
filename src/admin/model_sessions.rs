//! `/_model_sessions`: how a drill tells the scripted model about its runs.

use std::convert::Infallible;

use axum::extract::{Path, State};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::stream;
use http::StatusCode;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::client::{ModelSettings, ToolArguments};

/// The most digits of a run's number.
const MAX_DIGITS: usize = 12;

/// The body of `POST /_model_sessions/{id}/runs`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RunUpdate {
    run: String,
    #[serde(default)]
    baseline: bool,
    /// The id of an attempt.
    fault: Option<u64>,
    /// By default, those of the server's setting.
    arguments: Option<ToolArguments>,
}

/// Opens a session, which lasts as long as the client keeps the response open.
pub(super) async fn open(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
    body: Bytes,
) -> Result<Response, AdminError> {
    let settings: ModelSettings = read(&body, r#"{"retry": true, "tools": ["send_receipt"]}"#)?;
    let guard = admin
        .pipeline
        .store
        .model_sessions()
        .open(&id, params.scope()?, settings);
    let guard =
        guard.ok_or_else(|| super::error(StatusCode::CONFLICT, format!("the session `{id}` is open already")))?;
    let stop = admin.pipeline.stop.clone();
    let until_stop = stream::once(async move {
        let _session = guard;
        stop.cancelled().await;
        Ok::<_, Infallible>(Event::default().comment("stopped"))
    });
    let unbuffered = [("x-accel-buffering", "no")];
    Ok((unbuffered, Sse::new(until_stop).keep_alive(KeepAlive::default())).into_response())
}

pub(super) async fn update_run(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
    body: Bytes,
) -> Result<Response, AdminError> {
    // A session has its scope already.
    params.scope()?;
    let RunUpdate {
        run,
        baseline,
        fault,
        arguments,
    } = read(&body, r#"{"run": "314159265", "fault": 17}"#)?;
    if !(1..=MAX_DIGITS).contains(&run.len()) || !run.bytes().all(|byte| byte.is_ascii_digit()) {
        let text = format!("`run` must be 1 to {MAX_DIGITS} digits, as POST /_drills/runs returns them");
        return Err(AdminError::bad(text));
    }
    let sessions = admin.pipeline.store.model_sessions();
    if !sessions.update_run(&id, &run, baseline, fault, arguments) {
        let text = format!("there is no model session `{id}`; one ends when its connection closes");
        return Err(super::error(StatusCode::NOT_FOUND, text));
    }
    Ok(super::answer(StatusCode::OK, &json!({"run": run})))
}

pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    let ids = admin.pipeline.store.model_sessions().ids(params.scope()?.as_ref());
    Ok(super::answer(StatusCode::OK, &json!({"sessions": ids})))
}

fn read<T: DeserializeOwned>(body: &[u8], example: &str) -> Result<T, AdminError> {
    serde_json::from_slice(body)
        .map_err(|error| AdminError::bad(format!("the body cannot be read: {error}; it looks like {example}")))
}
