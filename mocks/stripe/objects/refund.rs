//! Refunds.

use std::sync::Arc;

use serde::Serialize;
use time::{Duration, OffsetDateTime};

use super::hash::{Optional, hash};
use super::{BalanceEntryCause, LinkTarget, RenderedObject, ResourceKind, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Retention;

/// A full or partial refund of a charge.
#[derive(Clone, Debug)]
pub(crate) struct Refund {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) charge: Arc<str>,
    pub(crate) customer: Option<Arc<str>>,
    pub(crate) intent: Option<Arc<str>>,
    pub(crate) method: Option<Arc<str>>,
    pub(crate) reason: Option<&'static str>,
    pub(crate) status: RefundStatus,
    /// Whether the refund changed the balance. A refund of an uncaptured charge does not.
    pub(crate) moved: bool,
    pub(crate) metadata: Metadata,
}

/// The status of a refund.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RefundStatus {
    Pending,
    Succeeded,
    Failed,
    Canceled,
}

impl RefundStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Canceled => "canceled",
        }
    }

    /// Returns whether the money was not refunded in the end.
    pub(crate) fn is_undone(self) -> bool {
        matches!(self, Self::Failed | Self::Canceled)
    }
}

impl Refund {
    fn movement(&self) -> Option<String> {
        self.moved.then(|| BalanceEntryCause::Refund.id(&self.id))
    }

    fn reversal(&self) -> Option<String> {
        let reversed = self.moved && self.status.is_undone();
        reversed.then(|| BalanceEntryCause::RefundFailure.id(&self.id))
    }
}

impl ResourceType for Refund {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("balance_transaction", LinkTarget::One(ResourceKind::BalanceTransaction)),
        ("charge", LinkTarget::One(ResourceKind::Charge)),
        ("customer", LinkTarget::One(ResourceKind::Customer)),
        (
            "failure_balance_transaction",
            LinkTarget::One(ResourceKind::BalanceTransaction),
        ),
        ("payment_intent", LinkTarget::One(ResourceKind::PaymentIntent)),
        ("payment_method", LinkTarget::Nothing),
        ("source_transfer_reversal", LinkTarget::Nothing),
        ("transfer_reversal", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "balance_transaction" => self.movement().map(Arc::from),
            "failure_balance_transaction" => self.reversal().map(Arc::from),
            "charge" => Some(Arc::clone(&self.charge)),
            "customer" => self.customer.clone(),
            "payment_intent" => self.intent.clone(),
            _ => None,
        }
    }

    fn kept(&self) -> Retention {
        match self.status {
            RefundStatus::Pending => Retention::Needed,
            // Refunds to one test card fail a second after they succeeded.
            _ => Retention::Until(OffsetDateTime::UNIX_EPOCH.saturating_add(Duration::seconds(self.created + 3600))),
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: "refund",
            amount: self.amount,
            balance_transaction: shown.link_made("balance_transaction", self.movement()),
            charge: shown.link_to("charge", &self.charge),
            created: self.created,
            currency: self.currency,
            customer: shown.link("customer", &self.customer),
            customer_account: (),
            destination_details: hash!(Destination {
                card: hash!(ByCard {
                    reference: "7655200018512345",
                    reference_status: "available",
                    reference_type: "acquirer_reference_number",
                    r#type: "refund",
                }),
                r#type: "card",
            }),
            failure_balance_transaction: Optional(
                self.reversal()
                    .map(|id| shown.link_made("failure_balance_transaction", Some(id)))
            ),
            failure_reason: Optional((self.status == RefundStatus::Failed).then_some("unknown")),
            metadata: &self.metadata,
            payment_intent: shown.link("payment_intent", &self.intent),
            payment_method: self.method.as_deref(),
            pending_reason: Optional((self.status == RefundStatus::Pending).then_some("processing")),
            reason: self.reason,
            receipt_number: (),
            source_transfer_reversal: (),
            status: self.status.as_str(),
            transfer_reversal: (),
        })
    }
}
