//! The inbox of a scope as Mailpit's clients see it: read and unread mails, tags, and without those that they deleted.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::FromRequestParts;
use bytes::Bytes;
use http::StatusCode;
use http::request::Parts;

use super::MailpitError;
use crate::admin::mail::gone;
use crate::admin::query::AdminQuery;
use crate::admin::{AdminContext, AdminError, error};
use crate::attempt::mail::header;
use crate::attempt::mail::inbox::{Head, StoredMail};
use crate::store::{Object, Retention, Scope, Snapshot, Store};

/// The longest tag, in bytes.
const LONGEST_TAG: usize = 100;

/// What clients did to a mail. It changes how they see the mail, but neither the mail nor any count.
#[derive(Clone, Debug, Default)]
pub(super) struct Marks {
    mail: Arc<str>,
    pub(super) read: bool,
    pub(super) deleted: bool,
    /// The tags that replace the mail's own.
    pub(super) tags: Option<Vec<String>>,
}

impl Object for Marks {
    const TABLE: &'static str = "mailpit.marks";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.mail)
    }

    fn retention(&self) -> Retention {
        Retention::Finished
    }
}

/// A mail and its marks.
pub(super) struct MailboxMail {
    pub(super) mail: Arc<StoredMail>,
    /// Envelope and header; empty after they were let go.
    pub(super) head: Arc<Head>,
    pub(super) marks: Marks,
}

/// The inbox of one scope.
pub(super) struct Mailbox {
    store: Store,
    scope: Scope,
}

impl FromRequestParts<AdminContext> for Mailbox {
    type Rejection = MailpitError;

    async fn from_request_parts(parts: &mut Parts, admin: &AdminContext) -> Result<Self, MailpitError> {
        let scope = AdminQuery::from_request_parts(parts, admin).await?.scope()?;
        Ok(Self {
            store: admin.pipeline.store.clone(),
            scope: scope.unwrap_or_default(),
        })
    }
}

impl Mailbox {
    /// Lists the mails, newest first.
    pub(super) fn mails(&self) -> Vec<MailboxMail> {
        self.all().0
    }

    /// Lists the mails and the deleted ones, newest first.
    pub(super) fn all(&self) -> (Vec<MailboxMail>, Vec<MailboxMail>) {
        let all: Vec<_> = self.store.read(&self.scope, |tx| {
            let mails = tx.list::<StoredMail>();
            mails.map(|mail| (tx.get::<Marks>(&mail.id), mail)).collect()
        });
        let all = all.into_iter().map(|(marks, mail)| MailboxMail::new(mail, marks));
        all.partition(|mail| !mail.marks.deleted)
    }

    /// Changes the marks of these mails.
    pub(super) fn mark(&self, mails: &[MailboxMail], change: impl Fn(&mut Marks)) -> Result<(), AdminError> {
        let work = |tx: &mut crate::store::Tx<'_>| {
            // A reset may have removed the mails. All are looked up before the first change, which makes look-ups slower.
            let known = mails.iter().filter(|one| tx.get::<StoredMail>(&one.mail.id).is_some());
            let marks = known.map(|one| {
                let marks = tx.get::<Marks>(&one.mail.id).map(Arc::unwrap_or_clone);
                let mut marks = marks.unwrap_or_default();
                marks.mail = Arc::clone(&one.mail.id);
                change(&mut marks);
                marks
            });
            for marks in marks.collect::<Vec<_>>() {
                tx.put(marks);
            }
        };
        if mails.is_empty() {
            return Ok(());
        }
        let changed = self.store.modify(&self.scope, work);
        changed.map_err(|full| error(StatusCode::SERVICE_UNAVAILABLE, full.to_string()))
    }

    /// Returns the counts of the scope.
    pub(super) fn snapshot(&self) -> Snapshot {
        self.store.snapshot(&self.scope)
    }

    /// Returns the error that there is no such mail.
    pub(super) fn not_found(&self, id: &str) -> AdminError {
        let text = format!("Message not found: `{id}` in scope `{}`", self.scope);
        error(StatusCode::NOT_FOUND, text)
    }
}

impl MailboxMail {
    pub(super) fn new(mail: Arc<StoredMail>, marks: Option<Arc<Marks>>) -> Self {
        Self {
            head: mail.head.get().unwrap_or_default(),
            marks: marks.map(Arc::unwrap_or_clone).unwrap_or_default(),
            mail,
        }
    }

    /// Returns the whole mail.
    pub(super) fn content(&self) -> Result<Bytes, AdminError> {
        self.mail.body.content().ok_or_else(|| gone(&self.mail.id))
    }

    /// Returns the tags, sorted: those that clients gave, or else those in `X-Tags` and after a `+` in an address.
    pub(super) fn tags(&self) -> Vec<String> {
        if let Some(tags) = &self.marks.tags {
            return tags.clone();
        }
        let listed = header::values(&self.head.header, "x-tags");
        let in_addresses = self.head.envelope.recipients.iter().filter_map(|recipient| {
            let (name, _) = recipient.rsplit_once('@')?;
            Some(name.split_once('+')?.1)
        });
        let in_addresses = in_addresses.flat_map(|tags| tags.split('+'));
        unique(listed.iter().flat_map(|tags| tags.split(',')).chain(in_addresses))
    }

    pub(super) fn has_tag(&self, tag: &str) -> bool {
        self.tags().iter().any(|own| own.eq_ignore_ascii_case(tag))
    }
}

/// Counts the mails with each tag.
pub(super) fn tags(mails: &[MailboxMail]) -> BTreeMap<String, usize> {
    let mut tags = BTreeMap::new();
    for tag in mails.iter().flat_map(MailboxMail::tags) {
        *tags.entry(tag).or_default() += 1;
    }
    tags
}

/// Sorts tags, and removes the empty ones and those that differ only in upper and lower case.
pub(super) fn unique<'t>(tags: impl IntoIterator<Item = &'t str>) -> Vec<String> {
    let mut tags: Vec<String> = tags.into_iter().map(clean_tag).filter(|tag| !tag.is_empty()).collect();
    tags.sort_by_key(|tag| tag.to_ascii_lowercase());
    tags.dedup_by(|one, other| one.eq_ignore_ascii_case(other));
    tags
}

/// Replaces the characters that no tag has with spaces, and cuts an overlong tag.
pub(super) fn clean_tag(tag: &str) -> String {
    let allowed = |c: char| c.is_ascii_alphanumeric() || "-_.@".contains(c);
    let words = tag.split(|c| !allowed(c)).filter(|word| !word.is_empty());
    let mut tag = words.collect::<Vec<_>>().join(" ");
    tag.truncate(LONGEST_TAG);
    tag
}
