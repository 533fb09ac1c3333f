//! Checkout sessions.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Optional, hash};
use super::{
    Address, AllowedTypes, Coupon, Liability, LinkTarget, Period, PromotionCode, RenderedObject, ResourceIdentity,
    ResourceKind, ResourceType, SessionOptions, Shipping, TaxNumber,
};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::ids::letters;
use crate::mocks::stripe::metadata::Metadata;

/// A checkout session.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) expires_at: i64,
    pub(crate) mode: SessionMode,
    pub(crate) status: SessionStatus,
    pub(crate) paid: bool,
    /// The URL of the checkout page; `None` if the page is embedded in the caller's own.
    pub(crate) page: Option<Arc<str>>,
    pub(crate) ui_mode: &'static str,
    pub(crate) success_url: Option<Box<str>>,
    pub(crate) cancel_url: Option<Box<str>>,
    pub(crate) return_url: Option<Box<str>>,
    pub(crate) reference: Option<Box<str>>,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) creates_customer: bool,
    pub(crate) customer_email: Option<Box<str>>,
    /// The customer who completed the session.
    pub(crate) buyer: Option<Box<SessionBuyer>>,
    pub(crate) currency: Option<Currency>,
    pub(crate) lines: Vec<Arc<str>>,
    pub(crate) subtotal: i64,
    pub(crate) total: i64,
    pub(crate) discount: Option<(Arc<Coupon>, Option<Arc<PromotionCode>>)>,
    /// The discount that the payment has made of it.
    pub(crate) redeemed: Option<Arc<str>>,
    pub(crate) allow_promotion_codes: Option<bool>,
    pub(crate) locale: Option<Box<str>>,
    pub(crate) submit_type: Option<&'static str>,
    pub(crate) intent: Option<Arc<str>>,
    pub(crate) invoice: Option<Arc<str>>,
    pub(crate) setup: Option<Arc<str>>,
    pub(crate) subscription: Option<Arc<str>>,
    /// The fields for the payment intent, setup intent or subscription that the session creates.
    pub(crate) terms: Arc<SessionTerms>,
    pub(crate) options: Arc<SessionOptions>,
    pub(crate) payment_link: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// The fields for the object that a session creates.
#[derive(Clone, Debug, Default)]
pub(crate) struct SessionTerms {
    pub(crate) allowed_types: AllowedTypes,
    pub(crate) description: Option<Box<str>>,
    pub(crate) metadata: Metadata,
    pub(crate) manual: bool,
    pub(crate) receipt_email: Option<Box<str>>,
    pub(crate) setup_future_usage: Option<&'static str>,
    pub(crate) shipping: Option<Box<Shipping>>,
    pub(crate) statement_descriptor: Option<Box<str>>,
    pub(crate) statement_descriptor_suffix: Option<Box<str>>,
    pub(crate) transfer_group: Option<Box<str>>,
    /// The length of the trial in days. `trial_end` is the alternative.
    pub(crate) trial_days: Option<i64>,
    pub(crate) trial_end: Option<i64>,
    pub(crate) missing_payment_method: Option<&'static str>,
    /// Whether the subscription's billing mode is `classic`.
    pub(crate) is_classic: bool,
}

impl SessionTerms {
    /// Returns the trial of a subscription that begins now.
    pub(crate) fn trial(&self, now: i64) -> Option<Period> {
        const DAY: i64 = 86_400;
        let end = self.trial_end.or_else(|| self.trial_days.map(|days| now + days * DAY));
        end.filter(|end| *end > now).map(|end| Period { start: now, end })
    }
}

/// The customer who completed a session.
#[derive(Clone, Debug, Default)]
pub(crate) struct SessionBuyer {
    pub(crate) email: Option<Box<str>>,
    pub(crate) name: Option<Box<str>>,
    pub(crate) address: Option<Box<Address>>,
    pub(crate) tax_id: Option<TaxNumber>,
    /// The value of each custom field, in their order.
    pub(crate) field_values: Vec<Option<Box<str>>>,
}

/// What a session is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SessionMode {
    Payment,
    Setup,
    Subscription,
}

/// The status of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SessionStatus {
    Open,
    Complete,
    Expired,
}

impl SessionStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Complete => "complete",
            Self::Expired => "expired",
        }
    }
}

impl Session {
    /// Returns where the buyer goes after the payment.
    pub(crate) fn url_after_payment(&self) -> Option<String> {
        let url = self.success_url.as_deref().or(self.return_url.as_deref())?;
        Some(url.replace("{CHECKOUT_SESSION_ID}", &self.id))
    }

    pub(crate) fn payment_status(&self) -> &'static str {
        match self.mode {
            SessionMode::Setup => "no_payment_required",
            _ if self.paid && self.total == 0 => "no_payment_required",
            _ if self.paid => "paid",
            _ => "unpaid",
        }
    }
}

impl ResourceType for Session {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("invoice", LinkTarget::One(ResourceKind::Invoice)),
        ("line_items", LinkTarget::Many(ResourceKind::SessionLine)),
        ("payment_intent", LinkTarget::One(ResourceKind::PaymentIntent)),
        ("setup_intent", LinkTarget::One(ResourceKind::Setup)),
        ("subscription", LinkTarget::One(ResourceKind::Subscription)),
        ("payment_link", LinkTarget::One(ResourceKind::PaymentLink)),
        ("discounts.coupon", LinkTarget::One(ResourceKind::Coupon)),
        ("discounts.promotion_code", LinkTarget::One(ResourceKind::PromotionCode)),
        ("total_details.breakdown", LinkTarget::One(ResourceKind::Breakdown)),
        ("total_details", LinkTarget::Included),
        ("discounts", LinkTarget::Included),
        ("shipping_cost", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "customer" => self.customer.clone(),
            "invoice" => self.invoice.clone(),
            "payment_intent" => self.intent.clone(),
            "setup_intent" => self.setup.clone(),
            "payment_link" => self.payment_link.clone(),
            "discounts.coupon" => Some(Arc::clone(&self.discount.as_ref()?.0.id)),
            "discounts.promotion_code" => Some(Arc::clone(&self.discount.as_ref()?.1.as_ref()?.id)),
            "total_details.breakdown" => Some(Arc::clone(&self.id)),
            _ => self.subscription.clone(),
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.lines.clone()
    }

    fn members_url(&self, _: &str) -> String {
        format!("/v1/checkout/sessions/{}/line_items", self.id)
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let buys = self.mode != SessionMode::Setup;
        let secret = || {
            format!(
                "{}_secret_{}",
                self.id,
                letters(&[b"client secret", self.id.as_bytes()], 40)
            )
        };
        let (email, name) = match self.buyer.as_deref() {
            Some(buyer) => (buyer.email.as_deref(), buyer.name.as_deref()),
            None => (self.customer_email.as_deref(), None),
        };
        let (options, buyer) = (&*self.options, self.buyer.as_deref());
        let has_tax = options.automatic_tax;
        let switch = |enabled: Option<bool>| enabled.map(|enabled| hash!(Switch { enabled }));
        let entered = |place: usize| buyer.and_then(|buyer| buyer.field_values.get(place)?.as_deref());
        let fields = options.fields.iter().enumerate();
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            adaptive_pricing: switch(options.adaptive_pricing),
            after_expiration: (),
            allow_promotion_codes: self.allow_promotion_codes,
            allowed_payment_method_types: self.terms.allowed_types.names(),
            amount_subtotal: buys.then_some(self.subtotal),
            amount_total: buys.then_some(self.total),
            automatic_tax: hash!(AutomaticTax {
                enabled: has_tax,
                liability: Liability::of(has_tax),
                provider: has_tax.then_some("stripe"),
                status: has_tax.then(|| buyer.map_or("requires_location_inputs", |_| "complete")),
            }),
            billing_address_collection: options.billing_address_collection,
            cancel_url: self.cancel_url.as_deref(),
            client_reference_id: self.reference.as_deref(),
            client_secret: (self.ui_mode != "hosted_page").then(secret),
            collected_information: (),
            consent: (),
            consent_collection: (),
            created: self.created,
            currency: self.currency,
            currency_conversion: (),
            custom_fields: Vec::from_iter(fields.map(|(place, field)| field.show(Some(entered(place).into())))),
            custom_text: hash!(CustomText {
                after_submit: (),
                shipping_address: (),
                submit: (),
                terms_of_service_acceptance: (),
            }),
            customer: shown.link("customer", &self.customer),
            customer_account: (),
            customer_creation: (self.mode == SessionMode::Payment).then_some(if self.creates_customer {
                "always"
            } else {
                "if_required"
            }),
            customer_details: (email.is_some() || self.buyer.is_some()).then_some(hash!(Details {
                address: buyer.and_then(|buyer| buyer.address.as_deref()),
                business_name: (),
                email,
                individual_name: (),
                name,
                phone: (),
                tax_exempt: "none",
                tax_ids: buyer.map(|buyer| buyer.tax_id.as_slice()),
            })),
            customer_email: self.customer_email.as_deref(),
            discounts: self
                .discount
                .iter()
                .map(|(coupon, promotion)| hash!(Discounted {
                    coupon: promotion
                        .is_none()
                        .then(|| shown.link_to("discounts.coupon", &coupon.id)),
                    promotion_code: promotion
                        .as_ref()
                        .map(|code| shown.link_to("discounts.promotion_code", &code.id)),
                }))
                .collect::<Vec<_>>(),
            expires_at: self.expires_at,
            integration_identifier: (),
            invoice: shown.link("invoice", &self.invoice),
            invoice_creation: (self.mode == SessionMode::Payment).then(|| options.show_invoice_creation()),
            line_items: Optional(shown.expansion("line_items")),
            livemode: false,
            locale: self.locale.as_deref(),
            managed_payments: switch(options.managed_payments),
            metadata: &self.metadata,
            mode: self.mode,
            origin_context: (),
            payment_intent: shown.link("payment_intent", &self.intent),
            payment_link: shown.link("payment_link", &self.payment_link),
            payment_method_collection: (self.mode == SessionMode::Subscription).then_some("always"),
            payment_method_configuration_details: (),
            payment_method_options: Options {},
            payment_method_types: ["card"],
            payment_status: self.payment_status(),
            permissions: (),
            phone_number_collection: hash!(Phone { enabled: false }),
            recovered_from: (),
            return_url: Optional(self.return_url.as_deref()),
            saved_payment_method_options: (),
            setup_intent: shown.link("setup_intent", &self.setup),
            shipping_address_collection: (),
            shipping_cost: (),
            shipping_options: [(); 0],
            status: self.status,
            submit_type: self.submit_type,
            subscription: shown.link("subscription", &self.subscription),
            success_url: self.success_url.as_deref(),
            tax_id_collection: Optional(options.tax_id_collection.map(|_| options.show_tax_id_collection())),
            total_details: buys.then_some(hash!(Totals {
                amount_discount: self.subtotal - self.total,
                amount_shipping: 0,
                amount_tax: 0,
                breakdown: Optional(shown.expansion("total_details.breakdown")),
            })),
            ui_mode: self.ui_mode,
            url: self.page.as_deref().filter(|_| self.status == SessionStatus::Open),
            wallet_options: (),
        })
    }
}

#[derive(Serialize)]
struct Options {}
