//! A call that was blocked, and how it is recognised in a program's output.

use std::fmt;

use serde::Deserialize;

use super::ports::BlockedPorts;

/// The words that a line has if Go, Node or Rust was denied a connection.
const DENIED: [(&str, &str); 3] = [
    ("dial tcp", "connect: permission denied"),
    ("connect eacces", ""),
    ("tcp connect error", "permission denied"),
];

/// A connection that was blocked.
#[derive(Clone, Debug, Deserialize, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BlockedCall {
    pub(crate) host: String,
    pub(crate) port: u16,
    /// Whether it could not be routed because its client speaks only HTTP/2.
    #[serde(default)]
    pub(crate) http2: bool,
}

impl BlockedCall {
    /// Reads the error that the hooks, urllib3, Go, Node, Rust, curl or wget print for a blocked connection.
    pub(super) fn from_output(line: &str, ports: &BlockedPorts) -> Option<Self> {
        let line = line.to_ascii_lowercase();
        if !line.contains("connect") {
            return None;
        }
        let is_part = |c: char| c.is_ascii_alphanumeric() || ".-_:[]".contains(c);
        let words = || line.split(|c| !is_part(c)).filter(|word| !word.is_empty());
        let address = |word: &str| {
            let (host, port) = word.trim_end_matches([':', '.']).rsplit_once(':')?;
            Some((host.to_owned(), port.parse::<u16>().ok()?)).filter(|(host, _)| host.contains(['.', ']']))
        };
        let url = [("https://", 443), ("http://", 80)]
            .into_iter()
            .find_map(|(scheme, port)| {
                let authority = line.split_once(scheme)?.1.split(['/', '"', ' ', ')', '?']).next()?;
                let host = authority.rsplit('@').next()?;
                Some(address(host).unwrap_or_else(|| (host.to_owned(), port)))
            });
        let (host, port) = if let Some((_, target)) = line.split_once("ackdrop blocked a direct connection to ") {
            let (host, port) = target
                .split(|c| !is_part(c))
                .next()?
                .trim_end_matches(['.', ':'])
                .rsplit_once(':')?;
            (host.to_owned(), port.parse().ok()?)
        } else if let Some((_, target)) = line.split_once("(host='").filter(|_| line.contains("[errno 13]")) {
            let (host, rest) = target.split_once("', port=")?;
            (host.to_owned(), rest.split(')').next()?.parse().ok()?)
        } else if let Some((target, _)) = line.split_once("... failed: permission denied") {
            let (place, port) = target.split_once("connecting to ")?.1.rsplit_once(':')?;
            (place.split(' ').next()?.to_owned(), port.parse().ok()?)
        } else if DENIED
            .iter()
            .any(|(call, error)| line.contains(call) && line.contains(error))
        {
            let denied = words().filter_map(address).next_back();
            // The URL has the name, and the error only the address.
            url.filter(|(_, port)| denied.as_ref().is_none_or(|denied| denied.1 == *port))
                .or(denied)?
        } else {
            let (host, rest) = line.split_once("failed to connect to ")?.1.split_once(" port ")?;
            (host.to_owned(), rest.split([' ', ':']).next()?.parse().ok()?)
        };
        let http2 = false;
        (ports.contains(port) && host.chars().all(is_part)).then_some(Self { host, port, http2 })
    }
}

impl fmt::Display for BlockedCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

#[cfg(test)]
mod tests {
    use super::{BlockedCall, BlockedPorts};

    #[test]
    fn a_denied_connection_is_recognised_in_the_errors_of_common_clients() {
        let ports = BlockedPorts {
            allowed: Vec::new(),
            own: vec![25],
        };
        #[rustfmt::skip]
        let lines = [
            (r#"Post "https://a:b@api.shop.test/v1": dial tcp 127.0.0.2:443: connect: permission denied"#, Some("api.shop.test:443")),
            ("2026/01/02 12:10:25 dial tcp [::1]:587: connect: permission denied", Some("[::1]:587")),
            ("Error: connect EACCES 127.0.0.2:465", Some("127.0.0.2:465")),
            ("Error: connect EACCES 127.0.0.2:26", Some("127.0.0.2:26")),
            ("Error: connect EACCES 127.0.0.2:588", Some("127.0.0.2:588")),
            ("Error: connect EACCES 127.0.0.2:8465", Some("127.0.0.2:8465")),
            ("error sending request for url (http://shop.test/a): tcp connect error: Permission denied (os error 13)", Some("shop.test:80")),
            ("curl: (7) Failed to connect to shop.test port 443 after 0 ms: Couldn't connect to server", Some("shop.test:443")),
            ("curl: (7) Failed to connect to shop.test port 8443 after 0 ms: Couldn't connect to server", None),
            ("Connecting to shop.test (shop.test)|127.0.0.2|:443... failed: Permission denied.", Some("shop.test:443")),
            ("HTTPSConnectionPool(host='shop.test', port=443): Failed to establish a new connection: [Errno 13] Permission denied", Some("shop.test:443")),
            ("PermissionError: [Errno 13] ackdrop blocked a direct connection to mail:587", Some("mail:587")),
            ("Stripe Connect lookup: permission denied, see https://shop.test/keys", None),
            ("dial tcp 127.0.0.1:25: connect: permission denied", None),
            ("dial tcp 127.0.0.2:443: connect: connection refused", None),
            (r#"Get "http://docker/v1": dial unix /run/docker.sock: connect: permission denied"#, None),
            ("https://shop.test/a: 403 permission denied", None),
        ];
        for (line, call) in lines {
            let found = BlockedCall::from_output(line, &ports).map(|call| call.to_string());
            assert_eq!(found.as_deref(), call, "{line}");
        }
    }
}
