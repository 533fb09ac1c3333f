//! The tax ids of customers.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page_of;
use crate::mocks::stripe::objects::{Customer, Deleted, ObjectVersion, ResourceKind, TaxId, TaxNumber};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    self, StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

use super::customer_sources::owner;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/customers/{parent}/tax_ids", CREATE, ResourceKind::TaxId, &["tax_id"], &["type", "value"], create),
    row(Get, "/v1/customers/{parent}/tax_ids", "customers.tax_ids.list", ResourceKind::TaxId, &[],
        &["ending_before", "limit", "starting_after"], list).listing(),
    row(Get, "/v1/customers/{parent}/tax_ids/{id}", "customers.tax_ids.retrieve", ResourceKind::TaxId, &[], &[], retrieve),
    row(Delete, "/v1/customers/{parent}/tax_ids/{id}", "customers.tax_ids.delete", ResourceKind::TaxId, &["tax_id_delete"], &[], delete),
];

const CREATE: &str = "customers.tax_ids.create";
/// The largest number of tax ids of one customer.
const MOST: usize = 100;

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let number = read(&context.params)?;
    let mut customer = Customer::clone(&*owner(context)?);
    if customer.tax_ids().iter().any(|known| known.number == number) {
        let message = format!(
            "A tax ID with type {} and value {} already exists.",
            number.r#type, number.value
        );
        return Err(StripeError::invalid(message).code("resource_already_exists"));
    }
    let tax_id = add(context, &mut customer, number)?;
    context.tx.put(customer);
    context.tx.effect("tax_id", &tax_id.id);
    Ok(OperationResult::One(tax_id.into()))
}

/// Parses `type` and `value`. The format of the value is not checked.
pub(super) fn read(params: &Params<'_>) -> StripeResult<TaxNumber> {
    let (kind, value) = (params.required("type")?, params.required("value")?);
    if !routes::known(CREATE)
        .get("type")
        .is_some_and(|known| known.has_word(kind))
    {
        let name = params.name("type");
        return Err(
            StripeError::invalid(format!("Invalid {name}: must be a type of tax ID, such as eu_vat")).param(&name),
        );
    }
    Ok(TaxNumber {
        r#type: kind.into(),
        value: value.into(),
    })
}

/// Stores a tax id, and adds it to its customer, whom the caller stores.
pub(super) fn add(
    context: &mut Context<'_, '_>,
    customer: &mut Customer,
    number: TaxNumber,
) -> StripeResult<Arc<TaxId>> {
    if customer.tax_ids().len() >= MOST {
        return Err(StripeError::invalid(format!(
            "A customer can have at most {MOST} tax IDs."
        )));
    }
    let tax_id = TaxId {
        id: context.new_id("txi_"),
        created: context.now(),
        customer: Arc::clone(&customer.id),
        number,
    };
    let tax_id = context.tx.put(tax_id);
    customer
        .preferences
        .get_or_insert_default()
        .tax_ids
        .push(Arc::clone(&tax_id));
    context.event("customer.tax_id.created", Arc::clone(&tax_id));
    Ok(tax_id)
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let all = owner(context)?
        .tax_ids()
        .iter()
        .rev()
        .cloned()
        .map(ObjectVersion::from)
        .collect();
    page_of(context, ResourceKind::TaxId, all)
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(find_by_path(context, &*owner(context)?)?.into()))
}

fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let mut customer = Customer::clone(&*owner(context)?);
    let tax_id = find_by_path(context, &customer)?;
    customer
        .preferences
        .get_or_insert_default()
        .tax_ids
        .retain(|other| other.id != tax_id.id);
    context.tx.put(customer);
    context.tx.remove::<TaxId>(&tax_id.id);
    context.tx.effect("tax_id_delete", &tax_id.id);
    context.event("customer.tax_id.deleted", Arc::clone(&tax_id));
    Ok(OperationResult::One(Deleted::of(Arc::clone(&tax_id.id), "tax_id")))
}

fn find_by_path(context: &Context<'_, '_>, customer: &Customer) -> StripeResult<Arc<TaxId>> {
    let found = customer.tax_ids().iter().find(|one| *one.id == *context.id);
    found
        .cloned()
        .ok_or_else(|| StripeError::no_such(ResourceKind::TaxId.word(), context.id, "id"))
}
