"""The three kinds of database. Each object is a new database, which the drill reads as a role that has only SELECT."""

import contextlib
import itertools
import pathlib
import sqlite3
import subprocess
import sys
import tempfile
import urllib.parse

import mariadb
import postgres

# This part of the password is the same however a URL encodes it.
SECRET = "Tr0ub4dor"
PASSWORD = f"{SECRET}@/#3"
LOGIN = f"reader:{urllib.parse.quote(PASSWORD, safe='')}"
SHOP = """
    CREATE TABLE users (
        id bigint PRIMARY KEY, credits integer NOT NULL DEFAULT 0, plan varchar(10) NOT NULL DEFAULT 'free',
        wallet {json} NOT NULL DEFAULT '{{"coins": 5, "payments": []}}', paid_until {time}, updated_at {time});
    CREATE TABLE payments (id varchar(100) PRIMARY KEY, user_id bigint NOT NULL, token varchar(36));
    CREATE TABLE ledger (id {serial}, user_id bigint NOT NULL REFERENCES users (id), payment varchar(100), amount integer);
    CREATE TABLE deliveries (id {serial}, event varchar(100), kind varchar(100));
    CREATE TABLE jobs (id {serial}, user_id bigint, payment varchar(100));
"""
_numbers = itertools.count()


class Database:
    def __init__(self, folder, port, schema=None):
        self.folder, self.port, self.name = folder, port, f"shop{next(_numbers)}"
        self.create(schema or SHOP.format(**self.types))

    def sql(self, query):
        done = subprocess.run(self.client(query), capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{query}: {done.stderr}"
        return done.stdout.strip()

    def url(self, query="", scheme=None, login=LOGIN, host="127.0.0.1", port=None):
        return f"{scheme or self.scheme}://{login}@{host}:{port or self.port}/{self.name}{query and '?'}{query}"


class Postgres(Database):
    label, scheme = "PostgreSQL", "postgres"
    types = {"json": "jsonb", "time": "timestamp", "serial": "bigserial PRIMARY KEY"}
    coins = "wallet ->> 'coins'"

    @staticmethod
    @contextlib.contextmanager
    def server(certificates=None):
        """Yields the port of a server that has no TLS, or with certificates of one that demands it."""
        kind = "hostssl" if certificates else "host"
        logins = f"{kind} all postgres 127.0.0.1/32 trust\n{kind} all reader 127.0.0.1/32 scram-sha-256\n"
        files = {"pg_hba.conf": logins, **(certificates or {})}
        with postgres.running(flags=["--ssl=on"] if certificates else [], files=files) as port:
            postgres.sql(port, f"SET password_encryption = 'scram-sha-256'; CREATE ROLE reader LOGIN PASSWORD '{PASSWORD}'")
            yield port

    def create(self, schema):
        postgres.sql(self.port, f"CREATE DATABASE {self.name}")
        grants = "GRANT SELECT ON TABLES TO reader", "GRANT USAGE ON SCHEMAS TO reader"
        self.sql("".join(f"ALTER DEFAULT PRIVILEGES {grant};" for grant in grants) + schema)

    def client(self, query):
        return postgres.client(self.port, query, self.name)

    def driver(self, port=None):
        address = {"host": "127.0.0.1", "port": port or self.port, "gssencmode": "disable"}
        return "psycopg", {**address, "user": "postgres", "dbname": self.name}


class MariaDb(Database):
    label, scheme = "MariaDB", "mysql"
    types = {"json": "json", "time": "datetime(6)", "serial": "bigint AUTO_INCREMENT PRIMARY KEY"}
    coins = "json_extract(wallet, '$.coins')"

    @staticmethod
    @contextlib.contextmanager
    def server(certificates=None):
        tls = ["--ssl-cert=server.crt", "--ssl-key=server.key", "--require-secure-transport=ON"]
        with mariadb.running(tls if certificates else ["--skip-ssl"], certificates) as port:
            mariadb.sql(port, f"CREATE USER reader IDENTIFIED BY '{PASSWORD}'")
            yield port

    def create(self, schema):
        mariadb.sql(self.port, f"CREATE DATABASE {self.name}; GRANT SELECT ON {self.name}.* TO reader; USE {self.name}; {schema}")

    def client(self, query):
        return mariadb.client(self.port, query, self.name)

    def driver(self):
        return "pymysql", {"host": "127.0.0.1", "port": self.port, "user": "root", "database": self.name, "ssl_disabled": True}


class Sqlite(Database):
    label = "SQLite"
    types = {"json": "text", "time": "text", "serial": "integer PRIMARY KEY"}
    coins = MariaDb.coins

    def create(self, schema):
        self.path = self.folder / f"{self.name}.db"
        with contextlib.closing(sqlite3.connect(self.path)) as connection:
            connection.executescript(schema)

    def sql(self, query):
        with contextlib.closing(sqlite3.connect(self.path)) as connection:
            return "\n".join(str(row[0]) for row in connection.execute(query))

    def client(self, query):
        script = "import sqlite3, sys; sqlite3.connect(sys.argv[1], 30).executescript(sys.argv[2])"
        return [sys.executable, "-S", "-c", script, str(self.path), query]

    def url(self):
        return f"sqlite:{self.path}"

    def driver(self):
        return "sqlite3", {"database": str(self.path), "timeout": 30, "isolation_level": None}


def certificates():
    """Returns the files of a server for `localhost`, the certificate of its authority, and that of another."""
    with tempfile.TemporaryDirectory() as folder:

        def issue(name, *flags):
            command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
            command += ["-days", "2", "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.crt", *flags]
            subprocess.run(command, cwd=folder, capture_output=True, check=True)
            return pathlib.Path(folder, f"{name}.crt").read_text()

        right, wrong = issue("right"), issue("wrong")
        extensions = ["-addext", "subjectAltName=DNS:localhost", "-addext", "basicConstraints=critical,CA:FALSE"]
        server = issue("server", "-CA", "right.crt", "-CAkey", "right.key", *extensions)
        return {"server.crt": server, "server.key": pathlib.Path(folder, "server.key").read_text()}, right, wrong
