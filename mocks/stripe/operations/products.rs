//! Products.

use std::sync::Arc;

use crate::mocks::stripe::context::{Context, OperationResult, missing};
use crate::mocks::stripe::error::{StripeError, StripeResult};
use crate::mocks::stripe::list::{CreatedRange, page, page_of};
use crate::mocks::stripe::objects::{Deleted, Dimensions, ObjectVersion, Price, Product, ResourceKind};
use crate::mocks::stripe::params::{FieldChange, Params};
use crate::mocks::stripe::routes::{
    StripeRoute,
    Verb::{Delete, Get, Post},
    row,
};
use crate::mocks::stripe::search::{SEARCH, search};

use super::prices;

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Post, "/v1/products", "products.create", ResourceKind::Product, &["product"], &[], create),
    row(Get, "/v1/products", "products.list", ResourceKind::Product, &[], &[], list).listing(),
    row(Get, "/v1/products/search", "products.search", ResourceKind::Product, &[], SEARCH, search::<Product>).listing(),
    row(Get, "/v1/products/{id}", "products.retrieve", ResourceKind::Product, &[], &[], retrieve),
    row(Post, "/v1/products/{id}", "products.update", ResourceKind::Product, &["product_update"], &[], update),
    row(Get, "/v1/products/{id}/features", "products.features", ResourceKind::Product, &[], &[], list_features).listing(),
    row(Delete, "/v1/products/{id}", "products.delete", ResourceKind::Product, &["product_delete"], &[], delete),
];

/// The largest number of images of a product.
const MOST_IMAGES: usize = 8;
/// The largest number of features of a product.
const MOST_FEATURES: usize = 15;

pub(crate) fn create(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let name = params.required("name")?;
    let id = context.chosen_or_new_id(&params, ResourceKind::Product, "prod_")?;
    let mut product = Product::new(id, name, context.now());
    merge(&mut product, &params)?;
    let price = match params.nested("default_price_data")? {
        Some(data) => Some(prices::default_of(context, &product.id, &data)?),
        None => None,
    };
    product.default_price = price.as_ref().map(|price| Arc::clone(&price.id));
    let product = context.tx.put(product);
    context.tx.effect("product", &product.id);
    context.event("product.created", Arc::clone(&product));
    if let Some(price) = price {
        let price = context.tx.put(price);
        context.event("price.created", price);
    }
    Ok(OperationResult::One(ObjectVersion::Product(product)))
}

pub(crate) fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    Ok(OperationResult::One(ObjectVersion::Product(
        context.find_by_path(ResourceKind::Product, "id")?,
    )))
}

/// Lists the features to which a product entitles. They are not modelled, so there are none.
fn list_features(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    context.find_by_path::<Product>(ResourceKind::Product, "id")?;
    page_of(context, ResourceKind::Product, Vec::new())
}

pub(crate) fn update(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let params = context.params.clone();
    let before = context.find_by_path::<Product>(ResourceKind::Product, "id")?;
    let mut product = Product::clone(&before);
    product.updated = context.now();
    if let Some(name) = params.text("name")? {
        product.name = name.into();
    }
    if let Some(id) = params.text("default_price")? {
        let price = context.tx.get::<Price>(id).filter(|price| price.product == product.id);
        let price = price.ok_or_else(|| missing(ResourceKind::Price, id, "default_price"))?;
        product.default_price = Some(Arc::clone(&price.id));
    }
    merge(&mut product, &params)?;
    let product = context.tx.put(product);
    context.tx.effect("product_update", &product.id);
    context.changed("product.updated", before, Arc::clone(&product));
    Ok(OperationResult::One(ObjectVersion::Product(product)))
}

/// Deletes a product. It must have no prices.
pub(crate) fn delete(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let product = context.find_by_path::<Product>(ResourceKind::Product, "id")?;
    if context.tx.list::<Price>().any(|price| price.product == product.id) {
        let message = "This product cannot be deleted because it has one or more user-created prices.";
        return Err(StripeError::invalid(message));
    }
    context.tx.remove::<Product>(&product.id);
    context.tx.effect("product_delete", &product.id);
    let id = Arc::clone(&product.id);
    let deleted = Product {
        active: false,
        ..Product::clone(&product)
    };
    context.event("product.deleted", Arc::new(deleted));
    Ok(OperationResult::One(Deleted::of(id, "product")))
}

pub(crate) fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let created = CreatedRange::read(&context.params)?;
    let active = context.params.boolean("active")?;
    let shippable = context.params.boolean("shippable")?;
    let ids = context.params.list("ids")?;
    let url = context.params.text("url")?;
    let keep = |p: &Product| {
        created.holds(p.created)
            && active.is_none_or(|active| p.active == active)
            && shippable.is_none_or(|shippable| p.shippable.unwrap_or(false) == shippable)
            && (ids.is_empty() || ids.contains(&&*p.id))
            && url.is_none_or(|url| p.url.as_deref() == Some(url))
    };
    page(context, ResourceKind::Product, keep, ObjectVersion::Product)
}

/// Merges the parameters that create and update share.
pub(crate) fn merge(product: &mut Product, params: &Params<'_>) -> StripeResult<()> {
    if let Some(active) = params.boolean("active")? {
        product.active = active;
    }
    if let Some(shippable) = params.boolean("shippable")? {
        product.shippable = Some(shippable);
    }
    params.change("description")?.apply(&mut product.description);
    params
        .change("statement_descriptor")?
        .apply(&mut product.statement_descriptor);
    params.change("tax_code")?.apply(&mut product.tax_code);
    params.change("unit_label")?.apply(&mut product.unit_label);
    params.change("url")?.apply(&mut product.url);
    product.metadata.merge(params)?;
    if params.has("images") {
        product.images = list_of(params, "images", MOST_IMAGES, |params| {
            Ok(params.list("images")?.into_iter().map(Into::into).collect())
        })?;
    }
    if params.has("marketing_features") {
        product.features = list_of(params, "marketing_features", MOST_FEATURES, features)?;
    }
    match params.nested_change("package_dimensions")? {
        FieldChange::Keep => {}
        FieldChange::Clear => product.dimensions = None,
        FieldChange::Set(given) => product.dimensions = Some(dimensions(&given)?.into()),
    }
    Ok(())
}

/// Parses a list that an empty text clears.
fn list_of(
    params: &Params<'_>,
    name: &str,
    most: usize,
    read: impl Fn(&Params<'_>) -> StripeResult<Vec<Box<str>>>,
) -> StripeResult<Vec<Box<str>>> {
    if params.change(name).ok() == Some(FieldChange::Clear) {
        return Ok(Vec::new());
    }
    let list = read(params)?;
    if list.len() > most {
        return Err(StripeError::invalid(format!("Array must contain at most {most} items.")).param(name));
    }
    Ok(list)
}

fn features(params: &Params<'_>) -> StripeResult<Vec<Box<str>>> {
    let feature = |given: Params<'_>| {
        given.only("name")?;
        given.required("name").map(Into::into)
    };
    params.hashes("marketing_features")?.into_iter().map(feature).collect()
}

fn dimensions(given: &Params<'_>) -> StripeResult<Dimensions> {
    given.only("height length weight width")?;
    let read = |name: &str| {
        given
            .decimal(name)?
            .ok_or_else(|| StripeError::missing(&given.name(name)))
    };
    Ok(Dimensions {
        height: read("height")?,
        length: read("length")?,
        weight: read("weight")?,
        width: read("width")?,
    })
}
