//! The table of differences: what older API versions have that today's lacks.

use std::sync::Arc;

use serde_json::{Value, json};

use self::OlderValue::{Computed, Id, List, Moved, Object};
use self::Translation::{Implies, NotModelled, Renamed};
use super::parameters::{Pairs, trial_from_plan};
use crate::mocks::stripe::billing::collect::invoice_of_intent;
use crate::mocks::stripe::objects::{InvoiceStatus, LineOrigin, ObjectVersion, PricePlan, ResourceKind as Kind};
use crate::store::Tx;

/// The newest version that removed anything in this table.
pub(super) const CLOVER: &str = "2025-09-30";
pub(crate) const BASIL: &str = "2025-03-31";

/// A field that objects of a kind have before a version.
pub(super) struct OlderField {
    pub(super) removed_in: &'static str,
    pub(super) kind: Kind,
    pub(super) name: &'static str,
    pub(super) value: OlderValue,
}

type FindObject = fn(&Tx<'_>, &ObjectVersion) -> Option<ObjectVersion>;
/// Returns the URL and the ids of the list with this name.
type FindList = fn(&Tx<'_>, &ObjectVersion, &str) -> (String, Vec<Arc<str>>);

/// Where an older field gets its value.
#[derive(Clone, Copy)]
pub(super) enum OlderValue {
    /// From today's JSON, at the first of these pointers that exists. Without one it is null.
    Moved(&'static [&'static str]),
    Computed(fn(&ObjectVersion) -> Value),
    /// The id of another object, which can be expanded.
    Id(Kind, FindObject),
    /// Another object, in full.
    Object(Kind, FindObject),
    /// A list of other objects, in full.
    List(Kind, FindList),
}

const fn field(removed_in: &'static str, kind: Kind, name: &'static str, value: OlderValue) -> OlderField {
    OlderField {
        removed_in,
        kind,
        name,
        value,
    }
}

const NULL: OlderValue = Moved(&[]);
const EMPTY: OlderValue = Computed(|_| json!([]));

#[rustfmt::skip]
pub(super) static FIELDS: &[OlderField] = &[
    field(CLOVER, Kind::Discount, "coupon", Object(Kind::Coupon, coupon_of_discount)),
    field(CLOVER, Kind::PromotionCode, "coupon", Object(Kind::Coupon, |tx, code| linked(tx, code, "promotion.coupon", Kind::Coupon))),

    field(BASIL, Kind::Subscription, "current_period_end", Moved(&["/items/data/0/current_period_end"])),
    field(BASIL, Kind::Subscription, "current_period_start", Moved(&["/items/data/0/current_period_start"])),
    field(BASIL, Kind::Subscription, "discount", Object(Kind::Discount, only_discount)),

    field(BASIL, Kind::Invoice, "application_fee_amount", NULL),
    field(BASIL, Kind::Invoice, "charge", Id(Kind::Charge, |tx, invoice| linked(tx, invoice, "charge", Kind::Charge))),
    field(BASIL, Kind::Invoice, "discount", Object(Kind::Discount, only_discount)),
    field(BASIL, Kind::Invoice, "paid", Computed(|one| json!(matches!(one, ObjectVersion::Invoice(it) if it.status == InvoiceStatus::Paid)))),
    field(BASIL, Kind::Invoice, "paid_out_of_band", Computed(|one| json!(matches!(one, ObjectVersion::Invoice(it) if it.sums.off_stripe > 0)))),
    field(BASIL, Kind::Invoice, "payment_intent", Id(Kind::PaymentIntent, |tx, invoice| linked(tx, invoice, "payment_intent", Kind::PaymentIntent))),
    field(BASIL, Kind::Invoice, "quote", NULL),
    field(BASIL, Kind::Invoice, "subscription", Id(Kind::Subscription, subscription)),
    field(BASIL, Kind::Invoice, "subscription_details", Computed(subscription_details)),
    field(BASIL, Kind::Invoice, "tax", NULL),
    field(BASIL, Kind::Invoice, "total_tax_amounts", EMPTY),
    field(BASIL, Kind::Invoice, "transfer_data", NULL),

    field(BASIL, Kind::InvoiceLine, "amount_excluding_tax", Moved(&["/amount"])),
    field(BASIL, Kind::InvoiceLine, "invoice_item", Moved(&["/parent/invoice_item_details/invoice_item", "/parent/subscription_item_details/invoice_item"])),
    field(BASIL, Kind::InvoiceLine, "plan", Object(Kind::Plan, plan)),
    field(BASIL, Kind::InvoiceLine, "price", Object(Kind::Price, price)),
    field(BASIL, Kind::InvoiceLine, "proration", Moved(&["/parent/invoice_item_details/proration", "/parent/subscription_item_details/proration"])),
    field(BASIL, Kind::InvoiceLine, "proration_details",
        Moved(&["/parent/invoice_item_details/proration_details", "/parent/subscription_item_details/proration_details"])),
    field(BASIL, Kind::InvoiceLine, "subscription_item", Moved(&["/parent/subscription_item_details/subscription_item"])),
    field(BASIL, Kind::InvoiceLine, "tax_amounts", EMPTY),
    field(BASIL, Kind::InvoiceLine, "tax_rates", EMPTY),
    field(BASIL, Kind::InvoiceLine, "type", Computed(line_type)),
    field(BASIL, Kind::InvoiceLine, "unit_amount_excluding_tax", Moved(&["/pricing/unit_amount_decimal"])),

    field(BASIL, Kind::InvoiceItem, "plan", Object(Kind::Plan, plan)),
    field(BASIL, Kind::InvoiceItem, "price", Object(Kind::Price, price)),
    field(BASIL, Kind::InvoiceItem, "subscription", Id(Kind::Subscription, subscription)),
    field(BASIL, Kind::InvoiceItem, "subscription_item", Moved(&["/parent/subscription_details/subscription_item"])),
    field(BASIL, Kind::InvoiceItem, "unit_amount", Computed(unit_amount)),
    field(BASIL, Kind::InvoiceItem, "unit_amount_decimal", Moved(&["/pricing/unit_amount_decimal"])),

    field(BASIL, Kind::Charge, "invoice", Id(Kind::Invoice, |tx, charge| invoice(tx, &charge.reference("payment_intent")?))),
    field(BASIL, Kind::PaymentIntent, "invoice", Id(Kind::Invoice, |tx, intent| invoice(tx, intent.id()))),
    field(BASIL, Kind::Session, "shipping_details", NULL),

    field("2022-11-15", Kind::Charge, "refunds", List(Kind::Refund, own_list)),
    field("2022-11-15", Kind::PaymentIntent, "charges", List(Kind::Charge, latest_charge)),

    field("2020-08-27", Kind::Customer, "sources", List(Kind::Card, own_list)),
    field("2020-08-27", Kind::Customer, "subscriptions", List(Kind::Subscription, own_list)),
    field("2020-08-27", Kind::Customer, "tax_ids", List(Kind::TaxId, own_list)),
];

/// How some operations read their parameters before a version.
pub(super) struct OlderParameter {
    pub(super) removed_in: &'static str,
    pub(super) operations: &'static [&'static str],
    pub(super) translation: Translation,
}

/// A step from older parameters to today's. In a name, `*` stands for an index.
#[derive(Clone, Copy)]
pub(super) enum Translation {
    /// The older name, and today's.
    Renamed(&'static str, &'static str),
    /// If the request has the first parameter, the second has this default.
    Implies(&'static str, &'static str, &'static str),
    NotModelled(&'static str),
    Computed(fn(&Tx<'_>, &mut Pairs)),
}

const fn parameter(
    removed_in: &'static str,
    operations: &'static [&'static str],
    translation: Translation,
) -> OlderParameter {
    OlderParameter {
        removed_in,
        operations,
        translation,
    }
}

const CHECKOUT: &[&str] = &["checkout_sessions.create"];
const CUSTOMERS: &[&str] = &["customers.create", "customers.update"];
const DISCOUNTED: &[&str] = &[
    "subscriptions.create",
    "subscriptions.update",
    "invoices.create_preview",
    "invoices.upcoming",
];
const INVOICE_ITEMS: &[&str] = &["invoiceitems.create", "invoiceitems.update"];
const UPCOMING: &[&str] = &["invoices.upcoming"];

#[rustfmt::skip]
pub(super) static PARAMETERS: &[OlderParameter] = &[
    parameter("2022-08-01", CHECKOUT, Implies("subscription_data[items]", "mode", "subscription")),
    parameter("2022-08-01", CHECKOUT, Implies("line_items", "mode", "payment")),
    parameter("2022-08-01", CHECKOUT, Renamed("line_items[*][amount]", "line_items[*][price_data][unit_amount]")),
    parameter("2022-08-01", CHECKOUT, Renamed("line_items[*][currency]", "line_items[*][price_data][currency]")),
    parameter("2022-08-01", CHECKOUT, Renamed("line_items[*][description]", "line_items[*][price_data][product_data][description]")),
    parameter("2022-08-01", CHECKOUT, Renamed("line_items[*][images]", "line_items[*][price_data][product_data][images]")),
    parameter("2022-08-01", CHECKOUT, Renamed("line_items[*][name]", "line_items[*][price_data][product_data][name]")),
    parameter("2022-08-01", CHECKOUT, Renamed("subscription_data[coupon]", "discounts[0][coupon]")),
    parameter("2022-08-01", CHECKOUT, Implies("subscription_data[items][*]", "subscription_data[items][*][quantity]", "1")),
    // The high indices keep these apart from the request's own line items.
    parameter("2022-08-01", CHECKOUT, Renamed("subscription_data[items][*][plan]", "line_items[100*][price]")),
    parameter("2022-08-01", CHECKOUT, Renamed("subscription_data[items][*][quantity]", "line_items[100*][quantity]")),

    parameter(BASIL, CHECKOUT, Translation::Computed(trial_from_plan)),
    parameter(BASIL, CUSTOMERS, NotModelled("coupon")),
    parameter(BASIL, CUSTOMERS, NotModelled("promotion_code")),
    parameter(BASIL, DISCOUNTED, Renamed("coupon", "discounts[0][coupon]")),
    parameter(BASIL, DISCOUNTED, Renamed("promotion_code", "discounts[0][promotion_code]")),
    parameter(BASIL, INVOICE_ITEMS, Renamed("price", "pricing[price]")),
    parameter(BASIL, INVOICE_ITEMS, Renamed("unit_amount", "unit_amount_decimal")),
    parameter(BASIL, UPCOMING, Renamed("subscription_billing_cycle_anchor", "subscription_details[billing_cycle_anchor]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_cancel_at", "subscription_details[cancel_at]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_cancel_at_period_end", "subscription_details[cancel_at_period_end]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_cancel_now", "subscription_details[cancel_now]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_items", "subscription_details[items]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_proration_behavior", "subscription_details[proration_behavior]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_proration_date", "subscription_details[proration_date]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_start_date", "subscription_details[start_date]")),
    parameter(BASIL, UPCOMING, Renamed("subscription_trial_end", "subscription_details[trial_end]")),

    parameter(CLOVER, CHECKOUT, Implies("mode=subscription", "subscription_data[billing_mode][type]", "classic")),
    parameter(CLOVER, &["subscriptions.create"], Implies("", "billing_mode[type]", "classic")),
    parameter(CLOVER, &["promotion_codes.create"], Implies("coupon", "promotion[type]", "coupon")),
    parameter(CLOVER, &["promotion_codes.create"], Renamed("coupon", "promotion[coupon]")),
];

fn linked(tx: &Tx<'_>, owner: &ObjectVersion, field: &str, kind: Kind) -> Option<ObjectVersion> {
    kind.find(tx, &owner.reference(field)?)
}

fn subscription(tx: &Tx<'_>, owner: &ObjectVersion) -> Option<ObjectVersion> {
    linked(tx, owner, "subscription", Kind::Subscription)
}

fn price(tx: &Tx<'_>, line: &ObjectVersion) -> Option<ObjectVersion> {
    linked(tx, line, "pricing.price_details.price", Kind::Price)
}

fn plan(tx: &Tx<'_>, line: &ObjectVersion) -> Option<ObjectVersion> {
    match price(tx, line)? {
        ObjectVersion::Price(price) if price.recurring.is_some() => Some(Arc::new(PricePlan(price)).into()),
        _ => None,
    }
}

fn invoice(tx: &Tx<'_>, intent: &str) -> Option<ObjectVersion> {
    Kind::Invoice.find(tx, &invoice_of_intent(tx, intent)?)
}

/// Returns the discount of an object that has exactly one.
fn only_discount(tx: &Tx<'_>, owner: &ObjectVersion) -> Option<ObjectVersion> {
    match &*owner.members(tx, "discounts") {
        [only] => Kind::Discount.find(tx, only),
        _ => None,
    }
}

/// Returns the coupon as it was redeemed, since it may have been deleted.
fn coupon_of_discount(_: &Tx<'_>, discount: &ObjectVersion) -> Option<ObjectVersion> {
    match discount {
        ObjectVersion::Discount(discount) => Some(Arc::clone(&discount.coupon).into()),
        _ => None,
    }
}

fn own_list(tx: &Tx<'_>, owner: &ObjectVersion, field: &str) -> (String, Vec<Arc<str>>) {
    (owner.members_url(field), owner.members(tx, field))
}

fn latest_charge(_: &Tx<'_>, intent: &ObjectVersion, _: &str) -> (String, Vec<Arc<str>>) {
    let url = format!("/v1/charges?payment_intent={}", intent.id());
    (url, Vec::from_iter(intent.reference("latest_charge")))
}

fn subscription_details(invoice: &ObjectVersion) -> Value {
    match invoice {
        ObjectVersion::Invoice(invoice) if invoice.subscription.is_some() => {
            json!({"metadata": invoice.subscription_metadata})
        }
        _ => json!({"metadata": null}),
    }
}

fn line_type(line: &ObjectVersion) -> Value {
    match line {
        ObjectVersion::InvoiceLine(line) if matches!(line.origin, LineOrigin::Subscription { .. }) => {
            json!("subscription")
        }
        _ => json!("invoiceitem"),
    }
}

fn unit_amount(item: &ObjectVersion) -> Value {
    match item {
        ObjectVersion::InvoiceItem(item) => json!(item.unit.whole()),
        _ => Value::Null,
    }
}
