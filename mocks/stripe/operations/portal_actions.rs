//! What a customer does in the portal: a page, and the test endpoints that its forms call.
//!
//! Each action runs the API's own operation, with the terms of the portal's configuration. They need no API key, since a customer has none.

use std::sync::Arc;

use serde_json::json;

use crate::mocks::stripe::billing::{cycle, period};
use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::objects::{
    AfterCompletion, Flow, FlowItem, FlowKind, PortalConfiguration, PortalSession, Price, ResourceKind, Subscription,
    SubscriptionItem, SubscriptionStatus, UpdateFeature,
};
use crate::mocks::stripe::pages;
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Get, Post},
    row,
};

use super::{customers, payment_methods, subscription_update, subscriptions};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/test_helpers/billing_portal/sessions/{id}", "billing_portal.sessions.page", ResourceKind::PortalSession, &[],
        &["account$", "homepage?"], show).keyless(),
    row(Post, "/v1/test_helpers/billing_portal/sessions/{id}/cancel", "billing_portal.sessions.cancel", ResourceKind::Subscription,
        &["subscription_cancel", "subscription_update"], &["account$", "comment$", "feedback$", "redirect?", "subscription$"], cancel).keyless(),
    row(Post, "/v1/test_helpers/billing_portal/sessions/{id}/resume", "billing_portal.sessions.resume", ResourceKind::Subscription,
        &["subscription_update"], &["account$", "redirect?", "subscription$"], resume).keyless(),
    row(Post, "/v1/test_helpers/billing_portal/sessions/{id}/update", "billing_portal.sessions.update", ResourceKind::Subscription,
        &["subscription_update", "charge"], &["account$", "price$", "quantity#", "redirect?", "subscription$"], update).keyless(),
    row(Post, "/v1/test_helpers/billing_portal/sessions/{id}/payment_method", "billing_portal.sessions.payment_method", ResourceKind::Customer,
        &["customer_update", "payment_method_attach"], &["account$", "payment_method$", "redirect?"], change_card).keyless(),
];

/// A session, with what it may change.
pub(crate) struct Visit {
    pub(crate) session: Arc<PortalSession>,
    pub(crate) configuration: Arc<PortalConfiguration>,
    /// The customer's subscriptions that the portal shows, newest first.
    pub(crate) subscriptions: Vec<Arc<Subscription>>,
}

impl Visit {
    fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Self> {
        let session = context.find_by_path::<PortalSession>(ResourceKind::PortalSession, "session")?;
        context.customer(&session.customer, "customer")?;
        let is_shown = |one: &Arc<Subscription>| one.customer == session.customer && is_managed(one);
        Ok(Self {
            configuration: context
                .tx
                .get(&session.configuration)
                .expect("configurations are not deleted"),
            subscriptions: context.tx.list::<Subscription>().filter(is_shown).collect(),
            session,
        })
    }

    fn flow(&self, kinds: &[FlowKind]) -> Option<&Flow> {
        self.session.flow.as_ref().filter(|flow| kinds.contains(&flow.kind))
    }

    /// Returns the subscription that the request names, or else the flow's, or else the customer's only one.
    fn subscription(&self, context: &Context<'_, '_>) -> StripeResult<Arc<Subscription>> {
        let of_flow = self.session.flow.as_ref().and_then(|flow| flow.subscription.as_deref());
        match (context.params.text("subscription")?.or(of_flow), &*self.subscriptions) {
            (Some(id), _) => subscription_of(context, &self.session.customer, id, "subscription"),
            (None, [only]) => Ok(Arc::clone(only)),
            (None, []) => Err(StripeError::invalid(
                "This customer has no subscription that the portal can change.",
            )),
            (None, several) => {
                let ids: Vec<_> = several.iter().map(|one| &*one.id).collect();
                let message = format!(
                    "This customer has several subscriptions. Name one of {}.",
                    ids.join(", ")
                );
                Err(StripeError::invalid(message).param("subscription"))
            }
        }
    }

    /// Returns the action's result, or for a browser the page that follows. `completes` are the flows that the action completes.
    fn respond(
        &self,
        context: &Context<'_, '_>,
        result: OperationResult,
        completes: &[FlowKind],
    ) -> StripeResult<OperationResult> {
        if context.params.boolean("redirect")? != Some(true) {
            return Ok(result);
        }
        Ok(match self.flow(completes).map(|flow| &flow.after_completion) {
            Some(AfterCompletion::Redirect(url)) => OperationResult::Redirect(url.to_string()),
            Some(AfterCompletion::Confirmation(message)) => OperationResult::Html(pages::confirmation(
                message.as_deref(),
                self.session.return_url.as_deref(),
            )),
            Some(AfterCompletion::PortalHomepage) | None => {
                let url = context.page_url(&format!("billing_portal/sessions/{}", self.session.id));
                let separator = if url.contains('?') { '&' } else { '?' };
                OperationResult::Redirect(format!("{url}{separator}homepage=true"))
            }
        })
    }
}

fn is_managed(subscription: &Subscription) -> bool {
    !subscription.status.over() && subscription.status != SubscriptionStatus::Incomplete
}

/// Finds a subscription of a customer that the portal can change.
pub(super) fn subscription_of(
    context: &Context<'_, '_>,
    customer: &str,
    id: &str,
    param: &str,
) -> StripeResult<Arc<Subscription>> {
    let found = context
        .tx
        .get::<Subscription>(id)
        .filter(|found| *found.customer == *customer);
    let found = found.ok_or_else(|| missing(ResourceKind::Subscription, id, param))?;
    if !is_managed(&found) {
        let message = format!(
            "The subscription `{id}` cannot be changed in the portal, because it is {}.",
            found.status.as_str()
        );
        return Err(StripeError::invalid(message).param(param));
    }
    Ok(found)
}

/// Checks that a configuration has the feature for a task.
pub(super) fn check_enabled(configuration: &PortalConfiguration, task: FlowKind) -> StripeResult<()> {
    let (is_enabled, feature) = match task {
        FlowKind::PaymentMethodUpdate => (configuration.payment_method_update, "payment_method_update"),
        FlowKind::SubscriptionCancel => (configuration.cancel.enabled, "subscription_cancel"),
        FlowKind::SubscriptionUpdate | FlowKind::SubscriptionUpdateConfirm => {
            (configuration.update.enabled, "subscription_update")
        }
    };
    match is_enabled {
        true => Ok(()),
        false => Err(StripeError::invalid(format!(
            "The feature `{feature}` is disabled in the portal configuration `{}`.",
            configuration.id
        ))),
    }
}

pub(super) fn check_not_ending(subscription: &Subscription) -> StripeResult<()> {
    match subscription.cancel_at {
        None => Ok(()),
        Some(_) => Err(StripeError::invalid(format!(
            "The subscription `{}` is already set to be canceled at period end.",
            subscription.id
        ))),
    }
}

/// Checks that the portal offers a change, and that it is one. `given` names the parameters in errors.
pub(super) fn check_change(
    context: &Context<'_, '_>,
    feature: &UpdateFeature,
    change: &FlowItem,
    given: &Params<'_>,
) -> StripeResult<()> {
    let item = context.tx.get::<SubscriptionItem>(&change.id);
    let item = item.ok_or_else(|| missing(ResourceKind::SubscriptionItem, &change.id, &given.name("id")))?;
    let price = match &change.price {
        Some(id) => {
            (context.tx.get::<Price>(id)).ok_or_else(|| missing(ResourceKind::Price, id, &given.name("price")))?
        }
        None => Arc::clone(&item.price),
    };
    let quantity = change.quantity.unwrap_or(item.quantity);
    let refuse = |name: &str, message: String| Err(StripeError::invalid(message).param(&given.name(name)));
    if price.id == item.price.id && quantity == item.quantity {
        return refuse(
            "price",
            format!(
                "Cannot update the subscription `{}` because there are no changes to confirm.",
                item.subscription
            ),
        );
    }
    if price.id != item.price.id
        && !(feature.allows("price") && feature.offers(&price.id) && can_replace(&price, &item))
    {
        return refuse(
            "price",
            format!(
                "The portal configuration does not offer a change to the price `{}`.",
                price.id
            ),
        );
    }
    let range = feature.product_of(&price.id).map(|product| product.adjustable_quantity);
    let is_in_range = quantity >= 1
        && range.is_none_or(|range| {
            range.enabled && (range.minimum..=range.maximum.unwrap_or(i64::MAX)).contains(&quantity)
        });
    if quantity != item.quantity && !(feature.allows("quantity") && is_in_range) {
        return refuse(
            "quantity",
            format!("The portal configuration does not offer a change to the quantity {quantity}."),
        );
    }
    let length = |price: &Price| price.recurring.map(|recurring| period::containing(0, recurring, 0).end);
    let waits = |condition: &&str| match *condition {
        "shortening_interval" => length(&price) < length(&item.price),
        _ => price.amount(quantity) < item.price.amount(item.quantity),
    };
    if feature.scheduled.iter().any(waits) {
        let message =
            "This change would wait for the period's end in a subscription schedule, which is not modelled here.";
        return Err(StripeError::invalid(message).unmodelled("a change in the portal that waits for the period's end"));
    }
    Ok(())
}

/// Returns whether a price can take the place of an item's.
pub(crate) fn can_replace(price: &Price, item: &SubscriptionItem) -> bool {
    price.active && price.recurring.is_some() && price.currency == item.price.currency
}

fn show(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let visit = Visit::find_by_path(context)?;
    let is_homepage = context.params.boolean("homepage")? == Some(true);
    let flow = visit.session.flow.as_ref().filter(|_| !is_homepage);
    Ok(OperationResult::Html(pages::portal(context, &visit, flow)))
}

fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let visit = Visit::find_by_path(context)?;
    check_enabled(&visit.configuration, FlowKind::SubscriptionCancel)?;
    let (subscription, feature) = (visit.subscription(context)?, &visit.configuration.cancel);
    let details =
        json!({"comment": context.params.entered("comment")?, "feedback": context.params.entered("feedback")?});
    let result = if feature.mode == "immediately" {
        let (prorate, invoice_now) = (
            feature.proration_behavior != "none",
            feature.proration_behavior == "always_invoice",
        );
        let fields = json!({"cancellation_details": details, "prorate": prorate, "invoice_now": invoice_now});
        context.call(subscriptions::cancel, &subscription.id, &fields)?
    } else {
        check_not_ending(&subscription)?;
        // With the flexible billing mode, Stripe's portal sets only `cancel_at`.
        let mut fields = match subscription.flexible {
            true => json!({"cancel_at": "max_period_end"}),
            false => json!({"cancel_at_period_end": true}),
        };
        fields["cancellation_details"] = details;
        context.call(subscription_update::update, &subscription.id, &fields)?
    };
    visit.respond(context, result, &[FlowKind::SubscriptionCancel])
}

fn resume(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let visit = Visit::find_by_path(context)?;
    check_enabled(&visit.configuration, FlowKind::SubscriptionCancel)?;
    let subscription = visit.subscription(context)?;
    if subscription.cancel_at.is_none() {
        return Err(StripeError::invalid(format!(
            "The subscription `{}` is not set to be canceled.",
            subscription.id
        )));
    }
    let fields = json!({"cancel_at_period_end": false, "cancellation_details": {"comment": "", "feedback": ""}});
    let result = context.call(subscription_update::update, &subscription.id, &fields)?;
    visit.respond(context, result, &[])
}

/// Changes the plan or the quantity. Without either, confirms the change of the session's flow.
fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (visit, params) = (Visit::find_by_path(context)?, context.params.clone());
    check_enabled(&visit.configuration, FlowKind::SubscriptionUpdate)?;
    let (subscription, feature) = (visit.subscription(context)?, &visit.configuration.update);
    let flow = visit
        .flow(&[FlowKind::SubscriptionUpdateConfirm])
        .filter(|_| !params.has("price") && !params.has("quantity"));
    let flow = flow.filter(|flow| flow.subscription.as_ref() == Some(&subscription.id));
    let change = match (
        flow.and_then(|flow| flow.item.clone()),
        &*cycle::items(context, &subscription),
    ) {
        (Some(confirmed), _) => confirmed,
        (None, [only]) => FlowItem {
            id: Arc::clone(&only.id),
            price: params.text("price")?.map(Into::into),
            quantity: params.natural("quantity")?,
        },
        (None, _) => {
            return Err(StripeError::invalid(
                "The portal cannot change a subscription with several items.",
            ));
        }
    };
    check_change(context, feature, &change, &params)?;
    let ends_trial =
        subscription.status == SubscriptionStatus::Trialing && feature.trial_update_behavior == "end_trial";
    let fields = json!({
        "items": [change],
        "discounts": flow.map(|flow| &flow.discounts).filter(|discounts| !discounts.is_empty()),
        "billing_cycle_anchor": feature.billing_cycle_anchor,
        // A customer who chooses a plan wants to keep it.
        "cancel_at_period_end": subscription.cancel_at.map(|_| false),
        "payment_behavior": "error_if_incomplete",
        "proration_behavior": feature.proration_behavior,
        "trial_end": ends_trial.then_some("now"),
    });
    let result = context.call(subscription_update::update, &subscription.id, &fields)?;
    visit.respond(
        context,
        result,
        &[FlowKind::SubscriptionUpdate, FlowKind::SubscriptionUpdateConfirm],
    )
}

/// Makes a new card the customer's default, and lets all subscriptions use it.
fn change_card(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let (visit, params) = (Visit::find_by_path(context)?, context.params.clone());
    check_enabled(&visit.configuration, FlowKind::PaymentMethodUpdate)?;
    let customer = &visit.session.customer;
    let method = context.method(
        params.entered("payment_method")?.unwrap_or("pm_card_mastercard"),
        "payment_method",
    )?;
    let is_attached = method.customer.as_ref() == Some(customer);
    let method = payment_methods::attached(method, customer)?;
    if !is_attached {
        payment_methods::put_attached(context, method.clone());
        context.tx.effect("payment_method_attach", &method.id);
    }
    let fields = json!({"invoice_settings": {"default_payment_method": method.id}});
    let result = context.call(customers::update, customer, &fields)?;
    for before in visit.subscriptions.iter().filter(|one| one.default_method.is_some()) {
        let after = Subscription {
            default_method: None,
            ..Subscription::clone(before)
        };
        cycle::put(context, before, after);
    }
    visit.respond(context, result, &[FlowKind::PaymentMethodUpdate])
}
