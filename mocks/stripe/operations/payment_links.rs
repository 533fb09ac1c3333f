//! Payment links, and their page. A payment through a link creates a checkout session and completes it.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{members, page_by};
use crate::mocks::stripe::objects::{
    AfterCompletion, ObjectVersion, PaymentLink, Price, ResourceKind, Session, SessionLine, SessionMode,
};
use crate::mocks::stripe::pages;
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::{checkout, checkout_complete, checkout_terms};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/payment_links", "payment_links.create", ResourceKind::PaymentLink, &["payment_link"], &[
        "after_completion", "allow_promotion_codes", "automatic_tax", "billing_address_collection", "consent_collection", "currency",
        "custom_fields", "custom_text", "customer_creation", "inactive_message", "invoice_creation", "line_items", "managed_payments",
        "metadata", "name_collection", "payment_intent_data", "payment_method_collection", "payment_method_types",
        "phone_number_collection", "restrictions", "submit_type", "subscription_data", "tax_id_collection"], create),
    row(Get, "/v1/payment_links", "payment_links.list", ResourceKind::PaymentLink, &[],
        &["active", "ending_before", "limit", "starting_after"], list).listing(),
    row(Get, "/v1/payment_links/{id}", "payment_links.retrieve", ResourceKind::PaymentLink, &[], &[], retrieve),
    row(Post, "/v1/payment_links/{id}", "payment_links.update", ResourceKind::PaymentLink, &["payment_link_update"],
        &["active", "after_completion", "custom_text", "inactive_message", "metadata", "restrictions"], update),
    row(Get, "/v1/payment_links/{id}/line_items", "payment_links.line_items", ResourceKind::SessionLine, &[],
        &["ending_before", "limit", "starting_after"], line_items).listing(),
    row(Get, "/v1/test_helpers/payment_links/{id}/complete", "payment_links.page", ResourceKind::PaymentLink, &[], PARAMS, show).keyless(),
    row(Post, "/v1/test_helpers/payment_links/{id}/complete", "payment_links.complete", ResourceKind::Session,
        &["checkout_session_complete", "charge"], PARAMS, complete).keyless(),
];

/// What the page's form sends, and then what an application may append to a link's URL.
#[rustfmt::skip]
const PARAMS: &[&str] = &[
    "account$", "address{}", "custom_fields{}", "email$", "name$", "payment_method$", "redirect?", "tax_id{}",
    "client_reference_id$", "locale$", "locked_prefilled_email$", "prefilled_email$",
    "utm_campaign$", "utm_content$", "utm_medium$", "utm_source$", "utm_term$",
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut template = checkout::read(context, mode(context)?)?;
    checkout_terms::lines(context, &mut template, &params, context.now())?;
    let mut link = PaymentLink {
        id: context.new_id("plink_"),
        active: true,
        url: Box::default(),
        template: Arc::new(template),
        after_completion: AfterCompletion::Confirmation(None),
        inactive_message: None,
        completed: 0,
        limit: None,
        metadata: Default::default(),
    };
    merge(&mut link, &params)?;
    let link = context.tx.put(with_url(context, &link));
    context.tx.effect("payment_link", &link.id);
    context.event("payment_link.created", Arc::clone(&link));
    Ok(OperationResult::One(link.into()))
}

/// Returns whether a link sells a subscription, which it does if a price is recurring.
fn mode(context: &Context<'_, '_>) -> StripeResult<SessionMode> {
    for line in context.params.hashes("line_items")? {
        let stored = line.text("price")?.and_then(|id| context.tx.get::<Price>(id));
        let is_inline_recurring = line.nested("price_data")?.is_some_and(|data| data.has("recurring"));
        if is_inline_recurring || stored.is_some_and(|price| price.recurring.is_some()) {
            return Ok(SessionMode::Subscription);
        }
    }
    Ok(SessionMode::Payment)
}

/// Returns a link with the URL that suits this caller. A seeded link had no caller.
fn with_url(context: &Context<'_, '_>, link: &PaymentLink) -> PaymentLink {
    PaymentLink {
        url: context.page_url(&format!("payment_links/{}/complete", link.id)).into(),
        ..link.clone()
    }
}

/// Merges the parameters that create and update share.
fn merge(link: &mut PaymentLink, params: &Params<'_>) -> StripeResult<()> {
    if let Some(given) = params.nested("after_completion")? {
        link.after_completion = AfterCompletion::read(&given, &["hosted_confirmation", "redirect"], "url")?;
    }
    match params.nested_change("restrictions")? {
        FieldChange::Keep => {}
        FieldChange::Clear => link.limit = None,
        FieldChange::Set(given) => {
            given.only("completed_sessions")?;
            let sessions = given.required_hash("completed_sessions")?;
            sessions.only("limit")?;
            link.limit = sessions.amount("limit")?;
        }
    }
    params.change("inactive_message")?.apply(&mut link.inactive_message);
    link.metadata.merge(params)
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(find_by_path(context)?.into()))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = find_by_path(context)?;
    let mut link = PaymentLink::clone(&before);
    link.active = context.params.boolean("active")?.unwrap_or(link.active);
    merge(&mut link, &context.params)?;
    let link = context.tx.put(link);
    context.tx.effect("payment_link_update", &link.id);
    context.changed("payment_link.updated", before, Arc::clone(&link));
    Ok(OperationResult::One(link.into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let active = context.params.boolean("active")?;
    let keep = |link: &PaymentLink| active.is_none_or(|active| link.active == active);
    let show = |link: Arc<PaymentLink>| ObjectVersion::PaymentLink(Arc::new(with_url(context, &link)));
    page_by(context, ResourceKind::PaymentLink, |id| Some(id.into()), keep, show)
}

fn line_items(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    members(
        context,
        ResourceKind::SessionLine,
        &find_by_path(context)?.template.lines,
    )
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<PaymentLink>> {
    let link = context.find_by_path::<PaymentLink>(ResourceKind::PaymentLink, "payment_link")?;
    Ok(Arc::new(with_url(context, &link)))
}

/// Finds the link in the path, if it still takes payments.
fn find_active(context: &Context<'_, '_>) -> StripeResult<Arc<PaymentLink>> {
    let link = find_by_path(context)?;
    check_active(&link).map(|()| link)
}

pub(super) fn check_active(link: &PaymentLink) -> StripeResult<()> {
    if link.active && link.limit.is_none_or(|limit| link.completed < limit) {
        return Ok(());
    }
    let message = link
        .inactive_message
        .as_deref()
        .unwrap_or("This payment link is no longer active.");
    Err(StripeError::invalid(message.to_owned()))
}

/// Counts a completed session, and deactivates a link that has reached its limit.
pub(super) fn count_payment(context: &mut Context<'_, '_>, link: Arc<PaymentLink>) {
    let counted = context.tx.put(PaymentLink {
        completed: link.completed + 1,
        active: link.limit.is_none_or(|limit| link.completed + 1 < limit),
        ..PaymentLink::clone(&link)
    });
    if !counted.active {
        context.changed("payment_link.updated", link, counted);
    }
}

fn prefilled_email<'p>(params: &Params<'p>) -> StripeResult<Option<&'p str>> {
    Ok(params
        .entered("locked_prefilled_email")?
        .or(params.entered("prefilled_email")?))
}

fn show(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (link, email) = (find_active(context)?, prefilled_email(&context.params)?);
    Ok(OperationResult::Html(pages::checkout(
        context.tx,
        &link.template,
        email,
    )))
}

/// Pays through a link, and returns the completed session.
pub(crate) fn complete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let link = find_active(context)?;
    let session = new_session(context, &link)?;
    let session = checkout_complete::pay_session(context, &session)?;
    Ok(
        match (context.params.boolean("redirect")?, session.url_after_payment()) {
            (Some(true), Some(url)) => OperationResult::Redirect(url),
            (Some(true), None) => OperationResult::Html(pages::confirmation(link.after_completion.message(), None)),
            _ => OperationResult::One(session.into()),
        },
    )
}

fn new_session(context: &mut Context<'_, '_>, link: &PaymentLink) -> StripeResult<Arc<Session>> {
    let params = context.params.clone();
    let mut session = Session {
        id: checkout::new_id(context),
        created: context.now(),
        expires_at: context.now() + checkout_terms::DAY,
        success_url: link.after_completion.redirect_url().map(Into::into),
        reference: params.entered("client_reference_id")?.map(Into::into),
        customer_email: prefilled_email(&params)?.map(Into::into),
        payment_link: Some(Arc::clone(&link.id)),
        metadata: link.metadata.clone(),
        ..Session::clone(&link.template)
    };
    for id in &mut session.lines {
        let line = context.tx.get::<SessionLine>(id).expect("lines stay with their link");
        *id = context.new_id("li_");
        context.tx.put(SessionLine {
            id: Arc::clone(id),
            ..SessionLine::clone(&line)
        });
    }
    Ok(checkout::open(context, session))
}
