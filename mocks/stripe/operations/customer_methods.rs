//! The payment methods of a customer.

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::objects::{ObjectVersion, PaymentMethod, ResourceKind};
use crate::mocks::stripe::routes::{StripeRoute, Verb::Get, row};

use super::customer_sources::owner;
use super::payment_methods::REDISPLAY;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/customers/{parent}/payment_methods", "customers.payment_methods.list", ResourceKind::PaymentMethod, &[],
        &[], list).listing(),
    row(Get, "/v1/customers/{parent}/payment_methods/{id}", "customers.payment_methods.retrieve", ResourceKind::PaymentMethod, &[], &[],
        retrieve),
];

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = owner(context)?;
    let kind = context.params.text("type")?;
    let redisplay = context.params.one_of("allow_redisplay", &REDISPLAY)?;
    let keep = |m: &PaymentMethod| {
        m.customer.as_ref() == Some(&customer.id)
            && !customer.keeps(&m.id)
            && kind.is_none_or(|kind| kind == "card")
            && redisplay.is_none_or(|wanted| m.allow_redisplay.unwrap_or("unspecified") == wanted)
    };
    page(context, ResourceKind::PaymentMethod, keep, ObjectVersion::PaymentMethod)
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = owner(context)?;
    let found = context.tx.get::<PaymentMethod>(context.id);
    let own = found.filter(|m| m.customer.as_ref() == Some(&customer.id));
    let own = own.ok_or_else(|| StripeError::new(404, "invalid_request_error", "Invalid request").param("customer"))?;
    Ok(OperationResult::One(ObjectVersion::PaymentMethod(own)))
}
