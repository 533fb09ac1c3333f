//! The addresses that requests may go to. A test double must not send real traffic by accident.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

/// The IPv6 address of the AWS metadata service. It is in the private range and gives out credentials.
const METADATA: Ipv6Addr = Ipv6Addr::new(0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254);

/// The last labels of names that no public host has.
pub const LOCAL_NAMES: [&str; 7] = ["localhost", "internal", "local", "test", "lan", "home", "localdomain"];

/// The hosts that requests may go to: loopback and private addresses, and hosts that the operator named.
#[derive(Clone, Debug, Default)]
pub struct AllowedHosts {
    named: Arc<[String]>,
    /// Whether other machines can call the suite without a token, and so name hosts.
    open: bool,
    /// The client that named the host, or `None` if the operator did.
    client: Option<IpAddr>,
}

/// Returns whether a name can only be that of a local machine or container: it has no dot, or ends in one of [`LOCAL_NAMES`].
#[must_use]
pub fn is_local_name(name: &str) -> bool {
    let last = name.rsplit('.').next().unwrap_or_default();
    !name.contains(['.', ':']) || LOCAL_NAMES.contains(&last)
}

impl AllowedHosts {
    /// Also allows these hosts, by name or by address, even if they are public.
    #[must_use]
    pub fn new(hosts: &[String]) -> Self {
        Self {
            named: hosts.iter().map(|host| plain(host)).collect(),
            ..Self::default()
        }
    }

    /// Sets whether other machines can call the suite without a token. Then clients may name only loopback and their own address.
    #[must_use]
    pub fn open(self, open: bool) -> Self {
        Self { open, ..self }
    }

    /// Applies the rules for hosts that this client has named.
    #[must_use]
    pub fn named_by(&self, client: Option<IpAddr>) -> Self {
        Self {
            client: client.map(|address| address.to_canonical()),
            ..self.clone()
        }
    }

    /// Returns the reason if a host is refused by its name alone, without resolving it. A name is allowed if it is local or if the operator
    /// named it. An address is checked as usual.
    #[must_use]
    pub fn refuses_name(&self, host: &str) -> Option<String> {
        let plain = plain(host);
        if let Ok(address) = plain.parse() {
            return self.refuses(host, address);
        }
        if is_local_name(&plain) || self.named.contains(&plain) {
            return None;
        }
        Some(format!(
            "{plain} is a public name: requests go to loopback and private addresses only, under a name without dots or one that ends in .{}; to allow this host, start ackdrop with --deliver-host {plain}",
            LOCAL_NAMES.join(", .")
        ))
    }

    /// Returns the reason if an address of a host is refused.
    pub(super) fn refuses(&self, host: &str, address: IpAddr) -> Option<String> {
        let address = address.to_canonical();
        let host = plain(host);
        let is_named = |name: &String| *name == host || name.parse() == Ok(address);
        if self.named.iter().any(is_named) {
            return None;
        }
        let kind = match address {
            IpAddr::V4(address) => refused_v4(address),
            IpAddr::V6(address) => refused_v6(address),
        };
        let (kind, rule) = match (kind, self.client) {
            (Some(kind), _) => (
                kind,
                "requests go to loopback (127.0.0.0/8, ::1) and private addresses (10/8, 172.16/12, 192.168/16, fc00::/7) only".to_owned(),
            ),
            (None, Some(client)) if self.open && !address.is_loopback() && address != client => (
                "a private address",
                format!(
                    "other machines can reach this server and it has no --admin-token, so requests go only to loopback and to the client's own address ({client})"
                ),
            ),
            _ => return None,
        };
        let shown = if host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical() == address) {
            format!("{host} is {kind}")
        } else {
            format!("{host} resolves to {address}, which is {kind}")
        };
        Some(format!(
            "{shown}: {rule}; to allow this host, start ackdrop with --deliver-host {host}"
        ))
    }
}

/// Returns a host in a form that can be compared: lower case, without brackets and final dot.
fn plain(host: &str) -> String {
    let host = host.trim().trim_end_matches('.').to_ascii_lowercase();
    let inner = host.strip_prefix('[').and_then(|h| h.strip_suffix(']'));
    let host = inner.unwrap_or(&host);
    match host.parse::<IpAddr>() {
        Ok(address) => address.to_canonical().to_string(),
        Err(_) => host.to_owned(),
    }
}

/// Returns what is wrong with an address, or `None` if it is loopback or private.
fn refused_v4(address: Ipv4Addr) -> Option<&'static str> {
    if address.is_loopback() || address.is_private() {
        None
    } else if address.is_link_local() {
        Some("a link-local address, where clouds keep their metadata and credentials")
    } else if address.is_unspecified() {
        Some("no address of a host")
    } else if address.is_multicast() || address.is_broadcast() {
        Some("an address of many hosts")
    } else {
        Some("a public address")
    }
}

fn refused_v6(address: Ipv6Addr) -> Option<&'static str> {
    if address == METADATA {
        Some("the address of a cloud's metadata and credentials")
    } else if address.is_loopback() || address.is_unique_local() {
        None
    } else if address.is_unicast_link_local() {
        Some("a link-local address, where clouds keep their metadata and credentials")
    } else if address.is_unspecified() {
        Some("no address of a host")
    } else if address.is_multicast() {
        Some("an address of many hosts")
    } else {
        Some("a public address")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(allowed: &AllowedHosts, host: &str, address: &str) -> Option<String> {
        allowed.refuses(host, address.parse().unwrap())
    }

    #[test]
    fn loopback_and_private_addresses_are_allowed() {
        for address in [
            "127.0.0.1",
            "127.9.9.9",
            "::1",
            "10.0.0.1",
            "172.16.0.1",
            "172.31.255.255",
            "192.168.1.1",
            "fc00::1",
            "fd12:3456::1",
            "::ffff:10.0.0.1",
        ] {
            assert_eq!(refused(&AllowedHosts::default(), "n8n", address), None, "{address}");
        }
    }

    #[test]
    fn all_else_is_refused_with_its_reason() {
        for (address, words) in [
            ("8.8.8.8", "a public address"),
            ("::ffff:8.8.8.8", "a public address"),
            ("172.32.0.1", "a public address"),
            ("100.64.0.1", "a public address"),
            ("2001:4860:4860::8888", "a public address"),
            ("64:ff9b::808:808", "a public address"),
            ("::8.8.8.8", "a public address"),
            ("169.254.169.254", "link-local"),
            ("::ffff:169.254.169.254", "link-local"),
            ("fe80::1", "link-local"),
            ("fd00:ec2::254", "metadata"),
            ("0.0.0.0", "no address"),
            ("::", "no address"),
            ("224.0.0.1", "many hosts"),
            ("255.255.255.255", "many hosts"),
            ("ff02::1", "many hosts"),
        ] {
            let words_given = refused(&AllowedHosts::default(), "app.example", address).expect(address);
            assert!(words_given.contains(words), "{address}: {words_given}");
            assert!(words_given.contains("--deliver-host app.example"), "{words_given}");
        }
    }

    #[test]
    fn a_client_of_an_open_suite_names_loopback_and_itself() {
        let client = "::ffff:172.18.0.3".parse().ok();
        let open = AllowedHosts::new(&["n8n".to_owned()]).open(true);
        let named = open.named_by(client);
        for (host, address) in [
            ("a", "127.0.0.1"),
            ("a", "::1"),
            ("worker", "172.18.0.3"),
            ("n8n", "172.18.0.4"),
        ] {
            assert_eq!(refused(&named, host, address), None, "{host}");
        }
        let words = refused(&named, "db", "172.18.0.4").expect("a neighbour");
        assert!(
            words.starts_with("db resolves to 172.18.0.4, which is a private address: ")
                && words.contains("(172.18.0.3)"),
            "{words}"
        );
        assert_eq!(refused(&open, "db", "172.18.0.4"), None, "the operator names any");
        assert_eq!(
            refused(&AllowedHosts::default().named_by(client), "db", "172.18.0.4"),
            None
        );
    }

    #[test]
    fn a_name_is_judged_without_a_look_at_its_addresses() {
        let allowed = AllowedHosts::new(&["hooks.example.com".to_owned()]);
        for host in [
            "localhost",
            "n8n",
            "app.internal",
            "App.Test.",
            "127.0.0.1",
            "hooks.example.com",
            "::1",
        ] {
            assert_eq!(allowed.refuses_name(host), None, "{host}");
        }
        for host in ["example.com", "evil.hooks.example.com", "8.8.8.8", "local.example"] {
            let reason = allowed.refuses_name(host).expect(host);
            assert!(reason.contains(&format!("--deliver-host {host}")), "{reason}");
        }
    }

    #[test]
    fn a_named_host_is_allowed_and_no_other() {
        let allowed = AllowedHosts::new(&["Hooks.Example.COM".to_owned(), "8.8.8.8".to_owned()]);
        assert_eq!(refused(&allowed, "hooks.example.com", "93.184.216.34"), None);
        assert_eq!(refused(&allowed, "hooks.example.com.", "93.184.216.34"), None);
        assert_eq!(refused(&allowed, "8.8.8.8", "8.8.8.8"), None);
        assert_eq!(refused(&allowed, "::ffff:8.8.8.8", "::ffff:8.8.8.8"), None);
        assert!(refused(&allowed, "evil.hooks.example.com", "93.184.216.34").is_some());
        assert!(refused(&allowed, "8.8.4.4", "8.8.4.4").is_some());
    }
}
