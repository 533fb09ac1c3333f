"""A MariaDB server for the length of a test. `need_mariadb` in suite.sh finds its programs."""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import time

from ports import free_port

START_SECONDS = 120
# The data is small, and is thrown away.
SETTINGS = ["--innodb-log-file-size=8M", "--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=0"]


@contextlib.contextmanager
def running(flags=(), files=None):
    """Runs an empty server on loopback whose root has no password, and yields its port.

    `files` has texts by name, which are put into the data folder. A relative path in `flags` begins there.
    """
    port = free_port()
    with tempfile.TemporaryDirectory(prefix="ackdrop-mariadb-") as folder:
        data, log = pathlib.Path(folder, "data"), pathlib.Path(folder, "log")
        options = {"cwd": "/"}
        # The server refuses to run as root.
        if os.geteuid() == 0:
            shutil.chown(folder, "nobody")
            options.update(user="nobody", extra_groups=[])
        common = ["--no-defaults", f"--datadir={data}", f"--tmpdir={folder}", "--skip-name-resolve", *SETTINGS]
        install = ["mariadb-install-db", *common, "--auth-root-authentication-method=normal", "--skip-test-db"]
        installed = subprocess.run(install, capture_output=True, text=True, check=False, **options)
        if installed.returncode:
            raise RuntimeError(f"mariadb-install-db failed: {installed.stdout}{installed.stderr}")
        for name, text in (files or {}).items():
            (data / name).write_text(text)
        command = ["mariadbd", *common, f"--port={port}", "--bind-address=127.0.0.1", f"--socket={folder}/socket"]
        with log.open("w") as output:
            server = subprocess.Popen(
                [*command, "--character-set-server=utf8mb4", *flags], stdout=output, stderr=output, **options
            )
        try:
            limit = time.monotonic() + START_SECONDS
            while subprocess.run(client(port, "SELECT 1"), capture_output=True, check=False).returncode:
                if server.poll() is not None or time.monotonic() > limit:
                    raise RuntimeError(f"MariaDB did not start: {log.read_text()}")
                time.sleep(0.1)
            yield port
        finally:
            server.kill()
            server.wait(30)


def client(port, query, database="mysql"):
    """Returns the command that runs statements as root. It stops at the first error."""
    command = ["mariadb", "--no-defaults", "--batch", "--skip-column-names", "--default-character-set=utf8mb4"]
    return [*command, "--host=127.0.0.1", f"--port={port}", "--user=root", database, "--execute", query]


def sql(port, query, database="mysql"):
    """Runs statements, and returns their rows as lines."""
    done = subprocess.run(client(port, query, database), capture_output=True, text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"{query}: {done.stderr.strip()}")
    return done.stdout.strip()
