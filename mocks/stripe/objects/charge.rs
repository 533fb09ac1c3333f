//! Charges.

use std::sync::Arc;

use serde::Serialize;

use super::charge_card::card_details;
use super::hash::{Optional, hash};
use super::{BalanceEntryCause, Billing, LinkTarget, RenderedObject, ResourceKind, ResourceType, Shipping, Source};
use crate::mocks::stripe::cards::{Card, CardFeature};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::declines::Decline;
use crate::mocks::stripe::ids::sibling;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Retention;

/// A charge: of a token, of a customer's card, or of a payment intent.
#[derive(Clone, Debug)]
pub(crate) struct Charge {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) amount_captured: i64,
    pub(crate) amount_refunded: i64,
    pub(crate) currency: Currency,
    pub(crate) captured: bool,
    /// Whether the charge was only authorised at first.
    pub(crate) held: bool,
    /// Whether the charge was created without a payment intent, so that its JSON shows the source.
    pub(crate) direct: bool,
    pub(crate) card: Card,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) intent: Option<Arc<str>>,
    /// The payment method. `None` is a card without an object of its own, whose id is derived from the charge's.
    pub(crate) method: Option<Arc<str>>,
    pub(crate) decline: Option<&'static Decline>,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
    pub(crate) billing: Option<Arc<Billing>>,
    pub(crate) terms: Option<Arc<ChargeTerms>>,
    /// Whether the cardholder authenticated.
    pub(crate) authenticated: bool,
    pub(crate) history: Option<Box<ChargeHistory>>,
}

/// The refunds, disputes and transfers of a charge. Separate, since few charges have any.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChargeHistory {
    /// The refunds, oldest first.
    pub(crate) refunds: Vec<Arc<str>>,
    pub(crate) dispute: Option<Arc<str>>,
    /// The sum of the transfers that have the charge as their source, less their reversals.
    pub(crate) transferred: i64,
}

/// Optional fields that few charges have.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChargeTerms {
    pub(crate) receipt_email: Option<Box<str>>,
    pub(crate) shipping: Option<Box<Shipping>>,
    pub(crate) statement_descriptor: Option<Box<str>>,
    pub(crate) statement_descriptor_suffix: Option<Box<str>>,
    pub(crate) transfer_group: Option<Box<str>>,
    pub(crate) fraud_report: Option<&'static str>,
}

impl ResourceType for Charge {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("balance_transaction", LinkTarget::One(ResourceKind::BalanceTransaction)),
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        ("dispute", LinkTarget::One(ResourceKind::Dispute)),
        ("payment_intent", LinkTarget::One(ResourceKind::PaymentIntent)),
        ("refunds", LinkTarget::Many(ResourceKind::Refund)),
        ("source", LinkTarget::One(ResourceKind::Source)),
        ("application", LinkTarget::Nothing),
        ("application_fee", LinkTarget::Nothing),
        ("failure_balance_transaction", LinkTarget::Nothing),
        ("on_behalf_of", LinkTarget::Nothing),
        ("review", LinkTarget::Nothing),
        ("source_transfer", LinkTarget::Nothing),
        ("transfer", LinkTarget::Nothing),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["source"];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "balance_transaction" => self.movement().map(Arc::from),
            "customer" => self.customer.clone(),
            "dispute" => self.dispute().cloned(),
            "payment_intent" => self.intent.clone(),
            "source" => self.method.clone().filter(|_| self.direct),
            _ => None,
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.refunds().iter().rev().cloned().collect()
    }

    fn members_url(&self, _: &str) -> String {
        format!("/v1/charges/{}/refunds", self.id)
    }

    fn kept(&self) -> Retention {
        let is_authorised = self.paid() && !self.captured && !self.refunded();
        // The money of refunds and disputes can still move back.
        let returns = |feature| {
            use CardFeature::{DelaysRefund, Disputes, FailsRefund};
            matches!(feature, FailsRefund | DelaysRefund | Disputes(_))
        };
        match is_authorised || (self.history.is_some() && returns(self.card.test.feature)) {
            true => Retention::Needed,
            false => Retention::Finished,
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let id: &str = &self.id;
        let terms = self.terms.as_deref();
        let text = |get: fn(&ChargeTerms) -> &Option<Box<str>>| terms.and_then(|t| get(t).as_deref());
        let own_card = || sibling("card_", id);
        let method = self.method.as_deref().map_or_else(own_card, str::to_owned);
        let card = &self.card;
        let (risk_level, risk_score) = card.risk();
        let blocked = self.decline.filter(|d| d.outcome == "blocked");
        hash!(Json {
            id,
            object: "charge",
            amount: self.amount,
            amount_captured: self.amount_captured,
            amount_refunded: self.amount_refunded,
            application: (),
            application_fee: (),
            application_fee_amount: (),
            balance_transaction: shown.link_made("balance_transaction", self.movement()),
            billing_details: self.billing.as_deref().unwrap_or(&NOBODY),
            calculated_statement_descriptor: self.paid().then_some("ACKDROP"),
            captured: self.captured,
            created: self.created,
            currency: self.currency,
            customer: shown.link("customer", &self.customer),
            description: self.description.as_deref(),
            destination: (),
            dispute: self.dispute().map(|id| shown.link_to("dispute", id)),
            disputed: self.dispute().is_some(),
            failure_balance_transaction: (),
            failure_code: self.decline.map(|d| d.code),
            failure_message: self.decline.map(|d| d.message),
            fraud_details: hash!(Fraud {
                user_report: Optional(terms.and_then(|t| t.fraud_report)),
            }),
            livemode: false,
            metadata: &self.metadata,
            on_behalf_of: (),
            order: (),
            outcome: hash!(ChargeOutcome {
                advice_code: self.decline.and_then(|d| d.advice_code),
                network_advice_code: self.decline.and_then(|d| d.network_advice_code),
                network_decline_code: self.decline.and_then(|d| d.network_decline_code),
                network_status: match (self.decline, blocked) {
                    (_, Some(_)) => "not_sent_to_network",
                    (Some(_), None) => "declined_by_network",
                    (None, None) => "approved_by_network",
                },
                reason: self.decline.map(|d| match blocked {
                    Some(_) => "highest_risk_level",
                    None => d.decline_code.unwrap_or(d.code),
                }),
                risk_level: blocked.map_or(risk_level, |_| "highest"),
                risk_score,
                seller_message: match (self.decline, blocked) {
                    (_, Some(_)) => "Stripe blocked this payment as too risky.",
                    (Some(_), None) => "The bank did not return any further details with this decline.",
                    (None, None) => "Payment complete.",
                },
                r#type: self.decline.map_or("authorized", |d| d.outcome),
            }),
            paid: self.paid(),
            payment_intent: shown.link("payment_intent", &self.intent),
            payment_method: method.clone(),
            payment_method_details: hash!(Details {
                card: card_details(self),
                r#type: "card",
            }),
            radar_options: Empty {},
            receipt_email: text(|t| &t.receipt_email),
            receipt_number: (),
            receipt_url: self.paid().then(|| sibling("https://pay.stripe.com/receipts/", id)),
            refunded: self.refunded(),
            refunds: Optional(shown.expansion("refunds")),
            review: (),
            shipping: terms.and_then(|t| t.shipping.as_deref()),
            source: match shown.expansion("source") {
                Some(source) => Some(ChargePayer::Source(source)),
                None => self.direct.then(|| {
                    let customer = self.customer.as_deref();
                    ChargePayer::Card(Box::new(Source::new(method, card, self.billing.as_deref(), customer)))
                }),
            },
            source_transfer: (),
            statement_descriptor: text(|t| &t.statement_descriptor),
            statement_descriptor_suffix: text(|t| &t.statement_descriptor_suffix),
            status: if self.paid() { "succeeded" } else { "failed" },
            transfer_data: (),
            transfer_group: text(|t| &t.transfer_group),
        })
    }
}

impl Charge {
    pub(crate) fn paid(&self) -> bool {
        self.decline.is_none()
    }

    /// Returns the id of the charge's balance transaction; `None` if it was not captured.
    fn movement(&self) -> Option<String> {
        self.captured.then(|| BalanceEntryCause::Charge.id(&self.id))
    }

    /// Returns the ids of the refunds, oldest first.
    pub(crate) fn refunds(&self) -> &[Arc<str>] {
        self.history.as_deref().map_or(&[], |history| &history.refunds)
    }

    pub(crate) fn dispute(&self) -> Option<&Arc<str>> {
        self.history.as_deref()?.dispute.as_ref()
    }

    /// Returns the amount that can still be refunded: what was captured, or else authorised, and is not refunded yet.
    pub(crate) fn refundable(&self) -> i64 {
        let taken = if self.captured {
            self.amount_captured
        } else {
            self.amount
        };
        taken - self.amount_refunded
    }

    /// Returns whether the full amount was refunded.
    pub(crate) fn refunded(&self) -> bool {
        self.paid() && self.refundable() == 0
    }
}

static NOBODY: std::sync::LazyLock<Billing> = std::sync::LazyLock::new(Billing::default);

/// The source of a charge in its JSON.
#[derive(Serialize)]
#[serde(untagged)]
enum ChargePayer<'s> {
    Card(Box<Source<'s>>),
    Source(&'s super::Expanded),
}

#[derive(Serialize)]
struct Empty {}
