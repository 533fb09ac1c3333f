//! Parses the parameters that create, update and confirm of a payment intent share.

use std::sync::{Arc, LazyLock};

use crate::mocks::stripe::context::Context;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    CaptureMethod, CardTerms, IntentTerms, PaymentIntent, PaymentMethod, PaymentTypes, ResourceKind, Shipping, Status,
};
use crate::mocks::stripe::parameter::Parameter;
use crate::mocks::stripe::params::{FieldChange, Params};

use super::payment_methods::{self, check_owner};

/// Merges the parameters that create, update and confirm share.
pub(crate) fn merge(context: &Context<'_, '_>, intent: &mut PaymentIntent, params: &Params<'_>) -> StripeResult<()> {
    const CAPTURE: [&str; 3] = ["automatic", "automatic_async", "manual"];
    const TERMS: [&str; 9] = [
        "allowed_payment_method_types",
        "payment_method_options",
        "receipt_email",
        "return_url",
        "setup_future_usage",
        "shipping",
        "statement_descriptor",
        "statement_descriptor_suffix",
        "transfer_group",
    ];
    check_types(params)?;
    if let Some(method) = params.one_of("capture_method", &CAPTURE)? {
        intent.capture_method = CaptureMethod::named(method);
    }
    if let Some(id) = params.text("customer")? {
        intent.customer = Some(Arc::clone(&context.customer(id, "customer")?.id));
    }
    params.change("description")?.apply(&mut intent.description);
    if TERMS.iter().any(|name| params.has(name)) {
        let mut terms = intent.terms.as_deref().cloned().unwrap_or_default();
        merge_terms(&mut terms, params)?;
        intent.terms = Some(terms.into());
    }
    Ok(())
}

/// The parameters of `payment_method_options[card]`. Those without a field in `CardTerms` have no effect.
#[rustfmt::skip]
static OF_CARDS: LazyLock<Vec<Parameter>> = LazyLock::new(|| {
    let known = [
        "capture_method=|manual", "cvc_token$", "installments{}", "mandate_options{}", "network$",
        "request_extended_authorization=if_available|never", "request_incremental_authorization=if_available|never",
        "request_multicapture=if_available|never", "request_overcapture=if_available|never",
        "request_three_d_secure=any|automatic|challenge", "require_cvc_recollection?",
        "setup_future_usage=|none|off_session|on_session", "statement_descriptor_suffix_kana$",
        "statement_descriptor_suffix_kanji$", "three_d_secure{}",
    ];
    known.map(Parameter::read).into()
});

/// The parameters that list types of payment methods. Newer API versions use the second.
const TYPES: [&str; 2] = ["payment_method_types", "allowed_payment_method_types"];

/// Refuses an intent that does not allow cards.
pub(crate) fn check_types(params: &Params<'_>) -> StripeResult<()> {
    // Stripe.js names the type that its caller asked for, as with `confirmCardPayment`.
    const EXPECTED: &str = "expected_payment_method_type";
    if params.text(EXPECTED)?.is_some_and(|expected| expected != "card") {
        return Err(params.unmodelled(EXPECTED));
    }
    for name in TYPES {
        if matches!(params.nested_change(name)?, FieldChange::Set(_)) && !params.list(name)?.contains(&"card") {
            let message = format!("Only payments by card are modelled here: `{name}` has to include `card`.");
            return Err(StripeError::invalid(message).unmodelled_param(name));
        }
    }
    Ok(())
}

fn merge_terms(terms: &mut IntentTerms, params: &Params<'_>) -> StripeResult<()> {
    params.change("receipt_email")?.apply(&mut terms.receipt_email);
    params.change("return_url")?.apply(&mut terms.return_url);
    params.change("transfer_group")?.apply(&mut terms.transfer_group);
    params
        .change("statement_descriptor")?
        .apply(&mut terms.statement_descriptor);
    params
        .change("statement_descriptor_suffix")?
        .apply(&mut terms.statement_descriptor_suffix);
    match params.change("setup_future_usage")? {
        FieldChange::Keep => {}
        FieldChange::Clear => terms.setup_future_usage = None,
        FieldChange::Set(_) => {
            terms.setup_future_usage = params.one_of("setup_future_usage", &["off_session", "on_session"])?;
        }
    }
    terms.allowed_types.merge(params)?;
    merge_card(&mut terms.card, params)?;
    Shipping::change(&mut terms.shipping, params)
}

fn merge_card(card: &mut CardTerms, params: &Params<'_>) -> StripeResult<()> {
    let Some(options) = params.nested("payment_method_options")? else {
        return Ok(());
    };
    let given = match options.nested_change("card")? {
        FieldChange::Keep => return Ok(()),
        FieldChange::Clear => {
            *card = CardTerms::default();
            return Ok(());
        }
        FieldChange::Set(given) => given,
    };
    given.check(&OF_CARDS, false)?;
    match given.change("capture_method")? {
        FieldChange::Keep => {}
        FieldChange::Clear => card.manual = false,
        FieldChange::Set(_) => card.manual = true,
    }
    match given.change("setup_future_usage")? {
        FieldChange::Keep => {}
        FieldChange::Clear => card.setup_future_usage = None,
        FieldChange::Set(_) => {
            card.setup_future_usage = given.one_of("setup_future_usage", &["none", "off_session", "on_session"])?;
        }
    }
    if let Some(asked) = given.one_of("request_three_d_secure", &["any", "automatic", "challenge"])? {
        card.request_three_d_secure = Some(asked);
    }
    Ok(())
}

/// Parses which types of payment methods a new intent accepts: those of the account, if the request lists none.
pub(crate) fn types(params: &Params<'_>) -> StripeResult<PaymentTypes> {
    let listed = TYPES.iter().any(|name| params.has(name));
    let (enabled, redirects) = match params.nested("automatic_payment_methods")? {
        None => (!listed, None),
        Some(given) => {
            given.only("allow_redirects enabled")?;
            let redirects = given.one_of("allow_redirects", &["always", "never"])?;
            (given.boolean("enabled")? == Some(true), redirects)
        }
    };
    Ok(match enabled {
        true => PaymentTypes::Automatic {
            redirects: redirects != Some("never"),
        },
        false => PaymentTypes::Card,
    })
}

/// Parses `payment_method` or `payment_method_data`. Returns the payment method if it is not stored yet.
pub(crate) fn choose_method(
    context: &mut Context<'_, '_>,
    intent: &mut PaymentIntent,
    params: &Params<'_>,
) -> StripeResult<Option<PaymentMethod>> {
    match payment_methods::given(context, params)? {
        FieldChange::Keep => Ok(None),
        FieldChange::Clear => {
            intent.method = None;
            intent.authenticated = false;
            intent.status = Status::RequiresPaymentMethod;
            Ok(None)
        }
        FieldChange::Set(method) => {
            check_owner(
                context,
                &method,
                intent.customer.as_ref(),
                ResourceKind::PaymentIntent,
                &intent.id,
            )?;
            if intent.method.as_ref() != Some(&method.id) {
                intent.authenticated = false;
            }
            intent.method = Some(Arc::clone(&method.id));
            intent.status = Status::RequiresConfirmation;
            Ok(Some(method))
        }
    }
}
