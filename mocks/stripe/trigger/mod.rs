//! Events on demand. A trigger runs the operations that cause an event, outside any attempt, so the objects exist and nothing is counted.

mod checkout;
mod subscription;
mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::Deserialize;
use serde_json::{Value, json};

pub(crate) use self::checkout::{CheckoutStep, copy_event};
pub(crate) use self::subscription::BILLING_REASONS;
use self::table::{CUSTOMER, EVENTS, Step};
use super::context::{CallOrigin, Context, OperationResult};
use super::events::of_transaction as new_events;
use super::expand::shown;
use super::form::of_json;
use super::ids::{NewIds, is_valid_id};
use super::objects::{Customer, Dispute, Event, ObjectVersion, Price, ResourceKind};
use super::params::Params;
use super::webhooks::delivery;
use super::{Stripe, events, routes, search};
use crate::store::Tx;

const DEFAULT_AMOUNT: u64 = 1099;
pub(crate) const MAX_COPIES: u32 = 100;

/// What a user asks for.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Trigger {
    pub(crate) event: String,
    customer: Option<String>,
    /// The email of a customer that the trigger creates.
    email: Option<String>,
    amount: Option<u64>,
    currency: Option<String>,
    price: Option<String>,
    /// The subscription that the event is about, if it exists already.
    subscription: Option<String>,
    /// The moment in a subscription's life, in the words of an invoice's `billing_reason`.
    billing_reason: Option<String>,
    /// The price that a subscription changes to.
    new_price: Option<String>,
    client_reference_id: Option<String>,
    metadata: Option<BTreeMap<String, String>>,
    copies: Option<u32>,
    shuffle: Option<bool>,
    /// Whether the events go to the webhook endpoints. A drill sends its event itself.
    deliver: Option<bool>,
    /// The API version of the event in the result.
    api_version: Option<String>,
    /// The number of a drill's run. Every new id has it, so that a call which names an object shows its run.
    run: Option<u64>,
}

impl Trigger {
    /// Returns a warning if the customer exists, and has another email than the given one.
    fn ignored_email(&self, tx: &Tx<'_>) -> Option<String> {
        let (email, customer) = (self.email.as_deref()?, tx.get::<Customer>(self.customer.as_deref()?)?);
        let id = Arc::clone(&customer.id);
        (json!(ObjectVersion::Customer(customer).plain())["email"] != email).then(|| {
            format!(
                "`email` is not used, because the customer {id} exists already; \
                 change its email with POST /v1/customers/{id}, or name a new customer"
            )
        })
    }
}

/// Lists the events that can be triggered.
pub(crate) fn event_names() -> Vec<&'static str> {
    EVENTS.iter().map(|(name, _)| *name).collect()
}

impl Stripe {
    /// Causes an event, and returns it with all events of the trigger in the order of their delivery.
    ///
    /// # Errors
    ///
    /// Says what is wrong with the trigger. Nothing is stored then.
    pub(crate) fn trigger(&self, tx: &mut Tx<'_>, trigger: &Trigger, base_url: &str) -> Result<Value, String> {
        let result = self.cause_events(tx, trigger, base_url);
        if result.is_err() {
            tx.discard();
        }
        result
    }

    fn cause_events(&self, tx: &mut Tx<'_>, trigger: &Trigger, base_url: &str) -> Result<Value, String> {
        let Some((kind, steps)) = EVENTS.iter().find(|(name, _)| *name == trigger.event) else {
            return Err(format!("`event` must be one of {}", event_names().join(", ")));
        };
        let copies = trigger.copies.unwrap_or(1);
        if !(1..=MAX_COPIES).contains(&copies) {
            return Err(format!("`copies` must be 1 to {MAX_COPIES}"));
        }
        if let Some(run) = trigger.run.map(|run| run.to_string()) {
            let claim = tx.claim("stripe.triggered_runs", &run, &tx.now().to_string());
            claim.map_err(|_| format!("`run` {run} has had its event; each run needs a new number"))?;
            tx.number_ids(&run);
        }
        let mut values = StepValues::of(trigger);
        let warnings = Vec::from_iter(trigger.ignored_email(tx));
        let of_subscription = subscription::steps(tx, trigger)?;
        let declines = of_subscription.is_some() && subscription::is_about_a_decline(trigger);
        let mut steps = of_subscription.unwrap_or_else(|| steps.iter().collect());
        if trigger.subscription.is_none() && steps.iter().all(|step| step.saves != CUSTOMER.saves) {
            steps.insert(0, &CUSTOMER);
        }
        for (place, step) in steps.iter().enumerate() {
            // The event can come early, as when the customer's credit pays an invoice. Its last step is then rejected.
            let has_happened = step.run.is_none() && new_events(tx).iter().any(|event| event.kind == *kind);
            tx.declines_cards = declines && place + 1 == steps.len();
            match self.run_step(tx, step, &mut values, base_url) {
                Err(_) if has_happened && !step.is_silent => break,
                result => result?,
            }
        }
        if let Some(name) = values.unused(trigger) {
            return Err(format!(
                "`{name}` has no effect on {kind} with these fields; leave it out"
            ));
        }
        let mut all = new_events(tx);
        let named = all
            .iter()
            .rfind(|event| event.kind == *kind)
            .map(|event| Arc::clone(&event.id));
        let named = named.ok_or_else(|| format!("these fields lead to no event {kind}"))?;
        if trigger.shuffle == Some(true) {
            shuffle(&mut all);
        }
        if trigger.deliver != Some(false) {
            let is_in_turn = copies > 1 || trigger.shuffle == Some(true);
            delivery::plan_series(tx, &all, copies, is_in_turn);
        }
        let stored = |id: &str| tx.get::<Event>(id).expect("it was just stored");
        let listed = all.iter().map(|event| stored(&event.id));
        let listed = listed.map(|event| json!({"id": event.id, "type": event.kind, "endpoints": event.pending}));
        let event = events::in_version(tx, &stored(&named), trigger.api_version.as_deref());
        let result = json!({
            "event": ObjectVersion::Event(event.into()).plain(),
            "events": listed.collect::<Vec<_>>(),
            "warnings": warnings,
        });
        events::trim(tx);
        search::note(tx, self.search_lag, search::SearchVisibility::Later);
        Ok(result)
    }

    fn run_step(&self, tx: &mut Tx<'_>, step: &Step, values: &mut StepValues, base_url: &str) -> Result<(), String> {
        let given = values.given_id(step.saves);
        let mut chosen = Vec::new();
        match (step.saves, given.as_deref()) {
            ("price", Some(id)) => return values.use_price(tx, id),
            ("customer", Some(id)) if tx.get::<Customer>(id).is_some() => {
                let exists = || format!("the customer {id} exists already; name a new one, or leave `customer` out");
                return step.is_silent.then_some(()).ok_or_else(exists);
            }
            ("customer", Some(id)) if is_valid_id(id) => chosen.push(("cus_", id)),
            ("customer", Some(_)) => return Err("`customer` must be an id such as cus_123".to_owned()),
            _ => {}
        }
        let (method, path) = step.request.split_once(' ').expect("a step has a method");
        let segments: Vec<_> = path.split('/').map(|segment| values.filled(segment.into())).collect();
        let path: Vec<_> = segments.iter().filter_map(Value::as_str).collect();
        let path = path.join("/");
        let matched = routes::find(&method.parse().expect("a step has a method"), &path);
        let matched = matched.ok_or_else(|| format!("these fields lead to no {}", step.saves))?;
        let body = values.filled(serde_json::from_str(step.body).expect("a step has JSON"));
        let fields = of_json(body.as_object().expect("a step has an object")).map_err(|error| error.to_string())?;
        let origin = if step.is_silent {
            CallOrigin::Seed
        } else {
            CallOrigin::Trigger
        };
        let result = step.run.unwrap_or(matched.route.run)(&mut Context {
            id: matched.id,
            parent: matched.parent,
            base_url,
            ids: NewIds::Chosen(&chosen),
            ..self.context(tx, Params::new(&fields), origin)
        });
        match result {
            Ok(OperationResult::One(object)) => {
                values.set(step.saves, object.id().into());
                if step.is_silent {
                    show_in_events(tx, &object);
                }
            }
            // A decline is what some events are about.
            Err(failure) if failure.status != 402 => return Err(failure.message.to_string()),
            _ => {}
        }
        if let Some((id, _)) = tx.changed::<Dispute>().pop() {
            values.set("dispute", (*id).into());
        }
        Ok(())
    }
}

/// What `$name` stands for in the steps.
#[derive(Debug)]
struct StepValues {
    values: BTreeMap<&'static str, Value>,
    used: BTreeSet<String>,
}

impl StepValues {
    fn of(trigger: &Trigger) -> Self {
        let email = format!(
            "customer{}@example.com",
            trigger.run.map(|run| format!("-{run}")).unwrap_or_default()
        );
        let values = [
            ("customer", json!(trigger.customer)),
            ("email", json!(trigger.email.as_ref().unwrap_or(&email))),
            ("amount", json!(trigger.amount.unwrap_or(DEFAULT_AMOUNT))),
            ("currency", json!(trigger.currency.as_deref().unwrap_or("usd"))),
            ("price", json!(trigger.price)),
            ("subscription", json!(trigger.subscription)),
            ("new_price", json!(trigger.new_price)),
            ("mode", json!("payment")),
            ("client_reference_id", json!(trigger.client_reference_id)),
            (
                "metadata",
                json!(trigger.metadata.as_ref().filter(|all| !all.is_empty())),
            ),
        ];
        Self {
            values: values.into(),
            used: BTreeSet::new(),
        }
    }

    fn set(&mut self, name: &'static str, value: Value) {
        self.values.insert(name, value);
    }

    fn given_id(&self, name: &str) -> Option<String> {
        Some(self.values.get(name)?.as_str()?.to_owned())
    }

    /// Takes the user's own price. A recurring one makes a Checkout Session sell a subscription.
    fn use_price(&mut self, tx: &Tx<'_>, id: &str) -> Result<(), String> {
        let price = tx
            .get::<Price>(id)
            .ok_or("`price` names no price; create or seed it first")?;
        if price.recurring.is_some() {
            self.set("mode", "subscription".into());
        }
        Ok(())
    }

    /// Returns a template with its values. What a value contains is not replaced again.
    fn filled(&mut self, template: Value) -> Value {
        match template {
            Value::String(text) if text.starts_with('$') => {
                self.used.insert(text[1..].to_owned());
                self.values.get(&text[1..]).cloned().unwrap_or_default()
            }
            Value::Array(items) => items.into_iter().map(|item| self.filled(item)).collect(),
            Value::Object(fields) => fields
                .into_iter()
                .map(|(name, value)| (name, self.filled(value)))
                .collect(),
            other => other,
        }
    }

    /// Returns a field that the user has given and that no step has read.
    fn unused(&self, trigger: &Trigger) -> Option<&'static str> {
        let given = [
            ("price", trigger.price.is_some()),
            ("new_price", trigger.new_price.is_some()),
            ("metadata", trigger.metadata.as_ref().is_some_and(|all| !all.is_empty())),
            ("amount", trigger.amount.is_some()),
            ("currency", trigger.currency.is_some()),
            ("client_reference_id", trigger.client_reference_id.is_some()),
        ];
        let mut unused = given
            .into_iter()
            .filter(|(name, is_given)| *is_given && !self.used.contains(*name));
        unused.next().map(|(name, _)| name)
    }
}

/// Puts what a silent step has changed into the events so far, as if the object, or an item's invoice, had been created that way.
fn show_in_events(tx: &mut Tx<'_>, changed: &ObjectVersion) {
    let parent = json!(changed.clone().plain())["invoice"].take();
    for event in new_events(tx) {
        let id = json!(event.object)["id"].take();
        let current = match id.as_str() {
            Some(id) if id == changed.id() => Some(changed.clone()),
            Some(id) if parent == id => ResourceKind::Invoice.find(tx, id),
            _ => None,
        };
        if let Some(current) = current {
            let object = shown(tx, current);
            tx.put(Event {
                object,
                ..Event::clone(&event)
            });
        }
    }
}

/// Puts the events in a random order that is not their own. Any two of them can change places.
fn shuffle(events: &mut [Arc<Event>]) {
    let original = events.to_vec();
    while events.len() > 1 && events.iter().zip(&original).all(|(one, other)| Arc::ptr_eq(one, other)) {
        fastrand::shuffle(events);
    }
}
