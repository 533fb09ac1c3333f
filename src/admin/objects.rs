//! `/_objects`: creates objects under ids that the caller chooses. This is no attempt and changes no count.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{Path, State};
use axum::response::Response;
use bytes::Bytes;
use http::StatusCode;
use serde::Serialize;
use serde_json::{Value, json};

use super::query::AdminQuery;
use super::{AdminContext, AdminError};
use crate::attempt::{HttpMock, InvalidField, PutResult, SeedProvider};
use crate::store::Tx;

/// The kinds of objects that can be put, by provider. Clones share the data.
#[derive(Clone, Debug, Default)]
pub struct SeedableObjects(Arc<BTreeMap<&'static str, Arc<dyn HttpMock>>>);

impl SeedableObjects {
    /// Takes the providers that have such objects.
    #[must_use]
    pub fn new(mocks: &[Arc<dyn HttpMock>]) -> Self {
        let named = mocks.iter().map(|mock| (mock.routing_info().name, Arc::clone(mock)));
        Self(Arc::new(named.collect()))
    }

    /// Iterates over the providers that have such objects. It takes parsing every provider file to know them.
    fn seedable(&self) -> impl Iterator<Item = (&'static str, &dyn SeedProvider)> {
        self.0.iter().filter_map(|(name, mock)| Some((*name, mock.seeds()?)))
    }

    /// Puts an object, and replaces one with the same id. If a field is wrong, nothing changes.
    ///
    /// # Errors
    ///
    /// Fails with every wrong field. An unknown provider or resource is an error too.
    pub fn put(
        &self,
        tx: &mut Tx<'_>,
        [provider, resource, id]: [&str; 3],
        fields: &Value,
    ) -> Result<PutResult, Vec<InvalidField>> {
        let seeds = self.find(provider, resource).map_err(|wrong| vec![wrong])?;
        let Value::Object(fields) = fields else {
            let why = "an object's fields are a JSON object, such as {\"email\": \"a@example.com\"}";
            return Err(vec![InvalidField::new("", fields, why)]);
        };
        let put = seeds.put(tx, resource, id, fields);
        if put.is_err() {
            tx.discard();
        }
        put
    }

    /// Checks that a provider has objects that can be put.
    ///
    /// # Errors
    ///
    /// Fails if it has none, and names the providers that have some.
    pub fn check_provider(&self, provider: &str) -> Result<(), InvalidField> {
        self.provider(provider).map(drop)
    }

    fn find(&self, provider: &str, resource: &str) -> Result<&dyn SeedProvider, InvalidField> {
        let seeds = self.provider(provider)?;
        let names: Vec<_> = seeds.resources().iter().map(|resource| resource.name).collect();
        if names.contains(&resource) {
            return Ok(seeds);
        }
        let why = format!(
            "{provider} has no resource `{resource}` yet; it has: {}",
            names.join(", ")
        );
        Err(InvalidField::new("resource", &resource.into(), why).allowing(names))
    }

    fn provider(&self, provider: &str) -> Result<&dyn SeedProvider, InvalidField> {
        self.0.get(provider).and_then(|mock| mock.seeds()).ok_or_else(|| {
            let names = self.seedable().map(|(name, _)| name);
            InvalidField::new("provider", &provider.into(), "has no objects that can be put").allowing(names)
        })
    }
}

impl Serialize for SeedableObjects {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.seedable().map(|(name, seeds)| (name, seeds.resources())))
    }
}

pub(super) async fn list(State(admin): State<AdminContext>, params: AdminQuery) -> Result<Response, AdminError> {
    // The kinds are the same in every scope, but a wrong name is still an error.
    params.scope()?;
    Ok(super::answer(StatusCode::OK, &json!({"objects": admin.objects})))
}

pub(super) async fn put(
    State(admin): State<AdminContext>,
    Path((provider, resource, id)): Path<(String, String, String)>,
    params: AdminQuery,
    body: Bytes,
) -> Result<Response, AdminError> {
    let fields = match body.trim_ascii() {
        [] => json!({}),
        text => serde_json::from_slice(text).map_err(|e| {
            let text = format!("the body is no JSON: {e}; it holds the fields, like {{\"email\": \"a@example.com\"}}");
            AdminError::bad(text)
        })?,
    };
    let scope = params.scope()?.unwrap_or_default();
    let put = |tx: &mut Tx<'_>| admin.objects.put(tx, [&provider, &resource, &id], &fields);
    let put = admin.pipeline.store.modify(&scope, put);
    let put = put.map_err(|full| super::error(StatusCode::SERVICE_UNAVAILABLE, full.to_string()))?;
    let PutResult { new, shown } = put.map_err(|wrong| refuse(&wrong))?;
    let status = if new { StatusCode::CREATED } else { StatusCode::OK };
    Ok(super::answer(status, &shown))
}

fn refuse(wrong: &[InvalidField]) -> AdminError {
    let lines: Vec<String> = wrong.iter().map(ToString::to_string).collect();
    AdminError {
        problems: Some(json!(wrong)),
        ..AdminError::bad(format!("nothing was put: {}", lines.join("; ")))
    }
}
