//! What statements are taken to do, without a server.

use proptest::prelude::*;

use super::super::scanner::StatementScanner;
use super::{Action, Change, ColumnValue, SqlValue, Statement, WrittenNumbers, changes};

fn statement(sql: &str, parameters: &[&str]) -> Statement {
    let mut scanner = StatementScanner::new(false);
    scanner.feed(sql.as_bytes(), |_| {});
    Statement {
        parameters: parameters.iter().map(|text| SqlValue::from_text(text)).collect(),
        ..scanner.finish().unwrap()
    }
}

fn change(sql: &str, parameters: &[&str]) -> Change {
    let [change] = changes(&statement(sql, parameters), Some(1)).try_into().expect(sql);
    change
}

#[track_caller]
fn expect(action: Action, statements: &str) {
    for sql in statements.lines().map(str::trim) {
        let sql = match sql.strip_prefix("SET ") {
            Some(assignments) => format!("UPDATE t SET {assignments} WHERE id = 1"),
            None => sql.to_owned(),
        };
        let found = change(&sql, &["5", "text", r#"{"a": 1}"#, "0"]);
        let table = found.target.trim_start_matches("public.");
        assert_eq!((found.action, table), (action, "t"), "{sql}");
    }
}

fn numbers(sql: &str, parameters: &[&str]) -> WrittenNumbers {
    change(sql, parameters).numbers.expect(sql)
}

#[test]
fn a_statement_that_adds_to_a_column_is_an_increment() {
    expect(
        Action::Created,
        r#"SET x = x + 1
        SET x=x-$1
        SET x=-1+x
        SET x = 1 + x
        SET x = x * 2
        SET a = 'it''s, where', x = /* a /* b */ */ COALESCE(x, 0) + $1
        SET "X" = ("public"."t"."X" + $1)
        SET x = GREATEST(x - 1, 0)
        SET x = (x::numeric(10, 2) + $1::double precision)::int
        SET x = CAST(x AS int) + 1
        SET x = CASE WHEN x IS NULL THEN 1 ELSE x + 1 END
        SET x = CASE id WHEN 1 THEN x + 1 ELSE x END
        SET (a, x) = (1, x + 1)
        SET (a, x) = ROW(1, x + 1)
        SET x = x || $2
        SET x = $$a,b$$ || x
        SET x = array_append(x, $1)
        SET x = x - interval '1 day'
        SET a = b IS DISTINCT FROM c, x = x + 1
        SET conversions = conversions + 1
        SET entries = entries + 1
        SET paid_attempts = paid_attempts + 1
        UPDATE ONLY public.t AS u SET x = u.x + v.n FROM (VALUES (1)) v (n)
        INSERT INTO t (id, x) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET x = t.x + EXCLUDED.x
        INSERT INTO t AS u VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET x = EXCLUDED.x + u.x
        MERGE INTO t u USING s ON u.id = s.id WHEN MATCHED THEN UPDATE SET x = u.x + s.x WHEN NOT MATCHED THEN INSERT VALUES (1)
        WITH n AS (SELECT id FROM t FOR UPDATE SKIP LOCKED) UPDATE t SET x = x + 1 FROM n
        WITH u AS (UPDATE t SET x = x + 1 RETURNING x) SELECT x FROM u
        WITH c AS (INSERT INTO claims VALUES (1) ON CONFLICT DO NOTHING RETURNING 1) UPDATE t SET x = x + 1 FROM c"#,
    );
}

#[test]
fn a_statement_that_gives_the_same_again_is_an_update() {
    expect(
        Action::Changed,
        r#"SET x = $1
        SET x = 'x + 1', y = E'\', x = x + 1'
        SET x = x
        SET x = y + 1
        SET x = x + $4
        SET x = COALESCE(x, $1)
        SET x = COALESCE($1, x)
        SET x = GREATEST(x, $1 + 1)
        SET x = x OR $1
        SET x = x | 4
        SET x = jsonb_set(x, '{a}', $3)
        SET x = array_remove(x, $1)
        SET date = $2::date + 1, text = CAST($2 AS text) || 'a'
        SET x = CASE WHEN x = 'new' THEN 'paid' ELSE x END
        SET state = 'done', done_at = CASE WHEN state = 'done' THEN done_at ELSE now() END
        SET x = (SELECT sum(i.x) + 1 FROM items i WHERE i.t_id = t.id)
        SET attempts = attempts + 1, "retryCount" = "retryCount" + 1, delay = attempts * 2
        UPDATE t SET x = s.x + 1 FROM s WHERE s.id = t.id
        UPDATE t SET state = 'taken', seen = current_timestamp FROM (SELECT id FROM t WHERE seen IS NULL) n RETURNING x + 1
        INSERT INTO t (id, x) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET x = EXCLUDED.x + 1
        INSERT INTO t (id, x) VALUES (1, 2) ON CONFLICT (id) DO UPDATE SET x = COALESCE(t.x, EXCLUDED.x)
        MERGE INTO t USING s ON t.id = s.id WHEN MATCHED THEN UPDATE SET x = s.x
        WITH u AS (UPDATE t SET x = 1) SELECT 1"#,
    );
}

#[test]
fn a_statement_whose_repeat_depends_on_the_data_is_unknown() {
    expect(
        Action::Unknown,
        r#"SET x = f(x)
        SET x = NOT x
        SET x = (x + 1) % 3
        SET x = x || $3
        SET x = x || jsonb_build_object('a', 1)
        SET x = x - 'key'
        SET x = jsonb_set(x, '{n}', to_jsonb((x->>'n')::int + 1))
        SET x = array_append(array_remove(x, $1), $1)
        SET x = CASE WHEN x = 'a' THEN 'b' ELSE 'c' END
        SET x = CASE WHEN event = $2 THEN x ELSE x + 1 END, event = $2
        SET x = x + CASE WHEN event = $2 THEN 0 ELSE 1 END, event = $2
        SET x = x + (SELECT count(*) FROM claimed)
        SET x = (SELECT o.x FROM t o WHERE o.id = 1) + 1
        SET (a, x) = (SELECT a, x + 1)
        SET previous = x, x = $1
        SET x = $9
        WITH old AS (SELECT x AS was FROM t) UPDATE t SET x = was + 1 FROM old
        INSERT INTO t SELECT id, x + 1 FROM t ON CONFLICT (id) DO UPDATE SET x = EXCLUDED.x
        MERGE INTO t USING s ON true WHEN MATCHED AND t.e <> s.e THEN UPDATE SET x = t.x + 1 WHEN MATCHED THEN UPDATE SET y = 1
        WITH u AS (UPDATE t SET x = x + 1 RETURNING x) SELECT count(*) FROM u
        CALL t(1)"#,
    );
    let (long, deep) = ("a".repeat(20_000), "(".repeat(100) + "1" + &")".repeat(100));
    expect(Action::Unknown, &format!("SET a = '{long}', x = x + 1\nSET x = {deep}"));
    let insert = format!("INSERT INTO t VALUES ('{long}')");
    expect(Action::Created, &insert);
    expect(
        Action::Unknown,
        &format!("{insert} ON CONFLICT (a) DO UPDATE SET x = 1"),
    );
}

#[test]
fn each_part_of_a_statement_is_a_change_unless_it_has_no_rows() {
    let targets = |sql, rows| {
        let found = changes(&statement(sql, &[]), rows).into_iter();
        found.map(|change| (change.target, change.action)).collect::<Vec<_>>()
    };
    let logged = "WITH u AS (UPDATE t SET x = x + 1 RETURNING x) INSERT INTO log SELECT x FROM u";
    let both = [("log".to_owned(), Action::Created), ("t".to_owned(), Action::Created)];
    assert_eq!(targets(logged, Some(1)), both);
    assert_eq!(targets(logged, Some(0)), []);
    let unguarded = "WITH u AS (UPDATE t SET x = x + 1) INSERT INTO log VALUES (1) ON CONFLICT DO NOTHING";
    assert_eq!(targets(unguarded, Some(0)), [("t".to_owned(), Action::Unknown)]);
    assert_eq!(targets("DELETE FROM t", Some(1)), [("t".to_owned(), Action::Deleted)]);
    assert_eq!(targets("CREATE TABLE IF NOT EXISTS t (a int)", None), []);
}

#[test]
fn an_execute_does_what_its_prepared_statement_does() {
    let executed = |prepared, sql| changes(&statement(prepared, &[]).executed(&statement(sql, &[])), Some(1)).remove(0);
    let added = executed("PREPARE p (int) AS UPDATE t SET x = x + $1", "EXECUTE p(5)");
    assert_eq!((added.action, added.target.as_str()), (Action::Created, "t"));
    let set = executed("PREPARE p AS UPDATE t SET x = $1", "EXECUTE p(70)");
    assert_eq!(set.numbers, Some(numbers("UPDATE t SET x = 70", &[])));
}

#[test]
fn the_hashes_of_a_write_differ_only_with_its_numbers_and_rows() {
    let first = numbers(
        "UPDATE t SET x = 70, at = '2031-01-01 10:00', by = 'a' WHERE id = 1",
        &[],
    );
    assert_eq!(first.columns.keys().collect::<Vec<_>>(), ["x"]);
    for same in [
        "UPDATE t SET x = $1, at = $2, by = 'b' WHERE id = $3 AND x = 10",
        "INSERT INTO t (id, x, y) VALUES ($3, $1, 9) ON CONFLICT (id) DO UPDATE SET x = EXCLUDED.x",
    ] {
        assert_eq!(numbers(same, &["70", "2031-01-01 10:01", "1"]), first, "{same}");
    }
    for sql in [
        "UPDATE t SET x = $1",
        "UPDATE t SET x = v.x FROM (VALUES ($1)) v (x)",
        "INSERT INTO t VALUES (1, $1) ON CONFLICT (id) DO UPDATE SET x = EXCLUDED.x",
        "MERGE INTO t USING (SELECT $1 AS x) s ON true WHEN MATCHED THEN UPDATE SET x = s.x",
    ] {
        assert_ne!(numbers(sql, &["70"]), numbers(sql, &["130"]), "{sql}");
    }
    assert_ne!(numbers("UPDATE t SET x = -70 WHERE id = 1", &[]), first);
    assert_ne!(numbers("UPDATE t SET x = 70 WHERE id = 2", &[]).rows, first.rows);
    let marks = numbers("UPDATE t SET attempts = attempts + 1, owner = NULL", &[]).columns;
    assert_eq!(
        marks.into_values().collect::<Vec<_>>(),
        [ColumnValue::Added, ColumnValue::Cleared]
    );
}

proptest! {
    #[test]
    fn no_text_causes_a_panic(
        start in "UPDATE t SET x = |INSERT INTO t |WITH |MERGE INTO t ",
        rest in r#"( ?(x|t|é|1|\$1|\$0|CASE|WHEN|THEN|END|SET|AS|FROM|OR|ON CONFLICT|DO UPDATE|VALUES|::|[-+*/|=,.()\[\]'"$\\])){0,16}"#,
    ) {
        changes(&statement(&format!("{start}{rest}"), &["1"]), Some(1));
    }
}
