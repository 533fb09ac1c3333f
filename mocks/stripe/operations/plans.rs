//! Plans: the older name of recurring prices. Each is a price too, under the same id.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Deleted, ObjectVersion, Price, PricePlan, ResourceKind};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

use super::prices;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/plans", "plans.create", ResourceKind::Plan, &["price"], &[], create),
    row(Get, "/v1/plans", "plans.list", ResourceKind::Plan, &[], &[], list).listing(),
    row(Get, "/v1/plans/{id}", "plans.retrieve", ResourceKind::Plan, &[], &[], retrieve),
    row(Post, "/v1/plans/{id}", "plans.update", ResourceKind::Plan, &["price_update"], &[], update),
    row(Delete, "/v1/plans/{id}", "plans.delete", ResourceKind::Plan, &["price_delete"], &[], delete),
];

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let id = context.chosen_or_new_id(&params, ResourceKind::Price, "plan_")?;
    let amount = params
        .natural("amount")?
        .ok_or_else(|| StripeError::missing("amount"))?;
    let recurring = prices::recurring(&params)?;
    let names = match params.nested("product") {
        Ok(Some(_)) => ["id", "product"],
        _ => ["product", "product_data"],
    };
    let (product, new_product) = prices::product_of(context, &params, &names)?;
    if let Some(product) = new_product {
        let product = context.tx.put(product);
        context.event("product.created", product);
    }
    let mut price = Price {
        id,
        created: context.now(),
        active: params.boolean("active")?.unwrap_or(true),
        currency: Currency::parse(params.required("currency")?, "currency")?,
        product,
        unit: amount.into(),
        recurring: Some(recurring),
        trial_days: params.natural("trial_period_days")?,
        lookup_key: None,
        nickname: None,
        tax_behavior: "unspecified",
        transform: None,
        metadata: Metadata::read(&params)?,
    };
    params.change("nickname")?.apply(&mut price.nickname);
    let price = context.tx.put(price);
    context.tx.effect("price", &price.id);
    context.event("plan.created", shown(Arc::clone(&price)));
    context.event("price.created", Arc::clone(&price));
    Ok(OperationResult::One(shown(price)))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(shown(find_by_path(context)?)))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = find_by_path(context)?;
    let mut price = Price::clone(&before);
    price.active = params.boolean("active")?.unwrap_or(price.active);
    price.trial_days = params.natural("trial_period_days")?.or(price.trial_days);
    params.change("nickname")?.apply(&mut price.nickname);
    price.metadata.merge(&params)?;
    if params.has("product") {
        price.product = prices::product_of(context, &params, &["product", "product_data"])?.0;
    }
    let price = context.tx.put(price);
    context.tx.effect("price_update", &price.id);
    context.changed("plan.updated", shown(Arc::clone(&before)), shown(Arc::clone(&price)));
    context.changed("price.updated", before, Arc::clone(&price));
    Ok(OperationResult::One(shown(price)))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let active = context.params.boolean("active")?;
    let product = context.params.text("product")?;
    let keep = |p: &Price| {
        p.recurring.is_some()
            && created.holds(p.created)
            && active.is_none_or(|active| p.active == active)
            && product.is_none_or(|id| *p.product == *id)
    };
    page(context, ResourceKind::Plan, keep, shown)
}

/// Deletes a plan. Its subscriptions keep it.
fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let price = find_by_path(context)?;
    context.tx.remove::<Price>(&price.id);
    context.tx.effect("price_delete", &price.id);
    let id = Arc::clone(&price.id);
    context.event("plan.deleted", shown(price));
    Ok(OperationResult::One(Deleted::of(id, "plan")))
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Price>> {
    let found = context
        .tx
        .get::<Price>(context.id)
        .filter(|price| price.recurring.is_some());
    found.ok_or_else(|| StripeError::no_such("plan", context.id, "plan"))
}

fn shown(price: Arc<Price>) -> ObjectVersion {
    ObjectVersion::Plan(Arc::new(PricePlan(price)))
}
