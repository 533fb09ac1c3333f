//! Mailpit's REST API over the inbox, so that its clients work as they are: `/api/v1/…`, `/view/…`, `/livez` and `/readyz`.
//!
//! A call sees the mails of one scope. `POST /api/v1/send` is not here but a provider, because it counts: `mocks/mailpit`.

mod mailbox;
mod message;
mod search;

use std::collections::{BTreeMap, HashSet};
use std::sync::LazyLock;

use axum::extract::Path;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodRouter, any, get, put};
use axum::{Extension, Router};
use bytes::Bytes;
use http::StatusCode;
use serde::Deserialize;
use serde_json::{Value, json};
use time::OffsetDateTime;

use self::mailbox::{Mailbox, MailboxMail, clean_tag};
pub(super) use self::message::{is_attachment, snippet};
pub(super) use self::search::Search;
use super::openapi::Type::{Count, Text};
use super::query::AdminQuery;
use super::routes::Parameter;
use super::{AdminContext, AdminError, about, error};
use crate::attempt::mail::header;
use crate::mocks::smtp::{ParsedMail, read_attachment};

/// The image that Mailpit shows for a part that is no image.
const BLANK_IMAGE: &[u8] = include_bytes!("blank.jpg");

/// The query parameters of Mailpit's clients.
const PARAMETERS: &[Parameter] = &[
    Parameter("scope", Text, "The scope"),
    Parameter("query", Text, "A search"),
    Parameter("tz", Text, "The time zone of dates in the search"),
    Parameter("start", Count, "How many mails to pass over"),
    Parameter("limit", Count, "The most mails"),
    Parameter(
        "embed",
        Text,
        "Whether the page of a mail stands in another; it makes no difference",
    ),
];

/// Returns whether Mailpit's API has a path. Many other services begin theirs with `/api/v1/` too.
pub(crate) fn is_mailpit_path(path: &str) -> bool {
    static PATHS: LazyLock<matchit::Router<()>> = LazyLock::new(|| {
        let mut paths = matchit::Router::new();
        for (path, _) in routes() {
            paths.insert(path, ()).expect("the router takes the same paths");
        }
        paths
    });
    PATHS.at(path).is_ok()
}

pub(super) fn router() -> Router<AdminContext> {
    let add = |router: Router<_>, (path, methods)| router.route(path, methods);
    routes()
        .into_iter()
        .fold(Router::new(), add)
        .layer(Extension(PARAMETERS))
}

fn routes() -> Vec<(&'static str, MethodRouter<AdminContext>)> {
    vec![
        ("/livez", get(about::health)),
        ("/readyz", get(about::ready)),
        ("/api/v1/info", get(info)),
        ("/api/v1/webui", get(settings)),
        ("/api/v1/messages", get(list).put(set_read).delete(delete)),
        ("/api/v1/search", get(search).delete(delete_found)),
        ("/api/v1/message/{id}", get(show)),
        ("/api/v1/message/{id}/headers", get(headers)),
        ("/api/v1/message/{id}/raw", get(raw)),
        ("/api/v1/message/{id}/part/{number}", get(part)),
        ("/api/v1/message/{id}/part/{number}/thumb", get(thumbnail)),
        ("/api/v1/message/{id}/{action}", any(missing)),
        ("/api/v1/tags", get(tags).put(set_tags)),
        ("/api/v1/tags/{tag}", put(rename_tag).delete(delete_tag)),
        ("/api/v1/chaos", any(chaos)),
        ("/view/{file}", get(view)),
        // cypress-mailpit asks for this one.
        ("//view/{file}", get(view)),
    ]
}

type Answer = Result<Response, MailpitError>;

/// An error as Mailpit answers it: a line of text.
struct MailpitError(AdminError);

impl From<AdminError> for MailpitError {
    fn from(error: AdminError) -> Self {
        Self(error)
    }
}

impl IntoResponse for MailpitError {
    fn into_response(self) -> Response {
        (self.0.status, self.0.message).into_response()
    }
}

/// Runs a look at the inbox on a thread of its own, since it may parse many mails.
async fn blocking(look: impl FnOnce() -> Answer + Send + 'static) -> Answer {
    super::run_blocking(look).await?
}

fn json_answer(value: &Value) -> Answer {
    Ok(super::answer(StatusCode::OK, value))
}

fn ok() -> Answer {
    Ok("ok".into_response())
}

/// The body of a request that changes how mails are seen. An unknown field is refused: without its `IDs`, a deletion would hit all mails.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase", default, deny_unknown_fields)]
struct Change {
    #[serde(rename = "IDs")]
    ids: Vec<String>,
    search: String,
    read: bool,
    tags: Vec<String>,
    name: String,
}

impl Change {
    /// Reads a body. None at all is allowed, too.
    fn read(body: &[u8]) -> Result<Self, AdminError> {
        if body.is_empty() {
            return Ok(Self::default());
        }
        serde_json::from_slice(body).map_err(|error| AdminError::bad(format!("the body cannot be read: {error}")))
    }

    /// Selects the mails that the body names, or all.
    fn select(&self, mailbox: &Mailbox) -> Vec<MailboxMail> {
        let ids: HashSet<&str> = self.ids.iter().map(String::as_str).collect();
        let mut mails = mailbox.mails();
        mails.retain(|mail| ids.is_empty() || ids.contains(&*mail.mail.id));
        mails
    }
}

/// Reads the search of a call that needs one. An empty one would find all mails.
fn needed_search(query: &AdminQuery) -> Result<Search, AdminError> {
    let search = Search::parse(query.get("query").unwrap_or_default(), query.get("tz"))?;
    if search.is_empty() {
        return Err(AdminError::bad("Error: no search query"));
    }
    Ok(search)
}

async fn list(mailbox: Mailbox, query: AdminQuery) -> Answer {
    page(mailbox, query, Search::default()).await
}

async fn search(mailbox: Mailbox, query: AdminQuery) -> Answer {
    let search = needed_search(&query)?;
    page(mailbox, query, search).await
}

/// Returns a page of the mails that a search finds, newest first.
async fn page(mailbox: Mailbox, query: AdminQuery, search: Search) -> Answer {
    let number = |name, default| {
        Ok::<_, AdminError>(usize::try_from(query.number(name, default, u64::MAX)?).unwrap_or(usize::MAX))
    };
    let (start, limit) = (number("start", 0)?, number("limit", 50)?);
    blocking(move || {
        let all = mailbox.mails();
        let found: Vec<_> = all.iter().filter(|mail| search.finds(mail)).collect();
        let limit = if limit == 0 { usize::MAX } else { limit };
        let page = found.iter().skip(start).take(limit);
        let page: Vec<_> = page.map(|mail| message::summary(mail)).collect();
        json_answer(&json!({
            "total": all.len(),
            "unread": all.iter().filter(|mail| !mail.marks.read).count(),
            "count": page.len(),
            "messages_count": found.len(),
            "messages_unread": found.iter().filter(|mail| !mail.marks.read).count(),
            "start": start,
            "tags": mailbox::tags(&all).into_keys().collect::<Vec<_>>(),
            "messages": page,
        }))
    })
    .await
}

async fn set_read(mailbox: Mailbox, query: AdminQuery, body: Bytes) -> Answer {
    let change = Change::read(&body)?;
    if !change.ids.is_empty() && !change.search.is_empty() {
        return Err(AdminError::bad("You may specify either IDs or a search query, not both").into());
    }
    let search = Search::parse(&change.search, query.get("tz"))?;
    blocking(move || {
        let mut mails = change.select(&mailbox);
        mails.retain(|mail| search.finds(mail));
        mailbox.mark(&mails, |marks| marks.read = change.read)?;
        ok()
    })
    .await
}

/// Hides mails from Mailpit's clients. They still count, and `/_mail` still has them.
async fn delete(mailbox: Mailbox, body: Bytes) -> Answer {
    let mails = Change::read(&body)?.select(&mailbox);
    mailbox.mark(&mails, |marks| marks.deleted = true)?;
    ok()
}

async fn delete_found(mailbox: Mailbox, query: AdminQuery) -> Answer {
    let search = needed_search(&query)?;
    blocking(move || {
        let mut mails = mailbox.mails();
        mails.retain(|mail| search.finds(mail));
        mailbox.mark(&mails, |marks| marks.deleted = true)?;
        ok()
    })
    .await
}

/// Finds the mail with this id, or the newest that `?query=` finds if the id is `latest`.
fn one(mailbox: &Mailbox, id: &str, query: &AdminQuery) -> Result<MailboxMail, AdminError> {
    let search = match query.get("query") {
        Some(text) if id == "latest" => Search::parse(text, query.get("tz"))?,
        _ => Search::default(),
    };
    let mut mails = mailbox.mails().into_iter();
    let found = mails.find(|mail| (id == "latest" || *mail.mail.id == *id) && search.finds(mail));
    found.ok_or_else(|| mailbox.not_found(id))
}

/// Finds a mail with its content, and marks it as read.
fn open(mailbox: &Mailbox, id: &str, query: &AdminQuery) -> Result<(MailboxMail, ParsedMail), AdminError> {
    let mail = one(mailbox, id, query)?;
    let parsed = ParsedMail::read(&mail.content()?);
    mailbox.mark(std::slice::from_ref(&mail), |marks| marks.read = true)?;
    Ok((mail, parsed))
}

async fn show(mailbox: Mailbox, Path(id): Path<String>, query: AdminQuery) -> Answer {
    blocking(move || {
        let (mail, parsed) = open(&mailbox, &id, &query)?;
        json_answer(&message::detail(&mail, &parsed))
    })
    .await
}

/// Returns the HTML or the text of a mail by itself, as `ID.html` or `ID.txt`.
async fn view(mailbox: Mailbox, Path(file): Path<String>, query: AdminQuery) -> Answer {
    blocking(move || {
        let Some((id, kind @ ("html" | "txt"))) = file.rsplit_once('.') else {
            let text = format!("`{file}` is neither ID.html nor ID.txt; the inbox itself is at /#mail");
            return Err(error(StatusCode::NOT_FOUND, text).into());
        };
        let (mail, parsed) = open(&mailbox, id, &query)?;
        match parsed.html {
            _ if kind == "txt" => Ok(parsed.text.unwrap_or_default().into_response()),
            Some(html) => Ok(message::page(&mail, html, &parsed.attachments)),
            None => Err(error(StatusCode::NOT_FOUND, "This message does not contain a HTML part").into()),
        }
    })
    .await
}

async fn headers(mailbox: Mailbox, Path(id): Path<String>, query: AdminQuery) -> Answer {
    let mail = one(&mailbox, &id, &query)?;
    let mut fields: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (name, value) in header::fields(&mail.head.header) {
        fields.entry(message::canonical(&name)).or_default().push(value);
    }
    json_answer(&json!(fields))
}

async fn raw(mailbox: Mailbox, Path(id): Path<String>, query: AdminQuery) -> Answer {
    let content = one(&mailbox, &id, &query)?.content()?;
    Ok(([("content-type", "text/plain; charset=utf-8")], content).into_response())
}

async fn part(mailbox: Mailbox, Path((id, number)): Path<(String, String)>, query: AdminQuery) -> Answer {
    blocking(move || {
        let content = one(&mailbox, &id, &query)?.content()?;
        let found = number.parse().ok().and_then(|number| read_attachment(&content, number));
        let (attachment, bytes) = found.ok_or_else(|| {
            let text = format!("mail `{id}` has no part `{number}`; its `Attachments` and `Inline` list them");
            error(StatusCode::NOT_FOUND, text)
        })?;
        Ok(message::file(&attachment, bytes))
    })
    .await
}

/// Answers with the blank image, also for images: ackdrop makes none smaller.
async fn thumbnail() -> Response {
    ([("content-type", "image/jpeg")], BLANK_IMAGE).into_response()
}

/// Says that ackdrop lacks something that Mailpit does with a mail.
async fn missing(Path((_, action)): Path<(String, String)>) -> MailpitError {
    let (status, text) = match &*action {
        "html-check" | "link-check" | "sa-check" => {
            (StatusCode::BAD_REQUEST, "is not enabled: ackdrop checks no mails")
        }
        "release" => (
            StatusCode::BAD_REQUEST,
            "is not enabled: no mail leaves ackdrop, except through an SMTP relay (--relay)",
        ),
        _ => (StatusCode::NOT_FOUND, "is nothing that a message has"),
    };
    error(status, format!("{action} {text}")).into()
}

async fn chaos() -> MailpitError {
    let text = "Chaos is not enabled: ackdrop has rules in its place, such as POST /_faults \
                {\"mode\": \"refuse\", \"provider\": \"smtp\", \"step\": \"rcpt\", \"status\": 451, \"on\": {\"probability\": 0.2}}";
    AdminError::bad(text).into()
}

async fn tags(mailbox: Mailbox) -> Answer {
    json_answer(&mailbox::tags(&mailbox.mails()).into_keys().collect())
}

/// Replaces the tags of the named mails.
async fn set_tags(mailbox: Mailbox, body: Bytes) -> Answer {
    let change = Change::read(&body)?;
    if !change.ids.is_empty() {
        let tags = mailbox::unique(change.tags.iter().map(String::as_str));
        mailbox.mark(&change.select(&mailbox), |marks| marks.tags = Some(tags.clone()))?;
    }
    ok()
}

async fn rename_tag(mailbox: Mailbox, Path(tag): Path<String>, body: Bytes) -> Answer {
    let name = clean_tag(&Change::read(&body)?.name);
    if name.is_empty() {
        return Err(AdminError::bad("invalid tag name: letters, digits, spaces and -_.@ are allowed").into());
    }
    retag(&mailbox, &tag, Some(&name))
}

async fn delete_tag(mailbox: Mailbox, Path(tag): Path<String>) -> Answer {
    retag(&mailbox, &tag, None)
}

/// Replaces a tag of all mails, or removes it.
fn retag(mailbox: &Mailbox, tag: &str, new: Option<&str>) -> Answer {
    let mails = mailbox.mails();
    let known = mailbox::tags(&mails);
    if !known.contains_key(tag) {
        return Err(AdminError::bad(format!("tag not found: {tag}")).into());
    }
    if let Some(new) = new.filter(|new| known.contains_key(*new) && *new != tag) {
        return Err(AdminError::bad(format!("tag already exists: {new}")).into());
    }
    for mail in mails.iter().filter(|mail| mail.has_tag(tag)) {
        let old = mail.tags();
        let others = old.iter().filter(|old| !old.eq_ignore_ascii_case(tag));
        let tags = mailbox::unique(others.map(String::as_str).chain(new));
        mailbox.mark(std::slice::from_ref(mail), |marks| marks.tags = Some(tags.clone()))?;
    }
    ok()
}

async fn info(mailbox: Mailbox) -> Answer {
    let (mails, deleted) = mailbox.all();
    let snapshot = mailbox.snapshot();
    let refused = snapshot.providers.get("smtp").map_or(0, |smtp| smtp.counts.refused);
    let size = |mails: &[MailboxMail]| mails.iter().map(|mail| mail.mail.body.size()).sum::<u64>();
    json_answer(&json!({
        "Version": concat!("ackdrop ", env!("CARGO_PKG_VERSION")),
        "LatestVersion": "disabled",
        "Database": "memory",
        "DatabaseSize": size(&mails),
        "Messages": mails.len(),
        "Unread": mails.iter().filter(|mail| !mail.marks.read).count(),
        "Tags": mailbox::tags(&mails),
        "RuntimeStats": {
            "Uptime": (OffsetDateTime::now_utc() - snapshot.since).whole_seconds(),
            "Memory": 0,
            "MessagesDeleted": deleted.len(),
            "SMTPAccepted": mails.len() + deleted.len(),
            "SMTPAcceptedSize": size(&mails) + size(&deleted),
            "SMTPRejected": refused,
            "SMTPIgnored": 0,
        },
    }))
}

/// Returns which parts of Mailpit are turned on: none of those that can be off.
async fn settings() -> Answer {
    let relay = json!({
        "Enabled": false, "SMTPServer": "", "ReturnPath": "", "AllowedRecipients": "", "BlockedRecipients": "",
        "OverrideFrom": "", "PreserveMessageIDs": false, "RecipientAllowlist": "",
    });
    json_answer(&json!({
        "Label": "ackdrop", "MessageRelay": relay, "SpamAssassin": false, "ChaosEnabled": false, "DuplicatesIgnored": false,
        "HideDeleteAllButton": false,
    }))
}
