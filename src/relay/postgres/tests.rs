//! Tests of the follower without sockets: realistic conversations, split at any byte.

use proptest::prelude::*;

use super::UntrackedReason;
use super::follower::{ClientEvent, ProtocolFollower, ServerEvent};
use super::frames::message;
use super::scanner::StatementScanner;
use super::statement::{PreparedStatement, Statement, StatementKind};
use super::transaction::{TransactionOutcome, TransactionWrites};

fn scan(sql: &str) -> Vec<Statement> {
    let mut scanner = StatementScanner::new(false);
    let mut statements = Vec::new();
    scanner.feed(sql.as_bytes(), |s| statements.push(s));
    statements.extend(scanner.finish());
    statements
}

fn texts(sql: &str) -> Vec<String> {
    scan(sql).iter().map(|s| s.text.to_string()).collect()
}

#[test]
fn a_text_is_split_as_the_server_splits_it() {
    for (sql, wanted) in [
        ("", &[][..]),
        (" ; ;; -- nothing\n /* at /* all */ */ ;", &[]),
        ("SELECT 1", &["SELECT 1"]),
        ("SELECT 1; SELECT 2 ;", &["SELECT 1", "SELECT 2"]),
        ("SELECT ';'; SELECT ''';'", &["SELECT ';'", "SELECT ''';'"]),
        (r"SELECT E'\';'; SELECT 2", &[r"SELECT E'\';'", "SELECT 2"]),
        (r"SELECT E'it''s \';'; SELECT 2", &[r"SELECT E'it''s \';'", "SELECT 2"]),
        ("SELECT E'a'\n'\\';'; SELECT 2", &["SELECT E'a'\n'\\';'", "SELECT 2"]),
        (r"SELECT '\'; SELECT 2", &[r"SELECT '\'", "SELECT 2"]),
        (r"SELECT 'a' '\'; SELECT 2", &[r"SELECT 'a' '\'", "SELECT 2"]),
        (r#"SELECT ";" ; SELECT 2"#, &[r#"SELECT ";""#, "SELECT 2"]),
        (
            "SELECT $$;$$; SELECT $a$;$$;$a$; x",
            &["SELECT $$;$$", "SELECT $a$;$$;$a$", "x"],
        ),
        ("SELECT $1; SELECT a$b$c; x", &["SELECT $1", "SELECT a$b$c", "x"]),
        ("/* a */ -- b\n SELECT 1 -- c ;\n; x", &["SELECT 1 -- c ;", "x"]),
        (
            "CREATE RULE r AS ON INSERT TO t DO (DELETE FROM a; DELETE FROM b); x",
            &["CREATE RULE r AS ON INSERT TO t DO (DELETE FROM a; DELETE FROM b)", "x"],
        ),
        (
            "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END; x",
            &[
                "CREATE FUNCTION f() RETURNS int BEGIN ATOMIC SELECT CASE WHEN true THEN 1 END; SELECT 2; END",
                "x",
            ],
        ),
        ("SELECT 1-2/3; x", &["SELECT 1-2/3", "x"]),
    ] {
        assert_eq!(texts(sql), wanted, "{sql}");
    }
}

#[test]
fn statements_are_classified() {
    for (sql, kind, operation, writes_uncounted) in [
        ("select 1", StatementKind::Select, "select", false),
        ("(SELECT 1) UNION SELECT 2", StatementKind::Select, "select", false),
        ("VALUES (1)", StatementKind::Select, "select", false),
        (
            "(WITH a AS (SELECT 1) SELECT * FROM a) UNION SELECT 2",
            StatementKind::Select,
            "select",
            false,
        ),
        (
            "WITH update AS (SELECT 1) SELECT * FROM update",
            StatementKind::Select,
            "select",
            false,
        ),
        (
            "WITH RECURSIVE insert AS (SELECT 1), delete AS (SELECT 2) UPDATE t SET b = 1",
            StatementKind::Update,
            "update",
            false,
        ),
        ("insert into t values (1)", StatementKind::Insert, "insert", false),
        ("UPDATE t SET a = 1", StatementKind::Update, "update", false),
        ("DELETE FROM t", StatementKind::Delete, "delete", false),
        (
            "MERGE INTO t USING s ON true WHEN MATCHED THEN DELETE",
            StatementKind::Merge,
            "other",
            false,
        ),
        (
            "WITH a AS (SELECT 1) SELECT * FROM a",
            StatementKind::Select,
            "select",
            false,
        ),
        (
            "WITH a AS (INSERT INTO t VALUES (1) RETURNING *) SELECT * FROM a",
            StatementKind::Select,
            "select",
            true,
        ),
        (
            "WITH a AS NOT MATERIALIZED (UPDATE t SET b = 1 RETURNING *) TABLE a",
            StatementKind::Select,
            "select",
            true,
        ),
        (
            "WITH a AS (/* x */ DELETE FROM t RETURNING *) INSERT INTO u SELECT * FROM a",
            StatementKind::Insert,
            "insert",
            true,
        ),
        (
            "WITH a AS (SELECT 1) UPDATE t SET b = 1",
            StatementKind::Update,
            "update",
            false,
        ),
        (
            "SELECT count(update), f(delete) FROM t",
            StatementKind::Select,
            "select",
            false,
        ),
        ("SELECT * INTO new FROM t", StatementKind::Select, "select", true),
        ("INSERT INTO t SELECT 1", StatementKind::Insert, "insert", false),
        ("EXPLAIN INSERT INTO t VALUES (1)", StatementKind::Other, "other", false),
        (
            "EXPLAIN (ANALYZE, BUFFERS) INSERT INTO t VALUES (1)",
            StatementKind::Other,
            "other",
            true,
        ),
        ("explain analyze select 1", StatementKind::Other, "other", false),
        ("BEGIN", StatementKind::Begin, "other", false),
        ("START TRANSACTION", StatementKind::Begin, "other", false),
        ("COMMIT AND CHAIN", StatementKind::Commit, "commit", false),
        ("END", StatementKind::Commit, "commit", false),
        ("COMMIT PREPARED 'x'", StatementKind::Other, "other", false),
        ("ROLLBACK", StatementKind::Rollback, "other", false),
        ("ABORT WORK", StatementKind::Rollback, "other", false),
        ("ROLLBACK TO SAVEPOINT a", StatementKind::RollbackTo, "other", false),
        ("ROLLBACK PREPARED 'x'", StatementKind::Other, "other", false),
        ("COPY t FROM STDIN", StatementKind::CopyFrom, "insert", false),
        ("COPY t (a, b) TO STDOUT", StatementKind::CopyTo, "select", false),
        (
            "COPY (INSERT INTO t VALUES (1) RETURNING *) TO STDOUT",
            StatementKind::CopyTo,
            "select",
            true,
        ),
        (
            "COPY (WITH a AS (DELETE FROM t RETURNING *) SELECT * FROM a) TO STDOUT",
            StatementKind::CopyTo,
            "select",
            true,
        ),
        (
            "COPY (SELECT 1 FROM t) TO STDOUT",
            StatementKind::CopyTo,
            "select",
            false,
        ),
        ("CREATE TABLE t AS SELECT 1", StatementKind::Other, "other", true),
        (
            "PREPARE p (int) AS INSERT INTO t VALUES ($1)",
            StatementKind::Prepare(PreparedStatement::Insert),
            "other",
            false,
        ),
        ("PREPARE TRANSACTION 'x'", StatementKind::Other, "other", false),
        (
            "PREPARE delete AS SELECT 1. INTO t",
            StatementKind::Prepare(PreparedStatement::Select),
            "other",
            true,
        ),
        ("EXPLAIN EXECUTE p", StatementKind::Other, "other", false),
        (
            "EXPLAIN ANALYZE EXECUTE p",
            StatementKind::ExplainExecute,
            "other",
            true,
        ),
        ("EXECUTE p (1)", StatementKind::Execute, "other", false),
    ] {
        let [statement] = &scan(sql)[..] else { panic!("{sql}") };
        let seen = (statement.kind, statement.operation(), statement.writes_uncounted);
        assert_eq!(seen, (kind, operation, writes_uncounted), "{sql}");
    }
    for sql in ["INSERT INTO t", "MERGE INTO t", "WITH x AS (SELECT 1) MERGE INTO t"] {
        assert!(
            scan(sql)[0].counts_rows(),
            "{sql}: may pause behind a row, when all are written"
        );
    }
    let name = |sql: &str| scan(sql)[0].name.clone().unwrap().to_string();
    assert_eq!(name("SAVEPOINT Mine"), "mine");
    assert_eq!(name("RELEASE SAVEPOINT \"Mine\""), "Mine");
    assert_eq!(name("ROLLBACK TRANSACTION TO a"), "a");
    assert_eq!(name("PREPARE p AS SELECT 1"), "p");
    assert_eq!(name("EXECUTE P(1)"), "p");
    assert_eq!(name("DEALLOCATE PREPARE p"), "p");
}

fn query(sql: &str) -> Vec<u8> {
    message(b'Q', format!("{sql}\0").as_bytes())
}

fn complete(tag: &str) -> Vec<u8> {
    message(b'C', format!("{tag}\0").as_bytes())
}

fn ready(status: u8) -> Vec<u8> {
    message(b'Z', &[status])
}

fn failure(code: &str) -> Vec<u8> {
    super::frames::error("ERROR", code, "no")
}

fn parse(name: &str, sql: &str) -> Vec<u8> {
    message(b'P', format!("{name}\0{sql}\0\0\0").as_bytes())
}

fn bind(portal: &str, statement: &str) -> Vec<u8> {
    message(b'B', format!("{portal}\0{statement}\0\0\0\0\0\0\0").as_bytes())
}

fn execute(portal: &str) -> Vec<u8> {
    message(b'E', format!("{portal}\0\0\0\0\0").as_bytes())
}

/// One turn of a conversation.
#[derive(Clone, Debug)]
enum Turn {
    Client(Vec<u8>),
    Server(Vec<u8>),
}

/// The events of a conversation as text; consecutive bytes of the same kind are joined.
#[derive(Debug, Default, PartialEq)]
struct FollowedConversation {
    events: Vec<String>,
    /// Whether following was given up; from then on bytes pass unchanged.
    unfollowed: bool,
    up: Vec<u8>,
    down: Vec<u8>,
}

/// Feeds a conversation to a follower, split into pieces of these sizes in turn.
fn hold(turns: &[Turn], pieces: &[usize]) -> FollowedConversation {
    let mut follower = ProtocolFollower::new(false);
    let mut followed = FollowedConversation::default();
    let mut sizes = pieces.iter().copied().cycle();
    let mut waiting = Vec::new();
    let login = Turn::Server([message(b'R', &[0; 4]), ready(b'I')].concat());
    for turn in std::iter::once(&login).chain(turns) {
        let (Turn::Client(bytes) | Turn::Server(bytes)) = turn;
        let mut rest = &bytes[..];
        while !rest.is_empty() {
            let (piece, more) = rest.split_at(sizes.next().unwrap_or(usize::MAX).clamp(1, rest.len()));
            rest = more;
            match turn {
                Turn::Client(_) => waiting.extend_from_slice(piece),
                Turn::Server(_) if followed.unfollowed => followed.down.extend_from_slice(piece),
                Turn::Server(_) => listen(&mut follower, piece, &mut followed),
            }
            if followed.unfollowed {
                followed.up.append(&mut waiting);
            } else {
                speak(&mut follower, &mut waiting, &mut followed);
            }
        }
    }
    followed
}

impl FollowedConversation {
    fn give_up(&mut self, follower: &mut ProtocolFollower, unfollowed: &UntrackedReason, up: &[u8], down: &[u8]) {
        self.events.push(format!("unfollowed {}", unfollowed.why));
        self.unfollowed = true;
        let (client, server) = follower.take_unforwarded();
        self.up.extend([&client, up].concat());
        self.down.extend([&server, down].concat());
    }
}

fn speak(follower: &mut ProtocolFollower, waiting: &mut Vec<u8>, followed: &mut FollowedConversation) {
    let bytes = std::mem::take(waiting);
    let mut input = &bytes[..];
    loop {
        match follower.client(&mut input) {
            Ok(None) => break,
            Ok(Some(ClientEvent::Forward(up) | ClientEvent::Rest(up, _) | ClientEvent::Leave(up))) => {
                followed.up.extend(up)
            }
            Ok(Some(ClientEvent::Flush(up))) => {
                followed.events.push(format!("release {}", followed.down.len()));
                followed.up.extend(up);
            }
            Ok(Some(ClientEvent::Ask(ask))) => {
                let operations: Vec<_> = ask.statements.iter().map(Statement::operation).collect();
                followed
                    .events
                    .push(format!("ask {operations:?} begins={}", ask.begins));
                followed.up.extend(follower.allow());
            }
            Err(unfollowed) => return followed.give_up(follower, &unfollowed, input, &[]),
        }
    }
    *waiting = input.to_vec();
}

fn listen(follower: &mut ProtocolFollower, piece: &[u8], followed: &mut FollowedConversation) {
    let mut input = piece;
    loop {
        match follower.server(&mut input) {
            Ok(None) => return,
            Ok(Some(ServerEvent::Answer(bytes, _))) => followed.down.extend(bytes),
            Ok(Some(ServerEvent::Release)) => followed.events.push(format!("release {}", followed.down.len())),
            Ok(Some(ServerEvent::Decided(decided))) => followed.events.push(format!("{decided:?}")),
            Ok(Some(ServerEvent::Began(statement))) => followed.events.push(format!("began {}", statement.operation())),
            Ok(Some(other)) => followed.events.push(format!("{other:?}")),
            Err(unfollowed) => return followed.give_up(follower, &unfollowed, &[], input),
        }
    }
}

/// Returns all bytes of a conversation: the client's, and the server's including its greeting.
fn said(turns: &[Turn]) -> (Vec<u8>, Vec<u8>) {
    let (mut up, mut down) = (Vec::new(), [message(b'R', &[0; 4]), ready(b'I')].concat());
    for turn in turns {
        match turn {
            Turn::Client(bytes) => up.extend(bytes),
            Turn::Server(bytes) => down.extend(bytes),
        }
    }
    (up, down)
}

/// Returns the decided transactions of a conversation, and the number of attempts that began.
fn decided(turns: &[Turn]) -> (Vec<String>, usize) {
    let followed = hold(turns, &[usize::MAX]);
    let begun = |e: &&String| e.contains("begins=true") || e.starts_with("began");
    let begun = followed.events.iter().filter(begun).count();
    let decided = followed
        .events
        .into_iter()
        .filter(|e| !e.contains("release") && !e.starts_with("ask") && !e.starts_with("began"));
    (decided.collect(), begun)
}

fn committed(rows: Option<u64>, uncounted: u64) -> String {
    let writes = TransactionWrites {
        rows,
        uncounted,
        ..TransactionWrites::default()
    };
    format!("{:?}", TransactionOutcome::Committed(writes))
}

fn failed(code: &str, only_read: bool) -> String {
    let code = code.into();
    format!("{:?}", TransactionOutcome::Failed { code, only_read })
}

/// Builds a conversation of one simple query and the server's answers to it.
fn simple(sql: &str, answers: &[Vec<u8>]) -> Vec<Turn> {
    vec![Turn::Client(query(sql)), Turn::Server(answers.concat())]
}

#[test]
fn writes_count_at_the_boundary_and_never_before() {
    let rolled_back = format!("{:?}", TransactionOutcome::RolledBack);
    for (turns, wanted, begun) in [
        (
            simple("INSERT INTO t VALUES (1)", &[complete("INSERT 0 1"), ready(b'I')]),
            vec![committed(Some(1), 0)],
            1,
        ),
        (
            simple("INSERT INTO t VALUES (1)", &[complete("INSERT 0 0"), ready(b'I')]),
            vec![committed(Some(0), 0)],
            1,
        ),
        (
            simple("SELECT 1", &[complete("SELECT 1"), ready(b'I')]),
            vec![committed(None, 0)],
            1,
        ),
        (
            simple("SELECT 1", &[failure("42703"), ready(b'I')]),
            vec![failed("42703", true)],
            1,
        ),
        (
            simple(
                "INSERT INTO t VALUES (1)",
                &[complete("INSERT 0 1"), failure("23505"), ready(b'I')],
            ),
            vec![failed("23505", false)],
            1,
        ),
        (
            simple(
                "INSERT INTO t VALUES (1); ROLLBACK",
                &[complete("INSERT 0 1"), complete("ROLLBACK"), ready(b'I')],
            ),
            vec![rolled_back.clone()],
            1,
        ),
        (
            simple(
                "INSERT INTO t VALUES (1); UPDATE t SET a = 1",
                &[complete("INSERT 0 1"), complete("UPDATE 3"), ready(b'I')],
            ),
            vec![committed(Some(4), 0)],
            1,
        ),
        (
            simple(
                "BEGIN; INSERT INTO t VALUES (1); COMMIT; SELECT 1/0",
                &[
                    complete("BEGIN"),
                    complete("INSERT 0 1"),
                    complete("COMMIT"),
                    failure("22012"),
                    ready(b'I'),
                ],
            ),
            vec![committed(Some(1), 0), failed("22012", true)],
            2,
        ),
        (
            simple(
                "BEGIN; INSERT INTO t VALUES (1); COMMIT AND CHAIN; DELETE FROM t; ROLLBACK",
                &[
                    complete("BEGIN"),
                    complete("INSERT 0 1"),
                    complete("COMMIT"),
                    complete("DELETE 1"),
                    complete("ROLLBACK"),
                    ready(b'I'),
                ],
            ),
            vec![committed(Some(1), 0), rolled_back.clone()],
            2,
        ),
        (
            simple(
                "WITH a AS (INSERT INTO t VALUES (1) RETURNING *) SELECT * FROM a",
                &[complete("SELECT 1"), ready(b'I')],
            ),
            vec![committed(None, 1)],
            1,
        ),
        (
            simple("CREATE TABLE u AS SELECT 1", &[complete("SELECT 1"), ready(b'I')]),
            vec![committed(None, 1)],
            1,
        ),
        (
            simple("SET a = 1", &[complete("SET"), ready(b'I')]),
            vec![committed(None, 0)],
            1,
        ),
        (simple("BEGIN", &[complete("BEGIN"), ready(b'T')]), vec![], 0),
        (simple("", &[message(b'I', &[]), ready(b'I')]), vec![], 0),
    ] {
        assert_eq!(decided(&turns), (wanted, begun), "{turns:?}");
    }
}

#[test]
fn rollback_to_a_savepoint_removes_later_writes() {
    let steps = [
        ("BEGIN", complete("BEGIN"), b'T'),
        ("INSERT INTO t VALUES (1)", complete("INSERT 0 1"), b'T'),
        ("SAVEPOINT a", complete("SAVEPOINT"), b'T'),
        ("INSERT INTO t VALUES (2)", complete("INSERT 0 1"), b'T'),
        ("INSERT INTO t VALUES (2)", failure("23505"), b'E'),
        ("ROLLBACK TO a", complete("ROLLBACK"), b'T'),
        ("INSERT INTO t VALUES (3)", complete("INSERT 0 1"), b'T'),
        ("COMMIT", complete("COMMIT"), b'I'),
    ];
    let turns: Vec<Turn> = steps
        .into_iter()
        .flat_map(|(sql, answer, status)| simple(sql, &[answer, ready(status)]))
        .collect();
    assert_eq!(decided(&turns), (vec![committed(Some(2), 0)], 1));
}

/// Returns a conversation that uses all parts of the protocol.
fn long() -> Vec<Turn> {
    let sync = message(b'S', &[]);
    let mut turns = vec![
        Turn::Client(
            [
                parse("s", "INSERT INTO t VALUES ($1)"),
                message(b'D', b"Ss\0"),
                sync.clone(),
            ]
            .concat(),
        ),
        Turn::Server(
            [
                message(b'1', &[]),
                message(b't', &[0, 0]),
                message(b'n', &[]),
                ready(b'I'),
            ]
            .concat(),
        ),
        Turn::Client(
            [
                bind("", "s"),
                execute(""),
                sync.clone(),
                bind("", "s"),
                execute(""),
                sync.clone(),
            ]
            .concat(),
        ),
        Turn::Server([message(b'2', &[]), complete("INSERT 0 1"), ready(b'I')].concat()),
        Turn::Server([message(b'2', &[]), failure("23505"), ready(b'I')].concat()),
        // A pipelined transaction, and a statement after its end.
        Turn::Client([parse("", "BEGIN"), bind("", ""), execute("")].concat()),
        Turn::Client(
            [
                bind("", "s"),
                execute(""),
                parse("", "COMMIT"),
                bind("", ""),
                execute(""),
            ]
            .concat(),
        ),
        Turn::Client([bind("", "s"), execute(""), sync.clone()].concat()),
        Turn::Server(
            [
                message(b'1', &[]),
                message(b'2', &[]),
                complete("BEGIN"),
                message(b'2', &[]),
                complete("INSERT 0 1"),
            ]
            .concat(),
        ),
        Turn::Server([message(b'1', &[]), message(b'2', &[]), complete("COMMIT")].concat()),
        Turn::Server([message(b'2', &[]), complete("INSERT 0 1"), ready(b'I')].concat()),
        // COPY as tokio-postgres sends it, with a Sync that the server ignores.
        Turn::Client([parse("", "COPY t FROM STDIN"), bind("", ""), execute(""), sync.clone()].concat()),
        Turn::Server([message(b'1', &[]), message(b'2', &[]), message(b'G', &[0, 0, 0])].concat()),
        Turn::Client(
            [
                message(b'd', b"1\n"),
                message(b'd', b"2\n"),
                message(b'c', &[]),
                sync.clone(),
            ]
            .concat(),
        ),
        Turn::Server([complete("COPY 2"), ready(b'I')].concat()),
        Turn::Client(query("COPY t FROM STDIN")),
        Turn::Server(message(b'G', &[0, 0, 0])),
        Turn::Client([message(b'd', b"x\n"), message(b'f', b"no\0")].concat()),
        Turn::Server([failure("57014"), ready(b'I')].concat()),
        Turn::Client(query("COPY t TO STDOUT")),
        Turn::Server(
            [
                message(b'H', &[0, 0, 0]),
                message(b'd', b"1\n"),
                message(b'c', &[]),
                complete("COPY 1"),
                ready(b'I'),
            ]
            .concat(),
        ),
        // Messages that the server sends without being asked.
        Turn::Server(message(b'S', b"application_name\0~alice\0")),
        Turn::Server(message(b'A', &[0, 0, 0, 1, b'c', 0, 0])),
        // Flush, an error, and messages that the server skips until Sync.
        Turn::Client(
            [
                parse("", "DELETE FROM t"),
                bind("", ""),
                execute(""),
                message(b'H', &[]),
            ]
            .concat(),
        ),
        Turn::Server([message(b'1', &[]), message(b'2', &[]), failure("57014")].concat()),
        Turn::Client([bind("", ""), execute(""), sync].concat()),
        Turn::Server(ready(b'I')),
        Turn::Client(message(b'F', &[0, 0, 0, 1, 0, 0, 0, 0, 0, 0])),
        Turn::Server([message(b'V', &[0, 0, 0, 0]), ready(b'I')].concat()),
        Turn::Client(query(&format!("SELECT '{}'; UPDATE t SET a = 1", "x;".repeat(70_000)))),
        Turn::Server(
            [
                message(b'D', &vec![0; 100_000]),
                complete("SELECT 1"),
                complete("UPDATE 5"),
                ready(b'I'),
            ]
            .concat(),
        ),
    ];
    turns.push(Turn::Client(message(b'X', &[])));
    turns
}

#[test]
fn a_long_conversation_is_followed() {
    let (decided, begun) = decided(&long());
    let wanted = vec![
        committed(Some(1), 0),
        failed("23505", false),
        committed(Some(1), 0),
        committed(Some(1), 0),
        committed(Some(2), 0),
        failed("57014", false),
        committed(None, 0),
        "Application(\"~alice\")".to_owned(),
        failed("57014", false),
        committed(None, 0),
        committed(Some(5), 0),
    ];
    assert_eq!((decided, begun), (wanted, 10));
}

#[test]
fn deallocated_names_are_forgotten() {
    let turn = |n: u32, sql: &str, tag: &str, body: &[u8]| {
        let sql = sql.replace('#', &n.to_string());
        let client = if tag.is_empty() {
            parse(&sql, "SELECT 1")
        } else {
            query(&sql)
        };
        let followed = if tag.is_empty() {
            message(b'1', body)
        } else {
            [complete(tag), ready(b'I')].concat()
        };
        [Turn::Client(client), Turn::Server(followed)]
    };
    // Like psycopg, which prepares by message and deallocates by SQL; and like connection poolers.
    let one_by_one =
        (0..12_000).flat_map(|n| [turn(n, "s#", "", &[]), turn(n, "DEALLOCATE \"s#\"", "DEALLOCATE", &[])]);
    let at_once = (0..12_000).flat_map(|n| {
        let all = if n % 9_000 == 0 { "DISCARD ALL" } else { "SHOW a" };
        [
            turn(n, "PREPARE s# AS SELECT 1", "PREPARE", &[]),
            turn(n, all, all, &[]),
        ]
    });
    for turns in [one_by_one.flatten().collect::<Vec<_>>(), at_once.flatten().collect()] {
        let followed = hold(&turns, &[usize::MAX]);
        assert!(
            !followed.events.iter().any(|event| event.starts_with("unfollowed")),
            "{:?}",
            followed.events.last()
        );
    }
}

#[test]
fn more_than_ten_thousand_names_or_savepoints_are_not_followed() {
    let exchange = |client, server| vec![Turn::Client(client), Turn::Server(server)];
    let statement = |n: u32| exchange(parse(&format!("s{n}"), "SELECT 1"), message(b'1', &[]));
    let portal = |n: u32| exchange(bind(&format!("p{n}"), ""), message(b'2', &[]));
    let savepoint = |n: u32| simple(&format!("SAVEPOINT s{n}"), &[complete("SAVEPOINT"), ready(b'T')]);
    let steps: [&dyn Fn(u32) -> Vec<Turn>; 3] = [&statement, &portal, &savepoint];
    for (kind, step) in steps.into_iter().enumerate() {
        for (count, is_given_up) in [(10_000, false), (10_002, true)] {
            let mut turns = simple("BEGIN", &[complete("BEGIN"), ready(b'T')]);
            turns.extend(
                exchange(parse("", "SELECT 1"), message(b'1', &[]))
                    .into_iter()
                    .filter(|_| kind == 1),
            );
            turns.extend((0..count).flat_map(step));
            assert_eq!(hold(&turns, &[usize::MAX]).unfollowed, is_given_up, "{kind} {count}");
        }
    }
}

#[test]
fn rules_see_16_kib_of_a_statement() {
    let sql = format!("SELECT {}", "x".repeat(17 << 10));
    assert_eq!(texts(&sql), [&sql[..16 << 10]]);
}

#[test]
fn every_byte_of_both_sides_passes_and_one_flush_is_added() {
    let followed = hold(&long(), &[usize::MAX]);
    let (up, down) = said(&long());
    assert_eq!(followed.down, down);
    let released = followed.events.iter().rfind(|e| e.starts_with("release")).unwrap();
    assert_eq!(*released, format!("release {}", down.len()));
    assert_eq!(followed.up.len(), up.len() + message(b'H', &[]).len());
}

#[test]
fn a_message_is_released_with_its_last_byte() {
    let greeting = message(b'R', b"\0\0\0\x0aSCRAM-SHA-256\0\0");
    let mut follower = ProtocolFollower::new(false);
    let mut followed = FollowedConversation::default();
    listen(&mut follower, &greeting, &mut followed);
    assert_eq!(followed.events, [format!("release {}", greeting.len())]);
    let notice = message(b'N', b"SNOTICE\0\0");
    let followed = hold(&[Turn::Server(notice)], &[3]);
    assert_eq!(
        followed.events.last(),
        Some(&format!("release {}", followed.down.len()))
    );
}

#[test]
fn channel_binding_is_hidden_from_clients_without_tls() {
    let offer = message(b'R', b"\0\0\0\x0aSCRAM-SHA-256-PLUS\0SCRAM-SHA-256\0\0");
    let mut followed = FollowedConversation::default();
    listen(&mut ProtocolFollower::new(true), &offer, &mut followed);
    assert_eq!(followed.down, message(b'R', b"\0\0\0\x0aSCRAM-SHA-256\0\0"));
    let mut followed = FollowedConversation::default();
    listen(&mut ProtocolFollower::new(false), &offer, &mut followed);
    assert_eq!(followed.down, offer);
}

#[test]
fn giving_up_has_a_reason() {
    for (turns, words) in [
        (vec![Turn::Client(message(b'Y', b"and more"))], "unexpected type 'Y'"),
        (vec![Turn::Client(vec![b'Q', 0, 0, 0, 3])], "3 bytes long"),
        (vec![Turn::Server(message(b'W', &[]))], "COPY in both directions"),
        (
            vec![Turn::Server(complete("INSERT 0 1"))],
            "came where the response to nothing was due",
        ),
        (
            simple("SELECT 1", &[complete("SELECT 1"), complete("SELECT 1")]),
            "that nobody sent",
        ),
        (vec![Turn::Client(message(b'B', b"no end"))], "has no end"),
    ] {
        let more = [Turn::Client(b"more".to_vec()), Turn::Server(b"more".to_vec())];
        let turns = [turns, more.to_vec()].concat();
        for pieces in [usize::MAX, 1] {
            let followed = hold(&turns, &[pieces]);
            let last = followed.events.last().unwrap();
            assert!(last.starts_with("unfollowed") && last.contains(words), "{last}");
            assert_eq!(
                (followed.up, followed.down),
                said(&turns),
                "{words}: every byte passes, once"
            );
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn how_bytes_are_cut_changes_nothing(pieces in prop::collection::vec(1_usize..200, 1..20), large in 1_usize..50_000) {
        let pieces = [pieces, vec![large]].concat();
        let (whole, cut) = (hold(&long(), &[usize::MAX]), hold(&long(), &pieces));
        prop_assert_eq!(whole, cut);
    }

    #[test]
    fn garbage_never_panics(
        turns in prop::collection::vec((any::<bool>(), prop::collection::vec(any::<u8>(), 0..300)), 0..20),
        at in 0_usize..40,
    ) {
        let mut conversation = long();
        for (client, bytes) in turns {
            let turn = if client { Turn::Client(bytes) } else { Turn::Server(bytes) };
            conversation.insert(at.min(conversation.len()), turn);
        }
        let followed = hold(&conversation, &[usize::MAX]);
        prop_assert!(!followed.unfollowed || followed.down == said(&conversation).1);
    }

    #[test]
    fn right_messages_in_any_order_never_panic(
        turns in prop::collection::vec((any::<bool>(), prop::sample::select(b"QPBDCEFHSXdcfpTDCEGHIZNAW123nstVvRK".to_vec()), ".{0,40}"), 0..60),
    ) {
        let conversation: Vec<Turn> = turns
            .into_iter()
            .map(|(client, tag, text)| {
                let bytes = message(tag, format!("{text}\0{text}\0\0\0\0\0").as_bytes());
                if client { Turn::Client(bytes) } else { Turn::Server(bytes) }
            })
            .collect();
        let followed = hold(&conversation, &[usize::MAX]);
        prop_assert!(!followed.unfollowed || followed.down == said(&conversation).1);
    }

    #[test]
    fn any_text_is_scanned_alike_in_pieces(sql in "[a-z'\"$;()/*\\- \n\\\\eE01]{0,80}", size in 1_usize..7) {
        let mut scanner = StatementScanner::new(false);
        let mut statements = Vec::new();
        for piece in sql.as_bytes().chunks(size) {
            scanner.feed(piece, |s| statements.push(s));
        }
        statements.extend(scanner.finish());
        prop_assert_eq!(statements, scan(&sql));
    }
}
