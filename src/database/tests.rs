use std::path::PathBuf;

use super::tls::TlsMode;
use super::{Database, DatabaseUrl, TableChange, without_common};

fn url(text: &str) -> DatabaseUrl {
    text.parse().unwrap()
}

#[test]
fn urls_are_read_as_frameworks_spell_them() {
    for (text, shown, user, password) in [
        ("postgres://u:pw@db/shop", "PostgreSQL at db:5432/shop", "u", "pw"),
        (
            "postgresql://u:p%40w@db:6543/shop?schema=public&pgbouncer=true",
            "PostgreSQL at db:6543/shop",
            "u",
            "p@w",
        ),
        (
            "postgresql+psycopg2://u:p@/w#?x@[::1]/my%20shop",
            "PostgreSQL at ::1:5432/my shop",
            "u",
            "p@/w#?x",
        ),
        (
            "postgis://u:pw@/shop?host=/run/pg&pool=5",
            "PostgreSQL at /run/pg:5432/shop",
            "u",
            "pw",
        ),
        (
            "jdbc:postgresql://db/shop?user=a@b&password=pw",
            "PostgreSQL at db:5432/shop",
            "a@b",
            "pw",
        ),
        (
            "mysql2://u:pw@db/shop?encoding=utf8mb4",
            "MySQL at db:3306/shop",
            "u",
            "pw",
        ),
        (
            "mariadb+pymysql://u:pw@db:1/shop?unix_socket=/run/my",
            "MySQL at /run/my:1/shop",
            "u",
            "pw",
        ),
    ] {
        let read = url(text);
        let server = read.server().unwrap();
        assert_eq!(read.to_string(), shown);
        assert_eq!(
            (server.user.as_deref(), server.password.as_deref()),
            (Some(user), Some(password))
        );
    }
    for (text, path) in [
        ("sqlite:/a/b.db", "/a/b.db"),
        ("sqlite3:db/dev.sqlite3", "db/dev.sqlite3"),
        ("sqlite:///app.db", "app.db"),
        ("sqlite:///a/b.db", "/a/b.db"),
        ("sqlite+aiosqlite:////a/b.db", "/a/b.db"),
        ("file:./dev.db?connection_limit=1", "prisma/./dev.db"),
    ] {
        assert!(
            matches!(url(text), DatabaseUrl::Sqlite(paths) if paths.contains(&PathBuf::from(path))),
            "{text}"
        );
    }
}

#[test]
fn a_url_never_gets_weaker_tls_than_it_asks_for() {
    for (query, mode) in [
        ("", TlsMode::Prefer),
        ("sslmode=disable", TlsMode::Off),
        ("ssl=true", TlsMode::Require),
        ("ssl-mode=REQUIRED", TlsMode::Require),
        ("sslmode=require&sslrootcert=ca.pem", TlsMode::VerifyAuthority),
        ("ssl_mode=VERIFY_IDENTITY", TlsMode::VerifyHost),
        ("sslmode=verify-full", TlsMode::VerifyHost),
        ("sslaccept=strict", TlsMode::VerifyHost),
    ] {
        assert_eq!(
            url(&format!("mysql://db/shop?{query}")).server().unwrap().tls.mode,
            mode,
            "{query}"
        );
    }
}

#[test]
fn no_error_has_the_password() {
    for text in [
        "mongodb://u:hunter2@db/shop",
        "host=db password=hunter2",
        "postgres://u:hunter2?a=b@db/shop",
        "postgres://u:hunter2@db:port/shop",
        "postgres://u:hunter2@db/shop?sslmode=maybe",
        "mysql://u:hunter2@db",
        "sqlite::memory:",
    ] {
        assert!(!text.parse::<DatabaseUrl>().unwrap_err().contains("hunter2"), "{text}");
    }
    let hidden = url("postgres://u:a%2Fb@db/shop").without_password("a/b, a%2Fb and data/base");
    assert_eq!(hidden, "[password], [password] and data/base");
}

#[test]
fn only_as_many_copies_as_both_lists_have_are_common() {
    assert_eq!(
        without_common(vec![1, 2, 2, 3], vec![4, 2, 1, 1]),
        (vec![2, 3], vec![4, 1])
    );
}

struct Shop {
    folder: tempfile::TempDir,
    writer: rusqlite::Connection,
}

impl Shop {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let writer = rusqlite::Connection::open(folder.path().join("app.db")).unwrap();
        let schema = r#"
            CREATE TABLE users (id INTEGER PRIMARY KEY, credits INTEGER, picture BLOB);
            CREATE TABLE "odd ""name" (user REFERENCES users, "a {source}" TEXT);
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000) INSERT INTO users SELECT i, 10, x'ff00' FROM n"#;
        writer.execute_batch(schema).unwrap();
        Self { folder, writer }
    }

    fn reader(&self, named: &[&str]) -> Database {
        let url = url(&format!("sqlite:{}/app.db", self.folder.path().display()));
        Database::new(url, named.iter().map(|name| (*name).to_owned()).collect())
    }

    async fn changes(&self, reader: &mut Database, statements: &str) -> Vec<TableChange> {
        reader.read(false).await.unwrap();
        self.writer.execute_batch(statements).unwrap();
        reader.read(true).await.unwrap()
    }
}

#[tokio::test]
async fn a_read_gives_exactly_the_rows_that_have_changed() {
    let shop = Shop::new();
    let reader = &mut shop.reader(&[]);
    let statements =
        r#"UPDATE users SET credits = 70 WHERE id = 7; INSERT INTO "odd ""name" VALUES (7, NULL), (7, NULL)"#;
    let [odd, users] = &shop.changes(reader, statements).await[..] else {
        panic!()
    };
    assert_eq!(
        (odd.table.as_str(), &odd.keys, odd.added.len(), odd.added[0].len()),
        ("odd \"name", &vec!["user".to_owned()], 2, 1)
    );
    assert_eq!(
        (users.removed.len(), users.added.len(), &users.primary_key),
        (1, 1, &vec!["id".to_owned()])
    );
    assert_eq!([&users.removed[0]["credits"], &users.added[0]["credits"]], ["10", "70"]);
    assert_eq!(shop.changes(reader, "UPDATE users SET credits = credits").await, []);
    let later = shop
        .changes(
            reader,
            r#"CREATE TABLE later (a); INSERT INTO later VALUES (1); DROP TABLE "odd ""name""#,
        )
        .await;
    let counts: Vec<_> = later
        .iter()
        .map(|change| (change.removed.len(), change.added.len()))
        .collect();
    assert_eq!(counts, [(2, 0), (0, 1)]);
}

#[tokio::test]
async fn only_named_columns_and_the_primary_key_are_read() {
    let shop = Shop::new();
    let reader = &mut shop.reader(&["Users.CREDITS"]);
    assert_eq!(shop.changes(reader, "UPDATE users SET picture = NULL").await, []);
    let changes = shop.changes(reader, "UPDATE users SET credits = 1 WHERE id = 2").await;
    assert_eq!(changes[0].added[0].keys().collect::<Vec<_>>(), ["credits", "id"]);
    assert_eq!(reader.named, ["users.credits"]);
    for (name, listed) in [("user", "name, users"), ("users.credit", "id, credits, picture")] {
        let error = shop.reader(&[name]).read(false).await.unwrap_err();
        assert!(error.ends_with(listed), "{error}");
    }
}

#[tokio::test]
async fn too_many_rows_and_a_missing_file_are_refused() {
    let shop = Shop::new();
    let mut reader = shop.reader(&[]);
    reader.max_rows = 4999;
    let error = reader.read(false).await.unwrap_err();
    assert!(
        error.contains("table users, it has more than 4999 rows") && error.contains("--watch"),
        "{error}"
    );
    reader.max_rows = 5000;
    reader.read(false).await.unwrap();

    let missing = shop.folder.path().join("missing.db");
    let mut reader = Database::new(url(&format!("sqlite:{}", missing.display())), Vec::new());
    assert!(
        reader
            .read(false)
            .await
            .unwrap_err()
            .contains("missing.db: there is no such file")
    );
    assert!(!missing.exists());
}

#[tokio::test]
async fn a_search_index_is_left_out_and_its_content_is_read() {
    let shop = Shop::new();
    let schema = "CREATE VIRTUAL TABLE search USING fts5(title)";
    shop.writer.execute_batch(schema).unwrap();
    let insert = "INSERT INTO search VALUES ('tea')";
    let changes = shop.changes(&mut shop.reader(&[]), insert).await;
    assert_eq!(Vec::from_iter(changes.iter().map(|one| &one.table)), ["search_content"]);
}
