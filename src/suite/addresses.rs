//! The addresses at which a suite listens.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::server::{ListenerKind, SuiteListener};

/// The addresses at which a suite listens. Serializes as `{"http": "127.0.0.1:8080", …}`; several addresses of one kind become a list.
#[derive(Clone, Debug, Default, Serialize)]
#[serde(transparent)]
pub struct Addresses(BTreeMap<&'static str, OneOrMoreAddresses>);

#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
enum OneOrMoreAddresses {
    One(std::net::SocketAddr),
    More(Vec<std::net::SocketAddr>),
}

impl Addresses {
    pub(super) fn of(listeners: &[SuiteListener]) -> Self {
        let mut addresses: BTreeMap<&'static str, OneOrMoreAddresses> = BTreeMap::new();
        for listener in listeners {
            let (name, addr) = (listener.kind.as_str(), listener.addr);
            let more = match addresses.remove(name) {
                None => OneOrMoreAddresses::One(addr),
                Some(OneOrMoreAddresses::One(first)) => OneOrMoreAddresses::More(vec![first, addr]),
                Some(OneOrMoreAddresses::More(mut all)) => {
                    all.push(addr);
                    OneOrMoreAddresses::More(all)
                }
            };
            addresses.insert(name, more);
        }
        Self(addresses)
    }

    fn first(&self, kind: ListenerKind) -> Option<std::net::SocketAddr> {
        match self.0.get(kind.as_str())? {
            OneOrMoreAddresses::One(addr) => Some(*addr),
            OneOrMoreAddresses::More(all) => all.first().copied(),
        }
    }

    /// Returns the scheme and address of the listener that suits a browser best. Over HTTP it need not trust the CA.
    pub(super) fn for_browsers(&self) -> Option<(&'static str, std::net::SocketAddr)> {
        let http = self.http().map(|address| ("http", address));
        http.or_else(|| self.https().map(|address| ("https", address)))
    }

    /// Returns the first HTTP address.
    #[must_use]
    pub fn http(&self) -> Option<std::net::SocketAddr> {
        self.first(ListenerKind::Http)
    }

    /// Returns the first HTTPS address.
    #[must_use]
    pub fn https(&self) -> Option<std::net::SocketAddr> {
        self.first(ListenerKind::Https)
    }

    /// Returns the first SMTP address.
    #[must_use]
    pub fn smtp(&self) -> Option<std::net::SocketAddr> {
        self.first(ListenerKind::Smtp)
    }

    /// Returns the first SMTPS address.
    #[must_use]
    pub fn smtps(&self) -> Option<std::net::SocketAddr> {
        self.first(ListenerKind::Smtps)
    }
}
