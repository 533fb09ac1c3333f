//! What Checkout asks of the buyer, and what it creates besides the payment. Sessions and payment links share these options.

use serde::Serialize;
use serde_json::{Value, json};

use super::hash::hash;
use super::{CustomField, Issuer};
use crate::mocks::stripe::metadata::Metadata;

/// The options of a session.
#[derive(Clone, Debug, Default)]
pub(crate) struct SessionOptions {
    /// Whether tax is calculated. It is always zero.
    pub(crate) automatic_tax: bool,
    pub(crate) adaptive_pricing: Option<bool>,
    pub(crate) managed_payments: Option<bool>,
    pub(crate) billing_address_collection: Option<&'static str>,
    /// If tax ids are collected: whether one is `required`.
    pub(crate) tax_id_collection: Option<&'static str>,
    /// Whether the buyer's address is saved to a customer who exists already.
    pub(crate) updates_address: bool,
    /// Whether the buyer's name is saved to such a customer.
    pub(crate) updates_name: bool,
    /// The invoice that follows a one-time payment, if one is wanted.
    pub(crate) invoice: Option<InvoiceData>,
    pub(crate) fields: Vec<BuyerField>,
    /// The API version of the request that created it. A drill sends its events in that version.
    pub(crate) api_version: Option<Box<str>>,
}

/// The parameters of the invoice that follows a one-time payment.
#[derive(Clone, Debug, Default)]
pub(crate) struct InvoiceData {
    pub(crate) custom_fields: Option<Vec<CustomField>>,
    pub(crate) description: Option<Box<str>>,
    pub(crate) footer: Option<Box<str>>,
    pub(crate) metadata: Metadata,
}

/// One of a session's `custom_fields`.
#[derive(Clone, Debug)]
pub(crate) struct BuyerField {
    pub(crate) key: Box<str>,
    pub(crate) label: Box<str>,
    pub(crate) is_optional: bool,
    pub(crate) kind: BuyerFieldKind,
    pub(crate) default_value: Option<Box<str>>,
    pub(crate) minimum_length: Option<i64>,
    pub(crate) maximum_length: Option<i64>,
}

/// The type of a custom field.
#[derive(Clone, Debug)]
pub(crate) enum BuyerFieldKind {
    /// The label and the value of each option.
    Dropdown(Vec<(Box<str>, Box<str>)>),
    Numeric,
    Text,
}

impl SessionOptions {
    /// Returns whether the buyer has to enter an address.
    pub(crate) fn needs_address(&self) -> bool {
        self.automatic_tax || self.billing_address_collection == Some("required")
    }

    pub(super) fn show_invoice_creation(&self) -> impl Serialize + '_ {
        let data = self.invoice.as_ref();
        hash!(InvoiceCreation {
            enabled: data.is_some(),
            invoice_data: hash!(Data {
                account_tax_ids: (),
                custom_fields: data.and_then(|data| data.custom_fields.as_deref()),
                description: data.and_then(|data| data.description.as_deref()),
                footer: data.and_then(|data| data.footer.as_deref()),
                issuer: data.map(|_| Issuer { kind: "self" }),
                metadata: data.map_or(&Metadata::NONE, |data| &data.metadata),
                rendering_options: (),
            }),
        })
    }

    pub(super) fn show_tax_id_collection(&self) -> impl Serialize + '_ {
        hash!(TaxIdCollection {
            enabled: self.tax_id_collection.is_some(),
            required: self.tax_id_collection.unwrap_or("never"),
        })
    }
}

impl BuyerField {
    /// Returns the field's JSON. A session also shows the `value` that the buyer has entered; a payment link does not.
    pub(super) fn show(&self, value: Option<Value>) -> Value {
        let (default, most, least) = (&self.default_value, self.maximum_length, self.minimum_length);
        let limits = || json!({"default_value": default, "maximum_length": most, "minimum_length": least});
        let (kind, mut details) = match &self.kind {
            BuyerFieldKind::Dropdown(options) => {
                let options = options
                    .iter()
                    .map(|(label, value)| json!({"label": label, "value": value}));
                (
                    "dropdown",
                    json!({"default_value": default, "options": options.collect::<Vec<_>>()}),
                )
            }
            BuyerFieldKind::Numeric => ("numeric", limits()),
            BuyerFieldKind::Text => ("text", limits()),
        };
        if let Some(value) = value {
            details["value"] = value;
        }
        let label = json!({"custom": self.label, "type": "custom"});
        json!({"key": self.key, "label": label, "optional": self.is_optional, kind: details, "type": kind})
    }
}
