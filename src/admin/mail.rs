//! `GET /_mail`, `GET /_mail/{id}`, its `/raw` bytes and its `/attachments/{number}`: the accepted mails.

mod filter;

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::{IntoResponse as _, Response};
use http::StatusCode;
use serde_json::{Value, json};

use self::filter::MailFilter;
use super::mailpit::{Search, is_attachment, snippet};
use super::query::AdminQuery;
use super::{AdminContext, AdminError, error};
use crate::attempt::mail::header::{self, decoded};
use crate::attempt::mail::inbox::{StoredMail, with_message_id};
use crate::ledger::{rfc3339, secrets};
use crate::mocks::smtp::{ParsedMail, read_attachment};
use crate::store::{Scope, Store};

type MailMatches = (Scope, Arc<StoredMail>);

/// Lists mails, newest first.
pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    // Searches and previews parse mails, which would block the async runtime.
    super::run_blocking(move || page(&admin.pipeline.store, &params).map(|page| super::answer(StatusCode::OK, &page)))
        .await?
}

/// Returns the part of the list that a query asks for.
fn page(store: &Store, params: &AdminQuery) -> Result<Value, AdminError> {
    let filter = MailFilter::read(params)?;
    let search = Search::parse_with_envelope(params.get("query").unwrap_or_default())?;
    let has_preview = params.flag("preview")?.unwrap_or(false);
    let limit = usize::try_from(params.number("limit", 100, 1000)?).unwrap_or(usize::MAX);
    let mut found = find(store, params.scope()?.as_ref(), &filter);
    found.retain(|(scope, mail)| search.finds_stored(store, scope, mail));
    let start = match params.get("before") {
        None => 0,
        Some(id) => match found.iter().position(|(_, mail)| *mail.id == *id) {
            Some(index) => index + 1,
            None => {
                return Err(AdminError::bad(format!(
                    "`before` is `{id}`, and no mail of this list has that id"
                )));
            }
        },
    };
    let skip = usize::try_from(params.number("skip", 0, u64::MAX)?).unwrap_or(usize::MAX);
    let start = start.saturating_add(skip).min(found.len());
    let show = |(scope, mail): &MailMatches| {
        let mut value = summary(scope, mail);
        if let Some(content) = mail.body.content().filter(|_| has_preview) {
            value["preview"] = preview(&content);
        }
        value
    };
    let mails: Vec<Value> = found.iter().skip(start).take(limit).map(show).collect();
    let has_more = start + mails.len() < found.len();
    Ok(json!({"total": found.len(), "has_more": has_more, "mails": mails}))
}

/// Shows one mail, parsed.
pub(super) async fn show(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let (scope, mail) = one(&admin.pipeline.store, params.scope()?.as_ref(), &id)?;
    // Parsing a large mail would block the async runtime.
    super::run_blocking(move || super::answer(StatusCode::OK, &detail(&scope, &mail))).await
}

/// Returns one mail byte for byte.
pub(super) async fn raw(
    State(admin): State<AdminContext>,
    Path(id): Path<String>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let (_, mail) = one(&admin.pipeline.store, params.scope()?.as_ref(), &id)?;
    match mail.body.content() {
        Some(content) => Ok(([("content-type", "message/rfc822")], content).into_response()),
        None => Err(gone(&id)),
    }
}

/// Returns the decoded bytes of one attachment. No browser shows them as a page of the suite.
pub(super) async fn attachment(
    State(admin): State<AdminContext>,
    Path((id, number)): Path<(String, String)>,
    params: AdminQuery,
) -> Result<Response, AdminError> {
    let (_, mail) = one(&admin.pipeline.store, params.scope()?.as_ref(), &id)?;
    let content = mail.body.content().ok_or_else(|| gone(&id))?;
    let wanted = number.parse().ok();
    let found = super::run_blocking(move || read_attachment(&content, wanted?)).await?;
    let Some((attachment, bytes)) = found else {
        let text =
            format!("mail `{id}` has no attachment `{number}`; they are numbered from 0, as `/_mail/{id}` lists them");
        return Err(error(StatusCode::NOT_FOUND, text));
    };
    let name = attachment.name.unwrap_or_else(|| format!("attachment-{number}"));
    let name = percent_encoding::utf8_percent_encode(&name, percent_encoding::NON_ALPHANUMERIC);
    let headers = [
        ("content-type", "application/octet-stream".to_owned()),
        ("content-disposition", format!("attachment; filename*=UTF-8''{name}")),
    ];
    Ok((headers, bytes).into_response())
}

/// Returns the error that only the head of a mail is left.
pub(super) fn gone(id: &str) -> AdminError {
    let text = format!(
        "the content of mail `{id}` was let go to stay within the budget of recorded bodies; `/_mail/{id}` still has its envelope, header, size and hash"
    );
    error(StatusCode::GONE, text)
}

/// Finds the mails that match a filter, of one scope or of all, newest first.
fn find(store: &Store, scope: Option<&Scope>, filter: &MailFilter) -> Vec<MailMatches> {
    let scopes = scope.map_or_else(|| store.scopes(), |scope| vec![scope.clone()]);
    let several = scopes.len() > 1;
    let mut found: Vec<MailMatches> = Vec::new();
    for scope in scopes {
        // Only the references are copied under the lock on the world. Filtering comes after it.
        let mails: Vec<Arc<StoredMail>> = store.read(&scope, |tx| match filter.exact_message_id() {
            Some(id) => with_message_id(tx, id).collect(),
            None => tx.list::<StoredMail>().collect(),
        });
        let mails = mails.into_iter().filter(|mail| filter.accepts(mail));
        found.extend(mails.map(|mail| (scope.clone(), mail)));
    }
    if several {
        found.sort_by_key(|(_, mail)| std::cmp::Reverse(mail.accepted));
    }
    found
}

fn one(store: &Store, scope: Option<&Scope>, id: &str) -> Result<MailMatches, AdminError> {
    let scopes = scope.map_or_else(|| store.scopes(), |scope| vec![scope.clone()]);
    let mut found = scopes
        .into_iter()
        .filter_map(|scope| Some((scope.clone(), store.read(&scope, |tx| tx.get::<StoredMail>(id))?)));
    found.next().ok_or_else(|| {
        let place = scope.map_or_else(String::new, |scope| format!(" in scope `{scope}`"));
        error(StatusCode::NOT_FOUND, format!("there is no mail `{id}`{place}"))
    })
}

fn summary(scope: &Scope, mail: &StoredMail) -> Value {
    let clean = |text: &str| secrets::clean(text).into_owned();
    let all = |texts: &[String]| texts.iter().map(|text| clean(text)).collect::<Vec<_>>();
    let head = mail.head.get();
    let headers: Vec<Value> = header::fields(head.as_ref().map_or(&[], |head| &head.header))
        .map(|(name, value)| json!({"name": clean(&name), "value": secrets::clean_header(&name, &decoded(&value))}))
        .collect();
    let envelope = head.as_ref().map(|head| {
        let envelope = &head.envelope;
        json!({
            "helo": clean(&envelope.helo),
            "user": envelope.user.as_deref().map(clean),
            "sender": clean(&envelope.sender),
            "recipients": all(&envelope.recipients),
            "lines": all(&envelope.lines),
        })
    });
    json!({
        "id": mail.id,
        "scope": scope,
        "accepted": rfc3339(Some(mail.accepted)),
        "envelope": envelope,
        "message_id": mail.message_id.as_deref().map(clean),
        "subject": head.as_ref().and_then(|head| head.subject.as_deref()).map(clean),
        "headers": headers,
        "size": mail.body.size(),
        "sha256": mail.body.hash().iter().map(|b| format!("{b:02x}")).collect::<String>(),
        "body_let_go": mail.body.content().is_none(),
        "headers_let_go": head.is_none(),
    })
}

/// Parses a mail, and removes the secrets from its text and HTML.
fn parse_with_clean_texts(content: &[u8]) -> ParsedMail {
    let mut parsed = ParsedMail::read(content);
    for text in [&mut parsed.text, &mut parsed.html].into_iter().flatten() {
        *text = secrets::clean(text).into_owned();
    }
    parsed
}

/// Returns what an inbox shows of a mail's content before it is opened. An inline image is no attachment.
fn preview(content: &[u8]) -> Value {
    let parsed = parse_with_clean_texts(content);
    let attachments = parsed.attachments.iter().filter(|file| is_attachment(file)).count();
    json!({"snippet": secrets::clean(&snippet(&parsed)), "attachments": attachments})
}

fn detail(scope: &Scope, mail: &StoredMail) -> Value {
    let mut value = summary(scope, mail);
    let Some(content) = mail.body.content() else {
        return value;
    };
    let mut parsed = parse_with_clean_texts(&content);
    let addresses = [&mut parsed.from, &mut parsed.to, &mut parsed.cc, &mut parsed.reply_to];
    for address in addresses.into_iter().flatten() {
        address.name = secrets::clean(&address.name).into_owned();
        address.address = secrets::clean(&address.address).into_owned();
    }
    for attachment in &mut parsed.attachments {
        attachment.name = attachment.name.as_deref().map(|name| secrets::clean(name).into_owned());
    }
    // The subject is already in the summary, without secrets.
    parsed.subject = None;
    if let (Value::Object(value), Ok(Value::Object(parsed))) = (&mut value, serde_json::to_value(parsed)) {
        value.extend(parsed.into_iter().filter(|(name, _)| name != "subject"));
    }
    value
}

#[cfg(test)]
mod tests;
