//! Checkout sessions. `checkout_complete` lets a customer complete one.

use std::sync::Arc;

use time::OffsetDateTime;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::due::{self, WorkKind};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, members, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{BillingTask, ObjectVersion, ResourceKind, Session, SessionMode, SessionStatus};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::checkout_terms as terms;
use super::{checkout_complete, checkout_options};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/checkout/sessions", "checkout_sessions.create", ResourceKind::Session, &["checkout_session"],
        &["allowed_payment_method_types", "custom_fields"], create),
    row(Get, "/v1/checkout/sessions", "checkout_sessions.list", ResourceKind::Session, &[], &["payment_link"], list).listing(),
    row(Get, "/v1/checkout/sessions/{id}", "checkout_sessions.retrieve", ResourceKind::Session, &[], &[], retrieve),
    row(Post, "/v1/checkout/sessions/{id}", "checkout_sessions.update", ResourceKind::Session, &["checkout_session_update"], &[], update),
    row(Post, "/v1/checkout/sessions/{id}/expire", "checkout_sessions.expire", ResourceKind::Session, &["checkout_session_expire"], &[], expire),
    row(Get, "/v1/checkout/sessions/{id}/line_items", "checkout_sessions.line_items", ResourceKind::SessionLine, &[],
        &[], line_items).listing(),
    row(Get, "/v1/test_helpers/checkout/sessions/{id}/complete", "checkout_sessions.page", ResourceKind::Session, &[],
        &["account$"], checkout_complete::show).keyless(),
    row(Post, "/v1/test_helpers/checkout/sessions/{id}/complete", "checkout_sessions.complete", ResourceKind::Session,
        &["checkout_session_complete", "charge"], &["account$", "address{}", "custom_fields{}", "email$", "name$", "payment_method$", "redirect?", "tax_id{}"],
        checkout_complete::complete).keyless(),
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mode = match params.one_of("mode", &["payment", "setup", "subscription"])? {
        None => return Err(StripeError::missing("mode")),
        Some("payment") => SessionMode::Payment,
        Some("setup") => SessionMode::Setup,
        Some(_) => SessionMode::Subscription,
    };
    let mut session = read(context, mode)?;
    terms::urls(&mut session, &params)?;
    terms::lines(context, &mut session, &params, context.now())?;
    let session = open(context, session);
    context.tx.effect("checkout_session", &session.id);
    Ok(OperationResult::One(ObjectVersion::Session(session)))
}

pub(super) fn new_id(context: &mut Context<'_, '_>) -> Arc<str> {
    format!("cs_test_{}", context.new_id("").trim_start_matches('_')).into()
}

/// Parses a session without its URLs and its lines.
pub(super) fn read(context: &mut Context<'_, '_>, mode: SessionMode) -> StripeResult<Session> {
    let params = context.params.clone();
    let now = context.now();
    let customer = match (params.text("customer")?, params.has("customer_email")) {
        (Some(_), true) => {
            let message = "You may only specify one of these parameters: customer, customer_email.";
            return Err(StripeError::invalid(message).param("customer"));
        }
        (Some(id), false) => Some(context.customer(id, "customer")?),
        (None, _) => None,
    };
    let session = Session {
        created: now,
        expires_at: terms::expiry(&params, now)?,
        mode,
        status: SessionStatus::Open,
        paid: false,
        page: None,
        ui_mode: terms::ui_mode(&params)?,
        success_url: None,
        cancel_url: None,
        return_url: None,
        reference: params.text("client_reference_id")?.map(Into::into),
        customer: customer.as_ref().map(|customer| Arc::clone(&customer.id)),
        creates_customer: params.one_of("customer_creation", &["always", "if_required"])? == Some("always"),
        customer_email: params.text("customer_email")?.map(Into::into),
        buyer: None,
        currency: match params.text("currency")? {
            Some(code) => Some(Currency::parse(code, "currency")?),
            None => None,
        },
        lines: Vec::new(),
        subtotal: 0,
        total: 0,
        discount: None,
        redeemed: None,
        allow_promotion_codes: params.boolean("allow_promotion_codes")?,
        locale: params.text("locale")?.map(Into::into),
        submit_type: params.one_of("submit_type", &["auto", "book", "donate", "pay", "subscribe"])?,
        intent: None,
        invoice: None,
        setup: None,
        subscription: None,
        terms: Arc::new(terms::terms(&params, mode)?),
        options: Arc::new(checkout_options::read(&params, mode, context.version)?),
        payment_link: None,
        metadata: Metadata::read(&params)?,
        id: new_id(context),
    };
    if session.options.invoice.is_some() && session.terms.manual {
        let message = "Post-payment invoice creation does not support `payment_intent_data[capture_method]=manual`.";
        return Err(StripeError::invalid(message).param("invoice_creation"));
    }
    Ok(session)
}

/// Stores a new session, and schedules its expiry.
pub(super) fn open(context: &mut Context<'_, '_>, mut session: Session) -> Arc<Session> {
    let page = || {
        context
            .page_url(&format!("checkout/sessions/{}/complete", session.id))
            .into()
    };
    session.page = (session.ui_mode == "hosted_page").then(page);
    let at = OffsetDateTime::from_unix_timestamp(session.expires_at);
    if let Ok(at) = at {
        context.schedule_work(
            at,
            WorkKind::Billing(BillingTask::ExpireSession(Arc::clone(&session.id))),
        );
    }
    context.tx.put(session)
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Session(find_by_path(context)?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut session = Session::clone(&*find_by_path(context)?);
    session.metadata.merge(&params)?;
    let session = context.tx.put(session);
    context.tx.effect("checkout_session_update", &session.id);
    Ok(OperationResult::One(ObjectVersion::Session(session)))
}

pub(crate) fn expire(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    check_open(&before, "expired")?;
    due::cancel(
        context.tx,
        &WorkKind::Billing(BillingTask::ExpireSession(Arc::clone(&before.id))),
    );
    let session = expired(context, &before);
    Ok(OperationResult::One(ObjectVersion::Session(session)))
}

/// Expires a session.
pub(crate) fn expired(context: &mut Context<'_, '_>, before: &Session) -> Arc<Session> {
    let session = context.tx.put(Session {
        status: SessionStatus::Expired,
        ..before.clone()
    });
    context.tx.effect("checkout_session_expire", &session.id);
    context.event("checkout.session.expired", Arc::clone(&session));
    session
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = &context.params;
    let created = CreatedRange::read(params)?;
    let customer = params.text("customer")?;
    let email = match params.nested("customer_details")? {
        Some(details) => details.text("email")?,
        None => None,
    };
    let intent = params.text("payment_intent")?;
    let subscription = params.text("subscription")?;
    let link = params.text("payment_link")?;
    let status = params.one_of("status", &["complete", "expired", "open"])?;
    let keep = |s: &Session| {
        let buyer_email = s
            .buyer
            .as_deref()
            .and_then(|buyer| buyer.email.as_deref())
            .or(s.customer_email.as_deref());
        created.holds(s.created)
            && customer.is_none_or(|id| s.customer.as_deref() == Some(id))
            && email.is_none_or(|email| buyer_email == Some(email))
            && intent.is_none_or(|id| s.intent.as_deref() == Some(id))
            && subscription.is_none_or(|id| s.subscription.as_deref() == Some(id))
            && link.is_none_or(|id| s.payment_link.as_deref() == Some(id))
            && status.is_none_or(|status| s.status.as_str() == status)
    };
    page(context, ResourceKind::Session, keep, ObjectVersion::Session)
}

pub(crate) fn line_items(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let session = find_by_path(context)?;
    members(context, ResourceKind::SessionLine, &session.lines)
}

pub(crate) fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Session>> {
    context.find_by_path(ResourceKind::Session, "session")
}

pub(crate) fn check_open(session: &Session, what: &str) -> StripeResult<()> {
    if session.status == SessionStatus::Open {
        return Ok(());
    }
    let status = session.status.as_str();
    let message = format!(
        "Only Checkout Sessions with a status in [\"open\"] can be {what}. This Checkout Session has a status of {status}."
    );
    Err(StripeError::invalid(message))
}
