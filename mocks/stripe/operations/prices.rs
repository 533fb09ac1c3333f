//! Prices: created directly, with a product, or inline by `price_data`.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::Decimal;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Interval, ObjectVersion, Price, Product, Recurring, ResourceKind, Transform};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::products;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/prices", "prices.create", ResourceKind::Price, &["price"], &[], create),
    row(Get, "/v1/prices", "prices.list", ResourceKind::Price, &[], &[], list).listing(),
    row(Get, "/v1/prices/search", "prices.search", ResourceKind::Price, &[], SEARCH, search::<Price>).listing(),
    row(Get, "/v1/prices/{id}", "prices.retrieve", ResourceKind::Price, &[], &[], retrieve),
    row(Post, "/v1/prices/{id}", "prices.update", ResourceKind::Price, &["price_update"], &[], update),
];

const METERED: &str = "metered";
const USAGE: [&str; 2] = ["licensed", METERED];
const INTERVALS: [&str; 4] = ["day", "month", "week", "year"];
const TAX: [&str; 3] = ["exclusive", "inclusive", "unspecified"];

/// Which types of prices a parameter accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllowedPriceType {
    OneTime,
    Recurring,
    Both,
}

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    if params.one_of("billing_scheme", &["per_unit", "tiered"])? == Some("tiered") {
        return Err(params.unmodelled("billing_scheme"));
    }
    let (product, new_product) = product_of(context, &params, &["product", "product_data"])?;
    let mut price = read(context, &params, product, AllowedPriceType::Both)?;
    price.active = params.boolean("active")?.unwrap_or(true);
    price.transform = match params.nested("transform_quantity")? {
        Some(given) => Some(transform(&given)?),
        None => None,
    };
    merge(&mut price, &params)?;
    let previous_holder = look_up(context, &mut price, &params)?;
    if let Some(product) = new_product {
        let product = context.tx.put(product);
        context.event("product.created", product);
    }
    hand_over(context, previous_holder);
    let price = context.tx.put(price);
    context.tx.effect("price", &price.id);
    context.event("price.created", Arc::clone(&price));
    Ok(OperationResult::One(ObjectVersion::Price(price)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Price(
        context.find_by_path(ResourceKind::Price, "price")?,
    )))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<Price>(ResourceKind::Price, "price")?;
    let mut price = Price::clone(&before);
    if let Some(active) = params.boolean("active")? {
        price.active = active;
    }
    let tax = params.one_of("tax_behavior", &TAX)?;
    if tax.is_some_and(|tax| price.tax_behavior != "unspecified" && tax != price.tax_behavior) {
        let message = "The `tax_behavior` of a price cannot be changed once it is `inclusive` or `exclusive`.";
        return Err(StripeError::invalid(message).param("tax_behavior"));
    }
    price.tax_behavior = tax.unwrap_or(price.tax_behavior);
    merge(&mut price, &params)?;
    let previous_holder = look_up(context, &mut price, &params)?;
    hand_over(context, previous_holder);
    let price = context.tx.put(price);
    context.tx.effect("price_update", &price.id);
    context.changed("price.updated", before, Arc::clone(&price));
    Ok(OperationResult::One(ObjectVersion::Price(price)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let created = CreatedRange::read(&params)?;
    let active = params.boolean("active")?;
    let currency = match params.text("currency")? {
        Some(code) => Some(Currency::parse(code, "currency")?),
        None => None,
    };
    let product = params.text("product")?;
    let keys = params.list("lookup_keys")?;
    let kind = params.one_of("type", &["one_time", "recurring"])?;
    let renews = params.nested("recurring")?.map(|given| renews(&given)).transpose()?;
    let keep = |p: &Price| {
        created.holds(p.created)
            && active.is_none_or(|active| p.active == active)
            && currency.is_none_or(|currency| p.currency == currency)
            && product.is_none_or(|id| *p.product == *id)
            && (keys.is_empty() || p.lookup_key.as_deref().is_some_and(|key| keys.contains(&key)))
            && kind.is_none_or(|kind| p.recurring.is_some() == (kind == "recurring"))
            && renews.as_ref().is_none_or(|renews| p.recurring.is_some_and(renews))
    };
    page(context, ResourceKind::Price, keep, ObjectVersion::Price)
}

/// Parses the filter for recurring prices. Metered prices are not modelled, so none matches.
fn renews(given: &Params<'_>) -> StripeResult<impl Fn(Recurring) -> bool + use<>> {
    given.only("interval meter usage_type")?;
    let interval = given.one_of("interval", &INTERVALS)?.map(Interval::named);
    let metered = given.text("meter")?.is_some() || given.one_of("usage_type", &USAGE)? == Some(METERED);
    Ok(move |r: Recurring| !metered && interval.is_none_or(|interval| r.interval == interval))
}

/// Parses `default_price_data`. The caller stores the price.
pub(crate) fn default_of(context: &mut Context<'_, '_>, product: &Arc<str>, data: &Params<'_>) -> StripeResult<Price> {
    data.only("currency currency_options metadata recurring tax_behavior unit_amount unit_amount_decimal")?;
    let mut price = read(context, data, Arc::clone(product), AllowedPriceType::Both)?;
    price.metadata = Metadata::read(data)?;
    Ok(price)
}

/// Parses `price` or `price_data`. An inline price is stored at once.
pub(crate) fn chosen(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    allowed: AllowedPriceType,
) -> StripeResult<Arc<Price>> {
    let Some(data) = params.nested("price_data")? else {
        // Older programs name a price as a plan.
        let name = if params.has("plan") { "plan" } else { "price" };
        let id = params.required(name)?;
        let param = params.name(name);
        let price = context
            .tx
            .get::<Price>(id)
            .ok_or_else(|| missing(ResourceKind::Price, id, &param))?;
        if !price.active {
            let message = format!("The price specified is inactive. This field only accepts active prices: {id}.");
            return Err(StripeError::invalid(message).param(&param));
        }
        check_kind(price.recurring.is_some(), allowed, &param)?;
        return Ok(price);
    };
    data.only("currency product product_data recurring tax_behavior unit_amount unit_amount_decimal")?;
    let (product, new_product) = product_of(context, &data, &["product", "product_data"])?;
    let mut price = read(context, &data, product, allowed)?;
    price.active = false;
    if let Some(mut product) = new_product {
        product.active = false;
        context.tx.put(product);
    }
    Ok(context.tx.put(price))
}

/// Parses a quantity. Refuses it if the total amount would be too large.
pub(crate) fn quantity(params: &Params<'_>, price: &Price, default: i64) -> StripeResult<i64> {
    let quantity = params.natural("quantity")?.unwrap_or(default);
    let param = params.name("quantity");
    price.currency.check_most(price.amount(quantity), &param)?;
    Ok(quantity)
}

fn check_kind(recurring: bool, allowed: AllowedPriceType, param: &str) -> StripeResult<()> {
    let message = match (recurring, allowed) {
        (false, AllowedPriceType::Recurring) => {
            "The price specified is set to `type=one_time` but this field only accepts prices with `type=recurring`."
        }
        (true, AllowedPriceType::OneTime) => {
            "The price specified is set to `type=recurring` but this field only accepts prices with `type=one_time`."
        }
        _ => return Ok(()),
    };
    Err(StripeError::invalid(message).param(param))
}

/// Finds the product, or parses a new one, which the caller stores.
pub(crate) fn product_of(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    names: &[&str; 2],
) -> StripeResult<(Arc<str>, Option<Product>)> {
    let [by_id, by_data] = names;
    match (params.text(by_id)?, params.nested(by_data)?) {
        (Some(_), Some(_)) => {
            let message = format!("You may only specify one of these parameters: {by_id}, {by_data}.");
            Err(StripeError::invalid(message).param(&params.name(by_id)))
        }
        (Some(id), None) => {
            let found = context.tx.get::<Product>(id);
            let found = found.ok_or_else(|| missing(ResourceKind::Product, id, &params.name(by_id)))?;
            Ok((Arc::clone(&found.id), None))
        }
        (None, Some(data)) => {
            data.only("active description id images metadata name statement_descriptor tax_code unit_label")?;
            let name = data.required("name")?;
            let id = context.chosen_or_new_id(&data, ResourceKind::Product, "prod_")?;
            let mut product = Product::new(id, name, context.now());
            products::merge(&mut product, &data)?;
            Ok((Arc::clone(&product.id), Some(product)))
        }
        (None, None) => Err(StripeError::missing(&params.name(by_id))),
    }
}

/// Parses the parameters that all ways to create a price share.
fn read(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    product: Arc<str>,
    allowed: AllowedPriceType,
) -> StripeResult<Price> {
    let currency = Currency::parse(params.required("currency")?, &params.name("currency"))?;
    let (recurring, trial_days) = match params.nested("recurring")? {
        Some(given) => {
            given.only("interval interval_count trial_period_days usage_type")?;
            (Some(recurring(&given)?), given.natural("trial_period_days")?)
        }
        None => (None, None),
    };
    if allowed == AllowedPriceType::Recurring && recurring.is_none() {
        return Err(StripeError::missing(&params.name("recurring")));
    }
    check_kind(recurring.is_some(), allowed, &params.name("recurring"))?;
    Ok(Price {
        unit: unit(params)?,
        tax_behavior: params.one_of("tax_behavior", &TAX)?.unwrap_or("unspecified"),
        id: context.new_id("price_"),
        created: context.now(),
        active: true,
        currency,
        product,
        recurring,
        trial_days,
        lookup_key: None,
        nickname: None,
        transform: None,
        metadata: Metadata::default(),
    })
}

/// Reads `unit_amount` or `unit_amount_decimal`.
pub(crate) fn unit(params: &Params<'_>) -> StripeResult<Decimal> {
    let (name, unit) = match (params.natural("unit_amount")?, params.decimal("unit_amount_decimal")?) {
        (Some(_), Some(_)) => {
            let message = "You may only specify one of these parameters: unit_amount, unit_amount_decimal.";
            return Err(StripeError::invalid(message).param(&params.name("unit_amount")));
        }
        (Some(unit), None) => ("unit_amount", Decimal::from(unit)),
        (None, Some(unit)) => ("unit_amount_decimal", unit),
        (None, None) => return Err(StripeError::missing(&params.name("unit_amount"))),
    };
    if unit.is_negative() || unit > Decimal::from(LARGEST) {
        let message = format!("Invalid unit amount: must be between 0 and {LARGEST}.");
        return Err(StripeError::invalid(message).param(&params.name(name)));
    }
    Ok(unit)
}

/// The largest unit amount.
const LARGEST: i64 = 999_999_999_999;

/// Parses a billing interval, which is at most three years.
pub(crate) fn recurring(given: &Params<'_>) -> StripeResult<Recurring> {
    if given.one_of("usage_type", &USAGE)? == Some(METERED) {
        return Err(given.unmodelled("usage_type"));
    }
    let interval = given.one_of("interval", &INTERVALS)?;
    let interval = Interval::named(interval.ok_or_else(|| StripeError::missing(&given.name("interval")))?);
    let most = match interval {
        Interval::Day => 1095,
        Interval::Week => 156,
        Interval::Month => 36,
        Interval::Year => 3,
    };
    let count = given.amount("interval_count")?.unwrap_or(1);
    let count = u16::try_from(count).ok().filter(|count| *count <= most);
    let count = count.ok_or_else(|| {
        let message = "Invalid interval_count: the longest interval is three years (1095 days, 156 weeks, 36 months).";
        StripeError::invalid(message).param(&given.name("interval_count"))
    })?;
    Ok(Recurring { interval, count })
}

fn transform(given: &Params<'_>) -> StripeResult<Transform> {
    given.only("divide_by round")?;
    let missing = |name: &str| StripeError::missing(&given.name(name));
    Ok(Transform {
        divide_by: given.amount("divide_by")?.ok_or_else(|| missing("divide_by"))?,
        round: given
            .one_of("round", &["down", "up"])?
            .ok_or_else(|| missing("round"))?,
    })
}

fn merge(price: &mut Price, params: &Params<'_>) -> StripeResult<()> {
    params.change("nickname")?.apply(&mut price.nickname);
    params.nested_change("currency_options")?;
    price.metadata.merge(params)
}

/// Parses `lookup_key`. Returns the price that loses the key, since only one price can have it.
fn look_up(context: &Context<'_, '_>, price: &mut Price, params: &Params<'_>) -> StripeResult<Option<Arc<Price>>> {
    let transfer = params.boolean("transfer_lookup_key")?.unwrap_or(false);
    params.change("lookup_key")?.apply(&mut price.lookup_key);
    let Some(key) = price.lookup_key.as_deref().filter(|_| params.has("lookup_key")) else {
        return Ok(None);
    };
    let same = |p: &Arc<Price>| p.id != price.id && p.lookup_key.as_deref() == Some(key);
    let other = context.tx.list::<Price>().find(same);
    match other {
        Some(other) if !transfer => {
            let message = format!("A price (`{}`) already uses that lookup key.", other.id);
            Err(StripeError::invalid(message).param("lookup_key"))
        }
        other => Ok(other),
    }
}

fn hand_over(context: &mut Context<'_, '_>, previous_holder: Option<Arc<Price>>) {
    if let Some(before) = previous_holder {
        let updated = context.tx.put(Price {
            lookup_key: None,
            ..Price::clone(&before)
        });
        context.changed("price.updated", before, updated);
    }
}
