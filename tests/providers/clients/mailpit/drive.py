"""Runs main.mjs with a running ackdrop.

    drive.py MAIN
"""

import subprocess
import sys

from serving import Ackdrop

with Ackdrop() as ackdrop:
    sys.exit(subprocess.run(["node", sys.argv[1], ackdrop.url, str(ackdrop.port)], timeout=120, check=False).returncode)
