//! Meters.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::objects::{Meter, MeterName, ObjectVersion, ResourceKind};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/billing/meters", "billing.meters.create", ResourceKind::Meter, &["meter"], &[], create),
    row(Get, "/v1/billing/meters", "billing.meters.list", ResourceKind::Meter, &[], &[], list).listing(),
    row(Get, "/v1/billing/meters/{id}", "billing.meters.retrieve", ResourceKind::Meter, &[], &[], retrieve),
    row(Post, "/v1/billing/meters/{id}", "billing.meters.update", ResourceKind::Meter, &["meter_update"], &[], update),
    row(Post, "/v1/billing/meters/{id}/deactivate", "billing.meters.deactivate", ResourceKind::Meter, &["meter_deactivate"], &[],
        deactivate),
    row(Post, "/v1/billing/meters/{id}/reactivate", "billing.meters.reactivate", ResourceKind::Meter, &["meter_reactivate"], &[],
        reactivate),
];

/// The longest name.
const MAX_NAME: usize = 250;
/// The longest name of an event, or of a key in its payload.
pub(crate) const MAX_EVENT_NAME: usize = 100;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let aggregation = params.nested("default_aggregation")?;
    let aggregation = aggregation.ok_or_else(|| StripeError::missing("default_aggregation"))?;
    aggregation.only("formula")?;
    aggregation.required("formula")?;
    let formula = aggregation.one_of("formula", &["count", "last", "sum"])?;
    let mapping = params.nested("customer_mapping")?;
    if let Some(mapping) = &mapping {
        mapping.only("event_payload_key type")?;
        mapping.required("type")?;
        mapping.one_of("type", &["by_id"])?;
    }
    let settings = params.nested("value_settings")?;
    if let Some(settings) = &settings {
        settings.only("event_payload_key")?;
    }
    let now = context.now();
    let meter = Meter {
        id: context.new_id("mtr_test_"),
        created: now,
        updated: now,
        display_name: short(&params, "display_name", MAX_NAME)?.into(),
        event_name: short(&params, "event_name", MAX_EVENT_NAME)?.into(),
        customer_key: key(mapping.as_ref(), "stripe_customer_id")?.into(),
        value_key: key(settings.as_ref(), "value")?.into(),
        formula: formula.unwrap_or("sum"),
        window: params.one_of("event_time_window", &["day", "hour"])?,
        deactivated: None,
    };
    take_name(context, &meter)?;
    let meter = context.tx.put(meter);
    context.tx.effect("meter", &meter.id);
    context.event("billing.meter.created", Arc::clone(&meter));
    Ok(OperationResult::One(ObjectVersion::Meter(meter)))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Meter(
        context.find_by_path(ResourceKind::Meter, "id")?,
    )))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<Meter>(ResourceKind::Meter, "id")?;
    let mut meter = Meter::clone(&before);
    if params.has("display_name") {
        meter.display_name = short(&params, "display_name", MAX_NAME)?.into();
    }
    change(context, &before, meter, "meter_update", "billing.meter.updated")
}

fn deactivate(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = context.find_by_path::<Meter>(ResourceKind::Meter, "id")?;
    if before.deactivated.is_some() {
        return Err(wrong_state("inactive"));
    }
    let meter = Meter {
        deactivated: Some(context.now()),
        ..Meter::clone(&before)
    };
    context.tx.remove::<MeterName>(&meter.event_name);
    change(context, &before, meter, "meter_deactivate", "billing.meter.deactivated")
}

fn reactivate(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = context.find_by_path::<Meter>(ResourceKind::Meter, "id")?;
    if before.deactivated.is_none() {
        return Err(wrong_state("active"));
    }
    let meter = Meter {
        deactivated: None,
        ..Meter::clone(&before)
    };
    take_name(context, &meter)?;
    change(context, &before, meter, "meter_reactivate", "billing.meter.reactivated")
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let status = context.params.one_of("status", &["active", "inactive"])?;
    let keep = |meter: &Meter| status.is_none_or(|status| meter.status() == status);
    page(context, ResourceKind::Meter, keep, ObjectVersion::Meter)
}

fn change(
    context: &mut Context<'_, '_>,
    before: &Arc<Meter>,
    mut meter: Meter,
    effect: &'static str,
    event: &'static str,
) -> StripeResult<OperationResult> {
    meter.updated = context.now();
    let meter = context.tx.put(meter);
    context.tx.effect(effect, &meter.id);
    context.changed(event, Arc::clone(before), Arc::clone(&meter));
    Ok(OperationResult::One(ObjectVersion::Meter(meter)))
}

/// Reserves the event name for a meter, if no other active meter has it.
fn take_name(context: &mut Context<'_, '_>, meter: &Meter) -> StripeResult<()> {
    let name = &meter.event_name;
    if let Some(other) = context.tx.get::<MeterName>(name).filter(|n| n.meter != meter.id) {
        let message = format!(
            "There is already an active meter, {}, with the event name {name}.",
            other.meter
        );
        return Err(StripeError::invalid(message).param("event_name"));
    }
    context.tx.put(MeterName {
        event_name: Arc::clone(name),
        meter: Arc::clone(&meter.id),
    });
    Ok(())
}

fn key<'p>(given: Option<&Params<'p>>, usual: &'p str) -> StripeResult<&'p str> {
    match given {
        Some(given) => short(given, "event_payload_key", MAX_EVENT_NAME),
        None => Ok(usual),
    }
}

/// Parses a required text with a maximum length.
pub(crate) fn short<'p>(params: &Params<'p>, name: &str, most: usize) -> StripeResult<&'p str> {
    let text = params.required(name)?;
    if text.chars().count() <= most {
        return Ok(text);
    }
    let message = format!("Invalid string: must be at most {most} characters");
    Err(StripeError::invalid(message).param(&params.name(name)))
}

fn wrong_state(status: &str) -> Box<StripeError> {
    StripeError::invalid(format!("The meter is {status} already.")).param("id")
}
