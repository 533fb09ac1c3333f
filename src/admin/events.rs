//! `GET /_events` and `GET /_events/stream`: journal entries in the order of their last change, or newest first. The stream also reports
//! holds. `GET /_events/{id}`: one entry.

mod delivery;
mod text_search;

use std::convert::Infallible;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse as _, Response};
use futures_util::stream;
use http::{HeaderMap, StatusCode};
use serde_json::{Value, json};
use tokio::sync::broadcast::error::RecvError;
use tokio::sync::{broadcast, watch};

use self::delivery::DeliverySummary;
use self::text_search::TextSearch;
use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::attempt::{HeldAttempt, HoldEvent, summarize};
use crate::ledger::{Entry, Fate, FormerName, Hash, Ledger, MAX_SHOWN_BYTES, Outcome};

/// The query parameters that select journal entries.
struct EventFilter {
    scope: Option<String>,
    provider: Option<String>,
    operation: Option<String>,
    outcome: Option<String>,
    fate: Option<String>,
    key: Option<String>,
    /// A part of the line, of the key or of an effect's id, in lower case.
    search: Option<String>,
    /// Whether the attempt repeats an earlier one.
    repeats: Option<bool>,
    /// The hash of a value that attempts share.
    correlation: Option<Hash>,
}

impl EventFilter {
    fn read(params: &AdminQuery) -> Result<Self, AdminError> {
        let text = |name| params.get(name).map(str::to_owned);
        let filter = Self {
            scope: params.scope()?.map(|scope| scope.to_string()),
            provider: text("provider"),
            operation: text("operation"),
            outcome: text("outcome"),
            fate: text("fate"),
            key: text("key"),
            search: params.get("search").map(str::to_lowercase),
            repeats: params.flag("repeats")?,
            correlation: params.get("correlation").map(read_hash).transpose()?,
        };
        one_of("outcome", filter.outcome.as_deref(), &Outcome::ALL.map(Outcome::as_str))?;
        one_of("fate", filter.fate.as_deref(), &Fate::ALL.map(Fate::as_str))?;
        Ok(filter)
    }

    fn accepts(&self, entry: &Entry) -> bool {
        let is = |expected: &Option<String>, value: Option<&str>| expected.is_none() || expected.as_deref() == value;
        let has_name =
            is(&self.provider, Some(entry.arrival.provider)) && is(&self.operation, Some(entry.arrival.operation));
        let is_wanted = |former: &FormerName| former.is(self.provider.as_deref(), self.operation.as_deref());
        is(&self.scope, Some(&entry.scope))
            && (has_name || entry.former_name().is_some_and(is_wanted))
            && is(&self.outcome, entry.outcome.map(Outcome::as_str))
            && is(&self.fate, entry.fate.map(Fate::as_str))
            && is(&self.key, entry.key.as_deref())
            && self.repeats.is_none_or(|repeats| repeats == entry.duplicate.is_some())
            && self
                .correlation
                .is_none_or(|hash| entry.correlations.iter().any(|value| value.hash == hash))
            && self.search.as_ref().is_none_or(|part| contains(entry, part))
    }

    /// Returns whether a hold is selected. A hold has no outcome and no fate, so a filter on those selects none.
    fn accepts_hold(&self, held: &HeldAttempt) -> bool {
        let is = |expected: &Option<String>, value: Option<&str>| expected.is_none() || expected.as_deref() == value;
        is(&self.scope, held.scope.as_deref())
            && is(&self.provider, Some(&held.provider))
            && is(&self.operation, held.operation.as_deref())
            && is(&self.key, held.key.as_deref())
            && self.outcome.is_none()
            && self.fate.is_none()
            && self.search.is_none()
            && self.repeats.is_none()
            && self.correlation.is_none()
    }
}

/// Returns whether the line, the key or an effect's id contains a part, which must be in lower case.
fn contains(entry: &Entry, part: &str) -> bool {
    let has = |text: &str| text.to_lowercase().contains(part);
    has(&entry.arrival.line)
        || entry.key.as_deref().is_some_and(has)
        || entry.effects.iter().any(|effect| has(&effect.id))
}

/// Reads a hash as entries show it.
fn read_hash(text: &str) -> Result<Hash, AdminError> {
    let hash = u128::from_str_radix(text, 16).ok().filter(|_| text.len() == 32);
    let text = || format!("`correlation` is `{text}`, and must be 32 hexadecimal digits, as the entries have them");
    hash.map(u128::to_be_bytes).ok_or_else(|| AdminError::bad(text()))
}

fn one_of(name: &str, got: Option<&str>, allowed: &[&str]) -> Result<(), AdminError> {
    match got {
        Some(got) if !allowed.contains(&got) => {
            let text = format!("`{name}` is `{got}`; allowed are: {}", allowed.join(", "));
            Err(AdminError::bad(text))
        }
        _ => Ok(()),
    }
}

pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    let filter = EventFilter::read(&params)?;
    let since = params.number("since", 0, u64::MAX)?;
    let limit = params.number("limit", 100, 1000)?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);
    let view = EntryView::read(&params)?;
    let newest_first = match params.get("order") {
        None | Some("changed") => false,
        Some("newest") => true,
        Some(other) => {
            return Err(AdminError::bad(format!(
                "`order` is `{other}`; allowed are: changed, newest"
            )));
        }
    };
    if let Some(name) = ["before", "skip", "text"]
        .into_iter()
        .find(|name| !newest_first && params.get(name).is_some())
    {
        return Err(AdminError::bad(format!("`{name}` goes with `order=newest`")));
    }
    let ledger = admin.pipeline.store.ledger();
    ledger.wait_for_pending_answers().await;
    let (entries, mut value) = if newest_first {
        let before = params.number("before", u64::MAX, u64::MAX)?;
        let skip = usize::try_from(params.number("skip", 0, u64::MAX)?).unwrap_or(usize::MAX);
        let wanted = move |entry: &Entry| entry.id < before && filter.accepts(entry);
        let (entries, total, next) = match params.get("text").map(TextSearch::parse) {
            Some(search) => {
                let ledger = ledger.clone();
                super::run_blocking(move || search.newest(&ledger, skip, limit, wanted)).await?
            }
            None => ledger.newest(skip, limit, wanted),
        };
        let more = skip.saturating_add(entries.len()) < total;
        (
            entries,
            json!({"events": [], "total": total, "next": next, "has_more": more}),
        )
    } else {
        let (entries, next, has_more) = ledger.changed_since(since, limit, |entry| filter.accepts(entry));
        (entries, json!({"events": [], "next": next, "has_more": has_more}))
    };
    value["journal_trimmed"] = ledger.trimmed().0.into();
    super::run_blocking(move || {
        value["events"] = entries.iter().map(|entry| view.render(entry)).collect();
        super::answer(StatusCode::OK, &value)
    })
    .await
}

/// Shows one attempt.
pub(super) async fn show(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let scope = params.scope()?;
    let ledger = admin.pipeline.store.ledger();
    ledger.wait_for_pending_answers().await;
    let entry = id.parse().ok().and_then(|id| ledger.entry(id));
    let Some(entry) = entry.filter(|entry| scope.is_none_or(|scope| *entry.scope == *scope.as_str())) else {
        let text = format!("the journal has no attempt `{id}`; GET /_events lists them");
        return Err(super::error(StatusCode::NOT_FOUND, text));
    };
    let view = EntryView {
        max_bytes: MAX_SHOWN_BYTES,
        has_summary: false,
    };
    super::run_blocking(move || super::answer(StatusCode::OK, &view.render(&entry))).await
}

/// How much of an entry is shown.
#[derive(Clone, Copy)]
struct EntryView {
    /// The most bytes of each body.
    max_bytes: usize,
    has_summary: bool,
}

impl EntryView {
    fn read(params: &AdminQuery) -> Result<Self, AdminError> {
        let most = MAX_SHOWN_BYTES as u64;
        let bytes = params.number("body_bytes", most, most)?;
        one_of("summary", params.get("summary"), &["true", "false"])?;
        Ok(Self {
            max_bytes: usize::try_from(bytes).unwrap_or(MAX_SHOWN_BYTES),
            has_summary: params.get("summary") == Some("true"),
        })
    }

    fn render(self, entry: &Entry) -> Value {
        let mut rendered = entry.render(self.max_bytes);
        if let Some(delivery) = DeliverySummary::of(entry) {
            rendered["delivery"] = json!(delivery);
        }
        if self.has_summary {
            rendered["summary"] = json!(summarize(entry));
        }
        rendered
    }
}

/// Streams each entry whenever it changes, from `since` (or `Last-Event-ID`) on, and without either from now on.
///
/// A hold is an event `hold` when it begins and `release` when it ends. Holds that exist already are sent first. These events have no
/// id, because they are sent only once.
pub(super) async fn stream(
    State(admin): State<AdminContext>,
    params: AdminQuery,
    headers: HeaderMap,
) -> Result<Response, AdminError> {
    let filter = EventFilter::read(&params)?;
    if let Some(name) = ["order", "before", "skip", "text"]
        .into_iter()
        .find(|name| params.get(name).is_some())
    {
        return Err(AdminError::bad(format!(
            "`{name}` is for GET /_events; the stream sends each change as it comes"
        )));
    }
    let view = EntryView::read(&params)?;
    let ledger = admin.pipeline.store.ledger().clone();
    let changed = ledger.subscribe();
    let last = headers
        .get("last-event-id")
        .and_then(|id| id.to_str().ok()?.parse().ok());
    let since = params.number("since", last.unwrap_or_else(|| ledger.revision()), u64::MAX)?;
    let stop = admin.pipeline.stop.clone();
    let (held, notices) = admin.pipeline.holds.notices();
    let held = held.into_iter().map(|held| HoldEvent { held, ended: None });
    let ready: Vec<Event> = held
        .filter(|n| filter.accepts_hold(&n.held))
        .map(|n| hold_to_event(&n))
        .collect();
    let cursor = StreamCursor {
        _summaries: view.has_summary.then(|| ledger.follow_summaries()),
        ledger,
        changed,
        since,
        filter,
        view,
        notices,
        ready: ready.into_iter(),
    };
    let events = stream::unfold(cursor, move |mut cursor| {
        let stop = stop.clone();
        async move {
            tokio::select! {
                () = stop.cancelled() => None,
                event = cursor.next() => Some((Ok::<_, Infallible>(event?), cursor)),
            }
        }
    });
    // Without this header, nginx holds the events back until its buffer is full.
    let unbuffered = [("x-accel-buffering", "no")];
    Ok((unbuffered, Sse::new(events).keep_alive(KeepAlive::default())).into_response())
}

/// The position of one client in the event stream.
struct StreamCursor {
    ledger: Ledger,
    changed: watch::Receiver<u64>,
    since: u64,
    filter: EventFilter,
    view: EntryView,
    /// Makes providers describe their requests as long as the stream is open.
    _summaries: Option<Arc<()>>,
    notices: broadcast::Receiver<HoldEvent>,
    ready: std::vec::IntoIter<Event>,
}

impl StreamCursor {
    async fn next(&mut self) -> Option<Event> {
        loop {
            if let Some(event) = self.ready.next() {
                return Some(event);
            }
            self.changed.borrow_and_update();
            let (entries, since, _) = self
                .ledger
                .changed_since(self.since, 100, |entry| self.filter.accepts(entry));
            self.since = since;
            if !entries.is_empty() {
                let view = self.view;
                let render = move || entries.iter().map(|entry| render(entry, view)).collect::<Vec<Event>>();
                let events = super::run_blocking(render);
                self.ready = events.await.ok()?.into_iter();
                continue;
            }
            tokio::select! {
                more = self.changed.changed() => more.ok()?,
                notice = self.notices.recv() => match notice {
                    Ok(notice) if self.filter.accepts_hold(&notice.held) => return Some(hold_to_event(&notice)),
                    // A client that is too slow misses some holds. GET /_holds lists the current ones.
                    Ok(_) | Err(RecvError::Lagged(_)) => {}
                    Err(RecvError::Closed) => return None,
                },
            }
        }
    }
}

fn hold_to_event(notice: &HoldEvent) -> Event {
    Event::default().event(notice.name()).data(notice.render().to_string())
}

fn render(entry: &Entry, view: EntryView) -> Event {
    Event::default()
        .event("attempt")
        .id(entry.revision.to_string())
        .data(view.render(entry).to_string())
}
