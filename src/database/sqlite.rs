//! SQLite.

use std::collections::BTreeSet;
use std::future::ready;
use std::path::PathBuf;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use rusqlite::OpenFlags;
use rusqlite::functions::FunctionFlags;
use twox_hash::XxHash3_128;

use super::{Connection, Dialect, NumberedTexts};
use crate::blocking;

/// How long a writer may keep the file locked.
const BUSY_LIMIT: Duration = Duration::from_secs(30);

static DIALECT: Dialect = Dialect {
    begin: "BEGIN",
    // A virtual table may need a module that only the application has. The tables behind it are read instead, except a search index.
    catalog: r#"
        SELECT 0, json_object(
            'table', t.name,
            'source', format('"%w"', t.name),
            'name', c.name,
            'value', format('CASE typeof("%w") WHEN ''blob'' THEN blob_text("%w") ELSE CAST("%w" AS TEXT) END', c.name, c.name, c.name),
            'key', CASE WHEN c.pk THEN 'primary'
                WHEN c.name COLLATE NOCASE IN (SELECT "from" FROM pragma_foreign_key_list(t.name)) THEN 'foreign' ELSE '' END,
            'kind', 'table')
        FROM (SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*' LIMIT -1) t,
            pragma_table_info(t.name) c
        WHERE t.name GLOB '*_content' OR t.name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')
        ORDER BY t.name, c.cid"#,
    lines: "SELECT json_array({values}) AS line FROM {source}",
    checksum: "checksum(line)",
    no_merge: "LIMIT -1 OFFSET 0",
};

struct Sqlite(rusqlite::Connection);

/// Opens the one path that exists. It creates nothing.
pub(super) fn connect(paths: &[PathBuf]) -> Result<Box<dyn Connection>, String> {
    let files = paths.iter().filter(|path| path.is_file());
    let files: BTreeSet<_> = files.filter_map(|path| path.canonicalize().ok()).collect();
    match Vec::from_iter(files).as_slice() {
        [] => Err("there is no such file. It must exist once --app has started and --setup has run".to_owned()),
        [file] => Ok(Box::new(Sqlite(open(file).map_err(|error| error.to_string())?))),
        [one, other, ..] => Err(format!(
            "the URL can mean {} or {}; write sqlite: and the whole path",
            one.display(),
            other.display()
        )),
    }
}

fn open(file: &std::path::Path) -> rusqlite::Result<rusqlite::Connection> {
    let connection = rusqlite::Connection::open_with_flags(
        file,
        OpenFlags::SQLITE_OPEN_READ_ONLY | OpenFlags::SQLITE_OPEN_NO_MUTEX,
    )?;
    connection.busy_timeout(BUSY_LIMIT)?;
    let flags = FunctionFlags::SQLITE_UTF8 | FunctionFlags::SQLITE_DETERMINISTIC;
    connection.create_scalar_function("checksum", 1, flags, |call| {
        Ok(XxHash3_128::oneshot(call.get_raw(0).as_bytes().unwrap_or_default()) as u32)
    })?;
    // Some drivers store text and JSON as bytes.
    connection.create_scalar_function("blob_text", 1, flags, |call| {
        let bytes = call.get_raw(0).as_bytes().unwrap_or_default();
        let text = str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
        Ok(text.map_or_else(
            || format!("0x{:016x}", XxHash3_128::oneshot(bytes) as u64),
            str::to_owned,
        ))
    })?;
    Ok(connection)
}

impl Sqlite {
    fn rows(&mut self, query: &str) -> rusqlite::Result<NumberedTexts> {
        let mut statement = self.0.prepare(query)?;
        let rows = statement.query_map([], |row| {
            let text = String::from_utf8_lossy(row.get_ref(1)?.as_bytes().unwrap_or_default());
            Ok((row.get(0)?, text.into()))
        });
        rows?.collect()
    }
}

impl Connection for Sqlite {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn execute<'c>(&'c mut self, statements: &'c str) -> BoxFuture<'c, Result<(), String>> {
        ready(self.0.execute_batch(statements).map_err(|error| error.to_string())).boxed()
    }

    fn query<'c>(&'c mut self, query: &'c str) -> BoxFuture<'c, Result<NumberedTexts, String>> {
        ready(blocking::run(|| self.rows(query)).map_err(|error| error.to_string())).boxed()
    }
}
