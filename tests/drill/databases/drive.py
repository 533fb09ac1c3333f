"""Drills flawed and safe jobs by what they do to a database. A direct query checks each label.

    drive.py [NAME…]     only the cases whose names contain one of these

Each case has its own database, folder and ports.
"""

import contextlib
import datetime
import json
import pathlib
import shlex
import sys
import tempfile
from functools import partial

import column_types
import frameworks
import lifecycle
from drills import APP, add_user, app_env, command, differences, expect_truth, judged, refused, run, scenarios, served
from engines import LOGIN, PASSWORD, SECRET, MariaDb, Postgres, Sqlite, certificates
from ports import free_port
from runner import IS_FULL, check, finish, in_parallel
from serving import Ackdrop

# A drill mostly waits.
DRILLS_AT_ONCE = 10
CREDITS = "SELECT credits FROM users", "60", "120"
COINS = "SELECT {coins} FROM users", "65", "125"
MONTHS = "SELECT CASE WHEN paid_until > '{in_45_days}' THEN 2 WHEN paid_until > '{in_15_days}' THEN 1 END FROM users", "1", "2"
# For each handler of app.py: its verdict, the field that shows it, and a query with its values after one and two deliveries.
HANDLERS = {
    "grants_each_time": ("duplicate", "users.credits", CREDITS),
    "unique_key": ("safe", "users.credits", CREDITS),
    "check_then_insert": ("duplicate", "users.credits", CREDITS),
    "json_each_time": ("duplicate", "users.wallet.coins", COINS),
    "json_guarded": ("safe", "users.wallet.coins", COINS),
    "extends_each_time": ("duplicate", "users.paid_until", MONTHS),
    "sets_the_end": ("safe", "users.paid_until", MONTHS),
    "next_plan": ("diverged", "users.plan", ("SELECT plan FROM users", "silver", "gold")),
}
# Without --full, these run on one kind of database.
ONLY_ON = {"json_guarded": MariaDb, "sets_the_end": Postgres}
FEWER = [] if IS_FULL else ["--skip", "redelivered-last"]
SENTENCE = "When the event arrives again, users.credits rises by 120, not 60."
GRANT = "UPDATE users SET credits = credits + 60 WHERE id = {run}"


def expect_label(database, name, report):
    verdict, field, (query, once, twice) = HANDLERS[name]
    days = {f"in_{days}_days": datetime.date.today() + datetime.timedelta(days) for days in (15, 45)}
    expect_truth(database, verdict, query.format(coins=database.coins, **days), once, twice)
    assert field in report["data"]["compared"], report["data"]
    assert differences(report).get(field, "safe") == verdict, differences(report)


def handler(name, database):
    env = {**app_env(database), "LOGS_EVENTS": "1"}
    flags = [*served(database, name), "--database", database.url(), *FEWER]
    report = judged(database.folder, HANDLERS[name][0], *flags, env=env)
    expect_label(database, name, report)
    assert {"name": "deliveries", "reason": "log"} in report["data"]["ignored"], report["data"]
    if name == "grants_each_time":
        assert SENTENCE in report["sentence"], report["sentence"]
        assert list(differences(report)) == ["users.credits"], differences(report)
    if name == "check_then_insert":
        assert scenarios(report) == {"twins"}, scenarios(report)


def as_command(name, database):
    job = command(database.folder, *APP, "once", name, "{run}")
    flags = [*add_user(database), "--database", database.url(), *FEWER, *job]
    expect_label(database, name, judged(database.folder, HANDLERS[name][0], *flags, env=app_env(database)))


def queued(name, database):
    flags = [*served(database, name, "queue"), "--database", database.url(), "--quiet", "2s"]
    expect_label(database, name, judged(database.folder, HANDLERS[name][0], *flags, env=app_env(database)))


def granting(database, url, *flags):
    """Returns the arguments of a short drill, whose job is the database's own client."""
    job = command(database.folder, *database.client(GRANT))
    return [*add_user(database), "--database", url, "--only", "redelivered-later", *flags, *job]


def expect_duplicate(database, url, *flags):
    """Reads the report for a terminal, unlike the other cases."""
    done = run(database.folder, *granting(database, url, *flags))
    assert done.returncode == 1 and "users.credits rises by 120, not 60." in done.stdout, done.stdout + done.stderr
    expect_truth(database, "duplicate", *CREDITS)


def expect_read(database, url):
    """Shows without a whole drill that a URL leads to the tables: the error for an unknown one lists them."""
    refused(database.folder, ["deliveries, jobs, ledger, payments, users"], *granting(database, url, "--watch", "nothing"))


def spellings(database):
    if isinstance(database, Sqlite):
        path = database.path
        urls = [f"file:./{path.name}?connection_limit=1", f"sqlite3:{path.name}", f"sqlite:///{path.name}", f"sqlite:///{path}"]
        urls += [f"sqlite+aiosqlite:///{path}", f"file:{path}"]
    else:
        of_server = {
            Postgres: [
                ("schema=public&connection_limit=5&pool_timeout=2&pgbouncer=true", "postgresql"),
                ("pool=5&encoding=unicode", "postgres"),
                ("", "postgresql+psycopg2"),
                ("ssl=disable", "postgresql+asyncpg"),
            ],
            MariaDb: [
                ("connection_limit=5&socket_timeout=3", "mysql"),
                ("pool=5&encoding=utf8mb4", "mysql2"),
                ("", "trilogy"),
                ("charset=utf8mb4", "mysql+pymysql"),
                ("", "mariadb+mariadbconnector"),
            ],
        }
        urls = [database.url(*spelling) for spelling in of_server[type(database)]]
        urls += [database.url(login=f"reader:{PASSWORD}"), database.url(host="localhost")]
    for url in urls:
        expect_read(database, url)


def wrong_addresses(database):
    def expect(causes, url):
        refused(database.folder, causes, *granting(database, url))

    if isinstance(database, Sqlite):
        expect(["missing.db"], "sqlite:missing.db")
        assert not (database.folder / "missing.db").exists(), "the drill has created the file"
        return
    port = free_port()
    expect([f"127.0.0.1:{port}", "refused"], database.url(port=port))
    cause = "password authentication failed" if isinstance(database, Postgres) else "Access denied"
    expect([cause, "reader"], database.url(login=f"{LOGIN}x"))
    expect([f"{database.name}x"], f"{database.url()}x")
    # This server has no TLS, and the drill must not go on without.
    expect(["TLS" if isinstance(database, Postgres) else "SSL"], database.url("sslmode=require"))


def printed_password(database):
    url, port = database.url(), free_port()
    script = f"echo cannot reach {shlex.quote(url)} with {shlex.quote(PASSWORD)} >&2; exit 3"
    target = [f"http://127.0.0.1:{port}/{{run}}", "--database", url]
    refused(database.folder, ["--app", "cannot reach"], *target, "--app", script)
    refused(database.folder, ["--setup", "cannot reach"], "--database", url, "--setup", script, *command(database.folder, "true"))


def config_file(database):
    """The setup has the URL too, and the command that repeats a scenario must not show it."""
    setup = f"URL='${{DATABASE_URL}}' {add_user(database)[1]}"
    settings = {"command": database.client(GRANT), "setup": setup, "database": "${DATABASE_URL}", "watch": ["users.credits"]}
    (database.folder / "drill.toml").write_text("".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items()))
    flags = ["--config", "drill.toml", *command(database.folder)[:-1]]
    report = judged(database.folder, "duplicate", *flags, env={"DATABASE_URL": database.url()})
    assert SECRET in database.url() and report["data"]["compared"] == ["users.credits"], report["data"]
    expect_truth(database, "duplicate", *CREDITS)


def tls(authorities, database):
    for name, text in authorities.items():
        (database.folder / name).write_text(text)
    is_postgres = isinstance(database, Postgres)
    full, by_authority = ("sslmode=verify-full&sslrootcert=", "sslmode=verify-ca&sslrootcert=")
    if not is_postgres:
        full, by_authority = ("ssl-mode=VERIFY_IDENTITY&ssl-ca=", "ssl-mode=VERIFY_CA&ssl-ca=")
    prisma = "sslaccept=strict&sslcert="
    for query in ("", "sslmode=require", f"{by_authority}right.crt", "sslaccept=accept_invalid_certs"):
        expect_read(database, database.url(query))
    expect_read(database, database.url(f"{prisma}right.crt", host="localhost"))
    for cause, query, host in (
        ("no encryption" if is_postgres else "ERROR", "sslmode=disable", "localhost"),
        ("certificate", f"{full}wrong.crt", "localhost"),
        ("certificate", f"{by_authority}wrong.crt", "localhost"),
        ("certificate", f"{prisma}wrong.crt", "localhost"),
        ("certificate", "sslmode=verify-full", "localhost"),
        # The certificate names only localhost.
        ("certificate", f"{full}right.crt", "127.0.0.1"),
        ("missing.crt", f"{full}missing.crt", "localhost"),
    ):
        refused(database.folder, [cause], *granting(database, database.url(query, host=host)))
    expect_duplicate(database, database.url(f"{full}right.crt", host="localhost"))


def unreadable_table(database):
    database.sql("CREATE TABLE salaries (amount integer); REVOKE SELECT ON salaries FROM reader")
    refused(database.folder, ["salaries", "permission denied", "--watch"], *granting(database, database.url()))
    database.sql("DELETE FROM users")
    expect_duplicate(database, database.url(), "--watch", "users")


def row_level_policy(database):
    database.sql("ALTER TABLE users ENABLE ROW LEVEL SECURITY; CREATE POLICY nobody ON users TO reader USING (false)")
    for flags in ([], ["--watch", "users.credits"]):
        refused(database.folder, ["table users", "row-level security"], *granting(database, database.url(), *flags))


def hidden_table(database):
    """MariaDB lists no table that a role cannot read. Here that is the one with the duplicate."""
    database.sql(f"REVOKE SELECT ON {database.name}.* FROM reader; GRANT SELECT ON payments TO reader")
    flags = [*served(database, "grants_each_time"), "--database", database.url()]
    refused(database.folder, ["SELECT", "--watch"], *flags, env=app_env(database))
    database.sql("DELETE FROM users; GRANT SELECT ON users TO reader")
    expect_duplicate(database, database.url(), "--watch", "users")


@contextlib.contextmanager
def relay(database):
    """Yields the flags for a server with a relay before the database, and the relay's port."""
    port = free_port()
    with Ackdrop("--relay", f"shop=127.0.0.1:{port},postgres://127.0.0.1:{database.port}") as server:
        yield ["--url", server.url], port


def relayed_insert(database):
    with relay(database) as (server, port):
        flags = [*served(database, "retried_insert"), *server, "--only", "no-answer", "--only", "redelivered-later"]
        report = judged(database.folder, "duplicate", *flags, "--database", database.url(), env=app_env(database, port))
    assert (differences(report), scenarios(report)) == ({"ledger": "duplicate"}, {"no-answer"}), report["findings"]
    expect_truth(database, "duplicate", "SELECT count(*) FROM ledger GROUP BY user_id", "1", "2")


def relayed_read_add_save(database):
    faults = {"no-answer", "commit-fails", "killed"}
    only = [] if IS_FULL else [f"--only={fault}" for fault in faults]
    with relay(database) as (server, port):
        flags = [*served(database, "read_add_save"), *server, *only, "--database", database.url()]
        report = judged(database.folder, "safe", *flags, env=app_env(database, port))
    tried = {cell["fault"] for cell in report["cells"] if cell["tried"]}
    assert faults <= tried, tried
    assert "users.credits" in report["data"]["compared"], report["data"]
    expect_truth(database, "safe", *CREDITS)


def address_of_relay(database):
    with relay(database) as (server, port):
        flags = [*server, "--database", database.url(port=port), "--", *database.client(GRANT)]
        refused(database.folder, ["relay", str(database.port)], *flags)


def cases(authorities):
    """Yields the name of each case, its kind of database, its function, and the options of its database. Long ones come first."""
    if IS_FULL:
        for verdict, name in (("duplicate", "grants_each_time"), ("safe", "unique_key")):
            yield f"an n8n workflow is {verdict}", Postgres, partial(frameworks.n8n, verdict), {}
            yield f"Django is {verdict}", Postgres, partial(frameworks.django, verdict), {"schema": "SELECT 1"}
            yield f"Sequelize is {verdict}", MariaDb, partial(frameworks.sequelize, verdict), {"schema": "SELECT 1"}
            yield f"a worker that writes after the response is {verdict}", Postgres, partial(queued, name), {}
            yield f"--state is {verdict}", frameworks.Redis, partial(frameworks.redis, verdict), {}
    yield "behind a relay, a guarded read-add-save is safe", Postgres, relayed_read_add_save, {}
    yield "behind a relay, a retried insert is a duplicate", Postgres, relayed_insert, {}
    for engine in (Postgres, MariaDb):
        yield "a server that demands TLS", engine, partial(tls, authorities), {"has_tls": True}
    for name in ("grants_each_time", "unique_key"):
        yield f"the command {name} is {HANDLERS[name][0]}", Sqlite, partial(as_command, name), {}
    for engine in (Postgres, MariaDb, Sqlite):
        for name, (verdict, _, _) in HANDLERS.items():
            if IS_FULL or ONLY_ON.get(name, engine) is engine:
                yield f"{name} is {verdict}", engine, partial(handler, name), {}
        for verdict in ("duplicate", "safe") if IS_FULL else ("duplicate",):
            schema = column_types.KINDS[engine].schema
            yield f"types and odd names are {verdict}", engine, partial(column_types.drill, verdict), {"schema": schema}
    for name, function in lifecycle.CASES.items():
        yield name, Sqlite, function, {}
    yield "a config file with a variable", MariaDb, config_file, {}
    yield "an unreadable table is refused, unless --watch leaves it out", Postgres, unreadable_table, {}
    yield "a role that sees only some tables needs --watch", MariaDb, hidden_table, {}
    for engine in (Postgres, MariaDb, Sqlite):
        yield "the URLs of Prisma, Rails and SQLAlchemy", engine, spellings, {}
        yield "a wrong address or login is refused", engine, wrong_addresses, {}
    yield "a row-level policy is refused", Postgres, row_level_policy, {}
    yield "the address of a relay is refused", Postgres, address_of_relay, {}
    yield "a password that a command prints is hidden", Postgres, printed_password, {}


def run_case(engine, function, port, schema):
    with tempfile.TemporaryDirectory(prefix="ackdrop-databases-") as folder:
        function(engine(pathlib.Path(folder), port, schema))


def main(names):
    files, right, wrong = certificates()
    ports, runs = {}, []
    with contextlib.ExitStack() as stack:
        for name, engine, function, options in cases({"right.crt": right, "wrong.crt": wrong}):
            name, server = f"{engine.label}: {name}", (engine, options.get("has_tls"))
            if names and not any(part in name for part in names):
                continue
            if server not in ports and hasattr(engine, "server"):
                ports[server] = stack.enter_context(engine.server(files if options.get("has_tls") else None))
            runs.append((name, run_case, engine, function, ports.get(server), options.get("schema")))
        in_parallel(lambda one: check(*one), runs, DRILLS_AT_ONCE)
    finish()


if __name__ == "__main__":
    main(sys.argv[1:])
