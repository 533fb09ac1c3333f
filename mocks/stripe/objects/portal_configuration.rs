//! Configurations of the customer portal: what a customer may do there.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{LinkTarget, RenderedObject, ResourceIdentity, ResourceType};
use crate::mocks::stripe::metadata::Metadata;

type Text = Option<Box<str>>;

/// A configuration of the portal.
#[derive(Clone, Debug)]
pub(crate) struct PortalConfiguration {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) updated: i64,
    pub(crate) active: bool,
    /// Whether sessions that name no configuration use this one. At Stripe it is made in the Dashboard.
    pub(crate) is_default: bool,
    pub(crate) name: Text,
    pub(crate) headline: Text,
    pub(crate) privacy_policy_url: Text,
    pub(crate) terms_of_service_url: Text,
    pub(crate) default_return_url: Text,
    pub(crate) customer_update: bool,
    pub(crate) allowed_customer_updates: Vec<Box<str>>,
    pub(crate) invoice_history: bool,
    pub(crate) payment_method_update: bool,
    pub(crate) cancel: CancelFeature,
    pub(crate) update: UpdateFeature,
    pub(crate) metadata: Metadata,
}

/// The feature `subscription_cancel`.
#[derive(Clone, Debug)]
pub(crate) struct CancelFeature {
    pub(crate) enabled: bool,
    /// `at_period_end` or `immediately`.
    pub(crate) mode: &'static str,
    pub(crate) proration_behavior: &'static str,
    pub(crate) asks_reason: bool,
    pub(crate) reasons: Vec<Box<str>>,
}

/// The feature `subscription_update`.
#[derive(Clone, Debug)]
pub(crate) struct UpdateFeature {
    pub(crate) enabled: bool,
    /// `price`, `quantity` and `promotion_code`.
    pub(crate) allowed_updates: Vec<Box<str>>,
    /// The products that a customer can change to. Without a list, those are all.
    pub(crate) products: Option<Vec<PortalProduct>>,
    pub(crate) proration_behavior: &'static str,
    pub(crate) billing_cycle_anchor: &'static str,
    /// `end_trial` or `continue_trial`.
    pub(crate) trial_update_behavior: &'static str,
    /// The kinds of change that wait for the period's end.
    pub(crate) scheduled: Vec<&'static str>,
}

/// A product that the portal offers, with its prices.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct PortalProduct {
    pub(crate) adjustable_quantity: QuantityRange,
    pub(crate) prices: Vec<Arc<str>>,
    pub(crate) product: Arc<str>,
}

/// The quantities that a customer can choose.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct QuantityRange {
    pub(crate) enabled: bool,
    pub(crate) maximum: Option<i64>,
    pub(crate) minimum: i64,
}

impl PortalConfiguration {
    /// Returns a configuration that allows nothing.
    pub(crate) fn new(id: Arc<str>, now: i64) -> Self {
        Self {
            id,
            created: now,
            updated: now,
            active: true,
            is_default: false,
            name: None,
            headline: None,
            privacy_policy_url: None,
            terms_of_service_url: None,
            default_return_url: None,
            customer_update: false,
            allowed_customer_updates: Vec::new(),
            invoice_history: false,
            payment_method_update: false,
            cancel: CancelFeature {
                enabled: false,
                mode: "at_period_end",
                proration_behavior: "none",
                asks_reason: false,
                reasons: Vec::new(),
            },
            update: UpdateFeature {
                enabled: false,
                allowed_updates: Vec::new(),
                products: None,
                proration_behavior: "none",
                billing_cycle_anchor: "unchanged",
                trial_update_behavior: "end_trial",
                scheduled: Vec::new(),
            },
            metadata: Metadata::default(),
        }
    }

    /// Returns the default configuration, which allows all that the mock's portal can do.
    pub(crate) fn new_default(id: Arc<str>, now: i64) -> Self {
        let mut own = Self::new(id, now);
        (own.is_default, own.invoice_history, own.payment_method_update) = (true, true, true);
        (own.cancel.enabled, own.update.enabled) = (true, true);
        own.update.allowed_updates = vec!["price".into(), "quantity".into()];
        own.update.proration_behavior = "create_prorations";
        own
    }
}

impl UpdateFeature {
    /// Returns whether a customer may change `price` or `quantity`.
    pub(crate) fn allows(&self, change: &str) -> bool {
        self.enabled && self.allowed_updates.iter().any(|allowed| **allowed == *change)
    }

    /// Returns whether the portal offers a price.
    pub(crate) fn offers(&self, price: &str) -> bool {
        self.products.is_none() || self.product_of(price).is_some()
    }

    /// Returns the listed product that has a price.
    pub(crate) fn product_of(&self, price: &str) -> Option<&PortalProduct> {
        let mut products = self.products.iter().flatten();
        products.find(|product| product.prices.iter().any(|id| **id == *price))
    }
}

impl ResourceType for PortalConfiguration {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("application", LinkTarget::Nothing),
        ("features.subscription_update.products", LinkTarget::Included),
    ];

    fn show<'s>(&'s self, _: &'s RenderedObject) -> impl Serialize + 's {
        let (cancel, update) = (&self.cancel, &self.update);
        let conditions = update.scheduled.iter().map(|kind| hash!(Condition { r#type: kind }));
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            active: self.active,
            application: (),
            business_profile: hash!(BusinessProfile {
                headline: self.headline.as_deref(),
                privacy_policy_url: self.privacy_policy_url.as_deref(),
                terms_of_service_url: self.terms_of_service_url.as_deref(),
            }),
            created: self.created,
            default_return_url: self.default_return_url.as_deref(),
            features: hash!(Features {
                customer_update: hash!(CustomerUpdate {
                    allowed_updates: &self.allowed_customer_updates,
                    enabled: self.customer_update,
                }),
                invoice_history: hash!(InvoiceHistory {
                    enabled: self.invoice_history
                }),
                payment_method_update: hash!(MethodUpdate {
                    enabled: self.payment_method_update,
                    payment_method_configuration: (),
                }),
                subscription_cancel: hash!(Cancel {
                    cancellation_reason: hash!(Reason {
                        enabled: cancel.asks_reason,
                        feedback_options: (),
                        options: &cancel.reasons,
                    }),
                    enabled: cancel.enabled,
                    mode: cancel.mode,
                    proration_behavior: cancel.proration_behavior,
                }),
                subscription_pause: hash!(Pause {
                    duration: hash!(PauseDuration {
                        interval_options: [(); 0],
                        r#type: "indefinite",
                    }),
                    enabled: false,
                }),
                subscription_update: hash!(Update {
                    billing_cycle_anchor: update.billing_cycle_anchor,
                    default_allowed_updates: &update.allowed_updates,
                    enabled: update.enabled,
                    products: Optional(update.products.as_deref()),
                    proration_behavior: update.proration_behavior,
                    schedule_at_period_end: hash!(Schedule {
                        conditions: conditions.collect::<Vec<_>>(),
                    }),
                    trial_update_behavior: update.trial_update_behavior,
                }),
            }),
            is_default: self.is_default,
            livemode: false,
            login_page: hash!(LoginPage {
                enabled: false,
                url: ()
            }),
            metadata: &self.metadata,
            name: self.name.as_deref(),
            updated: self.updated,
        })
    }
}
