//! Events. Each is stored in the same transaction as the change that it reports.

use super::context::CallOrigin;
use super::expand::shown;
use super::objects::{Event, ObjectVersion, RenderedObject};
use super::versions::{ApiVersion, event_in_version};
use super::webhooks::delivery;
use crate::store::Tx;

/// The number of events that an account keeps. Stripe keeps events for 30 days.
const MAX_EVENTS: usize = 10_000;

/// Creates an event about an object. `before` is its previous version, if it was changed.
pub(crate) fn create(
    tx: &mut Tx<'_>,
    origin: &CallOrigin,
    kind: &'static str,
    object: ObjectVersion,
    before: Option<RenderedObject>,
) {
    let request = match origin {
        CallOrigin::Request(request) => Some(request.clone()),
        CallOrigin::Schedule | CallOrigin::Trigger => None,
        CallOrigin::Seed => return,
    };
    let id = tx.new_id("evt_");
    let pending = match origin {
        CallOrigin::Trigger => 0,
        _ => delivery::plan(tx, &id, kind),
    };
    let event = Event {
        id,
        created: tx.now().unix_timestamp(),
        kind,
        object: shown(tx, object),
        before,
        request,
        pending,
        api_version: None,
        account: None,
    };
    tx.put(event);
}

/// Removes the oldest events above the limit. Call this last in a transaction, because it does not count events that are created later.
pub(crate) fn trim(tx: &mut Tx<'_>) {
    tx.trim::<Event>(MAX_EVENTS);
}

/// Returns the events of this transaction, the oldest first.
pub(crate) fn of_transaction(tx: &Tx<'_>) -> Vec<std::sync::Arc<Event>> {
    let changed = tx.changed::<Event>().into_iter();
    changed.filter_map(|(_, event)| event).collect()
}

/// Returns an event as a receiver with this API version gets it.
pub(crate) fn in_version(tx: &Tx<'_>, event: &Event, version: Option<&str>) -> Event {
    Event {
        api_version: version.map(Into::into),
        ..event_in_version(tx, event, ApiVersion::named(version))
    }
}
