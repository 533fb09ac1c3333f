//! Confirms payment intents. All payments of an intent go through this step.

use std::sync::Arc;

use crate::mocks::stripe::billing::collect;
use crate::mocks::stripe::cards::CardBehavior;
use crate::mocks::stripe::context::{Context, unexpected_state};
use crate::mocks::stripe::declines::{AUTHENTICATION, Decline, NOT_HANDLED};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    ChargeTerms, Failed, IntentTerms, ObjectVersion, PaymentIntent, PaymentMethod, ResourceKind, Status,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::payment::{self, ChargeOrder};

use super::authenticate;
use super::payment_methods::{self, check_owner, check_reusable};

/// Whether the customer can authenticate during a confirmation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CustomerPresence {
    /// The customer is absent.
    off_session: bool,
    /// The caller cannot handle an authentication.
    error_on_requires_action: bool,
}

/// The issuer's response to a confirmation.
pub(crate) enum ConfirmResult {
    Taken,
    RequiresAuthentication,
    Refused(&'static Decline),
}

impl CustomerPresence {
    /// The customer is absent.
    pub(crate) const OFF_SESSION: Self = Self {
        off_session: true,
        error_on_requires_action: false,
    };

    /// The customer is present.
    pub(crate) const ON_SESSION: Self = Self {
        off_session: false,
        error_on_requires_action: false,
    };

    pub(crate) fn read(params: &Params<'_>) -> StripeResult<Self> {
        // `off_session` also accepts the older values `one_off` and `recurring`.
        let off_session = match params.text("off_session")? {
            Some("one_off" | "recurring") => true,
            _ => params.boolean("off_session")?.unwrap_or(false),
        };
        Ok(Self {
            off_session,
            error_on_requires_action: params.boolean("error_on_requires_action")?.unwrap_or(false),
        })
    }
}

/// Confirms a payment intent, stores its new version and returns it. A decline stores the intent too, and returns an error.
/// `new_method` is a payment method that the same request created, and that is not stored yet.
pub(crate) fn confirm(
    context: &mut Context<'_, '_>,
    mut intent: PaymentIntent,
    new_method: Option<PaymentMethod>,
    presence: CustomerPresence,
) -> StripeResult<Arc<PaymentIntent>> {
    let method = method_of(context, &intent, new_method)?;
    intent.page = None;
    let response = match context.forced_decline() {
        Some(decline) => ConfirmResult::Refused(decline),
        None => card_response(&method, presence, intent.authenticated),
    };
    let event_type = match response {
        ConfirmResult::Refused(decline) => return Err(refused(context, intent, method, decline)),
        ConfirmResult::RequiresAuthentication => {
            context.tx.put(method);
            intent.status = Status::RequiresAction;
            intent.page = Some(Box::new(authenticate::page_url(context, "payment_intents", &intent.id)));
            "payment_intent.requires_action"
        }
        ConfirmResult::Taken => {
            let order = order(context, &intent, &method);
            let charge = payment::charge(context, order, None);
            keep(context, method, &intent);
            intent.took(&charge);
            match intent.status {
                Status::Succeeded => "payment_intent.succeeded",
                _ => "payment_intent.amount_capturable_updated",
            }
        }
    };
    let intent = context.tx.put(intent);
    context.event(event_type, Arc::clone(&intent));
    collect::mark_paid_by_intent(context, &intent);
    Ok(intent)
}

/// Finds the payment method of an intent, and checks that the intent can use it.
fn method_of(
    context: &Context<'_, '_>,
    intent: &PaymentIntent,
    new_method: Option<PaymentMethod>,
) -> StripeResult<PaymentMethod> {
    let Some(id) = &intent.method else {
        let way_out = match &intent.customer {
            None => "You can either update the PaymentIntent with a payment method and then confirm it again, or confirm it \
                     again directly with a payment method or ConfirmationToken."
                .to_owned(),
            Some(customer) => format!(
                "To confirm the PaymentIntent with {customer}, specify a payment method attached to this customer along with the \
                 customer ID."
            ),
        };
        let message = format!("You cannot confirm this PaymentIntent because it's missing a payment method. {way_out}");
        return Err(unexpected_state(message, Arc::new(intent.clone())));
    };
    let stored = || context.tx.get::<PaymentMethod>(id).map(|m| PaymentMethod::clone(&m));
    let method = new_method.or_else(stored);
    let method = method.ok_or_else(|| StripeError::no_such("PaymentMethod", id, "payment_method"))?;
    check_reusable(&method)?;
    let customer = intent.customer.as_ref();
    check_owner(context, &method, customer, ResourceKind::PaymentIntent, &intent.id)?;
    Ok(method)
}

/// Returns how the card responds to a payment or a setup.
pub(crate) fn card_response(method: &PaymentMethod, presence: CustomerPresence, authenticated: bool) -> ConfirmResult {
    let (unless_set_up, then) = match method.card.test.behaviour {
        CardBehavior::Succeeds => return ConfirmResult::Taken,
        CardBehavior::Declines(decline) | CardBehavior::DeclinesLater(decline) => {
            return ConfirmResult::Refused(decline);
        }
        CardBehavior::Authenticates { unless_set_up, then } => (unless_set_up, then),
    };
    let is_exempt = presence.off_session && unless_set_up && method.set_up;
    match then {
        Some(decline) if authenticated || is_exempt => ConfirmResult::Refused(decline),
        None if authenticated || is_exempt => ConfirmResult::Taken,
        _ if presence.off_session => ConfirmResult::Refused(&AUTHENTICATION),
        _ if presence.error_on_requires_action => ConfirmResult::Refused(&NOT_HANDLED),
        _ => ConfirmResult::RequiresAuthentication,
    }
}

/// Stores the failed charge and the intent, which needs another payment method. Returns the error. Nothing is charged without the
/// authentication that the card requires.
fn refused(
    context: &mut Context<'_, '_>,
    intent: PaymentIntent,
    mut method: PaymentMethod,
    decline: &'static Decline,
) -> Box<StripeError> {
    let mut failure = StripeError::card(decline);
    if *decline != AUTHENTICATION {
        let order = order(context, &intent, &method);
        failure.charge = Some(Arc::clone(&payment::charge(context, order, Some(decline)).id));
    }
    method.used = true;
    let method = context.tx.put(method);
    let intent = mark_failed(context, intent, decline, failure.charge.as_ref(), &method);
    failure
        .intent(intent)
        .method(ObjectVersion::PaymentMethod(method).plain())
}

/// Stores a payment intent whose payment failed. It needs another payment method.
pub(crate) fn mark_failed(
    context: &mut Context<'_, '_>,
    mut intent: PaymentIntent,
    decline: &'static Decline,
    charge: Option<&Arc<str>>,
    method: &Arc<PaymentMethod>,
) -> Arc<PaymentIntent> {
    intent.status = Status::RequiresPaymentMethod;
    intent.method = None;
    intent.authenticated = false;
    intent.page = None;
    if let Some(charge) = charge {
        intent.charge = Some(Arc::clone(charge));
    }
    intent.failed = Some(Box::new(Failed {
        decline,
        charge: charge.cloned(),
        method: Arc::clone(method),
    }));
    let intent = context.tx.put(intent);
    context.event("payment_intent.payment_failed", Arc::clone(&intent));
    intent
}

/// Stores the payment method after its charge: attached if the intent saves it, otherwise it can never be used again.
fn keep(context: &mut Context<'_, '_>, mut method: PaymentMethod, intent: &PaymentIntent) {
    let future_usage = intent.future_usage();
    method.used = true;
    method.set_up |= future_usage == Some("off_session");
    match (&method.customer, &intent.customer) {
        (Some(_), _) => {}
        (None, Some(customer)) if future_usage.is_some() => {
            method.customer = Some(Arc::clone(customer));
            payment_methods::put_attached(context, method);
            return;
        }
        (None, _) => method.spent = true,
    }
    context.tx.put(method);
}

fn order(context: &mut Context<'_, '_>, intent: &PaymentIntent, method: &PaymentMethod) -> ChargeOrder {
    ChargeOrder {
        id: context.new_id("ch_"),
        amount: intent.amount,
        currency: intent.currency,
        capture: !intent.is_held(),
        card: method.card,
        authenticated: intent.authenticated,
        customer: intent.customer.clone(),
        intent: Some(Arc::clone(&intent.id)),
        method: Some(Arc::clone(&method.id)),
        description: intent.description.clone(),
        metadata: intent.metadata.clone(),
        billing: method.billing.clone(),
        terms: intent.terms.as_deref().and_then(charge_terms),
    }
}

/// Returns the fields that a charge copies from its intent.
fn charge_terms(terms: &IntentTerms) -> Option<Arc<ChargeTerms>> {
    let any = terms.receipt_email.is_some()
        || terms.shipping.is_some()
        || terms.statement_descriptor.is_some()
        || terms.statement_descriptor_suffix.is_some()
        || terms.transfer_group.is_some();
    any.then(|| {
        Arc::new(ChargeTerms {
            receipt_email: terms.receipt_email.clone(),
            shipping: terms.shipping.clone(),
            statement_descriptor: terms.statement_descriptor.clone(),
            statement_descriptor_suffix: terms.statement_descriptor_suffix.clone(),
            transfer_group: terms.transfer_group.clone(),
            fraud_report: None,
        })
    })
}
