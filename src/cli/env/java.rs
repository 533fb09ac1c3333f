//! The proxy for Java. The JVM's options cannot carry a login, which names the scope for other clients, so a scope gets a port of its own.

use std::net::SocketAddr;
use std::time::Duration;

use http::{Method, Uri};

use crate::client::SuiteClient;

/// How long the new port may take to answer. A firewall may drop all that is sent to it.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the address of a proxy whose requests are in the client's scope. `ca` is the suite's certificate.
///
/// Returns `None` if the suite's usual port has to do: without a scope, with an older suite, or if the new port cannot be reached.
pub(super) async fn scope_proxy(client: &SuiteClient, ca: &[u8]) -> Option<SocketAddr> {
    client.scope.as_ref().filter(|scope| *scope != "default")?;
    let (_, port) = client.json(Method::POST, "/_proxy_ports", None).await.ok()?;
    let address: SocketAddr = port["address"].as_str()?.parse().ok()?;
    (is_on_host(&client.url, address).await && serves(address, ca).await).then_some(address)
}

/// Returns whether an address belongs to the host of a URL. Behind Docker's port mapping it does not, and is not even tried.
async fn is_on_host(url: &str, address: SocketAddr) -> bool {
    let Some(host) = url.parse::<Uri>().ok().and_then(|uri| uri.host().map(str::to_owned)) else {
        return false;
    };
    let found = tokio::net::lookup_host((host.trim_matches(['[', ']']), 0)).await;
    found.is_ok_and(|mut found| found.any(|one| one.ip().to_canonical() == address.ip()))
}

/// Returns whether the suite with this certificate answers at an address. Behind an SSH tunnel another program may, so it gets no token.
async fn serves(address: SocketAddr, ca: &[u8]) -> bool {
    let probe = SuiteClient {
        url: format!("http://{address}"),
        json: false,
        scope: None,
        token: None,
    };
    let reply = probe.ask_within(PROBE_TIMEOUT, Method::GET, "/_ca.pem", None).await;
    reply.is_ok_and(|reply| reply.body == ca)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wiremock::matchers::path;
    use wiremock::{Mock, MockServer, ResponseTemplate};

    use super::*;

    #[tokio::test]
    #[expect(clippy::disallowed_methods, reason = "too few awaits to use up the task's budget")]
    async fn a_port_is_used_only_if_the_same_suite_answers_there() {
        let (suite, port) = (MockServer::start().await, MockServer::start().await);
        let client = SuiteClient {
            url: suite.uri(),
            json: false,
            scope: Some("alice".to_owned()),
            token: Some("secret".to_owned()),
        };
        assert_eq!(scope_proxy(&client, b"ca").await, None, "an older suite");
        let offer = async |address: String| {
            suite.reset().await;
            let response = ResponseTemplate::new(200).set_body_json(json!({"address": address}));
            Mock::given(path("/_proxy_ports"))
                .respond_with(response)
                .mount(&suite)
                .await;
        };
        let ca = ResponseTemplate::new(200).set_body_string("ca");
        Mock::given(path("/_ca.pem")).respond_with(ca).mount(&port).await;
        offer(port.address().to_string()).await;
        assert_eq!(scope_proxy(&client, b"ca").await, Some(*port.address()));
        assert_eq!(scope_proxy(&client, b"other").await, None, "another program");
        let probes = port.received_requests().await.unwrap();
        assert!(probes.iter().all(|probe| !probe.headers.contains_key("authorization")));
        let mapped = SocketAddr::from(([127, 0, 0, 2], port.address().port()));
        assert!(!is_on_host(&client.url, mapped).await, "a port mapping");
    }
}
