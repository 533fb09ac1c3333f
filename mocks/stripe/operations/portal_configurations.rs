//! Configurations of the customer portal.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::objects::{
    CancelFeature, ObjectVersion, PortalConfiguration, PortalProduct, Price, Product, QuantityRange, ResourceKind,
    UpdateFeature,
};
use crate::mocks::stripe::params::{FieldChange, Params, list_of};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::subscription_terms::FEEDBACK;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/billing_portal/configurations", "billing_portal.configurations.create", KIND, &["billing_portal_configuration"],
        &["business_profile", "default_return_url", "features", "metadata", "name"], create),
    row(Get, "/v1/billing_portal/configurations", "billing_portal.configurations.list", KIND, &[],
        &["active", "ending_before", "is_default", "limit", "starting_after"], list).listing(),
    row(Get, "/v1/billing_portal/configurations/{id}", "billing_portal.configurations.retrieve", KIND, &[], &[], retrieve),
    row(Post, "/v1/billing_portal/configurations/{id}", "billing_portal.configurations.update", KIND, &["billing_portal_configuration_update"],
        &["active", "business_profile", "default_return_url", "features", "metadata", "name"], update),
];

const KIND: ResourceKind = ResourceKind::PortalConfiguration;
const PRORATIONS: [&str; 3] = ["always_invoice", "create_prorations", "none"];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    context.params.required_hash("features")?;
    let mut configuration = PortalConfiguration::new(context.new_id("bpc_"), context.now());
    merge(context, &mut configuration)?;
    let configuration = context.tx.put(configuration);
    context.tx.effect("billing_portal_configuration", &configuration.id);
    context.event("billing_portal.configuration.created", Arc::clone(&configuration));
    Ok(OperationResult::One(configuration.into()))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::PortalConfiguration(
        context.find_by_path(KIND, "configuration")?,
    )))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = context.find_by_path::<PortalConfiguration>(KIND, "configuration")?;
    let mut configuration = PortalConfiguration::clone(&before);
    configuration.updated = context.now();
    configuration.active = context.params.boolean("active")?.unwrap_or(before.active);
    if configuration.is_default && !configuration.active {
        return Err(
            StripeError::invalid("You cannot set `active: false` on your default PortalConfiguration.").param("active"),
        );
    }
    merge(context, &mut configuration)?;
    let configuration = context.tx.put(configuration);
    context
        .tx
        .effect("billing_portal_configuration_update", &configuration.id);
    context.changed(
        "billing_portal.configuration.updated",
        before,
        Arc::clone(&configuration),
    );
    Ok(OperationResult::One(configuration.into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (active, is_default) = (context.params.boolean("active")?, context.params.boolean("is_default")?);
    let keep = |one: &PortalConfiguration| {
        active.is_none_or(|active| one.active == active) && is_default.is_none_or(|wanted| one.is_default == wanted)
    };
    page(context, KIND, keep, ObjectVersion::PortalConfiguration)
}

/// Returns the default configuration. The first session that needs it creates it.
pub(super) fn default(context: &mut Context<'_, '_>) -> Arc<PortalConfiguration> {
    let stored = context.tx.list::<PortalConfiguration>().find(|one| one.is_default);
    stored.unwrap_or_else(|| {
        let configuration = PortalConfiguration::new_default(context.new_id("bpc_"), context.now());
        context.tx.put(configuration)
    })
}

/// Merges the parameters that create and update share.
fn merge(context: &Context<'_, '_>, own: &mut PortalConfiguration) -> StripeResult<()> {
    let params = &context.params;
    params.change("name")?.apply(&mut own.name);
    if params.entered("default_return_url")?.is_some() {
        params.url("default_return_url")?;
    }
    params.change("default_return_url")?.apply(&mut own.default_return_url);
    own.metadata.merge(params)?;
    if let Some(profile) = params.nested("business_profile")? {
        profile.only("headline privacy_policy_url terms_of_service_url")?;
        profile.change("headline")?.apply(&mut own.headline);
        profile.change("privacy_policy_url")?.apply(&mut own.privacy_policy_url);
        profile
            .change("terms_of_service_url")?
            .apply(&mut own.terms_of_service_url);
    }
    let Some(features) = params.nested("features")? else {
        return Ok(());
    };
    features.only("customer_update invoice_history payment_method_update subscription_cancel subscription_pause subscription_update")?;
    if let Some(given) = features.nested("customer_update")? {
        own.customer_update = features
            .switch("customer_update", "allowed_updates enabled")?
            .unwrap_or(own.customer_update);
        let allowed = ["address", "email", "name", "phone", "shipping", "tax_id"];
        merge_words(&mut own.allowed_customer_updates, &given, "allowed_updates", &allowed)?;
    }
    own.invoice_history = features
        .switch("invoice_history", "enabled")?
        .unwrap_or(own.invoice_history);
    let updates_method = features.switch("payment_method_update", "enabled payment_method_configuration")?;
    own.payment_method_update = updates_method.unwrap_or(own.payment_method_update);
    if let Some(given) = features.nested("subscription_cancel")? {
        merge_cancel(&mut own.cancel, &given)?;
    }
    match features.nested("subscription_update")? {
        Some(given) => merge_update(context, &mut own.update, &given),
        None => Ok(()),
    }
}

/// Replaces a list of words, if the request has it.
fn merge_words(words: &mut Vec<Box<str>>, params: &Params<'_>, name: &str, allowed: &[&str]) -> StripeResult<()> {
    let Some(given) = params.list_change(name)? else {
        return Ok(());
    };
    if let Some(place) = given.iter().position(|word| !allowed.contains(word)) {
        let name = format!("{}[{place}]", params.name(name));
        return Err(StripeError::invalid(format!("Invalid {name}: must be one of {}", list_of(allowed))).param(&name));
    }
    *words = given.into_iter().map(Into::into).collect();
    Ok(())
}

fn merge_cancel(own: &mut CancelFeature, given: &Params<'_>) -> StripeResult<()> {
    given.only("cancellation_reason enabled mode proration_behavior")?;
    own.enabled = given.boolean("enabled")?.unwrap_or(own.enabled);
    own.mode = given
        .one_of("mode", &["at_period_end", "immediately"])?
        .unwrap_or(own.mode);
    own.proration_behavior = given
        .one_of("proration_behavior", &PRORATIONS)?
        .unwrap_or(own.proration_behavior);
    if let Some(reason) = given.nested("cancellation_reason")? {
        own.asks_reason = given
            .switch("cancellation_reason", "enabled options")?
            .unwrap_or(own.asks_reason);
        merge_words(&mut own.reasons, &reason, "options", &FEEDBACK)?;
    }
    Ok(())
}

fn merge_update(context: &Context<'_, '_>, own: &mut UpdateFeature, given: &Params<'_>) -> StripeResult<()> {
    given.only(
        "billing_cycle_anchor default_allowed_updates enabled products proration_behavior schedule_at_period_end \
         trial_update_behavior",
    )?;
    own.enabled = given.boolean("enabled")?.unwrap_or(own.enabled);
    merge_words(
        &mut own.allowed_updates,
        given,
        "default_allowed_updates",
        &["price", "promotion_code", "quantity"],
    )?;
    own.proration_behavior = given
        .one_of("proration_behavior", &PRORATIONS)?
        .unwrap_or(own.proration_behavior);
    let anchor = given.one_of("billing_cycle_anchor", &["now", "unchanged"])?;
    own.billing_cycle_anchor = anchor.unwrap_or(own.billing_cycle_anchor);
    let trial = given.one_of("trial_update_behavior", &["continue_trial", "end_trial"])?;
    own.trial_update_behavior = trial.unwrap_or(own.trial_update_behavior);
    if let Some(products) = changed_hashes(given, "products")? {
        own.products = Some(
            products
                .iter()
                .map(|given| product(context, given))
                .collect::<StripeResult<_>>()?,
        );
    }
    if let Some(schedule) = given.nested("schedule_at_period_end")? {
        schedule.only("conditions")?;
        let kind = |given: &Params<'_>| given.required_word("type", &["decreasing_item_amount", "shortening_interval"]);
        if let Some(conditions) = changed_hashes(&schedule, "conditions")? {
            own.scheduled = conditions.iter().map(kind).collect::<StripeResult<_>>()?;
        }
    }
    Ok(())
}

/// Parses the update of a list of hashes.
fn changed_hashes<'p>(params: &Params<'p>, name: &str) -> StripeResult<Option<Vec<Params<'p>>>> {
    match params.nested_change(name)? {
        FieldChange::Keep => Ok(None),
        FieldChange::Clear => Ok(Some(Vec::new())),
        FieldChange::Set(_) => params.hashes(name).map(Some),
    }
}

fn product(context: &Context<'_, '_>, given: &Params<'_>) -> StripeResult<PortalProduct> {
    given.only("adjustable_quantity prices product")?;
    let id = given.required("product")?;
    let product = context
        .tx
        .get::<Product>(id)
        .ok_or_else(|| missing(ResourceKind::Product, id, &given.name("product")))?;
    given.required_hash("prices")?;
    let price = |id: &str| {
        let param = given.name("prices");
        let price = context
            .tx
            .get::<Price>(id)
            .ok_or_else(|| missing(ResourceKind::Price, id, &param))?;
        if price.product != product.id || price.recurring.is_none() {
            let message = format!(
                "The price `{id}` must be a recurring price of the product `{}`.",
                product.id
            );
            return Err(StripeError::invalid(message).param(&param));
        }
        Ok(Arc::clone(&price.id))
    };
    let mut adjustable_quantity = QuantityRange {
        enabled: given
            .switch("adjustable_quantity", "enabled maximum minimum")?
            .unwrap_or(true),
        maximum: None,
        minimum: 1,
    };
    if let Some(range) = given.nested("adjustable_quantity")? {
        adjustable_quantity.maximum = range.natural("maximum")?;
        adjustable_quantity.minimum = range.natural("minimum")?.unwrap_or(1);
    }
    Ok(PortalProduct {
        adjustable_quantity,
        prices: given
            .list("prices")?
            .into_iter()
            .map(price)
            .collect::<StripeResult<_>>()?,
        product: Arc::clone(&product.id),
    })
}
