//! Customers.

use std::sync::Arc;

use serde::Serialize;

use super::hash::{Either, Optional, hash};
use super::{
    Address, LinkTarget, Preferences, RenderedObject, ResourceIdentity, ResourceKind, ResourceType, Shipping,
    Subscription, TaxId,
};
use crate::mocks::stripe::currency::Currency;
use crate::mocks::stripe::ids::letters;
use crate::mocks::stripe::metadata::Metadata;
use crate::store::Tx;

/// A customer. Deleted customers are kept, so that their id can still be retrieved.
#[derive(Clone, Debug)]
pub(crate) struct Customer {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) deleted: bool,
    /// Positive if the customer owes money, negative if it has credit. The next invoice applies it.
    pub(crate) balance: i64,
    /// The currency of the invoices.
    pub(crate) currency: Option<Currency>,
    pub(crate) next_invoice: i64,
    pub(crate) clock: Option<Arc<str>>,
    pub(crate) name: Option<Box<str>>,
    pub(crate) email: Option<Box<str>>,
    pub(crate) phone: Option<Box<str>>,
    pub(crate) description: Option<Box<str>>,
    pub(crate) default_source: Option<Arc<str>>,
    pub(crate) default_method: Option<Arc<str>>,
    pub(crate) address: Option<Box<Address>>,
    pub(crate) shipping: Option<Box<Shipping>>,
    /// The ids of the cards and sources of the older APIs, oldest first.
    pub(crate) sources: Option<Arc<[Arc<str>]>>,
    pub(crate) preferences: Option<Box<Preferences>>,
    pub(crate) metadata: Metadata,
}

impl Customer {
    pub(crate) fn new(id: Arc<str>, created: i64) -> Self {
        Self {
            id,
            created,
            deleted: false,
            balance: 0,
            currency: None,
            next_invoice: 1,
            clock: None,
            name: None,
            email: None,
            phone: None,
            description: None,
            default_source: None,
            default_method: None,
            address: None,
            shipping: None,
            sources: None,
            preferences: None,
            metadata: Metadata::default(),
        }
    }

    /// Adds a card or source. The first one becomes the default.
    pub(crate) fn keep(&mut self, source: &Arc<str>) {
        let known = self.sources.as_deref().unwrap_or_default();
        self.sources = Some(known.iter().chain([source]).cloned().collect());
        self.default_source.get_or_insert_with(|| Arc::clone(source));
    }

    /// Removes a card or source. If it was the default, the one that was added last becomes the default.
    pub(crate) fn forget(&mut self, source: &str) {
        let known = self.sources.as_deref().unwrap_or_default();
        let left: Vec<_> = known.iter().filter(|id| ***id != *source).cloned().collect();
        if self.default_source.as_deref() == Some(source) {
            self.default_source = left.last().cloned();
        }
        self.sources = (!left.is_empty()).then(|| left.into());
    }

    /// Returns whether a card or source belongs to the customer.
    pub(crate) fn keeps(&self, source: &str) -> bool {
        let known = self.sources.as_deref().unwrap_or_default();
        known.iter().any(|id| **id == *source)
    }
}

impl Customer {
    /// Returns whether a subscription belongs to the customer and has not ended.
    pub(crate) fn subscribes(&self, subscription: &Subscription) -> bool {
        subscription.customer == self.id && !subscription.status.over()
    }

    /// Returns the tax ids, oldest first.
    pub(crate) fn tax_ids(&self) -> &[Arc<TaxId>] {
        self.preferences
            .as_deref()
            .map_or(&[], |preferences| &preferences.tax_ids)
    }

    /// Returns the prefix of the invoice numbers.
    pub(crate) fn prefix(&self) -> String {
        let made = || letters(&[b"invoice", self.id.as_bytes()], 8).to_ascii_uppercase();
        let chosen = self.preferences.as_deref().and_then(|p| p.invoice_prefix.as_deref());
        chosen.map_or_else(made, str::to_owned)
    }
}

impl ResourceType for Customer {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("default_source", LinkTarget::One(ResourceKind::Card)),
        (
            "invoice_settings.default_payment_method",
            LinkTarget::One(ResourceKind::PaymentMethod),
        ),
        ("test_clock", LinkTarget::One(ResourceKind::TestClock)),
        ("sources", LinkTarget::Many(ResourceKind::Card)),
        ("subscriptions", LinkTarget::Many(ResourceKind::Subscription)),
        ("tax_ids", LinkTarget::Many(ResourceKind::TaxId)),
        ("cash_balance", LinkTarget::Nothing),
        ("tax", LinkTarget::Nothing),
    ];

    fn reference(&self, field: &str) -> Option<Arc<str>> {
        match field {
            "test_clock" => self.clock.clone(),
            "invoice_settings.default_payment_method" => self.default_method.clone(),
            _ => self.default_source.clone(),
        }
    }

    fn members(&self, _: &str) -> Vec<Arc<str>> {
        let sources = self.sources.as_deref().unwrap_or_default();
        sources.iter().rev().cloned().collect()
    }

    fn find_members(&self, tx: &Tx<'_>, field: &str) -> Vec<Arc<str>> {
        match field {
            "subscriptions" => {
                let own = tx.list::<Subscription>().filter(|one| self.subscribes(one));
                own.map(|one| Arc::clone(&one.id)).collect()
            }
            "tax_ids" => self.tax_ids().iter().rev().map(|one| Arc::clone(&one.id)).collect(),
            _ => self.members(field),
        }
    }

    fn members_url(&self, field: &str) -> String {
        format!("/v1/customers/{}/{field}", self.id)
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        if self.deleted {
            return Either::One(hash!(Deleted {
                id: &self.id,
                object: Self::OBJECT,
                deleted: true,
            }));
        }
        let preferences = self.preferences.as_deref();
        let text = |get: fn(&Preferences) -> &Option<Box<str>>| preferences.and_then(|p| get(p).as_deref());
        Either::Other(hash!(Json {
            id: &self.id,
            object: "customer",
            address: self.address.as_deref(),
            balance: self.balance,
            business_name: Optional(text(|p| &p.business_name)),
            created: self.created,
            currency: self.currency,
            customer_account: (),
            default_source: shown.link("default_source", &self.default_source),
            delinquent: false,
            description: self.description.as_deref(),
            discount: (),
            email: self.email.as_deref(),
            individual_name: Optional(text(|p| &p.individual_name)),
            invoice_prefix: self.prefix(),
            invoice_settings: hash!(InvoiceSettings {
                custom_fields: preferences.and_then(|p| p.custom_fields.as_deref()),
                default_payment_method: shown.link("invoice_settings.default_payment_method", &self.default_method),
                footer: text(|p| &p.footer),
                rendering_options: preferences.and_then(|p| p.rendering.as_ref()),
            }),
            livemode: false,
            metadata: &self.metadata,
            name: self.name.as_deref(),
            next_invoice_sequence: self.next_invoice,
            phone: self.phone.as_deref(),
            preferred_locales: preferences.map(|p| &*p.locales).unwrap_or_default(),
            shipping: self.shipping.as_deref(),
            sources: Optional(shown.expansion("sources")),
            subscriptions: Optional(shown.expansion("subscriptions")),
            tax_exempt: preferences.and_then(|p| p.tax_exempt).unwrap_or("none"),
            tax_ids: Optional(shown.expansion("tax_ids")),
            test_clock: shown.link("test_clock", &self.clock),
        }))
    }
}
