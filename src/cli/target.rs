//! Which suite a command calls: a flag wins over a variable, a variable over the default.

use std::collections::BTreeMap;

use http::Uri;

use super::CommandError;
use crate::client::SuiteClient;

const DEFAULT_URL: &str = "http://127.0.0.1:8080";

/// The flags that choose the suite, its scope and the form of the output.
#[derive(Clone, Debug, Default, clap::Args)]
pub(super) struct SuiteTarget {
    /// The URL of the server's HTTP listener [env: `ACKDROP_URL`] [default: <http://127.0.0.1:8080>]
    #[arg(
        long,
        global = true,
        value_name = "URL",
        help = "The URL of the server's HTTP listener [env: ACKDROP_URL] [default: http://127.0.0.1:8080]"
    )]
    pub(super) url: Option<String>,
    /// Only this scope [env: `ACKDROP_SCOPE`] [default: all of them]
    #[arg(
        long,
        global = true,
        value_name = "NAME",
        help = "Only this scope [env: ACKDROP_SCOPE] [default: all of them]"
    )]
    pub(super) scope: Option<String>,
    /// The server's --admin-token [env: `ACKDROP_ADMIN_TOKEN`]
    #[arg(
        long,
        global = true,
        value_name = "TOKEN",
        help = "The server's --admin-token [env: ACKDROP_ADMIN_TOKEN]"
    )]
    pub(super) token: Option<String>,
    /// Print JSON for machines
    #[arg(long, global = true)]
    pub(super) json: bool,
}

impl SuiteTarget {
    /// Returns a client for the chosen suite. What no flag gives comes from the environment, then from the defaults.
    pub(super) fn client(&self, env: &BTreeMap<String, String>) -> Result<SuiteClient, CommandError> {
        let variable = |name: &str| env.get(name).filter(|value| !value.trim().is_empty()).cloned();
        let url = self.url.clone().or_else(|| variable("ACKDROP_URL"));
        let url = url.unwrap_or_else(|| DEFAULT_URL.to_owned());
        let client = SuiteClient {
            url: url.trim().trim_end_matches('/').to_owned(),
            json: self.json,
            scope: self.scope.clone().or_else(|| variable("ACKDROP_SCOPE")),
            token: self.token.clone().or_else(|| variable("ACKDROP_ADMIN_TOKEN")),
        };
        check_url(&client.url).map(|()| client)
    }
}

fn check_url(url: &str) -> Result<(), CommandError> {
    let wrong = |why: &str| {
        Err(CommandError::Usage(format!(
            "`{url}` {why}; write http://HOST:PORT, the server's HTTP listener"
        )))
    };
    match url.parse::<Uri>() {
        Ok(uri) if uri.query().is_some() => wrong("has a query"),
        Ok(uri) if uri.scheme_str() == Some("http") && uri.host().is_some() => Ok(()),
        Ok(uri) if uri.scheme_str() == Some("https") => wrong("asks for TLS, which these commands do not speak"),
        _ => wrong("is no URL"),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use http::Method;
    use serde_json::json;

    use super::SuiteTarget;
    use crate::cli::testing::Stub;
    use crate::client::ClientError;

    fn env(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs
            .iter()
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect()
    }

    #[test]
    fn flags_win_over_the_environment_and_that_over_the_default() {
        let none = SuiteTarget::default();
        assert_eq!(
            none.client(&env(&[])).unwrap().uri("/_stats"),
            "http://127.0.0.1:8080/_stats"
        );
        let set = env(&[("ACKDROP_URL", "http://suite:1/"), ("ACKDROP_SCOPE", "a b")]);
        assert_eq!(
            none.client(&set).unwrap().uri("/_stats"),
            "http://suite:1/_stats?scope=a+b"
        );
        let flags = SuiteTarget {
            url: Some("http://h:2/~x".to_owned()),
            scope: Some("c".to_owned()),
            ..none
        };
        assert_eq!(
            flags.client(&set).unwrap().uri("/_stats"),
            "http://h:2/~x/_stats?scope=c"
        );
    }

    #[test]
    fn a_wrong_url_says_how_to_write_one() {
        for (url, expected) in [
            ("localhost:8080", "is no URL"),
            ("https://h", "asks for TLS"),
            ("http://h/?x", "has a query"),
        ] {
            let target = SuiteTarget {
                url: Some(url.to_owned()),
                ..SuiteTarget::default()
            };
            let message = target.client(&env(&[])).unwrap_err().to_string();
            assert!(
                message.contains(expected) && message.contains("http://HOST:PORT"),
                "{message}"
            );
        }
    }

    #[tokio::test]
    async fn the_token_is_sent_and_a_refusal_is_said_once() {
        let stub = Stub::answering(400, json!({"error": {"message": "no rule was added: mode: unknown", "problems": [{"field": "mode", "why": "unknown"}]}})).await;
        let target = SuiteTarget {
            url: Some(stub.url()),
            token: Some("t0k".to_owned()),
            ..SuiteTarget::default()
        };
        let failure = target
            .client(&BTreeMap::new())
            .unwrap()
            .call(Method::GET, "/_faults", None)
            .await
            .unwrap_err();
        assert_eq!(failure.to_string(), "no rule was added: mode: unknown");
        assert!(matches!(failure, ClientError::Refused(_)));
        assert_eq!(stub.seen(), ["GET /_faults Bearer t0k "]);
    }

    #[tokio::test]
    async fn where_nobody_listens_one_line_says_which_url_and_what_to_do() {
        let free = std::net::TcpListener::bind("127.0.0.1:0")
            .unwrap()
            .local_addr()
            .unwrap();
        let target = SuiteTarget {
            url: Some(format!("http://{free}")),
            ..SuiteTarget::default()
        };
        let failure = target
            .client(&BTreeMap::new())
            .unwrap()
            .call(Method::GET, "/_stats", None)
            .await
            .unwrap_err();
        let message = failure.to_string();
        assert!(matches!(failure, ClientError::Unreachable { .. }));
        assert!(
            message.starts_with(&format!("cannot reach http://{free}: Connection refused")),
            "{message}"
        );
    }

    #[tokio::test]
    async fn an_answer_of_something_else_is_not_taken_for_a_suite() {
        let stub = Stub::answering_text(200, "<html>").await;
        let target = SuiteTarget {
            url: Some(stub.url()),
            ..SuiteTarget::default()
        };
        let client = target.client(&BTreeMap::new()).unwrap();
        assert!(matches!(
            client.json(Method::GET, "/_stats", None).await,
            Err(ClientError::NotASuite { .. })
        ));
    }
}
