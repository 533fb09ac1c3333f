//! Disputes of charges.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Serialize, Serializer};

use super::hash::hash;
use super::{BalanceEntryCause, Expanded, LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::cards::Card;
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;

/// How many seconds evidence can be submitted.
const OPEN_FOR: i64 = 9 * 24 * 3600;

/// A dispute of a charge.
#[derive(Clone, Debug)]
pub(crate) struct Dispute {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) charge: Arc<str>,
    pub(crate) intent: Option<Arc<str>>,
    pub(crate) card: Card,
    pub(crate) reason: &'static str,
    /// Whether the dispute is still an inquiry, which has withdrawn no money.
    pub(crate) inquiry: bool,
    pub(crate) stage: DisputeStage,
    pub(crate) evidence: Evidence,
    /// How many times evidence was submitted.
    pub(crate) submissions: u32,
    pub(crate) metadata: Metadata,
}

/// The progress of a dispute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DisputeStage {
    NeedsResponse,
    UnderReview,
    Won,
    Lost,
    /// Only for inquiries: closed without a chargeback.
    Closed,
}

/// The evidence against the dispute, by the names in [`Evidence::FIELDS`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence(pub(crate) BTreeMap<&'static str, Box<str>>);

impl Evidence {
    pub(crate) const FIELDS: [&'static str; 27] = [
        "access_activity_log",
        "billing_address",
        "cancellation_policy",
        "cancellation_policy_disclosure",
        "cancellation_rebuttal",
        "customer_communication",
        "customer_email_address",
        "customer_name",
        "customer_purchase_ip",
        "customer_signature",
        "duplicate_charge_documentation",
        "duplicate_charge_explanation",
        "duplicate_charge_id",
        "product_description",
        "receipt",
        "refund_policy",
        "refund_policy_disclosure",
        "refund_refusal_explanation",
        "service_date",
        "service_documentation",
        "shipping_address",
        "shipping_carrier",
        "shipping_date",
        "shipping_documentation",
        "shipping_tracking_number",
        "uncategorized_file",
        "uncategorized_text",
    ];
}

impl Dispute {
    pub(crate) fn status(&self) -> &'static str {
        match (self.inquiry, self.stage) {
            (true, DisputeStage::NeedsResponse) => "warning_needs_response",
            (true, DisputeStage::UnderReview) => "warning_under_review",
            (true, _) => "warning_closed",
            (false, DisputeStage::NeedsResponse) => "needs_response",
            (false, DisputeStage::UnderReview) => "under_review",
            (false, DisputeStage::Won) => "won",
            (false, DisputeStage::Lost | DisputeStage::Closed) => "lost",
        }
    }

    /// Returns whether the charge can be refunded. It cannot while the dispute has withdrawn its money.
    pub(crate) fn lets_refund(&self) -> bool {
        self.inquiry || self.stage == DisputeStage::Won
    }

    pub(crate) fn is_open(&self) -> bool {
        matches!(self.stage, DisputeStage::NeedsResponse | DisputeStage::UnderReview)
    }

    /// Returns the ids of the dispute's balance transactions.
    fn movements(&self) -> Vec<Arc<str>> {
        let withdrawn = (!self.inquiry).then_some(BalanceEntryCause::Dispute);
        let given_back =
            (self.stage == DisputeStage::Won && !self.inquiry).then_some(BalanceEntryCause::DisputeReversal);
        let causes = withdrawn.into_iter().chain(given_back);
        causes.map(|cause| cause.id(&self.id).into()).collect()
    }
}

impl ResourceType for Dispute {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        (
            "balance_transactions",
            LinkTarget::Many(ResourceKind::BalanceTransaction),
        ),
        ("charge", LinkTarget::One(ResourceKind::Charge)),
        ("payment_intent", LinkTarget::One(ResourceKind::PaymentIntent)),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["balance_transactions"];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "charge" => Some(Arc::clone(&self.charge)),
            "payment_intent" => self.intent.clone(),
            _ => None,
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.movements()
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            amount: self.amount,
            balance_transactions: match shown.expansion("balance_transactions") {
                Some(Expanded::Many(page)) => page.data.as_slice(),
                _ => &[],
            },
            charge: shown.link_to("charge", &self.charge),
            created: self.created,
            currency: self.currency,
            enhanced_eligibility_types: [(); 0],
            evidence: &self.evidence,
            evidence_details: hash!(Details {
                due_by: self.is_open().then_some(self.created + OPEN_FOR),
                enhanced_eligibility: Empty {},
                has_evidence: !self.evidence.0.is_empty(),
                past_due: false,
                submission_count: self.submissions,
                submission_method: if self.submissions > 0 {
                    "manual"
                } else {
                    "not_submitted"
                },
            }),
            intended_submission_method: (),
            is_charge_refundable: self.lets_refund(),
            livemode: false,
            metadata: &self.metadata,
            payment_intent: shown.link("payment_intent", &self.intent),
            payment_method_details: hash!(Method {
                card: hash!(ByCard {
                    brand: self.card.test.brand,
                    case_type: if self.inquiry { "inquiry" } else { "chargeback" },
                    network: self.card.test.brand,
                    network_reason_code: match self.reason {
                        "fraudulent" => Some("10.4"),
                        "product_not_received" => Some("13.1"),
                        _ => None,
                    },
                }),
                r#type: "card",
            }),
            reason: self.reason,
            status: self.status(),
        })
    }
}

impl Serialize for Evidence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use serde::ser::SerializeMap as _;
        let mut map = serializer.serialize_map(Some(Self::FIELDS.len() + 1))?;
        for field in Self::FIELDS {
            map.serialize_entry(field, &self.0.get(field))?;
        }
        map.serialize_entry("enhanced_evidence", &Empty {})?;
        map.end()
    }
}

#[derive(Serialize)]
struct Empty {}
