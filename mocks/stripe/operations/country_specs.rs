//! Country specs.

use crate::mocks::stripe::context::{Context, OperationResult};
use crate::mocks::stripe::error::StripeError;
use crate::mocks::stripe::error::StripeResult;
use crate::mocks::stripe::list::page_of;
use crate::mocks::stripe::objects::{CountrySpec, ObjectVersion, ResourceIdentity as _, ResourceKind};
use crate::mocks::stripe::routes::{StripeRoute, Verb::Get, row};

#[rustfmt::skip]
pub(crate) static ROUTES: &[StripeRoute] = &[
    row(Get, "/v1/country_specs", "country_specs.list", ResourceKind::CountrySpec, &[], &[], list).listing(),
    row(Get, "/v1/country_specs/{id}", "country_specs.retrieve", ResourceKind::CountrySpec, &[], &[], retrieve),
];

fn list(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let all = CountrySpec::all().map(|country| ObjectVersion::CountrySpec(country.into()));
    page_of(context, ResourceKind::CountrySpec, all.collect())
}

fn retrieve(context: &mut Context<'_, '_>) -> StripeResult<OperationResult> {
    let found = <&CountrySpec>::find(context.tx, context.id);
    let found = found.ok_or_else(|| StripeError::no_such(ResourceKind::CountrySpec.word(), context.id, "country"))?;
    Ok(OperationResult::One(ObjectVersion::CountrySpec(found)))
}
