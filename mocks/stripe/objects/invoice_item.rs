//! Invoice items: amounts that a customer owes, pending or on an invoice.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{LinkTarget, Period, RenderedObject, ResourceIdentity, ResourceKind, ResourceType, pricing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::Decimal;
use crate::mocks::stripe::metadata::Metadata;

/// An invoice item. It is pending as long as it has no invoice.
#[derive(Clone, Debug)]
pub(crate) struct InvoiceItem {
    pub(crate) id: Arc<str>,
    pub(crate) date: i64,
    pub(crate) customer: Arc<str>,
    pub(crate) invoice: Option<Arc<str>>,
    /// Whether the item becomes pending again when its draft is deleted.
    pub(crate) was_pending: bool,
    pub(crate) subscription: Option<Arc<str>>,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) quantity: i64,
    pub(crate) unit: Decimal,
    /// The ids of the price and its product.
    pub(crate) price: Option<(Arc<str>, Arc<str>)>,
    pub(crate) description: Option<Box<str>>,
    pub(crate) discountable: bool,
    pub(crate) discounts: Vec<Arc<str>>,
    pub(crate) period: Period,
    pub(crate) proration: bool,
    pub(crate) prorated: Option<Arc<ProratedItem>>,
    pub(crate) clock: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// What a proration is about.
#[derive(Clone, Debug)]
pub(crate) struct ProratedItem {
    /// The id of the subscription item.
    pub(crate) item: Arc<str>,
    /// The ids of the invoice and the line that a credit takes back.
    pub(crate) credited: Option<(Arc<str>, Arc<str>)>,
}

impl InvoiceItem {
    /// Returns a pending item that costs nothing yet.
    pub(crate) fn pending(
        id: Arc<str>,
        customer: &Arc<str>,
        currency: Currency,
        clock: Option<Arc<str>>,
        now: i64,
    ) -> Self {
        Self {
            id,
            date: now,
            customer: Arc::clone(customer),
            invoice: None,
            was_pending: true,
            subscription: None,
            amount: 0,
            currency,
            quantity: 1,
            unit: Decimal::default(),
            price: None,
            description: None,
            discountable: true,
            discounts: Vec::new(),
            period: Period { start: now, end: now },
            proration: false,
            prorated: None,
            clock,
            metadata: Metadata::default(),
        }
    }
}

impl ResourceType for InvoiceItem {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("discounts", LinkTarget::Each(ResourceKind::Discount)),
        ("invoice", LinkTarget::One(ResourceKind::Invoice)),
        ("pricing.price_details.price", LinkTarget::One(ResourceKind::Price)),
        ("test_clock", LinkTarget::One(ResourceKind::TestClock)),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "customer" => Some(Arc::clone(&self.customer)),
            "invoice" => self.invoice.clone(),
            "subscription" => self.subscription.clone(),
            "test_clock" => self.clock.clone(),
            _ => self.price.as_ref().map(|(price, _)| Arc::clone(price)),
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.discounts.clone()
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let prorated = self.prorated.as_deref();
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            amount: self.amount,
            currency: self.currency,
            customer: shown.link_to("customer", &self.customer),
            customer_account: (),
            date: self.date,
            description: self.description.as_deref(),
            discountable: self.discountable,
            discounts: shown.links("discounts", &self.discounts),
            frozen_fields: Optional(prorated.map(|_| ["pricing", "quantity", "discounts"])),
            invoice: shown.link("invoice", &self.invoice),
            invoicing_rules: Optional(prorated.map(|_| [(); 0])),
            livemode: false,
            metadata: &self.metadata,
            net_amount: self.amount,
            parent: self.subscription.as_deref().map(|subscription| hash!(Parent {
                subscription_details: hash!(Of {
                    subscription,
                    subscription_item: Optional(prorated.map(|prorated| &*prorated.item)),
                }),
                r#type: "subscription_details",
            })),
            period: self.period,
            pricing: pricing(shown, self.price.as_ref(), (!self.proration).then_some(self.unit)),
            proration: self.proration,
            proration_details: Optional(prorated.map(|prorated| hash!(ProrationDetails {
                credited_items: prorated.credited.as_ref().map(|(invoice, line)| hash!(CreditedItems {
                    invoice_line_item_details: CreditedLine {
                        invoice,
                        invoice_line_items: [line],
                    },
                    r#type: "invoice_line_items",
                })),
                discount_amounts: [(); 0],
            }))),
            quantity: self.quantity,
            quantity_decimal: self.quantity.to_string(),
            tax_rates: [(); 0],
            test_clock: shown.link("test_clock", &self.clock),
        })
    }
}

/// The line of an earlier invoice that a credit takes back.
#[derive(Serialize)]
pub(super) struct CreditedLine<'s> {
    pub(super) invoice: &'s str,
    pub(super) invoice_line_items: [&'s str; 1],
}
