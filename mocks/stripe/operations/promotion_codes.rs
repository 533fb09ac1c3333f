//! The operations on promotion codes.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::ids::letters;
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Coupon, ObjectVersion, PromotionCode, ResourceKind};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/promotion_codes", "promotion_codes.create", ResourceKind::PromotionCode, &["promotion_code"], &[], create),
    row(Get, "/v1/promotion_codes", "promotion_codes.list", ResourceKind::PromotionCode, &[], &[], list).listing(),
    row(Get, "/v1/promotion_codes/{id}", "promotion_codes.retrieve", ResourceKind::PromotionCode, &[], &[], retrieve),
    row(Post, "/v1/promotion_codes/{id}", "promotion_codes.update", ResourceKind::PromotionCode, &["promotion_code_update"], &[], update),
];

/// The longest code.
const MAX_CODE: usize = 500;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let coupon = coupon(context, &params)?;
    let customer = match params.text("customer")? {
        Some(id) => Some(Arc::clone(&context.customer(id, "customer")?.id)),
        None => None,
    };
    let expires_at = params.integer("expires_at")?;
    if expires_at.is_some_and(|until| until <= context.now()) {
        return Err(StripeError::invalid("The `expires_at` timestamp must be in the future.").param("expires_at"));
    }
    let (first_time, minimum) = restrictions(&params)?;
    let id = context.new_id("promo_");
    let promotion = PromotionCode {
        code: code(context, &params, &id)?,
        id,
        created: context.now(),
        active: params.boolean("active")?.unwrap_or(true),
        coupon,
        customer,
        expires_at,
        max_redemptions: params.amount("max_redemptions")?,
        redeemed: 0,
        first_time,
        minimum,
        metadata: Metadata::read(&params)?,
    };
    let promotion = context.tx.put(promotion);
    context.tx.effect("promotion_code", &promotion.id);
    context.event("promotion_code.created", Arc::clone(&promotion));
    Ok(OperationResult::One(ObjectVersion::PromotionCode(promotion)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let promotion = context.find_by_path::<PromotionCode>(ResourceKind::PromotionCode, "promotion_code")?;
    Ok(OperationResult::One(ObjectVersion::PromotionCode(Arc::new(
        promotion.at(context.now()),
    ))))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<PromotionCode>(ResourceKind::PromotionCode, "promotion_code")?;
    let mut promotion = PromotionCode::clone(&before);
    if let Some(given) = params.nested("restrictions")? {
        given.only("currency_options")?;
    }
    if let Some(active) = params.boolean("active")? {
        if active && !promotion.active {
            free(context, &promotion.code, &promotion.id)?;
        }
        promotion.active = active;
    }
    promotion.metadata.merge(&params)?;
    let promotion = context.tx.put(promotion);
    context.tx.effect("promotion_code_update", &promotion.id);
    context.changed("promotion_code.updated", before, Arc::clone(&promotion));
    Ok(OperationResult::One(ObjectVersion::PromotionCode(promotion)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let active = context.params.boolean("active")?;
    let code = context.params.text("code")?;
    let coupon = context.params.text("coupon")?;
    let customer = context.params.text("customer")?;
    let now = context.now();
    let keep = |p: &PromotionCode| {
        created.holds(p.created)
            && active.is_none_or(|active| p.at(now).active == active)
            && code.is_none_or(|code| p.code.eq_ignore_ascii_case(code))
            && coupon.is_none_or(|id| *p.coupon == *id)
            && customer.is_none_or(|id| p.customer.as_deref() == Some(id))
    };
    let mut answer = page(context, ResourceKind::PromotionCode, keep, ObjectVersion::PromotionCode)?;
    if let OperationResult::Page { data, .. } = &mut answer {
        for thing in data {
            if let ObjectVersion::PromotionCode(promotion) = thing {
                *promotion = Arc::new(promotion.at(now));
            }
        }
    }
    Ok(answer)
}

/// Parses `promotion`. Only coupons are supported.
fn coupon(context: &Context<'_, '_>, params: &Params<'_>) -> StripeResult<Arc<str>> {
    let given = params
        .nested("promotion")?
        .ok_or_else(|| StripeError::missing("promotion"))?;
    given.only("coupon type")?;
    let kind = given.one_of("type", &["coupon"])?;
    kind.ok_or_else(|| StripeError::missing("promotion[type]"))?;
    let id = given.required("coupon")?;
    let found = context.tx.get::<Coupon>(id);
    let found = found.ok_or_else(|| missing(ResourceKind::Coupon, id, "promotion[coupon]"))?;
    Ok(Arc::clone(&found.id))
}

fn restrictions(params: &Params<'_>) -> StripeResult<(bool, Option<(i64, Currency)>)> {
    let Some(given) = params.nested("restrictions")? else {
        return Ok((false, None));
    };
    given.only("currency_options first_time_transaction minimum_amount minimum_amount_currency")?;
    let minimum = match given.amount("minimum_amount")? {
        Some(amount) => {
            let code = given.required("minimum_amount_currency")?;
            Some((amount, Currency::parse(code, "restrictions[minimum_amount_currency]")?))
        }
        None => None,
    };
    Ok((given.boolean("first_time_transaction")?.unwrap_or(false), minimum))
}

/// Parses the code, or generates one.
fn code(context: &Context<'_, '_>, params: &Params<'_>, id: &str) -> StripeResult<Box<str>> {
    let Some(code) = params.text("code")? else {
        return Ok(letters(&[b"code", id.as_bytes()], 8).to_ascii_uppercase().into());
    };
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '-';
    if code.chars().count() > MAX_CODE || !code.chars().all(fits) {
        let message = "Invalid code: a promotion code may have up to 500 of the characters a-z, A-Z, 0-9 and -.";
        return Err(StripeError::invalid(message).param("code"));
    }
    free(context, code, id)?;
    Ok(code.into())
}

/// Refuses a code that another active promotion code has.
fn free(context: &Context<'_, '_>, code: &str, id: &str) -> StripeResult<()> {
    let now = context.now();
    let same = |p: &Arc<PromotionCode>| *p.id != *id && p.code.eq_ignore_ascii_case(code) && p.at(now).active;
    if context.tx.list::<PromotionCode>().any(|p| same(&p)) {
        let message = format!("An active promotion code with `code: {code}` already exists.");
        return Err(StripeError::invalid(message).param("code"));
    }
    Ok(())
}
