//! Deliveries: which event still has to be sent to which endpoint, and when.

use std::collections::BTreeMap;
use std::sync::Arc;

use time::{Duration, OffsetDateTime};

use crate::mocks::stripe::objects::{Event, WebhookEndpoint};
use crate::store::{Object, Tx, random_id};

/// The delays before each retry. After the last one the delivery is given up. A Stripe sandbox also retries three times over a few hours,
/// at times that are not documented.
const RETRIES: [Duration; 3] = [Duration::hours(1), Duration::hours(2), Duration::hours(3)];

/// About how many bytes a delivery takes for its long id, and for its place in the schedule.
const QUEUED_SIZE: usize = 256;
/// About how many bytes the task of a delivery takes, without the request's body.
const TASK_SIZE: usize = 16 << 10;

/// The delivery of an event to an endpoint. It is stored in the event's account, and removed once it is delivered or given up.
#[derive(Clone, Debug)]
pub(crate) struct EventDelivery {
    pub(crate) id: Arc<str>,
    pub(crate) event: Arc<str>,
    pub(crate) endpoint: Arc<str>,
    /// Whether the endpoint belongs to the platform, and the event to a connected account.
    pub(crate) connect: bool,
    /// The number of failed attempts.
    failed: usize,
    state: DeliveryState,
    /// Whether the endpoint gets the event by another delivery too. Only that one counts for the event's `pending_webhooks`.
    is_copy: bool,
    /// The delivery that waits for the end of this one's first try.
    next: Option<Arc<str>>,
    /// The size of the request's body, once it is taken.
    body_size: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DeliveryState {
    Due(OffsetDateTime),
    /// The number of requests that are being sent.
    Taken(u32),
    /// It follows another delivery.
    Waiting,
}

/// The number of events that an endpoint has received.
#[derive(Clone, Debug)]
struct DeliveredCount {
    endpoint: Arc<str>,
    events: u64,
}

impl Object for EventDelivery {
    const TABLE: &'static str = "stripe.deliveries";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }

    fn due(&self) -> Option<OffsetDateTime> {
        match self.state {
            DeliveryState::Due(at) => Some(at),
            DeliveryState::Taken(_) | DeliveryState::Waiting => None,
        }
    }

    /// A delivery that is taken has its request in memory until the receiver responds, also while it waits for a connection.
    fn extra_size(&self) -> usize {
        match self.state {
            DeliveryState::Taken(_) => QUEUED_SIZE + TASK_SIZE + self.body_size,
            DeliveryState::Due(_) | DeliveryState::Waiting => QUEUED_SIZE,
        }
    }
}

impl Object for DeliveredCount {
    const TABLE: &'static str = "stripe.reached";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.endpoint)
    }
}

/// Schedules the deliveries of a new event, and returns their number.
pub(crate) fn plan(tx: &mut Tx<'_>, event: &Arc<str>, kind: &str) -> u32 {
    let mut planned = 0;
    for delivery in deliveries(tx, event, kind) {
        planned += 1;
        tx.put(delivery);
    }
    planned
}

/// Schedules the deliveries of stored events, so many times over. With `is_in_turn`, each endpoint gets one after the other.
pub(crate) fn plan_series(tx: &mut Tx<'_>, events: &[Arc<Event>], copies: u32, is_in_turn: bool) {
    let mut latest: BTreeMap<Arc<str>, EventDelivery> = BTreeMap::new();
    for round in 0..copies {
        for event in events {
            let all = deliveries(tx, &event.id, event.kind);
            let pending = u32::try_from(all.len()).unwrap_or(u32::MAX);
            tx.put(Event {
                pending,
                ..Event::clone(event)
            });
            for delivery in all {
                let mut delivery = if round == 0 { delivery } else { delivery.copy() };
                if let Some(previous) = latest.remove(&delivery.endpoint).filter(|_| is_in_turn) {
                    delivery.state = DeliveryState::Waiting;
                    let next = Some(Arc::clone(&delivery.id));
                    tx.put(EventDelivery { next, ..previous });
                }
                tx.put(delivery.clone());
                latest.insert(Arc::clone(&delivery.endpoint), delivery);
            }
        }
    }
}

/// Sends an event once more, without retries, to one endpoint or to all that want it. Returns their number, if the event exists.
pub(crate) fn resend(tx: &mut Tx<'_>, event: &str, endpoint: Option<&str>) -> Option<usize> {
    let event = tx.get::<Event>(event)?;
    let mut all = deliveries(tx, &event.id, event.kind);
    all.retain(|delivery| endpoint.is_none_or(|endpoint| *delivery.endpoint == *endpoint));
    let count = all.len();
    for delivery in all {
        tx.put(EventDelivery {
            failed: RETRIES.len(),
            ..delivery.copy()
        });
    }
    Some(count)
}

/// Returns a delivery that is due now for each endpoint that wants an event.
fn deliveries(tx: &mut Tx<'_>, event: &Arc<str>, kind: &str) -> Vec<EventDelivery> {
    let account_endpoints = wanting(tx, kind, false);
    let mut platform_endpoints = Vec::new();
    if !tx.partition().is_empty() {
        in_platform(tx, |tx| platform_endpoints = wanting(tx, kind, true));
    }
    let endpoints = account_endpoints
        .into_iter()
        .map(|id| (id, false))
        .chain(platform_endpoints.into_iter().map(|id| (id, true)));
    let delivery = |(endpoint, connect)| EventDelivery {
        id: format!("{event}:{endpoint}").into(),
        event: Arc::clone(event),
        endpoint,
        connect,
        failed: 0,
        state: DeliveryState::Due(tx.now()),
        is_copy: false,
        next: None,
        body_size: 0,
    };
    endpoints.map(delivery).collect()
}

fn wanting(tx: &Tx<'_>, kind: &str, connect: bool) -> Vec<Arc<str>> {
    let endpoints = tx.list::<WebhookEndpoint>().rev();
    let wanting = endpoints.filter(|endpoint| endpoint.connect == connect && endpoint.wants(kind));
    wanting.map(|endpoint| Arc::clone(&endpoint.id)).collect()
}

/// Runs a function in the platform's own account.
fn in_platform<R>(tx: &mut Tx<'_>, work: impl FnOnce(&mut Tx<'_>) -> R) -> R {
    let account = Arc::clone(tx.partition());
    tx.enter(&"".into());
    let result = work(tx);
    tx.enter(&account);
    result
}

impl EventDelivery {
    fn copy(self) -> Self {
        Self {
            id: random_id(&format!("{}:", self.id), 12),
            is_copy: true,
            ..self
        }
    }

    /// Finds the endpoint, unless it is deleted or disabled.
    pub(crate) fn endpoint(&self, tx: &mut Tx<'_>) -> Option<Arc<WebhookEndpoint>> {
        let find = |tx: &mut Tx<'_>| {
            tx.get::<WebhookEndpoint>(&self.endpoint)
                .filter(|endpoint| !endpoint.disabled)
        };
        if self.connect { in_platform(tx, find) } else { find(tx) }
    }

    pub(crate) fn is_due(&self, now: OffsetDateTime) -> bool {
        self.due().is_some_and(|at| at <= now)
    }

    pub(crate) fn is_taken(&self) -> bool {
        matches!(self.state, DeliveryState::Taken(_))
    }

    /// Records that requests are being sent.
    pub(crate) fn take(&self, tx: &mut Tx<'_>, tries: u32, body_size: usize) {
        let state = DeliveryState::Taken(tries);
        tx.put(Self {
            state,
            body_size,
            ..self.clone()
        });
    }

    /// Lets the delivery begin that waits for this one.
    pub(crate) fn release_next(&self, tx: &mut Tx<'_>) {
        let next = self.next.as_ref().and_then(|id| tx.get::<Self>(id));
        if let Some(next) = next.filter(|next| next.state == DeliveryState::Waiting) {
            let state = DeliveryState::Due(tx.now());
            tx.put(Self {
                state,
                ..Self::clone(&next)
            });
        }
    }

    /// Records the success, and updates the event's `pending_webhooks`.
    pub(crate) fn delivered(&self, tx: &mut Tx<'_>) {
        tx.remove::<Self>(&self.id);
        if let Some(event) = tx.get::<Event>(&self.event).filter(|_| !self.is_copy) {
            let pending = event.pending.saturating_sub(1);
            tx.put(Event {
                pending,
                ..Event::clone(&event)
            });
        }
        let events = reached(tx, &self.endpoint) + 1;
        let endpoint = Arc::clone(&self.endpoint);
        tx.put(DeliveredCount { endpoint, events });
    }

    /// Records a failed request. After the last one of a batch, schedules the next retry or gives up.
    pub(crate) fn failed(&self, tx: &mut Tx<'_>) {
        let in_flight = match self.state {
            DeliveryState::Taken(tries) => tries.saturating_sub(1),
            DeliveryState::Due(_) | DeliveryState::Waiting => return,
        };
        let next = match (in_flight, RETRIES.get(self.failed)) {
            (0, Some(delay)) => Self {
                failed: self.failed + 1,
                state: DeliveryState::Due(tx.now().saturating_add(*delay)),
                ..self.clone()
            },
            (0, None) => return tx.remove::<Self>(&self.id),
            (in_flight, _) => Self {
                state: DeliveryState::Taken(in_flight),
                ..self.clone()
            },
        };
        tx.put(next);
    }
}

/// Returns the number of events that an endpoint in the current account has received.
pub(crate) fn reached(tx: &Tx<'_>, endpoint: &str) -> u64 {
    tx.get::<DeliveredCount>(endpoint).map_or(0, |reached| reached.events)
}
