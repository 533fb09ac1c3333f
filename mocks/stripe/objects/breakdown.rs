//! The `total_details.breakdown` of a checkout session. Only shown when expanded.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Either, hash};
use super::{
    Discount, DiscountOwner, LinkTarget, ObjectVersion, RenderedObject, ResourceIdentity, ResourceKind, ResourceType,
    Session,
};
use crate::mocks::stripe::ids::beside;
use crate::store::Tx;

/// The discounts and taxes of a session.
#[derive(Clone, Debug)]
pub(crate) struct Breakdown(Arc<Session>);

impl Breakdown {
    /// Returns the discount that an open session would get.
    fn unredeemed(&self) -> Option<RenderedObject> {
        let session = &self.0;
        let (coupon, promotion) = session.discount.as_ref()?;
        let discount = Discount {
            id: beside("di_", &session.id),
            coupon: Arc::clone(coupon),
            promotion: promotion.as_ref().map(|code| Arc::clone(&code.id)),
            customer: session.customer.clone(),
            on: DiscountOwner::Session(Arc::clone(&session.id)),
            start: session.created,
            end: None,
        };
        Some(ObjectVersion::Discount(Arc::new(discount)).plain())
    }
}

impl ResourceIdentity for Breakdown {
    const WORD: &'static str = "breakdown";
    const OBJECT: &'static str = "";

    fn find(tx: &Tx<'_>, id: &str) -> Option<Arc<Self>> {
        Some(Arc::new(Self(tx.get(id)?)))
    }

    fn id(&self) -> &str {
        &self.0.id
    }
}

impl ResourceType for Breakdown {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("discounts.discount", LinkTarget::One(ResourceKind::Discount)),
        ("discounts", LinkTarget::Included),
        ("taxes", LinkTarget::Nothing),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["discounts.discount"];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        self.0.redeemed.clone()
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let redeemed = shown.expansion("discounts.discount").map(Either::One);
        let discount = redeemed.or_else(|| self.unredeemed().map(Either::Other));
        let amount = self.0.subtotal - self.0.total;
        hash!(Json {
            discounts: Vec::from_iter(discount.map(|discount| hash!(Amount { amount, discount }))),
            taxes: [(); 0],
        })
    }
}
