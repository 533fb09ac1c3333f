//! Subscriptions and their items.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Either, Optional, hash};
use super::payment_types::ManagedPayments;
use super::{
    Expanded, Issuer, Liability, LinkTarget, ObjectVersion, Period, Price, RenderedObject, ResourceIdentity,
    ResourceKind, ResourceType, TrialSettings,
};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;

/// A subscription.
#[derive(Clone, Debug)]
pub(crate) struct Subscription {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) customer: Arc<str>,
    pub(crate) status: SubscriptionStatus,
    pub(crate) currency: Currency,
    pub(crate) items: Vec<Arc<str>>,
    /// The items as the latest event showed them; `None` while the subscription is being created.
    pub(crate) reported_items: Option<Vec<Arc<SubscriptionItem>>>,
    pub(crate) automatic_tax: bool,
    /// The time from which the billing periods are counted.
    pub(crate) anchor: i64,
    pub(crate) period: Period,
    pub(crate) flexible: bool,
    pub(crate) cancel_at: Option<i64>,
    pub(crate) cancel_at_period_end: bool,
    /// Whether `cancel_at` gives a credit for the unused rest of the period.
    pub(crate) credits_unused_time: bool,
    pub(crate) canceled_at: Option<i64>,
    pub(crate) ended_at: Option<i64>,
    pub(crate) cancellation: Cancellation,
    pub(crate) sent: bool,
    pub(crate) days_until_due: Option<i64>,
    pub(crate) default_method: Option<Arc<str>>,
    pub(crate) saves_payment_method: bool,
    pub(crate) description: Option<Box<str>>,
    pub(crate) discounts: Vec<Arc<str>>,
    pub(crate) latest_invoice: Option<Arc<str>>,
    pub(crate) pause: Option<Pause>,
    /// Until when the latest invoice has to be paid, so that a paused subscription resumes.
    pub(crate) resumes_if_paid_by: Option<i64>,
    /// The pending setup intent, with which the customer can add a payment method.
    pub(crate) setup: Option<Arc<str>>,
    pub(crate) trial: Option<Period>,
    /// What happens when a trial ends without a payment method.
    pub(crate) missing_payment_method: &'static str,
    pub(crate) clock: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// Why a subscription was cancelled.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Cancellation {
    pub(crate) comment: Option<Box<str>>,
    pub(crate) feedback: Option<&'static str>,
    pub(crate) feedback_option: (),
    pub(crate) reason: Option<&'static str>,
}

/// How invoices are treated while payment collection is paused.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Pause {
    pub(crate) behavior: &'static str,
    pub(crate) resumes_at: Option<i64>,
}

/// The status of a subscription.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SubscriptionStatus {
    Incomplete,
    IncompleteExpired,
    Trialing,
    Active,
    PastDue,
    Canceled,
    Paused,
}

/// An item of a subscription: a price and a quantity.
#[derive(Clone, Debug)]
pub(crate) struct SubscriptionItem {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) subscription: Arc<str>,
    pub(crate) price: Arc<Price>,
    pub(crate) quantity: i64,
    pub(crate) discounts: Vec<Arc<str>>,
    pub(crate) period: Period,
    /// The amount billed for the whole period, after discounts. Credits for unused time are a share of it.
    pub(crate) billed: i64,
    /// The ids of the latest invoice for a period, and of the item's line on it.
    pub(crate) line: Option<(Arc<str>, Arc<str>)>,
    pub(crate) metadata: Metadata,
}

impl SubscriptionStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Incomplete => "incomplete",
            Self::IncompleteExpired => "incomplete_expired",
            Self::Trialing => "trialing",
            Self::Active => "active",
            Self::PastDue => "past_due",
            Self::Canceled => "canceled",
            Self::Paused => "paused",
        }
    }

    /// Returns whether the subscription has ended.
    pub(crate) fn over(self) -> bool {
        matches!(self, Self::Canceled | Self::IncompleteExpired)
    }
}

impl ResourceType for Subscription {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("default_payment_method", LinkTarget::One(ResourceKind::PaymentMethod)),
        ("discounts", LinkTarget::Each(ResourceKind::Discount)),
        ("items", LinkTarget::Many(ResourceKind::SubscriptionItem)),
        ("latest_invoice", LinkTarget::One(ResourceKind::Invoice)),
        ("pending_setup_intent", LinkTarget::One(ResourceKind::Setup)),
        ("test_clock", LinkTarget::One(ResourceKind::TestClock)),
        ("application", LinkTarget::Nothing),
        ("default_source", LinkTarget::Nothing),
        ("default_tax_rates", LinkTarget::Nothing),
        ("plan", LinkTarget::One(ResourceKind::Plan)),
        ("on_behalf_of", LinkTarget::Nothing),
        ("schedule", LinkTarget::Nothing),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["items"];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "customer" => Some(Arc::clone(&self.customer)),
            "default_payment_method" => self.default_method.clone(),
            "plan" => match self.reported_items.as_deref()? {
                [only] => Some(Arc::clone(&only.price.id)),
                _ => None,
            },
            "latest_invoice" => self.latest_invoice.clone(),
            "pending_setup_intent" => self.setup.clone(),
            _ => self.clock.clone(),
        }
    }

    fn members(&self, field: &str) -> Vec<Arc<str>> {
        match field {
            "items" => self.items.clone(),
            _ => self.discounts.clone(),
        }
    }

    fn members_url(&self, _: &str) -> String {
        format!("/v1/subscription_items?subscription={}", self.id)
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let only_item = match shown.expansion("items") {
            Some(Expanded::Many(page)) if self.items.len() == 1 => page.data.first(),
            _ => None,
        };
        let only_item = only_item.and_then(|item| match &item.thing {
            ObjectVersion::SubscriptionItem(item) => Some(item),
            _ => None,
        });
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            application: (),
            application_fee_percent: (),
            automatic_tax: hash!(Tax {
                disabled_reason: (),
                enabled: self.automatic_tax,
                liability: Liability::of(self.automatic_tax),
            }),
            billing_cycle_anchor: self.anchor,
            billing_cycle_anchor_config: (),
            billing_mode: hash!(Mode {
                flexible: self.flexible.then_some(hash!(Flexible {
                    proration_discounts: "included",
                })),
                r#type: if self.flexible { "flexible" } else { "classic" },
                updated_at: Optional(self.flexible.then_some(self.created)),
            }),
            billing_schedules: [(); 0],
            billing_thresholds: (),
            cancel_at: self.cancel_at,
            cancel_at_period_end: self.cancel_at_period_end,
            canceled_at: self.canceled_at,
            cancellation_details: &self.cancellation,
            collection_method: if self.sent {
                "send_invoice"
            } else {
                "charge_automatically"
            },
            created: self.created,
            currency: self.currency,
            customer: shown.link_to("customer", &self.customer),
            customer_account: (),
            days_until_due: self.days_until_due,
            default_payment_method: shown.link("default_payment_method", &self.default_method),
            default_source: (),
            default_tax_rates: [(); 0],
            description: self.description.as_deref(),
            discounts: shown.links("discounts", &self.discounts),
            ended_at: self.ended_at,
            invoice_settings: hash!(InvoiceSettings {
                account_tax_ids: (),
                custom_fields: (),
                description: (),
                footer: (),
                issuer: Issuer { kind: "self" },
            }),
            items: shown.expansion("items"),
            latest_invoice: shown.link("latest_invoice", &self.latest_invoice),
            livemode: false,
            managed_payments: ManagedPayments::OFF,
            metadata: &self.metadata,
            next_pending_invoice_item_invoice: (),
            on_behalf_of: (),
            pause_collection: self.pause,
            payment_settings: hash!(PaymentSettings {
                payment_method_options: (),
                payment_method_types: (),
                save_default_payment_method: if self.saves_payment_method {
                    "on_subscription"
                } else {
                    "off"
                },
            }),
            pending_invoice_item_interval: (),
            pending_setup_intent: shown.link("pending_setup_intent", &self.setup),
            pending_update: self.resumes_if_paid_by.map(|expires_at| PendingUpdate {
                expires_at,
                ..PendingUpdate::default()
            }),
            plan: Optional(only_item.map(|item| item.plan(shown))),
            quantity: Optional(only_item.map(|item| item.quantity)),
            schedule: (),
            start_date: self.created,
            status: self.status,
            test_clock: shown.link("test_clock", &self.clock),
            transfer_data: (),
            trial_end: self.trial.map(|trial| trial.end),
            trial_settings: TrialSettings::new(self.missing_payment_method),
            trial_start: self.trial.map(|trial| trial.start),
        })
    }
}

impl SubscriptionItem {
    /// Returns the item's price as a plan, with what is expanded inside the field `plan` of `shown`.
    fn plan<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let expanded = shown.expansion("plan");
        expanded.map_or_else(|| Either::Other(self.price.plan()), Either::One)
    }
}

impl ResourceType for SubscriptionItem {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("discounts", LinkTarget::Each(ResourceKind::Discount)),
        ("plan", LinkTarget::One(ResourceKind::Plan)),
        ("price", LinkTarget::One(ResourceKind::Price)),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["price"];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        Some(Arc::clone(&self.price.id))
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.discounts.clone()
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(ItemJson {
            id: &self.id,
            object: Self::OBJECT,
            billing_thresholds: (),
            created: self.created,
            current_period_end: self.period.end,
            current_period_start: self.period.start,
            current_trial: (),
            discounts: shown.links("discounts", &self.discounts),
            metadata: &self.metadata,
            plan: self.plan(shown),
            price: shown.link_to("price", &self.price.id),
            quantity: self.quantity,
            subscription: &self.subscription,
            tax_rates: [(); 0],
        })
    }
}

/// What happens to a subscription when its latest invoice is paid: it resumes as it is.
#[derive(Default, Serialize)]
struct PendingUpdate {
    billing_cycle_anchor: (),
    cancel_at_period_end: (),
    discount: (),
    discounts: (),
    expires_at: i64,
    metadata: (),
    subscription_items: (),
    trial_end: (),
    trial_from_plan: (),
}
