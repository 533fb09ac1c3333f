//! Transfers, and their reversals.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{BalanceEntryCause, LinkTarget, RenderedObject, ResourceKind, ResourceType};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::ids::beside;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Retention;

/// Money that went from the balance to that of another account.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) amount_reversed: i64,
    pub(crate) currency: Currency,
    pub(crate) description: Option<Arc<str>>,
    pub(crate) destination: Arc<str>,
    /// The charge whose money is passed on.
    pub(crate) source: Option<Arc<str>>,
    pub(crate) source_type: &'static str,
    pub(crate) group: Option<Arc<str>>,
    /// The reversals, oldest first.
    pub(crate) reversals: Vec<Arc<str>>,
    pub(crate) metadata: Metadata,
}

/// A full or partial reversal of a transfer.
#[derive(Clone, Debug)]
pub(crate) struct TransferReversal {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) amount: i64,
    pub(crate) currency: Currency,
    pub(crate) transfer: Arc<str>,
    pub(crate) metadata: Metadata,
}

impl Transfer {
    /// The prefix of the id under which the destination receives a transfer.
    pub(crate) const PAYMENT_PREFIX: &str = "py_";

    /// Returns the id under which the destination receives the money.
    pub(crate) fn payment(&self) -> Arc<str> {
        beside(Self::PAYMENT_PREFIX, &self.id)
    }

    /// Returns the amount that is not reversed.
    pub(crate) fn reversible(&self) -> i64 {
        self.amount - self.amount_reversed
    }

    fn movement(&self) -> String {
        BalanceEntryCause::Transfer.id(&self.id)
    }
}

impl TransferReversal {
    /// Returns the id under which the destination gives back the money of the reversal with this id.
    pub(crate) fn payment_refund(id: &str) -> Arc<str> {
        beside("pyr_", id)
    }

    fn movement(&self) -> String {
        BalanceEntryCause::TransferReversal.id(&self.id)
    }
}

impl ResourceType for Transfer {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("balance_transaction", LinkTarget::One(ResourceKind::BalanceTransaction)),
        ("destination", LinkTarget::One(ResourceKind::Account)),
        ("reversals", LinkTarget::Many(ResourceKind::TransferReversal)),
        ("source_transaction", LinkTarget::One(ResourceKind::Charge)),
        ("destination_payment", LinkTarget::Nothing),
    ];
    const ALWAYS_EXPANDED: &'static [&'static str] = &["reversals"];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "balance_transaction" => Some(self.movement().into()),
            "destination" => Some(Arc::clone(&self.destination)),
            "source_transaction" => self.source.clone(),
            _ => None,
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        self.reversals.iter().rev().cloned().collect()
    }

    fn members_url(&self, _: &str) -> String {
        format!("/v1/transfers/{}/reversals", self.id)
    }

    fn kept(&self) -> Retention {
        Retention::Finished
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: "transfer",
            amount: self.amount,
            amount_reversed: self.amount_reversed,
            balance_transaction: shown.link_made("balance_transaction", Some(self.movement())),
            created: self.created,
            currency: self.currency,
            description: self.description.as_deref(),
            destination: shown.link_to("destination", &self.destination),
            destination_payment: self.payment(),
            livemode: false,
            metadata: &self.metadata,
            reversals: shown.expansion("reversals"),
            reversed: self.reversible() == 0,
            source_transaction: shown.link("source_transaction", &self.source),
            source_type: self.source_type,
            transfer_group: self.group.as_deref(),
        })
    }
}

impl ResourceType for TransferReversal {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("balance_transaction", LinkTarget::One(ResourceKind::BalanceTransaction)),
        ("transfer", LinkTarget::One(ResourceKind::Transfer)),
        ("destination_payment_refund", LinkTarget::Nothing),
        ("source_refund", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "balance_transaction" => Some(self.movement().into()),
            "transfer" => Some(Arc::clone(&self.transfer)),
            _ => None,
        }
    }

    fn kept(&self) -> Retention {
        Retention::Finished
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: "transfer_reversal",
            amount: self.amount,
            balance_transaction: shown.link_made("balance_transaction", Some(self.movement())),
            created: self.created,
            currency: self.currency,
            destination_payment_refund: Self::payment_refund(&self.id),
            metadata: &self.metadata,
            source_refund: (),
            transfer: shown.link_to("transfer", &self.transfer),
        })
    }
}
