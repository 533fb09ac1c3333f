//! What the buyer enters in Checkout, and the customer who is made or updated from it.

use std::sync::Arc;

use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{Address, BuyerField, BuyerFieldKind, Customer, Session, SessionBuyer};
use crate::mocks::stripe::params::Params;

use super::checkout_options::LONGEST_VALUE;
use super::tax_ids;

/// Parses the buyer's entries. What the session requires and the request leaves out gets a sample value.
pub(super) fn read(context: &Context<'_, '_>, session: &Session) -> StripeResult<SessionBuyer> {
    let params = &context.params;
    let customer = session
        .customer
        .as_deref()
        .and_then(|id| context.tx.get::<Customer>(id));
    let customer = customer.as_deref();
    let email = params
        .entered("email")?
        .map(Into::into)
        .or_else(|| session.customer_email.clone());
    let name = params.entered("name")?.map(Into::into);
    let mut address = None;
    Address::change(&mut address, params, "address")?;
    if address.is_none() && session.options.needs_address() {
        address = customer
            .and_then(|known| known.address.clone())
            .or_else(|| Some(Address::sample().into()));
    }
    let tax_id = match params.nested("tax_id")? {
        Some(given) if given.entered("value")?.is_some() => {
            if session.options.tax_id_collection.is_none() {
                let message =
                    "This Checkout Session collects no tax ID. Create it with `tax_id_collection[enabled]=true`.";
                return Err(StripeError::invalid(message).param("tax_id"));
            }
            Some(tax_ids::read(&given)?)
        }
        _ => None,
    };
    Ok(SessionBuyer {
        email: email.or_else(|| customer?.email.clone()),
        name: name.or_else(|| customer?.name.clone()),
        address,
        tax_id,
        field_values: field_values(params, &session.options.fields)?,
    })
}

/// Parses `custom_fields[KEY]`.
fn field_values(params: &Params<'_>, fields: &[BuyerField]) -> StripeResult<Vec<Option<Box<str>>>> {
    let Some(given) = params.nested("custom_fields")? else {
        return Ok(fields.iter().map(unentered_value).collect());
    };
    if let Some(unknown) = given.names().find(|key| fields.iter().all(|field| *field.key != **key)) {
        let keys: Vec<_> = fields.iter().map(|field| &*field.key).collect();
        let message = format!(
            "This Checkout Session has no such custom field. Its keys are: [{}].",
            keys.join(", ")
        );
        return Err(StripeError::invalid(message).param(&given.name(unknown)));
    }
    let value = |field: &BuyerField| match given.entered(&field.key)? {
        None => Ok(unentered_value(field)),
        Some(value) => match problem(field, value) {
            None => Ok(Some(value.into())),
            Some(problem) => {
                Err(StripeError::invalid(format!("{} {problem}.", field.label)).param(&given.name(&field.key)))
            }
        },
    };
    fields.iter().map(value).collect()
}

/// Returns the value of a field that was left alone: its default, or a sample if it is required.
fn unentered_value(field: &BuyerField) -> Option<Box<str>> {
    if field.default_value.is_some() || field.is_optional {
        return field.default_value.clone();
    }
    let length = field
        .minimum_length
        .unwrap_or(0)
        .max(field.maximum_length.unwrap_or(4).min(4));
    let of_length = |text: &str| {
        text.chars()
            .cycle()
            .take(usize::try_from(length).unwrap_or(1))
            .collect::<String>()
    };
    match &field.kind {
        BuyerFieldKind::Dropdown(options) => options.first().map(|(_, value)| value.clone()),
        BuyerFieldKind::Numeric => Some(of_length("1234").into()),
        BuyerFieldKind::Text => Some(of_length("test").into()),
    }
}

fn problem(field: &BuyerField, value: &str) -> Option<String> {
    let (least, most) = (
        field.minimum_length.unwrap_or(0),
        field.maximum_length.unwrap_or(LONGEST_VALUE),
    );
    let length = i64::try_from(value.chars().count()).unwrap_or(i64::MAX);
    match &field.kind {
        BuyerFieldKind::Dropdown(options) => {
            let values: Vec<_> = options.iter().map(|(_, value)| &**value).collect();
            (!values.contains(&value)).then(|| format!("must be one of {}", values.join(", ")))
        }
        BuyerFieldKind::Numeric if !value.bytes().all(|byte| byte.is_ascii_digit()) => {
            Some("must be digits".to_owned())
        }
        _ => (!(least..=most).contains(&length)).then(|| format!("must have {least} to {most} characters")),
    }
}

/// Returns the session's customer, with the buyer's entries that it may save. Creates the customer if there is none.
pub(super) fn customer(context: &mut Context<'_, '_>, session: &mut Session) -> StripeResult<Arc<Customer>> {
    let buyer = session.buyer.as_deref().cloned().unwrap_or_default();
    let mut customer = match &session.customer {
        Some(id) => {
            let before = context.customer(id, "customer")?;
            let mut after = Customer::clone(&before);
            after.email = after.email.or(buyer.email);
            after.name = buyer.name.filter(|_| session.options.updates_name).or(after.name);
            after.address = buyer
                .address
                .filter(|_| session.options.updates_address)
                .or(after.address);
            if (&after.email, &after.name, &after.address) != (&before.email, &before.name, &before.address) {
                context.changed("customer.updated", before, Arc::new(after.clone()));
            }
            after
        }
        None => {
            let mut customer = Customer::new(context.new_id("cus_"), context.now());
            (customer.email, customer.name, customer.address) = (buyer.email, buyer.name, buyer.address);
            context.event("customer.created", Arc::new(customer.clone()));
            session.customer = Some(Arc::clone(&customer.id));
            customer
        }
    };
    if let Some(number) = buyer
        .tax_id
        .filter(|number| customer.tax_ids().iter().all(|known| known.number != *number))
    {
        tax_ids::add(context, &mut customer, number)?;
    }
    Ok(context.tx.put(customer))
}
