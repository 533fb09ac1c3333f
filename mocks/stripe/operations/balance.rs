//! The balance and its transactions.

use std::sync::Arc;

use crate::mocks::stripe::accounting;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page_by};
use crate::mocks::stripe::objects::{
    Balance, BalanceEntry, BalanceTransaction, ObjectVersion, Payout, ResourceKind, key_of,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{StripeRoute, Verb::Get, row};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/balance", "balance.retrieve", ResourceKind::Balance, &[], &[], retrieve),
    row(Get, "/v1/balance_transactions", "balance_transactions.list", ResourceKind::BalanceTransaction, &[], LIST, list).listing(),
    row(Get, "/v1/balance_transactions/{id}", "balance_transactions.retrieve", ResourceKind::BalanceTransaction, &[], &[], transaction),
    row(Get, "/v1/balance/history", "balance.history", ResourceKind::BalanceTransaction, &[], LIST, list).listing(),
    row(Get, "/v1/balance/history/{id}", "balance.history_entry", ResourceKind::BalanceTransaction, &[], &[], transaction),
];

#[rustfmt::skip]
const LIST: &[&str] = &[
    "created{}#", "currency$", "ending_before$", "limit#", "payout$", "source$", "starting_after$", "type$",
];

/// Parses the part of the balance from which a payout or transfer is taken. It is only shown, since all money comes from cards.
pub(super) fn source_type(params: &Params<'_>) -> StripeResult<&'static str> {
    let given = params.one_of("source_type", &["bank_account", "card", "fpx"])?;
    Ok(given.unwrap_or("card"))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let mut balances = accounting::balances(context.tx);
    if balances.0.is_empty() {
        let currency = Currency::parse("usd", "currency")?;
        balances.0.push((Balance { currency, amount: 0 }.into(), 0));
    }
    Ok(OperationResult::One(ObjectVersion::Balance(Arc::new(balances))))
}

fn transaction(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let found = ResourceKind::BalanceTransaction.find(context.tx, context.id);
    let missing = || StripeError::no_such(ResourceKind::BalanceTransaction.word(), context.id, "id");
    Ok(OperationResult::One(found.ok_or_else(missing)?))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let currency = context.params.text("currency")?;
    let currency = currency.map(|code| Currency::parse(code, "currency")).transpose()?;
    let source = context.params.text("source")?;
    let kind = context.params.text("type")?;
    // Only automatic payouts have transactions, and there are none.
    let payout = context.params.text("payout")?;
    if payout.is_some_and(|id| context.tx.get::<Payout>(id).is_some()) {
        let message = "Balance transaction history can only be filtered on automatic transfers, not manual.";
        return Err(StripeError::invalid(message).param("payout"));
    }
    let keep = |m: &BalanceEntry| {
        payout.is_none()
            && created.holds(m.created)
            && currency.is_none_or(|currency| m.currency == currency)
            && source.is_none_or(|id| *m.source == *id)
            && kind.is_none_or(|kind| m.kind() == kind)
    };
    let now = context.now();
    let show = |m| ObjectVersion::BalanceTransaction(BalanceTransaction::at(m, now).into());
    page_by(context, ResourceKind::BalanceTransaction, key_of, keep, show)
}
