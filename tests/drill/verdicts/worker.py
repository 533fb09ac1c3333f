"""Runs one generated worker: `python3 -S worker.py SPEC ORDER`. It needs the variables of `ackdrop env`, and CASE_DIR."""

import sys

# Only an imported module is compiled once for all runs.
from sockets import main

sys.exit(main(*sys.argv[1:]))
