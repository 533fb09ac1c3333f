//! Parses the requests of the orders API. Pure functions; an invalid request becomes a problem document.

use std::sync::Arc;

use http::Method;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::{Map, Value};

use super::order::inside;
use super::problem::OrderProblem;
use crate::attempt::HttpRequest;
use crate::fingerprint::hash;
use crate::fingerprint::json::{self, Numbers};
use crate::ledger::Hash;

/// All characters but the unreserved ones (RFC 3986, section 2.3).
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const LONGEST_REFERENCE: usize = 255;
const LARGEST_PAGE: usize = 100;
const USUAL_PAGE: usize = 10;
/// Members that the provider sets and no client may send.
pub(super) const OWN_MEMBERS: [&str; 2] = ["id", "created"];

/// The order that a request asks to create.
#[derive(Debug)]
pub struct NewOrder {
    pub(super) reference: Arc<str>,
    pub(super) members: Arc<str>,
    /// The hash of method, path and canonical body.
    pub(super) fingerprint: Hash,
}

/// The page that a request asks for.
#[derive(Debug)]
pub struct PageRequest {
    pub(super) limit: usize,
    pub(super) starting_after: Option<String>,
}

/// The resource that a path names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OrderPath<'p> {
    All,
    /// One order, by its reference as sent (percent-encoded).
    One(&'p str),
    Nothing,
}

pub(super) fn parse_path(path: &str) -> OrderPath<'_> {
    match path.strip_prefix("/orders") {
        Some("") => OrderPath::All,
        Some(rest) => match rest.strip_prefix('/') {
            Some(reference) if !reference.is_empty() && !reference.contains('/') => OrderPath::One(reference),
            _ => OrderPath::Nothing,
        },
        None => OrderPath::Nothing,
    }
}

/// Returns the path of an order.
pub(super) fn location(reference: &str) -> String {
    format!("/orders/{}", utf8_percent_encode(reference, ENCODED))
}

pub(super) fn draft(request: &HttpRequest) -> Result<NewOrder, OrderProblem> {
    let body: Value = serde_json::from_slice(&request.body).map_err(|e| {
        let kind = request.header_str("content-type").unwrap_or("none");
        let detail = format!(
            "The body is no JSON (content type: {kind}): {e}. Send an object like {{\"reference\": \"order-17\"}}."
        );
        OrderProblem::new(400, "body-malformed", "The body is malformed", detail)
    })?;
    let Value::Object(mut members) = body else {
        let detail = "The body is JSON, but no object. Send an object like {\"reference\": \"order-17\"}.";
        return Err(OrderProblem::new(
            400,
            "body-malformed",
            "The body is malformed",
            detail,
        ));
    };
    let reference = reference(&mut members)?;
    if let Some(own) = OWN_MEMBERS.iter().find(|own| members.contains_key(**own)) {
        let detail =
            format!("`{own}` is given by the provider and cannot be sent; every other member is kept as it is.");
        return Err(OrderProblem::new(
            400,
            "member-not-allowed",
            "A member is not allowed",
            detail,
        ));
    }
    let body = json::hash(&request.body, Numbers::ByValueAndType, &[]).unwrap_or_else(|| hash([&request.body[..]]));
    let parts = [request.method.as_str().as_bytes(), request.path.as_bytes(), &body];
    Ok(NewOrder {
        reference: reference.into(),
        members: inside(&members),
        fingerprint: hash(std::iter::once(b"orders parameters".as_slice()).chain(parts)),
    })
}

fn reference(members: &mut Map<String, Value>) -> Result<String, OrderProblem> {
    let problem = match members.remove("reference") {
        Some(Value::String(text)) => {
            if is_reference(&text) {
                return Ok(text);
            }
            format!("is a text of {} characters", text.chars().count())
        }
        None => "is missing".to_owned(),
        Some(Value::Null) => "is null".to_owned(),
        Some(Value::Bool(_)) => "is a boolean".to_owned(),
        Some(Value::Number(number)) => format!("is the number {number}"),
        Some(Value::Array(_)) => "is an array".to_owned(),
        Some(Value::Object(_)) => "is an object".to_owned(),
    };
    let detail = format!("`reference` {problem}. Send a text of 1 to 255 characters, other than `.` and `..`.");
    Err(OrderProblem::new(
        400,
        "reference-invalid",
        "The reference is invalid",
        detail,
    ))
}

/// Returns whether a text can be a reference. URL parsers remove dot segments, even encoded ones, so an order named `.` or `..` could
/// never be retrieved.
pub(super) fn is_reference(text: &str) -> bool {
    (1..=LONGEST_REFERENCE).contains(&text.chars().count()) && text != "." && text != ".."
}

pub(super) fn decoded(reference: &str) -> Result<Arc<str>, OrderProblem> {
    let text = percent_decode_str(reference).decode_utf8();
    text.map(|t| t.as_ref().into()).map_err(|_| {
        let detail = format!("The reference `{reference}` in the path is no UTF-8 once its percent signs are decoded.");
        OrderProblem::new(400, "reference-invalid", "The reference is invalid", detail)
    })
}

pub(super) fn page_request(request: &HttpRequest) -> Result<PageRequest, OrderProblem> {
    let mut page_request = PageRequest {
        limit: USUAL_PAGE,
        starting_after: None,
    };
    for (name, value) in form_urlencoded::parse(request.query.as_bytes()) {
        match &*name {
            "limit" => match value.parse() {
                Ok(limit @ 1..=LARGEST_PAGE) => page_request.limit = limit,
                _ => return Err(query("limit", &value, "a number from 1 to 100")),
            },
            "starting_after" => page_request.starting_after = Some(value.into_owned()),
            _ => {}
        }
    }
    Ok(page_request)
}

pub(super) fn query(name: &str, value: &str, allowed: &str) -> OrderProblem {
    let detail = format!("`{name}` is `{value}`. Send {allowed}.");
    OrderProblem::new(400, "query-invalid", "The query is invalid", detail)
}

pub(super) fn unrecognized(request: &HttpRequest) -> (OrderProblem, Option<&'static str>) {
    let allow = match parse_path(&request.path) {
        OrderPath::All => "GET, HEAD, POST",
        OrderPath::One(_) => "GET, HEAD",
        OrderPath::Nothing => {
            let detail = format!(
                "There is nothing at {}. There are POST /orders, GET /orders and GET /orders/{{reference}}, a slash in a reference sent as %2F.",
                request.path
            );
            return (OrderProblem::new(404, "unrecognized", "Not found", detail), None);
        }
    };
    let detail = format!(
        "{} cannot be done at {}; allowed are {allow}.",
        request.method, request.path
    );
    (
        OrderProblem::new(405, "unrecognized", "Method not allowed", detail),
        Some(allow),
    )
}

pub(super) fn is_read_method(method: &Method) -> bool {
    matches!(*method, Method::GET | Method::HEAD)
}
