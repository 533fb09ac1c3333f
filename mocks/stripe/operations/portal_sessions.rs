//! Sessions of the customer portal. `portal_actions` has what a customer does in one.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, DiscountTarget};
use crate::mocks::stripe::billing::schedule;
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    AfterCompletion, Flow, FlowDiscount, FlowItem, FlowKind, PortalConfiguration, PortalSession, ResourceKind,
    Subscription,
};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{StripeRoute, Verb::Post, row};

use super::{portal_actions, portal_configurations};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/billing_portal/sessions", "billing_portal.sessions.create", ResourceKind::PortalSession, &["billing_portal_session"],
        &["configuration", "customer", "flow_data", "locale", "return_url"], create),
];

const FLOWS: [(&str, FlowKind); 4] = [
    ("payment_method_update", FlowKind::PaymentMethodUpdate),
    ("subscription_cancel", FlowKind::SubscriptionCancel),
    ("subscription_update", FlowKind::SubscriptionUpdate),
    ("subscription_update_confirm", FlowKind::SubscriptionUpdateConfirm),
];

fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let customer = context.customer(params.required("customer")?, "customer")?;
    let configuration = match params.text("configuration")? {
        None => portal_configurations::default(context),
        Some(id) => {
            let found = context.tx.get::<PortalConfiguration>(id);
            found.ok_or_else(|| missing(ResourceKind::PortalConfiguration, id, "configuration"))?
        }
    };
    if !configuration.active {
        return Err(StripeError::invalid("This portal configuration is not active.").param("configuration"));
    }
    let flow = params
        .nested("flow_data")?
        .map(|given| flow(context, &given, &customer.id, &configuration));
    let id = context.new_id("bps_");
    let session = PortalSession {
        created: context.now(),
        customer: Arc::clone(&customer.id),
        configuration: Arc::clone(&configuration.id),
        flow: flow.transpose()?,
        locale: params.text("locale")?.map(Into::into),
        return_url: (params.url("return_url")?.map(Into::into)).or_else(|| configuration.default_return_url.clone()),
        url: context.page_url(&format!("billing_portal/sessions/{id}")).into(),
        id,
    };
    let session = context.tx.put(session);
    context.tx.effect("billing_portal_session", &session.id);
    context.event("billing_portal.session.created", Arc::clone(&session));
    Ok(OperationResult::One(session.into()))
}

/// Parses `flow_data`, and checks that the customer could complete the flow now.
fn flow(
    context: &Context<'_, '_>,
    given: &Params<'_>,
    customer: &str,
    configuration: &PortalConfiguration,
) -> StripeResult<Flow> {
    given.only("after_completion subscription_cancel subscription_update subscription_update_confirm type")?;
    let name = given.required_word("type", &FLOWS.map(|(name, _)| name))?;
    let (_, kind) = FLOWS
        .into_iter()
        .find(|(own, _)| *own == name)
        .expect("the word is one of these");
    portal_actions::check_enabled(configuration, kind)?;
    let after_completion = match given.nested("after_completion")? {
        Some(after) => AfterCompletion::read(
            &after,
            &["hosted_confirmation", "portal_homepage", "redirect"],
            "return_url",
        )?,
        None => AfterCompletion::Confirmation(None),
    };
    let mut flow = Flow {
        kind,
        subscription: None,
        item: None,
        discounts: Vec::new(),
        after_completion,
    };
    if kind == FlowKind::PaymentMethodUpdate {
        return Ok(flow);
    }
    let details = given.required_hash(name)?;
    let confirms = kind == FlowKind::SubscriptionUpdateConfirm;
    details.only(if confirms {
        "discounts items subscription"
    } else {
        "subscription"
    })?;
    let id = details.required("subscription")?;
    let subscription = portal_actions::subscription_of(context, customer, id, &details.name("subscription"))?;
    if kind == FlowKind::SubscriptionCancel {
        portal_actions::check_not_ending(&subscription)?;
    }
    if confirms {
        flow.item = Some(item(context, &details, &subscription, configuration)?);
        flow.discounts = flow_discounts(context, &details, &subscription)?;
    }
    flow.subscription = Some(Arc::clone(&subscription.id));
    Ok(flow)
}

fn item(
    context: &Context<'_, '_>,
    details: &Params<'_>,
    subscription: &Subscription,
    configuration: &PortalConfiguration,
) -> StripeResult<FlowItem> {
    let items = details.hashes("items")?;
    let [given] = &*items else {
        return Err(
            StripeError::invalid("The portal changes exactly one item of a subscription.")
                .param(&details.name("items")),
        );
    };
    given.only("id price quantity")?;
    let id = given.required("id")?;
    let own = subscription.items.iter().find(|own| ***own == *id);
    let item = FlowItem {
        id: Arc::clone(own.ok_or_else(|| missing(ResourceKind::SubscriptionItem, id, &given.name("id")))?),
        price: given.text("price")?.map(Into::into),
        quantity: given.natural("quantity")?,
    };
    portal_actions::check_change(context, &configuration.update, &item, given)?;
    Ok(item)
}

fn flow_discounts(
    context: &Context<'_, '_>,
    details: &Params<'_>,
    subscription: &Subscription,
) -> StripeResult<Vec<FlowDiscount>> {
    let target = DiscountTarget {
        customer: Some(&subscription.customer),
        currency: subscription.currency,
        amount: None,
        now: schedule::now(context, subscription.clock.as_ref()),
    };
    discounts::read(context, details, target)?;
    let discount = |given: &Params<'_>| {
        given.only("coupon promotion_code")?;
        Ok(FlowDiscount {
            coupon: given.text("coupon")?.map(Into::into),
            promotion_code: given.text("promotion_code")?.map(Into::into),
        })
    };
    details.hashes("discounts")?.iter().map(discount).collect()
}
