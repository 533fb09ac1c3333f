//! What each operation gets: the world, the parameters and the ids in the path.

use std::borrow::Cow;
use std::net::IpAddr;
use std::sync::Arc;

use serde_json::Value;
use time::{Duration, OffsetDateTime};

use super::call::SECRET;
use super::cards::Card;
use super::declines::{self, Decline};
use super::due::{self, WorkKind};
use super::error::{StripeError, StripeResult};
use super::expand::shown;
use super::form::of_json;
use super::ids::{NewIds, is_valid_id};
use super::objects::{
    Billing, Customer, OWN_ACCOUNT, ObjectVersion, PaymentMethod, RenderedObject, Request, ResourceKind, Token,
    Transfer,
};
use super::params::Params;
use super::versions::ApiVersion;
use super::{Stripe, events, pages};
use crate::deliver::AllowedHosts;
use crate::store::Tx;

/// What an operation needs to run: the state, the parameters, and facts about the caller.
pub(crate) struct Context<'s, 't> {
    pub(crate) tx: &'s mut Tx<'t>,
    pub(crate) params: Params<'s>,
    /// The id in the path; empty if there is none.
    pub(crate) id: &'s str,
    /// The id of the parent object in the path; empty if there is none.
    pub(crate) parent: &'s str,
    /// The beginning of a browser's links to this world: scheme, host and the prefix of the scope. Empty without a caller.
    pub(crate) base_url: &'s str,
    /// The API version that the request names.
    pub(crate) version: ApiVersion<'s>,
    /// The origin of the call, as events show it.
    pub(crate) origin: CallOrigin,
    /// How far searches lag behind writes.
    pub(crate) search_lag: Duration,
    /// How the ids of new objects are chosen.
    pub(crate) ids: NewIds<'s>,
    /// The hosts to which webhooks may be sent.
    pub(crate) allowed: &'s AllowedHosts,
    /// The address of the client; `None` without a caller.
    pub(crate) client: Option<IpAddr>,
}

/// The origin of a call.
#[derive(Clone, Debug)]
pub(crate) enum CallOrigin {
    /// An API request.
    Request(Request),
    /// The scheduler.
    Schedule,
    /// A seeded object. It creates no event.
    Seed,
    /// A trigger. It plans the deliveries of its events itself.
    Trigger,
}

/// The result of an operation, before objects are expanded.
#[derive(Debug)]
pub(crate) enum OperationResult {
    One(ObjectVersion),
    /// An object that is shown, and then rolled back with all that made it.
    Preview(ObjectVersion),
    Page {
        data: Vec<ObjectVersion>,
        has_more: bool,
    },
    /// An HTML page for a browser.
    Html(String),
    /// A redirect to another page.
    Redirect(String),
    /// The results of a search.
    Found {
        data: Vec<ObjectVersion>,
        next_page: Option<String>,
        /// The total number of results, if it was requested.
        total: Option<usize>,
    },
}

/// The function that executes an operation.
pub(crate) type OperationHandler = fn(&mut Context<'_, '_>) -> StripeResult<OperationResult>;

/// The card to charge, with its owner.
#[derive(Debug)]
pub(crate) struct CardPayer {
    pub(crate) card: Card,
    pub(crate) billing: Option<Arc<Billing>>,
}

impl Stripe {
    /// Returns the context of work that no client has asked for.
    pub(super) fn context<'s, 't>(
        &'s self,
        tx: &'s mut Tx<'t>,
        params: Params<'s>,
        origin: CallOrigin,
    ) -> Context<'s, 't> {
        Context {
            tx,
            params,
            id: "",
            parent: "",
            base_url: "",
            version: ApiVersion::CURRENT,
            origin,
            search_lag: self.search_lag,
            ids: NewIds::Random,
            allowed: &self.allowed,
            client: None,
        }
    }
}

impl Context<'_, '_> {
    /// Runs another operation as a part of this one, on the object with this id. `fields` is a JSON object with its parameters.
    pub(crate) fn call(&mut self, run: OperationHandler, id: &str, fields: &Value) -> StripeResult<OperationResult> {
        let fields = of_json(fields.as_object().expect("parameters are an object"));
        let fields = fields.map_err(|invalid| StripeError::invalid(invalid.to_string()))?;
        run(&mut Context {
            tx: self.tx,
            params: Params::new(&fields),
            id,
            parent: "",
            origin: self.origin.clone(),
            ..*self
        })
    }

    /// Returns the URL of a page for a browser. `path` follows `/v1/test_helpers/`.
    pub(crate) fn page_url(&self, path: &str) -> String {
        pages::url(self.base_url, path, self.tx.partition())
    }

    /// Returns the decline that every card gets in this call, if a drill has asked for one.
    pub(crate) fn forced_decline(&self) -> Option<&'static Decline> {
        self.tx.declines_cards.then_some(&declines::GENERIC)
    }

    /// Creates the id of a new object.
    pub(crate) fn new_id(&mut self, prefix: &str) -> Arc<str> {
        self.ids.made(prefix).unwrap_or_else(|| self.tx.new_id(prefix))
    }

    /// Returns the id of a new object: the one in the parameter `id`, or else a new one.
    pub(crate) fn chosen_or_new_id(
        &mut self,
        params: &Params<'_>,
        kind: ResourceKind,
        prefix: &str,
    ) -> StripeResult<Arc<str>> {
        let Some(id) = params.text("id")? else {
            return Ok(self.new_id(prefix));
        };
        if !is_valid_id(id) {
            let message = "Invalid id: an id may have up to 255 of the characters A-Z, a-z, 0-9, _ and -.";
            return Err(StripeError::invalid(message).param(&params.name("id")));
        }
        // Set if the object is created under an id that was chosen elsewhere, such as in the path of `PUT /_objects`.
        let seeded_id = self.ids.chosen(prefix);
        if seeded_id.is_some_and(|seeded_id| seeded_id != id) {
            return Err(StripeError::invalid("This id is not the one under which it is put.").param(&params.name("id")));
        }
        if seeded_id.is_none() && kind.find(self.tx, id).is_some() {
            let mut word = kind.word().to_owned();
            word[..1].make_ascii_uppercase();
            let failure = StripeError::invalid(format!("{word} already exists."));
            return Err(failure.code("resource_already_exists"));
        }
        Ok(id.into())
    }

    /// Creates an event about an object.
    pub(crate) fn event(&mut self, kind: &'static str, object: impl Into<ObjectVersion>) {
        events::create(self.tx, &self.origin, kind, object.into(), None);
    }

    /// Creates an event about a changed object, with its previous attributes.
    pub(crate) fn changed(
        &mut self,
        kind: &'static str,
        before: impl Into<ObjectVersion>,
        object: impl Into<ObjectVersion>,
    ) {
        self.changed_from(kind, shown(self.tx, before), object);
    }

    /// Does the same for a previous version that is rendered already.
    pub(crate) fn changed_from(
        &mut self,
        kind: &'static str,
        before: RenderedObject,
        object: impl Into<ObjectVersion>,
    ) {
        events::create(self.tx, &self.origin, kind, object.into(), Some(before));
    }

    /// Schedules work. It replaces earlier work of the same kind for the same object.
    pub(crate) fn schedule_work(&mut self, at: OffsetDateTime, work: WorkKind) {
        due::schedule_work(self.tx, at, work);
    }

    pub(crate) fn now(&self) -> i64 {
        self.tx.now().unix_timestamp()
    }

    /// Returns the id of the account that the call is made for.
    pub(crate) fn account(&self) -> &str {
        match &**self.tx.partition() {
            "" => OWN_ACCOUNT,
            connected => connected,
        }
    }

    /// Finds the customer that a parameter names.
    pub(crate) fn customer(&self, id: &str, param: &str) -> StripeResult<Arc<Customer>> {
        let found = self.tx.get::<Customer>(id).filter(|c| !c.deleted);
        found.ok_or_else(|| missing(ResourceKind::Customer, id, param))
    }

    /// Finds the payment method that a parameter names. A name like `pm_card_visa` creates a new one, which is not stored yet.
    pub(crate) fn method(&mut self, id: &str, param: &str) -> StripeResult<PaymentMethod> {
        if let Some(card) = Card::named(id, "pm_card_", self.tx.now().date()) {
            return Ok(PaymentMethod {
                id: self.new_id("pm_"),
                created: self.now(),
                card,
                customer: None,
                spent: false,
                allow_redisplay: None,
                set_up: false,
                used: false,
                billing: None,
                metadata: super::metadata::Metadata::default(),
            });
        }
        let found = self.tx.get::<PaymentMethod>(id);
        found
            .map(|m| PaymentMethod::clone(&m))
            .ok_or_else(|| missing(ResourceKind::PaymentMethod, id, param))
    }

    /// Marks a token as used, and returns its card.
    pub(crate) fn consume_token(&mut self, id: &str, param: &str) -> StripeResult<CardPayer> {
        if let Some(card) = Card::named(id, "tok_", self.tx.now().date()) {
            return Ok(CardPayer { card, billing: None });
        }
        let token = self
            .tx
            .get::<Token>(id)
            .ok_or_else(|| missing(ResourceKind::Token, id, param))?;
        if token.used {
            let message = format!("You cannot use a Stripe token more than once: {id}.");
            return Err(StripeError::invalid(message).code("token_already_used").param(param));
        }
        let used = self.tx.put(Token {
            used: true,
            ..Token::clone(&token)
        });
        Ok(CardPayer {
            card: used.card,
            billing: used.billing.clone(),
        })
    }

    /// Parses the parameters of a card, such as `card[number]`.
    pub(crate) fn card(&self, params: &Params<'_>) -> StripeResult<CardPayer> {
        const ALLOWED: &str = "\
            object number exp_month exp_year cvc name currency networks address_line1 address_line2 address_city address_state \
            address_zip address_country metadata";
        params.only(ALLOWED)?;
        let billing = Billing::of_card(params)?.unless_empty();
        let card = Card::read(params, self.tx.now().date())?;
        Ok(CardPayer { card, billing })
    }

    /// Checks the client secret, if the request has one.
    pub(crate) fn check_secret(&self, expected: &str, what: &str) -> StripeResult<()> {
        match self.params.text(SECRET)? {
            Some(secret) if secret != expected => {
                let message =
                    format!("The client_secret provided does not match the client_secret associated with the {what}.");
                Err(StripeError::invalid(message).param(SECRET))
            }
            _ => Ok(()),
        }
    }

    /// Finds the object whose id is in the path.
    pub(crate) fn find_by_path<T: crate::store::Object>(
        &self,
        kind: ResourceKind,
        param: &str,
    ) -> StripeResult<Arc<T>> {
        let found = self.tx.get::<T>(self.id);
        found.ok_or_else(|| {
            let failure = StripeError::no_such(kind.word(), self.id, param);
            match kind == ResourceKind::Charge && self.id.starts_with(Transfer::PAYMENT_PREFIX) {
                true => failure.unmodelled("the payment of a transfer"),
                false => failure,
            }
        })
    }
}

/// Returns the error for a parameter that names an object which does not exist. Its status is 400; an unknown id in the path gives 404.
pub(crate) fn missing(kind: ResourceKind, id: &str, param: &str) -> Box<StripeError> {
    let mut failure = StripeError::no_such(kind.word(), id, param);
    failure.status = 400;
    failure
}

/// Returns the error for an operation that the status of a payment intent or setup intent does not allow.
pub(crate) fn unexpected_state(
    message: impl Into<Cow<'static, str>>,
    intent: impl Into<ObjectVersion>,
) -> Box<StripeError> {
    let intent = intent.into();
    let code = match intent.kind() {
        ResourceKind::Setup => "setup_intent_unexpected_state",
        _ => "payment_intent_unexpected_state",
    };
    StripeError::invalid(message).code(code).intent(intent)
}
