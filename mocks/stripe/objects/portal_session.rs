//! Sessions of the customer portal.

use std::sync::Arc;

use serde::Serialize;
use serde_json::{Value, json};

use super::hash::hash;
use super::{LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::error::StripeResult;
use crate::mocks::stripe::params::Params;

/// A customer's visit to the portal.
#[derive(Clone, Debug)]
pub(crate) struct PortalSession {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) customer: Arc<str>,
    pub(crate) configuration: Arc<str>,
    pub(crate) flow: Option<Flow>,
    pub(crate) locale: Option<Box<str>>,
    pub(crate) return_url: Option<Box<str>>,
    pub(crate) url: Box<str>,
}

/// The one task that a session leads the customer to.
#[derive(Clone, Debug)]
pub(crate) struct Flow {
    pub(crate) kind: FlowKind,
    pub(crate) subscription: Option<Arc<str>>,
    /// The change that the customer is asked to confirm.
    pub(crate) item: Option<FlowItem>,
    pub(crate) discounts: Vec<FlowDiscount>,
    pub(crate) after_completion: AfterCompletion,
}

/// The type of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum FlowKind {
    PaymentMethodUpdate,
    SubscriptionCancel,
    SubscriptionUpdate,
    SubscriptionUpdateConfirm,
}

/// The change of a subscription's item.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct FlowItem {
    pub(crate) id: Arc<str>,
    pub(crate) price: Option<Arc<str>>,
    pub(crate) quantity: Option<i64>,
}

/// A discount that comes with a confirmed change.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct FlowDiscount {
    pub(crate) coupon: Option<Box<str>>,
    pub(crate) promotion_code: Option<Box<str>>,
}

/// Where a customer goes after a flow, or after paying through a payment link.
#[derive(Clone, Debug)]
pub(crate) enum AfterCompletion {
    /// A page with the application's own message, or with a general one.
    Confirmation(Option<Box<str>>),
    Redirect(Box<str>),
    PortalHomepage,
}

impl AfterCompletion {
    /// Parses `after_completion`, which has one of these types. `url_name` is the name of a redirect's URL.
    pub(crate) fn read(given: &Params<'_>, types: &[&'static str], url_name: &str) -> StripeResult<Self> {
        given.only("hosted_confirmation redirect type")?;
        Ok(match given.required_word("type", types)? {
            "redirect" => {
                let redirect = given.required_hash("redirect")?;
                redirect.only(url_name)?;
                redirect.url(url_name)?;
                Self::Redirect(redirect.required(url_name)?.into())
            }
            "hosted_confirmation" => match given.nested("hosted_confirmation")? {
                Some(page) => {
                    page.only("custom_message")?;
                    Self::Confirmation(page.text("custom_message")?.map(Into::into))
                }
                None => Self::Confirmation(None),
            },
            _ => Self::PortalHomepage,
        })
    }

    pub(crate) fn message(&self) -> Option<&str> {
        match self {
            Self::Confirmation(message) => message.as_deref(),
            _ => None,
        }
    }

    pub(crate) fn redirect_url(&self) -> Option<&str> {
        match self {
            Self::Redirect(url) => Some(url),
            _ => None,
        }
    }

    pub(super) fn show(&self, url_name: &str) -> Value {
        match self {
            Self::Confirmation(message) => {
                json!({"hosted_confirmation": {"custom_message": message}, "type": "hosted_confirmation"})
            }
            Self::Redirect(url) => json!({"redirect": {url_name: url}, "type": "redirect"}),
            Self::PortalHomepage => json!({"type": "portal_homepage"}),
        }
    }
}

impl Flow {
    fn show(&self) -> impl Serialize + '_ {
        let mut after_completion = self.after_completion.show("return_url");
        for name in ["hosted_confirmation", "redirect"] {
            after_completion[name] = after_completion[name].take();
        }
        let subscription_of = |kind| self.subscription.as_deref().filter(|_| self.kind == kind);
        hash!(Json {
            after_completion,
            customer_update: (),
            subscription_cancel: subscription_of(FlowKind::SubscriptionCancel).map(|subscription| hash!(Cancel {
                retention: (),
                subscription
            })),
            subscription_pause: (),
            subscription_update: subscription_of(FlowKind::SubscriptionUpdate)
                .map(|subscription| hash!(Update { subscription })),
            subscription_update_confirm: subscription_of(FlowKind::SubscriptionUpdateConfirm).map(
                |subscription| hash!(Confirm {
                    discounts: (!self.discounts.is_empty()).then_some(&self.discounts),
                    items: self.item.as_slice(),
                    subscription,
                })
            ),
            r#type: self.kind,
        })
    }
}

impl ResourceType for PortalSession {
    const LINKS: &'static [(&'static str, LinkTarget)] =
        &[("configuration", LinkTarget::One(ResourceKind::PortalConfiguration))];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        Some(Arc::clone(&self.configuration))
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            after_expiration: (),
            configuration: shown.link_to("configuration", &self.configuration),
            created: self.created,
            customer: &self.customer,
            customer_account: (),
            flow: self.flow.as_ref().map(Flow::show),
            livemode: false,
            locale: self.locale.as_deref(),
            on_behalf_of: (),
            return_url: self.return_url.as_deref(),
            url: &self.url,
        })
    }
}
