//! The table of objects that can be created under a chosen id. Each is created by its create operation, with the same fields and checks.
//! This module adds the steps before and after.

use serde_json::{Map, Value, json};

use super::cards::Card;
use super::context::{CallOrigin, Context};
use super::error::{StripeError, StripeResult};
use super::expand::shown;
use super::form::of_json;
use super::ids::{NewIds, is_valid_id};
use super::objects::{Charge, Meter, MeterName, PaymentIntent, PaymentMethod, Refund, ResourceKind, Status};
use super::operations::{
    charges, coupons, customers, meters, payment_intents, payment_links, payment_methods, payouts,
    portal_configurations, prices, products, promotion_codes, refunds, setup_intents, sources, tokens, transfers,
    webhook_endpoints,
};
use super::params::Params;
use super::unmodelled::Unmodelled;
use super::{Stripe, payment, routes, search};
use crate::attempt::{InvalidField, PutResult, SeedProvider, SeedResource};
use crate::store::Tx;

/// A row of the table.
struct SeedRow {
    name: &'static str,
    prefix: &'static str,
    kind: ResourceKind,
    /// The operation whose parameters are the fields.
    operation: &'static str,
    /// Additional fields.
    more: &'static [&'static str],
    /// Fills in missing fields. The number is the current year.
    complete: fn(&mut Map<String, Value>, i32),
    make: fn(&mut Context<'_, '_>) -> StripeResult<()>,
}

#[rustfmt::skip]
static ROWS: &[SeedRow] = &[
    SeedRow { name: "customers", prefix: "cus_", kind: ResourceKind::Customer, operation: "customers.create", more: &[],
          complete: |_, _| (), make: |context| customers::create(context).map(drop) },
    SeedRow { name: "payment_methods", prefix: "pm_", kind: ResourceKind::PaymentMethod, operation: "payment_methods.create", more: &["customer"],
          complete: method_card, make: method },
    SeedRow { name: "payment_intents", prefix: "pi_", kind: ResourceKind::PaymentIntent, operation: "payment_intents.create",
          more: &["cancellation_reason", "latest_charge", "status"], complete: towards_status, make: intent },
    SeedRow { name: "charges", prefix: "ch_", kind: ResourceKind::Charge, operation: "charges.create", more: &[],
          complete: charge_card, make: charge },
    SeedRow { name: "refunds", prefix: "re_", kind: ResourceKind::Refund, operation: "refunds.create", more: &[],
          complete: |_, _| (), make: refund },
    SeedRow { name: "setup_intents", prefix: "seti_", kind: ResourceKind::Setup, operation: "setup_intents.create", more: &[],
          complete: |_, _| (), make: |context| setup_intents::create(context).map(drop) },
    SeedRow { name: "tokens", prefix: "tok_", kind: ResourceKind::Token, operation: "tokens.create", more: &[],
          complete: token_card, make: |context| tokens::create(context).map(drop) },
    SeedRow { name: "products", prefix: "prod_", kind: ResourceKind::Product, operation: "products.create", more: &[],
          complete: product_name, make: |context| products::create(context).map(drop) },
    SeedRow { name: "prices", prefix: "price_", kind: ResourceKind::Price, operation: "prices.create", more: &[],
          complete: price_product, make: |context| prices::create(context).map(drop) },
    SeedRow { name: "coupons", prefix: "", kind: ResourceKind::Coupon, operation: "coupons.create", more: &[],
          complete: coupon_off, make: |context| coupons::create(context).map(drop) },
    SeedRow { name: "promotion_codes", prefix: "promo_", kind: ResourceKind::PromotionCode, operation: "promotion_codes.create", more: &[],
          complete: |_, _| (), make: |context| promotion_codes::create(context).map(drop) },
    SeedRow { name: "payment_links", prefix: "plink_", kind: ResourceKind::PaymentLink, operation: "payment_links.create", more: &[],
          complete: |_, _| (), make: |context| payment_links::create(context).map(drop) },
    SeedRow { name: "portal_configurations", prefix: "bpc_", kind: ResourceKind::PortalConfiguration, operation: "billing_portal.configurations.create",
          more: &[], complete: |_, _| (), make: |context| portal_configurations::create(context).map(drop) },
    SeedRow { name: "webhook_endpoints", prefix: "we_", kind: ResourceKind::WebhookEndpoint, operation: "webhook_endpoints.create", more: &["secret"],
          complete: |fields, _| set(fields, "enabled_events", json!(["*"])), make: |context| webhook_endpoints::create(context).map(drop) },
    SeedRow { name: "sources", prefix: "src_", kind: ResourceKind::Source, operation: "sources.create", more: &[],
          complete: source_token, make: |context| sources::create(context).map(drop) },
    SeedRow { name: "meters", prefix: "mtr_test_", kind: ResourceKind::Meter, operation: "billing.meters.create", more: &[],
          complete: meter_sum, make: meter },
    SeedRow { name: "payouts", prefix: "po_", kind: ResourceKind::Payout, operation: "payouts.create", more: &["status"],
          complete: |_, _| (), make: payout },
    SeedRow { name: "transfers", prefix: "tr_", kind: ResourceKind::Transfer, operation: "transfers.create", more: &[],
          complete: |_, _| (), make: transfer },
];

const STATUSES: [&str; 6] = [
    "requires_payment_method",
    "requires_confirmation",
    "requires_action",
    "requires_capture",
    "canceled",
    "succeeded",
];

impl SeedProvider for Stripe {
    fn resources(&self) -> Vec<SeedResource> {
        let resource = |row: &SeedRow| SeedResource {
            name: row.name,
            id: row.prefix,
            fields: Some(row.fields()),
        };
        ROWS.iter().map(resource).collect()
    }

    fn put(
        &self,
        tx: &mut Tx<'_>,
        resource: &str,
        id: &str,
        fields: &Map<String, Value>,
    ) -> Result<PutResult, Vec<InvalidField>> {
        let row = ROWS.iter().find(|row| row.name == resource);
        let row = row.expect("the resource is one of those listed");
        let today = tx.now().date();
        check_id("id", id, today)?;
        row.check_names(fields)?;
        let new = row.kind.find(tx, id).is_none();
        let mut given = fields.clone();
        (row.complete)(&mut given, today.year());
        let latest = given.get("latest_charge").and_then(Value::as_str);
        if let Some(latest) = latest {
            check_id("latest_charge", latest, today)?;
        }
        let chosen: Vec<_> = [(row.prefix, id)]
            .into_iter()
            .chain(latest.map(|latest| ("ch_", latest)))
            .collect();
        let read =
            of_json(&given).map_err(|malformed| vec![InvalidField::new("", &Value::Null, malformed.to_string())])?;
        let others = Unmodelled::new(routes::known(row.operation), true);
        let mut context = Context {
            id,
            ids: NewIds::Chosen(&chosen),
            ..self.context(tx, Params::new(&read).or_else(&others), CallOrigin::Seed)
        };
        let checked = context.params.only(&row.taken().join(" "));
        checked
            .and_then(|()| (row.make)(&mut context))
            .map_err(|failure| vec![wrong(&failure, &given)])?;
        search::note(tx, self.search_lag, search::SearchVisibility::AtOnce);
        let created = row.kind.find(tx, id).expect("it was just made");
        let shown = serde_json::to_value(shown(tx, created));
        Ok(PutResult {
            new,
            shown: shown.expect("an object is JSON"),
        })
    }
}

impl SeedRow {
    /// Returns the fields that are accepted.
    fn taken(&self) -> Vec<&'static str> {
        [&*routes::parameters(self.operation), self.more].concat()
    }

    /// Returns all fields, with those of Stripe that are rejected as not modelled.
    fn fields(&self) -> Vec<&'static str> {
        let mut fields = self.taken();
        fields.extend(routes::known(self.operation).names());
        fields.sort_unstable();
        fields.dedup();
        fields
    }

    fn check_names(&self, fields: &Map<String, Value>) -> Result<(), Vec<InvalidField>> {
        let known = self.fields();
        let unknown = fields.iter().filter(|(name, _)| !known.contains(&name.as_str()));
        let wrong: Vec<_> = unknown
            .map(|(name, value)| {
                let why = format!("is no field that {} can be put with", self.name);
                InvalidField::new(name, value, why).allowing(&known)
            })
            .collect();
        if wrong.is_empty() { Ok(()) } else { Err(wrong) }
    }
}

/// Checks an id. It must fit into a path, and must not be the name of a test card, which would hide the object.
fn check_id(field: &str, id: &str, today: time::Date) -> Result<(), Vec<InvalidField>> {
    let refuse = |why: &str| Err(vec![InvalidField::new(field, &id.into(), why)]);
    if !is_valid_id(id) {
        return refuse("must be 1 to 255 of A-Z a-z 0-9 _ -, such as cus_123");
    }
    let test_card = |prefix| Card::named(id, prefix, today).is_some();
    if test_card("pm_card_") || test_card("tok_") {
        return refuse("is the name of a test card, which is there already");
    }
    Ok(())
}

fn wrong(failure: &StripeError, given: &Map<String, Value>) -> InvalidField {
    let param = failure.param.as_deref().unwrap_or_default();
    let mut steps = param.split(['[', ']']).filter(|step| !step.is_empty());
    let first = steps.next().and_then(|step| given.get(step));
    let value = steps.fold(first, |value, step| value.and_then(|value| value.get(step)));
    InvalidField::new(param, value.unwrap_or(&Value::Null), failure.message.clone())
}

fn set(fields: &mut Map<String, Value>, name: &str, value: Value) {
    fields.entry(name).or_insert(value);
}

fn plain_card(year: i32) -> Value {
    json!({"number": "4242424242424242", "exp_month": 12, "exp_year": year + 1, "cvc": "123"})
}

fn method_card(fields: &mut Map<String, Value>, year: i32) {
    set(fields, "type", "card".into());
    set(fields, "card", plain_card(year));
}

fn token_card(fields: &mut Map<String, Value>, year: i32) {
    set(fields, "card", plain_card(year));
}

fn source_token(fields: &mut Map<String, Value>, _: i32) {
    set(fields, "type", "card".into());
    if fields.get("type").and_then(Value::as_str) == Some("card") {
        set(fields, "token", "tok_visa".into());
    }
}

fn meter_sum(fields: &mut Map<String, Value>, _: i32) {
    set(fields, "default_aggregation", json!({"formula": "sum"}));
    if let Some(name) = fields.get("event_name").cloned() {
        set(fields, "display_name", name);
    }
}

fn product_name(fields: &mut Map<String, Value>, _: i32) {
    set(fields, "name", "Product".into());
}

fn price_product(fields: &mut Map<String, Value>, _: i32) {
    set(fields, "currency", "usd".into());
    if !fields.contains_key("unit_amount_decimal") {
        set(fields, "unit_amount", 1000.into());
    }
    if !fields.contains_key("product") {
        set(fields, "product_data", json!({"name": "Product"}));
    }
}

fn coupon_off(fields: &mut Map<String, Value>, _: i32) {
    if fields.contains_key("amount_off") {
        set(fields, "currency", "usd".into());
    } else {
        set(fields, "percent_off", 10.into());
    }
}

fn charge_card(fields: &mut Map<String, Value>, year: i32) {
    if !fields.contains_key("source") {
        set(fields, "card", plain_card(year));
    }
}

/// Fills in the fields that bring an intent to the requested status.
fn towards_status(fields: &mut Map<String, Value>, _: i32) {
    let Some(status) = fields.get("status").and_then(Value::as_str).map(str::to_owned) else {
        return;
    };
    let card = match &*status {
        "succeeded" | "requires_capture" | "requires_confirmation" => "pm_card_visa",
        "requires_action" => "pm_card_authenticationRequired",
        _ => return,
    };
    if !fields.contains_key("payment_method_data") {
        set(fields, "payment_method", card.into());
    }
    if status != "requires_confirmation" {
        set(fields, "confirm", true.into());
    }
    if status == "requires_capture" {
        set(fields, "capture_method", "manual".into());
    }
}

fn method(context: &mut Context<'_, '_>) -> StripeResult<()> {
    let customer = match context.params.text("customer")? {
        Some(id) => Some(context.customer(id, "customer")?),
        None => None,
    };
    payment_methods::create(context)?;
    if let (Some(customer), Some(made)) = (customer, context.tx.get::<PaymentMethod>(context.id)) {
        let attached = payment_methods::attached(PaymentMethod::clone(&made), &customer.id)?;
        context.tx.put(attached);
    }
    Ok(())
}

/// Creates a meter. The event name of the old version is free again.
fn meter(context: &mut Context<'_, '_>) -> StripeResult<()> {
    if let Some(old) = context.tx.get::<Meter>(context.id) {
        context.tx.remove::<MeterName>(&old.event_name);
    }
    meters::create(context).map(drop)
}

/// Removes the old version's charge, creates the intent, and checks its status.
fn intent(context: &mut Context<'_, '_>) -> StripeResult<()> {
    let params = context.params.clone();
    let wanted = params.one_of("status", &STATUSES)?;
    let latest = params.text("latest_charge")?;
    let old = context
        .tx
        .get::<PaymentIntent>(context.id)
        .and_then(|intent| intent.charge.clone());
    if let Some(id) = latest
        && old.as_deref() != Some(id)
        && context.tx.get::<Charge>(id).is_some()
    {
        let message = format!("There is a charge {id} already, and it is not this PaymentIntent's.");
        return Err(StripeError::invalid(message).param("latest_charge"));
    }
    if let Some(charge) = old.and_then(|id| context.tx.get::<Charge>(&id)) {
        payment::remove_charge_from_balance(context.tx, &charge);
        context.tx.remove::<Charge>(&charge.id);
    }
    unless_declined(payment_intents::create(context).map(drop))?;
    if wanted == Some(Status::Canceled.as_str()) {
        payment_intents::cancel(context)?;
    }
    let made = context.tx.get::<PaymentIntent>(context.id).expect("it was just made");
    let status = made.status.as_str();
    if wanted.is_some_and(|wanted| wanted != status) {
        let message = format!("With these fields the PaymentIntent's status is {status}.");
        return Err(StripeError::invalid(message).param("status"));
    }
    if latest.is_some() && made.charge.as_deref() != latest {
        let message = format!("A PaymentIntent whose status is {status} has no charge that could have this id.");
        return Err(StripeError::invalid(message).param("latest_charge"));
    }
    Ok(())
}

fn charge(context: &mut Context<'_, '_>) -> StripeResult<()> {
    if let Some(old) = context.tx.get::<Charge>(context.id) {
        if let Some(intent) = &old.intent {
            let message = format!(
                "Charge {} belongs to PaymentIntent {intent}: put that one instead.",
                old.id
            );
            return Err(StripeError::invalid(message).param("id"));
        }
        payment::remove_charge_from_balance(context.tx, &old);
    }
    unless_declined(charges::create(context).map(drop))
}

fn refund(context: &mut Context<'_, '_>) -> StripeResult<()> {
    if let Some(old) = context.tx.get::<Refund>(context.id) {
        payment::remove_refund_from_charge(context.tx, &old);
    }
    let made = refunds::create(context).map(drop);
    made.map_err(|failure| match failure.status {
        404 => failure.param("charge"),
        _ => failure,
    })
}

/// Replaces a payout, and brings it to the requested status.
fn payout(context: &mut Context<'_, '_>) -> StripeResult<()> {
    let id = context.id;
    let wanted = context.params.one_of("status", &["canceled", "paid", "pending"])?;
    if wanted.is_some_and(|wanted| wanted != "paid") && context.params.text("method")? == Some("instant") {
        return Err(StripeError::invalid("An instant payout is paid at once.").param("status"));
    }
    payouts::forget(context.tx, id);
    payouts::create(context)?;
    match wanted {
        Some("paid") => payouts::settle(context, id),
        Some("canceled") => drop(payouts::cancel(context)?),
        _ => {}
    }
    Ok(())
}

fn transfer(context: &mut Context<'_, '_>) -> StripeResult<()> {
    transfers::forget(context.tx, context.id);
    transfers::create(context).map(drop)
}

/// Accepts a decline that stored a failed charge: then the seeded object exists as requested.
fn unless_declined(made: StripeResult<()>) -> StripeResult<()> {
    match made {
        Err(failure) if failure.charge.is_some() => Ok(()),
        made => made,
    }
}
