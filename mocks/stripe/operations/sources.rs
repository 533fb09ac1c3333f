//! Sources.

use std::sync::Arc;

use crate::mocks::stripe::context::{CardPayer, Context, OperationResult};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{Billing, ObjectVersion, ResourceKind, SourceObject, SourceStatus, SourceType};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/sources", "sources.create", ResourceKind::Source, &["source"], &[], create).publishable(),
    row(Get, "/v1/sources/{id}", "sources.retrieve", ResourceKind::Source, &[], &[], retrieve).publishable(),
    row(Post, "/v1/sources/{id}", "sources.update", ResourceKind::Source, &["source_update"], &[], update),
];

/// The types that are modelled.
const TYPES: [&str; 3] = ["ach_credit_transfer", "card", "wechat"];
const FLOWS: [&str; 4] = ["code_verification", "none", "receiver", "redirect"];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    params.required("type")?;
    let kind = params.one_of("type", &TYPES)?;
    params.one_of("flow", &FLOWS)?;
    let (amount, currency) = money(&params)?;
    let usage = params.one_of("usage", &["reusable", "single_use"])?;
    let metadata = Metadata::read(&params)?;
    let mut owner = Billing::default();
    owner.merge_owner(&params)?;
    let mut statement_descriptor = None;
    params.change("statement_descriptor")?.apply(&mut statement_descriptor);
    let (by, owner) = match kind {
        Some("card") => of_token(context, &params, owner)?,
        Some("wechat") => {
            currency.ok_or_else(|| StripeError::missing("currency"))?;
            amount.ok_or_else(|| StripeError::missing("amount"))?;
            (SourceType::Wechat, owner.unless_empty())
        }
        _ => {
            currency.ok_or_else(|| StripeError::missing("currency"))?;
            let refunds = refunds_by(&params)?;
            (SourceType::AchCreditTransfer { refunds }, owner.unless_empty())
        }
    };
    let status = match by {
        SourceType::Card(_) => SourceStatus::Chargeable,
        _ => SourceStatus::Pending,
    };
    let (id, created) = (context.new_id("src_"), context.now());
    let source = context.tx.put(SourceObject {
        id,
        created,
        by,
        status,
        single_use: usage.map_or(by == SourceType::Wechat, |usage| usage == "single_use"),
        amount,
        currency,
        customer: None,
        owner,
        statement_descriptor,
        metadata,
    });
    context.tx.effect("source", &source.id);
    if status == SourceStatus::Chargeable {
        context.event("source.chargeable", Arc::clone(&source));
    }
    Ok(OperationResult::One(ObjectVersion::Source(source)))
}

/// Returns the card of a source for a charge. The source is consumed, unless it is reusable and attached to a customer.
pub(crate) fn consume(context: &mut Context<'_, '_>, source: &Arc<SourceObject>) -> StripeResult<CardPayer> {
    let Some(card) = source.card() else {
        let message = format!(
            "The source {} is not chargeable: its status is {}.",
            source.id,
            source.status.as_str()
        );
        return Err(StripeError::invalid(message)
            .code("invalid_source_usage")
            .param("source"));
    };
    if source.single_use || source.customer.is_none() {
        context.tx.put(SourceObject {
            status: SourceStatus::Consumed,
            ..SourceObject::clone(source)
        });
    }
    Ok(CardPayer {
        card,
        billing: source.owner.clone(),
    })
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let source = context.find_by_path::<SourceObject>(ResourceKind::Source, "source")?;
    context.check_secret(&source.client_secret(), "Source")?;
    Ok(OperationResult::One(ObjectVersion::Source(source)))
}

fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let mut source = SourceObject::clone(&*context.find_by_path::<SourceObject>(ResourceKind::Source, "source")?);
    source.metadata.merge(&params)?;
    if let Some(amount) = params.amount("amount")? {
        source.amount = Some(amount);
    }
    let mut owner = source.owner.as_deref().cloned().unwrap_or_default();
    owner.merge_owner(&params)?;
    source.owner = owner.unless_empty();
    let source = context.tx.put(source);
    context.tx.effect("source_update", &source.id);
    Ok(OperationResult::One(ObjectVersion::Source(source)))
}

fn money(params: &Params<'_>) -> StripeResult<(Option<i64>, Option<Currency>)> {
    let currency = match params.text("currency")? {
        Some(code) => Some(Currency::parse(code, "currency")?),
        None => None,
    };
    let amount = params.amount("amount")?;
    if let (Some(amount), Some(currency)) = (amount, currency) {
        currency.check(amount, "amount")?;
    }
    Ok((amount, currency))
}

/// Converts a card token to a source. The token is consumed.
fn of_token(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    owner: Billing,
) -> StripeResult<(SourceType, Option<Arc<Billing>>)> {
    let payer = context.consume_token(params.required("token")?, "token")?;
    Ok((SourceType::Card(payer.card), owner.unless_empty().or(payer.billing)))
}

fn refunds_by(params: &Params<'_>) -> StripeResult<&'static str> {
    let Some(receiver) = params.nested("receiver")? else {
        return Ok("email");
    };
    receiver.only("refund_attributes_method")?;
    let method = receiver.one_of("refund_attributes_method", &["email", "manual", "none"])?;
    Ok(method.unwrap_or("email"))
}
