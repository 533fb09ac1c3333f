//! Invoices.

use std::sync::Arc;

use crate::mocks::stripe::billing::{collect, draft, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, members, page};
use crate::mocks::stripe::objects::{
    BillingTask, Deleted, Invoice, InvoiceItem, InvoiceLine, InvoiceStatus, ObjectVersion, ResourceKind, Subscription,
};
use crate::mocks::stripe::pages;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::confirm::CustomerPresence;
use super::invoice_terms::{merge, redeem};
use super::invoiceitems::put_draft;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/invoices", "invoices.create", ResourceKind::Invoice, &["invoice"], &[], create),
    row(Get, "/v1/invoices", "invoices.list", ResourceKind::Invoice, &[], &[], list).listing(),
    row(Get, "/v1/invoices/search", "invoices.search", ResourceKind::Invoice, &[], SEARCH, search::<Invoice>).listing(),
    row(Get, "/v1/invoices/{id}", "invoices.retrieve", ResourceKind::Invoice, &[], &[], retrieve),
    row(Post, "/v1/invoices/{id}", "invoices.update", ResourceKind::Invoice, &["invoice_update"], &[], update),
    row(Delete, "/v1/invoices/{id}", "invoices.delete", ResourceKind::Invoice, &["invoice_delete"], &[], delete),
    row(Post, "/v1/invoices/{id}/finalize", "invoices.finalize", ResourceKind::Invoice, &["invoice_finalize"], &[], finalize),
    row(Post, "/v1/invoices/{id}/pay", "invoices.pay", ResourceKind::Invoice, &["invoice_pay", "charge"], &[], pay),
    row(Post, "/v1/invoices/{id}/void", "invoices.void", ResourceKind::Invoice, &["invoice_void"], &[], void),
    row(Post, "/v1/invoices/{id}/mark_uncollectible", "invoices.mark_uncollectible", ResourceKind::Invoice,
        &["invoice_mark_uncollectible"], &[], mark_uncollectible),
    row(Post, "/v1/invoices/{id}/send", "invoices.send", ResourceKind::Invoice, &["invoice_send"], &[], send),
    row(Get, "/v1/test_helpers/invoices/{id}", "invoices.page", ResourceKind::Invoice, &[], &["account$"], pages::show_invoice).keyless(),
    row(Get, "/v1/invoices/{id}/lines", "invoices.lines", ResourceKind::InvoiceLine, &[], &[], lines).listing(),
];

pub(super) const METHODS: [&str; 2] = ["charge_automatically", "send_invoice"];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let customer = context.customer(params.required("customer")?, "customer")?;
    let now = schedule::now(context, customer.clock.as_ref());
    let subscription = match params.text("subscription")? {
        Some(id) => {
            let found = context
                .tx
                .get::<Subscription>(id)
                .filter(|found| found.customer == customer.id);
            Some(found.ok_or_else(|| missing(ResourceKind::Subscription, id, "subscription"))?)
        }
        None => None,
    };
    let belongs = |item: &InvoiceItem| match &subscription {
        Some(subscription) => item.subscription.as_ref() == Some(&subscription.id),
        None => item.subscription.is_none(),
    };
    let behavior = params.one_of("pending_invoice_items_behavior", &["exclude", "include"])?;
    let mut pending_items = match behavior {
        Some("include") => draft::pending(context, &customer.id, belongs),
        None if subscription.is_some() => draft::pending(context, &customer.id, belongs),
        _ => Vec::new(),
    };
    let currency = match params.text("currency")? {
        Some(code) => Some(Currency::parse(code, "currency")?),
        None => subscription
            .as_ref()
            .map(|s| s.currency)
            .or_else(|| pending_items.first().map(|item| item.currency)),
    };
    let currency = currency.or(customer.currency).unwrap_or(Currency::USD);
    pending_items.retain(|item| item.currency == currency);
    let mut invoice = draft::blank(context, &customer, currency, now);
    if let Some(subscription) = &subscription {
        if pending_items.is_empty() {
            let message = "Nothing to invoice for subscription";
            return Err(StripeError::invalid(message).code("invoice_no_subscription_line_items"));
        }
        invoice.subscription = Some(Arc::clone(&subscription.id));
        invoice.subscription_metadata = subscription.metadata.clone();
    }
    let chosen = merge(context, &mut invoice, &params, now)?;
    if invoice.sent && invoice.due_date.is_none() {
        let message = "If invoices are set to `send_invoice`, you must provide either `due_date` or `days_until_due`.";
        return Err(StripeError::invalid(message).param("days_until_due"));
    }
    redeem(context, &mut invoice, chosen, now);
    for item in &pending_items {
        draft::add_item(context, &mut invoice, item);
    }
    draft::add_up(context, &mut invoice);
    plan(context, &mut invoice, now);
    let invoice = context.tx.put(invoice);
    context.tx.effect("invoice", &invoice.id);
    context.event("invoice.created", Arc::clone(&invoice));
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Invoice(find_by_path(context)?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    /// Parameters that can update a finalized invoice.
    const LATER: [&str; 4] = ["auto_advance", "default_payment_method", "metadata", "expand"];
    let params = context.params.clone();
    let before = find_by_path(context)?;
    let now = schedule::now(context, before.clock.as_ref());
    if before.status != InvoiceStatus::Draft
        && let Some(name) = params.names().find(|name| !LATER.contains(name))
    {
        let message = "Finalized invoices can't be updated in this way";
        return Err(StripeError::invalid(message).code("invoice_not_editable").param(name));
    }
    let mut invoice = Invoice::clone(&before);
    let chosen = merge(context, &mut invoice, &params, now)?;
    redeem(context, &mut invoice, chosen, now);
    if before.status == InvoiceStatus::Draft || params.has("auto_advance") {
        plan(context, &mut invoice, now);
    }
    let invoice = if before.status == InvoiceStatus::Draft {
        put_draft(context, &before, invoice)
    } else {
        let invoice = context.tx.put(invoice);
        context.changed("invoice.updated", before, Arc::clone(&invoice));
        invoice
    };
    context.tx.effect("invoice_update", &invoice.id);
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

/// Deletes a draft. Its items become pending again if they were pending before.
pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let invoice = find_by_path(context)?;
    if invoice.status != InvoiceStatus::Draft || invoice.subscription.is_some() {
        let message = "You can only delete draft invoices that are not of a subscription.";
        return Err(StripeError::invalid(message).code("invoice_not_editable"));
    }
    let items: Vec<_> = context
        .tx
        .list::<InvoiceItem>()
        .filter(|item| item.invoice.as_ref() == Some(&invoice.id))
        .collect();
    for item in items {
        if item.was_pending {
            let again = InvoiceItem {
                invoice: None,
                ..InvoiceItem::clone(&item)
            };
            draft::put_pending(context, again);
        } else {
            context.tx.cancels(&item.id);
            context.tx.remove::<InvoiceItem>(&item.id);
        }
    }
    for line in &invoice.lines {
        context.tx.remove::<InvoiceLine>(line);
    }
    schedule::forget(
        context,
        invoice.clock.as_ref(),
        &BillingTask::Finalize(Arc::clone(&invoice.id)),
    );
    context.tx.remove::<Invoice>(&invoice.id);
    context.tx.effect("invoice_delete", &invoice.id);
    let id = Arc::clone(&invoice.id);
    context.event("invoice.deleted", invoice);
    Ok(OperationResult::One(Deleted::of(id, "invoice")))
}

pub(crate) fn finalize(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let auto_advance = context.params.boolean("auto_advance")?;
    let before = find_by_path(context)?;
    if before.status != InvoiceStatus::Draft {
        let message = "This invoice is already finalized, you can't re-finalize a non-draft invoice.";
        return Err(StripeError::invalid(message).code("invoice_not_editable"));
    }
    let now = schedule::now(context, before.clock.as_ref());
    let draft = Arc::new(Invoice {
        auto_advance: auto_advance.unwrap_or(before.auto_advance),
        ..Invoice::clone(&before)
    });
    let invoice = collect::finalize(context, &draft, now);
    context.tx.effect("invoice_finalize", &invoice.id);
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

/// Pays an invoice. A draft is finalized first. After a failed payment the invoice stays open.
pub(crate) fn pay(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let out_of_band = params.boolean("paid_out_of_band")?.unwrap_or(false);
    params.boolean("forgive")?;
    let off_session = params.boolean("off_session")?.unwrap_or(true);
    let before = find_by_path(context)?;
    let now = schedule::now(context, before.clock.as_ref());
    match before.status {
        InvoiceStatus::Paid => return Err(StripeError::invalid("Invoice is already paid")),
        InvoiceStatus::Void => {
            return Err(StripeError::invalid(
                "This invoice is void, so it can no longer be paid.",
            ));
        }
        _ => {}
    }
    let given = match (params.text("payment_method")?, params.text("source")?) {
        (Some(id), _) => Some((id, "payment_method")),
        (None, Some(id)) => Some((id, "source")),
        (None, None) => None,
    };
    let method = match given {
        Some((id, param)) => Some(Arc::clone(
            &collect::find_customer_method(context, id, &before.customer, param)?.id,
        )),
        None => collect::method_of(context, &before),
    };
    if method.is_none() && !out_of_band && before.sums.due > 0 {
        return Err(collect::no_payment_method());
    }
    let open = match before.status {
        InvoiceStatus::Draft => collect::finalize(context, &before, now),
        _ => Arc::clone(&before),
    };
    let invoice = if open.status == InvoiceStatus::Paid {
        open
    } else if out_of_band {
        collect::mark_paid_out_of_band(context, &open, now)
    } else {
        let presence = if off_session {
            CustomerPresence::OFF_SESSION
        } else {
            CustomerPresence::ON_SESSION
        };
        let method = method.ok_or_else(collect::no_payment_method)?;
        collect::pay(context, &open, &method, presence, now)?
    };
    context.tx.effect("invoice_pay", &invoice.id);
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

pub(crate) fn void(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let open = [InvoiceStatus::Open, InvoiceStatus::Uncollectible];
    let (before, now) = in_one_of(context, &open, "voided")?;
    let invoice = collect::void(context, &before, now);
    let items = context.tx.list::<InvoiceItem>();
    let items: Vec<_> = items
        .filter(|item| item.invoice.as_ref() == Some(&invoice.id))
        .collect();
    for item in items {
        context.tx.cancels(&item.id);
    }
    context.tx.effect("invoice_void", &invoice.id);
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

pub(crate) fn mark_uncollectible(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (before, now) = in_one_of(context, &[InvoiceStatus::Open], "marked as uncollectible")?;
    let invoice = collect::mark_uncollectible(context, &before, now);
    context.tx.effect("invoice_mark_uncollectible", &invoice.id);
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

/// Sends an invoice, without a real email. A draft is finalized first.
pub(crate) fn send(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (before, now) = in_one_of(context, &[InvoiceStatus::Draft, InvoiceStatus::Open], "sent")?;
    if !before.sent {
        let message = "You can only manually send an invoice if its `collection_method` is `send_invoice`.";
        return Err(StripeError::invalid(message));
    }
    let invoice = match before.status {
        InvoiceStatus::Draft => collect::finalize(context, &before, now),
        _ => before,
    };
    context.tx.effect("invoice_send", &invoice.id);
    context.event("invoice.sent", Arc::clone(&invoice));
    Ok(OperationResult::One(ObjectVersion::Invoice(invoice)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    const STATUSES: [&str; 5] = ["draft", "open", "paid", "uncollectible", "void"];
    let params = &context.params;
    let created = CreatedRange::read(params)?;
    let due = CreatedRange::read_as(params, "due_date")?;
    let customer = params.text("customer")?;
    let subscription = params.text("subscription")?;
    let status = params.one_of("status", &STATUSES)?;
    let sent = params
        .one_of("collection_method", &METHODS)?
        .map(|method| method == "send_invoice");
    let by_due = params.has("due_date");
    let keep = |i: &Invoice| {
        created.holds(i.created)
            && (!by_due || i.due_date.is_some_and(|date| due.holds(date)))
            && customer.is_none_or(|id| *i.customer == *id)
            && subscription.is_none_or(|id| i.subscription.as_deref() == Some(id))
            && status.is_none_or(|status| i.status.as_str() == status)
            && sent.is_none_or(|sent| i.sent == sent)
    };
    page(context, ResourceKind::Invoice, keep, ObjectVersion::Invoice)
}

pub(crate) fn lines(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let invoice = find_by_path(context)?;
    members(context, ResourceKind::InvoiceLine, &invoice.lines)
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Invoice>> {
    context.find_by_path(ResourceKind::Invoice, "invoice")
}

/// Finds the invoice in the path, and checks that it has one of these statuses.
fn in_one_of(context: &Context<'_, '_>, statuses: &[InvoiceStatus], what: &str) -> StripeResult<(Arc<Invoice>, i64)> {
    let invoice = find_by_path(context)?;
    if !statuses.contains(&invoice.status) {
        let status = invoice.status.as_str();
        let which: Vec<_> = statuses.iter().map(|status| status.as_str()).collect();
        let message = format!(
            "This invoice cannot be {what} because it is {status}; it has to be {}.",
            which.join(" or ")
        );
        return Err(StripeError::invalid(message));
    }
    let now = schedule::now(context, invoice.clock.as_ref());
    Ok((invoice, now))
}

/// Schedules the next step of an invoice with `auto_advance`, by default in an hour.
fn plan(context: &mut Context<'_, '_>, invoice: &mut Invoice, now: i64) {
    let in_an_hour = now + schedule::HOUR;
    match invoice.status {
        InvoiceStatus::Draft if invoice.auto_advance => {
            let at = invoice.finalizes_at.unwrap_or(in_an_hour);
            invoice.finalizes_at = Some(at);
            let task = BillingTask::Finalize(Arc::clone(&invoice.id));
            schedule::plan(context, invoice.clock.as_ref(), at, task);
        }
        InvoiceStatus::Open if invoice.auto_advance => {
            collect::schedule_next_attempt(context, invoice, invoice.next_attempt.or(Some(in_an_hour)));
        }
        _ => collect::stop_auto_advance(context, invoice),
    }
}
