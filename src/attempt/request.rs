//! A complete HTTP request, as providers get it.

use std::borrow::Cow;
use std::net::IpAddr;

use bytes::Bytes;
use http::{HeaderMap, Method};
use serde_json::Value;

use super::{Operation, RequestFacts};
use crate::fingerprint::FieldPath;
use crate::fingerprint::http::{self as fingerprint, Body};
use crate::ledger::{Hash, escape_non_utf8, secrets};

/// A complete HTTP request.
#[derive(Clone, Debug)]
pub struct HttpRequest {
    /// The operation that method and path select.
    pub operation: &'static Operation,
    /// The method.
    pub method: Method,
    /// The path without the scope's prefix, as sent (percent-encoded).
    pub path: String,
    /// The query without `?`; empty if there is none.
    pub query: String,
    /// The URL under which the client reaches the same scope again, without the path: scheme, host, the scope's prefix.
    pub base_url: String,
    /// The address of the client.
    pub client: IpAddr,
    /// The headers.
    pub headers: HeaderMap,
    /// The body, after decompression.
    pub body: Bytes,
}

impl HttpRequest {
    /// Returns a header's first value, if it is text.
    #[must_use]
    pub fn header_str(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// Returns the body with its `Content-Type`.
    pub(crate) fn content(&self) -> Body<'_> {
        Body::new(&self.headers, &self.body)
    }

    /// Returns the hash by which a repeat of this request to a provider is found. The omitted fields of the body are not compared.
    pub(crate) fn fingerprint(&self, provider: &str, omitted: &[FieldPath]) -> Hash {
        let target = fingerprint::target(provider, &self.method, &self.path, &self.query);
        fingerprint::request(target, self.content().hash_without(omitted))
    }
}

impl RequestFacts for HttpRequest {
    fn method(&self) -> Option<&str> {
        Some(self.method.as_str())
    }

    fn path(&self) -> Option<&str> {
        Some(&self.path)
    }

    fn header(&self, name: &str) -> Vec<String> {
        let values = self.headers.get_all(name).iter();
        values.map(|v| escape_non_utf8(v.as_bytes()).into_owned()).collect()
    }

    fn recordable(&self) -> (Bytes, Bytes) {
        let body = match secrets::clean_bytes(&self.body) {
            Cow::Borrowed(_) => self.body.clone(),
            Cow::Owned(clean) => clean.into(),
        };
        (secrets::clean_head(&self.headers).into(), body)
    }

    fn json(&self) -> Option<Value> {
        let form = self
            .header_str("content-type")
            .is_some_and(|t| t.starts_with("application/x-www-form-urlencoded"));
        if form {
            let pairs = form_urlencoded::parse(&self.body);
            return Some(Value::Object(
                pairs.map(|(k, v)| (k.into_owned(), v.into_owned().into())).collect(),
            ));
        }
        serde_json::from_slice(&self.body).ok()
    }
}
