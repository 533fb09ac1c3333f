//! Invoice items.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, ChosenDiscounts, DiscountTarget};
use crate::mocks::stripe::billing::{draft, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::decimal::Decimal;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::objects::{
    Customer, Deleted, DiscountOwner, Invoice, InvoiceItem, InvoiceLine, InvoiceStatus, LineOrigin, ObjectVersion,
    Period, ResourceKind, Subscription,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

use super::prices::{self, AllowedPriceType};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/invoiceitems", "invoiceitems.create", ResourceKind::InvoiceItem, &["invoiceitem"], &[], create),
    row(Get, "/v1/invoiceitems", "invoiceitems.list", ResourceKind::InvoiceItem, &[], &[], list).listing(),
    row(Get, "/v1/invoiceitems/{id}", "invoiceitems.retrieve", ResourceKind::InvoiceItem, &[], &[], retrieve),
    row(Post, "/v1/invoiceitems/{id}", "invoiceitems.update", ResourceKind::InvoiceItem, &["invoiceitem_update"], &[], update),
    row(Delete, "/v1/invoiceitems/{id}", "invoiceitems.delete", ResourceKind::InvoiceItem, &["invoiceitem_delete"], &[], delete),
];

/// The largest amount of an item, positive or negative.
const LARGEST: i64 = 99_999_999;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let draft = match params.text("invoice")? {
        Some(id) => Some(draft_of(context, id)?),
        None => None,
    };
    let customer = customer(context, &params, draft.as_deref())?;
    let now = schedule::now(context, customer.clock.as_ref());
    let subscription = match params.text("subscription")? {
        Some(id) => Some(subscription(context, id, &customer.id)?),
        None => None,
    };
    let currency = match params.text("currency")? {
        Some(code) => Some(Currency::parse(code, "currency")?),
        None => draft.as_ref().map(|draft| draft.currency),
    };
    let mut item = InvoiceItem {
        was_pending: draft.is_none(),
        subscription,
        ..InvoiceItem::pending(
            context.new_id("ii_"),
            &customer.id,
            currency.or(customer.currency).unwrap_or(Currency::USD),
            customer.clock.clone(),
            now,
        )
    };
    if !["amount", "pricing", "price_data", "unit_amount_decimal"]
        .iter()
        .any(|name| params.has(name))
    {
        let message = "One of the following params should be provided for this request: amount, pricing, price_data or \
                       unit_amount_decimal.";
        return Err(StripeError::invalid(message).code("parameter_missing"));
    }
    if params.has("amount") || params.has("unit_amount_decimal") {
        currency.ok_or_else(|| StripeError::missing("currency"))?;
    }
    cost(context, &mut item, &params)?;
    if let Some(draft) = &draft {
        check_currency(&item, draft.currency, "currency")?;
    }
    let chosen = merge(context, &mut item, &params, now)?;
    redeem(context, &mut item, chosen, now);
    if let Some(draft) = draft {
        let mut invoice = Invoice::clone(&draft);
        draft::add_item(context, &mut invoice, &item);
        put_draft(context, &draft, invoice);
        item.invoice = Some(Arc::clone(&draft.id));
    }
    let item = match item.invoice {
        None => draft::put_pending(context, item),
        Some(_) => context.tx.put(item),
    };
    context.tx.effect("invoiceitem", &item.id);
    context.event("invoiceitem.created", Arc::clone(&item));
    Ok(OperationResult::One(ObjectVersion::InvoiceItem(item)))
}

/// Stores the `invoice_items` of a preview as pending items, so that its invoice takes them.
pub(crate) fn put_previewed(
    context: &mut Context<'_, '_>,
    customer: &Customer,
    currency: Currency,
    now: i64,
) -> StripeResult<()> {
    let params = context.params.clone();
    for given in params.hashes("invoice_items")? {
        given.only(
            "amount currency description discountable discounts metadata period price price_data quantity \
             tax_behavior tax_code unit_amount unit_amount_decimal",
        )?;
        let named = match given.text("currency")? {
            Some(code) => Currency::parse(code, &given.name("currency"))?,
            None => currency,
        };
        let clock = customer.clock.clone();
        let mut item = InvoiceItem::pending(context.new_id("ii_"), &customer.id, named, clock, now);
        cost(context, &mut item, &given)?;
        check_currency(&item, currency, &given.name("currency"))?;
        let chosen = merge(context, &mut item, &given, now)?;
        redeem(context, &mut item, chosen, now);
        draft::put_pending(context, item);
    }
    Ok(())
}

fn check_currency(item: &InvoiceItem, invoice: Currency, param: &str) -> StripeResult<()> {
    if item.currency == invoice {
        return Ok(());
    }
    let (given, other) = (item.currency.code(), invoice.code());
    let message = format!("The currency of the invoice item ({given}) must be that of the invoice ({other}).");
    Err(StripeError::invalid(message).param(param))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::InvoiceItem(find_by_path(context)?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = find_by_path(context)?;
    let draft = editable(context, &before)?;
    let now = schedule::now(context, before.clock.as_ref());
    let mut item = InvoiceItem::clone(&before);
    cost(context, &mut item, &params)?;
    if item.currency != before.currency {
        return Err(StripeError::invalid("The currency of an invoice item cannot be changed.").param("pricing"));
    }
    let chosen = merge(context, &mut item, &params, now)?;
    redeem(context, &mut item, chosen, now);
    let item = context.tx.put(item);
    if let Some(draft) = draft {
        if let Some(line) = line_of(context, &draft, &item.id) {
            let changed = draft::line_of(Arc::clone(&line.id), &draft, &item);
            context.tx.put(changed);
        }
        put_draft(context, &draft, Invoice::clone(&draft));
    }
    context.tx.effect("invoiceitem_update", &item.id);
    Ok(OperationResult::One(ObjectVersion::InvoiceItem(item)))
}

pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let item = find_by_path(context)?;
    let draft = editable(context, &item)?;
    context.tx.remove::<InvoiceItem>(&item.id);
    if let Some(draft) = draft {
        let mut invoice = Invoice::clone(&draft);
        if let Some(line) = line_of(context, &draft, &item.id) {
            invoice.lines.retain(|id| *id != line.id);
            context.tx.remove::<InvoiceLine>(&line.id);
        }
        put_draft(context, &draft, invoice);
    }
    context.tx.effect("invoiceitem_delete", &item.id);
    let id = Arc::clone(&item.id);
    context.event("invoiceitem.deleted", item);
    Ok(OperationResult::One(Deleted::of(id, "invoiceitem")))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let customer = context.params.text("customer")?;
    let invoice = context.params.text("invoice")?;
    let pending = context.params.boolean("pending")?;
    let keep = |i: &InvoiceItem| {
        created.holds(i.date)
            && customer.is_none_or(|id| *i.customer == *id)
            && invoice.is_none_or(|id| i.invoice.as_deref() == Some(id))
            && pending.is_none_or(|pending| i.invoice.is_none() == pending)
    };
    page(context, ResourceKind::InvoiceItem, keep, ObjectVersion::InvoiceItem)
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<InvoiceItem>> {
    context.find_by_path(ResourceKind::InvoiceItem, "id")
}

fn customer(context: &Context<'_, '_>, params: &Params<'_>, draft: Option<&Invoice>) -> StripeResult<Arc<Customer>> {
    let id = match (params.text("customer")?, draft) {
        (Some(id), Some(draft)) if *draft.customer != *id => {
            let message = "The invoice that was given belongs to another customer.";
            return Err(StripeError::invalid(message).param("invoice"));
        }
        (Some(id), _) => id,
        (None, Some(draft)) => &draft.customer,
        (None, None) => return Err(StripeError::missing("customer")),
    };
    context.customer(id, "customer")
}

fn subscription(context: &Context<'_, '_>, id: &str, customer: &str) -> StripeResult<Arc<str>> {
    let found = context
        .tx
        .get::<Subscription>(id)
        .filter(|found| *found.customer == *customer);
    let found = found.ok_or_else(|| missing(ResourceKind::Subscription, id, "subscription"))?;
    if found.status.over() {
        let message = "You cannot add an invoice item to a subscription that is canceled.";
        return Err(StripeError::invalid(message).param("subscription"));
    }
    Ok(Arc::clone(&found.id))
}

fn draft_of(context: &Context<'_, '_>, id: &str) -> StripeResult<Arc<Invoice>> {
    let found = context
        .tx
        .get::<Invoice>(id)
        .ok_or_else(|| missing(ResourceKind::Invoice, id, "invoice"))?;
    if found.status == InvoiceStatus::Draft {
        return Ok(found);
    }
    Err(StripeError::invalid(FINALIZED)
        .code("invoice_not_editable")
        .param("invoice"))
}

const FINALIZED: &str = "This invoice is no longer editable, because it is not a draft.";

/// Returns the draft that contains an item, if any. Items of a finalized invoice cannot be changed.
fn editable(context: &Context<'_, '_>, item: &InvoiceItem) -> StripeResult<Option<Arc<Invoice>>> {
    let invoice = item.invoice.as_deref().and_then(|id| context.tx.get::<Invoice>(id));
    match invoice {
        Some(invoice) if invoice.status != InvoiceStatus::Draft => {
            Err(StripeError::invalid(FINALIZED).code("invoice_not_editable"))
        }
        invoice => Ok(invoice),
    }
}

fn line_of(context: &Context<'_, '_>, draft: &Invoice, item: &str) -> Option<Arc<InvoiceLine>> {
    let mut lines = draft.lines.iter().filter_map(|id| context.tx.get::<InvoiceLine>(id));
    lines.find(|line| matches!(&line.origin, LineOrigin::Item { item: id, .. } if **id == *item))
}

/// Recalculates a draft, stores it and creates the event.
pub(crate) fn put_draft(context: &mut Context<'_, '_>, before: &Arc<Invoice>, mut after: Invoice) -> Arc<Invoice> {
    draft::add_up(context, &mut after);
    let after = context.tx.put(after);
    context.changed("invoice.updated", Arc::clone(before), Arc::clone(&after));
    after
}

/// Parses the amount of an item: directly, or as a price and a quantity.
fn cost(context: &mut Context<'_, '_>, item: &mut InvoiceItem, params: &Params<'_>) -> StripeResult<()> {
    let ways = [
        "amount",
        "price",
        "price_data",
        "pricing",
        "unit_amount",
        "unit_amount_decimal",
    ];
    let given: Vec<_> = ways.into_iter().filter(|name| params.has(name)).collect();
    if given.len() > 1 {
        let message = format!("You may only specify one of these parameters: {}.", given.join(", "));
        return Err(StripeError::invalid(message).param(given[0]));
    }
    if let Some(quantity) = params.natural("quantity")? {
        if params.has("amount") {
            let message = "You may only specify one of these parameters: amount, quantity.";
            return Err(StripeError::invalid(message).param("quantity"));
        }
        item.quantity = quantity;
    }
    match given.first() {
        None if !params.has("quantity") => return Ok(()),
        None => {}
        Some(&"amount") => {
            let amount = params.integer("amount")?.unwrap_or_default();
            (item.quantity, item.unit, item.price) = (1, Decimal::from(amount.clamp(-LARGEST - 1, LARGEST + 1)), None);
        }
        Some(name @ &("unit_amount" | "unit_amount_decimal")) => {
            item.unit = params.decimal(name)?.unwrap_or_default();
            item.price = None;
        }
        Some(&"pricing") => {
            let pricing = params
                .nested("pricing")?
                .ok_or_else(|| StripeError::missing("pricing"))?;
            pricing.only("price")?;
            priced(context, item, &pricing)?;
        }
        Some(_) => priced(context, item, params)?,
    }
    // A proration's price is for a whole period, so it does not give the amount.
    item.amount = match item
        .price
        .as_ref()
        .filter(|_| !item.proration)
        .and_then(|(id, _)| context.tx.get::<crate::mocks::stripe::objects::Price>(id))
    {
        Some(price) => price.amount(item.quantity),
        None => item.unit.times(item.quantity),
    };
    if item.amount.abs() > LARGEST {
        let message = format!("Amount must be no more than {}", item.currency.show(LARGEST));
        return Err(StripeError::invalid(message).code("amount_too_large").param("amount"));
    }
    Ok(())
}

fn priced(context: &mut Context<'_, '_>, item: &mut InvoiceItem, params: &Params<'_>) -> StripeResult<()> {
    let price = prices::chosen(context, params, AllowedPriceType::OneTime)?;
    item.currency = price.currency;
    item.unit = price.unit;
    item.price = Some((Arc::clone(&price.id), Arc::clone(&price.product)));
    if item.description.is_none() {
        item.description = Some((*draft::product_name(context, &price)).into());
    }
    Ok(())
}

/// Merges the parameters that create and update share. Returns the discounts, which are not redeemed yet.
fn merge(
    context: &Context<'_, '_>,
    item: &mut InvoiceItem,
    params: &Params<'_>,
    now: i64,
) -> StripeResult<FieldChange<Vec<ChosenDiscounts>>> {
    params.change("description")?.apply(&mut item.description);
    item.metadata.merge(params)?;
    if let Some(discountable) = params.boolean("discountable")? {
        item.discountable = discountable;
    } else if !params.has("discountable") && item.amount < 0 {
        item.discountable = false;
    }
    if let Some(given) = params.nested("period")? {
        given.only("end start")?;
        let read = |name: &str| {
            given
                .integer(name)?
                .ok_or_else(|| StripeError::missing(&given.name(name)))
        };
        item.period = Period {
            start: read("start")?,
            end: read("end")?,
        };
        if item.period.end < item.period.start {
            return Err(StripeError::invalid("Invalid period: it has to end after its start.").param("period[end]"));
        }
    }
    let target = DiscountTarget {
        customer: Some(&item.customer),
        currency: item.currency,
        amount: Some(item.amount),
        now,
    };
    discounts::read(context, params, target)
}

fn redeem(context: &mut Context<'_, '_>, item: &mut InvoiceItem, chosen: FieldChange<Vec<ChosenDiscounts>>, now: i64) {
    let owner = DiscountOwner::InvoiceItem(Arc::clone(&item.id));
    discounts::change(context, &mut item.discounts, chosen, &owner, &item.customer, now);
}
