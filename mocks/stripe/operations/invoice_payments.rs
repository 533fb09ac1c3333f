//! Payments of invoices.

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::StripeResult;
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::objects::{InvoicePayment, ObjectVersion, ResourceKind};
use crate::mocks::stripe::routes::{StripeRoute, Verb::Get, row};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/invoice_payments", "invoice_payments.list", ResourceKind::InvoicePayment, &[], &[], list).listing(),
    row(Get, "/v1/invoice_payments/{id}", "invoice_payments.retrieve", ResourceKind::InvoicePayment, &[], &[], retrieve),
];

const RECORD: &str = "payment_record";

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let found = context.find_by_path::<InvoicePayment>(ResourceKind::InvoicePayment, "invoice_payment")?;
    Ok(OperationResult::One(ObjectVersion::InvoicePayment(found)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = &context.params;
    let created = CreatedRange::read(params)?;
    let invoice = params.text("invoice")?;
    let status = params.one_of("status", &["canceled", "open", "paid"])?;
    let (intent, record) = match params.nested("payment")? {
        Some(payment) => {
            payment.only("payment_intent payment_record type")?;
            let kind = payment.one_of("type", &["payment_intent", RECORD])?;
            // Payment records are not modelled, so no payment belongs to one.
            let record = kind == Some(RECORD) || payment.text(RECORD)?.is_some();
            (payment.text("payment_intent")?, record)
        }
        None => (None, false),
    };
    let keep = |p: &InvoicePayment| {
        !record
            && created.holds(p.created)
            && invoice.is_none_or(|id| *p.invoice == *id)
            && intent.is_none_or(|id| *p.intent == *id)
            && status.is_none_or(|status| p.status() == status)
    };
    page(
        context,
        ResourceKind::InvoicePayment,
        keep,
        ObjectVersion::InvoicePayment,
    )
}
