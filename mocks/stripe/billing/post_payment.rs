//! The invoice that Checkout creates after a one-time payment. It records that payment, and charges nothing.

use std::sync::Arc;

use super::{collect, draft};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::objects::{
    Customer, Invoice, InvoiceData, InvoiceItem, InvoiceStatus, PaymentIntent, Session, SessionLine,
};

/// Creates the paid invoice of a session, and returns its id. The customer's balance stays as it is.
pub(crate) fn invoice(
    context: &mut Context<'_, '_>,
    session: &Session,
    customer: &Customer,
    data: &InvoiceData,
) -> Arc<str> {
    let now = super::schedule::now(context, customer.clock.as_ref());
    let currency = session.currency.unwrap_or(Currency::USD);
    let mut invoice = Invoice {
        description: data.description.clone(),
        footer: data.footer.clone(),
        metadata: data.metadata.clone(),
        discounts: Vec::from_iter(session.redeemed.clone()),
        automatic_tax: session.options.automatic_tax,
        ..draft::blank(context, customer, currency, now)
    };
    for id in &session.lines {
        let line = context
            .tx
            .get::<SessionLine>(id)
            .expect("lines stay with their session");
        let item = InvoiceItem {
            was_pending: false,
            amount: line.subtotal,
            quantity: line.quantity,
            unit: line.price.unit,
            price: Some((Arc::clone(&line.price.id), Arc::clone(&line.price.product))),
            description: Some(line.description.clone()),
            ..InvoiceItem::pending(
                context.new_id("ii_"),
                &customer.id,
                currency,
                customer.clock.clone(),
                now,
            )
        };
        draft::add_item(context, &mut invoice, &item);
    }
    draft::add_up(context, &mut invoice);
    (invoice.sums.starting_balance, invoice.sums.due) = (0, session.total);
    context.event("invoice.created", Arc::new(invoice.clone()));

    let customer = collect::set_number(&mut invoice, customer);
    context.tx.put(customer);
    invoice.status = InvoiceStatus::Open;
    invoice.sums.ending_balance = Some(0);
    (invoice.times.finalized_at, invoice.effective_at) = (Some(now), Some(now));
    if let Some(intent) = session
        .intent
        .as_deref()
        .and_then(|id| context.tx.get::<PaymentIntent>(id))
    {
        collect::add_payment(context, &mut invoice, &intent, now);
    }
    let invoice = context.tx.put(invoice);
    context.event("invoice.finalized", Arc::clone(&invoice));
    Arc::clone(&collect::paid(context, &invoice, now).id)
}
