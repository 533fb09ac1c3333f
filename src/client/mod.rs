//! A client for the admin API of a running suite, as any script could be one.

mod model_session;
mod sse;

use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, StatusCode, header};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use serde::Deserialize;
use serde_json::Value;

pub(crate) use self::model_session::{ModelSession, ModelSettings, ToolArguments};
pub use self::sse::{Decoder, LineTooLong};

/// Why a call to the suite failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// An address that cannot be called.
    #[error("{0}")]
    Address(String),
    /// No answer from the suite's address.
    #[error("cannot reach {url}: {reason}; start a server with `ackdrop`, or name another with --url or ACKDROP_URL")]
    Unreachable {
        /// The address that was called.
        url: String,
        /// The error.
        reason: String,
    },
    /// An answer that does not come from an ackdrop suite.
    #[error("{url} responded, but is not an ackdrop server: {reason}")]
    NotASuite {
        /// The address that was called.
        url: String,
        /// What is wrong with the answer.
        reason: String,
    },
    /// A call that the suite refused.
    #[error("{0}")]
    Refused(String),
}

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The time limit of a call.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(60);
const LARGEST_ANSWER: usize = 1 << 30;

/// The suite's address, and what every call to it carries.
#[derive(Clone, Debug)]
pub struct SuiteClient {
    /// The URL of the suite's HTTP listener, without a final slash.
    pub url: String,
    /// Whether the user wants JSON.
    pub json: bool,
    /// The scope that all calls are about.
    pub scope: Option<String>,
    /// The suite's admin token.
    pub token: Option<String>,
}

/// A complete answer of the suite.
#[derive(Debug)]
pub struct SuiteReply {
    /// The status.
    pub status: StatusCode,
    /// The body.
    pub body: Bytes,
}

impl SuiteClient {
    /// Calls the suite and returns the answer's body; any status but 2xx is an error.
    ///
    /// # Errors
    ///
    /// Fails if the suite cannot be reached, or its answer is none that a suite gives.
    pub async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Bytes, ClientError> {
        let reply = self.ask(method, path, body).await?;
        if reply.status.is_success() {
            return Ok(reply.body);
        }
        Err(self.refusal(&reply))
    }

    /// Calls the suite and returns the answer's body, raw and read as JSON.
    ///
    /// # Errors
    ///
    /// Fails if the suite cannot be reached, or its answer is none that a suite gives.
    pub async fn json(&self, method: Method, path: &str, body: Option<&Value>) -> Result<(Bytes, Value), ClientError> {
        let body = self.call(method, path, body).await?;
        let value = serde_json::from_slice(&body).map_err(|error| self.not_a_suite(format!("no JSON ({error})")))?;
        Ok((body, value))
    }

    /// Calls the suite and returns the answer with any status.
    ///
    /// # Errors
    ///
    /// Fails if the suite cannot be reached, or its answer is none that a suite gives.
    pub async fn ask(&self, method: Method, path: &str, body: Option<&Value>) -> Result<SuiteReply, ClientError> {
        self.ask_within(CALL_TIMEOUT, method, path, body).await
    }

    /// Calls the suite and returns the answer with any status, if it comes within `longest`.
    ///
    /// # Errors
    ///
    /// Fails if the suite cannot be reached, or its answer is none that a suite gives.
    pub async fn ask_within(
        &self,
        longest: Duration,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<SuiteReply, ClientError> {
        let call = async {
            let (status, incoming) = self.send(method, path, body).await?;
            let whole = Limited::new(incoming, LARGEST_ANSWER).collect().await;
            let body = whole.map_err(|error| self.not_a_suite(format!("the response was cut off ({error})")))?;
            Ok(SuiteReply {
                status,
                body: body.to_bytes(),
            })
        };
        tokio::time::timeout(longest, call)
            .await
            .unwrap_or_else(|_| Err(self.unreachable(format!("no response within {} s", longest.as_secs()))))
    }

    /// Calls the suite and returns the answer's body as a stream; any status but 2xx is an error.
    ///
    /// # Errors
    ///
    /// Fails if the suite cannot be reached, or its answer is none that a suite gives.
    pub async fn stream(&self, path: &str) -> Result<Incoming, ClientError> {
        self.stream_with(Method::GET, path, None).await
    }

    async fn stream_with(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Incoming, ClientError> {
        let (status, incoming) = self.send(method, path, body).await?;
        if status.is_success() {
            return Ok(incoming);
        }
        let whole = Limited::new(incoming, LARGEST_ANSWER).collect().await;
        let body = whole.map(http_body_util::Collected::to_bytes).unwrap_or_default();
        Err(self.refusal(&SuiteReply { status, body }))
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(StatusCode, Incoming), ClientError> {
        let mut connector = HttpConnector::new();
        connector.set_connect_timeout(Some(CONNECT_TIMEOUT));
        // A call that changes something must never be sent twice.
        let client = Client::builder(TokioExecutor::new())
            .retry_canceled_requests(false)
            .build(connector);
        let mut request = Request::builder().method(method).uri(self.uri(path));
        if let Some(token) = &self.token {
            request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
        }
        let body: Full<Bytes> = match body {
            Some(value) => {
                request = request.header(header::CONTENT_TYPE, "application/json");
                Full::from(value.to_string())
            }
            None => Full::default(),
        };
        let request = request
            .body(body)
            .map_err(|error| ClientError::Address(format!("cannot ask {}: {error}", self.url)))?;
        let answer = client
            .request(request)
            .await
            .map_err(|error| self.unreachable(root_cause(&error)))?;
        let (head, body) = answer.into_parts();
        Ok((head.status, body))
    }

    /// Returns the URI of a path, with the scope.
    #[must_use]
    pub fn uri(&self, path: &str) -> String {
        let scope = self.scope.as_ref().map(|scope| {
            let query = form_urlencoded::Serializer::new(String::new())
                .append_pair("scope", scope)
                .finish();
            let separator = if path.contains('?') { '&' } else { '?' };
            format!("{separator}{query}")
        });
        format!("{}{path}{}", self.url, scope.unwrap_or_default())
    }

    /// Returns the error message of a refused call, or its status if there is no message.
    #[must_use]
    pub fn refusal(&self, reply: &SuiteReply) -> ClientError {
        #[derive(Deserialize)]
        struct ErrorReply {
            error: ErrorMessage,
        }
        // The list of problems beside the message is for machines: the message names each of them.
        #[derive(Deserialize)]
        struct ErrorMessage {
            message: String,
        }
        ClientError::Refused(match serde_json::from_slice::<ErrorReply>(&reply.body) {
            Ok(ErrorReply { error }) => error.message,
            Err(_) => format!("{} responded with {}", self.url, reply.status),
        })
    }

    /// Makes the error for an answer that no suite gives.
    #[must_use]
    pub fn not_a_suite(&self, reason: String) -> ClientError {
        ClientError::NotASuite {
            url: self.url.clone(),
            reason,
        }
    }

    fn unreachable(&self, reason: String) -> ClientError {
        ClientError::Unreachable {
            url: self.url.clone(),
            reason,
        }
    }
}

/// Returns the text of the innermost error, because the outer ones only say "client error (Connect)".
#[must_use]
pub fn root_cause(error: &dyn std::error::Error) -> String {
    let mut cause = error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    cause.to_string()
}
