//! 3-D Secure authentication, as the customer sees it: test endpoints, and a page with two buttons that call them.
//!
//! These requests are attempts like any other, so faults can affect them too. They need no API key, since a customer has none.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, unexpected_state};
use crate::mocks::stripe::declines::{PAYMENT_NOT_AUTHENTICATED, SETUP_NOT_AUTHENTICATED};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    ObjectVersion, PaymentIntent, PaymentMethod, ResourceKind, Setup, SetupStatus, Status,
};
use crate::mocks::stripe::pages;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::confirm::{CustomerPresence, confirm, mark_failed};
use super::{payment_intents, setup_intents};

/// `account` replaces the header `Stripe-Account`, which browsers cannot send. `redirect` asks for a redirect to `return_url`.
const PARAMS: &[&str] = &["account$", "redirect?", "result=succeed|fail"];
const PAGE: &[&str] = &["account$"];

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/test_helpers/payment_intents/{id}/authenticate", "payment_intents.authentication_page", ResourceKind::PaymentIntent, &[],
        PAGE, payment_page).keyless(),
    row(Post, "/v1/test_helpers/payment_intents/{id}/authenticate", "payment_intents.authenticate", ResourceKind::PaymentIntent,
        &["payment_intent_authenticate", "charge"], PARAMS, payment).keyless(),
    row(Get, "/v1/test_helpers/setup_intents/{id}/authenticate", "setup_intents.authentication_page", ResourceKind::Setup, &[],
        PAGE, setup_page).keyless(),
    row(Post, "/v1/test_helpers/setup_intents/{id}/authenticate", "setup_intents.authenticate", ResourceKind::Setup,
        &["setup_intent_authenticate"], PARAMS, setup).keyless(),
];

/// Returns the URL of the authentication page.
pub(crate) fn page_url(context: &Context<'_, '_>, what: &str, id: &str) -> Box<str> {
    context.page_url(&format!("{what}/{id}/authenticate")).into()
}

/// Authenticates a payment, or fails the authentication. With automatic confirmation the card is charged at once; a decline of that
/// charge is no error of this request.
pub(crate) fn payment(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (succeeds, redirects) = read(context)?;
    let before = payment_intents::find_by_path(context)?;
    if before.status != Status::RequiresAction {
        let message = not_asked("PaymentIntent", before.status.as_str());
        return Err(unexpected_state(message, before));
    }
    let mut intent = PaymentIntent::clone(&before);
    let intent = if !succeeds {
        let method = asked(context, intent.method.as_ref())?;
        mark_failed(context, intent, &PAYMENT_NOT_AUTHENTICATED, None, &method)
    } else {
        intent.authenticated = true;
        intent.page = None;
        intent.status = Status::RequiresConfirmation;
        if intent.confirmation_manual {
            context.tx.put(intent)
        } else {
            match confirm(context, intent, None, CustomerPresence::ON_SESSION) {
                Err(failure) if failure.charge.is_some() => context.tx.get(&before.id).expect("it was just put"),
                confirmed => confirmed?,
            }
        }
    };
    context.tx.effect("payment_intent_authenticate", &intent.id);
    let return_url = intent.terms.as_deref().and_then(|terms| terms.return_url.as_deref());
    if let (true, Some(return_url)) = (redirects, return_url) {
        return Ok(OperationResult::Redirect(return_url_with_result(
            return_url,
            "payment_intent",
            &intent.id,
            &intent.client_secret(),
            succeeds,
        )));
    }
    Ok(OperationResult::One(ObjectVersion::PaymentIntent(intent)))
}

/// Authenticates a setup intent, or fails the authentication.
pub(crate) fn setup(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (succeeds, redirects) = read(context)?;
    let before = setup_intents::find_by_path(context)?;
    if before.status != SetupStatus::RequiresAction {
        let message = not_asked("SetupIntent", before.status.as_str());
        return Err(unexpected_state(message, before));
    }
    let setup = Setup::clone(&before);
    let method = asked(context, setup.method.as_ref())?;
    let setup = if succeeds {
        setup_intents::succeed(context, setup, PaymentMethod::clone(&method))?
    } else {
        setup_intents::mark_failed(context, setup, &SETUP_NOT_AUTHENTICATED, &method)
    };
    context.tx.effect("setup_intent_authenticate", &setup.id);
    if let (true, Some(return_url)) = (redirects, setup.return_url.as_deref()) {
        return Ok(OperationResult::Redirect(return_url_with_result(
            return_url,
            "setup_intent",
            &setup.id,
            &setup.client_secret(),
            succeeds,
        )));
    }
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

fn payment_page(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let intent = payment_intents::find_by_path(context)?;
    let amount = intent.currency.show(intent.amount);
    let terms = intent.terms.as_deref();
    let has_return_url = terms.is_some_and(|terms| terms.return_url.is_some());
    Ok(page(
        &format!("a payment of {amount}"),
        &intent.id,
        intent.status.as_str(),
        has_return_url,
    ))
}

fn setup_page(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let setup = setup_intents::find_by_path(context)?;
    let has_return_url = setup.return_url.is_some();
    Ok(page(
        "keeping a card for later",
        &setup.id,
        setup.status.as_str(),
        has_return_url,
    ))
}

fn read(context: &Context<'_, '_>) -> StripeResult<(bool, bool)> {
    let result = context.params.one_of("result", &["succeed", "fail"])?;
    let result = result.ok_or_else(|| StripeError::missing("result"))?;
    let redirects = context.params.boolean("redirect")?.unwrap_or(false);
    Ok((result == "succeed", redirects))
}

/// Finds the payment method that is to be authenticated.
fn asked(context: &Context<'_, '_>, id: Option<&Arc<str>>) -> StripeResult<Arc<PaymentMethod>> {
    let id = id.map(|id| &**id).unwrap_or_default();
    let found = context.tx.get::<PaymentMethod>(id);
    found.ok_or_else(|| StripeError::no_such(ResourceKind::PaymentMethod.word(), id, "payment_method"))
}

fn not_asked(what: &str, status: &str) -> String {
    format!(
        "This {what} could not be authenticated because it has a status of {status}. Only a {what} with one of the following \
         statuses may be authenticated: requires_action."
    )
}

/// Returns the return URL with the parameters that Stripe adds.
fn return_url_with_result(return_url: &str, what: &str, id: &str, secret: &str, succeeds: bool) -> String {
    let separator = if return_url.contains('?') { '&' } else { '?' };
    let status = if succeeds { "succeeded" } else { "failed" };
    format!("{return_url}{separator}{what}={id}&{what}_client_secret={secret}&redirect_status={status}")
}

fn page(what: &str, id: &str, status: &str, has_return_url: bool) -> OperationResult {
    OperationResult::Html(pages::authentication(what, id, status, has_return_url))
}
