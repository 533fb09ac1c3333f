//! A target and its deliveries, as stored in a world.

use std::borrow::Cow;
use std::sync::{Arc, LazyLock};

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use time::OffsetDateTime;

use super::settings::{HookSettings, SettingsChange};
use crate::attempt::HttpRequest;
use crate::ledger::{Evictable, Ledger, StoredBody, escape_non_utf8, secrets};
use crate::store::{Object, Retention, Tx};

const LONGEST_NAME: usize = 200;

static PARTITION: LazyLock<Arc<str>> = LazyLock::new(|| "webhook".into());

/// A target: a name after `/hooks/`.
#[derive(Clone, Debug)]
pub struct HookTarget {
    /// The name.
    pub name: Arc<str>,
    /// The number of deliveries.
    pub deliveries: u64,
    /// When the last delivery arrived, on the world's clock.
    pub last: Option<OffsetDateTime>,
    /// Its settings.
    pub settings: HookSettings,
}

impl Object for HookTarget {
    const TABLE: &'static str = "hook_targets";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.name)
    }
}

/// A delivery. It never changes.
#[derive(Debug)]
pub struct HookDelivery {
    /// The id.
    pub id: Arc<str>,
    /// When it arrived, on the world's clock.
    pub arrived: OffsetDateTime,
    /// The result of the signature check; `None` without a configured secret.
    pub signature: Option<Cow<'static, str>>,
    /// The request.
    pub sent: Arc<RecordedDelivery>,
}

impl Object for HookDelivery {
    const TABLE: &'static str = "deliveries";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }

    fn retention(&self) -> Retention {
        Retention::Finished
    }

    fn extra_size(&self) -> usize {
        // The handles of what the ledger keeps, within a limit of its own.
        400
    }
}

/// A request to a target, without its secrets.
#[derive(Debug)]
pub struct RecordedDelivery {
    /// The target's name.
    pub target: Arc<str>,
    /// The method.
    pub method: http::Method,
    /// The path, query and headers. They are kept when the body is discarded, so that the delivery can still be found by them.
    pub head: Evictable<Head>,
    /// The body.
    pub body: StoredBody,
}

/// The path, query and headers of a delivery, without their secrets.
#[derive(Debug, Default)]
pub struct Head {
    /// The path, as sent.
    pub path: Box<str>,
    /// The query, as sent.
    pub query: Box<str>,
    /// The headers, one per line, names in lower case.
    headers: Box<str>,
}

impl Head {
    /// Iterates over the headers.
    pub fn headers(&self) -> impl Iterator<Item = (&str, &str)> {
        self.headers.lines().filter_map(|line| line.split_once(": "))
    }
}

impl RecordedDelivery {
    /// Copies a request, and stores its body within the ledger's budget.
    pub(super) fn new(target: Arc<str>, request: &HttpRequest, ledger: &Ledger) -> Self {
        let sizes = request
            .headers
            .iter()
            .map(|(name, value)| name.as_str().len() + value.len() + 3);
        let mut headers = String::with_capacity(sizes.sum());
        for (name, value) in &request.headers {
            let value = escape_non_utf8(value.as_bytes());
            headers.push_str(name.as_str());
            headers.push_str(": ");
            headers.push_str(&secrets::clean_header(name.as_str(), &value));
            headers.push('\n');
        }
        let body = match secrets::clean_bytes(&request.body) {
            // There was no secret to remove: share the bytes instead of copying them.
            clean if *clean == *request.body => request.body.clone(),
            clean => clean.into_owned().into(),
        };
        let head = Head {
            path: secrets::clean(&request.path).into(),
            query: secrets::clean(&request.query).into(),
            headers: headers.into(),
        };
        let size = head.path.len() + head.query.len() + head.headers.len();
        Self {
            target,
            method: request.method.clone(),
            head: ledger.keep_texts(head, size),
            body: ledger.keep(bytes::Bytes::new(), body),
        }
    }

    /// Returns whether a header has this value. A secret matches both its own text and its mark.
    #[must_use]
    pub fn has_header(&self, name: &str, value: &str) -> bool {
        let clean = secrets::clean_header(name, value);
        let head = self.head.get().unwrap_or_default();
        head.headers()
            .any(|(n, v)| n.eq_ignore_ascii_case(name) && (v == value || v == clean))
    }
}

/// The error that a text is no valid target name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a target has 1 to {LONGEST_NAME} characters")]
pub struct InvalidTargetName;

/// Decodes the rest of a path into a target's name, without trailing slashes.
pub(super) fn bytes(rest: &str) -> Cow<'_, [u8]> {
    let mut bytes = Cow::from(percent_decode_str(rest));
    let length = bytes.iter().rposition(|byte| *byte != b'/').map_or(0, |last| last + 1);
    match &mut bytes {
        Cow::Borrowed(bytes) => *bytes = &bytes[..length],
        Cow::Owned(bytes) => bytes.truncate(length),
    }
    bytes
}

/// Parses a target's name from the rest of a path, as sent. A `%` and invalid UTF-8 stay percent-encoded, so that no two targets share a
/// name.
///
/// # Errors
///
/// Fails if the name is empty without its trailing slashes, or too long.
pub fn name(rest: &str) -> Result<Arc<str>, InvalidTargetName> {
    let bytes = bytes(rest);
    if !(1..=LONGEST_NAME).contains(&String::from_utf8_lossy(&bytes).chars().count()) {
        return Err(InvalidTargetName);
    }
    let mut name = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        name.push_str(&chunk.valid().replace('%', "%25"));
        name.extend(percent_encode(chunk.invalid(), NON_ALPHANUMERIC));
    }
    Ok(secrets::clean(&name).into())
}

/// Finds a target.
#[must_use]
pub fn find(tx: &mut Tx<'_>, name: &str) -> Option<Arc<HookTarget>> {
    tx.enter(&PARTITION);
    tx.get::<HookTarget>(name)
}

/// Lists the targets, in no particular order.
#[must_use]
pub fn all(tx: &mut Tx<'_>) -> Vec<Arc<HookTarget>> {
    tx.enter(&PARTITION);
    tx.list::<HookTarget>().collect()
}

/// Enters the partition that holds the deliveries of a target, in the order of their arrival.
pub fn enter(tx: &mut Tx<'_>, name: &str) {
    tx.enter(&["webhook:", name].concat().into());
}

/// Changes the settings of a target.
pub fn change(tx: &mut Tx<'_>, name: &Arc<str>, change: &SettingsChange) -> Arc<HookTarget> {
    let target = find(tx, name);
    let mut target = target.map_or_else(|| new_target(name), |t| (*t).clone());
    target.settings = target.settings.changed(change);
    tx.put(target)
}

/// Resets the settings of a target. Its deliveries stay.
pub fn clear(tx: &mut Tx<'_>, name: &Arc<str>) -> Arc<HookTarget> {
    let target = find(tx, name);
    let mut target = target.map_or_else(|| new_target(name), |t| (*t).clone());
    target.settings = HookSettings::default();
    if target.deliveries == 0 {
        tx.remove::<HookTarget>(name);
        return Arc::new(target);
    }
    tx.put(target)
}

/// Appends a delivery to its target, and counts the effect.
pub(super) fn append(
    tx: &mut Tx<'_>,
    sent: &Arc<RecordedDelivery>,
    request: &HttpRequest,
    compressed_body: Option<&[u8]>,
) -> (Arc<HookDelivery>, HookSettings) {
    let target = find(tx, &sent.target);
    let mut target = target.map_or_else(|| new_target(&sent.target), |t| (*t).clone());
    let (arrived, settings) = (tx.now(), target.settings.clone());
    target.deliveries += 1;
    target.last = Some(arrived);
    tx.put(target);
    enter(tx, &sent.target);
    let delivery = tx.new_id("whd_");
    tx.effect("delivery", &delivery);
    let delivery = tx.put(HookDelivery {
        id: delivery,
        arrived,
        signature: settings.secret.as_ref().map(|secret| {
            // Some senders sign before they compress, others after.
            let verdict = |body| secret.decision(&request.headers, body, arrived);
            let as_sent = compressed_body.map(verdict).filter(|sent| !sent.starts_with("invalid"));
            as_sent.unwrap_or_else(|| verdict(&request.body))
        }),
        sent: Arc::clone(sent),
    });
    (delivery, settings)
}

fn new_target(name: &Arc<str>) -> HookTarget {
    HookTarget {
        name: Arc::clone(name),
        deliveries: 0,
        last: None,
        settings: HookSettings::default(),
    }
}
