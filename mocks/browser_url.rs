//! The address at which a person's browser reaches ackdrop. A browser has no proxy, so a link must never name a mocked host.

use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};

use crate::store::Scope;

/// The beginning of the links that are meant for a browser. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct BrowserUrl {
    /// The setting `browser_url`.
    configured: Option<Arc<str>>,
    /// The origin of ackdrop's own listener, which is known once it listens.
    listener: Arc<OnceLock<String>>,
}

impl BrowserUrl {
    /// Parses the setting `browser_url`.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let is_valid = text.parse::<http::Uri>().is_ok_and(|url| {
            let has_login = url.authority().is_some_and(|host| host.as_str().contains('@'));
            matches!(url.scheme_str(), Some("http" | "https")) && !has_login && !text.contains(['?', '#'])
        });
        if !is_valid {
            return Err(
                "must be an http or https URL without a login or a query, such as http://localhost:8080".into(),
            );
        }
        Ok(Self {
            configured: Some(text.trim_end_matches('/').into()),
            listener: Arc::default(),
        })
    }

    /// Returns the same setting for a new server, whose listener is not known yet.
    pub(crate) fn for_new_server(&self) -> Self {
        Self {
            configured: self.configured.clone(),
            listener: Arc::default(),
        }
    }

    /// Sets the listener to which links lead if nothing better is known.
    pub(crate) fn set_listener(&self, scheme: &str, address: SocketAddr) {
        self.listener.get_or_init(|| match address.ip().is_unspecified() {
            true => format!("{scheme}://localhost:{}", address.port()),
            false => format!("{scheme}://{address}"),
        });
    }

    /// Returns the beginning of links into a scope. `own_origin` is where the client called ackdrop, unless it called a mocked host.
    pub(crate) fn base(&self, own_origin: Option<&str>, scope: &Scope) -> String {
        let origin = self.configured.as_deref().or(own_origin);
        let origin = origin.or_else(|| self.listener.get().map(String::as_str));
        let origin = origin.unwrap_or("http://localhost");
        match *scope == Scope::default() {
            true => origin.to_owned(),
            false => format!("{origin}/~{scope}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_setting_comes_before_the_clients_own_address_and_that_before_the_listener() {
        let alice = Scope::parse("alice").unwrap();
        let usual = BrowserUrl::default();
        usual.set_listener("http", "0.0.0.0:8080".parse().unwrap());
        assert_eq!(usual.base(None, &alice), "http://localhost:8080/~alice");
        assert_eq!(usual.base(Some("http://mock:1"), &Scope::default()), "http://mock:1");
        let configured = BrowserUrl::parse("https://dev.test/mock/").unwrap();
        assert_eq!(
            configured.base(Some("http://mock:1"), &alice),
            "https://dev.test/mock/~alice"
        );
    }

    #[test]
    fn the_setting_is_a_plain_web_address() {
        for wrong in [
            "",
            "localhost:8080",
            "ftp://a",
            "http://a?b=1",
            "http://a#b",
            "http://u:p@a",
            "/path",
        ] {
            assert!(BrowserUrl::parse(wrong).is_err(), "{wrong}");
        }
    }
}
