//! Customers.

use std::sync::Arc;

use crate::mocks::stripe::billing::{cycle, schedule};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page, page_by};
use crate::mocks::stripe::objects::{
    Address, BalanceChange, Customer, Invoice, ObjectVersion, PaymentMethod, Preferences, ResourceKind, Shipping,
    Subscription, TestClock,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::{customer_sources, payment_methods, tax_ids};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/customers", "customers.create", ResourceKind::Customer, &["customer"], &["id$", "source{}$"], create),
    row(Get, "/v1/customers", "customers.list", ResourceKind::Customer, &[], &[], list).listing(),
    row(Get, "/v1/customers/search", "customers.search", ResourceKind::Customer, &[], SEARCH, search::<Customer>).listing(),
    row(Get, "/v1/customers/{id}", "customers.retrieve", ResourceKind::Customer, &[], &[], retrieve),
    row(Post, "/v1/customers/{id}", "customers.update", ResourceKind::Customer, &["customer_update"], &["source{}$"], update),
    row(Delete, "/v1/customers/{id}", "customers.delete", ResourceKind::Customer, &["customer_delete"], &[], delete),
    row(Get, "/v1/customers/{parent}/subscriptions", "customers.subscriptions.list", ResourceKind::Subscription, &[],
        &["ending_before$", "limit#", "starting_after$"], subscriptions).listing(),
    row(Get, "/v1/customers/{parent}/balance_transactions", "customers.balance_transactions.list", ResourceKind::BalanceChange, &[],
        &[], balance_changes).listing(),
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let id = context.chosen_or_new_id(&params, ResourceKind::Customer, "cus_")?;
    let mut customer = Customer::new(id, context.now());
    merge(&mut customer, &params)?;
    check_prefix(context, &customer)?;
    if let Some(id) = params.text("test_clock")? {
        let clock = context.tx.get::<TestClock>(id);
        let clock = clock.ok_or_else(|| missing(ResourceKind::TestClock, id, "test_clock"))?;
        customer.created = clock.frozen_time;
        customer.clock = Some(Arc::clone(&clock.id));
    }
    if let Some(id) = params.text("payment_method")? {
        let method = context.method(id, "payment_method")?;
        let method = payment_methods::attached(method, &customer.id)?;
        set_default_method(context, &mut customer, &params, Some(&method.id))?;
        payment_methods::put_attached(context, method);
    } else {
        set_default_method(context, &mut customer, &params, None)?;
    }
    let source = customer_sources::replace_default(context, &mut customer, &params)?;
    context.tx.effect("customer", &customer.id);
    context.event("customer.created", Arc::new(customer.clone()));
    for given in params.hashes("tax_id_data")? {
        given.only("type value")?;
        tax_ids::add(context, &mut customer, tax_ids::read(&given)?)?;
    }
    let customer = context.tx.put(customer);
    if let Some(source) = source {
        context.event("customer.source.created", source);
    }
    Ok(OperationResult::One(ObjectVersion::Customer(customer)))
}

/// Returns a customer, even a deleted one.
pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Customer(
        context.find_by_path(ResourceKind::Customer, "id")?,
    )))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = living(context)?;
    let mut customer = Customer::clone(&before);
    merge(&mut customer, &params)?;
    check_prefix(context, &customer)?;
    if let Some(id) = params.text("default_source")? {
        if !customer.keeps(id) {
            return Err(missing(ResourceKind::Card, id, "default_source"));
        }
        customer.default_source = Some(id.into());
    }
    set_default_method(context, &mut customer, &params, None)?;
    let source = customer_sources::replace_default(context, &mut customer, &params)?;
    let customer = context.tx.put(customer);
    context.tx.effect("customer_update", &customer.id);
    context.changed("customer.updated", before, Arc::clone(&customer));
    if let Some(source) = source {
        context.event("customer.source.created", source);
    }
    Ok(OperationResult::One(ObjectVersion::Customer(customer)))
}

pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = living(context)?;
    let subscriptions = context.tx.list::<Subscription>();
    let running: Vec<_> = subscriptions
        .filter(|subscription| customer.subscribes(subscription))
        .collect();
    for subscription in running {
        let now = schedule::now(context, subscription.clock.as_ref());
        cycle::end(context, &subscription, now, "cancellation_requested");
    }
    let mut deleted = Customer::new(Arc::clone(&customer.id), customer.created);
    deleted.deleted = true;
    let deleted = context.tx.put(deleted);
    context.tx.effect("customer_delete", &deleted.id);
    context.event("customer.deleted", customer);
    Ok(OperationResult::One(ObjectVersion::Customer(deleted)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let email = context.params.text("email")?;
    let clock = context.params.text("test_clock")?;
    // Customers with a test clock are listed only if the request names their clock.
    let keep = |c: &Customer| {
        !c.deleted
            && c.clock.as_deref() == clock
            && created.holds(c.created)
            && email.is_none_or(|email| c.email.as_deref() == Some(email))
    };
    page(context, ResourceKind::Customer, keep, ObjectVersion::Customer)
}

/// Lists the subscriptions of a customer. `expand[]=subscriptions` shows the first page of this list.
fn subscriptions(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = customer_sources::owner(context)?;
    let belongs = |subscription: &Subscription| customer.subscribes(subscription);
    page(
        context,
        ResourceKind::Subscription,
        belongs,
        ObjectVersion::Subscription,
    )
}

/// Lists how invoices changed a customer's balance.
fn balance_changes(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = customer_sources::owner(context)?;
    let created = CreatedRange::read(&context.params)?;
    let invoice = context.params.text("invoice")?;
    let keep = |i: &Invoice| {
        i.customer == customer.id
            && created.holds(i.created)
            && invoice.is_none_or(|id| *i.id == *id)
            && BalanceChange::is_made_by(i)
    };
    let show = |invoice| ObjectVersion::BalanceChange(BalanceChange::by(invoice));
    page_by(
        context,
        ResourceKind::BalanceChange,
        BalanceChange::invoice_of,
        keep,
        show,
    )
}

fn living(context: &Context<'_, '_>) -> StripeResult<Arc<Customer>> {
    let found = context.find_by_path::<Customer>(ResourceKind::Customer, "id")?;
    if found.deleted {
        return Err(StripeError::no_such(ResourceKind::Customer.word(), context.id, "id"));
    }
    Ok(found)
}

fn merge(customer: &mut Customer, params: &Params<'_>) -> StripeResult<()> {
    params.change("name")?.apply(&mut customer.name);
    params.change("phone")?.apply(&mut customer.phone);
    params.change("description")?.apply(&mut customer.description);
    if let FieldChange::Set(email) = params.change("email")? {
        let valid = email
            .split_once('@')
            .is_some_and(|(name, host)| !name.is_empty() && !host.is_empty() && !email.contains(char::is_whitespace));
        if !valid {
            let shown: String = email.chars().take(200).collect();
            return Err(StripeError::invalid(format!("Invalid email address: {shown}"))
                .code("email_invalid")
                .param("email"));
        }
    }
    params.change("email")?.apply(&mut customer.email);
    if let Some(balance) = params.integer("balance")? {
        customer.balance = balance;
    }
    if let Some(next) = params.amount("next_invoice_sequence")? {
        if next > 1_000_000_000 {
            let message = "This value must be at most 1000000000.";
            return Err(StripeError::invalid(message).param("next_invoice_sequence"));
        }
        customer.next_invoice = next;
    }
    Address::change(&mut customer.address, params, "address")?;
    Shipping::change(&mut customer.shipping, params)?;
    Preferences::change(&mut customer.preferences, params)?;
    customer.metadata.merge(params)
}

/// Refuses a prefix of invoice numbers that another customer has.
fn check_prefix(context: &Context<'_, '_>, customer: &Customer) -> StripeResult<()> {
    if !context.params.has("invoice_prefix") {
        return Ok(());
    }
    let prefix = customer.prefix();
    let has_it = |other: &Arc<Customer>| other.id != customer.id && !other.deleted && other.prefix() == prefix;
    match context.tx.list::<Customer>().find(has_it) {
        None => Ok(()),
        Some(other) => {
            let message = format!(
                "This invoice number prefix is taken by customer: {}. Please enter a different prefix.",
                other.id
            );
            Err(StripeError::invalid(message).param("invoice_prefix"))
        }
    }
}

/// Parses `invoice_settings[default_payment_method]`, which must belong to the customer.
fn set_default_method(
    context: &Context<'_, '_>,
    customer: &mut Customer,
    params: &Params<'_>,
    attached: Option<&Arc<str>>,
) -> StripeResult<()> {
    let Some(settings) = params.nested("invoice_settings")? else {
        return Ok(());
    };
    settings.only("custom_fields default_payment_method footer rendering_options")?;
    customer.default_method = match settings.change("default_payment_method")? {
        FieldChange::Keep => return Ok(()),
        FieldChange::Clear => None,
        FieldChange::Set(id) => {
            let stored = context.tx.get::<PaymentMethod>(id);
            let owned = stored.filter(|m| m.customer.as_ref() == Some(&customer.id));
            let just_attached = attached.filter(|_| params.text("payment_method").ok().flatten() == Some(id));
            let id = owned.map(|m| Arc::clone(&m.id)).or_else(|| just_attached.cloned());
            Some(id.ok_or_else(|| {
                let message = "The customer does not have a payment method with this ID. The payment method must be \
                               attached to the customer.";
                StripeError::invalid(message)
                    .code("resource_missing")
                    .param("invoice_settings[default_payment_method]")
            })?)
        }
    };
    Ok(())
}
