//! Coupons: the size of a discount and its duration.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{RenderedObject, ResourceIdentity, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::{Decimal, Number};
use crate::mocks::stripe::metadata::Metadata;

/// A coupon.
#[derive(Clone, Debug)]
pub(crate) struct Coupon {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) off: DiscountValue,
    pub(crate) discount_duration: CouponDuration,
    pub(crate) name: Option<Box<str>>,
    pub(crate) max_redemptions: Option<i64>,
    pub(crate) redeem_by: Option<i64>,
    /// How often the coupon was redeemed.
    pub(crate) redeemed: i64,
    /// Whether `redeem_by` has passed.
    pub(crate) expired: bool,
    pub(crate) metadata: Metadata,
}

/// The size of the discount.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DiscountValue {
    Amount(i64, Currency),
    Percent(Decimal),
}

/// The duration of the discount, from its redemption.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CouponDuration {
    Once,
    Months(u16),
    Forever,
}

impl Coupon {
    /// Returns whether the coupon can still be redeemed.
    pub(crate) fn valid(&self) -> bool {
        !self.expired && self.max_redemptions.is_none_or(|most| self.redeemed < most)
    }

    /// Returns the coupon as of a time, with `expired` updated.
    pub(crate) fn at(&self, now: i64) -> Self {
        Self {
            expired: self.redeem_by.is_some_and(|until| until <= now),
            ..self.clone()
        }
    }

    /// Returns the discount on an amount.
    pub(crate) fn discount_on(&self, amount: i64) -> i64 {
        let off = match self.off {
            DiscountValue::Amount(off, _) => off,
            DiscountValue::Percent(percent) => percent.percent_of(amount),
        };
        off.clamp(0, amount.max(0))
    }
}

impl ResourceType for Coupon {
    const LINKS: &'static [(&'static str, super::LinkTarget)] = &[
        ("applies_to", super::LinkTarget::Nothing),
        ("currency_options", super::LinkTarget::Nothing),
    ];

    fn show<'s>(&'s self, _: &'s RenderedObject) -> impl Serialize + 's {
        let (amount_off, currency, percent_off) = match self.off {
            DiscountValue::Amount(amount, currency) => (Some(amount), Some(currency), None),
            DiscountValue::Percent(percent) => (None, None, Some(Number(percent))),
        };
        let (duration, duration_in_months) = match self.discount_duration {
            CouponDuration::Once => ("once", None),
            CouponDuration::Months(months) => ("repeating", Some(months)),
            CouponDuration::Forever => ("forever", None),
        };
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            amount_off,
            created: self.created,
            currency,
            duration,
            duration_in_months,
            livemode: false,
            max_redemptions: self.max_redemptions,
            metadata: &self.metadata,
            name: self.name.as_deref(),
            percent_off,
            redeem_by: self.redeem_by,
            times_redeemed: self.redeemed,
            valid: self.valid(),
        })
    }
}
