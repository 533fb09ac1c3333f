//! Tokens.

use crate::mocks::stripe::cards::Card;
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{ObjectVersion, ResourceKind, Token};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/tokens", "tokens.create", ResourceKind::Token, &["token"], &[], create).publishable(),
    row(Get, "/v1/tokens/{id}", "tokens.retrieve", ResourceKind::Token, &[], &[], retrieve),
];

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = &context.params;
    if let Ok(Some(id)) = params.text("card") {
        let id: String = id.chars().take(200).collect();
        let message = format!("Making a token of a card that a customer keeps ({id}) is not modelled here.");
        return Err(StripeError::invalid(message).unmodelled_param("card"));
    }
    let card = context
        .params
        .nested("card")?
        .ok_or_else(|| StripeError::missing("card"))?;
    let payer = context.card(&card)?;
    let token = Token {
        id: context.new_id("tok_"),
        created: context.now(),
        card: payer.card,
        used: false,
        billing: payer.billing,
    };
    let token = context.tx.put(token);
    context.tx.effect("token", &token.id);
    Ok(OperationResult::One(ObjectVersion::Token(token)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    if let Some(card) = Card::named(context.id, "tok_", context.tx.now().date()) {
        let token = Token {
            id: context.id.into(),
            created: context.now(),
            card,
            used: false,
            billing: None,
        };
        return Ok(OperationResult::One(ObjectVersion::Token(token.into())));
    }
    Ok(OperationResult::One(ObjectVersion::Token(
        context.find_by_path(ResourceKind::Token, "token")?,
    )))
}
