"""Lets schemathesis call all that the OpenAPI document describes: no 5xx, no status that it does not name, and no answer unlike its schema."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import metrics


def check(ackdrop):
    # Otherwise most lists would be empty.
    metrics.traffic(ackdrop)
    command = [Path(sys.executable).with_name("schemathesis"), "run", f"{ackdrop.url}/_openapi.json", "--no-color"]
    command += ["--seed", "1", "--max-examples", "10", "--request-timeout", "20", "--generation-database", "none"]
    # The stream never ends.
    command += ["--exclude-path", "/_events/stream"]
    # No schema can say which texts are valid expectations, or which fields of a rule go together. So valid data may be refused.
    command += ["--exclude-checks", "positive_data_acceptance"]
    if not os.environ.get("SUITE_FULL"):
        command += ["--phases", "examples,fuzzing"]
    with tempfile.TemporaryDirectory() as folder:
        ended = subprocess.run(command, capture_output=True, text=True, cwd=folder, timeout=600, check=False)
    assert ended.returncode == 0, ended.stdout[-10_000:] + ended.stderr
