//! Draft invoices: their lines and totals.

use std::sync::Arc;

use super::balance;
use super::totals::{self, TotalsLine};
use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    Customer, Discount, DiscountAmount, Invoice, InvoiceCustomer, InvoiceItem, InvoiceLine, InvoiceStatus,
    InvoiceTotals, LineOrigin, Period, Price, Product, Recurring, StatusTransitions, Subscription, SubscriptionItem,
};
use crate::store::Object;

/// Creates a draft without lines. The caller stores it.
pub(crate) fn blank(context: &mut Context<'_, '_>, customer: &Customer, currency: Currency, now: i64) -> Invoice {
    Invoice {
        id: context.new_id("in_"),
        created: now,
        status: InvoiceStatus::Draft,
        number: None,
        customer: Arc::clone(&customer.id),
        payer: InvoiceCustomer::of(customer),
        currency,
        reason: "manual",
        sent: false,
        auto_advance: false,
        finalizes_at: None,
        subscription: None,
        subscription_metadata: Metadata::default(),
        description: None,
        footer: None,
        statement_descriptor: None,
        discounts: Vec::new(),
        lines: Vec::new(),
        period: Period { start: now, end: now },
        due_date: None,
        days_until_due: None,
        effective_at: None,
        default_method: None,
        sums: InvoiceTotals::default(),
        attempt_count: 0,
        attempted: false,
        next_attempt: None,
        payments: Vec::new(),
        intent: None,
        charge: None,
        automatic_tax: false,
        pages: (context.base_url.into(), Arc::clone(context.tx.partition())),
        times: StatusTransitions::default(),
        clock: customer.clock.clone(),
        metadata: Metadata::default(),
    }
}

/// The pending invoice items of a customer. An index is needed because a list does not show what the current transaction has created.
#[derive(Clone, Debug)]
struct PendingItems {
    customer: Arc<str>,
    items: Vec<Arc<str>>,
}

impl Object for PendingItems {
    const TABLE: &'static str = "stripe.waiting_items";

    fn id(&self) -> Arc<str> {
        Arc::clone(&self.customer)
    }
}

/// Returns the pending invoice items of a customer, oldest first.
pub(crate) fn pending(
    context: &Context<'_, '_>,
    customer: &str,
    wanted: impl Fn(&InvoiceItem) -> bool,
) -> Vec<Arc<InvoiceItem>> {
    let index = context.tx.get::<PendingItems>(customer);
    let ids = index.iter().flat_map(|index| &index.items);
    let items = ids.filter_map(|id| context.tx.get::<InvoiceItem>(id));
    items.filter(|item| item.invoice.is_none() && wanted(item)).collect()
}

/// Stores a pending invoice item.
pub(crate) fn put_pending(context: &mut Context<'_, '_>, item: InvoiceItem) -> Arc<InvoiceItem> {
    let others = pending(context, &item.customer, |other| other.id != item.id);
    let item = context.tx.put(item);
    let items = others.into_iter().chain([Arc::clone(&item)]);
    context.tx.put(PendingItems {
        customer: Arc::clone(&item.customer),
        items: items.map(|item| Arc::clone(&item.id)).collect(),
    });
    item
}

/// Adds an invoice item to a draft.
pub(crate) fn add_item(context: &mut Context<'_, '_>, invoice: &mut Invoice, item: &InvoiceItem) {
    let line = line_of(context.new_id("il_"), invoice, item);
    invoice.lines.push(Arc::clone(&context.tx.put(line).id));
    context.tx.put(InvoiceItem {
        invoice: Some(Arc::clone(&invoice.id)),
        ..item.clone()
    });
}

/// Creates the invoice line for an item.
pub(crate) fn line_of(id: Arc<str>, invoice: &Invoice, item: &InvoiceItem) -> InvoiceLine {
    InvoiceLine {
        id,
        invoice: Arc::clone(&invoice.id),
        amount: item.amount,
        currency: item.currency,
        quantity: item.quantity,
        unit: item.unit,
        price: item.price.clone(),
        description: item.description.clone(),
        discountable: item.discountable,
        discounts: item.discounts.clone(),
        reductions: Vec::new(),
        period: item.period,
        origin: LineOrigin::Item {
            item: Arc::clone(&item.id),
            subscription: item.subscription.clone(),
            proration: item.proration,
            prorated: item.prorated.clone(),
        },
        metadata: item.metadata.clone(),
    }
}

/// Adds the price of a subscription item for one period to a draft. During a trial the price is 0.
pub(crate) fn add_period(
    context: &mut Context<'_, '_>,
    invoice: &mut Invoice,
    subscription: &Subscription,
    item: &SubscriptionItem,
    in_trial: bool,
) {
    let name = product_name(context, &item.price);
    let (amount, description) = if in_trial {
        (0, format!("Trial period for {name}"))
    } else {
        let cost = item.price.currency.show(item.price.amount(1));
        let interval = item.price.recurring.map_or(String::new(), |recurring| {
            format!(" / {}", interval_in_words(recurring))
        });
        (
            item.price.amount(item.quantity),
            format!("{} × {name} (at {cost}{interval})", item.quantity),
        )
    };
    let line = InvoiceLine {
        id: context.new_id("il_"),
        invoice: Arc::clone(&invoice.id),
        amount,
        currency: invoice.currency,
        quantity: item.quantity,
        unit: if in_trial { 0.into() } else { item.price.unit },
        price: Some((Arc::clone(&item.price.id), Arc::clone(&item.price.product))),
        description: Some(description.into()),
        discountable: true,
        discounts: item.discounts.clone(),
        reductions: Vec::new(),
        period: subscription.period,
        origin: LineOrigin::Subscription {
            subscription: Arc::clone(&subscription.id),
            item: Arc::clone(&item.id),
        },
        metadata: subscription.metadata.clone().with(&item.metadata),
    };
    invoice.lines.push(Arc::clone(&context.tx.put(line).id));
}

/// Returns the product name of a price.
pub(crate) fn product_name(context: &Context<'_, '_>, price: &Price) -> Arc<str> {
    let product = context.tx.get::<Product>(&price.product);
    product.map_or_else(|| Arc::clone(&price.product), |product| Arc::clone(&product.name))
}

/// Returns a billing interval as `month` or `3 months`.
pub(crate) fn interval_in_words(recurring: Recurring) -> String {
    let interval = recurring.interval.as_str();
    match recurring.count {
        1 => interval.to_owned(),
        count => format!("{count} {interval}s"),
    }
}

/// Returns those of the discounts that apply now.
pub(crate) fn discounts(context: &Context<'_, '_>, ids: &[Arc<str>], now: i64) -> Vec<Arc<Discount>> {
    let found = ids.iter().filter_map(|id| context.tx.get::<Discount>(id));
    found.filter(|discount| discount.counts(now)).collect()
}

/// Recalculates the totals of a draft with the customer's current balance. Discounts apply as of the draft's creation.
pub(crate) fn add_up(context: &mut Context<'_, '_>, invoice: &mut Invoice) {
    let lines: Vec<_> = invoice
        .lines
        .iter()
        .filter_map(|id| context.tx.get::<InvoiceLine>(id))
        .collect();
    let invoice_discounts = discounts(context, &invoice.discounts, invoice.created);
    let line_discounts: Vec<_> = lines
        .iter()
        .map(|line| discounts(context, &line.discounts, invoice.created))
        .collect();
    let totals_lines: Vec<_> = lines
        .iter()
        .zip(&line_discounts)
        .map(|(line, line_discounts)| TotalsLine {
            amount: line.amount,
            discountable: line.discountable,
            own: line_discounts.iter().map(|discount| &*discount.coupon).collect(),
        })
        .collect();
    let coupons: Vec<_> = invoice_discounts.iter().map(|discount| &*discount.coupon).collect();
    let reductions_by_line = totals::reduce(&totals_lines, &coupons);
    let mut sums = InvoiceTotals {
        subtotal: lines.iter().map(|line| line.amount).sum(),
        ..InvoiceTotals::default()
    };
    for ((line, line_discounts), amounts) in lines.iter().zip(&line_discounts).zip(&reductions_by_line) {
        let mut reductions = Vec::new();
        for (discount, amount) in line_discounts
            .iter()
            .zip(&amounts.own)
            .chain(invoice_discounts.iter().zip(&amounts.whole))
        {
            note(&mut reductions, &discount.id, *amount);
            note(&mut sums.reductions, &discount.id, *amount);
        }
        if reductions != line.reductions {
            context.tx.put(InvoiceLine {
                reductions,
                ..InvoiceLine::clone(line)
            });
        }
    }
    sums.total = sums.subtotal - sums.reductions.iter().map(|reduction| reduction.amount).sum::<i64>();
    let customer = context.tx.get::<Customer>(&invoice.customer);
    sums.starting_balance = customer.map_or(0, |customer| balance::of(context, &customer, invoice.currency));
    sums.due = totals::settle(sums.total, sums.starting_balance, invoice.currency.smallest()).0;
    invoice.sums = sums;
}

/// Adds an amount to the reduction by a discount.
fn note(reductions: &mut Vec<DiscountAmount>, discount: &Arc<str>, amount: i64) {
    match reductions.iter_mut().find(|reduction| reduction.discount == *discount) {
        Some(reduction) => reduction.amount += amount,
        None if amount == 0 => {}
        None => reductions.push(DiscountAmount {
            amount,
            discount: Arc::clone(discount),
        }),
    }
}
