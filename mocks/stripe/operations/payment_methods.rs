//! Payment methods.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Billing, Customer, ObjectVersion, PaymentMethod, ResourceKind};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/payment_methods", "payment_methods.create", ResourceKind::PaymentMethod, &["payment_method"], &[], create).publishable(),
    row(Get, "/v1/payment_methods", "payment_methods.list", ResourceKind::PaymentMethod, &[], &[], list).listing(),
    row(Get, "/v1/payment_methods/{id}", "payment_methods.retrieve", ResourceKind::PaymentMethod, &[], &[], retrieve),
    row(Post, "/v1/payment_methods/{id}", "payment_methods.update", ResourceKind::PaymentMethod, &["payment_method_update"], &[], update),
    row(Post, "/v1/payment_methods/{id}/attach", "payment_methods.attach", ResourceKind::PaymentMethod, &["payment_method_attach"],
        &[], attach),
    row(Post, "/v1/payment_methods/{id}/detach", "payment_methods.detach", ResourceKind::PaymentMethod, &["payment_method_detach"],
        &[], detach),
];

/// The members of `payment_method_data`. Those in the second line are the telemetry of Stripe.js, which no SDK lists.
const METHOD_DATA: &str = "\
    allow_redisplay billing_details card metadata radar_options type \
    client_attribution_metadata guid muid pasted_fields payment_user_agent referrer sid time_on_page";

/// The values of `allow_redisplay`.
pub(crate) const REDISPLAY: [&str; 3] = ["always", "limited", "unspecified"];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let metadata = Metadata::read(&params)?;
    let allow_redisplay = params.one_of("allow_redisplay", &REDISPLAY)?;
    let method = read(context, &params)?;
    let method = context.tx.put(PaymentMethod {
        metadata,
        allow_redisplay,
        ..method
    });
    context.tx.effect("payment_method", &method.id);
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(method)))
}

/// Parses a new payment method. The caller stores it.
pub(crate) fn read(context: &mut Context<'_, '_>, params: &Params<'_>) -> StripeResult<PaymentMethod> {
    params.required("type")?;
    params.one_of("type", &["card"])?;
    let name = params.name("card");
    let card = params.nested("card")?.ok_or_else(|| StripeError::missing(&name))?;
    let mut billing = Billing::default();
    billing.merge(params)?;
    let payer = match card.text("token")? {
        Some(token) => {
            card.only("token")?;
            context.consume_token(token, &card.name("token"))?
        }
        None => context.card(&card)?,
    };
    let billing = billing.unless_empty().or(payer.billing);
    Ok(PaymentMethod {
        id: context.new_id("pm_"),
        created: context.now(),
        card: payer.card,
        customer: None,
        spent: false,
        allow_redisplay: None,
        set_up: false,
        used: false,
        billing,
        metadata: Metadata::default(),
    })
}

/// Parses `payment_method` or `payment_method_data`. A new payment method is not stored yet.
pub(crate) fn given(context: &mut Context<'_, '_>, params: &Params<'_>) -> StripeResult<FieldChange<PaymentMethod>> {
    if let Some(data) = params.nested("payment_method_data")? {
        data.only(METHOD_DATA)?;
        let metadata = Metadata::read(&data)?;
        let method = read(context, &data)?;
        return Ok(FieldChange::Set(PaymentMethod { metadata, ..method }));
    }
    Ok(match params.change("payment_method")? {
        FieldChange::Keep => FieldChange::Keep,
        FieldChange::Clear => FieldChange::Clear,
        FieldChange::Set(id) => FieldChange::Set(context.method(id, "payment_method")?),
    })
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(
        find_by_path(context)?.into(),
    )))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = find_by_path(context)?;
    let mut method = before.clone();
    if method.customer.is_none() {
        let message = "You must save this PaymentMethod to a customer before you can update it.";
        return Err(StripeError::invalid(message).param("payment_method"));
    }
    method.metadata.merge(&params)?;
    if let Some(allowed) = params.one_of("allow_redisplay", &REDISPLAY)? {
        method.allow_redisplay = Some(allowed);
    }
    let mut billing = method.billing.as_deref().cloned().unwrap_or_default();
    billing.merge(&params)?;
    method.billing = billing.unless_empty();
    if let Some(card) = params.nested("card")? {
        card.only("exp_month exp_year networks")?;
        method.card = method.card.renewed(&card, context.tx.now().date())?;
    }
    let method = context.tx.put(method);
    context.tx.effect("payment_method_update", &method.id);
    context.changed("payment_method.updated", Arc::new(before), Arc::clone(&method));
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(method)))
}

pub(crate) fn attach(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = context.params.required("customer")?;
    let method = find_by_path(context)?;
    let customer = context.customer(customer, "customer")?;
    let method = attached(method, &customer.id)?;
    let method = put_attached(context, method);
    context.tx.effect("payment_method_attach", &method.id);
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(method)))
}

/// Attaches a payment method to a customer, if that is allowed.
pub(crate) fn attached(mut method: PaymentMethod, customer: &Arc<str>) -> StripeResult<PaymentMethod> {
    check_reusable(&method)?;
    if method.customer.as_ref().is_some_and(|owner| owner != customer) {
        let message = "The payment method you provided has already been attached to a customer.";
        return Err(StripeError::invalid(message).param("payment_method"));
    }
    method.card.check_attachable().map_err(|mut failure| {
        failure.param.get_or_insert_default();
        failure
    })?;
    method.customer = Some(Arc::clone(customer));
    method.used = true;
    Ok(method)
}

/// Stores an attached payment method, and creates the event.
pub(crate) fn put_attached(context: &mut Context<'_, '_>, method: PaymentMethod) -> Arc<PaymentMethod> {
    let method = context.tx.put(method);
    context.event("payment_method.attached", Arc::clone(&method));
    method
}

/// Refuses a payment method of another customer than the one of an intent. An intent that exists already is shown in the error.
pub(crate) fn check_owner(
    context: &Context<'_, '_>,
    method: &PaymentMethod,
    customer: Option<&Arc<str>>,
    kind: ResourceKind,
    intent: &str,
) -> StripeResult<()> {
    let Some(owner) = method.customer.as_ref().filter(|owner| customer != Some(*owner)) else {
        return Ok(());
    };
    let id = &method.id;
    let failure = match (customer, kind) {
        (Some(customer), _) => StripeError::invalid(format!(
            "The PaymentMethod {id} does not belong to the Customer you supplied {customer}. Please use this PaymentMethod with \
             the Customer that it belongs to instead."
        ))
        .param("payment_method"),
        (None, ResourceKind::Setup) => StripeError::invalid(format!(
            "The payment method supplied ({id}) belongs to the Customer {owner}. Please include the Customer in the `customer` \
             parameter on the SetupIntent."
        ))
        .param("payment_method"),
        (None, _) => StripeError::invalid(format!(
            "The `payment_method` parameter supplied {id} belongs to the Customer {owner}. Please include the Customer in the \
             `customer` parameter on the PaymentIntent."
        ))
        .code("parameter_missing")
        .param("source"),
    };
    Err(match kind.find(context.tx, intent) {
        Some(stored) => failure.intent(stored),
        None => failure,
    })
}

/// Refuses a payment method that can no longer be used.
pub(crate) fn check_reusable(method: &PaymentMethod) -> StripeResult<()> {
    if method.spent {
        let message = "This PaymentMethod was previously used without being attached to a Customer or was detached from a \
                       Customer, and may not be used again.";
        return Err(StripeError::invalid(message).param("payment_method"));
    }
    Ok(())
}

pub(crate) fn detach(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    let mut method = before.clone();
    let Some(customer) = method.customer.take() else {
        let message = "The payment method you provided is not attached to a customer so detachment is impossible.";
        return Err(StripeError::invalid(message));
    };
    method.spent = true;
    let method = context.tx.put(method);
    forget(context, &customer, &method.id);
    context.tx.effect("payment_method_detach", &method.id);
    context.changed("payment_method.detached", Arc::new(before), Arc::clone(&method));
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(method)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = context.params.text("customer")?;
    if let Some(id) = customer {
        context.customer(id, "customer")?;
    }
    let kind = context.params.text("type")?;
    let redisplay = context.params.one_of("allow_redisplay", &REDISPLAY)?;
    let keep = |m: &PaymentMethod| {
        !m.id.starts_with("card_")
            && kind.is_none_or(|k| k == "card")
            && redisplay.is_none_or(|wanted| m.allow_redisplay.unwrap_or("unspecified") == wanted)
            && customer.is_some_and(|id| m.customer.as_deref() == Some(id))
    };
    page(context, ResourceKind::PaymentMethod, keep, ObjectVersion::PaymentMethod)
}

fn find_by_path(context: &mut Context<'_, '_>) -> StripeResult<PaymentMethod> {
    let found = context.method(context.id, "payment_method");
    found.map_err(|_| StripeError::no_such(ResourceKind::PaymentMethod.word(), context.id, "payment_method"))
}

/// Removes a detached payment method from its customer's defaults.
fn forget(context: &mut Context<'_, '_>, customer: &str, method: &Arc<str>) {
    let Some(customer) = context.tx.get::<Customer>(customer) else {
        return;
    };
    let is_method = |id: &Option<Arc<str>>| id.as_ref() == Some(method);
    if is_method(&customer.default_method) || is_method(&customer.default_source) || customer.keeps(method) {
        let mut updated = Customer::clone(&customer);
        updated.default_method = updated.default_method.filter(|id| id != method);
        updated.forget(method);
        context.tx.put(updated);
    }
}
