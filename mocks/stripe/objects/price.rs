//! Prices of products, one-time or recurring.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{Link, LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::Decimal;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Tx;

/// A price per unit.
#[derive(Clone, Debug)]
pub(crate) struct Price {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) active: bool,
    pub(crate) currency: Currency,
    pub(crate) product: Arc<str>,
    pub(crate) unit: Decimal,
    pub(crate) recurring: Option<Recurring>,
    /// The days of a trial, for subscriptions with `trial_from_plan`.
    pub(crate) trial_days: Option<i64>,
    pub(crate) lookup_key: Option<Box<str>>,
    pub(crate) nickname: Option<Box<str>>,
    pub(crate) tax_behavior: &'static str,
    pub(crate) transform: Option<Transform>,
    pub(crate) metadata: Metadata,
}

/// The billing interval of a recurring price.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Recurring {
    pub(crate) interval: Interval,
    pub(crate) count: u16,
}

/// The unit of a billing interval.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Interval {
    Day,
    Week,
    Month,
    Year,
}

/// The `transform_quantity` of a price: quantities are divided into packages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Transform {
    pub(crate) divide_by: i64,
    pub(crate) round: &'static str,
}

impl Interval {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Day => "day",
            Self::Week => "week",
            Self::Month => "month",
            Self::Year => "year",
        }
    }

    pub(crate) fn named(name: &str) -> Self {
        match name {
            "day" => Self::Day,
            "week" => Self::Week,
            "year" => Self::Year,
            _ => Self::Month,
        }
    }
}

impl Price {
    /// Returns the amount for a quantity.
    pub(crate) fn amount(&self, quantity: i64) -> i64 {
        let units = self.transform.map_or(quantity, |transform| {
            let more = quantity % transform.divide_by != 0 && transform.round == "up";
            quantity / transform.divide_by + i64::from(more)
        });
        self.unit.times(units)
    }

    /// Returns the price as a plan, the older name of recurring prices.
    pub(crate) fn plan(&self) -> Plan<'_> {
        let recurring = self.recurring.unwrap_or(Recurring {
            interval: Interval::Month,
            count: 1,
        });
        Plan {
            id: &self.id,
            object: "plan",
            active: self.active,
            amount: self.unit.whole(),
            amount_decimal: self.unit,
            billing_scheme: "per_unit",
            created: self.created,
            currency: self.currency,
            interval: recurring.interval,
            interval_count: recurring.count,
            livemode: false,
            metadata: &self.metadata,
            meter: (),
            nickname: self.nickname.as_deref(),
            product: Link::Id(&self.product),
            tiers_mode: (),
            transform_usage: self.transform,
            trial_period_days: self.trial_days,
            usage_type: "licensed",
        }
    }
}

impl ResourceType for Price {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("product", LinkTarget::One(ResourceKind::Product)),
        ("currency_options", LinkTarget::Included),
        ("tiers", LinkTarget::Nothing),
    ];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        Some(Arc::clone(&self.product))
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            active: self.active,
            billing_scheme: "per_unit",
            created: self.created,
            currency: self.currency,
            currency_options: Optional(shown.expansion("currency_options").map(|_| {
                let own = hash!(CurrencyOption {
                    custom_unit_amount: (),
                    tax_behavior: self.tax_behavior,
                    unit_amount: self.unit.whole(),
                    unit_amount_decimal: self.unit,
                });
                BTreeMap::from([(self.currency.code(), own)])
            })),
            custom_unit_amount: (),
            livemode: false,
            lookup_key: self.lookup_key.as_deref(),
            metadata: &self.metadata,
            nickname: self.nickname.as_deref(),
            product: shown.link_to("product", &self.product),
            recurring: self.recurring.map(|recurring| hash!(Repeated {
                interval: recurring.interval,
                interval_count: recurring.count,
                meter: (),
                trial_period_days: self.trial_days,
                usage_type: "licensed",
            })),
            tax_behavior: self.tax_behavior,
            tiers_mode: (),
            transform_quantity: self.transform,
            r#type: if self.recurring.is_some() {
                "recurring"
            } else {
                "one_time"
            },
            unit_amount: self.unit.whole(),
            unit_amount_decimal: self.unit,
        })
    }
}

/// A recurring price under its older name.
#[derive(Clone, Debug)]
pub(crate) struct PricePlan(pub(crate) Arc<Price>);

impl ResourceIdentity for PricePlan {
    const WORD: &'static str = "plan";
    const OBJECT: &'static str = "plan";

    fn find(tx: &Tx<'_>, id: &str) -> Option<Arc<Self>> {
        tx.get(id).map(|price| Arc::new(Self(price)))
    }

    fn id(&self) -> &str {
        &self.0.id
    }
}

impl ResourceType for PricePlan {
    const LINKS: &'static [(&'static str, LinkTarget)] = Price::LINKS;

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        self.0.reference(field)
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        Plan {
            product: shown.link_to("product", &self.0.product),
            ..self.0.plan()
        }
    }
}

/// The JSON of a plan. Subscription items show it beside the price.
#[derive(Debug, Serialize)]
pub(crate) struct Plan<'s> {
    id: &'s str,
    object: &'static str,
    active: bool,
    amount: Option<i64>,
    amount_decimal: Decimal,
    billing_scheme: &'static str,
    created: i64,
    currency: Currency,
    interval: Interval,
    interval_count: u16,
    livemode: bool,
    metadata: &'s Metadata,
    meter: (),
    nickname: Option<&'s str>,
    product: Link<'s>,
    tiers_mode: (),
    transform_usage: Option<Transform>,
    trial_period_days: Option<i64>,
    usage_type: &'static str,
}
