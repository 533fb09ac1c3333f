//! Charges.

use std::sync::Arc;

use crate::mocks::stripe::context::{CardPayer, Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    Charge, ChargeTerms, ObjectVersion, PaymentMethod, ResourceKind, Shipping, SourceObject,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::payment::{self, ChargeOrder};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::sources;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/charges", "charges.create", ResourceKind::Charge, &["charge"], &["card{}$", "payment_method$", "source{}$"], create),
    row(Get, "/v1/charges", "charges.list", ResourceKind::Charge, &[], &[], list).listing(),
    row(Get, "/v1/charges/search", "charges.search", ResourceKind::Charge, &[], SEARCH, search::<Charge>).listing(),
    row(Get, "/v1/charges/{id}", "charges.retrieve", ResourceKind::Charge, &[], &[], retrieve),
    row(Post, "/v1/charges/{id}", "charges.update", ResourceKind::Charge, &["charge_update"], &[], update),
    row(Post, "/v1/charges/{id}/capture", "charges.capture", ResourceKind::Charge, &["charge_capture"], &[], capture),
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.amount("amount")?.ok_or_else(|| StripeError::missing("amount"))?;
    let currency = Currency::parse(params.required("currency")?, "currency")?;
    currency.check(amount, "amount")?;
    let capture = params.boolean("capture")?.unwrap_or(true);
    let mut description: Option<Arc<str>> = None;
    params.change("description")?.apply(&mut description);
    let metadata = Metadata::read(&params)?;
    let mut terms = ChargeTerms::default();
    merge_terms(&mut terms, &params)?;
    let has_terms = TERMS.iter().any(|name| params.has(name));
    let (payer, customer, method) = payer(context, &params)?;
    let decline = payer.card.decline().or(context.forced_decline());
    let order = ChargeOrder {
        id: context.new_id("ch_"),
        amount,
        currency,
        capture,
        card: payer.card,
        authenticated: false,
        customer,
        intent: None,
        method,
        description,
        metadata,
        billing: payer.billing,
        terms: has_terms.then(|| terms.into()),
    };
    let charge = payment::charge(context, order, decline);
    match decline {
        Some(decline) => Err(StripeError::card(decline).charge(&charge.id)),
        None => Ok(OperationResult::One(ObjectVersion::Charge(charge))),
    }
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Charge(
        context.find_by_path(ResourceKind::Charge, "id")?,
    )))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<Charge>(ResourceKind::Charge, "id")?;
    let mut charge = Charge::clone(&before);
    charge.metadata.merge(&params)?;
    params.change("description")?.apply(&mut charge.description);
    if let Some(intent) = charge.intent.as_ref().filter(|_| params.has("transfer_group")) {
        let message = format!(
            "This Charge was created by a PaymentIntent ({intent}). You must update the `transfer_group` on the PaymentIntent \
             instead of updating the Charge directly. See https://stripe.com/docs/api#update_payment_intent"
        );
        return Err(StripeError::invalid(message));
    }
    let mut terms = charge.terms.as_deref().cloned().unwrap_or_default();
    merge_terms(&mut terms, &params)?;
    if let Some(fraud) = params.nested("fraud_details")? {
        fraud.only("user_report")?;
        terms.fraud_report = fraud.one_of("user_report", &["fraudulent", "safe"])?;
    }
    if let Some(id) = params.text("customer")? {
        let customer = context.customer(id, "customer")?;
        if charge.customer.as_ref().is_some_and(|owner| *owner != customer.id) {
            let message = "You cannot change the customer of a charge that already has one.";
            return Err(StripeError::invalid(message).param("customer"));
        }
        charge.customer = Some(Arc::clone(&customer.id));
    }
    if TERMS.iter().any(|name| params.has(name)) || params.has("fraud_details") {
        charge.terms = Some(terms.into());
    }
    let charge = context.tx.put(charge);
    context.tx.effect("charge_update", &charge.id);
    context.changed("charge.updated", before, Arc::clone(&charge));
    Ok(OperationResult::One(ObjectVersion::Charge(charge)))
}

pub(crate) fn capture(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.amount("amount")?;
    let charge = context.find_by_path::<Charge>(ResourceKind::Charge, "charge")?;
    let amount = check_capture(&charge, amount)?;
    let mut changed = Charge::clone(&charge);
    let mut terms = changed.terms.as_deref().cloned().unwrap_or_default();
    merge_terms(&mut terms, &params)?;
    if TERMS.iter().any(|name| params.has(name)) {
        changed.terms = Some(terms.into());
    }
    let charge = payment::capture(context, &changed, amount);
    Ok(OperationResult::One(ObjectVersion::Charge(charge)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let customer = context.params.text("customer")?;
    let intent = context.params.text("payment_intent")?;
    let group = context.params.text("transfer_group")?;
    let keep = |c: &Charge| {
        created.holds(c.created)
            && customer.is_none_or(|id| c.customer.as_deref() == Some(id))
            && intent.is_none_or(|id| c.intent.as_deref() == Some(id))
            && group.is_none_or(|g| c.terms.as_deref().and_then(|t| t.transfer_group.as_deref()) == Some(g))
    };
    page(context, ResourceKind::Charge, keep, ObjectVersion::Charge)
}

/// Checks that a charge can be captured, and returns the amount.
fn check_capture(charge: &Charge, amount: Option<i64>) -> StripeResult<i64> {
    let id = &charge.id;
    let refuse = |message: String, code: &'static str| Err(StripeError::invalid(message).code(code));
    if charge.captured {
        return refuse(
            format!("Charge {id} has already been captured."),
            "charge_already_captured",
        );
    }
    if let Some(intent) = &charge.intent {
        let message = format!("Charge {id} was made by PaymentIntent {intent}: capture the PaymentIntent instead.");
        return Err(StripeError::invalid(message).param("charge"));
    }
    if !charge.paid() {
        let message = format!("Charge {id} has failed, so there is nothing to capture.");
        return Err(StripeError::invalid(message).param("charge"));
    }
    if charge.refunded() {
        return refuse(
            format!("Charge {id} has already been refunded."),
            "charge_already_refunded",
        );
    }
    match amount {
        Some(amount) if amount > charge.amount => {
            let maximum = charge.currency.show(charge.amount);
            let message = format!("You cannot capture more than the amount that was authorized ({maximum}).");
            Err(StripeError::invalid(message).code("amount_too_large").param("amount"))
        }
        amount => Ok(amount.unwrap_or(charge.amount)),
    }
}

const TERMS: [&str; 5] = [
    "receipt_email",
    "shipping",
    "statement_descriptor",
    "statement_descriptor_suffix",
    "transfer_group",
];

fn merge_terms(terms: &mut ChargeTerms, params: &Params<'_>) -> StripeResult<()> {
    params.change("receipt_email")?.apply(&mut terms.receipt_email);
    params.change("transfer_group")?.apply(&mut terms.transfer_group);
    params
        .change("statement_descriptor")?
        .apply(&mut terms.statement_descriptor);
    params
        .change("statement_descriptor_suffix")?
        .apply(&mut terms.statement_descriptor_suffix);
    Shipping::change(&mut terms.shipping, params)
}

const ONLY_METHODS: &str = "This Customer doesn't have any legacy saved payment details, but does have a Payment Method attached. Use \
                            a Payment Intent instead of creating a Charge: \
                            https://stripe.com/docs/payments/payment-intents/migration";
const NOTHING_SAVED: &str = "This Customer doesn't have any saved payment details. Attach a legacy Token, Card, Bank Account, or Source \
                             to this Customer and then try this request again, or use Payment Intents and Payment Methods instead.";

type Found = (CardPayer, Option<Arc<str>>, Option<Arc<str>>);

/// Finds the card to charge, with the ids of its customer and its payment method.
fn payer(context: &mut Context<'_, '_>, params: &Params<'_>) -> StripeResult<Found> {
    let customer = match params.text("customer")? {
        Some(id) => Some(context.customer(id, "customer")?),
        None => None,
    };
    let inline = match params.nested("card")? {
        Some(card) => Some(card),
        None if params.text("source").is_ok() => None,
        None => params.nested("source")?,
    };
    if let Some(card) = inline {
        return Ok((context.card(&card)?, customer.map(|c| Arc::clone(&c.id)), None));
    }
    let source = match params.change("source")? {
        FieldChange::Set(id) => Some(id),
        _ => None,
    };
    match (customer, source) {
        (None, None) => Err(StripeError::invalid("Must provide source or customer.").code("parameter_missing")),
        (None, Some(id)) => match context.tx.get::<SourceObject>(id).filter(|s| s.customer.is_none()) {
            Some(source) => Ok((sources::consume(context, &source)?, None, Some(Arc::clone(&source.id)))),
            None => Ok((context.consume_token(id, "source")?, None, None)),
        },
        (Some(customer), source) => {
            let Some(id) = source.or(customer.default_source.as_deref()) else {
                let has_method = |m: Arc<PaymentMethod>| m.customer.as_ref() == Some(&customer.id);
                let message = match context.tx.list::<PaymentMethod>().any(has_method) {
                    true => ONLY_METHODS,
                    false => NOTHING_SAVED,
                };
                return Err(StripeError::new(402, "card_error", message)
                    .code("missing")
                    .param("card"));
            };
            let found = context.tx.get::<SourceObject>(id);
            if let Some(source) = found.filter(|s| s.customer.as_ref() == Some(&customer.id)) {
                let payer = sources::consume(context, &source)?;
                return Ok((payer, Some(Arc::clone(&customer.id)), Some(Arc::clone(&source.id))));
            }
            let method = context
                .tx
                .get::<PaymentMethod>(id)
                .filter(|m| m.customer.as_ref() == Some(&customer.id));
            let method = method.ok_or_else(|| {
                let message = format!("Customer {} does not have a linked source with ID {id}.", customer.id);
                StripeError::new(404, "invalid_request_error", message)
                    .code("missing")
                    .param("source")
            })?;
            let payer = CardPayer {
                card: method.card,
                billing: method.billing.clone(),
            };
            Ok((payer, Some(Arc::clone(&customer.id)), Some(Arc::clone(&method.id))))
        }
    }
}
