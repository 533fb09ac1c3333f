"""A PostgreSQL server for the length of a test. `need_postgres` in suite.sh finds its programs."""

import contextlib
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time

from ports import free_port

START_SECONDS = 120


def program(name):
    return pathlib.Path(os.environ["POSTGRES_BIN"], name)


@contextlib.contextmanager
def running(port=None, flags=(), files=None):
    """Runs an empty server on loopback that trusts every user, and yields its port.

    `files` has texts by name, which are put into the data folder, such as another `pg_hba.conf`.
    """
    port = port or free_port()
    with tempfile.TemporaryDirectory(prefix="ackdrop-postgres-") as folder:
        data, log = pathlib.Path(folder, "data"), pathlib.Path(folder, "log")
        options = {"cwd": "/"}
        # The server refuses to run as root.
        if os.geteuid() == 0:
            shutil.chown(folder, "nobody")
            options.update(user="nobody", extra_groups=[])
        initdb = [program("initdb"), "-D", data, "-U", "postgres", "-A", "trust", "-N", "-E", "UTF8"]
        subprocess.run(initdb, stdout=subprocess.DEVNULL, check=True, **options)
        for name, text in (files or {}).items():
            (data / name).write_text(text)
            # The server refuses a key that others can read.
            (data / name).chmod(0o600)
            shutil.chown(data / name, data.stat().st_uid)
        command = [program("postgres"), "-D", data, f"--port={port}", "--listen_addresses=127.0.0.1"]
        command += ["--unix_socket_directories=", "--fsync=off", "--max_connections=200", *flags]
        with log.open("w") as output:
            server = subprocess.Popen(command, stdout=output, stderr=output, **options)
        try:
            limit = time.monotonic() + START_SECONDS
            while subprocess.run([program("pg_isready"), "-q", "-h", "127.0.0.1", "-p", str(port)], check=False).returncode:
                if server.poll() is not None or time.monotonic() > limit:
                    raise RuntimeError(f"PostgreSQL did not start: {log.read_text()}")
                time.sleep(0.05)
            yield port
        finally:
            # An immediate shutdown, because the data is thrown away.
            server.send_signal(signal.SIGQUIT)
            server.wait(30)


def client(port, query, database="postgres", user="postgres"):
    """Returns the command that runs statements."""
    command = [program("psql"), "-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", str(port)]
    return [*map(str, command), "-U", user, "-d", database, "-c", query]


def sql(port, query, database="postgres", user="postgres"):
    """Runs statements, and returns their rows as lines."""
    done = subprocess.run(client(port, query, database, user), capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{query}: {done.stderr.strip()}")
    return done.stdout.strip()
