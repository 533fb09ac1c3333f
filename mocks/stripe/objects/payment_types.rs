//! The types of payment methods that an intent accepts, as its JSON shows them.

use serde::Serialize;

use crate::mocks::stripe::error::StripeResult;
use crate::mocks::stripe::params::{FieldChange, Params};

/// The `allowed_payment_method_types` of an intent or a session, as they were sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AllowedTypes(Option<Box<[Box<str>]>>);

impl AllowedTypes {
    /// Applies the parameter, if the request has it.
    pub(crate) fn merge(&mut self, params: &Params<'_>) -> StripeResult<()> {
        const NAME: &str = "allowed_payment_method_types";
        match params.nested_change(NAME)? {
            FieldChange::Keep => {}
            FieldChange::Clear => self.0 = None,
            FieldChange::Set(_) => self.0 = Some(params.list(NAME)?.into_iter().map(Into::into).collect()),
        }
        Ok(())
    }

    pub(super) fn names(&self) -> Option<&[Box<str>]> {
        self.0.as_deref()
    }
}

/// The types of payment methods that an intent accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PaymentTypes {
    /// Cards, as the request listed them.
    Card,
    /// Those of the account's settings.
    Automatic {
        /// Whether types that redirect the customer are among them.
        redirects: bool,
    },
}

impl PaymentTypes {
    fn automatic<T>(self, shown: impl FnOnce(bool) -> T) -> Option<T> {
        match self {
            Self::Card => None,
            Self::Automatic { redirects } => Some(shown(redirects)),
        }
    }

    pub(super) fn names(self) -> &'static [&'static str] {
        self.automatic(|_| &["card", "link"][..]).unwrap_or(&["card"])
    }

    pub(super) fn settings(self) -> Option<AutomaticMethods> {
        self.automatic(|redirects| AutomaticMethods {
            allow_redirects: if redirects { "always" } else { "never" },
            enabled: true,
        })
    }

    pub(super) fn configuration(self) -> Option<Configuration> {
        self.automatic(|_| Configuration {
            id: "pmc_ackdrop",
            parent: (),
        })
    }

    pub(super) fn link(self) -> Option<LinkOptions> {
        self.automatic(|_| LinkOptions { persistent_token: () })
    }
}

/// The `automatic_payment_methods` of an intent.
#[derive(Serialize)]
pub(super) struct AutomaticMethods {
    allow_redirects: &'static str,
    enabled: bool,
}

/// The `payment_method_configuration_details` of an intent.
#[derive(Serialize)]
pub(super) struct Configuration {
    id: &'static str,
    parent: (),
}

/// The `payment_method_options` for Link.
#[derive(Serialize)]
pub(super) struct LinkOptions {
    persistent_token: (),
}

/// The `managed_payments` of an object: always off.
#[derive(Serialize)]
pub(super) struct ManagedPayments {
    enabled: bool,
}

impl ManagedPayments {
    pub(super) const OFF: Self = Self { enabled: false };
}
