//! The orders provider: an API in which the client's reference is unique, as with a unique constraint in a database.
//!
//! A key may be bare or quoted; a malformed or repeated one gets 400. Under a key, the order of fields and spacing do
//! not matter. Responses that mean that nothing was executed (400, 401, 403, 405, 408, 413, 415, 429) are not saved.
//! Decimals and integers beyond 64 bits are stored as doubles.

mod key;
mod order;
mod problem;
mod read;
mod seed;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use http::Method;
use time::Duration;

use crate::attempt::{
    HttpProvider, HttpRequest, Identification, InjectedRefusal, KeyConflict, Operation, OperationKind, Provider,
    ProviderInfo, ProviderSetting, ProviderSettingKind, ProviderSettings, SeedProvider,
};
use crate::idempotency::{Key, Record};
use crate::ledger::{Class, Correlation, RenderBody, Reply, RequestDetails};
use crate::store::Tx;
pub use order::Order;
use order::{OrderPage, ReferenceTaken};
use problem::{MEDIA_TYPE, OrderProblem};
use read::{NewOrder, OrderPath, PageRequest};

static ABOUT: ProviderInfo = ProviderInfo {
    name: "orders",
    class: Class::KeyEnforced,
    operations: &[
        Operation {
            name: "orders.create",
            kind: OperationKind::Write,
            effects: &["order"],
        },
        Operation {
            name: "orders.retrieve",
            kind: OperationKind::Read,
            effects: &[],
        },
        Operation {
            name: "orders.list",
            kind: OperationKind::Read,
            effects: &[],
        },
        Operation {
            name: "unrecognized",
            kind: OperationKind::Write,
            effects: &[],
        },
    ],
    paths: &["/orders"],
    settings: &[ProviderSetting {
        name: REQUIRE_KEY,
        kind: ProviderSettingKind::Switch,
        help: "Reject an order without an Idempotency-Key (400)",
    }],
    ..ProviderInfo::DEFAULT
};

const REQUIRE_KEY: &str = "orders_require_key";

const REFERENCES: &str = "orders.reference";
const KEPT: Duration = Duration::hours(24);

/// The orders provider.
#[derive(Clone, Copy, Debug, Default)]
pub struct OrderApi {
    /// Whether `orders.create` without an Idempotency-Key is refused.
    pub require_key: bool,
}

/// A parsed request.
#[derive(Debug)]
pub enum OrderCall {
    /// Create an order.
    Create(NewOrder),
    /// Return the order with this reference.
    Retrieve(Arc<str>),
    /// Return a page of orders.
    List(PageRequest),
    /// Nothing: the request was refused before it was parsed.
    Nothing,
}

impl OrderApi {
    /// Creates the provider.
    #[must_use]
    pub fn new(settings: &ProviderSettings) -> Self {
        Self {
            require_key: settings.switch(REQUIRE_KEY),
        }
    }
}

impl Provider for OrderApi {
    type Request = HttpRequest;
    type Call = OrderCall;

    fn info(&self) -> &'static ProviderInfo {
        &ABOUT
    }

    fn identify(&self, request: &HttpRequest) -> Identification<OrderCall> {
        let identified = match request.operation.name {
            "orders.create" => self.create(request),
            "orders.retrieve" => retrieve(request),
            "orders.list" => {
                read::page_request(request).map(|page_request| Identification::plain(OrderCall::List(page_request)))
            }
            _ => {
                let (problem, allow) = read::unrecognized(request);
                let reply = problem.reply();
                return refused(match allow {
                    Some(allow) => reply.header("allow", allow),
                    None => reply,
                });
            }
        };
        identified.unwrap_or_else(|problem| refused(problem.reply()))
    }

    fn describe(&self, _: &HttpRequest, _: &OrderCall) -> RequestDetails {
        RequestDetails {
            key_place: Some("the Idempotency-Key header".to_owned()),
            key_header: Some("Idempotency-Key".to_owned()),
            ..RequestDetails::default()
        }
    }

    fn handle(&self, tx: &mut Tx<'_>, _request: &HttpRequest, call: &OrderCall) -> Reply {
        match call {
            OrderCall::Create(draft) => create(tx, draft),
            OrderCall::Retrieve(reference) => match find(tx, reference) {
                Some(order) => json(200, order),
                None => {
                    let detail = format!("There is no order with the reference `{reference}`.");
                    OrderProblem::new(404, "order-not-found", "Order not found", detail).reply()
                }
            },
            OrderCall::List(page_request) => page(tx, page_request),
            OrderCall::Nothing => OrderProblem::of_status(400, "The request was refused.", None).reply(),
        }
    }

    fn conflict(&self, _request: &HttpRequest, _call: &OrderCall, conflict: &KeyConflict<'_>) -> Reply {
        match conflict {
            KeyConflict::InFlight => {
                let detail = "A request with this Idempotency-Key is being carried out. Retry when it has ended.";
                OrderProblem::new(
                    409,
                    "request-outstanding",
                    "A request is outstanding for this Idempotency-Key",
                    detail,
                )
                .reply()
                .header("retry-after", "1")
            }
            KeyConflict::Mismatch(_) => {
                let detail = "This Idempotency-Key was used for another request. Use a new key, or send the first payload again.";
                OrderProblem::new(422, "idempotency-key-reused", "Idempotency-Key is already used", detail).reply()
            }
        }
    }

    fn replay(&self, _request: &HttpRequest, call: &OrderCall, record: &Record) -> Reply {
        let reply = record.reply();
        // The fingerprints are equal, so the references are too.
        let reply = match (call, record.status) {
            (OrderCall::Create(draft), 201) => reply.header("location", read::location(&draft.reference)),
            _ => reply,
        };
        let kind = if record.status < 400 {
            "application/json"
        } else {
            MEDIA_TYPE
        };
        reply.header("content-type", kind).header("idempotent-replayed", "true")
    }

    fn refuse(&self, _request: &HttpRequest, _call: &OrderCall, refusal: &InjectedRefusal) -> Reply {
        let status = refusal.status.unwrap_or(422);
        let detail = "The order API refused this request.";
        let reply = OrderProblem::of_status(status, detail, refusal.code.clone()).reply();
        match status {
            429 => reply.header("retry-after", "1"),
            _ => reply,
        }
    }

    /// Saves the answers of executed requests, whether success or error, also for a reference that is taken. A request that was refused
    /// before it was executed is not saved, so its key can be used again.
    fn saves_answer(&self, _: &Self::Call, status: u16) -> bool {
        !matches!(status, 400 | 401 | 403 | 405 | 408 | 413 | 415 | 429)
    }
}

impl HttpProvider for OrderApi {
    fn route(&self, method: &Method, path: &str) -> &'static Operation {
        ABOUT.operation(match read::parse_path(path) {
            OrderPath::All if *method == Method::POST => "orders.create",
            OrderPath::All if read::is_read_method(method) => "orders.list",
            OrderPath::One(_) if read::is_read_method(method) => "orders.retrieve",
            _ => "unrecognized",
        })
    }

    fn seeds(&self) -> Option<&dyn SeedProvider> {
        Some(self)
    }
}

impl OrderApi {
    fn create(&self, request: &HttpRequest) -> Result<Identification<OrderCall>, OrderProblem> {
        let value = key::read(request)?;
        if self.require_key && value.is_none() {
            let detail = "POST /orders needs an Idempotency-Key header here, like \"order-17\".";
            return Err(OrderProblem::new(
                400,
                "idempotency-key-missing",
                "Idempotency-Key is missing",
                detail,
            ));
        }
        let draft = read::draft(request)?;
        let value: Option<Arc<str>> = value.map(Into::into);
        let fingerprint = draft.fingerprint;
        Ok(Identification {
            name: Some(value.clone().unwrap_or_else(|| Arc::clone(&draft.reference))),
            key: value.map(|value| Key {
                partition: ABOUT.name.into(),
                value,
                fingerprint,
                endpoint: request.path.as_str().into(),
                kept: KEPT,
            }),
            correlations: vec![Correlation {
                by: "parameters",
                hash: fingerprint,
            }],
            ..Identification::plain(OrderCall::Create(draft))
        })
    }
}

fn retrieve(request: &HttpRequest) -> Result<Identification<OrderCall>, OrderProblem> {
    let OrderPath::One(reference) = read::parse_path(&request.path) else {
        return Err(read::unrecognized(request).0);
    };
    let reference = read::decoded(reference)?;
    Ok(Identification {
        name: Some(Arc::clone(&reference)),
        ..Identification::plain(OrderCall::Retrieve(reference))
    })
}

fn create(tx: &mut Tx<'_>, draft: &NewOrder) -> Reply {
    let id = tx.new_id("ord_");
    if let Err(holder) = tx.claim(REFERENCES, &draft.reference, &id) {
        let order = tx
            .get::<Order>(&holder)
            .expect("a claim and its order are one commit, and no order is removed");
        return Reply::view(409, Arc::new(ReferenceTaken(order))).header("content-type", MEDIA_TYPE);
    }
    tx.effect("order", &id);
    let order = tx.put(Order {
        id,
        reference: Arc::clone(&draft.reference),
        created: tx.now(),
        members: Arc::clone(&draft.members),
    });
    json(201, order).header("location", read::location(&draft.reference))
}

fn find(tx: &Tx<'_>, reference: &str) -> Option<Arc<Order>> {
    tx.get::<Order>(&tx.holder(REFERENCES, reference)?)
}

fn page(tx: &Tx<'_>, request: &PageRequest) -> Reply {
    let one_more = request.limit + 1;
    let mut orders: Vec<Arc<Order>> = match &request.starting_after {
        None => tx.list::<Order>().take(one_more).collect(),
        Some(id) => match tx.older::<Order>(id) {
            Some(older) => older.take(one_more).collect(),
            None => return read::query("starting_after", id, "the id of an order").reply(),
        },
    };
    let more = orders.len() > request.limit;
    orders.truncate(request.limit);
    json(200, Arc::new(OrderPage { orders, more }))
}

fn json(status: u16, view: Arc<dyn RenderBody>) -> Reply {
    Reply::view(status, view).header("content-type", "application/json")
}

fn refused(reply: Reply) -> Identification<OrderCall> {
    Identification::refused(OrderCall::Nothing, reply)
}
