//! The scope and the query parameters of an admin call.

use axum::extract::FromRequestParts;
use http::request::Parts;
use serde_json::json;

use super::routes::Parameter;
use super::{AdminError, RequestScope};
use crate::store::Scope;

/// The query parameters of an admin call.
#[derive(Debug)]
pub(super) struct AdminQuery {
    named: Option<Scope>,
    query: String,
    pairs: Vec<(String, String)>,
}

impl<S: Send + Sync> FromRequestParts<S> for AdminQuery {
    type Rejection = AdminError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, AdminError> {
        let named = parts.extensions.get::<RequestScope>().and_then(|named| named.0.clone());
        let query = parts.uri.query().unwrap_or_default();
        let pairs = form_urlencoded::parse(query.as_bytes());
        let params = Self {
            named,
            query: query.to_owned(),
            pairs: pairs.into_owned().collect(),
        };
        let allowed = parts.extensions.get::<&'static [Parameter]>();
        params.allow_only(allowed.copied().unwrap_or_default())?;
        Ok(params)
    }
}

impl AdminQuery {
    /// Parses a query string, for tests.
    #[cfg(test)]
    pub(super) fn of(query: &str) -> Self {
        let pairs = form_urlencoded::parse(query.as_bytes());
        Self {
            named: None,
            query: query.to_owned(),
            pairs: pairs.into_owned().collect(),
        }
    }

    /// Refuses unknown parameters. Otherwise a misspelt `scope` would select all scopes.
    fn allow_only(&self, allowed: &[Parameter]) -> Result<(), AdminError> {
        let allowed: Vec<&str> = allowed.iter().map(|parameter| parameter.0).collect();
        let Some((name, _)) = self.pairs.iter().find(|(name, _)| !allowed.contains(&name.as_str())) else {
            return Ok(());
        };
        let what = if allowed.is_empty() {
            "none is taken here".to_owned()
        } else {
            format!("allowed are: {}", allowed.join(", "))
        };
        Err(AdminError {
            problems: Some(json!([{"field": name, "allowed": allowed}])),
            ..AdminError::bad(format!("unknown query parameter `{name}`; {what}"))
        })
    }

    /// Returns the raw query string.
    pub(super) fn query(&self) -> &str {
        &self.query
    }

    /// Returns a parameter's first value.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.pairs
            .iter()
            .find(|(n, _)| n == name)
            .map(|(_, value)| value.as_str())
    }

    /// Iterates over all values of a parameter.
    pub(super) fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        let pairs = self.pairs.iter().filter(move |(n, _)| n == name);
        pairs.map(|(_, value)| value.as_str())
    }

    /// Returns a parameter as a number.
    pub(super) fn number(&self, name: &str, default: u64, max: u64) -> Result<u64, AdminError> {
        match self.get(name) {
            None => Ok(default),
            Some(text) => match text.parse() {
                Ok(n) if n <= max => Ok(n),
                _ => {
                    let text = format!("`{name}` is `{text}`, and must be a whole number from 0 to {max}");
                    Err(AdminError::bad(text))
                }
            },
        }
    }

    /// Returns a parameter that is `true` or `false`.
    pub(super) fn flag(&self, name: &str) -> Result<Option<bool>, AdminError> {
        let wrong = |text| AdminError::bad(format!("`{name}` is `{text}`; allowed are: true, false"));
        let parse = |text| str::parse(text).map_err(|_| wrong(text));
        self.get(name).map(parse).transpose()
    }

    /// Returns the scope from `?scope=`, or else from the path or header.
    pub(super) fn scope(&self) -> Result<Option<Scope>, AdminError> {
        match self.get("scope") {
            None => Ok(self.named.clone()),
            Some(name) => match Scope::parse(name) {
                Ok(scope) => Ok(Some(scope)),
                Err(invalid) => Err(AdminError::bad(invalid.to_string())),
            },
        }
    }
}
