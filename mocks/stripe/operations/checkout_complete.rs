//! Completes checkout sessions, as a customer does: a test endpoint, and a page with a button that calls it.
//!
//! These requests are attempts like any other, so faults can affect them too. They need no API key, since a customer has none. If the
//! card requires authentication, it is authenticated as well.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, ChosenDiscounts};
use crate::mocks::stripe::billing::{collect, post_payment, schedule};
use crate::mocks::stripe::cards::CardBehavior;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::due::{self, WorkKind};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::expand::shown;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    BillingTask, CaptureMethod, Charge, Customer, DiscountOwner, IntentTerms, Invoice, ObjectVersion, PaymentIntent,
    PaymentLink, PaymentMethod, PaymentTypes, ResourceKind, Session, SessionLine, SessionMode, SessionStatus, Setup,
    SetupStatus, Status,
};
use crate::mocks::stripe::pages;

use super::checkout::{check_open, find_by_path};
use super::checkout_buyer::{self, customer};
use super::confirm::{CustomerPresence, confirm};
use super::payment_methods::{self, attached};
use super::subscription_terms::{ExtraInvoiceItem, NewItem};
use super::subscriptions::{self, NewSubscription};
use super::{payment_links, setup_intents};

/// Shows the checkout page.
pub(crate) fn show(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let session = find_by_path(context)?;
    Ok(OperationResult::Html(pages::checkout(context.tx, &session, None)))
}

/// Completes a session, and sends a browser on to the application.
pub(crate) fn complete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let redirects = context.params.boolean("redirect")?.unwrap_or(false);
    let session = pay_session(context, &*find_by_path(context)?)?;
    match session.url_after_payment().filter(|_| redirects) {
        Some(url) => Ok(OperationResult::Redirect(url)),
        None => Ok(OperationResult::One(ObjectVersion::Session(session))),
    }
}

/// Completes a session with the buyer's entries in the request.
pub(super) fn pay_session(context: &mut Context<'_, '_>, before: &Session) -> StripeResult<Arc<Session>> {
    let params = context.params.clone();
    check_open(before, "completed")?;
    let link = before
        .payment_link
        .as_deref()
        .and_then(|id| context.tx.get::<PaymentLink>(id));
    link.as_deref().map_or(Ok(()), payment_links::check_active)?;
    let card = params.entered("payment_method")?.unwrap_or("pm_card_visa");
    let method = context.method(card, "payment_method")?;
    let customer = before.customer.as_ref().or(method.customer.as_ref());
    payment_methods::check_owner(context, &method, customer, ResourceKind::PaymentIntent, "")?;
    payment_methods::check_reusable(&method)?;
    let mut session = before.clone();
    session.buyer = Some(Box::new(checkout_buyer::read(context, before)?));
    match session.mode {
        SessionMode::Payment => pay(context, &mut session, method)?,
        SessionMode::Setup => set_up(context, &mut session, method)?,
        SessionMode::Subscription => subscribe(context, &mut session, method)?,
    }
    session.status = SessionStatus::Complete;
    due::cancel(
        context.tx,
        &WorkKind::Billing(BillingTask::ExpireSession(Arc::clone(&session.id))),
    );
    let session = context.tx.put(session);
    context.tx.effect("checkout_session_complete", &session.id);
    context.event("checkout.session.completed", Arc::clone(&session));
    report_balance_transaction(context, &session);
    if let Some(link) = link {
        payment_links::count_payment(context, link);
    }
    Ok(session)
}

/// Creates the `charge.updated` that follows a Checkout payment at Stripe, where the balance transaction comes late.
fn report_balance_transaction(context: &mut Context<'_, '_>, session: &Session) {
    let charge = (session.intent.as_deref()).and_then(|id| context.tx.get::<PaymentIntent>(id)?.charge.clone());
    if let Some(charge) = charge
        .and_then(|id| context.tx.get::<Charge>(&id))
        .filter(|charge| charge.captured)
    {
        let before = shown(context.tx, Arc::clone(&charge)).with_value("balance_transaction", serde_json::Value::Null);
        context.changed_from("charge.updated", before, charge);
    }
}

/// Pays for a session with a payment intent. After a decline the intent stays, so that another card can be tried.
fn pay(context: &mut Context<'_, '_>, session: &mut Session, method: PaymentMethod) -> StripeResult<()> {
    let terms = Arc::clone(&session.terms);
    let needs_customer = terms.setup_future_usage.is_some() || session.options.invoice.is_some();
    // A customer who was deleted in the meantime does not stop a plain payment.
    let has_customer = (session.customer.as_deref()).is_some_and(|id| context.customer(id, "customer").is_ok());
    if session.creates_customer || needs_customer || has_customer {
        customer(context, session)?;
    }
    if session.total == 0 {
        session.paid = true;
        return settle(context, session);
    }
    let existing = session
        .intent
        .as_deref()
        .and_then(|id| context.tx.get::<PaymentIntent>(id));
    let existing = existing.filter(|intent| intent.status == Status::RequiresPaymentMethod);
    let intent = match existing {
        Some(intent) => PaymentIntent::clone(&intent),
        None => {
            let intent = intent(context, session);
            session.intent = Some(Arc::clone(&intent.id));
            context.event("payment_intent.created", Arc::new(intent.clone()));
            intent
        }
    };
    let intent = PaymentIntent {
        method: Some(Arc::clone(&method.id)),
        status: Status::RequiresConfirmation,
        authenticated: asks(&method),
        customer: session.customer.clone(),
        ..intent
    };
    match confirm(context, intent, Some(method), CustomerPresence::ON_SESSION) {
        Ok(intent) => {
            session.paid = intent.status == Status::Succeeded;
            settle(context, session)
        }
        Err(failure) => {
            if failure.charge.is_some() {
                // The session stays open, and keeps the payment intent.
                let mut open = session.clone();
                open.buyer = None;
                context.tx.put(open);
            }
            Err(failure)
        }
    }
}

/// Returns whether a card requires authentication.
fn asks(method: &PaymentMethod) -> bool {
    matches!(method.card.test.behaviour, CardBehavior::Authenticates { .. })
}

fn intent(context: &mut Context<'_, '_>, session: &Session) -> PaymentIntent {
    let terms = &session.terms;
    PaymentIntent {
        id: context.new_id("pi_"),
        created: context.now(),
        amount: session.total,
        amount_received: 0,
        currency: session
            .currency
            .unwrap_or(crate::mocks::stripe::currency::Currency::USD),
        status: Status::RequiresPaymentMethod,
        capture_method: if terms.manual {
            CaptureMethod::Manual
        } else {
            CaptureMethod::Automatic
        },
        confirmation_manual: false,
        types: PaymentTypes::Card,
        customer: session.customer.clone(),
        method: None,
        charge: None,
        description: terms.description.as_deref().map(Into::into),
        metadata: terms.metadata.clone(),
        failed: None,
        canceled: None,
        authenticated: false,
        page: None,
        terms: Some(Arc::new(IntentTerms {
            receipt_email: terms.receipt_email.clone(),
            shipping: terms.shipping.clone(),
            statement_descriptor: terms.statement_descriptor.clone(),
            statement_descriptor_suffix: terms.statement_descriptor_suffix.clone(),
            transfer_group: terms.transfer_group.clone(),
            setup_future_usage: terms.setup_future_usage,
            ..IntentTerms::default()
        })),
    }
}

fn chosen(session: &Session) -> Vec<ChosenDiscounts> {
    let chosen = session
        .discount
        .iter()
        .map(|(coupon, promotion)| ChosenDiscounts::Coupon(Arc::clone(coupon), promotion.clone()));
    chosen.collect()
}

/// Redeems the discount of a one-time payment, and creates its invoice.
fn settle(context: &mut Context<'_, '_>, session: &mut Session) -> StripeResult<()> {
    let owner = DiscountOwner::Session(Arc::clone(&session.id));
    let now = context.now();
    session.redeemed = discounts::redeem(context, chosen(session), &owner, session.customer.as_ref(), now).pop();
    if let (Some(data), Some(customer)) = (&session.options.invoice, &session.customer) {
        let customer = context.customer(customer, "customer")?;
        session.invoice = Some(post_payment::invoice(context, session, &customer, data));
    }
    Ok(())
}

fn set_up(context: &mut Context<'_, '_>, session: &mut Session, method: PaymentMethod) -> StripeResult<()> {
    if session.creates_customer {
        customer(context, session)?;
    }
    if let CardBehavior::Declines(decline) = method.card.test.behaviour {
        return Err(StripeError::card(decline));
    }
    let setup = Setup {
        status: SetupStatus::RequiresConfirmation,
        method: Some(Arc::clone(&method.id)),
        description: session.terms.description.as_deref().map(Into::into),
        metadata: session.terms.metadata.clone(),
        ..Setup::new(context.new_id("seti_"), context.now(), session.customer.clone())
    };
    context.event("setup_intent.created", Arc::new(setup.clone()));
    let setup = setup_intents::succeed(context, setup, method)?;
    session.setup = Some(Arc::clone(&setup.id));
    Ok(())
}

/// Creates the subscription, and pays its first invoice. If the payment fails, everything is rolled back.
fn subscribe(context: &mut Context<'_, '_>, session: &mut Session, method: PaymentMethod) -> StripeResult<()> {
    let customer = customer(context, session)?;
    let now = schedule::now(context, customer.clock.as_ref());
    let authenticated = asks(&method);
    let method = attached(method, &customer.id).inspect_err(|_| context.tx.discard())?;
    let method = payment_methods::put_attached(context, method);
    let plan = plan(context, session, &customer, &method.id, now);
    let (id, open) = subscriptions::begin(context, plan, &customer, now);
    if let Some(open) = open
        && let Err(failure) = collect::pay_with_authentication(
            context,
            &open,
            &method.id,
            CustomerPresence::ON_SESSION,
            authenticated,
            now,
        )
    {
        context.tx.discard();
        return Err(failure.plain());
    }
    let subscription = subscriptions::finish_creation(context, &id);
    session.invoice = subscription.latest_invoice.clone();
    let invoice = session.invoice.as_deref().and_then(|id| context.tx.get::<Invoice>(id));
    session.redeemed = invoice.and_then(|invoice| invoice.discounts.first().cloned());
    session.subscription = Some(id);
    session.paid = true;
    Ok(())
}

fn plan(
    context: &mut Context<'_, '_>,
    session: &Session,
    customer: &Arc<Customer>,
    method: &Arc<str>,
    now: i64,
) -> NewSubscription {
    let lines: Vec<_> = session
        .lines
        .iter()
        .filter_map(|id| context.tx.get::<SessionLine>(id))
        .collect();
    let (mut items, mut extra) = (Vec::new(), Vec::new());
    for line in lines {
        if line.price.recurring.is_some() {
            items.push(NewItem {
                id: context.new_id("si_"),
                price: Arc::clone(&line.price),
                quantity: line.quantity,
                discounts: Vec::new(),
                metadata: line.metadata.clone(),
            });
        } else {
            extra.push(ExtraInvoiceItem {
                price: Arc::clone(&line.price),
                quantity: line.quantity,
                discountable: true,
                metadata: Metadata::default(),
            });
        }
    }
    let mut subscription = subscriptions::blank(context, customer, &items, session.terms.trial(now), now);
    subscription.automatic_tax = session.options.automatic_tax;
    subscription.flexible = !session.terms.is_classic;
    subscription.default_method = Some(Arc::clone(method));
    subscription.description.clone_from(&session.terms.description);
    subscription.metadata = session.terms.metadata.clone();
    subscription.missing_payment_method = session
        .terms
        .missing_payment_method
        .unwrap_or(subscription.missing_payment_method);
    NewSubscription {
        subscription,
        items,
        discounts: chosen(session),
        extra,
    }
}

/// Expires a session at its `expires_at`.
pub(crate) fn expire(context: &mut Context<'_, '_>, id: &str) {
    let found = ResourceKind::Session.find(context.tx, id);
    if let Some(ObjectVersion::Session(session)) = found
        && session.status == SessionStatus::Open
    {
        super::checkout::expired(context, &session);
    }
}
