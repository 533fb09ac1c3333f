"""Runs the script in the argument against a PostgreSQL server, and against ackdrop's relay before it."""

import subprocess
import sys

import postgres
from ports import free_port
from serving import Ackdrop

relay = free_port()
with postgres.running() as port, Ackdrop("--relay", f"pg=127.0.0.1:{relay},postgres://127.0.0.1:{port}") as ackdrop:
    command = ["node", sys.argv[1], str(port), str(relay), ackdrop.url]
    sys.exit(subprocess.run(command, timeout=120, check=False).returncode)
