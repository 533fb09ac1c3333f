//! Accounts. Every well-formed id exists. They cannot be connected by an API call, so their list is empty.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::credentials;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page_of;
use crate::mocks::stripe::objects::{Account, ObjectVersion, ResourceKind};
use crate::mocks::stripe::routes::{StripeRoute, Verb::Get, row};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/account", "account.retrieve", ResourceKind::Account, &[], &[], retrieve),
    row(Get, "/v1/accounts", "accounts.list", ResourceKind::Account, &[], &[], list).listing(),
    row(Get, "/v1/accounts/{id}", "accounts.retrieve", ResourceKind::Account, &[], &[], retrieve_by_id),
];

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(shown(context.account()))
}

fn retrieve_by_id(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    if !credentials::is_account(context.id) {
        let word = ResourceKind::Account.word();
        return Err(StripeError::no_such(word, context.id, "account"));
    }
    Ok(shown(context.id))
}

fn shown(id: &str) -> OperationResult {
    OperationResult::One(ObjectVersion::Account(Arc::new(Account(id.into()))))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    page_of(context, ResourceKind::Account, Vec::new())
}
