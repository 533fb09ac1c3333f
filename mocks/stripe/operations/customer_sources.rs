//! The cards and sources of a customer, in the older APIs.

use std::sync::Arc;

use crate::mocks::stripe::context::{CardPayer, Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::page_of;
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    Customer, Deleted, ObjectVersion, PaymentMethod, PaymentSource, ResourceIdentity as _, ResourceKind, SourceObject,
    SourceStatus,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/customers/{parent}/sources", "customers.sources.create", ResourceKind::Card, &["card", "source_attach"], CREATE, create),
    row(Get, "/v1/customers/{parent}/sources", "customers.sources.list", ResourceKind::Card, &[], &[], list).listing(),
    row(Get, "/v1/customers/{parent}/sources/{id}", "customers.sources.retrieve", ResourceKind::Card, &[], &[], retrieve),
    row(Post, "/v1/customers/{parent}/sources/{id}", "customers.sources.update", ResourceKind::Card,
        &["card_update", "source_update"], UPDATE, update),
    row(Delete, "/v1/customers/{parent}/sources/{id}", "customers.sources.delete", ResourceKind::Card,
        &["card_delete", "source_detach"], &[], delete),
    row(Post, "/v1/customers/{parent}/cards", "customers.cards.create", ResourceKind::Card, &["card", "source_attach"], CREATE, create),
    row(Get, "/v1/customers/{parent}/cards", "customers.cards.list", ResourceKind::Card, &[],
        &["ending_before$", "limit#", "starting_after$"], list_cards).listing(),
    row(Get, "/v1/customers/{parent}/cards/{id}", "customers.cards.retrieve", ResourceKind::Card, &[], &[], retrieve),
    row(Post, "/v1/customers/{parent}/cards/{id}", "customers.cards.update", ResourceKind::Card,
        &["card_update", "source_update"], UPDATE, update),
    row(Delete, "/v1/customers/{parent}/cards/{id}", "customers.cards.delete", ResourceKind::Card,
        &["card_delete", "source_detach"], &[], delete),
];

#[rustfmt::skip]
const CREATE: &[&str] = &["alipay_account$", "bank_account{}$", "card{}$", "metadata{}", "source{}$"];

#[rustfmt::skip]
const UPDATE: &[&str] = &[
    "account_holder_name$", "account_holder_type=company|individual", "address_city$", "address_country$", "address_line1$",
    "address_line2$", "address_state$", "address_zip$", "exp_month$", "exp_year$", "metadata{}=", "name$", "owner{}",
];

/// The parameters that can update a card.
const OF_CARD: &str = "\
    address_city address_country address_line1 address_line2 address_state address_zip exp_month exp_year expand metadata name";

/// A new card or source, as parsed from a parameter.
enum NewSource {
    Card(CardPayer, Metadata),
    Source(Arc<SourceObject>),
}

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = owner(context)?;
    params.not_modelled("alipay_account bank_account")?;
    let added = Metadata::read(&params)?;
    let Some(given) = given(context, &params)? else {
        return Err(StripeError::missing("source"));
    };
    let mut customer = Customer::clone(&before);
    let source = keep(context, &mut customer, given, &added)?;
    let customer = context.tx.put(customer);
    let effect = match &*source {
        PaymentSource::Card(_) => "card",
        PaymentSource::Source(_) => "source_attach",
    };
    context.tx.effect(effect, source.id());
    context.event("customer.source.created", Arc::clone(&source));
    if customer.default_source != before.default_source {
        context.changed("customer.updated", before, customer);
    }
    Ok(OperationResult::One(source.into()))
}

/// Replaces the customer's default source by the one in the parameter `source`. Must come last, since it consumes a token.
pub(crate) fn replace_default(
    context: &mut Context<'_, '_>,
    customer: &mut Customer,
    params: &Params<'_>,
) -> StripeResult<Option<Arc<PaymentSource>>> {
    let Some(given) = given(context, params)? else {
        return Ok(None);
    };
    let previous = customer.default_source.clone();
    let source = keep(context, customer, given, &Metadata::NONE)?;
    if let Some(previous) = previous.filter(|previous| customer.keeps(previous)) {
        take_away(context, customer, &previous);
    }
    customer.default_source = Some(source.id().into());
    Ok(Some(source))
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let customer = owner(context)?;
    Ok(OperationResult::One(kept(context, &customer)?.into()))
}

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let object = context.params.text("object")?;
    listed(context, object)
}

fn list_cards(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    listed(context, Some("card"))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let customer = owner(context)?;
    let before = kept(context, &customer)?;
    let after: Arc<PaymentSource> = match &*before {
        PaymentSource::Card(card) => {
            params.only(OF_CARD)?;
            let card = changed_card(context, card, &params)?;
            let card = context.tx.put(card);
            context.tx.effect("card_update", &card.id);
            PaymentSource::Card(card).into()
        }
        PaymentSource::Source(source) => {
            params.only("expand metadata owner")?;
            let mut source = SourceObject::clone(source);
            source.metadata.merge(&params)?;
            let mut billing = source.owner.as_deref().cloned().unwrap_or_default();
            billing.merge_owner(&params)?;
            source.owner = billing.unless_empty();
            let source = context.tx.put(source);
            context.tx.effect("source_update", &source.id);
            PaymentSource::Source(source).into()
        }
    };
    context.changed("customer.source.updated", before, Arc::clone(&after));
    Ok(OperationResult::One(after.into()))
}

fn changed_card(context: &Context<'_, '_>, card: &PaymentMethod, params: &Params<'_>) -> StripeResult<PaymentMethod> {
    let mut card = card.clone();
    card.metadata.merge(params)?;
    let mut billing = card.billing.as_deref().cloned().unwrap_or_default();
    billing.merge_card(params)?;
    card.billing = billing.unless_empty();
    if params.has("exp_month") || params.has("exp_year") {
        card.card = card.card.renewed(params, context.tx.now().date())?;
    }
    Ok(card)
}

fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let before = owner(context)?;
    let source = kept(context, &before)?;
    let mut customer = Customer::clone(&before);
    let response = take_away(context, &mut customer, source.id());
    let customer = context.tx.put(customer);
    let effect = match &*source {
        PaymentSource::Card(_) => "card_delete",
        PaymentSource::Source(_) => "source_detach",
    };
    context.tx.effect(effect, source.id());
    if customer.default_source != before.default_source {
        context.changed("customer.updated", before, customer);
    }
    Ok(OperationResult::One(response))
}

/// Removes a card or source from its customer. Cards are deleted, sources are consumed. Returns the object for the response.
fn take_away(context: &mut Context<'_, '_>, customer: &mut Customer, id: &str) -> ObjectVersion {
    let removed = PaymentSource::find(context.tx, id);
    customer.forget(id);
    let response = match removed.as_deref() {
        Some(PaymentSource::Source(source)) => {
            let source = context.tx.put(SourceObject {
                customer: None,
                status: SourceStatus::Consumed,
                ..SourceObject::clone(source)
            });
            ObjectVersion::Source(source)
        }
        _ => {
            context.tx.remove::<PaymentMethod>(id);
            let deleted = Deleted {
                id: id.into(),
                object: "card",
            };
            ObjectVersion::Deleted(deleted.into())
        }
    };
    if let Some(removed) = removed {
        context.event("customer.source.deleted", removed);
    }
    response
}

/// Parses a new card or source. A token is consumed.
fn given(context: &mut Context<'_, '_>, params: &Params<'_>) -> StripeResult<Option<NewSource>> {
    let Some(name) = ["source", "card"].into_iter().find(|name| params.has(name)) else {
        return Ok(None);
    };
    if let Ok(Some(card)) = params.nested(name) {
        card.one_of("object", &["card"])?;
        let metadata = Metadata::read(&card)?;
        return Ok(Some(NewSource::Card(context.card(&card)?, metadata)));
    }
    let id = params.required(name)?;
    if let Some(source) = context.tx.get::<SourceObject>(id) {
        return Ok(Some(NewSource::Source(source)));
    }
    let payer = context.consume_token(id, name)?;
    Ok(Some(NewSource::Card(payer, Metadata::NONE)))
}

/// Adds a card or source to a customer.
fn keep(
    context: &mut Context<'_, '_>,
    customer: &mut Customer,
    given: NewSource,
    added: &Metadata,
) -> StripeResult<Arc<PaymentSource>> {
    let kept = match given {
        NewSource::Card(payer, metadata) => {
            payer.card.check_attachable()?;
            let card = PaymentMethod {
                id: context.new_id("card_"),
                created: context.now(),
                card: payer.card,
                customer: Some(Arc::clone(&customer.id)),
                spent: false,
                set_up: false,
                used: true,
                allow_redisplay: None,
                billing: payer.billing,
                metadata: metadata.with(added),
            };
            PaymentSource::Card(context.tx.put(card))
        }
        NewSource::Source(source) => {
            let refuse =
                |why: &str| Err(StripeError::invalid(format!("The source {} {why}", source.id)).param("source"));
            if source.customer.is_some() {
                return refuse("is attached to a customer already.");
            }
            if source.status == SourceStatus::Consumed {
                return refuse("was consumed, and cannot be attached to a customer any more.");
            }
            let attached = SourceObject {
                customer: Some(Arc::clone(&customer.id)),
                metadata: source.metadata.clone().with(added),
                ..SourceObject::clone(&source)
            };
            PaymentSource::Source(context.tx.put(attached))
        }
    };
    customer.keep(&kept.id().into());
    Ok(kept.into())
}

fn listed(context: &Context<'_, '_>, object: Option<&str>) -> StripeResult<OperationResult> {
    let customer = owner(context)?;
    let ids = customer.sources.as_deref().unwrap_or_default();
    let found = ids.iter().rev().filter_map(|id| PaymentSource::find(context.tx, id));
    let found = found.filter(|source| object.is_none_or(|object| source.object() == object));
    page_of(context, ResourceKind::Card, found.map(ObjectVersion::Card).collect())
}

/// Finds the customer in the path.
pub(crate) fn owner(context: &Context<'_, '_>) -> StripeResult<Arc<Customer>> {
    let found = context.tx.get::<Customer>(context.parent).filter(|c| !c.deleted);
    found.ok_or_else(|| StripeError::no_such(Customer::WORD, context.parent, "id"))
}

/// Finds the card or source in the path. It must belong to the customer.
fn kept(context: &Context<'_, '_>, customer: &Customer) -> StripeResult<Arc<PaymentSource>> {
    let own = customer.keeps(context.id);
    let found = own.then(|| PaymentSource::find(context.tx, context.id)).flatten();
    found.ok_or_else(|| StripeError::no_such(PaymentSource::WORD, context.id, "id"))
}
