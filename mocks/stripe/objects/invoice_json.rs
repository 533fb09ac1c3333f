//! The JSON of an invoice.

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{Invoice, InvoiceStatus, Liability, RenderedObject};
use crate::mocks::stripe::ids::letters;
use crate::mocks::stripe::pages;

/// Returns the JSON of an invoice.
pub(super) fn show<'s>(invoice: &'s Invoice, shown: &'s RenderedObject) -> impl Serialize + 's {
    let (payer, sums) = (&*invoice.payer, &invoice.sums);
    let finalized = invoice.times.finalized_at.is_some();
    let page = finalized.then(|| letters(&[b"hosted", invoice.id.as_bytes()], 32));
    let remaining = sums.due - sums.paid;
    hash!(Json {
        id: &invoice.id,
        object: "invoice",
        account_country: "US",
        account_name: (),
        account_tax_ids: (),
        amount_due: sums.due,
        amount_overpaid: 0,
        amount_paid: sums.paid,
        amount_paid_off_stripe: sums.off_stripe,
        amount_remaining: remaining,
        amount_shipping: 0,
        application: (),
        attempt_count: invoice.attempt_count,
        attempted: invoice.attempted,
        auto_advance: invoice.auto_advance,
        automatic_tax: hash!(AutomaticTax {
            disabled_reason: (),
            enabled: invoice.automatic_tax,
            liability: Liability::of(invoice.automatic_tax),
            provider: invoice.automatic_tax.then_some("stripe"),
            status: invoice.automatic_tax.then_some("complete"),
        }),
        automatically_finalizes_at: invoice.finalizes_at.filter(|_| invoice.status == InvoiceStatus::Draft),
        billing_reason: invoice.reason,
        collection_method: if invoice.sent {
            "send_invoice"
        } else {
            "charge_automatically"
        },
        confirmation_secret: Optional(shown.expansion("confirmation_secret")),
        created: invoice.created,
        currency: invoice.currency,
        custom_fields: (),
        customer: shown.link_to("customer", &invoice.customer),
        customer_account: (),
        customer_address: payer.address.as_deref(),
        customer_email: payer.email.as_deref(),
        customer_name: payer.name.as_deref(),
        customer_phone: payer.phone.as_deref(),
        customer_shipping: payer.shipping.as_deref(),
        customer_tax_exempt: "none",
        customer_tax_ids: &payer.tax_ids,
        default_payment_method: shown.link("default_payment_method", &invoice.default_method),
        default_source: (),
        default_tax_rates: [(); 0],
        description: invoice.description.as_deref(),
        discounts: shown.links("discounts", &invoice.discounts),
        due_date: invoice.due_date,
        effective_at: invoice.effective_at,
        ending_balance: sums.ending_balance,
        footer: invoice.footer.as_deref(),
        from_invoice: (),
        hosted_invoice_url: finalized.then(|| pages::url(
            &invoice.pages.0,
            &format!("invoices/{}", invoice.id),
            &invoice.pages.1
        )),
        invoice_pdf: page
            .as_ref()
            .map(|page| format!("https://pay.stripe.com/invoice/{page}/pdf")),
        issuer: Issuer { kind: "self" },
        last_finalization_error: (),
        latest_revision: (),
        lines: shown.expansion("lines"),
        livemode: false,
        metadata: &invoice.metadata,
        next_payment_attempt: invoice.next_attempt,
        number: invoice.number.as_deref(),
        on_behalf_of: (),
        parent: invoice.subscription.as_deref().map(|id| hash!(Parent {
            quote_details: (),
            subscription_details: hash!(Of {
                metadata: &invoice.subscription_metadata,
                subscription: shown.link_to("parent.subscription_details.subscription", id),
            }),
            r#type: "subscription_details",
        })),
        payment_settings: hash!(PaymentSettings {
            default_mandate: (),
            payment_method_options: (),
            payment_method_types: (),
        }),
        payments: Optional(shown.expansion("payments")),
        period_end: invoice.period.end,
        period_start: invoice.period.start,
        post_payment_credit_notes_amount: 0,
        pre_payment_credit_notes_amount: 0,
        receipt_number: (),
        rendering: (),
        shipping_cost: (),
        shipping_details: (),
        starting_balance: sums.starting_balance,
        statement_descriptor: invoice.statement_descriptor.as_deref(),
        status: invoice.status,
        status_transitions: invoice.times,
        subtotal: sums.subtotal,
        subtotal_excluding_tax: sums.subtotal,
        test_clock: shown.link("test_clock", &invoice.clock),
        total: sums.total,
        total_discount_amounts: &sums.reductions,
        total_excluding_tax: sums.total,
        total_pretax_credit_amounts: [(); 0],
        total_taxes: [(); 0],
        webhooks_delivered_at: finalized.then_some(invoice.created),
    })
}

/// The issuer of an invoice.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Issuer {
    #[serde(rename = "type")]
    pub(crate) kind: &'static str,
}
