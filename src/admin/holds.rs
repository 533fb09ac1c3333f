//! `/_holds`: lists held attempts and releases them.

use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use http::StatusCode;
use serde::Deserialize;
use serde_json::json;

use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::attempt::{Release, ReleaseFault};
use crate::faults::{FaultPoint, LossKind};

/// The body of a release call: how the hold ends.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct ReleaseRequest {
    #[serde(default)]
    then: ReleaseAction,
    how: Option<ReleaseLoss>,
    bytes: Option<u64>,
    status: Option<u16>,
}

#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ReleaseAction {
    #[default]
    Answer,
    Drop,
    Error,
    Refuse,
    Decline,
    Outlast,
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum ReleaseLoss {
    Close,
    Reset,
    Hang,
    Truncate,
}

pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    let scope = params.scope()?;
    let held = admin.pipeline.holds.list(scope.as_ref().map(|s| s.as_str()));
    Ok(super::answer(StatusCode::OK, &json!({"holds": held})))
}

pub(super) async fn release(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
    body: Bytes,
) -> Result<Response, AdminError> {
    let scope = params.scope()?;
    let (release, fault) = ReleaseRequest::read(&body)?;
    let held = admin.pipeline.holds.list(scope.as_ref().map(|s| s.as_str()));
    let Some(held) = held.into_iter().find(|held| held.id == id) else {
        return Err(not_held(&id));
    };
    if held.point == FaultPoint::Before && matches!(release, Release::Drop(LossKind::Truncate { .. })) {
        return Err(AdminError::bad(format!(
            "`{id}` is held before its commit: there is no response to truncate"
        )));
    }
    if held.point == FaultPoint::After && fault.is_some_and(|fault| !matches!(fault, ReleaseFault::Error(_))) {
        let text =
            format!("`{id}` is held after its commit; `decline`, `refuse` and `outlast` are for holds before it");
        return Err(AdminError::bad(text));
    }
    let released = match fault {
        Some(fault) => admin.pipeline.holds.release_with(&id, fault),
        None => admin.pipeline.holds.release(&id, release),
    };
    match released {
        Some(held) => Ok(super::answer(StatusCode::OK, &json!(held))),
        None => Err(not_held(&id)),
    }
}

/// Releases all holds at the same moment, of one scope or of all. It is no error if there are none.
pub(super) async fn release_all(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    body: Bytes,
) -> Result<Response, AdminError> {
    let scope = params.scope()?;
    let scope = scope.as_ref().map(|s| s.as_str());
    let (release, None) = ReleaseRequest::read(&body)? else {
        let text = "`decline`, `error`, `refuse` and `outlast` are for one hold, as in POST /_holds/h1/release";
        return Err(AdminError::bad(text));
    };
    if matches!(release, Release::Drop(LossKind::Truncate { .. })) {
        return Err(AdminError::bad(
            "truncate applies to one response: name its hold, as in POST /_holds/h1/release",
        ));
    }
    let released = admin.pipeline.holds.release_all(scope, release);
    Ok(super::answer(StatusCode::OK, &json!({"released": released})))
}

fn not_held(id: &str) -> AdminError {
    let text = format!("nothing is held as `{id}`; GET /_holds lists what is");
    super::error(StatusCode::NOT_FOUND, text)
}

impl ReleaseRequest {
    fn read(body: &[u8]) -> Result<(Release, Option<ReleaseFault>), AdminError> {
        let request = if body.iter().all(u8::is_ascii_whitespace) {
            Self::default()
        } else {
            serde_json::from_slice(body).map_err(|e| {
                AdminError::bad(format!("the body cannot be read: {e}; it looks like {{\"then\": \"answer\"}} or {{\"then\": \"drop\", \"how\": \"close\"}}"))
            })?
        };
        let read = || Ok::<_, String>((request.release()?, request.fault()?));
        read().map_err(AdminError::bad)
    }

    fn fault(&self) -> Result<Option<ReleaseFault>, String> {
        match (&self.then, self.status) {
            (_, Some(status @ (..400 | 600..))) => Err(format!("`status` is {status}, and must be from 400 to 599")),
            (ReleaseAction::Error, status) => Ok(Some(ReleaseFault::Error(status))),
            (ReleaseAction::Refuse, status) => Ok(Some(ReleaseFault::Refuse(status))),
            (_, Some(_)) => Err("`status` goes with `\"then\": \"error\"` or `\"refuse\"`".into()),
            (ReleaseAction::Decline, None) => Ok(Some(ReleaseFault::Decline)),
            (ReleaseAction::Outlast, None) => Ok(Some(ReleaseFault::Outlast)),
            (ReleaseAction::Answer | ReleaseAction::Drop, None) => Ok(None),
        }
    }

    fn release(&self) -> Result<Release, String> {
        let how = match (&self.then, self.how, self.bytes) {
            (ReleaseAction::Drop, Some(ReleaseLoss::Truncate), Some(bytes)) => LossKind::Truncate { bytes },
            (ReleaseAction::Drop, Some(ReleaseLoss::Truncate), None) => {
                return Err("truncate needs `bytes`: how much leaves".into());
            }
            (ReleaseAction::Drop, _, Some(_)) => return Err("`bytes` goes with `\"how\": \"truncate\"`".into()),
            (ReleaseAction::Drop, None | Some(ReleaseLoss::Close), None) => LossKind::Close,
            (ReleaseAction::Drop, Some(ReleaseLoss::Reset), None) => LossKind::Reset,
            (ReleaseAction::Drop, Some(ReleaseLoss::Hang), None) => LossKind::Hang,
            (_, None, None) => return Ok(Release::Answer),
            (_, _, _) => return Err("`how` and `bytes` go with `\"then\": \"drop\"`".into()),
        };
        Ok(Release::Drop(how))
    }
}
