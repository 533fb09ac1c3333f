//! Transfers. They need no funds, and every well-formed account exists, since a drill has no set-up.

use std::sync::Arc;

use super::balance::source_type;
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Charge, ObjectVersion, ResourceKind, Transfer, TransferReversal};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};
use crate::mocks::stripe::{accounting, credentials};
use crate::store::Tx;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/transfers", "transfers.create", ResourceKind::Transfer, &["transfer"], &[], create),
    row(Get, "/v1/transfers", "transfers.list", ResourceKind::Transfer, &[], &[], list).listing(),
    row(Get, "/v1/transfers/{id}", "transfers.retrieve", ResourceKind::Transfer, &[], &[], retrieve),
    row(Post, "/v1/transfers/{id}", "transfers.update", ResourceKind::Transfer, &["transfer_update"], &[], update),
];

const SOURCE: &str = "source_transaction";
const GROUP: &str = "transfer_group";

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let currency = Currency::parse(params.required("currency")?, "currency")?;
    let destination = destination(context)?;
    let source = params.text(SOURCE)?.map(|id| source(context, id, currency));
    let source = source.transpose()?;
    let whole_source = source.as_ref().map(|charge| charge.amount_captured);
    let amount = params.amount("amount")?.or(whole_source);
    let mut transfer = Transfer {
        id: context.new_id("tr_"),
        created: context.now(),
        amount: amount.ok_or_else(|| StripeError::missing("amount"))?,
        amount_reversed: 0,
        currency,
        description: None,
        destination,
        source: None,
        source_type: source_type(&params)?,
        group: None,
        reversals: Vec::new(),
        metadata: Metadata::read(&params)?,
    };
    params.change("description")?.apply(&mut transfer.description);
    params.change(GROUP)?.apply(&mut transfer.group);
    if let Some(charge) = source {
        draw_on(context.tx, &charge, &mut transfer)?;
    }
    let transfer = context.tx.put(transfer);
    accounting::transfer(context.tx, &transfer);
    context.tx.effect("transfer", &transfer.id);
    context.event("transfer.created", Arc::clone(&transfer));
    Ok(OperationResult::One(transfer.into()))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(find_by_path(context)?.into()))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    let mut transfer = Transfer::clone(&before);
    context.params.change("description")?.apply(&mut transfer.description);
    transfer.metadata.merge(&context.params)?;
    let transfer = context.tx.put(transfer);
    context.tx.effect("transfer_update", &transfer.id);
    context.changed("transfer.updated", before, Arc::clone(&transfer));
    Ok(OperationResult::One(transfer.into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let destination = context.params.text("destination")?;
    let group = context.params.text(GROUP)?;
    let keep = |t: &Transfer| {
        created.holds(t.created)
            && destination.is_none_or(|id| *t.destination == *id)
            && group.is_none_or(|group| t.group.as_deref() == Some(group))
    };
    page(context, ResourceKind::Transfer, keep, ObjectVersion::Transfer)
}

pub(super) fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Transfer>> {
    context.find_by_path(ResourceKind::Transfer, "id")
}

/// Removes a transfer and its reversals as if they had never existed.
pub(crate) fn forget(tx: &mut Tx<'_>, id: &str) {
    let Some(transfer) = tx.get::<Transfer>(id) else { return };
    tx.remove::<Transfer>(id);
    for reversal in &transfer.reversals {
        tx.remove::<TransferReversal>(reversal);
    }
    accounting::remove_transfer(tx, &transfer);
    give_back_to_source(tx, &transfer, transfer.reversible());
}

/// Lets other transfers use this much of the transfer's source again.
pub(super) fn give_back_to_source(tx: &mut Tx<'_>, transfer: &Transfer, amount: i64) {
    if let Some(charge) = transfer.source.as_ref().and_then(|id| tx.get::<Charge>(id)) {
        let mut charge = Charge::clone(&charge);
        let history = charge.history.get_or_insert_default();
        // A charge that was seeded again has forgotten its transfers.
        history.transferred = (history.transferred - amount).max(0);
        tx.put(charge);
    }
}

fn destination(context: &Context<'_, '_>) -> StripeResult<Arc<str>> {
    const NAME: &str = "destination";
    let id = context.params.required(NAME)?;
    if !credentials::is_account(id) {
        let mut failure = StripeError::no_such(NAME, id, NAME);
        failure.status = 400;
        return Err(failure);
    }
    if id == context.account() {
        return Err(StripeError::invalid("The 'destination' param cannot be set to your own account.").param(NAME));
    }
    Ok(id.into())
}

/// Finds the charge whose money a transfer passes on.
fn source(context: &Context<'_, '_>, id: &str, currency: Currency) -> StripeResult<Arc<Charge>> {
    let charge = context.tx.get::<Charge>(id);
    let charge = charge.ok_or_else(|| missing(ResourceKind::Charge, id, SOURCE))?;
    if !charge.paid() || !charge.captured {
        let message = format!("Charge {id} has not been captured, so it cannot be the source of a transfer.");
        return Err(StripeError::invalid(message).param(SOURCE));
    }
    if charge.currency != currency {
        let message = format!(
            "The currency of source_transaction's balance transaction ({}) must be the same as the transfer currency ({}).",
            charge.currency.code(),
            currency.code()
        );
        return Err(StripeError::invalid(message).param(SOURCE));
    }
    Ok(charge)
}

/// Takes a transfer's amount from what is left of a charge, and puts both into one group.
fn draw_on(tx: &mut Tx<'_>, charge: &Charge, transfer: &mut Transfer) -> StripeResult<()> {
    let mut charge = charge.clone();
    let (available, currency) = (charge.refundable(), charge.currency);
    let history = charge.history.get_or_insert_default();
    if history.transferred + transfer.amount > available {
        let earlier = match history.transferred {
            0 => String::new(),
            sum => format!(
                " (There is already a transfer using this source, amounting to {}.)",
                currency.show(sum)
            ),
        };
        return Err(StripeError::invalid(format!(
            "Transfers using this transaction as a source must not exceed the source amount of {}.{earlier}",
            currency.show(available)
        )));
    }
    history.transferred += transfer.amount;
    let terms = Arc::make_mut(charge.terms.get_or_insert_default());
    let group: Arc<str> = match (terms.transfer_group.as_deref(), transfer.group.as_deref()) {
        (Some(own), Some(given)) if own != given => {
            let message = "You cannot use `transfer_group` if the `source_transaction` already has one set.";
            return Err(StripeError::invalid(message).param(GROUP));
        }
        (Some(group), _) | (None, Some(group)) => group.into(),
        (None, None) => format!("group_{}", charge.intent.as_ref().unwrap_or(&charge.id)).into(),
    };
    terms.transfer_group = Some(Box::from(&*group));
    transfer.group = Some(group);
    transfer.source = Some(Arc::clone(&charge.id));
    tx.put(charge);
    Ok(())
}
