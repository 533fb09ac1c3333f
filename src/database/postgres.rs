//! PostgreSQL. It needs no prepared statement and no setting of a session, so a pooler can be in between.

use std::pin::pin;

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, TryStreamExt as _};
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, SimpleQueryMessage};
use tokio_postgres_rustls::MakeRustlsConnect;

use super::tls::TlsMode;
use super::url::Server;
use super::{Connection, Dialect, NumberedTexts, cause};

static DIALECT: Dialect = Dialect {
    // With `row_security` off, a policy that would hide rows gives an error instead.
    begin: "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO';
            SET LOCAL row_security = off; SET LOCAL jit = off; SET LOCAL lock_timeout = '30s'",
    // A partition is read through its parent. The tables of an extension are not the application's.
    catalog: "
        SELECT 0, json_build_object(
            'table', CASE WHEN n.nspname IN ('public', {schema}) THEN '' ELSE n.nspname || '.' END || c.relname,
            'source', format(CASE c.relkind WHEN 'r' THEN 'ONLY %I.%I' ELSE '%I.%I' END, n.nspname, c.relname),
            'name', a.attname,
            'value', format(CASE
                WHEN t.typname = 'bytea' THEN $$'0x' || left(encode(sha256(%I), 'hex'), 16)$$
                WHEN t.typname = 'money' THEN '%I::numeric::text'
                WHEN t.typname = 'interval' THEN 'extract(epoch FROM %I)::text'
                WHEN t.typcategory IN ('A', 'C') OR t.typname = 'hstore' THEN 'to_json(%I)::text'
                ELSE '%I::text COLLATE \"default\"' END, a.attname),
            'key', coalesce((
                SELECT CASE k.contype WHEN 'p' THEN 'primary' ELSE 'foreign' END FROM pg_constraint k
                WHERE k.conrelid = c.oid AND k.contype IN ('p', 'f') AND a.attnum = ANY (k.conkey) ORDER BY k.contype DESC LIMIT 1), ''),
            'kind', CASE WHEN c.relkind IN ('r', 'p') THEN 'table' ELSE 'view' END)
        FROM pg_class c
        JOIN pg_namespace n ON n.oid = c.relnamespace
        JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
        JOIN pg_type t ON t.oid = a.atttypid
        WHERE c.relkind IN ('r', 'p', 'v', 'm') AND NOT c.relispartition
            AND n.nspname !~ '^pg_' AND n.nspname <> 'information_schema' AND {schema} IN ('', n.nspname)
            AND NOT EXISTS (SELECT FROM pg_depend d WHERE d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e')
        ORDER BY c.oid, a.attnum",
    lines: "SELECT to_json(ARRAY[{values}])::text AS line FROM {source}",
    checksum: "hashtext(line)::bigint & 4294967295",
    no_merge: "OFFSET 0",
};

struct Postgres(Client);

pub(super) async fn connect(server: &Server) -> Result<Box<dyn Connection>, String> {
    let mut config = Config::new();
    let variable = |name| std::env::var(name).ok();
    match Some(server.host.clone())
        .filter(|host| !host.is_empty())
        .or(variable("PGHOST"))
    {
        Some(host) => config.host(host),
        None => config.host("/var/run/postgresql").host("/tmp"),
    };
    if let Some(user) = server.user.clone().or(variable("PGUSER")) {
        config.user(user);
    }
    if let Some(password) = server.password.clone().or(variable("PGPASSWORD")) {
        config.password(password);
    }
    if !server.name.is_empty() {
        config.dbname(&server.name);
    }
    config.port(server.port).application_name("ackdrop");
    config.ssl_mode(match server.tls.mode {
        TlsMode::Off => SslMode::Disable,
        TlsMode::Prefer => SslMode::Prefer,
        _ => SslMode::Require,
    });
    let tls = MakeRustlsConnect::new(server.tls.client_config()?);
    let (client, connection) = config.connect(tls).await.map_err(|error| cause(&error))?;
    // It ends when the client is dropped.
    tokio::spawn(connection);
    Ok(Box::new(Postgres(client)))
}

impl Connection for Postgres {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn execute<'c>(&'c mut self, statements: &'c str) -> BoxFuture<'c, Result<(), String>> {
        let done = self.0.batch_execute(statements);
        done.map(|done| done.map_err(|error| cause(&error))).boxed()
    }

    fn query<'c>(&'c mut self, query: &'c str) -> BoxFuture<'c, Result<NumberedTexts, String>> {
        let rows = async move {
            let (mut messages, mut rows) = (pin!(self.0.simple_query_raw(query).await?), Vec::new());
            while let Some(message) = messages.try_next().await? {
                if let SimpleQueryMessage::Row(row) = message {
                    let [number, text] = [row.try_get(0)?, row.try_get(1)?].map(Option::unwrap_or_default);
                    rows.push((number.parse().unwrap_or_default(), text.into()));
                }
            }
            Ok(rows)
        };
        rows.map(|rows| rows.map_err(|error: tokio_postgres::Error| cause(&error)))
            .boxed()
    }
}
