//! Subscriptions.

use std::sync::Arc;

use crate::mocks::stripe::billing::discounts::{self, DiscountTarget};
use crate::mocks::stripe::billing::{collect, cycle, methods, period, schedule};
use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::{self, StripeError, StripeResult};
use crate::mocks::stripe::events;
use crate::mocks::stripe::expand::shown;
use crate::mocks::stripe::list::{CreatedRange, page};
use crate::mocks::stripe::metadata::Metadata;
use crate::mocks::stripe::objects::{
    Cancellation, Customer, DiscountOwner, Event, Invoice, ObjectVersion, Period, ResourceKind, Subscription,
    SubscriptionItem, SubscriptionStatus,
};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::subscription_pending_items as waiting;
use super::subscription_terms::{self as terms, NewItem, PaymentBehavior};
use super::subscription_update;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/subscriptions", "subscriptions.create", ResourceKind::Subscription, &["subscription", "charge"], &[BEHAVIOR], create),
    row(Get, "/v1/subscriptions", "subscriptions.list", ResourceKind::Subscription, &[], &[STATUS], list).listing(),
    row(Get, "/v1/subscriptions/search", "subscriptions.search", ResourceKind::Subscription, &[], SEARCH, search::<Subscription>).listing(),
    row(Get, "/v1/subscriptions/{id}", "subscriptions.retrieve", ResourceKind::Subscription, &[], &[], retrieve),
    row(Post, "/v1/subscriptions/{id}", "subscriptions.update", ResourceKind::Subscription, &["subscription_update", "charge"],
        &[BEHAVIOR], subscription_update::update),
    row(Delete, "/v1/subscriptions/{id}", "subscriptions.cancel", ResourceKind::Subscription, &["subscription_cancel"], &[], cancel),
    row(Post, "/v1/subscriptions/{id}/resume", "subscriptions.resume", ResourceKind::Subscription, &["subscription_resume", "charge"],
        &[], resume),
];

// Stripe's errors list these words in an order that its SDKs do not keep.
const BEHAVIOR: &str = "payment_behavior=allow_incomplete|error_if_incomplete|pending_if_incomplete|default_incomplete";
const STATUS: &str = "status=active|past_due|unpaid|canceled|incomplete|incomplete_expired|trialing|paused|all|ended";

const CREATED: &str = "customer.subscription.created";

/// The parsed parameters of a new subscription.
pub(crate) struct NewSubscription {
    pub(crate) subscription: Subscription,
    pub(crate) items: Vec<NewItem>,
    pub(crate) discounts: Vec<discounts::ChosenDiscounts>,
    pub(crate) extra: Vec<terms::ExtraInvoiceItem>,
}

/// The answer to `error_if_incomplete` if the customer has to authenticate the first payment.
const NEEDS_CUSTOMER: &str = "Payment for this subscription requires additional user action, but the requested payment behavior doesn't \
                              save the invoice or PaymentIntent. Retry the request with `payment_behavior=allow_incomplete` or \
                              `payment_behavior=default_incomplete`, then complete the PaymentIntent on the subscription's latest \
                              invoice. Additional information is available here: \
                              https://stripe.com/docs/billing/subscriptions/overview#requires-action";

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    if params.text("payment_behavior")? == Some("pending_if_incomplete") {
        let message =
            "Setting `payment_behavior` to `pending_if_incomplete` has no effect when creating a subscription.";
        return Err(StripeError::invalid(message).param("payment_behavior"));
    }
    let customer = context.customer(params.required("customer")?, "customer");
    let customer = customer.map_err(|mut failure| {
        failure.status = 404;
        failure
    })?;
    let now = schedule::now(context, customer.clock.as_ref());
    let (behavior, presence) = (terms::behavior(&params)?, terms::presence(&params)?);
    let plan = plan(context, &params, &customer, now)?;
    let collects = !plan.subscription.sent && plan.subscription.trial.is_none() && behavior != PaymentBehavior::Wait;
    let costs = plan
        .items
        .iter()
        .map(|item| item.price.amount(item.quantity))
        .sum::<i64>()
        > 0;
    if collects && costs && !methods::has_payment_method(context, &plan.subscription, &customer) {
        return Err(collect::no_payment_method());
    }
    let (id, first) = begin(context, plan, &customer, now);
    if let Some(open) = first.filter(|_| behavior != PaymentBehavior::Wait) {
        let paid = match collect::method_of(context, &open) {
            Some(method) => collect::pay(context, &open, &method, presence, now),
            None => Err(collect::no_payment_method()),
        };
        match paid {
            Err(failure) if behavior == PaymentBehavior::Refuse => {
                context.tx.discard();
                return Err(match failure.code.as_deref() {
                    Some(collect::NEEDS_ACTION) => {
                        StripeError::new(402, "card_error", NEEDS_CUSTOMER).code(error::NEEDS_ACTION)
                    }
                    _ => failure.plain(),
                });
            }
            _ => {}
        }
    }
    context.tx.effect("subscription", &id);
    let subscription = finish_creation(context, &id);
    Ok(OperationResult::One(ObjectVersion::Subscription(subscription)))
}

/// Parses a new subscription. Only inline prices are stored.
pub(crate) fn plan(
    context: &mut Context<'_, '_>,
    params: &Params<'_>,
    customer: &Arc<Customer>,
    now: i64,
) -> StripeResult<NewSubscription> {
    let items = terms::new_items(context, params, now)?;
    let trial = terms::trial(params, &items, now)?;
    let currency = items[0].price.currency;
    terms::check_currency(params, currency)?;
    let mut subscription = blank(context, customer, &items, trial, now);
    subscription.flexible = terms::flexible(params)?;
    terms::merge(context, &mut subscription, params, now)?;
    let target = DiscountTarget {
        customer: Some(&customer.id),
        currency,
        amount: Some(items.iter().map(|item| item.price.amount(item.quantity)).sum()),
        now,
    };
    let discounts = match discounts::read(context, params, target)? {
        FieldChange::Set(chosen) => chosen,
        FieldChange::Keep | FieldChange::Clear => Vec::new(),
    };
    let extra = terms::extra(context, params, currency)?;
    Ok(NewSubscription {
        subscription,
        items,
        discounts,
        extra,
    })
}

/// Creates a subscription with at least one item and default settings. The caller stores it.
pub(crate) fn blank(
    context: &mut Context<'_, '_>,
    customer: &Customer,
    items: &[NewItem],
    trial: Option<Period>,
    now: i64,
) -> Subscription {
    let price = &items[0].price;
    let recurring = price.recurring.expect("the price of an item is recurring");
    Subscription {
        id: context.new_id("sub_"),
        created: now,
        customer: Arc::clone(&customer.id),
        status: SubscriptionStatus::Incomplete,
        currency: price.currency,
        items: items.iter().map(|item| Arc::clone(&item.id)).collect(),
        reported_items: None,
        automatic_tax: false,
        anchor: trial.map_or(now, |trial| trial.end),
        period: trial.unwrap_or_else(|| period::containing(now, recurring, now)),
        flexible: true,
        cancel_at: None,
        cancel_at_period_end: false,
        credits_unused_time: false,
        canceled_at: None,
        ended_at: None,
        cancellation: Cancellation::default(),
        sent: false,
        days_until_due: None,
        default_method: None,
        saves_payment_method: false,
        description: None,
        discounts: Vec::new(),
        latest_invoice: None,
        pause: None,
        resumes_if_paid_by: None,
        setup: None,
        trial,
        missing_payment_method: "create_invoice",
        clock: customer.clock.clone(),
        metadata: Metadata::default(),
    }
}

/// Stores a new subscription with its items.
pub(crate) fn put(
    context: &mut Context<'_, '_>,
    plan: NewSubscription,
    customer: &Arc<Customer>,
    now: i64,
) -> Arc<Subscription> {
    let mut subscription = plan.subscription;
    let id = Arc::clone(&subscription.id);
    if customer.currency.is_none() {
        context.tx.put(Customer {
            currency: Some(subscription.currency),
            ..Customer::clone(customer)
        });
    }
    subscription.discounts = discounts::redeem(
        context,
        plan.discounts,
        &DiscountOwner::Subscription(Arc::clone(&id)),
        Some(&customer.id),
        now,
    );
    for item in plan.items {
        put_item(context, &subscription, item, now);
    }
    for extra in plan.extra {
        waiting::put_extra(context, extra, &subscription, now);
    }
    subscription.status = match subscription.trial {
        Some(_) => SubscriptionStatus::Trialing,
        None if subscription.sent => SubscriptionStatus::Active,
        None => SubscriptionStatus::Incomplete,
    };
    context.tx.put(subscription)
}

/// Stores a subscription, and creates its first invoice. Returns the invoice if it is open. Call `finish_creation` after its payment.
pub(crate) fn begin(
    context: &mut Context<'_, '_>,
    plan: NewSubscription,
    customer: &Arc<Customer>,
    now: i64,
) -> (Arc<str>, Option<Arc<Invoice>>) {
    let subscription = put(context, plan, customer, now);
    let id = Arc::clone(&subscription.id);
    cycle::renew(context, &subscription);
    terms::schedule_cancellation(context, &subscription);
    let draft = cycle::bill(
        context,
        &subscription,
        "subscription_create",
        Period { start: now, end: now },
        now,
        false,
    );
    if draft.sums.due == 0 {
        methods::request_payment_method(context, &id, customer);
    }
    let mut subscription = context.tx.get::<Subscription>(&id).expect("it was just put");
    if draft.sums.due > 0 && !subscription.sent {
        // A trial with an additional amount due begins when that amount is paid.
        subscription = context.tx.put(Subscription {
            status: SubscriptionStatus::Incomplete,
            ..Subscription::clone(&subscription)
        });
    }
    context.event(CREATED, Arc::clone(&subscription));
    if subscription.sent && draft.sums.due > 0 {
        cycle::wait(context, &draft, now);
        return (id, None);
    }
    if subscription.status == SubscriptionStatus::Incomplete {
        cycle::schedule_expiry(context, &subscription, now);
    }
    let invoice = collect::finalize(context, &draft, now);
    (id, (invoice.sums.due > 0).then_some(invoice))
}

/// Lets the event of a subscription's creation show it as the first payment has left it. Later changes have events of their own.
pub(crate) fn finish_creation(context: &mut Context<'_, '_>, id: &str) -> Arc<Subscription> {
    let subscription = context.tx.get::<Subscription>(id).expect("it was just put");
    let subscription = context.tx.put(Subscription {
        reported_items: Some(cycle::items(context, &subscription)),
        ..Subscription::clone(&subscription)
    });
    let mut created = events::of_transaction(context.tx).into_iter();
    if let Some(event) = created.find(|event| event.kind == CREATED && event.object.thing.id() == id) {
        context.tx.put(Event {
            object: shown(context.tx, Arc::clone(&subscription)),
            ..Event::clone(&event)
        });
    }
    subscription
}

/// Stores an item of a subscription.
pub(crate) fn put_item(
    context: &mut Context<'_, '_>,
    subscription: &Subscription,
    item: NewItem,
    now: i64,
) -> Arc<SubscriptionItem> {
    let owner = DiscountOwner::SubscriptionItem(Arc::clone(&subscription.id), Arc::clone(&item.id));
    let discounts = discounts::redeem(context, item.discounts, &owner, Some(&subscription.customer), now);
    context.tx.put(SubscriptionItem {
        id: item.id,
        created: now,
        subscription: Arc::clone(&subscription.id),
        price: item.price,
        quantity: item.quantity,
        discounts,
        period: subscription.period,
        billed: 0,
        line: None,
        metadata: item.metadata,
    })
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Subscription(find_by_path(
        context,
    )?)))
}

pub(crate) fn cancel(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let (invoices, prorates) = (params.boolean("invoice_now")?, params.boolean("prorate")?);
    let before = running(context)?;
    let now = schedule::now(context, before.clock.as_ref());
    let mut changed = Subscription::clone(&before);
    terms::cancellation(&mut changed, &params)?;
    let changed = context.tx.put(changed);
    let (invoices, prorates) = (invoices == Some(true), prorates == Some(true));
    if prorates && before.status != SubscriptionStatus::Incomplete {
        for item in cycle::items(context, &changed) {
            if let Some(mut credit) = waiting::credit(context, &changed, &item, now) {
                if !invoices {
                    // It waits for any invoice of the customer.
                    (credit.subscription, credit.prorated) = (None, None);
                }
                waiting::put(context, credit);
            }
        }
    }
    let ended = cycle::end(context, &changed, now, "cancellation_requested");
    match (invoices, prorates) {
        (true, _) => cycle::bill_rest(context, &ended, now),
        (_, true) => {}
        _ => waiting::forget_prorations(context, &ended),
    }
    context.tx.effect("subscription_cancel", &before.id);
    let ended = context.tx.get::<Subscription>(&before.id).expect("it was just put");
    Ok(OperationResult::One(ObjectVersion::Subscription(ended)))
}

/// Resumes a subscription that was paused at the end of its trial. A new period begins now.
pub(crate) fn resume(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    if terms::anchor(&params)? == Some("unchanged") {
        return Err(params.unmodelled("billing_cycle_anchor"));
    }
    let before = running(context)?;
    if before.status != SubscriptionStatus::Paused {
        let message = format!(
            "This subscription cannot be resumed because it is {}; it has to be paused.",
            before.status.as_str()
        );
        return Err(StripeError::invalid(message));
    }
    let now = schedule::now(context, before.clock.as_ref());
    let customer = context.customer(&before.customer, "customer")?;
    let mut after = Subscription::clone(&before);
    if after.resumes_if_paid_by.take().is_some() {
        cycle::void_latest(context, &before, now);
    }
    if !before.sent && !methods::has_payment_method(context, &before, &customer) {
        // It stays paused until the new invoice is paid.
        after.resumes_if_paid_by = Some(cycle::schedule_expiry(context, &before, now));
    }
    let after = subscription_update::restart(context, &before, after, PaymentBehavior::Allow, now)?;
    if after.status != SubscriptionStatus::Paused {
        context.event("customer.subscription.resumed", Arc::clone(&after));
    }
    context.tx.effect("subscription_resume", &after.id);
    Ok(OperationResult::One(ObjectVersion::Subscription(after)))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    const STATUSES: [&str; 10] = [
        "active",
        "all",
        "canceled",
        "ended",
        "incomplete",
        "incomplete_expired",
        "past_due",
        "paused",
        "trialing",
        "unpaid",
    ];
    let params = &context.params;
    let created = CreatedRange::read(params)?;
    let ends = CreatedRange::read_as(params, "current_period_end")?;
    let starts = CreatedRange::read_as(params, "current_period_start")?;
    let customer = params.text("customer")?;
    let price = params.text("price")?;
    let status = params.one_of("status", &STATUSES)?;
    let clock = params.text("test_clock")?;
    let sent = params.one_of("collection_method", &["charge_automatically", "send_invoice"])?;
    let sent = sent.map(|method| method == "send_invoice");
    let tx = &*context.tx;
    let has = |s: &Subscription, price: &str| {
        let mut items = s.items.iter().filter_map(|id| tx.get::<SubscriptionItem>(id));
        items.any(|item| *item.price.id == *price)
    };
    let keep = |s: &Subscription| {
        created.holds(s.created)
            && ends.holds(s.period.end)
            && starts.holds(s.period.start)
            && customer.is_none_or(|id| *s.customer == *id)
            && clock.is_none_or(|id| s.clock.as_deref() == Some(id))
            && sent.is_none_or(|sent| s.sent == sent)
            && price.is_none_or(|price| has(s, price))
            && match status {
                None => s.status != SubscriptionStatus::Canceled,
                Some("all") => true,
                Some("ended") => s.status.over(),
                Some(status) => s.status.as_str() == status,
            }
    };
    page(context, ResourceKind::Subscription, keep, ObjectVersion::Subscription)
}

/// Finds the subscription in the path. One that has ended is gone.
fn running(context: &Context<'_, '_>) -> StripeResult<Arc<Subscription>> {
    let found = find_by_path(context)?;
    match found.status.over() {
        true => Err(StripeError::no_such(
            ResourceKind::Subscription.word(),
            context.id,
            "id",
        )),
        false => Ok(found),
    }
}

pub(crate) fn find_by_path(context: &Context<'_, '_>) -> StripeResult<Arc<Subscription>> {
    context.find_by_path(ResourceKind::Subscription, "id")
}
