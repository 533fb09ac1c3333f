//! Parses the parameters of a new checkout session.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, ChosenDiscounts, DiscountTarget};
use crate::mocks::stripe::billing::{draft, totals};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Price, Session, SessionLine, SessionMode, SessionTerms, Shipping};
use crate::mocks::stripe::params::{FieldChange, Params};

use super::prices::{self, AllowedPriceType};

const MOST_LINES: usize = 100;
const HOUR: i64 = 3600;
pub(super) const DAY: i64 = 24 * HOUR;

pub(super) fn expiry(params: &Params<'_>, now: i64) -> StripeResult<i64> {
    let at = params.integer("expires_at")?.unwrap_or(now + DAY);
    if (now + HOUR / 2..=now + DAY).contains(&at) {
        return Ok(at);
    }
    let message = "The `expires_at` timestamp must be between 30 minutes and 24 hours from Checkout Session creation.";
    Err(StripeError::invalid(message).param("expires_at"))
}

/// Parses `ui_mode`, and translates the words of clover to those of later versions.
pub(super) fn ui_mode(params: &Params<'_>) -> StripeResult<&'static str> {
    const MODES: [&str; 4] = ["elements", "embedded_page", "form", "hosted_page"];
    Ok(match params.text("ui_mode")? {
        Some("custom") => "elements",
        Some("embedded") => "embedded_page",
        Some("hosted") => "hosted_page",
        _ => params.one_of("ui_mode", &MODES)?.unwrap_or("hosted_page"),
    })
}

/// Parses the URLs to which the customer returns.
pub(super) fn urls(session: &mut Session, params: &Params<'_>) -> StripeResult<()> {
    for (name, field) in [
        ("success_url", &mut session.success_url),
        ("cancel_url", &mut session.cancel_url),
        ("return_url", &mut session.return_url),
    ] {
        *field = params.url(name)?.map(Into::into);
    }
    let (needed, forbidden): (&str, &[&str]) = match session.ui_mode {
        "hosted_page" => ("success_url", &["return_url"]),
        _ => ("return_url", &["cancel_url", "success_url"]),
    };
    if !params.has(needed) {
        return Err(StripeError::missing(needed));
    }
    match forbidden.iter().find(|name| params.has(name)) {
        None => Ok(()),
        Some(name) => {
            let message = format!("`{name}` cannot be set when `ui_mode` is `{}`.", session.ui_mode);
            Err(StripeError::invalid(message).param(name))
        }
    }
}

/// Parses the line items and their discount.
pub(super) fn lines(
    context: &mut Context<'_, '_>,
    session: &mut Session,
    params: &Params<'_>,
    now: i64,
) -> StripeResult<()> {
    let given = params.hashes("line_items")?;
    if session.mode == SessionMode::Setup {
        if !given.is_empty() {
            return Err(StripeError::invalid("`line_items` cannot be set in `setup` mode.").param("line_items"));
        }
        return Ok(());
    }
    if given.is_empty() {
        return Err(StripeError::missing("line_items"));
    }
    if given.len() > MOST_LINES {
        return Err(
            StripeError::invalid(format!("Array must contain at most {MOST_LINES} items.")).param("line_items"),
        );
    }
    let mut priced_lines: Vec<(Arc<Price>, i64, Metadata)> = Vec::with_capacity(given.len());
    for given in given {
        given.only("adjustable_quantity metadata price price_data quantity")?;
        given
            .amount("quantity")?
            .ok_or_else(|| StripeError::missing(&given.name("quantity")))?;
        let price = prices::chosen(context, &given, AllowedPriceType::Both)?;
        let quantity = prices::quantity(&given, &price, 1)?;
        check_price(
            session.mode,
            &price,
            session.currency,
            priced_lines.first().map(|(price, ..)| &**price),
            &given,
        )?;
        priced_lines.push((price, quantity, Metadata::read(&given)?));
    }
    let Some((first, ..)) = priced_lines.first() else {
        return Err(StripeError::missing("line_items"));
    };
    let currency = first.currency;
    if session.mode == SessionMode::Subscription && priced_lines.iter().all(|(price, ..)| price.recurring.is_none()) {
        let message = "You must provide at least one recurring price in `subscription` mode when using prices.";
        return Err(StripeError::invalid(message).param("line_items"));
    }
    session.currency = Some(currency);
    let trial = session.terms.trial(now).is_some();
    // A recurring price costs nothing at first if the subscription begins with a trial.
    let cost = |price: &Price, quantity: i64| match price.recurring {
        Some(_) if trial => 0,
        _ => price.amount(quantity),
    };
    session.subtotal = priced_lines
        .iter()
        .map(|(price, quantity, _)| cost(price, *quantity))
        .sum();
    discount(context, session, params, currency, now)?;
    let totals_lines: Vec<_> = priced_lines
        .iter()
        .map(|(price, quantity, _)| totals::TotalsLine {
            amount: cost(price, *quantity),
            discountable: true,
            own: Vec::new(),
        })
        .collect();
    let coupons: Vec<_> = session.discount.iter().map(|(coupon, _)| &**coupon).collect();
    let discounts_by_line = totals::reduce(&totals_lines, &coupons);
    session.total = session.subtotal - discounts_by_line.iter().map(totals::LineDiscounts::sum).sum::<i64>();
    if session.mode == SessionMode::Payment && session.total != 0 {
        currency.check(session.total, "line_items")?;
    }
    for ((price, quantity, metadata), line_discounts) in priced_lines.into_iter().zip(discounts_by_line) {
        let line = SessionLine {
            id: context.new_id("li_"),
            quantity,
            subtotal: cost(&price, quantity),
            off: line_discounts.sum(),
            description: (*draft::product_name(context, &price)).into(),
            metadata,
            price,
        };
        session.lines.push(Arc::clone(&context.tx.put(line).id));
    }
    Ok(())
}

fn check_price(
    mode: SessionMode,
    price: &Price,
    wanted: Option<Currency>,
    first: Option<&Price>,
    given: &Params<'_>,
) -> StripeResult<()> {
    if mode == SessionMode::Payment && price.recurring.is_some() {
        let message = "You specified `payment` mode but passed a recurring price. Either switch to `subscription` mode or use only \
                       one-time prices.";
        return Err(StripeError::invalid(message).param("line_items"));
    }
    let currency = first.map(|first| first.currency).or(wanted);
    if currency.is_some_and(|currency| currency != price.currency) {
        let message = "All prices of a Checkout Session have to be in the same currency.";
        return Err(StripeError::invalid(message).param(&given.name("price")));
    }
    Ok(())
}

fn discount(
    context: &Context<'_, '_>,
    session: &mut Session,
    params: &Params<'_>,
    currency: Currency,
    now: i64,
) -> StripeResult<()> {
    let target = DiscountTarget {
        customer: session.customer.as_ref(),
        currency,
        amount: Some(session.subtotal),
        now,
    };
    let FieldChange::Set(chosen) = discounts::read(context, params, target)? else {
        return Ok(());
    };
    if session.allow_promotion_codes.is_some() {
        let message = "You may only specify one of these parameters: allow_promotion_codes, discounts.";
        return Err(StripeError::invalid(message).param("discounts"));
    }
    match <[ChosenDiscounts; 1]>::try_from(chosen) {
        Ok([ChosenDiscounts::Coupon(coupon, promotion)]) => session.discount = Some((coupon, promotion)),
        Ok([ChosenDiscounts::Kept(_)]) => {
            return Err(
                StripeError::invalid("Received unknown parameter: discounts[0][discount]")
                    .code("parameter_unknown")
                    .param("discounts[0][discount]"),
            );
        }
        Err(none) if none.is_empty() => {}
        Err(_) => {
            return Err(StripeError::invalid("You can only apply one coupon or promotion code.").param("discounts"));
        }
    }
    Ok(())
}

/// Parses the fields for the object that the session creates.
pub(super) fn terms(params: &Params<'_>, mode: SessionMode) -> StripeResult<SessionTerms> {
    let mut terms = SessionTerms::default();
    terms.allowed_types.merge(params)?;
    let allowed_name = match mode {
        SessionMode::Payment => "payment_intent_data",
        SessionMode::Setup => "setup_intent_data",
        SessionMode::Subscription => "subscription_data",
    };
    for name in ["payment_intent_data", "setup_intent_data", "subscription_data"] {
        if params.has(name) && name != allowed_name {
            return Err(StripeError::invalid(format!("You can not pass `{name}` in this mode.")).param(name));
        }
    }
    let Some(given) = params.nested(allowed_name)? else {
        return Ok(terms);
    };
    match mode {
        SessionMode::Payment => for_payment(&mut terms, &given)?,
        SessionMode::Setup => {
            given.only("description metadata")?;
        }
        SessionMode::Subscription => for_subscription(&mut terms, &given)?,
    }
    given.change("description")?.apply(&mut terms.description);
    terms.metadata = Metadata::read(&given)?;
    Ok(terms)
}

fn for_payment(terms: &mut SessionTerms, given: &Params<'_>) -> StripeResult<()> {
    given.only(
        "capture_method description metadata receipt_email setup_future_usage shipping statement_descriptor \
         statement_descriptor_suffix transfer_group",
    )?;
    terms.manual = given.one_of("capture_method", &["automatic", "automatic_async", "manual"])? == Some("manual");
    terms.setup_future_usage = given.one_of("setup_future_usage", &["off_session", "on_session"])?;
    given.change("receipt_email")?.apply(&mut terms.receipt_email);
    given
        .change("statement_descriptor")?
        .apply(&mut terms.statement_descriptor);
    given
        .change("statement_descriptor_suffix")?
        .apply(&mut terms.statement_descriptor_suffix);
    given.change("transfer_group")?.apply(&mut terms.transfer_group);
    Shipping::change(&mut terms.shipping, given)
}

fn for_subscription(terms: &mut SessionTerms, given: &Params<'_>) -> StripeResult<()> {
    given.only(
        "billing_mode description invoice_settings metadata proration_behavior trial_end trial_period_days \
         trial_settings",
    )?;
    terms.is_classic = !super::subscription_terms::flexible(given)?;
    terms.trial_days = given.amount("trial_period_days")?;
    terms.trial_end = given.integer("trial_end")?;
    if terms.trial_days.is_some() && terms.trial_end.is_some() {
        let message = "You may only specify one of these parameters: trial_end, trial_period_days.";
        return Err(StripeError::invalid(message).param(&given.name("trial_end")));
    }
    if terms.trial_days.is_some_and(|days| days > 730) {
        let message = "Invalid trial: the maximum number of trial period days is 730 (2 years).";
        return Err(StripeError::invalid(message).param(&given.name("trial_period_days")));
    }
    if let Some(settings) = given.nested("trial_settings")? {
        settings.only("end_behavior")?;
        if let Some(behavior) = settings.nested("end_behavior")? {
            behavior.only("missing_payment_method")?;
            terms.missing_payment_method =
                behavior.one_of("missing_payment_method", &["cancel", "create_invoice", "pause"])?;
        }
    }
    Ok(())
}
