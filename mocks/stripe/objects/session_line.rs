//! The line items of a checkout session.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{LinkTarget, Price, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::metadata::Metadata;

/// A line item of a session.
#[derive(Clone, Debug)]
pub(crate) struct SessionLine {
    pub(crate) id: Arc<str>,
    pub(crate) price: Arc<Price>,
    pub(crate) quantity: i64,
    pub(crate) subtotal: i64,
    pub(crate) off: i64,
    pub(crate) description: Box<str>,
    pub(crate) metadata: Metadata,
}

impl ResourceType for SessionLine {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("price", LinkTarget::One(ResourceKind::Price)),
        ("discounts", LinkTarget::Nothing),
        ("taxes", LinkTarget::Included),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["price"];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        Some(Arc::clone(&self.price.id))
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(LineJson {
            id: &self.id,
            object: Self::OBJECT,
            adjustable_quantity: (),
            amount_discount: self.off,
            amount_subtotal: self.subtotal,
            amount_tax: 0,
            amount_total: self.subtotal - self.off,
            currency: self.price.currency,
            description: &self.description,
            metadata: &self.metadata,
            price: shown.link_to("price", &self.price.id),
            quantity: self.quantity,
            taxes: Optional(shown.expansion("taxes")),
        })
    }
}
