//! The reversals of a transfer.

use std::sync::Arc;

use super::transfers;
use crate::mocks::stripe::accounting;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::members;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{ResourceKind, ResourceType as _, Transfer, TransferReversal};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

const KIND: ResourceKind = ResourceKind::TransferReversal;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/transfers/{id}/reversals", "transfer_reversals.create", KIND, &["transfer_reversal"], &[], create),
    row(Get, "/v1/transfers/{id}/reversals", "transfer_reversals.list", KIND, &[], &[], list).listing(),
    row(Get, "/v1/transfers/{parent}/reversals/{id}", "transfer_reversals.retrieve", KIND, &[], &[], retrieve),
    row(Post, "/v1/transfers/{parent}/reversals/{id}", "transfer_reversals.update", KIND, &["transfer_reversal_update"], &[], update),
];

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let amount = params.amount("amount")?;
    let metadata = Metadata::read(&params)?;
    let mut description = None;
    params.change("description")?.apply(&mut description);
    let before = transfers::find_by_path(context)?;
    let reversal = TransferReversal {
        amount: check(&before, amount)?,
        id: context.new_id("trr_"),
        created: context.now(),
        currency: before.currency,
        transfer: Arc::clone(&before.id),
        metadata,
    };
    let reversal = context.tx.put(reversal);
    let mut transfer = Transfer::clone(&before);
    transfer.amount_reversed += reversal.amount;
    transfer.reversals.push(Arc::clone(&reversal.id));
    let transfer = context.tx.put(transfer);
    accounting::reverse_transfer(context.tx, &transfer, &reversal, description);
    transfers::give_back_to_source(context.tx, &transfer, reversal.amount);
    context.tx.effect("transfer_reversal", &reversal.id);
    context.changed("transfer.reversed", before, transfer);
    Ok(OperationResult::One(reversal.into()))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(own_of_parent(context)?.into()))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let mut reversal = Arc::unwrap_or_clone(own_of_parent(context)?);
    reversal.metadata.merge(&context.params)?;
    let reversal = context.tx.put(reversal);
    context.tx.effect("transfer_reversal_update", &reversal.id);
    Ok(OperationResult::One(reversal.into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let transfer = transfers::find_by_path(context)?;
    members(context, KIND, &transfer.members("reversals"))
}

/// Finds the reversal in the path, and checks that it belongs to the transfer in the path.
fn own_of_parent(context: &Context<'_, '_>) -> StripeResult<Arc<TransferReversal>> {
    if context.tx.get::<Transfer>(context.parent).is_none() {
        let word = ResourceKind::Transfer.word();
        return Err(StripeError::no_such(word, context.parent, "transfer"));
    }
    let found = context.tx.get::<TransferReversal>(context.id);
    let found = found.filter(|reversal| *reversal.transfer == *context.parent);
    found.ok_or_else(|| StripeError::no_such(KIND.word(), context.id, "id"))
}

/// Checks that so much of a transfer can be reversed, and returns the amount.
fn check(transfer: &Transfer, amount: Option<i64>) -> StripeResult<i64> {
    let left = transfer.reversible();
    if left == 0 {
        let message = format!("The transfer {} is already fully reversed.", transfer.id);
        return Err(StripeError::invalid(message));
    }
    let amount = amount.unwrap_or(left);
    if amount > left {
        let (asked, left) = (transfer.currency.show(amount), transfer.currency.show(left));
        let message = format!("Reversal amount ({asked}) is greater than unreversed amount on transfer ({left})");
        return Err(StripeError::invalid(message).param("amount"));
    }
    Ok(amount)
}
