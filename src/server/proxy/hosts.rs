//! The hosts that clients of the proxy may reach.

use std::fmt;
use std::net::IpAddr;
use std::str::FromStr;

/// A host that clients of the proxy may reach, or all hosts below a domain (`*.example.com`).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AllowedHost {
    /// The name in lower case. For a wildcard it begins with the dot.
    name: String,
    below: bool,
}

impl AllowedHost {
    /// Returns the name, if this is a single host.
    #[must_use]
    pub fn single(&self) -> Option<&str> {
        (!self.below).then_some(&*self.name)
    }

    /// Returns the domain, if this is a wildcard.
    pub(super) fn domain(&self) -> Option<&str> {
        self.name.strip_prefix('.').filter(|_| self.below)
    }

    /// Returns whether clients may reach `host`, which must be in lower case.
    #[must_use]
    pub fn allows(&self, host: &str) -> bool {
        if self.below {
            host.len() > self.name.len() && host.ends_with(&self.name)
        } else {
            host == self.name
        }
    }
}

impl FromStr for AllowedHost {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = || {
            format!(
                "`{text}` is no host to allow; write a name, an address, or `*.example.com`, without scheme and port"
            )
        };
        let bare = text.strip_prefix('[').and_then(|t| t.strip_suffix(']')).unwrap_or(text);
        if let Ok(address) = bare.parse::<IpAddr>() {
            let name = address.to_string();
            return Ok(Self { name, below: false });
        }
        let lower = text.to_ascii_lowercase();
        let name = lower.strip_suffix('.').unwrap_or(&lower);
        let (below, rest) = match name.strip_prefix("*.") {
            Some(rest) => (true, rest),
            None => (false, name),
        };
        let is_label = |label: &str| {
            let fits = |c: char| c.is_ascii_alphanumeric() || "-_".contains(c);
            (1..=63).contains(&label.len()) && label.chars().all(fits)
        };
        if rest.len() > 253 || !rest.split('.').all(is_label) {
            return Err(invalid());
        }
        Ok(Self {
            name: name.trim_start_matches('*').to_owned(),
            below,
        })
    }
}

impl fmt::Display for AllowedHost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.below { "*" } else { "" }, self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::AllowedHost;

    #[test]
    fn a_name_allows_itself_and_a_wildcard_all_below_it() {
        for (allowed, host, expected) in [
            ("example.com", "example.com", true),
            ("Example.COM.", "example.com", true),
            ("example.com", "www.example.com", false),
            ("example.com", "badexample.com", false),
            ("*.example.com", "www.example.com", true),
            ("*.example.com", "a.b.example.com", true),
            ("*.example.com", "example.com", false),
            ("*.example.com", ".example.com", false),
            ("*.example.com", "badexample.com", false),
            ("*.example.com", "example.com.evil.test", false),
            ("10.0.0.1", "10.0.0.1", true),
            ("[::1]", "::1", true),
            ("0:0::1", "::1", true),
        ] {
            let rule: AllowedHost = allowed.parse().unwrap();
            assert_eq!(rule.allows(host), expected, "{allowed} {host}");
        }
    }

    #[test]
    fn what_is_no_host_is_refused() {
        for wrong in [
            "",
            "*",
            "*.",
            "a*.example.com",
            "*.*.com",
            "https://example.com",
            "example.com:443",
            "a b",
            "a..b",
            "[::1",
            "ex/ample",
        ] {
            assert!(wrong.parse::<AllowedHost>().is_err(), "{wrong}");
        }
        assert_eq!(
            "*.Example.com".parse::<AllowedHost>().unwrap().to_string(),
            "*.example.com"
        );
    }
}
