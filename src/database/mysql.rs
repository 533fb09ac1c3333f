//! MySQL and MariaDB.

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use mysql_async::prelude::Queryable as _;
use mysql_async::{Conn, DriverError, Error, OptsBuilder, SslOpts};

use super::tls::TlsMode;
use super::url::Server;
use super::{Connection, Dialect, NumberedTexts, cause};

static DIALECT: Dialect = Dialect {
    begin: "SET time_zone = '+00:00', lock_wait_timeout = 30; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ;
            START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY",
    // CONCAT keeps MariaDB from nesting a JSON column, so that each value is a text.
    catalog: "
        SELECT 0, JSON_OBJECT(
            'table', c.TABLE_NAME,
            'source', CONCAT('`', REPLACE(c.TABLE_NAME, '`', '``'), '`'),
            'name', c.COLUMN_NAME,
            'value', REPLACE(CASE
                WHEN c.DATA_TYPE = 'bit' THEN 'CAST(# + 0 AS CHAR)'
                WHEN c.DATA_TYPE REGEXP 'blob|binary|geom|point|line|polygon|vector' THEN 'CONCAT(''0x'', LEFT(SHA2(#, 256), 16))'
                ELSE 'CONCAT(CAST(# AS CHAR), '''')' END, '#', CONCAT('`', REPLACE(c.COLUMN_NAME, '`', '``'), '`')),
            'key', CASE WHEN c.COLUMN_KEY = 'PRI' THEN 'primary' WHEN f.COLUMN_NAME IS NOT NULL THEN 'foreign' ELSE '' END,
            'kind', CASE WHEN t.TABLE_TYPE IN ('BASE TABLE', 'SYSTEM VERSIONED') THEN 'table' ELSE 'view' END)
        FROM information_schema.COLUMNS c
        JOIN information_schema.TABLES t ON t.TABLE_SCHEMA = DATABASE() AND BINARY t.TABLE_NAME = BINARY c.TABLE_NAME
        LEFT JOIN (
            SELECT DISTINCT TABLE_NAME, COLUMN_NAME FROM information_schema.KEY_COLUMN_USAGE
            WHERE TABLE_SCHEMA = DATABASE() AND REFERENCED_TABLE_NAME IS NOT NULL
        ) f ON BINARY f.TABLE_NAME = BINARY c.TABLE_NAME AND f.COLUMN_NAME = c.COLUMN_NAME
        WHERE c.TABLE_SCHEMA = DATABASE()
        ORDER BY c.TABLE_NAME, c.ORDINAL_POSITION",
    lines: "SELECT CAST(JSON_ARRAY({values}) AS CHAR) AS line FROM {source}",
    checksum: "CRC32(line)",
    no_merge: "",
};

const TABLE_ACCESS_DENIED: u16 = 1142;

struct MySql(Conn);

pub(super) async fn connect(server: &Server) -> Result<Box<dyn Connection>, String> {
    let options = OptsBuilder::default().prefer_socket(false).db_name(Some(&server.name));
    let options = options.user(server.user.as_ref()).pass(server.password.as_ref());
    let options = match server.host.as_str() {
        "" => options.ip_or_hostname("localhost").tcp_port(server.port),
        socket if socket.starts_with('/') => options.socket(Some(socket)),
        host => options.ip_or_hostname(host).tcp_port(server.port),
    };
    let (mode, authorities) = (server.tls.mode, server.tls.authorities()?);
    let tls = SslOpts::default()
        .with_disable_built_in_roots(!authorities.is_empty())
        .with_root_certs(authorities.iter().map(|one| one.to_vec().into()).collect())
        .with_danger_accept_invalid_certs(mode < TlsMode::VerifyAuthority)
        .with_danger_skip_domain_validation(mode < TlsMode::VerifyHost);
    let tls = (mode != TlsMode::Off && !server.host.starts_with('/')).then_some(tls);
    let connection = match Conn::new(options.clone().ssl_opts(tls.clone())).await {
        Err(Error::Driver(DriverError::NoClientSslFlagFromServer)) if mode == TlsMode::Prefer => {
            Conn::new(options).await
        }
        // The driver checks the host's name even when told not to, so it is given the certificate's own.
        Err(error) if mode == TlsMode::VerifyAuthority => match certified_name(&cause(&error)) {
            None => Err(error),
            name => Conn::new(options.ssl_opts(tls.map(|tls| tls.with_danger_tls_hostname_override(name)))).await,
        },
        connection => connection,
    };
    Ok(Box::new(MySql(connection.map_err(|error| cause(&error))?)))
}

/// Returns a name that fits the certificate, from the error that says which names it is valid for.
fn certified_name(error: &str) -> Option<String> {
    let (name, _) = error.split_once("DnsName(\"")?.1.split_once('"')?;
    Some(name.replace('*', "any"))
}

impl Connection for MySql {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn execute<'c>(&'c mut self, statements: &'c str) -> BoxFuture<'c, Result<(), String>> {
        let done = async move {
            // One by one, because the driver drops the error of any statement but the first.
            for statement in statements.split(';') {
                self.0.query_drop(statement).await.map_err(|error| cause(&error))?;
            }
            Ok(())
        };
        done.boxed()
    }

    fn check_sees_all(&mut self) -> BoxFuture<'_, Result<(), String>> {
        // Only a role that may read all tables is told that one does not exist.
        let checked = self.0.query_drop("SELECT 1 FROM `a table that does not exist`");
        let checked = checked.map(|result| match result {
            Err(Error::Server(error)) if error.code == TABLE_ACCESS_DENIED => {
                Err("the role lacks SELECT on the whole database, so tables may be hidden from it".to_owned())
            }
            _ => Ok(()),
        });
        checked.boxed()
    }

    fn query<'c>(&'c mut self, query: &'c str) -> BoxFuture<'c, Result<NumberedTexts, String>> {
        let rows = self
            .0
            .query_map(query, |(number, text): (Option<i64>, Option<Vec<u8>>)| {
                let text = String::from_utf8_lossy(text.as_deref().unwrap_or_default());
                (number.unwrap_or_default(), text.into())
            });
        rows.map(|rows| rows.map_err(|error| cause(&error))).boxed()
    }
}
