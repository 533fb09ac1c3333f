//! Payouts.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{BalanceEntryCause, LinkTarget, RenderedObject, ResourceKind, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Retention;

/// Money on its way from the balance to a bank account or a debit card.
#[derive(Clone, Debug)]
pub(crate) struct Payout {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) arrival_date: i64,
    /// Negative if the payout reverses another.
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) destination: Arc<str>,
    pub(crate) method: &'static str,
    pub(crate) source_type: &'static str,
    pub(crate) statement_descriptor: Option<Arc<str>>,
    pub(crate) status: PayoutStatus,
    /// The payout that this one reverses.
    pub(crate) original: Option<Arc<str>>,
    pub(crate) reversed_by: Option<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// The status of a payout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PayoutStatus {
    Pending,
    Paid,
    Canceled,
}

impl PayoutStatus {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Paid => "paid",
            Self::Canceled => "canceled",
        }
    }
}

impl Payout {
    fn movement(&self) -> String {
        BalanceEntryCause::Payout.id(&self.id)
    }

    fn cancellation(&self) -> Option<String> {
        (self.status == PayoutStatus::Canceled).then(|| BalanceEntryCause::PayoutCancel.id(&self.id))
    }
}

impl ResourceType for Payout {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("balance_transaction", LinkTarget::One(ResourceKind::BalanceTransaction)),
        (
            "failure_balance_transaction",
            LinkTarget::One(ResourceKind::BalanceTransaction),
        ),
        ("original_payout", LinkTarget::One(ResourceKind::Payout)),
        ("reversed_by", LinkTarget::One(ResourceKind::Payout)),
        ("application_fee", LinkTarget::Nothing),
        ("destination", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "balance_transaction" => Some(self.movement().into()),
            "failure_balance_transaction" => self.cancellation().map(Arc::from),
            "original_payout" => self.original.clone(),
            "reversed_by" => self.reversed_by.clone(),
            _ => None,
        }
    }

    fn kept(&self) -> Retention {
        match self.status {
            PayoutStatus::Pending => Retention::Needed,
            PayoutStatus::Paid | PayoutStatus::Canceled => Retention::Finished,
        }
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        let is_card = self.destination.starts_with("card_");
        let is_pending = self.status == PayoutStatus::Pending;
        hash!(Json {
            id: &self.id,
            object: "payout",
            amount: self.amount,
            application_fee: (),
            application_fee_amount: (),
            arrival_date: self.arrival_date,
            automatic: false,
            balance_transaction: shown.link_made("balance_transaction", Some(self.movement())),
            created: self.created,
            currency: self.currency,
            description: self.description.as_deref(),
            destination: &self.destination,
            failure_balance_transaction: shown.link_made("failure_balance_transaction", self.cancellation()),
            failure_code: (),
            failure_message: (),
            livemode: false,
            metadata: &self.metadata,
            method: self.method,
            original_payout: shown.link("original_payout", &self.original),
            payout_method: (),
            reconciliation_status: "not_applicable",
            reversed_by: shown.link("reversed_by", &self.reversed_by),
            source_type: self.source_type,
            statement_descriptor: self.statement_descriptor.as_deref(),
            status: self.status.as_str(),
            trace_id: hash!(Trace {
                status: if is_pending { "pending" } else { "unsupported" },
                value: (),
            }),
            r#type: if is_card { "card" } else { "bank_account" },
        })
    }
}
