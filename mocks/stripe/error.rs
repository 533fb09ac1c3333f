//! Errors, and their JSON envelope.

use std::borrow::Cow;
use std::sync::Arc;

use super::declines::Decline;
use super::indented::pretty;
use super::objects::hash::{Optional, hash};
use super::objects::{ObjectVersion, RenderedObject, ResourceKind};

/// An error. Returned in a box, since errors are rare and large.
#[derive(Debug)]
pub(crate) struct StripeError {
    pub(crate) status: u16,
    pub(crate) kind: &'static str,
    pub(crate) code: Option<Cow<'static, str>>,
    /// The code in API v2, if it differs from that of v1.
    pub(crate) code_in_v2: Option<&'static str>,
    decline: Option<&'static Decline>,
    pub(crate) message: Cow<'static, str>,
    pub(crate) param: Option<String>,
    pub(crate) charge: Option<Arc<str>>,
    /// The part of the request that is rejected only because the mock does not model it.
    pub(crate) unmodelled: Option<String>,
    /// Whether the response tells the client not to retry.
    pub(crate) forbids_retry: bool,
    intent: Option<RenderedObject>,
    setup: Option<RenderedObject>,
    method: Option<RenderedObject>,
}

/// The code for a subscription that would wait for its customer. Stripe's documentation has no page about it.
pub(crate) const NEEDS_ACTION: &str = "subscription_payment_intent_requires_action";

/// The result of a step of an operation.
pub(crate) type StripeResult<T> = Result<T, Box<StripeError>>;

impl StripeError {
    /// Creates an error of this type, without a code.
    pub(crate) fn new(status: u16, kind: &'static str, message: impl Into<Cow<'static, str>>) -> Box<Self> {
        Box::new(Self {
            status,
            kind,
            code: None,
            code_in_v2: None,
            decline: None,
            message: message.into(),
            param: None,
            charge: None,
            unmodelled: None,
            forbids_retry: false,
            intent: None,
            setup: None,
            method: None,
        })
    }

    /// Creates an `invalid_request_error` with status 400.
    pub(crate) fn invalid(message: impl Into<Cow<'static, str>>) -> Box<Self> {
        Self::new(400, "invalid_request_error", message)
    }

    /// Creates the error that a required parameter is missing.
    pub(crate) fn missing(param: &str) -> Box<Self> {
        Self::invalid(format!("Missing required param: {param}."))
            .code("parameter_missing")
            .param(param)
    }

    /// Creates the error that an object does not exist. The status is 404.
    pub(crate) fn no_such(what: &str, id: &str, param: &str) -> Box<Self> {
        let id: String = id.chars().take(200).collect();
        Self::new(404, "invalid_request_error", format!("No such {what}: '{id}'"))
            .code("resource_missing")
            .param(param)
    }

    /// Creates the error that this identifier was already used by another meter event.
    pub(crate) fn duplicate_event(identifier: &str) -> Box<Self> {
        let mut failure = Self::invalid(format!("An event already exists with identifier {identifier}."));
        failure.code_in_v2 = Some("duplicate_meter_event");
        failure.forbids_retry = true;
        failure.param("identifier")
    }

    /// Creates a `card_error` with status 402.
    pub(crate) fn card(decline: &'static Decline) -> Box<Self> {
        let mut failure = Self::new(402, "card_error", decline.message).code(decline.code);
        failure.param = decline.param.map(str::to_owned);
        failure.decline = Some(decline);
        failure
    }

    pub(crate) fn code(mut self: Box<Self>, code: impl Into<Cow<'static, str>>) -> Box<Self> {
        self.code = Some(code.into());
        self
    }

    pub(crate) fn param(mut self: Box<Self>, param: &str) -> Box<Self> {
        self.param = Some(param.to_owned());
        self
    }

    /// Names the part of the request that Stripe might accept, so that the journal marks it.
    pub(crate) fn unmodelled(mut self: Box<Self>, what: impl Into<String>) -> Box<Self> {
        self.unmodelled = Some(what.into());
        self
    }

    /// Names a parameter that is rejected only because the mock does not model it.
    pub(crate) fn unmodelled_param(self: Box<Self>, param: &str) -> Box<Self> {
        self.param(param).unmodelled(super::unmodelled::parameter(param))
    }

    pub(crate) fn charge(mut self: Box<Self>, id: &Arc<str>) -> Box<Self> {
        self.charge = Some(Arc::clone(id));
        self
    }

    /// Removes the references to objects that were rolled back.
    pub(crate) fn plain(mut self: Box<Self>) -> Box<Self> {
        self.charge = None;
        self.intent = None;
        self.method = None;
        self
    }

    /// Changes how the payment intent is shown.
    pub(crate) fn map_intent(mut self: Box<Self>, change: impl FnOnce(RenderedObject) -> RenderedObject) -> Box<Self> {
        self.intent = self.intent.take().map(change);
        self
    }

    /// Adds the payment intent or setup intent that the error is about.
    pub(crate) fn intent(mut self: Box<Self>, intent: impl Into<ObjectVersion>) -> Box<Self> {
        let intent = intent.into();
        let place = match intent.kind() {
            ResourceKind::Setup => &mut self.setup,
            _ => &mut self.intent,
        };
        *place = Some(intent.plain());
        self
    }

    pub(crate) fn method(mut self: Box<Self>, method: RenderedObject) -> Box<Self> {
        self.method = Some(method);
        self
    }

    /// Renders the JSON envelope.
    pub(crate) fn render(&self, request_id: &str) -> Vec<u8> {
        let decline = self.decline;
        let log = format!("https://dashboard.stripe.com/test/logs/{request_id}");
        pretty(&hash!(Envelope {
            error: hash!(Body {
                advice_code: Optional(decline.and_then(|d| d.advice_code)),
                charge: Optional(self.charge.as_deref()),
                code: Optional(self.code.as_deref()),
                decline_code: Optional(decline.and_then(|d| d.decline_code)),
                doc_url: Optional(self.code.as_deref().filter(|code| *code != NEEDS_ACTION).map(doc_url)),
                message: &self.message,
                network_advice_code: Optional(decline.and_then(|d| d.network_advice_code)),
                network_decline_code: Optional(decline.and_then(|d| d.network_decline_code)),
                param: Optional(self.param.as_deref()),
                payment_intent: Optional(self.intent.as_ref()),
                payment_method: Optional(self.method.as_ref()),
                request_log_url: Optional((self.status != 401).then_some(log)),
                setup_intent: Optional(self.setup.as_ref()),
                r#type: self.kind,
            }),
        }))
    }
}

/// Returns the URL of the documentation of an error code.
pub(crate) fn doc_url(code: &str) -> String {
    format!("https://stripe.com/docs/error-codes/{}", code.replace('_', "-"))
}
