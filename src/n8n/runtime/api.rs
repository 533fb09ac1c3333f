//! The calls of n8n's own editor to its server.

use std::time::Duration;

use bytes::Bytes;
use http::{Method, Request, header};
use http_body_util::{BodyExt as _, Full};
use hyper_util::client::legacy::{Client, connect::HttpConnector};
use hyper_util::rt::TokioExecutor;
use serde_json::{Value, json};

use crate::n8n::N8nError;
use crate::n8n::model::Catalog;

/// n8n binds a login to this header.
const BROWSER: &str = "ackdrop";
/// How long n8n may take for a call of its API.
const LIMIT: Duration = Duration::from_secs(120);
/// The most characters of n8n's reason that an error repeats.
const MAX_REASON: usize = 2_000;

/// A logged-in client of one n8n.
#[derive(Clone, Debug)]
pub(crate) struct Api {
    client: Client<HttpConnector, Full<Bytes>>,
    url: String,
    cookie: String,
}

impl Api {
    pub(crate) fn new(url: String) -> Self {
        Self {
            // n8n closes an idle connection after six seconds, and a request sent at that moment would fail.
            client: Client::builder(TokioExecutor::new())
                .pool_max_idle_per_host(0)
                .build_http(),
            url,
            cookie: String::new(),
        }
    }

    /// Returns whether the server takes calls. It listens before it knows them.
    pub(crate) async fn is_ready(&self) -> bool {
        let ready = self.send(Method::GET, "/healthz/readiness", None).await;
        let page = self.send(Method::GET, "/rest/settings", None).await;
        ready.is_ok_and(|(status, ..)| status == 200) && page.is_ok_and(|(status, ..)| status == 200)
    }

    /// Makes the owner of a new n8n, and logs in as that.
    pub(crate) async fn log_in(&mut self) -> Result<(), N8nError> {
        let password = format!("A1-{:016x}", fastrand::u64(..));
        let owner = json!({"email": "owner@n8n.test", "firstName": "Test", "lastName": "Owner", "password": password});
        let (status, body, cookie) = self.send(Method::POST, "/rest/owner/setup", Some(&owner)).await?;
        self.cookie = cookie.ok_or_else(|| refused("/rest/owner/setup", status, &body))?;
        Ok(())
    }

    /// Calls n8n and returns the field `data` of its response, or all of it if there is none.
    pub(crate) async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Value, N8nError> {
        Ok(data_of(&self.bytes(method, path, body).await?))
    }

    /// Calls n8n and returns the body of a successful response.
    pub(crate) async fn bytes(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Bytes, N8nError> {
        match self.send_in_time(method, path, body).await? {
            (200 | 201, response) => Ok(response),
            (status, response) => Err(refused(path, status, &response)),
        }
    }

    /// Returns the object at a path, if there is one.
    pub(crate) async fn find(&self, path: &str) -> Result<Option<Value>, N8nError> {
        match self.send_in_time(Method::GET, path, None).await? {
            (200 | 201, response) => Ok(Some(data_of(&response)).filter(|found| !found["id"].is_null())),
            (404, _) => Ok(None),
            (status, response) => Err(refused(path, status, &response)),
        }
    }

    pub(crate) async fn catalog(&self) -> Result<Catalog, N8nError> {
        let nodes = self.bytes(Method::GET, "/types/nodes.json", None).await?;
        let credentials = self.bytes(Method::GET, "/types/credentials.json", None).await?;
        Catalog::parse(&nodes, &credentials)
            .map_err(|error| N8nError::N8n(format!("n8n's list of types is unreadable: {error}")))
    }

    async fn send_in_time(&self, method: Method, path: &str, body: Option<&Value>) -> Result<(u16, Bytes), N8nError> {
        let late = |_| N8nError::N8n(format!("n8n did not respond to {path} within {} s", LIMIT.as_secs()));
        let sent = tokio::time::timeout(LIMIT, self.send(method, path, body)).await;
        let (status, response, _) = sent.map_err(late)??;
        Ok((status, response))
    }

    /// Calls a path and returns its status, whatever that is and however long it takes.
    pub(crate) async fn status(&self, method: Method, path: &str, body: Option<&Value>) -> Result<u16, N8nError> {
        Ok(self.send(method, path, body).await?.0)
    }

    /// Does the same for a POST, and also returns the body.
    pub(crate) async fn post(&self, path: &str, body: &Value) -> Result<(u16, String), N8nError> {
        let (status, body, _) = self.send(Method::POST, path, Some(body)).await?;
        Ok((status, String::from_utf8_lossy(&body).into_owned()))
    }

    /// Opens a link that resumes an execution, and submits its form if it shows one. Returns whether n8n accepted that.
    pub(crate) async fn follow(&self, link: &str) -> Result<bool, N8nError> {
        let (status, page, _) = self.send(Method::GET, link, None).await?;
        if status != 200 || !String::from_utf8_lossy(&page).contains("<form") {
            return Ok(status == 200);
        }
        let form = "--x\r\nContent-Disposition: form-data; name=\"field-0\"\r\n\r\nYes\r\n--x--\r\n";
        Ok(self
            .request(Method::POST, link, "multipart/form-data; boundary=x", form.to_owned())
            .await?
            .0
            == 200)
    }

    /// Returns whether a production webhook takes POST requests at a path.
    pub(crate) async fn listens(&self, path: &str) -> bool {
        let response = self.send(Method::GET, &format!("/webhook/{path}"), None).await;
        response.is_ok_and(|(_, body, _)| String::from_utf8_lossy(&body).contains("for GET"))
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        body: Option<&Value>,
    ) -> Result<(u16, Bytes, Option<String>), N8nError> {
        self.request(
            method,
            path,
            "application/json",
            body.map(Value::to_string).unwrap_or_default(),
        )
        .await
    }

    async fn request(
        &self,
        method: Method,
        path: &str,
        kind: &str,
        body: String,
    ) -> Result<(u16, Bytes, Option<String>), N8nError> {
        let failed = |error: &dyn std::error::Error| {
            N8nError::N8n(format!("n8n does not respond: {}", crate::client::root_cause(error)))
        };
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header(header::CONTENT_TYPE, kind)
            // n8n ignores an approval from what looks like a link preview.
            .header(
                header::USER_AGENT,
                "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0",
            )
            .header(header::COOKIE, &self.cookie)
            .header("browser-id", BROWSER)
            .body(Full::from(body))
            .map_err(|error| failed(&error))?;
        let response = self.client.request(request).await.map_err(|error| failed(&error))?;
        let cookie = response
            .headers()
            .get(header::SET_COOKIE)
            .and_then(|cookie| cookie.to_str().ok());
        let cookie = cookie.and_then(|cookie| cookie.split(';').next()).map(str::to_owned);
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.map_err(|error| failed(&error))?;
        Ok((status, body.to_bytes(), cookie))
    }
}

fn data_of(response: &[u8]) -> Value {
    let mut value: Value = serde_json::from_slice(response).unwrap_or_default();
    value.get_mut("data").map(Value::take).unwrap_or(value)
}

fn refused(path: &str, status: u16, body: &[u8]) -> N8nError {
    let value: Value = serde_json::from_slice(body).unwrap_or_default();
    let why = value["message"]
        .as_str()
        .map_or_else(|| String::from_utf8_lossy(body).into_owned(), str::to_owned);
    N8nError::N8n(format!(
        "n8n refused {path} with {status}: {}",
        why.chars().take(MAX_REASON).collect::<String>()
    ))
}

#[cfg(test)]
mod tests {
    use http::Method;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::Api;

    #[tokio::test]
    async fn no_call_meets_a_connection_that_n8n_is_just_closing() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let api = Api::new(format!("http://{}", listener.local_addr().unwrap()));
        // It promises to keep each connection, and closes it when a second request comes.
        let server = async {
            loop {
                let (mut stream, mut request) = (listener.accept().await.unwrap().0, [0; 4096]);
                assert!(stream.read(&mut request).await.unwrap() > 0);
                stream
                    .write_all(b"HTTP/1.1 200 OK\r\nkeep-alive: timeout=5\r\ncontent-length: 0\r\n\r\n")
                    .await
                    .unwrap();
                drop(stream.read(&mut request).await);
            }
        };
        let calls = async {
            for _ in 0..3 {
                assert_eq!(api.status(Method::POST, "/webhook/a", None).await.unwrap(), 200);
                tokio::task::yield_now().await;
            }
        };
        tokio::select! { () = server => {}, () = calls => {} }
    }
}
