//! The listeners that clients connect to.

use ackdrop::Suite;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

use crate::connection::Connection;
use crate::operations;
use crate::support::Conn;

/// A listener of the suite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Listener {
    Http,
    Https,
    Smtp,
    /// The HTTP relay.
    Relay,
    /// The client's own SMTP relay.
    MailRelay,
}

/// Returns the name of a client's SMTP relay.
pub(crate) fn mail_relay(scope: &str) -> String {
    format!("post-{scope}")
}

impl Listener {
    pub(crate) fn is_mail(self) -> bool {
        matches!(self, Self::Smtp | Self::MailRelay)
    }

    /// Opens a connection that is ready for requests of this scope.
    pub(crate) async fn open(self, suite: &Suite, scope: &str) -> Result<Connection, String> {
        let relay = |name: &str| suite.relays().get(name).map(|relay| relay.addr);
        let address = match self {
            Self::Http => suite.addresses().http(),
            Self::Https => suite.addresses().https(),
            Self::Smtp => suite.addresses().smtp(),
            Self::Relay => relay(operations::RELAY),
            Self::MailRelay => relay(&mail_relay(scope)),
        };
        let wrong = |e| format!("{self:?}: {e}");
        let mut conn = Conn::try_plain(address.ok_or("nobody listens")?).await.map_err(wrong)?;
        if self == Self::Https {
            conn = conn.try_secure(suite.ca_pem(), "a.test").await.map_err(wrong)?;
        }
        let mut connection = Connection::new(conn, self.is_mail()).map_err(wrong)?;
        let login = format!("AUTH PLAIN {}\r\n", STANDARD.encode(format!("\0~{scope}\0x")));
        let lines = [("", 220), ("EHLO client.test\r\n", 250), (&login, 235)];
        let lines = match self {
            Self::Smtp => &lines[..],
            // The relay is bound to the scope, and only a session without a login can continue after a fault.
            Self::MailRelay => &lines[..2],
            _ => &[],
        };
        for &(line, code) in lines {
            connection.send(line.as_bytes()).await;
            let reply = connection.answer().await;
            if reply.status != code {
                return Err(format!("{line:?}: {reply:?}"));
            }
        }
        Ok(connection)
    }
}
