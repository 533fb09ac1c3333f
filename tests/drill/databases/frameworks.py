"""The cases of --full: applications whose ORM makes the tables, Redis, and n8n. Each is `duplicate`, or with its guard `safe`."""

import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import time

from drills import HERE, add_user, command, differences, expect_truth, judged, stripe_event
from ports import free_port, listens


def expect_field(report, verdict, field):
    assert field in report["data"]["compared"], report["data"]
    assert differences(report) == ({} if verdict == "safe" else {field: verdict}), differences(report)


def application(verdict, database, program, env, table):
    """Drills a program whose `add-user` prints the id that its database has chosen."""
    port = free_port()
    env = {**env, "GUARDED": "1" if verdict == "safe" else "", "DATABASE_PORT": str(database.port), "DATABASE": database.name}
    flags = ["--app", shlex.join([*program, "serve", str(port)]), "--setup", shlex.join([*program, "add-user", "{run}"])]
    report = judged(database.folder, verdict, *stripe_event(port, "{setup.id}"), *flags, "--database", database.url(), env=env)
    expect_field(report, verdict, f"{table}.credits")
    expect_truth(database, verdict, f"SELECT credits FROM {table}", "60", "120")


def django(verdict, database):
    program = [f"{os.environ['DJANGO_FOLDER']}/bin/python", "-B", str(HERE / "django/shop.py")]
    application(verdict, database, program, {}, "shop_wallet")


def sequelize(verdict, database):
    env = {"NODE_PATH": f"{os.environ['SEQUELIZE_FOLDER']}/node_modules"}
    application(verdict, database, ["node", str(HERE / "sequelize/shop.cjs")], env, "Users")


class Redis:
    label = "Redis"

    def __init__(self, folder, port, _schema):
        self.folder, self.client = folder, ["redis-cli", "-h", "127.0.0.1", "-p", str(port)]

    @staticmethod
    @contextlib.contextmanager
    def server(_certificates):
        port = free_port()
        words = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]
        with subprocess.Popen(words, stdout=subprocess.DEVNULL) as server:
            try:
                while not listens(port):
                    assert server.poll() is None, "Redis did not start"
                    time.sleep(0.05)
                yield port
            finally:
                server.kill()

    def sql(self, pattern):
        """Returns the values of the keys that match."""
        script = "return redis.call('mget', unpack(redis.call('keys', ARGV[1])))"
        return subprocess.run([*self.client, "eval", script, "0", pattern], capture_output=True, text=True, check=True).stdout


def redis(verdict, store):
    key, script = f"{verdict}:{{run}}", "redis.call('incrby', KEYS[1], 60)"
    if verdict == "safe":
        script = f"if redis.call('set', KEYS[2], 1, 'NX') then {script} end"
    job = command(store.folder, *store.client, "eval", script, "2", key, f"paid:{key}")
    report = judged(store.folder, verdict, "--state", shlex.join([*store.client, "get", key]), *job)
    assert verdict == "safe" or "rises by 120, not 60" in report["sentence"], report["sentence"]
    expect_truth(store, verdict, f"{verdict}:*", "60", "120")


def n8n(verdict, database):
    folder, installed = database.folder, pathlib.Path(os.environ["N8N_FOLDER"])
    # The drill finds n8n where an earlier drill would have installed it.
    version = json.loads((installed / "node_modules/n8n/package.json").read_text())["version"]
    (folder / "ackdrop").mkdir()
    (folder / f"ackdrop/n8n-{version}").symlink_to(installed)
    workflow = (HERE / "credits.json").read_text()
    guard = " AND EXISTS (SELECT FROM claim)"
    assert guard in workflow
    (folder / "credits.json").write_text(workflow if verdict == "safe" else workflow.replace(guard, ""))
    login = {"host": "127.0.0.1", "port": database.port, "database": database.name, "user": "postgres", "ssl": "disable"}
    (folder / "credentials.json").write_text(json.dumps([{"name": "Shop", "type": "postgres", "data": login}]))
    flags = ["--n8n", version, "--credentials", "credentials.json", "-d", '{"user": "{run}", "order": "order-{run}"}']
    report = judged(folder, verdict, "credits.json", *flags, *add_user(database), "--database", database.url())
    expect_field(report, verdict, "users.credits")
    expect_truth(database, verdict, "SELECT credits FROM users", "60", "120")
