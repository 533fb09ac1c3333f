//! Invoices.

use std::sync::Arc;

use serde::Serialize;

use super::{
    Address, Customer, DiscountAmount, LinkTarget, Period, RenderedObject, ResourceKind, ResourceType, Shipping,
    TaxNumber,
};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;

/// An invoice.
#[derive(Clone, Debug)]
pub(crate) struct Invoice {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) status: InvoiceStatus,
    pub(crate) number: Option<Box<str>>,
    pub(crate) customer: Arc<str>,
    pub(crate) payer: Arc<InvoiceCustomer>,
    pub(crate) currency: Currency,
    pub(crate) reason: &'static str,
    pub(crate) sent: bool,
    /// Whether the invoice is finalized and paid automatically.
    pub(crate) auto_advance: bool,
    pub(crate) finalizes_at: Option<i64>,
    pub(crate) subscription: Option<Arc<str>>,
    pub(crate) subscription_metadata: Metadata,
    pub(crate) description: Option<Box<str>>,
    pub(crate) footer: Option<Box<str>>,
    pub(crate) statement_descriptor: Option<Box<str>>,
    pub(crate) discounts: Vec<Arc<str>>,
    pub(crate) lines: Vec<Arc<str>>,
    pub(crate) period: Period,
    pub(crate) due_date: Option<i64>,
    pub(crate) days_until_due: Option<i64>,
    pub(crate) effective_at: Option<i64>,
    pub(crate) default_method: Option<Arc<str>>,
    pub(crate) sums: InvoiceTotals,
    pub(crate) attempt_count: u32,
    pub(crate) attempted: bool,
    pub(crate) next_attempt: Option<i64>,
    /// The ids of the payments, oldest first.
    pub(crate) payments: Vec<Arc<str>>,
    /// The payment intent of the latest payment.
    pub(crate) intent: Option<Arc<str>>,
    /// The latest charge of that intent.
    pub(crate) charge: Option<Arc<str>>,
    pub(crate) automatic_tax: bool,
    /// The beginning of the URL of the invoice's page, and the connected account for which it is shown.
    pub(crate) pages: (Arc<str>, Arc<str>),
    pub(crate) times: StatusTransitions,
    pub(crate) clock: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// The customer's data, as copied to the invoice.
#[derive(Clone, Debug, Default)]
pub(crate) struct InvoiceCustomer {
    pub(crate) address: Option<Box<Address>>,
    pub(crate) email: Option<Box<str>>,
    pub(crate) name: Option<Box<str>>,
    pub(crate) phone: Option<Box<str>>,
    pub(crate) shipping: Option<Box<Shipping>>,
    pub(crate) tax_ids: Vec<TaxNumber>,
}

/// The totals of an invoice.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct InvoiceTotals {
    pub(crate) subtotal: i64,
    pub(crate) reductions: Vec<DiscountAmount>,
    pub(crate) total: i64,
    pub(crate) due: i64,
    pub(crate) paid: i64,
    pub(crate) off_stripe: i64,
    pub(crate) starting_balance: i64,
    pub(crate) ending_balance: Option<i64>,
}

/// The status of an invoice.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum InvoiceStatus {
    Draft,
    Open,
    Paid,
    Uncollectible,
    Void,
}

/// When the status changed.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct StatusTransitions {
    pub(crate) finalized_at: Option<i64>,
    pub(crate) marked_uncollectible_at: Option<i64>,
    pub(crate) paid_at: Option<i64>,
    pub(crate) voided_at: Option<i64>,
}

impl InvoiceStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Draft => "draft",
            Self::Open => "open",
            Self::Paid => "paid",
            Self::Uncollectible => "uncollectible",
            Self::Void => "void",
        }
    }
}

impl InvoiceCustomer {
    pub(crate) fn of(customer: &Customer) -> Arc<Self> {
        Arc::new(Self {
            address: customer.address.clone(),
            email: customer.email.clone(),
            name: customer.name.clone(),
            phone: customer.phone.clone(),
            shipping: customer.shipping.clone(),
            tax_ids: customer.tax_ids().iter().map(|id| id.number.clone()).collect(),
        })
    }
}

impl ResourceType for Invoice {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("confirmation_secret", LinkTarget::One(ResourceKind::Secret)),
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("default_payment_method", LinkTarget::One(ResourceKind::PaymentMethod)),
        ("discounts", LinkTarget::Each(ResourceKind::Discount)),
        ("lines", LinkTarget::Many(ResourceKind::InvoiceLine)),
        (
            "parent.subscription_details.subscription",
            LinkTarget::One(ResourceKind::Subscription),
        ),
        ("payments", LinkTarget::Many(ResourceKind::InvoicePayment)),
        ("test_clock", LinkTarget::One(ResourceKind::TestClock)),
        ("account_tax_ids", LinkTarget::Nothing),
        ("application", LinkTarget::Nothing),
        ("default_source", LinkTarget::Nothing),
        ("latest_revision", LinkTarget::Nothing),
        ("on_behalf_of", LinkTarget::Nothing),
        ("total_discount_amounts.discount", LinkTarget::Nothing),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["lines"];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "charge" => self.charge.clone(),
            "confirmation_secret" | "payment_intent" => self.intent.clone(),
            "customer" => Some(Arc::clone(&self.customer)),
            "default_payment_method" => self.default_method.clone(),
            "test_clock" => self.clock.clone(),
            _ => self.subscription.clone(),
        }
    }

    fn members(&self, field: &str) -> Vec<Arc<str>> {
        match field {
            "discounts" => self.discounts.clone(),
            "lines" => self.lines.clone(),
            _ => self.payments.clone(),
        }
    }

    fn members_url(&self, field: &str) -> String {
        match field {
            "lines" => format!("/v1/invoices/{}/lines", self.id),
            _ => format!("/v1/invoice_payments?invoice={}", self.id),
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        super::invoice_json::show(self, shown)
    }
}
