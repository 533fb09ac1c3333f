//! Parses the parameters that create and update of an invoice share.

use std::sync::Arc;

use crate::mocks::stripe::billing::collect;
use crate::mocks::stripe::billing::discounts::{self, ChosenDiscounts, DiscountTarget};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{DiscountOwner, Invoice};
use crate::mocks::stripe::params::{FieldChange, Params};

use super::invoices::METHODS;

const DAY: i64 = 86_400;

/// Merges the parameters that create and update share. Returns the discounts, which are not redeemed yet.
pub(super) fn merge(
    context: &Context<'_, '_>,
    invoice: &mut Invoice,
    params: &Params<'_>,
    now: i64,
) -> StripeResult<FieldChange<Vec<ChosenDiscounts>>> {
    if let Some(enabled) = params.switch("automatic_tax", "enabled liability")? {
        invoice.automatic_tax = enabled;
    }
    if let Some(advances) = params.boolean("auto_advance")? {
        invoice.auto_advance = advances;
    }
    if let Some(at) = params.integer("automatically_finalizes_at")? {
        if at <= now {
            let message = "Invalid timestamp: it has to be in the future.";
            return Err(StripeError::invalid(message).param("automatically_finalizes_at"));
        }
        invoice.finalizes_at = Some(at);
    }
    if let Some(method) = params.one_of("collection_method", &METHODS)? {
        invoice.sent = method == "send_invoice";
    }
    for name in ["default_payment_method", "default_source"] {
        match params.change(name)? {
            FieldChange::Keep => {}
            FieldChange::Clear => invoice.default_method = None,
            FieldChange::Set(id) => {
                invoice.default_method = Some(Arc::clone(
                    &collect::find_customer_method(context, id, &invoice.customer, name)?.id,
                ));
            }
        }
    }
    params.change("description")?.apply(&mut invoice.description);
    params.change("footer")?.apply(&mut invoice.footer);
    params
        .change("statement_descriptor")?
        .apply(&mut invoice.statement_descriptor);
    params.change("number")?.apply(&mut invoice.number);
    if params.has("effective_at") {
        invoice.effective_at = match params.change("effective_at")? {
            FieldChange::Clear => None,
            _ => params.integer("effective_at")?,
        };
    }
    due(invoice, params, now)?;
    invoice.metadata.merge(params)?;
    let target = DiscountTarget {
        customer: Some(&invoice.customer),
        currency: invoice.currency,
        amount: None,
        now,
    };
    discounts::read(context, params, target)
}

/// Parses the due date of an invoice with `send_invoice`.
fn due(invoice: &mut Invoice, params: &Params<'_>, now: i64) -> StripeResult<()> {
    let (days, date) = (params.natural("days_until_due")?, params.integer("due_date")?);
    for name in ["days_until_due", "due_date"] {
        if params.has(name) && !invoice.sent {
            let message = format!("`{name}` can only be set if `collection_method` is `send_invoice`.");
            return Err(StripeError::invalid(message).param(name));
        }
    }
    match (days, date) {
        (Some(_), Some(_)) => {
            let message = "You may only specify one of these parameters: days_until_due, due_date.";
            return Err(StripeError::invalid(message).param("due_date"));
        }
        (Some(days), None) => {
            invoice.days_until_due = Some(days);
            invoice.due_date = Some(now.saturating_add(days.saturating_mul(DAY)));
        }
        (None, Some(date)) if date < now => {
            return Err(StripeError::invalid("Invalid timestamp: it has to be in the future.").param("due_date"));
        }
        (None, Some(date)) => {
            invoice.days_until_due = None;
            invoice.due_date = Some(date);
        }
        (None, None) => {}
    }
    Ok(())
}

/// Redeems the parsed discounts.
pub(super) fn redeem(
    context: &mut Context<'_, '_>,
    invoice: &mut Invoice,
    chosen: FieldChange<Vec<ChosenDiscounts>>,
    now: i64,
) {
    let owner = DiscountOwner::Invoice(Arc::clone(&invoice.id));
    discounts::change(context, &mut invoice.discounts, chosen, &owner, &invoice.customer, now);
}
