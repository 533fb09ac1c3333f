//! Parses a request without looking at any state.

use std::cell::LazyCell;
use std::sync::Arc;

use time::Duration;

use super::error::{StripeError, StripeResult};
use super::form::{self, FormFields, FormValue};
use super::{credentials, response, routes, v2};
use crate::attempt::{HttpRequest, Identification, OperationKind};
use crate::fingerprint::hash;
use crate::idempotency::Key;
use crate::ledger::{Correlation, Hash, Reply, escape_non_utf8};
use crate::store::random_id;

/// How long an idempotency record is kept.
const KEPT: Duration = Duration::hours(24);

/// Returns how long the key of a call is kept.
pub(super) fn key_life(call: &StripeCall) -> Duration {
    if call.v2 { v2::KEPT } else { KEPT }
}
/// The longest idempotency key, in characters.
const MAX_KEY: usize = 255;
/// The parameter with which client-side code proves access to an object.
pub(crate) const SECRET: &str = "client_secret";

/// A parsed request.
#[derive(Debug)]
pub struct StripeCall {
    pub(crate) request_id: Arc<str>,
    /// The connected account of the request; empty for the platform's own account.
    pub(crate) account: Arc<str>,
    /// The value of the Idempotency-Key header, for any method.
    pub(crate) key: Option<Arc<str>>,
    /// The parameters of query and body; empty if they are invalid.
    pub(crate) fields: FormFields,
    /// Whether the request is for API v2.
    pub(crate) v2: bool,
}

/// Parses a request.
pub(crate) fn identify(request: &HttpRequest) -> Identification<StripeCall> {
    let mut call = StripeCall {
        request_id: random_id("req_", 14),
        account: "".into(),
        key: key_of(request),
        fields: FormFields::default(),
        v2: v2::is_v2(&request.path),
    };
    let early_refusal = read(request, &mut call).err();
    let early_refusal = early_refusal.map(|failure| refuse(&failure, request, &call));
    // An unknown route goes on to `handle`, which marks it, but leaves its key free.
    let is_executed = early_refusal.is_none() && request.operation.name != routes::UNRECOGNIZED;
    let keyed = is_executed && takes_key(&request.method, call.v2);
    let request_hash = LazyCell::new(|| fingerprint(request, &call, None));
    let key = call.key.as_ref().filter(|_| keyed);
    let key = key.map(|value| Key {
        partition: partition(&call.account),
        value: Arc::clone(value),
        fingerprint: *request_hash,
        endpoint: request.path.as_str().into(),
        kept: key_life(&call),
    });
    let writes = is_executed && request.operation.kind == OperationKind::Write;
    let correlation = || Correlation {
        by: "parameters",
        hash: match call.fields.get("expand") {
            None => *request_hash,
            Some(_) => fingerprint(request, &call, Some("expand")),
        },
    };
    Identification {
        correlations: writes.then(correlation).into_iter().collect(),
        name: call.key.clone(),
        key,
        partition: Arc::clone(&call.account),
        early_refusal,
        ..Identification::plain(call)
    }
}

/// Returns about how many bytes the parameters of a request take once an object has them.
pub(crate) fn input_size(request: &HttpRequest) -> usize {
    let forms = [request.query.as_bytes(), &request.body];
    let parameters = forms.into_iter().flat_map(|form| form.split(|byte| *byte == b'&'));
    parameters
        .filter(|text| !text.is_empty())
        .map(|text| text.len() + 48)
        .sum()
}

/// Performs the checks that come before the idempotency key.
fn read(request: &HttpRequest, call: &mut StripeCall) -> StripeResult<()> {
    let matched = routes::find(&request.method, &request.path);
    let keyless = matched.is_some_and(|m| m.route.keyless);
    let mut is_client = false;
    if !keyless || request.headers.contains_key("authorization") {
        is_client = credentials::check(request, matched.is_some_and(|m| m.route.publishable))?;
    }
    call.account = credentials::account(request)?;
    if matched.is_none() {
        return Ok(());
    }
    if takes_key(&request.method, call.v2)
        && let Some(key) = &call.key
    {
        check_key(key)?;
    }
    call.fields = if call.v2 { v2::fields(request) } else { fields(request) }?;
    if !request.headers.contains_key("authorization") {
        call.fields.remove(credentials::FORM_KEY);
    }
    // A publishable key is public, so the object's client secret has to grant access.
    if is_client && matched.is_some_and(|m| m.takes(SECRET)) && call.fields.get(SECRET).is_none() {
        return Err(StripeError::missing(SECRET));
    }
    if let Some(FormValue::Text(account)) = call
        .fields
        .get("account")
        .filter(|_| keyless && call.account.is_empty())
    {
        call.account = credentials::named_account(account, request)?;
    }
    Ok(())
}

/// Returns whether an idempotency key has an effect with this method: POST, in API v2 also DELETE.
fn takes_key(method: &http::Method, v2: bool) -> bool {
    *method == http::Method::POST || (v2 && *method == http::Method::DELETE)
}

fn fields(request: &HttpRequest) -> StripeResult<FormFields> {
    let kind = request.header_str("content-type").unwrap_or(FORM);
    let is_form = kind.trim_start().to_ascii_lowercase().starts_with(FORM);
    if !request.body.is_empty() && !is_form {
        return Err(StripeError::invalid(
            "Invalid request (check that your POST content type is application/x-www-form-urlencoded). If you have any \
             questions, we can help at https://support.stripe.com/.",
        ));
    }
    let forms = [request.query.as_bytes(), &request.body];
    form::decode(forms).map_err(|malformed| StripeError::invalid(malformed.to_string()))
}

const FORM: &str = "application/x-www-form-urlencoded";

/// Returns the idempotency key; different header values never give the same key.
fn key_of(request: &HttpRequest) -> Option<Arc<str>> {
    let bytes = request.headers.get("idempotency-key")?.as_bytes();
    Some(escape_non_utf8(bytes).into())
}

fn check_key(key: &str) -> StripeResult<()> {
    let length = key.chars().count();
    if (1..=MAX_KEY).contains(&length) {
        return Ok(());
    }
    let message = format!(
        "Idempotent key length is {length} characters long, which is outside accepted lengths. Idempotent Keys must be \
         1-{MAX_KEY} characters long. If you're looking for a decent generator, try using a UUID defined by IETF RFC 4122."
    );
    Err(StripeError::new(400, "idempotency_error", message))
}

fn partition(account: &str) -> Arc<str> {
    if account.is_empty() {
        "stripe".into()
    } else {
        format!("stripe/{account}").into()
    }
}

/// Hashes the parameters, independent of their order.
fn fingerprint(request: &HttpRequest, call: &StripeCall, leave_out: Option<&str>) -> Hash {
    let canonical = call.fields.canonical(leave_out);
    let head = ["stripe", request.method.as_str(), &request.path, &call.account];
    let pairs = canonical.iter().flat_map(|(name, value)| [&**name, *value]);
    hash(head.into_iter().chain(pairs).map(str::as_bytes))
}

fn refuse(failure: &StripeError, request: &HttpRequest, call: &StripeCall) -> Reply {
    response::unsaved(response::failure(failure, call), request, call)
}

#[cfg(test)]
mod tests {
    use http::Method;

    use super::takes_key;

    #[test]
    fn a_key_is_for_posts_and_in_v2_for_deletes_too() {
        assert!(takes_key(&Method::POST, false) && takes_key(&Method::POST, true));
        assert!(!takes_key(&Method::DELETE, false) && takes_key(&Method::DELETE, true));
        assert!(!takes_key(&Method::GET, true));
    }
}
