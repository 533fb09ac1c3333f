//! The summary of an attempt: what it created, changed or left unchanged.
//!
//! A provider adds what only it knows in [`Provider::describe`](super::Provider::describe). The rest follows from the journal entry:
//! `effect_kinds` reads the names of effects, `fields` decodes the request, and `unmodelled` assumes what an unknown service does.

mod effect_kinds;
mod fields;
mod json_fields;
mod unmodelled;

use std::sync::atomic::Ordering;

use self::fields::RecordedRequest;
use super::SCHEDULE;
use crate::ledger::summary::{Action, Category, Change, EmailDetails, Fields, Summary, Transport};
use crate::ledger::{Effect, Entry, Hash, Outcome, RequestDetails, StoredBody, secrets};

/// The fields that name the recipient of a message, in the order of preference.
const RECIPIENT_FIELDS: [&str; 8] = [
    "to",
    "channel",
    "channel_id",
    "chat_id",
    "recipient",
    "phone",
    "room",
    "to.0",
];
/// The fields that hold the text of a message.
const TEXT_FIELDS: [&str; 7] = [
    "subject",
    "text",
    "content",
    "message",
    "body",
    "caption",
    "payload.summary",
];
const AMOUNT_FIELDS: [&str; 3] = ["amount", "amount.value", "amount_money.amount"];

/// Summarizes an attempt, as far as it has come.
pub(crate) fn summarize(entry: &Entry) -> Summary {
    let no_details = RequestDetails::default();
    let details = entry.request.as_ref().and_then(StoredBody::details);
    let details = details.unwrap_or(&no_details);
    let transport = match entry.arrival.operation {
        _ if details.transport != Transport::Http => details.transport,
        _ if RecordedRequest::is_http(&entry.arrival.line) => Transport::Http,
        _ if entry.arrival.line.to_ascii_uppercase().starts_with("MAIL ") => Transport::Smtp,
        _ => Transport::Tcp,
    };
    let mut summary = Summary {
        service: details
            .service
            .clone()
            .unwrap_or_else(|| capitalized(entry.arrival.provider)),
        transport,
        endpoint: format!("{} {}", entry.arrival.provider, entry.arrival.operation),
        key: entry.key.as_deref().map(|key| secrets::clean(key).into_owned()),
        key_place: details.key_place.clone(),
        key_header: details.key_header.clone(),
        key_life: details.key_life.map(|life| life.whole_seconds().unsigned_abs()),
        can_decline: details.can_decline,
        decline_field: details.decline_field.clone(),
        has_later_work: details.has_later_work,
        cancels: details.cancels.get().cloned().unwrap_or_default(),
        key_mismatch: details.key_mismatch.load(Ordering::SeqCst),
        advice: details.advice.clone(),
        modelled: entry.arrival.operation != "unrecognized",
        search_lags: details.search_lags,
        model: details.model_turn.get().cloned(),
        ..Summary::default()
    };
    match transport {
        Transport::Http => add_http(&mut summary, entry, details),
        Transport::Sql => {
            let sql = entry.request.as_ref().and_then(StoredBody::content).unwrap_or_default();
            let sql = secrets::clean(&String::from_utf8_lossy(&sql)).into_owned();
            summary.fields.insert("sql".to_owned(), sql);
            summary.changes = details.changes.clone().unwrap_or_default();
            if let Some(first) = summary.changes.first() {
                summary.endpoint = format!("SQL {}", first.target);
            }
        }
        Transport::Tcp if entry.arrival.operation == SCHEDULE => summary.changes = scheduled_changes(entry),
        Transport::Smtp | Transport::Tcp => {}
    }
    let stored = details.stored_emails.get().filter(|emails| !emails.is_empty());
    if details.unchanged.get().is_none_or(Vec::is_empty) {
        add_emails(&mut summary, entry, stored.unwrap_or(&details.emails));
    }
    if entry.outcome != Some(Outcome::Accepted) {
        summary.changes.clear();
    }
    summary
}

/// Returns the changes of a provider's scheduled work. The target of a payment is what it settles, whose effect follows it.
fn scheduled_changes(entry: &Entry) -> Vec<Change> {
    let change = |(at, effect): (usize, &Effect)| {
        let (action, category) = effect_kinds::classify(&effect.kind)?;
        let settled = entry.effects.get(at + 1).filter(|_| category == Category::Money);
        Some(Change {
            action,
            category,
            kind: effect.kind.to_string(),
            id: effect.id.to_string(),
            count: effect.count,
            target: settled.unwrap_or(effect).id.to_string(),
            ..Change::default()
        })
    };
    entry.effects.iter().enumerate().filter_map(change).collect()
}

fn add_http(summary: &mut Summary, entry: &Entry, details: &RequestDetails) {
    let request = RecordedRequest::of(entry, details.path.as_deref());
    let is_unknown_host = details.is_catch_all || entry.relayed.is_some();
    let host = match &request.host {
        Some(host) if details.is_catch_all => host,
        _ => entry.arrival.provider,
    };
    if is_unknown_host {
        host.clone_into(&mut summary.service);
    }
    summary.endpoint = format!("{} {host}{}", request.method, request.path);
    let is_completion = entry.effects.iter().any(|effect| effect.kind == "completion");
    summary.modelled &=
        (!is_unknown_host || is_completion) && entry.effects.iter().all(|effect| effect.kind != "request");
    if !summary.modelled && summary.key.is_none() {
        summary.key = unmodelled::key(&request);
    }
    let content = details
        .content
        .unwrap_or_else(|| request.fingerprint(entry.arrival.provider));
    let change = |effect: &Effect| {
        let (mut action, mut category) = effect_kinds::classify(&effect.kind)?;
        let mut target = details.target.clone().unwrap_or_else(|| request.path.clone());
        let text = first_of(&request.fields, &TEXT_FIELDS);
        if !summary.modelled {
            action = unmodelled::action(&request, is_unknown_host)?;
            target = format!("{host}{}{}", request.path, unmodelled::procedure(&request));
            if matches!(action, Action::Created | Action::Unknown) && text.is_some() {
                category = Category::Message;
            }
        } else if details.is_update && action == Action::Created && category == Category::Record {
            action = Action::Changed;
        }
        if action == Action::Changed && details.is_removal {
            action = Action::Deleted;
        }
        if action == Action::Changed && entry.duplicate.is_some() {
            action = Action::Unchanged;
        }
        let recipient = first_of(&request.fields, &RECIPIENT_FIELDS);
        if let (Category::Message, None, Some(recipient)) = (category, &details.target, recipient) {
            target = format!("{target} {recipient}");
        }
        let title = match category {
            Category::Money => first_of(&request.fields, &AMOUNT_FIELDS),
            Category::Message => text,
            Category::Record | Category::Cost => None,
        };
        Some(Change {
            action,
            category,
            kind: effect.kind.to_string(),
            id: effect.id.to_string(),
            count: effect.count,
            target: secrets::clean(&target).into_owned(),
            title: title.map(str::to_owned),
            content: Some(hex(content)),
            ..Change::default()
        })
    };
    // A write that matched nothing is no more than a look-up.
    let matched = details
        .unchanged
        .get()
        .into_iter()
        .flatten()
        .filter(|effect| !effect.id.is_empty());
    let unchanged = matched.filter_map(|effect| {
        let (action, category) = (Action::Unchanged, Category::Record);
        change(effect).map(|change| Change {
            action,
            category,
            ..change
        })
    });
    summary.changes = entry.effects.iter().filter_map(change).chain(unchanged).collect();
    summary.fields = request.fields;
}

/// Replaces the changes of a request that sends emails by one for each email and recipient.
fn add_emails(summary: &mut Summary, entry: &Entry, emails: &[EmailDetails]) {
    let Some(first) = emails.first() else { return };
    let fields = |email: &EmailDetails, to: &str| -> Fields {
        let values = [("to", to), ("subject", &email.subject), ("text", &email.text)];
        values.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
    };
    summary.fields.extend(fields(first, &first.recipients.join(", ")));
    if summary.transport == Transport::Smtp {
        summary.endpoint = format!("MAIL {}", first.recipients.first().map_or("", String::as_str));
    }
    let mut ids = entry.effects.iter().filter(|effect| effect.kind != "recipient");
    summary.changes.clear();
    for email in emails {
        let id = ids.next().map(|effect| effect.id.to_string()).unwrap_or_default();
        summary.changes.extend(email.recipients.iter().map(|recipient| Change {
            action: Action::Created,
            category: Category::Message,
            kind: "email".to_owned(),
            id: id.clone(),
            count: 1,
            target: recipient.clone(),
            title: Some(email.subject.clone()),
            content: Some(hex(email.content)),
            fields: Some(fields(email, recipient)),
            ..Change::default()
        }));
    }
}

/// Returns the value of the first of these fields that a request has, in any letter case.
fn first_of<'f>(fields: &'f Fields, names: &[&str]) -> Option<&'f str> {
    let find = |wanted: &&str| fields.iter().find(|(name, _)| name.eq_ignore_ascii_case(wanted));
    names.iter().find_map(find).map(|(_, value)| value.as_str())
}

fn capitalized(name: &str) -> String {
    let mut letters = name.chars();
    let first = letters.next().map(|letter| letter.to_ascii_uppercase());
    first.into_iter().chain(letters).collect()
}

fn hex(hash: Hash) -> String {
    format!("{:032x}", u128::from_be_bytes(hash))
}
