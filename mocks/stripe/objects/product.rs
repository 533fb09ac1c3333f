//! Products.

use std::sync::Arc;

use serde::Serialize;

use super::hash::hash;
use super::{LinkTarget, RenderedObject, ResourceIdentity, ResourceKind, ResourceType};
use crate::mocks::stripe::decimal::{Decimal, Number};
use crate::mocks::stripe::metadata::Metadata;

/// A product.
#[derive(Clone, Debug)]
pub(crate) struct Product {
    pub(crate) id: Arc<str>,
    pub(crate) created: i64,
    pub(crate) updated: i64,
    pub(crate) active: bool,
    pub(crate) name: Arc<str>,
    pub(crate) default_price: Option<Arc<str>>,
    pub(crate) description: Option<Box<str>>,
    pub(crate) images: Vec<Box<str>>,
    pub(crate) features: Vec<Box<str>>,
    pub(crate) dimensions: Option<Box<Dimensions>>,
    pub(crate) shippable: Option<bool>,
    pub(crate) statement_descriptor: Option<Box<str>>,
    pub(crate) tax_code: Option<Box<str>>,
    pub(crate) unit_label: Option<Box<str>>,
    pub(crate) url: Option<Box<str>>,
    pub(crate) metadata: Metadata,
}

/// The dimensions of the package.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Dimensions {
    pub(crate) height: Decimal,
    pub(crate) length: Decimal,
    pub(crate) weight: Decimal,
    pub(crate) width: Decimal,
}

impl Product {
    pub(crate) fn new(id: Arc<str>, name: &str, created: i64) -> Self {
        Self {
            id,
            created,
            updated: created,
            active: true,
            name: name.into(),
            default_price: None,
            description: None,
            images: Vec::new(),
            features: Vec::new(),
            dimensions: None,
            shippable: None,
            statement_descriptor: None,
            tax_code: None,
            unit_label: None,
            url: None,
            metadata: Metadata::default(),
        }
    }
}

impl ResourceType for Product {
    const LINKS: &'static [(&'static str, LinkTarget)] = &[
        ("default_price", LinkTarget::One(ResourceKind::Price)),
        ("prices", LinkTarget::Nothing),
        ("tax_code", LinkTarget::Nothing),
    ];

    fn reference(&self, _: &str) -> Option<Arc<str>> {
        self.default_price.clone()
    }

    fn show<'s>(&'s self, shown: &'s RenderedObject) -> impl Serialize + 's {
        hash!(Json {
            id: &self.id,
            object: Self::OBJECT,
            active: self.active,
            created: self.created,
            default_price: shown.link("default_price", &self.default_price),
            description: self.description.as_deref(),
            images: &self.images,
            livemode: false,
            marketing_features: self
                .features
                .iter()
                .map(|name| hash!(Feature { name }))
                .collect::<Vec<_>>(),
            metadata: &self.metadata,
            name: &self.name,
            package_dimensions: self.dimensions.as_deref().map(|d| hash!(Package {
                height: Number(d.height),
                length: Number(d.length),
                weight: Number(d.weight),
                width: Number(d.width),
            })),
            shippable: self.shippable,
            statement_descriptor: self.statement_descriptor.as_deref(),
            tax_code: self.tax_code.as_deref(),
            tax_details: (),
            r#type: "service",
            unit_label: self.unit_label.as_deref(),
            updated: self.updated,
            url: self.url.as_deref(),
        })
    }
}
