//! An order, and the responses that show it.

use std::sync::Arc;

use bytes::Bytes;
use serde_json::{Map, Value};
use time::OffsetDateTime;

use super::problem::OrderProblem;
use crate::ledger::{RenderBody, rfc3339};
use crate::store::Object;

/// An order. It never changes, so it always renders to the same bytes.
#[derive(Debug)]
pub struct Order {
    /// The id, assigned by the provider.
    pub id: Arc<str>,
    /// The client's reference, unique in its world.
    pub reference: Arc<str>,
    /// When the order was created, on the world's clock.
    pub created: OffsetDateTime,
    /// All other members that the client sent, as JSON without the outer braces.
    pub members: Arc<str>,
}

impl Object for Order {
    const TABLE: &'static str = "orders";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.id)
    }

    fn extra_size(&self) -> usize {
        // The reference is in the unique index too, with the id.
        self.members.len() + 2 * self.reference.len() + 160
    }
}

impl Order {
    fn write(&self, out: &mut Vec<u8>) {
        let created = rfc3339(Some(self.created)).unwrap_or_default();
        out.extend_from_slice(b"{\"id\":");
        out.extend_from_slice(&quoted(&self.id));
        out.extend_from_slice(b",\"reference\":");
        out.extend_from_slice(&quoted(&self.reference));
        out.extend_from_slice(b",\"created\":");
        out.extend_from_slice(&quoted(&created));
        if !self.members.is_empty() {
            out.push(b',');
            out.extend_from_slice(self.members.as_bytes());
        }
        out.push(b'}');
    }
}

impl RenderBody for Order {
    fn render(&self) -> Bytes {
        let mut out = Vec::with_capacity(128 + self.members.len());
        self.write(&mut out);
        out.into()
    }
}

/// The error that a reference is taken, with the order that has it.
#[derive(Debug)]
pub(super) struct ReferenceTaken(pub(super) Arc<Order>);

impl RenderBody for ReferenceTaken {
    fn render(&self) -> Bytes {
        let detail = format!(
            "There is an order with the reference `{}` already; it is under `order`, and nothing was done.",
            self.0.reference
        );
        let mut out = OrderProblem::new(409, "reference-taken", "The reference is taken", detail).render();
        out.pop();
        out.extend_from_slice(b",\"order\":");
        self.0.write(&mut out);
        out.push(b'}');
        out.into()
    }
}

/// One page of orders, newest first.
#[derive(Debug)]
pub(super) struct OrderPage {
    pub(super) orders: Vec<Arc<Order>>,
    pub(super) more: bool,
}

impl RenderBody for OrderPage {
    fn render(&self) -> Bytes {
        let mut out = b"{\"data\":[".to_vec();
        for (n, order) in self.orders.iter().enumerate() {
            if n > 0 {
                out.push(b',');
            }
            order.write(&mut out);
        }
        out.extend_from_slice(format!("],\"has_more\":{}}}", self.more).as_bytes());
        out.into()
    }
}

/// Renders members as JSON without the outer braces.
pub(super) fn inside(members: &Map<String, Value>) -> Arc<str> {
    let text = serde_json::to_string(members).expect("a parsed object is JSON");
    text[1..text.len() - 1].into()
}

fn quoted(text: &str) -> Vec<u8> {
    serde_json::to_vec(text).expect("a text is JSON")
}
