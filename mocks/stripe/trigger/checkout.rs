//! Takes a Checkout Session that an application has created through its life, one stage at a time. A drill delivers the events itself.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::subscription::renew;
use crate::mocks::stripe::billing::schedule;
use crate::mocks::stripe::context::{CallOrigin, Context};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::form::FormFields;
use crate::mocks::stripe::objects::{Customer, Event, ObjectVersion, Session, Subscription};
use crate::mocks::stripe::operations::{checkout_complete, subscription_update, subscriptions};
use crate::mocks::stripe::params::Params;
use crate::mocks::stripe::{Stripe, events, search};
use crate::store::Tx;

/// The events of each stage are dated so many seconds after those of the stage before, so that a handler can tell which is newer.
const SECONDS_BETWEEN_STAGES: i64 = 2;

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct CheckoutStep {
    session: String,
    stage: CheckoutStage,
    /// The number of a drill's run. Every new id has it, so that a call which names an object shows its run.
    run: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
enum CheckoutStage {
    Pay,
    /// The subscription's metadata changes. Unlike another price, that is a change which every application can handle.
    Change,
    Renew,
    Cancel,
}

impl CheckoutStage {
    fn next(self) -> Option<Self> {
        match self {
            Self::Pay => Some(Self::Change),
            Self::Change => Some(Self::Renew),
            Self::Renew => Some(Self::Cancel),
            Self::Cancel => None,
        }
    }
}

impl Stripe {
    /// Does one stage, and returns its events in the API version in which the session was created.
    ///
    /// # Errors
    ///
    /// Says why the stage is not possible. Nothing is stored then.
    pub(crate) fn play_checkout(&self, tx: &mut Tx<'_>, step: &CheckoutStep, base_url: &str) -> Result<Value, String> {
        let session = tx
            .get::<Session>(&step.session)
            .ok_or("there is no such Checkout Session in this scope")?;
        if let Some(run) = step.run {
            let number = format!("{run}s{}", step.stage as u8);
            let claim = tx.claim("stripe.triggered_runs", &number, &tx.now().to_string());
            claim.map_err(|_| format!("`run` {run} has had this stage; each run needs a new number"))?;
            tx.number_ids(&number);
        }
        let no_fields = FormFields::default();
        let mut context = Context {
            base_url,
            ..self.context(tx, Params::new(&no_fields), CallOrigin::Trigger)
        };
        if let Err(failure) = act(&mut context, &session, step) {
            tx.discard();
            return Err(failure.message.to_string());
        }
        let session = context.tx.get::<Session>(&session.id).unwrap_or(session);
        let subscription = subscription_of(context.tx, &session);
        let clock = schedule::now(&context, subscription.as_ref().and_then(|one| one.clock.as_ref()));
        let result = json!({
            "events": dated_events(tx, step.stage, session.options.api_version.as_deref()),
            "return_url": session.url_after_payment().filter(|_| step.stage == CheckoutStage::Pay),
            "clock": clock,
            "next": subscription.and(step.stage.next()),
        });
        events::trim(tx);
        search::note(tx, self.search_lag, search::SearchVisibility::Later);
        Ok(result)
    }
}

/// Stores a second Event for the same object, as Stripe sometimes creates one, and returns its id. It is not delivered.
pub(crate) fn copy_event(tx: &mut Tx<'_>, id: &str) -> Option<Arc<str>> {
    let original = tx.get::<Event>(id)?;
    let id = tx.new_id("evt_");
    tx.put(Event {
        id: Arc::clone(&id),
        pending: 0,
        ..Event::clone(&original)
    });
    events::trim(tx);
    Some(id)
}

fn subscription_of(tx: &Tx<'_>, session: &Session) -> Option<Arc<Subscription>> {
    tx.get(session.subscription.as_deref()?)
}

fn act(context: &mut Context<'_, '_>, session: &Session, step: &CheckoutStep) -> StripeResult<()> {
    let result = match (step.stage, subscription_of(context.tx, session)) {
        (CheckoutStage::Pay, _) => {
            let customer = session
                .customer
                .as_deref()
                .and_then(|id| context.tx.get::<Customer>(id));
            let has_email = session.customer_email.is_some() || customer.is_some_and(|known| known.email.is_some());
            let number = step.run.map(|run| format!("-{run}")).unwrap_or_default();
            let email = (!has_email).then(|| format!("customer{number}@example.com"));
            context.call(checkout_complete::complete, &session.id, &json!({"email": email}))
        }
        (_, None) => {
            return Err(StripeError::invalid(
                "the session has no subscription; only `pay` applies to it",
            ));
        }
        // The application has ended it itself.
        (_, Some(subscription)) if subscription.status.over() => return Ok(()),
        (CheckoutStage::Change, Some(subscription)) => context.call(
            subscription_update::update,
            &subscription.id,
            &json!({"metadata": {"changed_by": "ackdrop"}}),
        ),
        (CheckoutStage::Renew, Some(subscription)) => context.call(renew, &subscription.id, &json!({})),
        (CheckoutStage::Cancel, Some(subscription)) => {
            context.call(subscriptions::cancel, &subscription.id, &json!({}))
        }
    };
    result.map(drop)
}

/// Dates the events of this transaction, and renders them. Those about the test clock would not exist in production.
fn dated_events(tx: &mut Tx<'_>, stage: CheckoutStage, version: Option<&str>) -> Vec<Value> {
    let mut rendered = Vec::new();
    for event in events::of_transaction(tx) {
        if !event.kind.starts_with("test_helpers.") {
            let created = event.created + SECONDS_BETWEEN_STAGES * stage as i64;
            let event = tx.put(Event {
                created,
                ..Event::clone(&event)
            });
            rendered.push(json!(
                ObjectVersion::Event(events::in_version(tx, &event, version).into()).plain()
            ));
        }
    }
    rendered
}
