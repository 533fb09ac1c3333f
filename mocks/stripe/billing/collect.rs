//! Finalizes and pays invoices. The payment is an ordinary payment intent, confirmed by the same code.

use std::sync::Arc;

use super::schedule::{self, HOUR};
use super::{balance, cycle, draft, methods, totals};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    BillingTask, CaptureMethod, Customer, IntentTerms, Invoice, InvoiceCustomer, InvoicePayment, InvoiceStatus,
    ObjectVersion, PaymentIntent, PaymentMethod, PaymentTypes, Status, Subscription,
};
use crate::mocks::stripe::operations::confirm::{CustomerPresence, confirm};
use crate::store::Tx;

/// The name of the index that finds the invoice of a payment intent.
const INVOICE_OF_INTENT: &str = "stripe.invoice_of_intent";
/// The code for a payment that waits for the customer.
pub(crate) const NEEDS_ACTION: &str = "invoice_payment_intent_requires_action";
/// The days until the next payment attempt, by the number of failed attempts.
const RETRIES: [i64; 3] = [3, 5, 7];
const DAY: i64 = 24 * HOUR;

/// Finalizes a draft: it gets its number, applies the customer's balance, and can no longer be edited. Without an amount due it is paid
/// at once.
pub(crate) fn finalize(context: &mut Context<'_, '_>, before: &Arc<Invoice>, now: i64) -> Arc<Invoice> {
    let mut invoice = Invoice::clone(before);
    draft::add_up(context, &mut invoice);
    if let Some(customer) = context.tx.get::<Customer>(&invoice.customer) {
        set_number_and_balance(context, &mut invoice, &customer);
    }
    invoice.status = InvoiceStatus::Open;
    invoice.finalizes_at = None;
    invoice.times.finalized_at = Some(now);
    invoice.effective_at = invoice.effective_at.or(Some(now));
    if let Some(days) = invoice.days_until_due {
        invoice.due_date = Some(now.saturating_add(days.saturating_mul(DAY)));
    }
    schedule::forget(
        context,
        invoice.clock.as_ref(),
        &BillingTask::Finalize(Arc::clone(&invoice.id)),
    );
    if invoice.sums.due > 0 {
        create_intent(context, &mut invoice, now);
        schedule_next_attempt(context, &mut invoice, Some(now + HOUR));
    }
    let invoice = context.tx.put(invoice);
    context.event("invoice.finalized", Arc::clone(&invoice));
    if invoice.sums.due > 0 {
        return invoice;
    }
    paid(context, &invoice, now)
}

/// Sets the invoice's number, and applies the customer's balance.
fn set_number_and_balance(context: &mut Context<'_, '_>, invoice: &mut Invoice, customer: &Arc<Customer>) {
    let sums = &mut invoice.sums;
    sums.starting_balance = balance::of(context, customer, invoice.currency);
    let (due, balance) = totals::settle(sums.total, sums.starting_balance, invoice.currency.smallest());
    sums.ending_balance = Some(balance);
    sums.due = due;
    let mut after = set_number(invoice, customer);
    balance::set(context, &mut after, invoice.currency, balance);
    put_balance(context, customer, after);
}

/// Gives an invoice its number and its customer's details. Returns the customer's next version, which the caller stores.
pub(super) fn set_number(invoice: &mut Invoice, customer: &Customer) -> Customer {
    if !customer.deleted {
        invoice.payer = InvoiceCustomer::of(customer);
    }
    if invoice.number.is_none() {
        invoice.number = Some(format!("{}-{:04}", customer.prefix(), customer.next_invoice).into());
    }
    Customer {
        next_invoice: customer.next_invoice + 1,
        currency: customer.currency.or(Some(invoice.currency)),
        ..customer.clone()
    }
}

/// Stores a customer, and creates an event if its balance has changed.
fn put_balance(context: &mut Context<'_, '_>, before: &Arc<Customer>, after: Customer) {
    let after = context.tx.put(after);
    if after.balance != before.balance {
        context.changed("customer.updated", Arc::clone(before), after);
    }
}

/// Creates the payment intent with which an invoice is paid.
fn create_intent(context: &mut Context<'_, '_>, invoice: &mut Invoice, now: i64) -> Arc<PaymentIntent> {
    let description = match invoice.reason {
        "subscription_create" => "Subscription creation",
        "subscription_update" => "Subscription update",
        _ => "Payment for Invoice",
    };
    let recurring = invoice.subscription.is_some();
    let intent = PaymentIntent {
        id: context.new_id("pi_"),
        created: context.now(),
        amount: invoice.sums.due,
        amount_received: 0,
        currency: invoice.currency,
        status: Status::RequiresPaymentMethod,
        capture_method: CaptureMethod::Automatic,
        confirmation_manual: false,
        types: PaymentTypes::Card,
        customer: Some(Arc::clone(&invoice.customer)),
        method: None,
        charge: None,
        description: Some(description.into()),
        metadata: Metadata::default(),
        failed: None,
        canceled: None,
        authenticated: false,
        page: None,
        terms: recurring.then(|| {
            Arc::new(IntentTerms {
                setup_future_usage: Some("off_session"),
                ..IntentTerms::default()
            })
        }),
    };
    let intent = context.tx.put(intent);
    context.event("payment_intent.created", Arc::clone(&intent));
    add_payment(context, invoice, &intent, now);
    intent
}

/// Makes a new payment intent the one that pays an invoice.
pub(super) fn add_payment(context: &mut Context<'_, '_>, invoice: &mut Invoice, intent: &PaymentIntent, now: i64) {
    let payment = InvoicePayment {
        id: context.new_id("inpay_"),
        created: now,
        invoice: Arc::clone(&invoice.id),
        intent: Arc::clone(&intent.id),
        amount: invoice.sums.due,
        currency: invoice.currency,
        canceled_at: None,
        paid_at: None,
    };
    invoice.payments.push(Arc::clone(&context.tx.put(payment).id));
    invoice.intent = Some(Arc::clone(&intent.id));
    invoice.charge.clone_from(&intent.charge);
    let claimed = context.tx.claim(INVOICE_OF_INTENT, &intent.id, &invoice.id);
    claimed.expect("an intent pays one invoice");
}

/// Returns the payment method of an invoice: its own default, its subscription's, or its customer's.
pub(crate) fn method_of(context: &Context<'_, '_>, invoice: &Invoice) -> Option<Arc<str>> {
    let subscription = || {
        context
            .tx
            .get::<Subscription>(invoice.subscription.as_deref()?)?
            .default_method
            .clone()
    };
    let customer = || {
        let customer = context.tx.get::<Customer>(&invoice.customer)?;
        customer
            .default_method
            .clone()
            .or_else(|| customer.default_source.clone())
    };
    invoice.default_method.clone().or_else(subscription).or_else(customer)
}

/// Returns the error for a customer without a payment method.
pub(crate) fn no_payment_method() -> Box<StripeError> {
    StripeError::invalid(
        "This customer has no attached payment source or default payment method. Please consider adding a default payment \
         method. For more information, visit \
         https://stripe.com/docs/billing/subscriptions/payment-methods-setting#payment-method-priority.",
    )
    .code("resource_missing")
}

/// Finds a payment method, which must be attached to this customer.
pub(crate) fn find_customer_method(
    context: &Context<'_, '_>,
    id: &str,
    customer: &str,
    param: &str,
) -> StripeResult<Arc<PaymentMethod>> {
    let found = context.tx.get::<PaymentMethod>(id);
    let owned_by_customer = found.filter(|method| method.customer.as_deref() == Some(customer));
    owned_by_customer.ok_or_else(|| {
        let id: String = id.chars().take(200).collect();
        let message = format!(
            "The customer does not have a payment method with the ID {id}. The payment method must be attached to the customer."
        );
        StripeError::invalid(message).code("resource_missing").param(param)
    })
}

/// Pays an open invoice. After a failure it stays open, and its attempt count is one higher.
pub(crate) fn pay(
    context: &mut Context<'_, '_>,
    open: &Arc<Invoice>,
    method: &str,
    presence: CustomerPresence,
    now: i64,
) -> StripeResult<Arc<Invoice>> {
    pay_with_authentication(context, open, method, presence, false, now)
}

/// Pays an open invoice. `authenticated` tells whether the customer has already authenticated.
pub(crate) fn pay_with_authentication(
    context: &mut Context<'_, '_>,
    open: &Arc<Invoice>,
    method: &str,
    presence: CustomerPresence,
    authenticated: bool,
    now: i64,
) -> StripeResult<Arc<Invoice>> {
    context.customer(&open.customer, "customer")?;
    open.currency.check_most(open.sums.due, "amount")?;
    let mut invoice = Invoice::clone(open);
    let existing = invoice
        .intent
        .as_deref()
        .and_then(|id| context.tx.get::<PaymentIntent>(id));
    let usable = existing.filter(|intent| {
        matches!(
            intent.status,
            Status::RequiresPaymentMethod | Status::RequiresConfirmation | Status::RequiresAction
        ) && intent.amount == invoice.sums.due
    });
    let intent = usable.unwrap_or_else(|| {
        cancel_payment(context, &invoice, now);
        create_intent(context, &mut invoice, now)
    });
    context.tx.put(invoice);
    let intent = PaymentIntent {
        method: Some(method.into()),
        status: Status::RequiresConfirmation,
        authenticated,
        ..PaymentIntent::clone(&intent)
    };
    let confirmed = confirm(context, intent, None, presence);
    let invoice = context.tx.get::<Invoice>(&open.id).expect("it was just put");
    match confirmed {
        Ok(intent) if intent.status == Status::RequiresAction => {
            attempt_failed(context, &invoice, true, now);
            let message = "This payment requires additional user action before it can be completed successfully. Payment can be \
                           completed using the PaymentIntent associated with the invoice.";
            let failure = StripeError::new(402, "card_error", message).code(NEEDS_ACTION);
            Err(failure.intent(intent))
        }
        Ok(_) => Ok(invoice),
        Err(failure) => {
            if failure.kind == "card_error" {
                attempt_failed(context, &invoice, false, now);
            }
            Err(failure)
        }
    }
}

/// Records a failed payment attempt, and schedules the next. `needs_action` tells whether the customer must authenticate first.
pub(crate) fn attempt_failed(context: &mut Context<'_, '_>, before: &Arc<Invoice>, needs_action: bool, now: i64) {
    let mut invoice = Invoice::clone(before);
    invoice.attempted = true;
    invoice.attempt_count += 1;
    invoice.charge = (invoice.intent.as_deref()).and_then(|id| context.tx.get::<PaymentIntent>(id)?.charge.clone());
    let days = usize::try_from(invoice.attempt_count)
        .ok()
        .and_then(|count| RETRIES.get(count - 1));
    schedule_next_attempt(context, &mut invoice, days.map(|days| now + days * DAY));
    let invoice = context.tx.put(invoice);
    context.changed("invoice.updated", Arc::clone(before), Arc::clone(&invoice));
    if needs_action {
        context.event("invoice.payment_action_required", Arc::clone(&invoice));
    }
    context.event("invoice.payment_failed", Arc::clone(&invoice));
    cycle::on_payment_failed(context, &invoice);
}

/// Schedules the next payment attempt at `at`. Without a time, or without `auto_advance`, cancels the scheduled one.
pub(crate) fn schedule_next_attempt(context: &mut Context<'_, '_>, invoice: &mut Invoice, at: Option<i64>) {
    invoice.next_attempt = at.filter(|_| invoice.auto_advance && !invoice.sent);
    let task = BillingTask::Collect(Arc::clone(&invoice.id));
    match invoice.next_attempt {
        Some(at) => schedule::plan(context, invoice.clock.as_ref(), at, task),
        None => schedule::forget(context, invoice.clock.as_ref(), &task),
    }
}

/// Turns `auto_advance` off, and cancels what was scheduled for the invoice.
pub(crate) fn stop_auto_advance(context: &mut Context<'_, '_>, invoice: &mut Invoice) {
    invoice.auto_advance = false;
    invoice.finalizes_at = None;
    schedule::forget(
        context,
        invoice.clock.as_ref(),
        &BillingTask::Finalize(Arc::clone(&invoice.id)),
    );
    schedule_next_attempt(context, invoice, None);
}

/// Marks an invoice as paid if its payment intent has succeeded, no matter which operation confirmed the intent.
pub(crate) fn mark_paid_by_intent(context: &mut Context<'_, '_>, intent: &PaymentIntent) {
    if intent.status != Status::Succeeded {
        return;
    }
    let Some(id) = invoice_of_intent(context.tx, &intent.id) else {
        return;
    };
    let is_collectable =
        |invoice: &Arc<Invoice>| matches!(invoice.status, InvoiceStatus::Open | InvoiceStatus::Uncollectible);
    let Some(invoice) = context.tx.get::<Invoice>(&id).filter(is_collectable) else {
        return;
    };
    let now = schedule::now(context, invoice.clock.as_ref());
    let invoice = context.tx.put(Invoice {
        attempt_count: invoice.attempt_count + 1,
        charge: intent.charge.clone(),
        ..Invoice::clone(&invoice)
    });
    paid(context, &invoice, now);
    methods::save_as_default(context, &invoice, intent);
}

/// Returns whether a payment intent belongs to an invoice.
pub(crate) fn belongs_to_invoice(context: &Context<'_, '_>, intent: &str) -> bool {
    invoice_of_intent(context.tx, intent).is_some()
}

/// Returns the id of the invoice that a payment intent pays.
pub(crate) fn invoice_of_intent(tx: &Tx<'_>, intent: &str) -> Option<Arc<str>> {
    tx.holder(INVOICE_OF_INTENT, intent)
}

/// Marks an invoice as paid.
pub(crate) fn paid(context: &mut Context<'_, '_>, before: &Arc<Invoice>, now: i64) -> Arc<Invoice> {
    let mut invoice = Invoice::clone(before);
    invoice.status = InvoiceStatus::Paid;
    invoice.sums.paid = invoice.sums.due;
    invoice.attempted = true;
    invoice.times.paid_at = Some(now);
    stop_auto_advance(context, &mut invoice);
    if let Some(payment) = payment_of(context, &invoice) {
        context.tx.put(InvoicePayment {
            paid_at: Some(now),
            ..InvoicePayment::clone(&payment)
        });
        context.event(
            "invoice_payment.paid",
            ObjectVersion::from(context.tx.get::<InvoicePayment>(&payment.id).expect("it was just put")),
        );
    }
    let invoice = context.tx.put(invoice);
    context.changed("invoice.updated", Arc::clone(before), Arc::clone(&invoice));
    context.event("invoice.paid", Arc::clone(&invoice));
    context.event("invoice.payment_succeeded", Arc::clone(&invoice));
    cycle::paid(context, &invoice);
    invoice
}

/// Marks an invoice as paid outside of Stripe.
pub(crate) fn mark_paid_out_of_band(context: &mut Context<'_, '_>, open: &Arc<Invoice>, now: i64) -> Arc<Invoice> {
    cancel_payment(context, open, now);
    let mut invoice = Invoice::clone(open);
    invoice.sums.off_stripe = invoice.sums.due;
    let invoice = context.tx.put(invoice);
    paid(context, &invoice, now)
}

/// Voids an open invoice. What it took from the customer's balance, or added to it, is reversed.
pub(crate) fn void(context: &mut Context<'_, '_>, before: &Arc<Invoice>, now: i64) -> Arc<Invoice> {
    cancel_payment(context, before, now);
    let sums = &before.sums;
    let applied_balance = sums.ending_balance.unwrap_or(sums.starting_balance) - sums.starting_balance;
    if applied_balance != 0
        && let Some(customer) = context.tx.get::<Customer>(&before.customer)
    {
        let mut after = Customer::clone(&customer);
        let balance = balance::of(context, &customer, before.currency) - applied_balance;
        balance::set(context, &mut after, before.currency, balance);
        put_balance(context, &customer, after);
    }
    let mut invoice = Invoice::clone(before);
    invoice.status = InvoiceStatus::Void;
    invoice.times.voided_at = Some(now);
    stop_auto_advance(context, &mut invoice);
    let invoice = context.tx.put(invoice);
    context.changed("invoice.updated", Arc::clone(before), Arc::clone(&invoice));
    context.event("invoice.voided", Arc::clone(&invoice));
    invoice
}

/// Marks an open invoice as uncollectible.
pub(crate) fn mark_uncollectible(context: &mut Context<'_, '_>, before: &Arc<Invoice>, now: i64) -> Arc<Invoice> {
    let mut invoice = Invoice::clone(before);
    invoice.status = InvoiceStatus::Uncollectible;
    invoice.times.marked_uncollectible_at = Some(now);
    stop_auto_advance(context, &mut invoice);
    let invoice = context.tx.put(invoice);
    context.changed("invoice.updated", Arc::clone(before), Arc::clone(&invoice));
    context.event("invoice.marked_uncollectible", Arc::clone(&invoice));
    invoice
}

/// Cancels the open payment of an invoice.
fn cancel_payment(context: &mut Context<'_, '_>, invoice: &Invoice, now: i64) {
    let Some(payment) = payment_of(context, invoice) else {
        return;
    };
    if let Some(intent) = context
        .tx
        .get::<PaymentIntent>(&payment.intent)
        .filter(|intent| intent.status != Status::Canceled)
    {
        let intent = context.tx.put(PaymentIntent {
            status: Status::Canceled,
            page: None,
            canceled: Some(Box::new((context.now(), Some("void_invoice")))),
            ..PaymentIntent::clone(&intent)
        });
        context.event("payment_intent.canceled", intent);
    }
    context.tx.put(InvoicePayment {
        canceled_at: Some(now),
        ..InvoicePayment::clone(&payment)
    });
}

/// Returns the open payment of an invoice.
fn payment_of(context: &Context<'_, '_>, invoice: &Invoice) -> Option<Arc<InvoicePayment>> {
    let latest = context.tx.get::<InvoicePayment>(invoice.payments.last()?)?;
    (latest.paid_at.is_none() && latest.canceled_at.is_none()).then_some(latest)
}
