//! Coupons.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::Decimal;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::ids::{NewIds, letters};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Coupon, CouponDuration, Deleted, DiscountValue, ObjectVersion, ResourceKind};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/coupons", "coupons.create", ResourceKind::Coupon, &["coupon"], &[], create),
    row(Get, "/v1/coupons", "coupons.list", ResourceKind::Coupon, &[], &[], list).listing(),
    row(Get, "/v1/coupons/{id}", "coupons.retrieve", ResourceKind::Coupon, &[], &[], retrieve),
    row(Post, "/v1/coupons/{id}", "coupons.update", ResourceKind::Coupon, &["coupon_update"], &[], update),
    row(Delete, "/v1/coupons/{id}", "coupons.delete", ResourceKind::Coupon, &["coupon_delete"], &[], delete),
];

/// The maximum length of a name, in characters.
const MAX_NAME: usize = 40;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let id = match (params.has("id"), context.ids) {
        (false, NewIds::Random) => new_short_id(context),
        _ => context.chosen_or_new_id(&params, ResourceKind::Coupon, "")?,
    };
    let redeem_by = params.integer("redeem_by")?;
    if redeem_by.is_some_and(|until| until <= context.now()) {
        let message = "The `redeem_by` timestamp must be in the future.";
        return Err(StripeError::invalid(message).param("redeem_by"));
    }
    let mut coupon = Coupon {
        id,
        created: context.now(),
        off: off(&params)?,
        discount_duration: discount_duration(&params)?,
        name: None,
        max_redemptions: params.amount("max_redemptions")?,
        redeem_by,
        redeemed: 0,
        expired: false,
        metadata: Metadata::default(),
    };
    merge(&mut coupon, &params)?;
    let coupon = context.tx.put(coupon);
    context.tx.effect("coupon", &coupon.id);
    context.event("coupon.created", Arc::clone(&coupon));
    Ok(OperationResult::One(ObjectVersion::Coupon(coupon)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let coupon = context.find_by_path::<Coupon>(ResourceKind::Coupon, "coupon")?;
    Ok(OperationResult::One(ObjectVersion::Coupon(Arc::new(
        coupon.at(context.now()),
    ))))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<Coupon>(ResourceKind::Coupon, "coupon")?;
    let mut coupon = before.at(context.now());
    merge(&mut coupon, &params)?;
    let coupon = context.tx.put(coupon);
    context.tx.effect("coupon_update", &coupon.id);
    context.changed("coupon.updated", before, Arc::clone(&coupon));
    Ok(OperationResult::One(ObjectVersion::Coupon(coupon)))
}

/// Deletes a coupon. Customers who have redeemed it keep their discount.
pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let coupon = context.find_by_path::<Coupon>(ResourceKind::Coupon, "coupon")?;
    context.tx.remove::<Coupon>(&coupon.id);
    context.tx.effect("coupon_delete", &coupon.id);
    let id = Arc::clone(&coupon.id);
    let deleted = Coupon {
        expired: true,
        ..Coupon::clone(&coupon)
    };
    context.event("coupon.deleted", Arc::new(deleted));
    Ok(OperationResult::One(Deleted::of(id, "coupon")))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let now = context.now();
    let keep = |c: &Coupon| created.holds(c.created);
    let mut answer = page(context, ResourceKind::Coupon, keep, ObjectVersion::Coupon)?;
    if let OperationResult::Page { data, .. } = &mut answer {
        for object in data {
            if let ObjectVersion::Coupon(coupon) = object {
                *coupon = Arc::new(coupon.at(now));
            }
        }
    }
    Ok(answer)
}

/// Creates an unused id of eight letters and digits, as Stripe does.
fn new_short_id(context: &mut Context<'_, '_>) -> Arc<str> {
    loop {
        let seed = context.new_id("");
        let id = letters(&[b"coupon", seed.as_bytes()], 8).to_ascii_uppercase();
        if context.tx.get::<Coupon>(&id).is_none() {
            return id.into();
        }
    }
}

fn off(params: &Params<'_>) -> StripeResult<DiscountValue> {
    match (params.amount("amount_off")?, params.decimal("percent_off")?) {
        (Some(_), Some(_)) => {
            let message = "You may only specify one of these parameters: amount_off, percent_off.";
            Err(StripeError::invalid(message).param("amount_off"))
        }
        (None, None) => {
            let message = "Must provide percent_off or amount_off for coupon creation.";
            Err(StripeError::invalid(message).code("parameter_missing"))
        }
        (Some(amount), None) => {
            let currency = Currency::parse(params.required("currency")?, "currency")?;
            Ok(DiscountValue::Amount(amount, currency))
        }
        (None, Some(percent))
            if percent.is_negative() || percent == Decimal::default() || percent > Decimal::from(100) =>
        {
            let message = "Invalid percent_off: must be greater than 0 and at most 100.";
            Err(StripeError::invalid(message).param("percent_off"))
        }
        (None, Some(percent)) => Ok(DiscountValue::Percent(percent)),
    }
}

fn discount_duration(params: &Params<'_>) -> StripeResult<CouponDuration> {
    let duration = params.one_of("duration", &["forever", "once", "repeating"])?;
    let months = params.amount("duration_in_months")?;
    if months.is_some() && duration != Some("repeating") {
        let message = "You may only specify `duration_in_months` when `duration` is `repeating`.";
        return Err(StripeError::invalid(message).param("duration_in_months"));
    }
    match (duration, months) {
        (Some("forever"), _) => Ok(CouponDuration::Forever),
        (Some("repeating"), None) => Err(StripeError::missing("duration_in_months")),
        (Some("repeating"), Some(months)) => match u16::try_from(months) {
            Ok(months) => Ok(CouponDuration::Months(months)),
            Err(_) => Err(
                StripeError::invalid("Invalid duration_in_months: must be at most 65535.").param("duration_in_months"),
            ),
        },
        _ => Ok(CouponDuration::Once),
    }
}

fn merge(coupon: &mut Coupon, params: &Params<'_>) -> StripeResult<()> {
    params.change("name")?.apply(&mut coupon.name);
    if coupon
        .name
        .as_deref()
        .is_some_and(|name| name.chars().count() > MAX_NAME)
    {
        let message = format!("Invalid string: name; must be at most {MAX_NAME} characters");
        return Err(StripeError::invalid(message).param("name"));
    }
    params.nested("currency_options")?;
    coupon.metadata.merge(params)
}
