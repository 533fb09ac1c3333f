"""A job that changes a column of each type, in tables and columns with odd names."""

import collections
import shlex

from drills import command, differences, expect_truth, judged
from engines import MariaDb, Postgres, Sqlite
from runner import IS_FULL

# `fields` has what the job changes, and what a second delivery makes of each. `table` is the main table in SQL.
Kind = collections.namedtuple("Kind", "table schema job fields")
TWICE, OTHER, EITHER = {"duplicate"}, {"diverged"}, {"duplicate", "diverged"}
CLAIMS = "CREATE TABLE claims (id bigint PRIMARY KEY);"

POSTGRES = Kind(
    'billing."Odd ""Name"""',
    f'''{CLAIMS}
    CREATE SCHEMA billing;
    CREATE TYPE tier AS ENUM ('free', 'silver', 'gold');
    CREATE TABLE billing."Odd ""Name""" (
        id bigint PRIMARY KEY, "order" integer DEFAULT 0, "it's 100% größer" float8 DEFAULT 0.1,
        amount numeric(30, 2) DEFAULT 90071992547409930000, price money DEFAULT 1000, until timestamptz DEFAULT now(),
        day date DEFAULT current_date + 10, term interval DEFAULT '1 day', doc jsonb DEFAULT '{{"a": {{"n": 1}}}}',
        tags text[] DEFAULT ARRAY['a,"b'], bytes bytea DEFAULT '\\x00ff', flags bit(4) DEFAULT B'0001',
        token uuid DEFAULT md5('')::uuid, tier tier DEFAULT 'free',
        place point DEFAULT '(1,2)', address inet DEFAULT '127.0.0.1', span int4range DEFAULT '[1,5)',
        words tsvector DEFAULT 'a b', grid integer[][] DEFAULT ARRAY[[1], [2]], odd float8 DEFAULT 'NaN',
        never timestamptz DEFAULT 'infinity', plain json DEFAULT '[1]', label text COLLATE "C" DEFAULT 'a');
    CREATE TABLE entries (owner bigint, amount integer) PARTITION BY HASH (owner);
    CREATE TABLE entries_0 PARTITION OF entries FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE entries_1 PARTITION OF entries FOR VALUES WITH (MODULUS 2, REMAINDER 1);
    CREATE TABLE no_columns ();
    CREATE MATERIALIZED VIEW unfilled AS SELECT 1 AS one WITH NO DATA;
    ''',
    '''UPDATE billing."Odd ""Name""" SET
        "order" = "order" + 1, "it's 100% größer" = "it's 100% größer" + 0.2, amount = amount + 0.25,
        price = price + 2.5::money, until = until + interval '30 days', day = day + 30, term = term + interval '7 days',
        doc = jsonb_set(doc, ARRAY['a', 'n'], to_jsonb((doc -> 'a' ->> 'n')::int + 5)), tags = array_append(tags, 'paid'),
        bytes = bytes || '\\x80'::bytea, flags = flags << 1, token = md5(token::text)::uuid,
        tier = CASE tier WHEN 'free' THEN 'silver'::tier ELSE 'gold' END
    WHERE id = {run};
    INSERT INTO entries VALUES ({run}, 60);''',
    {
        "entries": TWICE,
        **{f'billing.Odd "Name".{name}': TWICE for name in ("order", "it's 100% größer", "amount", "price", "until", "day")},
        **{f'billing.Odd "Name".{name}': TWICE for name in ("term", "doc.a.n", "tags")},
        **{f'billing.Odd "Name".{name}': OTHER for name in ("bytes", "token", "tier")},
        'billing.Odd "Name".flags': EITHER,
    },
)

MARIADB = Kind(
    "`Odd ``Name`",
    f"""{CLAIMS}
    CREATE TABLE `Odd ``Name` (
        id bigint PRIMARY KEY, `order` integer DEFAULT 0, `it's #1; größer` double DEFAULT 0.1,
        amount decimal(30, 2) DEFAULT 90071992547409930000, large bigint unsigned DEFAULT 18446744073709551000,
        until timestamp DEFAULT current_timestamp, day date DEFAULT (current_date + INTERVAL 10 DAY),
        doc json DEFAULT '{{"a": {{"n": 1}}, "tags": []}}', bytes blob DEFAULT x'00ff', flags bit(4) DEFAULT b'0001',
        token uuid DEFAULT '123e4567-e89b-12d3-a456-426655440000', tier enum('free', 'silver', 'gold') DEFAULT 'free',
        place point DEFAULT point(1, 2), address inet6 DEFAULT '::1', days set('a', 'b') DEFAULT 'a,b',
        raw binary(16) DEFAULT x'ff', old varchar(9) CHARACTER SET latin1 DEFAULT 'é', never datetime DEFAULT '0000-00-00',
        label varchar(9) COLLATE utf8mb4_bin DEFAULT 'a', term time DEFAULT '100:00:00', born year DEFAULT 1999);
    CREATE TABLE entries (owner bigint, amount integer) PARTITION BY HASH (owner) PARTITIONS 2;
    """,
    """UPDATE `Odd ``Name` SET
        `order` = `order` + 1, `it's #1; größer` = `it's #1; größer` + 0.2, amount = amount + 0.25, large = large + 7,
        until = until + INTERVAL 30 DAY, day = day + INTERVAL 30 DAY,
        doc = json_array_append(json_set(doc, '$.a.n', json_extract(doc, '$.a.n') + 5), '$.tags', 'paid'),
        bytes = concat(bytes, x'80'), flags = flags << 1,
        token = concat('123e4567-e89b-12d3-a456-', left(md5(CAST(token AS char)), 12)),
        tier = CASE tier WHEN 'free' THEN 'silver' ELSE 'gold' END
    WHERE id = {run};
    INSERT INTO entries VALUES ({run}, 60);""",
    {
        "entries": TWICE,
        **{f"Odd `Name.{name}": TWICE for name in ("order", "it's #1; größer", "amount", "large", "until", "day")},
        **{f"Odd `Name.{name}": TWICE for name in ("doc.a.n", "doc.tags")},
        **{f"Odd `Name.{name}": OTHER for name in ("bytes", "token", "tier")},
        "Odd `Name.flags": EITHER,
    },
)

SQLITE = Kind(
    '"Odd ""Name"""',
    f'''PRAGMA journal_mode = WAL; {CLAIMS}
    CREATE TABLE "Odd ""Name""" (
        id integer PRIMARY KEY, "order" DEFAULT 0, "it's 100% größer" real DEFAULT 0.1, amount text DEFAULT '10.50',
        until DEFAULT CURRENT_TIMESTAMP, seconds integer DEFAULT (strftime('%s')), doc DEFAULT '{{"a": {{"n": 1}}, "tags": []}}',
        bytes blob DEFAULT x'00ff', double AS ("order" * 2), odd real DEFAULT 9e999, broken DEFAULT (CAST(x'ff' AS text))
    ) WITHOUT ROWID;
    CREATE TABLE entries (owner, amount);
    CREATE VIRTUAL TABLE search USING fts5 (words);
    ''',
    '''UPDATE "Odd ""Name""" SET
        "order" = "order" + 1, "it's 100% größer" = "it's 100% größer" + 0.2, amount = amount + 0.25,
        until = datetime(until, '+30 days'), seconds = seconds + 30 * 86400,
        doc = json_insert(json_set(doc, '$.a.n', json_extract(doc, '$.a.n') + 5), '$.tags[#]', 'paid'),
        bytes = CASE bytes WHEN x'00ff' THEN x'00fe' ELSE x'00fd' END
    WHERE id = {run};
    INSERT INTO entries VALUES ({run}, 60);''',
    {
        "entries": TWICE,
        **{f'Odd "Name".{name}': TWICE for name in ("order", "it's 100% größer", "amount", "until", "seconds")},
        **{f'Odd "Name".{name}': TWICE for name in ("doc.a.n", "doc.tags")},
        'Odd "Name".bytes': OTHER,
    },
)
KINDS = {Postgres: POSTGRES, MariaDb: MARIADB, Sqlite: SQLITE}


def drill(verdict, database):
    kind = KINDS[type(database)]
    # The client stops at a claim that is there already.
    claim = "INSERT INTO claims VALUES ({run});" if verdict == "safe" else ""
    job = command(database.folder, "sh", "-c", '"$@" || true', "-", *database.client(f"BEGIN; {claim} {kind.job} COMMIT"))
    setup = shlex.join(database.client(f"INSERT INTO {kind.table} (id) VALUES ({{run}})"))
    flags = ["--setup", setup, "--database", database.url(), *([] if IS_FULL else ["--only", "redelivered-later"])]
    report = judged(database.folder, verdict, *flags, *job)
    expect_truth(database, verdict, "SELECT count(*) FROM entries GROUP BY owner", "1", "2")
    missing = set(kind.fields) - set(report["data"]["compared"])
    assert not missing, f"{missing} are not compared: {report['data']}"
    if verdict != "safe":
        found = differences(report)
        wrong = {name: found.get(name) for name in {*found, *kind.fields} if found.get(name) not in kind.fields.get(name, ())}
        assert not wrong, f"wrong verdicts: {wrong}"
