"""Duplicate: an insert is retried after any error, also if it has committed. It needs PostgreSQL behind a relay."""

import os
import subprocess
import sys

insert = f"BEGIN; INSERT INTO invoices VALUES ('{sys.argv[1]}', 1099)"
command = [f"{os.environ['POSTGRES_BIN']}/psql", "-Xq", "-v", "ON_ERROR_STOP=1", os.environ["DATABASE"]]
for _ in range(3):
    if subprocess.run([*command, "-c", insert, "-c", "COMMIT"], check=False).returncode == 0:
        sys.exit()
sys.exit("not stored")
