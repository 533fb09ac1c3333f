//! Parses the parameters that create and update of a subscription share.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, ChosenDiscounts, DiscountTarget};
use crate::mocks::stripe::billing::{collect, schedule};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{BillingTask, Period, Price, Subscription};
use crate::mocks::stripe::params::{FieldChange, Params};

use super::confirm::CustomerPresence;
use super::prices::{self, AllowedPriceType};

/// The largest number of items in a subscription.
pub(crate) const MOST_ITEMS: usize = 20;
/// The longest trial, in days.
const LONGEST_TRIAL: i64 = 730;
const DAY: i64 = 86_400;

/// The reasons that a customer can give for cancelling.
pub(crate) const FEEDBACK: [&str; 8] = [
    "customer_service",
    "low_quality",
    "missing_features",
    "other",
    "switched_service",
    "too_complex",
    "too_expensive",
    "unused",
];

/// A new subscription item.
#[derive(Debug)]
pub(crate) struct NewItem {
    pub(crate) id: Arc<str>,
    pub(crate) price: Arc<Price>,
    pub(crate) quantity: i64,
    pub(crate) discounts: Vec<ChosenDiscounts>,
    pub(crate) metadata: Metadata,
}

/// A one-time price on the next invoice, from `add_invoice_items`.
#[derive(Debug)]
pub(crate) struct ExtraInvoiceItem {
    pub(crate) price: Arc<Price>,
    pub(crate) quantity: i64,
    pub(crate) discountable: bool,
    pub(crate) metadata: Metadata,
}

/// The `payment_behavior`: how the invoice of a create or update call is paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PaymentBehavior {
    /// The payment is attempted at once. After a failure the invoice stays open.
    Allow,
    /// The invoice stays open until the customer pays it.
    Wait,
    /// The payment is attempted at once. A failure rolls the whole call back.
    Refuse,
}

/// Parses `payment_behavior`.
pub(crate) fn behavior(params: &Params<'_>) -> StripeResult<PaymentBehavior> {
    const BEHAVIORS: [&str; 4] = [
        "allow_incomplete",
        "default_incomplete",
        "error_if_incomplete",
        "pending_if_incomplete",
    ];
    match params.one_of("payment_behavior", &BEHAVIORS)? {
        Some("default_incomplete") => Ok(PaymentBehavior::Wait),
        Some("error_if_incomplete") => Ok(PaymentBehavior::Refuse),
        Some("pending_if_incomplete") => Err(params.unmodelled("payment_behavior")),
        _ => Ok(PaymentBehavior::Allow),
    }
}

/// Parses the `billing_cycle_anchor` of an existing subscription: a word, which endive moved to `billing_cycle_anchor[type]`.
pub(crate) fn anchor(params: &Params<'_>) -> StripeResult<Option<&'static str>> {
    const NAME: &str = "billing_cycle_anchor";
    const WORDS: [&str; 2] = ["now", "unchanged"];
    match params.nested(NAME) {
        Ok(Some(given)) => {
            given.only("type")?;
            given.required("type")?;
            given.one_of("type", &WORDS)
        }
        // A preview may name a time.
        _ if matches!(params.integer(NAME), Ok(Some(_))) => Err(params.unmodelled(NAME)),
        _ => params.one_of(NAME, &WORDS),
    }
}

/// How a change within a period is billed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proration {
    pub(crate) behavior: &'static str,
    /// The time from which the change counts.
    pub(crate) at: i64,
}

/// Parses `proration_behavior` and `proration_date`.
pub(crate) fn proration(params: &Params<'_>, period: Period, now: i64) -> StripeResult<Proration> {
    let at = params.integer("proration_date")?.unwrap_or(now);
    if params.has("proration_date") && !(period.start..=period.end).contains(&at) {
        let message = "Cannot specify `proration_date` outside of the subscription's current period.";
        return Err(StripeError::invalid(message).param("proration_date"));
    }
    let behavior = proration_behavior(params)?;
    Ok(Proration { behavior, at })
}

fn proration_behavior(params: &Params<'_>) -> StripeResult<&'static str> {
    let given = params.one_of("proration_behavior", &["always_invoice", "create_prorations", "none"])?;
    Ok(given.unwrap_or("create_prorations"))
}

/// Parses `off_session`: whether the customer is present.
pub(crate) fn presence(params: &Params<'_>) -> StripeResult<CustomerPresence> {
    let away = params.boolean("off_session")?.unwrap_or(false);
    Ok(if away {
        CustomerPresence::OFF_SESSION
    } else {
        CustomerPresence::ON_SESSION
    })
}

/// Parses the items of a new subscription.
pub(crate) fn new_items(context: &mut Context<'_, '_>, params: &Params<'_>, now: i64) -> StripeResult<Vec<NewItem>> {
    let given = params.hashes("items")?;
    if given.is_empty() {
        return Err(StripeError::missing("items"));
    }
    if given.len() > MOST_ITEMS {
        return Err(StripeError::invalid(format!("Array must contain at most {MOST_ITEMS} items.")).param("items"));
    }
    let mut items: Vec<NewItem> = Vec::with_capacity(given.len());
    for given in given {
        given.only("discounts metadata plan price price_data quantity")?;
        let item = new_item(context, &given, now)?;
        check_compatible(
            &items.iter().map(|item| &*item.price).collect::<Vec<_>>(),
            &item.price,
            &given.name("price"),
        )?;
        items.push(item);
    }
    Ok(items)
}

/// Parses a new item.
pub(crate) fn new_item(context: &mut Context<'_, '_>, given: &Params<'_>, now: i64) -> StripeResult<NewItem> {
    let metadata = Metadata::read(given)?;
    let price = prices::chosen(context, given, AllowedPriceType::Recurring)?;
    let quantity = prices::quantity(given, &price, 1)?;
    let target = DiscountTarget {
        customer: None,
        currency: price.currency,
        amount: Some(price.amount(quantity)),
        now,
    };
    let discounts = match discounts::read(context, given, target)? {
        FieldChange::Set(chosen) => chosen,
        FieldChange::Keep | FieldChange::Clear => Vec::new(),
    };
    Ok(NewItem {
        id: context.new_id("si_"),
        price,
        quantity,
        discounts,
        metadata,
    })
}

/// Checks that a price can be combined with the other prices of a subscription.
pub(crate) fn check_compatible(others: &[&Price], price: &Price, param: &str) -> StripeResult<()> {
    let refuse = |message: String| Err(StripeError::invalid(message).param(param));
    if others.iter().any(|other| other.id == price.id) {
        let message = format!(
            "Cannot create a Subscription with multiple Subscription Items with the same Price: {}",
            price.id
        );
        return Err(StripeError::invalid(message).param("plan"));
    }
    let Some(first) = others.first() else {
        return Ok(());
    };
    if first.currency != price.currency {
        return refuse("All prices on a subscription must have the same `currency`.".to_owned());
    }
    if first.recurring != price.recurring {
        let message = "All prices on a subscription must have the same `recurring.interval` and `recurring.interval_count`: mixed \
                       intervals are not modelled here.";
        return refuse(message.to_owned()).map_err(|failure| failure.unmodelled("mixed intervals"));
    }
    Ok(())
}

pub(crate) fn check_currency(params: &Params<'_>, currency: Currency) -> StripeResult<()> {
    match params.text("currency")? {
        Some(code) if Currency::parse(code, "currency")? != currency => {
            let message = format!(
                "The prices of this subscription are in {}, not in {code}.",
                currency.code()
            );
            Err(StripeError::invalid(message).param("currency"))
        }
        _ => Ok(()),
    }
}

/// Parses `trial_end` or `trial_period_days`. With `trial_from_plan` the longest trial of the items' prices applies.
pub(crate) fn trial(params: &Params<'_>, items: &[NewItem], now: i64) -> StripeResult<Option<Period>> {
    let mut days = params.amount("trial_period_days")?;
    if params.boolean("trial_from_plan")? == Some(true) {
        if days.is_some() || params.has("trial_end") {
            let message = "You cannot set `trial_end` or `trial_period_days` when `trial_from_plan=true`.";
            return Err(StripeError::invalid(message));
        }
        days = items
            .iter()
            .filter_map(|item| item.price.trial_days)
            .max()
            .filter(|days| *days > 0);
    }
    let end = match (params.text("trial_end")?, days) {
        (Some(_), Some(_)) => {
            let message = "You may only specify one of these parameters: trial_end, trial_period_days.";
            return Err(StripeError::invalid(message).param("trial_end"));
        }
        (Some("now"), None) | (None, None) => return Ok(None),
        (Some(_), None) => params.integer("trial_end")?.unwrap_or(now),
        (None, Some(days)) => now.saturating_add(days.saturating_mul(DAY)),
    };
    let param = if days.is_some() {
        "trial_period_days"
    } else {
        "trial_end"
    };
    if end <= now {
        let message = format!(
            "The parameter `trial_end` expects a unix timestamp representing a date and time in the future. You specified the value \
             `{end}` which is in the past."
        );
        return Err(StripeError::invalid(message).param(param));
    }
    if end > now + LONGEST_TRIAL * DAY {
        let message = format!("Invalid trial: the maximum number of trial period days is {LONGEST_TRIAL} (2 years).");
        return Err(StripeError::invalid(message).param(param));
    }
    Ok(Some(Period { start: now, end }))
}

/// Parses `billing_mode`.
pub(crate) fn flexible(params: &Params<'_>) -> StripeResult<bool> {
    let Some(given) = params.nested("billing_mode")? else {
        return Ok(true);
    };
    given.only("flexible type")?;
    let kind = given.one_of("type", &["classic", "flexible"])?;
    Ok(kind.ok_or_else(|| StripeError::missing(&given.name("type")))? == "flexible")
}

/// Merges the parameters that create and update share.
pub(crate) fn merge(
    context: &Context<'_, '_>,
    subscription: &mut Subscription,
    params: &Params<'_>,
    now: i64,
) -> StripeResult<()> {
    if let Some(enabled) = params.switch("automatic_tax", "enabled liability")? {
        subscription.automatic_tax = enabled;
    }
    if let Some(method) = params.one_of("collection_method", &["charge_automatically", "send_invoice"])? {
        subscription.sent = method == "send_invoice";
    }
    subscription.days_until_due = params
        .natural("days_until_due")?
        .or(subscription.days_until_due)
        .filter(|_| subscription.sent);
    if params.has("days_until_due") && !subscription.sent {
        let message = "You can only specify 'days_until_due' if invoice collection method is 'send_invoice'.";
        return Err(StripeError::invalid(message));
    }
    if subscription.sent && subscription.days_until_due.is_none() {
        return Err(StripeError::missing("days_until_due"));
    }
    for name in ["default_payment_method", "default_source"] {
        match params.change(name)? {
            FieldChange::Keep => {}
            FieldChange::Clear => subscription.default_method = None,
            FieldChange::Set(id) => {
                subscription.default_method = Some(Arc::clone(
                    &collect::find_customer_method(context, id, &subscription.customer, name)?.id,
                ));
            }
        }
    }
    if let Some(settings) = params.nested("payment_settings")? {
        settings.only("payment_method_options payment_method_types save_default_payment_method")?;
        if let Some(saves) = settings.one_of("save_default_payment_method", &["off", "on_subscription"])? {
            subscription.saves_payment_method = saves == "on_subscription";
        }
    }
    if let Some(settings) = params.nested("trial_settings")? {
        settings.only("end_behavior")?;
        let behavior = settings
            .nested("end_behavior")?
            .ok_or_else(|| StripeError::missing("trial_settings[end_behavior]"))?;
        behavior.only("missing_payment_method")?;
        let word = behavior.one_of("missing_payment_method", &["cancel", "create_invoice", "pause"])?;
        subscription.missing_payment_method =
            word.ok_or_else(|| StripeError::missing(&behavior.name("missing_payment_method")))?;
    }
    params.change("description")?.apply(&mut subscription.description);
    subscription.metadata.merge(params)?;
    ends(subscription, params, now)
}

/// Parses when the subscription is to be canceled.
fn ends(subscription: &mut Subscription, params: &Params<'_>, now: i64) -> StripeResult<()> {
    if let Some(at_end) = params.boolean("cancel_at_period_end")? {
        if at_end && params.has("cancel_at") {
            let message = "You may only specify one of these parameters: cancel_at, cancel_at_period_end.";
            return Err(StripeError::invalid(message).param("cancel_at"));
        }
        subscription.cancel_at_period_end = at_end;
        subscription.cancel_at = at_end.then_some(subscription.period.end);
        subscription.canceled_at = at_end.then_some(now);
        subscription.cancellation.reason = at_end.then_some("cancellation_requested");
    }
    match params.change("cancel_at")? {
        FieldChange::Keep => {}
        FieldChange::Clear => {
            (
                subscription.cancel_at,
                subscription.canceled_at,
                subscription.cancel_at_period_end,
            ) = (None, None, false);
            subscription.cancellation.reason = None;
        }
        FieldChange::Set("min_period_end" | "max_period_end") => {
            (subscription.cancel_at, subscription.canceled_at) = (Some(subscription.period.end), Some(now));
            subscription.cancellation.reason = Some("cancellation_requested");
        }
        FieldChange::Set("max_billed_until") => return Err(params.unmodelled("cancel_at")),
        FieldChange::Set(_) => {
            let at = params.integer("cancel_at")?.unwrap_or(now);
            if at <= now {
                let message = "Invalid timestamp: must be an integer Unix timestamp in the future.";
                return Err(StripeError::invalid(message).param("cancel_at"));
            }
            (
                subscription.cancel_at,
                subscription.canceled_at,
                subscription.cancel_at_period_end,
            ) = (Some(at), Some(now), false);
            subscription.credits_unused_time = at > subscription.period.end || proration_behavior(params)? != "none";
        }
    }
    Ok(())
}

/// Schedules the cancellation at `cancel_at`, or cancels that task.
pub(crate) fn schedule_cancellation(context: &mut Context<'_, '_>, subscription: &Subscription) {
    let task = BillingTask::Cancel(Arc::clone(&subscription.id));
    match subscription.cancel_at.filter(|_| !subscription.cancel_at_period_end) {
        Some(at) => schedule::plan(context, subscription.clock.as_ref(), at, task),
        None => schedule::forget(context, subscription.clock.as_ref(), &task),
    }
}

/// Parses `cancellation_details`.
pub(crate) fn cancellation(subscription: &mut Subscription, params: &Params<'_>) -> StripeResult<()> {
    let Some(given) = params.nested("cancellation_details")? else {
        return Ok(());
    };
    given.only("comment feedback feedback_option")?;
    given.change("comment")?.apply(&mut subscription.cancellation.comment);
    match given.change("feedback")? {
        FieldChange::Keep => {}
        FieldChange::Clear => subscription.cancellation.feedback = None,
        FieldChange::Set(_) => subscription.cancellation.feedback = given.one_of("feedback", &FEEDBACK)?,
    }
    Ok(())
}

/// Parses `add_invoice_items`.
pub(crate) fn extra(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    currency: Currency,
) -> StripeResult<Vec<ExtraInvoiceItem>> {
    let mut extra = Vec::new();
    for given in params.hashes("add_invoice_items")? {
        given.only("discountable metadata price price_data quantity")?;
        let price = prices::chosen(context, &given, AllowedPriceType::OneTime)?;
        if price.currency != currency {
            let message = format!(
                "The price is in {}, but the subscription in {}.",
                price.currency.code(),
                currency.code()
            );
            return Err(StripeError::invalid(message).param(&given.name("price")));
        }
        extra.push(ExtraInvoiceItem {
            quantity: prices::quantity(&given, &price, 1)?,
            discountable: given.boolean("discountable")?.unwrap_or(true),
            metadata: Metadata::read(&given)?,
            price,
        });
    }
    Ok(extra)
}
