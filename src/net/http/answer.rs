//! The responses that are handed to hyper.

use std::borrow::Cow;

use axum::response::IntoResponse;
use http::header::X_CONTENT_TYPE_OPTIONS;
use http::{HeaderMap, HeaderName, HeaderValue, Response, StatusCode, request};

use super::body::ResponseBody;
use super::stall::StallingBody;
use super::{AfterRequests, ConnectionEnded, HttpConnection};
use crate::attempt::{StreamedResponse, TrackedResponse};
use crate::faults::{RequestRule, parse_header};
use crate::ledger::{Ledger, Reply};

/// A response, or the end of the connection without one.
pub(crate) type ResponseResult = Result<Response<ResponseBody>, ConnectionEnded>;

/// Turns a tracked response into one for hyper, and starts to measure it.
pub(crate) fn answer(connection: &HttpConnection, outgoing: TrackedResponse) -> Response<ResponseBody> {
    let stalls_after = outgoing.stalls_after;
    whole_response(connection, outgoing).map(|body| match stalls_after {
        None => body,
        Some(bytes) => {
            let response_meter = connection.response_meter.clone();
            ResponseBody::Stalling(Box::new(StallingBody::new(body, bytes, response_meter)))
        }
    })
}

fn whole_response(connection: &HttpConnection, mut outgoing: TrackedResponse) -> Response<ResponseBody> {
    if let Some(streamed) = outgoing.streamed.take() {
        let record = outgoing.record();
        connection.response_meter.begin(outgoing);
        return stream_relayed(connection, *streamed, record);
    }
    let reply = &outgoing.reply;
    let bytes = reply.content.bytes();
    let status = StatusCode::from_u16(reply.status);
    let head = status
        .map_err(http::Error::from)
        .and_then(|status| Ok((status, headers(reply)?)));
    connection.response_meter.begin(outgoing);
    let (status, headers, bytes) = match head {
        Ok((status, headers)) => (status, headers, bytes),
        // A user has set a header that cannot be sent: report it instead of leaving it out.
        Err(_) => {
            let text = "the configured response has a header that cannot be sent";
            let text = format!("{}\n", serde_json::json!({"error": {"message": text}}));
            (StatusCode::INTERNAL_SERVER_ERROR, HeaderMap::new(), text.into())
        }
    };
    let mut response = Response::new(ResponseBody::Measured {
        bytes: (!bytes.is_empty()).then_some(bytes),
        response_meter: connection.response_meter.clone(),
    });
    *response.status_mut() = status;
    *response.headers_mut() = headers;
    response
}

fn headers(reply: &Reply) -> Result<HeaderMap, http::Error> {
    let mut headers = HeaderMap::with_capacity(reply.headers.len() + reply.extra.len());
    for (name, value) in reply.own_headers() {
        let value = match value {
            Cow::Borrowed(fixed) => HeaderValue::from_static(fixed),
            Cow::Owned(value) => HeaderValue::from_str(value)?,
        };
        headers.append(HeaderName::from_static(name), value);
    }
    for (name, value) in &reply.extra {
        headers.append(HeaderName::from_bytes(name.as_bytes())?, HeaderValue::from_str(value)?);
    }
    Ok(headers)
}

/// Streams a relayed response as it arrives. A response that switches protocols takes over the connection.
fn stream_relayed(
    connection: &HttpConnection,
    streamed: StreamedResponse,
    record: (Ledger, u64),
) -> Response<ResponseBody> {
    let mut response = Response::from_parts(streamed.head, ());
    if response.status() == StatusCode::SWITCHING_PROTOCOLS {
        *connection.next() = Some(AfterRequests::Upgrade(hyper::upgrade::on(&mut response), record));
    }
    response.map(|()| ResponseBody::Relayed {
        body: streamed.body,
        response_meter: connection.response_meter.clone(),
        delayed_error: None,
    })
}

/// Builds a response of the suite itself, which belongs to no attempt. It may contain text from clients, so browsers are told not to
/// guess its content type.
pub(crate) fn own(response: impl IntoResponse) -> Response<ResponseBody> {
    let mut response = response.into_response().map(ResponseBody::Suite);
    let nosniff = HeaderValue::from_static("nosniff");
    response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, nosniff);
    response
}

/// Parses the rules in a request's `X-Ackdrop-Fault` headers.
///
/// # Errors
///
/// Fails with a message about the first rule that cannot be parsed.
pub(crate) fn parse_fault_headers(head: &request::Parts) -> Result<Vec<RequestRule>, String> {
    static FAULT: HeaderName = HeaderName::from_static("x-ackdrop-fault");
    let values = head.headers.get_all(&FAULT).iter();
    let parsed = values.map(|value| parse_header(&String::from_utf8_lossy(value.as_bytes())));
    parsed
        .collect::<Result<_, _>>()
        .map_err(|problem| format!("X-Ackdrop-Fault: {problem}"))
}
