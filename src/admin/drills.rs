//! `/_drills`: runs a workflow again and again from inside the suite, as `ackdrop drill URL` does from outside.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use http::header::{AUTHORIZATION, HOST};
use http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use time::OffsetDateTime;
use time::macros::datetime;
use tokio::sync::mpsc::unbounded_channel;
use tokio_util::sync::CancellationToken;

use super::query::AdminQuery;
use super::{AdminContext, AdminError, drill_spec};
use crate::client::SuiteClient;
use crate::deliver::{DeliveryTarget, SendErrorKind};
use crate::drill::error::DrillError;
use crate::drill::options::{DrillOptions, flags};
use crate::drill::outcome::DrillOutcome;
use crate::drill::runner;
use crate::drill::runner::DrillStep;
use crate::drill::spec::DrillSpec;
use crate::drill::target::{EventRequest, UrlTarget};

/// The number of drills whose results are kept.
const KEPT: usize = 20;

/// The drills that the API started. Clones share them.
#[derive(Clone, Debug, Default)]
pub struct DrillRegistry(Arc<Mutex<Drills>>);

#[derive(Debug, Default)]
struct Drills {
    /// The number of drills so far.
    count: u64,
    /// The number of the last run of any drill, also of those that run outside.
    last_run: u64,
    kept: Vec<StartedDrill>,
}

#[derive(Debug)]
struct StartedDrill {
    id: String,
    url: String,
    scope: Option<String>,
    stop: CancellationToken,
    estimate: Option<Duration>,
    /// What is known so far.
    report: Option<DrillOutcome>,
    end: Option<Result<(), DrillError>>,
}

impl DrillRegistry {
    fn lock(&self) -> MutexGuard<'_, Drills> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, id: &str, change: impl FnOnce(&mut StartedDrill)) {
        if let Some(drill) = self.lock().kept.iter_mut().find(|drill| drill.id == id) {
            change(drill);
        }
    }

    fn note(&self, id: &str, step: DrillStep) {
        self.change(id, |drill| match (step, &mut drill.report) {
            (DrillStep::Planned { outcome, estimate }, _) => {
                (drill.report, drill.estimate) = (Some(*outcome), Some(estimate))
            }
            (DrillStep::Done(result), Some(report)) => report.add(*result),
            _ => {}
        });
    }

    fn show(&self, id: &str) -> Result<Value, AdminError> {
        let drills = self.lock();
        drills
            .kept
            .iter()
            .find(|drill| drill.id == id)
            .map(StartedDrill::show)
            .ok_or_else(|| unknown(id))
    }
}

impl StartedDrill {
    fn show(&self) -> Value {
        let all_tried = self.report.as_ref().is_some_and(|report| report.progress().2 == 0);
        let (state, error) = match &self.end {
            None => ("running", None),
            Some(Ok(())) if all_tried => ("done", None),
            Some(Ok(())) => ("stopped", None),
            Some(Err(error @ DrillError::Stopped)) => ("stopped", Some(error)),
            Some(Err(error)) => ("failed", Some(error)),
        };
        let mut result = self.report.as_ref().map(crate::drill::report::json);
        if let Some(result) = result
            .as_mut()
            .filter(|result| self.end.is_none() && result["verdict"] != "duplicate")
        {
            result["verdict"] = "inconclusive".into();
        }
        json!({
            "id": self.id,
            "url": self.url,
            "scope": self.scope,
            "state": state,
            "seconds": self.estimate.map(|estimate| estimate.as_secs().max(1)),
            "result": result,
            "error": error.map(ToString::to_string),
            "field": match error {
                Some(DrillError::NotStarted(_)) => Some("url"),
                Some(DrillError::KnownEvent(_)) => Some("body"),
                _ => None,
            },
        })
    }
}

fn unknown(id: &str) -> AdminError {
    super::error(
        StatusCode::NOT_FOUND,
        format!("there is no drill `{id}`; GET /_drills lists them"),
    )
}

pub(super) async fn start(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, AdminError> {
    let spec = drill_spec::read(&body).map_err(AdminError::bad)?;
    let scope = params.scope()?.map(|scope| scope.to_string());
    let drill = options(spec, &admin, &headers, scope.clone()).await?;
    let id = {
        let mut drills = admin.drills.lock();
        if let Some(running) = drills.kept.iter().find(|drill| drill.end.is_none()) {
            let text = format!(
                "the drill `{}` is still running; DELETE /_drills/{} stops it",
                running.id, running.id
            );
            return Err(super::error(StatusCode::CONFLICT, text));
        }
        drills.count += 1;
        let id = format!("d{}", drills.count);
        let surplus = (drills.kept.len() + 1).saturating_sub(KEPT);
        drills.kept.drain(..surplus);
        drills.kept.push(StartedDrill {
            id: id.clone(),
            url: crate::ledger::secrets::clean(drill.spec.workflow.as_deref().unwrap_or_default()).into_owned(),
            scope,
            stop: drill.stop.clone(),
            estimate: None,
            report: None,
            end: None,
        });
        id
    };
    let (drills, started) = (admin.drills.clone(), id.clone());
    admin.pipeline.tasks.spawn(async move {
        let (sender, mut progress) = unbounded_channel();
        let run = async {
            let result = runner::run(&drill, &sender).await;
            drop(sender);
            result
        };
        let follow = async {
            while let Some(step) = progress.recv().await {
                drills.note(&started, step);
            }
        };
        let (result, ()) = tokio::join!(run, follow);
        drills.change(&started, |started| {
            if let (Err(error), Some(report)) = (&result, &mut started.report) {
                *report = DrillOutcome::of_error(&drill, &error.to_string());
            }
            started.end = Some(result.map(|report| started.report = Some(report)));
        });
    });
    Ok(super::answer(StatusCode::ACCEPTED, &admin.drills.show(&id)?))
}

async fn options(
    spec: DrillSpec,
    admin: &AdminContext,
    headers: &HeaderMap,
    scope: Option<String>,
) -> Result<DrillOptions, AdminError> {
    let wrong_url = |status, text: String| AdminError {
        problems: Some(json!([{"field": "url", "why": text}])),
        ..super::error(status, text)
    };
    let url = spec.workflow.clone().unwrap_or_default();
    let target = DeliveryTarget::parse(&url.replace("{run}", "1"))
        .map_err(|error| wrong_url(StatusCode::BAD_REQUEST, format!("`url` {error}")))?;
    let sender = admin.http_sender.clone().timeout(spec.timeout);
    if let Err(error) = sender.resolve(&target).await
        && error.what == SendErrorKind::Forbidden
    {
        let text = format!("nothing was run: {}", error.reason);
        return Err(wrong_url(StatusCode::FORBIDDEN, text));
    }
    let request = EventRequest {
        method: spec.request.clone(),
        url,
        headers: spec.headers().map_err(AdminError::bad)?,
        // As it stands: a leading `@` names no file here.
        body: spec.data.clone().unwrap_or_default(),
        sign: spec.signing_secret().map_err(AdminError::bad)?,
    };
    // The caller's name for this suite also leads the caller's terminal here.
    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    let host = host.filter(|host| !matches!(*host, "localhost:8080" | "127.0.0.1:8080"));
    let flags = flags(host.map(|host| format!("http://{host}")).as_deref(), scope.as_deref());
    let (client, target) = (
        own_client(admin, headers, scope)?,
        Arc::new(UrlTarget::new(request, sender)),
    );
    Ok(DrillOptions {
        flags,
        ..DrillOptions::new(spec, client, target, admin.pipeline.stop.child_token())
    })
}

/// Makes a client for this suite itself, with the token of the caller.
fn own_client(admin: &AdminContext, headers: &HeaderMap, scope: Option<String>) -> Result<SuiteClient, AdminError> {
    let addresses = admin.addresses.get().map(|addresses| &addresses["http"]);
    let http = addresses.and_then(|http| http.as_str().or_else(|| http[0].as_str()));
    let http = http.ok_or_else(|| AdminError::bad("a drill needs the HTTP listener, which is off"))?;
    let token = headers
        .get(AUTHORIZATION)
        .and_then(|value| value.to_str().ok()?.split_once(' '));
    Ok(SuiteClient {
        url: format!(
            "http://{}",
            http.replace("0.0.0.0", "127.0.0.1").replace("[::]", "[::1]")
        ),
        json: false,
        scope,
        token: token.map(|(_, token)| token.trim().to_owned()),
    })
}

/// Returns a number for the next run of a drill: tenths of a second since 2026, always new, and small enough for 32 bits.
pub(super) async fn next_run(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    // The numbers are the same for all scopes.
    params.scope()?;
    let since_2026 = OffsetDateTime::now_utc() - datetime!(2026-01-01 0:00 UTC);
    let now = u64::try_from(since_2026.whole_milliseconds() / 100).unwrap_or_default();
    let mut drills = admin.drills.lock();
    drills.last_run = now.max(drills.last_run + 1);
    Ok(super::answer(StatusCode::CREATED, &json!({"run": drills.last_run})))
}

pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    let scope = params.scope()?.map(|scope| scope.to_string());
    let drills = admin.drills.lock();
    let drills = drills
        .kept
        .iter()
        .filter(|drill| scope.is_none() || drill.scope == scope);
    let drills: Vec<Value> = drills.map(StartedDrill::show).collect();
    // Where `needs_token` is true, no drill can be started here until ackdrop is started with a token.
    let list = json!({"drills": drills, "needs_token": admin.guard.is_open()});
    Ok(super::answer(StatusCode::OK, &list))
}

pub(super) async fn show(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    _: AdminQuery,
) -> Result<Response, AdminError> {
    Ok(super::answer(StatusCode::OK, &admin.drills.show(&id)?))
}

/// Shows the report as a page.
pub(super) async fn report(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    _: AdminQuery,
) -> Result<Response, AdminError> {
    let drills = admin.drills.lock();
    let drill = drills
        .kept
        .iter()
        .find(|drill| drill.id == id)
        .ok_or_else(|| unknown(&id))?;
    match (&drill.end, &drill.report) {
        (Some(_), Some(report)) => Ok((
            [("content-type", "text/html; charset=utf-8")],
            crate::drill::report::html(report),
        )
            .into_response()),
        _ => Err(super::error(
            StatusCode::NOT_FOUND,
            format!("`{id}` has no report; GET /_drills/{id} says why"),
        )),
    }
}

/// Stops a drill. What it has counted so far becomes its result.
pub(super) async fn stop(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    query: AdminQuery,
) -> Result<Response, AdminError> {
    admin.drills.change(&id, |drill| drill.stop.cancel());
    show(State(admin), Path(id), query).await
}
