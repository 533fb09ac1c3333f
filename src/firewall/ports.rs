//! The ports that are blocked, and the flag that opens them.

use std::fmt;
use std::str::FromStr;

/// HTTP, SMTP, IMAP and POP3 with and without TLS, and the ports that email providers offer where 25 and 587 are closed.
const WEB_AND_MAIL: [u16; 15] = [
    25, 26, 80, 110, 143, 443, 465, 587, 588, 993, 995, 2465, 2525, 2587, 8465,
];

/// A value of `--allow-port`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum AllowedPort {
    One(u16),
    All,
}

/// The ports to which no connection is made, on any host.
#[derive(Clone, Debug)]
pub(crate) struct BlockedPorts {
    /// What the user has allowed.
    pub(crate) allowed: Vec<AllowedPort>,
    /// The ports on which ackdrop itself is reached.
    pub(crate) own: Vec<u16>,
}

impl AllowedPort {
    /// Returns whether the port would be blocked without this.
    pub(crate) fn has_effect(self) -> bool {
        self == Self::All || WEB_AND_MAIL.map(Self::One).contains(&self)
    }
}

impl FromStr for AllowedPort {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.parse() {
            _ if text == "all" => Ok(Self::All),
            Ok(port @ 1..) => Ok(Self::One(port)),
            _ => Err(format!(
                "give `all`, or one of the blocked ports: {}",
                listed(WEB_AND_MAIL, ", ")
            )),
        }
    }
}

impl fmt::Display for AllowedPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::One(port) => port.fmt(f),
            Self::All => f.write_str("all"),
        }
    }
}

impl BlockedPorts {
    pub(crate) fn contains(&self, port: u16) -> bool {
        let allows = |allowed: &AllowedPort| [AllowedPort::All, AllowedPort::One(port)].contains(allowed);
        WEB_AND_MAIL.contains(&port) && !self.own.contains(&port) && !self.allowed.iter().any(allows)
    }

    pub(crate) fn list(&self) -> Vec<u16> {
        WEB_AND_MAIL.into_iter().filter(|port| self.contains(*port)).collect()
    }

    /// Returns the web and mail ports that stay open.
    pub(crate) fn exceptions(&self) -> Vec<u16> {
        WEB_AND_MAIL.into_iter().filter(|port| !self.contains(*port)).collect()
    }

    /// Returns the variable that tells the hooks of `ackdrop env` which connections to stop and to name.
    pub(crate) fn variable(&self) -> (&'static str, String) {
        ("DRILL_BLOCKED_PORTS", listed(self.list(), ","))
    }
}

fn listed(ports: impl IntoIterator<Item = u16>, separator: &str) -> String {
    let ports: Vec<_> = ports.into_iter().map(|port| port.to_string()).collect();
    ports.join(separator)
}
