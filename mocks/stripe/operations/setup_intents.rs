//! Setup intents.

use std::sync::Arc;

use crate::mocks::stripe::billing::methods;
use crate::mocks::stripe::cards::CardBehavior;
use crate::mocks::stripe::context::{Context, OperationResult, unexpected_state};
use crate::mocks::stripe::declines::Decline;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    AllowedTypes, Failed, ObjectVersion, PaymentMethod, ResourceKind, Setup, SetupStatus,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::authenticate;
use super::intent_terms::{check_types, types};
use super::payment_methods::{self, attached, check_owner, check_reusable};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/setup_intents", "setup_intents.create", ResourceKind::Setup, &["setup_intent"], &[], create),
    row(Get, "/v1/setup_intents", "setup_intents.list", ResourceKind::Setup, &[], &[], list).listing(),
    row(Get, "/v1/setup_intents/{id}", "setup_intents.retrieve", ResourceKind::Setup, &[], &[], retrieve).publishable(),
    row(Post, "/v1/setup_intents/{id}", "setup_intents.update", ResourceKind::Setup, &["setup_intent_update"], &[], update),
    row(Post, "/v1/setup_intents/{id}/confirm", "setup_intents.confirm", ResourceKind::Setup, &["setup_intent_confirm"],
        &["client_attribution_metadata{}", "client_secret$", "expected_payment_method_type$"], confirm).publishable(),
    row(Post, "/v1/setup_intents/{id}/cancel", "setup_intents.cancel", ResourceKind::Setup, &["setup_intent_cancel"], &[], cancel),
    row(Post, "/v1/setup_intents/{id}/verify_microdeposits", "setup_intents.verify_microdeposits", ResourceKind::Setup, &[],
        &["client_secret$"], verify_microdeposits).publishable(),
];

const OPEN: [SetupStatus; 3] = [
    SetupStatus::RequiresPaymentMethod,
    SetupStatus::RequiresConfirmation,
    SetupStatus::RequiresAction,
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let confirms = params.boolean("confirm")?.unwrap_or(false);
    let mut setup = Setup {
        id: context.new_id("seti_"),
        created: context.now(),
        status: SetupStatus::RequiresPaymentMethod,
        customer: None,
        method: None,
        description: None,
        return_url: None,
        types: types(&params)?,
        allowed_types: AllowedTypes::default(),
        failed: None,
        cancellation: None,
        page: None,
        metadata: Metadata::read(&params)?,
    };
    let new_method = merge(context, &mut setup, &params)?;
    context.event("setup_intent.created", Arc::new(setup.clone()));
    let setup = if confirms {
        take(context, setup, new_method)?
    } else {
        new_method.map(|method| context.tx.put(method));
        context.tx.put(setup)
    };
    context.tx.effect("setup_intent", &setup.id);
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let setup = find_by_path(context)?;
    context.check_secret(&setup.client_secret(), "SetupIntent")?;
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut setup = Setup::clone(&*find_by_path(context)?);
    let restricted = ["customer", "payment_method", "payment_method_data"];
    if !OPEN.contains(&setup.status) && restricted.iter().any(|name| params.has(name)) {
        return Err(closed("update", setup.into()));
    }
    setup.metadata.merge(&params)?;
    let new_method = merge(context, &mut setup, &params)?;
    new_method.map(|method| context.tx.put(method));
    let setup = context.tx.put(setup);
    context.tx.effect("setup_intent_update", &setup.id);
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

pub(crate) fn confirm(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut setup = Setup::clone(&*find_by_path(context)?);
    context.check_secret(&setup.client_secret(), "SetupIntent")?;
    if !OPEN.contains(&setup.status) {
        return Err(closed("confirm", setup.into()));
    }
    let new_method = merge(context, &mut setup, &params)?;
    let setup = take(context, setup, new_method)?;
    context.tx.effect("setup_intent_confirm", &setup.id);
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

pub(crate) fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    const REASONS: [&str; 3] = ["abandoned", "duplicate", "requested_by_customer"];
    let reason = context.params.one_of("cancellation_reason", &REASONS)?;
    let before = find_by_path(context)?;
    match before.status {
        SetupStatus::Succeeded => {
            let message = "You cannot cancel this SetupIntent because it has a status of succeeded. Only a SetupIntent with one of \
                           the following statuses may be canceled: `requires_payment_method`, `requires_confirmation`, or \
                           `requires_action`.";
            return Err(unexpected_state(message, before));
        }
        SetupStatus::Canceled => {
            let message = "You cannot cancel this SetupIntent because it is already canceled.";
            return Err(unexpected_state(message, before));
        }
        _ => {}
    }
    let setup = context.tx.put(Setup {
        status: SetupStatus::Canceled,
        cancellation: reason,
        page: None,
        ..Setup::clone(&before)
    });
    context.tx.effect("setup_intent_cancel", &setup.id);
    context.event("setup_intent.canceled", Arc::clone(&setup));
    Ok(OperationResult::One(ObjectVersion::Setup(setup)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let customer = context.params.text("customer")?;
    let method = context.params.text("payment_method")?;
    let keep = |s: &Setup| {
        created.holds(s.created)
            && customer.is_none_or(|id| s.customer.as_deref() == Some(id))
            && method.is_none_or(|id| s.method.as_deref() == Some(id))
    };
    page(context, ResourceKind::Setup, keep, ObjectVersion::Setup)
}

/// Completes a setup intent. The payment method is attached to the customer, if there is one.
pub(crate) fn succeed(
    context: &mut Context<'_, '_>,
    mut setup: Setup,
    mut method: PaymentMethod,
) -> StripeResult<Arc<Setup>> {
    (method.set_up, method.used) = (true, true);
    match &setup.customer {
        Some(customer) if method.customer.is_none() => {
            let method = attached(method, customer)?;
            payment_methods::put_attached(context, method);
        }
        _ => drop(context.tx.put(method)),
    }
    setup.status = SetupStatus::Succeeded;
    setup.failed = None;
    setup.page = None;
    let setup = context.tx.put(setup);
    context.event("setup_intent.succeeded", Arc::clone(&setup));
    methods::set_up(context, &setup);
    Ok(setup)
}

/// Stores a setup intent that failed. It needs another payment method.
pub(crate) fn mark_failed(
    context: &mut Context<'_, '_>,
    mut setup: Setup,
    decline: &'static Decline,
    method: &Arc<PaymentMethod>,
) -> Arc<Setup> {
    setup.status = SetupStatus::RequiresPaymentMethod;
    setup.method = None;
    setup.page = None;
    setup.failed = Some(Box::new(Failed {
        decline,
        charge: None,
        method: Arc::clone(method),
    }));
    let setup = context.tx.put(setup);
    context.event("setup_intent.setup_failed", Arc::clone(&setup));
    setup
}

/// Returns the error that a setup intent has ended.
fn closed(verb: &str, setup: Arc<Setup>) -> Box<StripeError> {
    let end = match setup.status {
        SetupStatus::Canceled => "been canceled",
        _ => "already succeeded",
    };
    unexpected_state(
        format!("You cannot {verb} this SetupIntent because it has {end}."),
        setup,
    )
}

/// Refuses to verify a bank account by its deposits, since a setup intent here never waits for that.
fn verify_microdeposits(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let setup = find_by_path(context)?;
    let message = format!(
        "This SetupIntent cannot be actioned on because it has a status of {}. Only a SetupIntent with one of the following \
         statuses may be actioned on: [\"requires_action\"].",
        setup.status.as_str()
    );
    Err(StripeError::invalid(message).code("intent_invalid_state").intent(setup))
}

pub(crate) fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Setup>> {
    context.find_by_path(ResourceKind::Setup, "intent")
}

/// Confirms a setup intent, or asks the customer to authenticate. Declines a card that cannot be attached to a customer.
fn take(
    context: &mut Context<'_, '_>,
    mut setup: Setup,
    new_method: Option<PaymentMethod>,
) -> StripeResult<Arc<Setup>> {
    let Some(id) = setup.method.clone() else {
        let message = "You cannot confirm this SetupIntent because it's missing a payment method. You can either update the \
                       SetupIntent with a payment method and then confirm it again, or confirm it again directly with a \
                       payment method or ConfirmationToken.";
        return Err(unexpected_state(message, Arc::new(setup)));
    };
    let stored = || {
        context
            .tx
            .get::<PaymentMethod>(&id)
            .map(|method| PaymentMethod::clone(&method))
    };
    let method = new_method.or_else(stored);
    let mut method =
        method.ok_or_else(|| StripeError::no_such(ResourceKind::PaymentMethod.word(), &id, "payment_method"))?;
    check_reusable(&method)?;
    check_owner(
        context,
        &method,
        setup.customer.as_ref(),
        ResourceKind::Setup,
        &setup.id,
    )?;
    match method.card.test.behaviour {
        CardBehavior::Declines(decline) => {
            method.used = true;
            let method = context.tx.put(method);
            let setup = mark_failed(context, setup, decline, &method);
            let failure = StripeError::card(decline).intent(setup);
            Err(failure.method(ObjectVersion::PaymentMethod(method).plain()))
        }
        CardBehavior::Authenticates { .. } => {
            context.tx.put(method);
            setup.status = SetupStatus::RequiresAction;
            setup.page = Some(authenticate::page_url(context, "setup_intents", &setup.id));
            let setup = context.tx.put(setup);
            context.event("setup_intent.requires_action", Arc::clone(&setup));
            Ok(setup)
        }
        CardBehavior::Succeeds | CardBehavior::DeclinesLater(_) => succeed(context, setup, method),
    }
}

/// Merges the parameters that create, update and confirm share. Returns the payment method if it is not stored yet.
fn merge(context: &mut Context<'_, '_>, setup: &mut Setup, params: &Params<'_>) -> StripeResult<Option<PaymentMethod>> {
    check_types(params)?;
    setup.allowed_types.merge(params)?;
    if let Some(id) = params.text("customer")? {
        setup.customer = Some(Arc::clone(&context.customer(id, "customer")?.id));
    }
    params.change("description")?.apply(&mut setup.description);
    params.change("return_url")?.apply(&mut setup.return_url);
    match payment_methods::given(context, params)? {
        FieldChange::Keep => Ok(None),
        FieldChange::Clear => {
            setup.method = None;
            setup.status = SetupStatus::RequiresPaymentMethod;
            Ok(None)
        }
        FieldChange::Set(method) => {
            check_owner(
                context,
                &method,
                setup.customer.as_ref(),
                ResourceKind::Setup,
                &setup.id,
            )?;
            setup.method = Some(Arc::clone(&method.id));
            if OPEN.contains(&setup.status) {
                setup.status = SetupStatus::RequiresConfirmation;
            }
            Ok(Some(method))
        }
    }
}
