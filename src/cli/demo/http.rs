//! An HTTP client that opens a connection for each request.

use std::net::SocketAddr;

use bytes::Bytes;
use http::{Request, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;

use super::job::AttemptResult;
use crate::client::root_cause;

const LARGEST_ANSWER: usize = 1 << 20;

/// An HTTP request of a worker.
#[derive(Debug)]
pub(in crate::cli) struct DemoRequest {
    pub(in crate::cli) path: String,
    pub(in crate::cli) headers: Vec<(&'static str, String)>,
    pub(in crate::cli) body: String,
}

impl DemoRequest {
    /// Sends the request once.
    pub(in crate::cli) async fn send(self, addr: SocketAddr) -> AttemptResult {
        // Only the worker decides about a retry, never the HTTP client.
        let client = Client::builder(TokioExecutor::new())
            .retry_canceled_requests(false)
            .pool_max_idle_per_host(0)
            .build::<_, Full<Bytes>>(HttpConnector::new());
        let mut request = Request::post(format!("http://{addr}{}", self.path)).header(header::CONNECTION, "close");
        for (name, value) in self.headers {
            request = request.header(name, value);
        }
        let request = request
            .body(Full::from(self.body))
            .expect("the demo's own requests are well-formed");
        let answer = match client.request(request).await {
            Ok(answer) => answer,
            Err(error) => return AttemptResult::NoAnswer(root_cause(&error)),
        };
        let (head, body) = answer.into_parts();
        match Limited::new(body, LARGEST_ANSWER).collect().await {
            Err(error) => AttemptResult::NoAnswer(format!("the response was cut off ({error})")),
            Ok(_) if head.status.is_success() => AttemptResult::Accepted,
            Ok(body) => {
                let body = String::from_utf8_lossy(&body.to_bytes()).into_owned();
                AttemptResult::Refused(format!("{} {}", head.status, body.escape_debug()))
            }
        }
    }
}
