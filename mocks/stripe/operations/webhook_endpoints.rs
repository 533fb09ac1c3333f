//! Webhook endpoints.

use std::sync::Arc;

use crate::deliver::DeliveryTarget;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Deleted, ObjectVersion, ResourceIdentity as _, ResourceKind, WebhookEndpoint};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};
use crate::mocks::stripe::webhooks::{self, types};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/webhook_endpoints", "webhook_endpoints.create", ResourceKind::WebhookEndpoint, &["webhook_endpoint"],
        &["api_version$"], create),
    row(Get, "/v1/webhook_endpoints", "webhook_endpoints.list", ResourceKind::WebhookEndpoint, &[], &[], list).listing(),
    row(Get, "/v1/webhook_endpoints/{id}", "webhook_endpoints.retrieve", ResourceKind::WebhookEndpoint, &[], &[], retrieve),
    row(Post, "/v1/webhook_endpoints/{id}", "webhook_endpoints.update", ResourceKind::WebhookEndpoint, &["webhook_endpoint_update"],
        &[], update),
    row(Delete, "/v1/webhook_endpoints/{id}", "webhook_endpoints.delete", ResourceKind::WebhookEndpoint, &["webhook_endpoint_delete"], &[], delete),
];

/// The largest number of endpoints in an account.
const MOST: usize = 16;
const LONGEST_SECRET: usize = 256;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let api_version = api_version(&params)?;
    let url = url(context, params.required("url")?)?;
    let enabled_events = match enabled_events(&params)? {
        Some(events) => events,
        None => return Err(StripeError::missing("enabled_events")),
    };
    let exists = context.tx.get::<WebhookEndpoint>(context.id).is_some();
    if context.tx.list::<WebhookEndpoint>().count() >= MOST && !exists {
        let message = format!("You have reached the maximum of {MOST} test webhook endpoints.");
        return Err(StripeError::invalid(message));
    }
    let mut description = None;
    params.change("description")?.apply(&mut description);
    let secret = match params.text("secret")? {
        Some(secret) if secret.len() > LONGEST_SECRET => {
            let message = format!("Invalid string: a secret has at most {LONGEST_SECRET} bytes");
            return Err(StripeError::invalid(message).param("secret"));
        }
        Some(secret) => secret.into(),
        None => webhooks::new_secret(context.tx),
    };
    let (id, created) = (context.new_id("we_"), context.now());
    let endpoint = context.tx.put(WebhookEndpoint {
        id,
        created,
        url,
        named_by: context.client,
        secret,
        enabled_events,
        disabled: false,
        connect: params.boolean("connect")?.unwrap_or(false),
        api_version,
        description,
        metadata: Metadata::read(&params)?,
        fresh: false,
    });
    context.tx.effect("webhook_endpoint", &endpoint.id);
    let with_secret = WebhookEndpoint {
        fresh: true,
        ..WebhookEndpoint::clone(&endpoint)
    };
    Ok(OperationResult::One(ObjectVersion::WebhookEndpoint(Arc::new(
        with_secret,
    ))))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::WebhookEndpoint(find_by_path(
        context,
    )?)))
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut endpoint = WebhookEndpoint::clone(&*find_by_path(context)?);
    if let Some(given) = params.text("url")? {
        endpoint.url = url(context, given)?;
        endpoint.named_by = context.client;
    }
    if let Some(events) = enabled_events(&params)? {
        endpoint.enabled_events = events;
    }
    if let Some(disabled) = params.boolean("disabled")? {
        endpoint.disabled = disabled;
    }
    params.change("description")?.apply(&mut endpoint.description);
    endpoint.metadata.merge(&params)?;
    let endpoint = context.tx.put(endpoint);
    context.tx.effect("webhook_endpoint_update", &endpoint.id);
    Ok(OperationResult::One(ObjectVersion::WebhookEndpoint(endpoint)))
}

pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let endpoint = find_by_path(context)?;
    context.tx.remove::<WebhookEndpoint>(&endpoint.id);
    context.tx.effect("webhook_endpoint_delete", &endpoint.id);
    let gone = Deleted {
        id: Arc::clone(&endpoint.id),
        object: WebhookEndpoint::OBJECT,
    };
    Ok(OperationResult::One(ObjectVersion::Deleted(gone.into())))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    page(
        context,
        ResourceKind::WebhookEndpoint,
        |_: &WebhookEndpoint| true,
        ObjectVersion::WebhookEndpoint,
    )
}

fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<WebhookEndpoint>> {
    context.find_by_path(ResourceKind::WebhookEndpoint, "webhook_endpoint")
}

/// Checks that a URL is valid and does not lead to a public host. Stripe requires the opposite. A host name's address is checked when a
/// request is sent.
fn url(context: &Context<'_, '_>, url: &str) -> StripeResult<Arc<str>> {
    let wrong = |why: String| {
        StripeError::invalid(format!("Invalid URL: {why}"))
            .code("url_invalid")
            .param("url")
    };
    let target = match DeliveryTarget::parse(url) {
        Ok(target) => target,
        Err(_) if !url.contains("://") => {
            return Err(wrong("An explicit scheme (such as https) must be provided.".to_owned()));
        }
        Err(why) => return Err(wrong(why.to_string())),
    };
    match context.allowed.named_by(context.client).refuses_name(target.host()) {
        Some(reason) => Err(wrong(reason)),
        None => Ok(url.into()),
    }
}

fn enabled_events(params: &Params<'_>) -> StripeResult<Option<Arc<[Box<str>]>>> {
    if !params.has("enabled_events") {
        return Ok(None);
    }
    let names = params.list("enabled_events")?;
    let wrong = |at: usize, why: &str| {
        let param = format!("enabled_events[{at}]");
        Err(StripeError::invalid(format!("Invalid {param}: {why}")).param(&param))
    };
    if names.is_empty() {
        return Err(StripeError::invalid("Invalid array").param("enabled_events"));
    }
    for (at, name) in names.iter().enumerate() {
        if *name == "*" && names.len() > 1 {
            return wrong(at, "`*` stands for all events, and goes with no other");
        }
        if *name != "*" && !types::is_known(name) {
            let name: String = name.chars().take(100).collect();
            return wrong(at, &format!("there is no event of the type {name}"));
        }
    }
    Ok(Some(names.into_iter().map(Box::from).collect()))
}

/// Parses an API version: a date, since 2024 with the name of a release.
fn api_version(params: &Params<'_>) -> StripeResult<Option<Arc<str>>> {
    let Some(version) = params.text("api_version")? else {
        return Ok(None);
    };
    let (date, name) = version
        .split_once('.')
        .map_or((version, None), |(date, name)| (date, Some(name)));
    let is_date = date.len() == 10
        && date.bytes().enumerate().all(|(at, b)| {
            if matches!(at, 4 | 7) {
                b == b'-'
            } else {
                b.is_ascii_digit()
            }
        });
    let is_name = |name: &str| !name.is_empty() && name.len() <= 40 && name.bytes().all(|b| b.is_ascii_lowercase());
    if is_date && name.is_none_or(is_name) {
        return Ok(Some(version.into()));
    }
    let shown: String = version.chars().take(100).collect();
    Err(StripeError::invalid(format!("Invalid Stripe API version: {shown}")).param("api_version"))
}
