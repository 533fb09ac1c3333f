//! Setup intents: they save a payment method for later payments.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::payment_types::ManagedPayments;
use super::{
    AllowedTypes, Failed, LinkTarget, PaymentTypes, RenderedObject, ResourceIdentity, ResourceKind, ResourceType,
    next_action,
};
use crate::mocks::stripe::ids::{letters, sibling};
use crate::mocks::stripe::metadata::Metadata;

/// A setup intent.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) status: SetupStatus,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) method: Option<Arc<str>>,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) return_url: Option<Box<str>>,
    pub(crate) types: PaymentTypes,
    pub(crate) allowed_types: AllowedTypes,
    pub(crate) failed: Option<Box<Failed>>,
    pub(crate) cancellation: Option<&'static str>,
    /// The URL of the authentication page.
    pub(crate) page: Option<Box<str>>,
    pub(crate) metadata: Metadata,
}

/// The status of a setup intent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SetupStatus {
    RequiresPaymentMethod,
    RequiresConfirmation,
    RequiresAction,
    Canceled,
    Succeeded,
}

impl SetupStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::RequiresPaymentMethod => "requires_payment_method",
            Self::RequiresConfirmation => "requires_confirmation",
            Self::RequiresAction => "requires_action",
            Self::Canceled => "canceled",
            Self::Succeeded => "succeeded",
        }
    }
}

impl Setup {
    /// Creates a setup intent without a payment method.
    pub(crate) fn new(id: Arc<str>, created: i64, customer: Option<Arc<str>>) -> Self {
        Self {
            id,
            created,
            status: SetupStatus::RequiresPaymentMethod,
            customer,
            method: None,
            description: None,
            return_url: None,
            types: PaymentTypes::Card,
            allowed_types: AllowedTypes::default(),
            failed: None,
            cancellation: None,
            page: None,
            metadata: Metadata::default(),
        }
    }

    pub(crate) fn client_secret(&self) -> String {
        let secret = letters(&[b"client secret", self.id.as_bytes()], 25);
        format!("{}_secret_{secret}", self.id)
    }
}

impl ResourceType for Setup {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("payment_method", LinkTarget::One(ResourceKind::PaymentMethod)),
        ("application", LinkTarget::Nothing),
        ("latest_attempt", LinkTarget::Nothing),
        ("mandate", LinkTarget::Nothing),
        ("on_behalf_of", LinkTarget::Nothing),
        ("single_use_mandate", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "customer" => self.customer.clone(),
            "payment_method" => self.method.clone(),
            _ => None,
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let asks = self.status == SetupStatus::RequiresAction;
        let tried = asks || self.failed.is_some() || self.status == SetupStatus::Succeeded;
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            allowed_payment_method_types: self.allowed_types.names(),
            application: (),
            automatic_payment_methods: self.types.settings(),
            cancellation_reason: self.cancellation,
            client_secret: self.client_secret(),
            created: self.created,
            customer: shown.link("customer", &self.customer),
            customer_account: (),
            description: self.description.as_deref(),
            excluded_payment_method_types: (),
            flow_directions: (),
            last_setup_error: self.failed.as_deref().map(|failed| failed.show(None)),
            latest_attempt: shown.link_made("latest_attempt", tried.then(|| sibling("setatt_", &self.id))),
            livemode: false,
            managed_payments: ManagedPayments::OFF,
            mandate: (),
            metadata: &self.metadata,
            next_action: asks
                .then(|| next_action(self.page.as_deref(), self.return_url.as_deref(), &self.id))
                .flatten(),
            on_behalf_of: (),
            payment_method: shown.link("payment_method", &self.method),
            payment_method_configuration_details: self.types.configuration(),
            payment_method_options: hash!(Options {
                card: hash!(CardOptions {
                    mandate_options: (),
                    network: (),
                    request_three_d_secure: "automatic",
                }),
                link: Optional(self.types.link()),
            }),
            payment_method_types: self.types.names(),
            single_use_mandate: (),
            status: self.status.as_str(),
            usage: "off_session",
        })
    }
}
