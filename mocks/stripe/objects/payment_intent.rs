//! Payment intents.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::payment_types::ManagedPayments;
use super::{
    AllowedTypes, Charge, LinkTarget, ObjectVersion, PaymentMethod, PaymentTypes, RenderedObject, ResourceKind,
    ResourceType, Shipping,
};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::declines::Decline;
use crate::mocks::stripe::error::doc_url;
use crate::mocks::stripe::ids::{letters, sibling};
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Retention;

/// A payment intent.
#[derive(Clone, Debug)]
pub(crate) struct PaymentIntent {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) amount_received: i64,
    pub(crate) currency: Currency,
    pub(crate) status: Status,
    pub(crate) capture_method: CaptureMethod,
    pub(crate) confirmation_manual: bool,
    pub(crate) types: PaymentTypes,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) method: Option<Arc<str>>,
    /// The latest charge, even if it failed.
    pub(crate) charge: Option<Arc<str>>,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
    pub(crate) failed: Option<Box<Failed>>,
    pub(crate) canceled: Option<Box<(i64, Option<&'static str>)>>,
    /// Whether the customer has authenticated the current payment method.
    pub(crate) authenticated: bool,
    /// The URL of the authentication page. Boxed twice to save memory, since few intents have one.
    pub(crate) page: Option<Box<Box<str>>>,
    pub(crate) terms: Option<Arc<IntentTerms>>,
}

/// The error of the last failed payment.
#[derive(Clone, Debug)]
pub(crate) struct Failed {
    pub(crate) decline: &'static Decline,
    pub(crate) charge: Option<Arc<str>>,
    pub(crate) method: Arc<PaymentMethod>,
}

/// Optional fields that few payment intents have.
#[derive(Clone, Debug, Default)]
pub(crate) struct IntentTerms {
    pub(crate) allowed_types: AllowedTypes,
    pub(crate) receipt_email: Option<Box<str>>,
    pub(crate) shipping: Option<Box<Shipping>>,
    pub(crate) statement_descriptor: Option<Box<str>>,
    pub(crate) statement_descriptor_suffix: Option<Box<str>>,
    pub(crate) transfer_group: Option<Box<str>>,
    pub(crate) setup_future_usage: Option<&'static str>,
    pub(crate) return_url: Option<Box<str>>,
    pub(crate) card: CardTerms,
}

/// The `payment_method_options` for cards. They take precedence over the options of the intent.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CardTerms {
    /// Whether the capture is manual.
    pub(crate) manual: bool,
    /// `none` if the card is not to be saved.
    pub(crate) setup_future_usage: Option<&'static str>,
    pub(crate) request_three_d_secure: Option<&'static str>,
}

/// The status of a payment intent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status {
    RequiresPaymentMethod,
    RequiresConfirmation,
    RequiresAction,
    RequiresCapture,
    Canceled,
    Succeeded,
}

/// When an authorised payment is captured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum CaptureMethod {
    Automatic,
    AutomaticAsync,
    Manual,
}

impl Status {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::RequiresPaymentMethod => "requires_payment_method",
            Self::RequiresConfirmation => "requires_confirmation",
            Self::RequiresAction => "requires_action",
            Self::RequiresCapture => "requires_capture",
            Self::Canceled => "canceled",
            Self::Succeeded => "succeeded",
        }
    }
}

impl CaptureMethod {
    pub(crate) fn named(name: &str) -> Self {
        match name {
            "automatic" => Self::Automatic,
            "manual" => Self::Manual,
            _ => Self::AutomaticAsync,
        }
    }
}

impl ResourceType for PaymentIntent {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("latest_charge", LinkTarget::One(ResourceKind::Charge)),
        ("payment_method", LinkTarget::One(ResourceKind::PaymentMethod)),
        ("application", LinkTarget::Nothing),
        ("on_behalf_of", LinkTarget::Nothing),
        ("review", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "customer" => self.customer.clone(),
            "latest_charge" => self.charge.clone(),
            "payment_method" => self.method.clone(),
            _ => None,
        }
    }

    fn kept(&self) -> Retention {
        match self.status {
            Status::Canceled | Status::Succeeded => Retention::Finished,
            _ => Retention::Needed,
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let terms = self.terms.as_deref();
        let card = terms.map(|terms| terms.card).unwrap_or_default();
        let text = |get: fn(&IntentTerms) -> &Option<Box<str>>| terms.and_then(|t| get(t).as_deref());
        hash!(Json {
            id: &self.id,
            object: "payment_intent",
            allowed_payment_method_types: self.terms.as_ref().and_then(|terms| terms.allowed_types.names()),
            amount: self.amount,
            amount_capturable: self.capturable(),
            amount_details: hash!(AmountDetails { tip: Empty {} }),
            amount_received: self.amount_received,
            application: (),
            application_fee_amount: (),
            automatic_payment_methods: self.types.settings(),
            canceled_at: self.canceled.as_deref().map(|(at, _)| *at),
            cancellation_reason: self.canceled.as_deref().and_then(|(_, reason)| *reason),
            capture_method: self.capture_method,
            client_secret: self.client_secret(),
            confirmation_method: if self.confirmation_manual {
                "manual"
            } else {
                "automatic"
            },
            created: self.created,
            currency: self.currency,
            customer: shown.link("customer", &self.customer),
            customer_account: (),
            description: self.description.as_deref(),
            excluded_payment_method_types: (),
            last_payment_error: self.failed.as_deref().map(|failed| failed.show(Some("card"))),
            latest_charge: shown.link("latest_charge", &self.charge),
            livemode: false,
            managed_payments: ManagedPayments::OFF,
            metadata: &self.metadata,
            next_action: match self.status {
                Status::RequiresAction => next_action(
                    self.page.as_deref().map(|page| &**page),
                    text(|t| &t.return_url),
                    &self.id,
                ),
                _ => None,
            },
            on_behalf_of: (),
            payment_method: shown.link("payment_method", &self.method),
            payment_method_configuration_details: self.types.configuration(),
            payment_method_options: hash!(Options {
                card: hash!(CardOptions {
                    capture_method: Optional(card.manual.then_some(CaptureMethod::Manual)),
                    installments: (),
                    mandate_options: (),
                    network: (),
                    request_three_d_secure: card.request_three_d_secure.unwrap_or("automatic"),
                    setup_future_usage: Optional(card.setup_future_usage),
                }),
                link: Optional(self.types.link()),
            }),
            payment_method_types: self.types.names(),
            payment_record: (),
            processing: (),
            receipt_email: text(|t| &t.receipt_email),
            review: (),
            setup_future_usage: terms.and_then(|t| t.setup_future_usage),
            shared_payment_granted_token: (),
            shipping: terms.and_then(|t| t.shipping.as_deref()),
            source: (),
            statement_descriptor: text(|t| &t.statement_descriptor),
            statement_descriptor_suffix: text(|t| &t.statement_descriptor_suffix),
            status: self.status.as_str(),
            transfer_data: (),
            transfer_group: text(|t| &t.transfer_group),
        })
    }
}

impl PaymentIntent {
    pub(crate) fn capturable(&self) -> i64 {
        if self.status == Status::RequiresCapture {
            self.amount
        } else {
            0
        }
    }

    /// Returns whether the payment is only authorised and has to be captured later.
    pub(crate) fn is_held(&self) -> bool {
        let card = self.terms.as_deref().is_some_and(|terms| terms.card.manual);
        card || self.capture_method == CaptureMethod::Manual
    }

    /// Returns the future usage for which the card is saved, if any.
    pub(crate) fn future_usage(&self) -> Option<&'static str> {
        let terms = self.terms.as_deref()?;
        let usage = terms.card.setup_future_usage.or(terms.setup_future_usage);
        usage.filter(|usage| *usage != "none")
    }

    pub(crate) fn client_secret(&self) -> String {
        let secret = letters(&[b"client secret", self.id.as_bytes()], 25);
        format!("{}_secret_{secret}", self.id)
    }

    /// Applies the result of a charge.
    pub(crate) fn took(&mut self, charge: &Charge) {
        self.charge = Some(Arc::clone(&charge.id));
        self.failed = None;
        if charge.captured {
            self.status = Status::Succeeded;
            self.amount_received = charge.amount_captured;
        } else {
            self.status = Status::RequiresCapture;
        }
    }
}

/// Returns the next step of an authentication: the customer is redirected to the page, or Stripe.js opens it if there is no return URL.
pub(crate) fn next_action<'s>(
    page: Option<&'s str>,
    return_url: Option<&'s str>,
    id: &str,
) -> Option<impl Serialize + use<'s>> {
    let url = page?;
    Some(hash!(NextAction {
        redirect_to_url: Optional(return_url.map(|return_url| hash!(Redirect { return_url, url }))),
        r#type: return_url.map_or("use_stripe_sdk", |_| "redirect_to_url"),
        use_stripe_sdk: Optional(return_url.is_none().then(|| {
            hash!(Sdk {
                source: sibling("src_", id),
                stripe_js: url,
                r#type: "three_d_secure_redirect",
            })
        })),
    }))
}

impl Failed {
    /// Returns the JSON. Only a payment intent names the type of the payment method.
    pub(crate) fn show(&self, payment_method_type: Option<&'static str>) -> impl Serialize {
        let decline = self.decline;
        hash!(LastError {
            advice_code: Optional(decline.advice_code),
            charge: Optional(self.charge.as_deref()),
            code: decline.code,
            decline_code: Optional(decline.decline_code),
            doc_url: doc_url(decline.code),
            message: decline.message,
            network_advice_code: Optional(decline.network_advice_code),
            network_decline_code: Optional(decline.network_decline_code),
            param: Optional(decline.param),
            payment_method: ObjectVersion::PaymentMethod(Arc::clone(&self.method)).plain(),
            payment_method_type: Optional(payment_method_type),
            r#type: decline.kind(),
        })
    }
}

#[derive(Serialize)]
struct Empty {}
