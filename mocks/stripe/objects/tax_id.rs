//! The tax ids of customers.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};

/// A tax id as a customer enters it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct TaxNumber {
    /// Such as `eu_vat`.
    pub(crate) r#type: Box<str>,
    pub(crate) value: Box<str>,
}

/// A tax id of a customer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TaxId {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) customer: Arc<str>,
    pub(crate) number: TaxNumber,
}

impl TaxNumber {
    /// Returns the country: the beginning of the type, or of a European VAT number.
    fn country(&self) -> Option<String> {
        let code = match &*self.r#type {
            "eu_vat" => self.value.get(..2)?,
            "eu_oss_vat" => return None,
            other => other.split_once('_')?.0,
        };
        Some(code.to_ascii_uppercase())
    }

    /// Returns whether Stripe checks numbers of this type with the authority.
    fn is_verified_by_stripe(&self) -> bool {
        matches!(&*self.r#type, "au_abn" | "eu_vat" | "gb_vat")
    }
}

impl ResourceType for TaxId {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[("customer", LinkTarget::One(ResourceKind::Customer))];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        Some(Arc::clone(&self.customer))
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            country: self.number.country(),
            created: self.created,
            customer: shown.link_to("customer", &self.customer),
            customer_account: (),
            livemode: false,
            owner: hash!(Owner {
                customer: &self.customer,
                customer_account: (),
                r#type: "customer",
            }),
            r#type: &self.number.r#type,
            value: &self.number.value,
            verification: hash!(Verification {
                status: if self.number.is_verified_by_stripe() {
                    "pending"
                } else {
                    "unavailable"
                },
                verified_address: (),
                verified_name: (),
            }),
        })
    }
}
