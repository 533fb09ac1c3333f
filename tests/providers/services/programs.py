"""Runs the programs in sdks/ under a lost response, and drills them."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import threading
from pathlib import Path

from harness import same

from server import BIN

HERE = Path(__file__).resolve().parent
SETTINGS = {"function", "lose", "effects", "counts", "verdict", "seeds", "unmodelled", "drill", "advice"}
PATIENCE = 300
RUN = "4711"


def command(server, program):
    if program.suffix == ".py":
        # -P keeps this folder's modules from hiding an SDK's.
        return [f"{os.environ['PYTHON_SDKS']}/bin/python", "-BP", str(HERE / "launch.py"), str(program)]
    # Node looks for packages beside the importing file.
    folder = Path(tempfile.mkdtemp(dir=server.work))
    (folder / "node_modules").symlink_to(Path(os.environ["NODE_SDKS"]) / "node_modules")
    return ["node", str(HERE / "launch.mjs"), shutil.copy(program, folder)]


class Worker:
    """A program under `ackdrop env`. It serves all its cases in one scope, because an SDK takes seconds to load."""

    def __init__(self, mock, program):
        self.mock, server = mock, mock.server
        self.log = Path(tempfile.mkdtemp(dir=server.work)) / "log"
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [BIN, "env", "--url", server.url, "--scope", mock.scope, "--", *command(server, program)],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=log,
                text=True,
                env=server.env,
                start_new_session=True,
            )
        self.timer = threading.Timer(PATIENCE, self.kill)
        self.timer.start()

    def kill(self):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)

    def close(self):
        self.timer.cancel()
        self.kill()
        self.process.wait()

    def run(self, function, argument=RUN):
        """Returns the function's error, if any. Its first line is the name of the error's class."""
        if self.process.poll() is None:
            print(function, argument, file=self.process.stdin, flush=True)
        for line in self.process.stdout:
            if line.startswith("ended "):
                return json.loads(line.removeprefix("ended "))
        raise AssertionError(f"the program ended: {self.log.read_text()[-2000:]}")


def prepare(mock, case):
    same(set(case) - SETTINGS, set(), "the set of unknown settings")
    for path, fields in case.get("seeds", {}).items():
        mock.seed(path, fields)


def check_counts(worker, name, case):
    mock, function = worker.mock, case.get("function", name)
    mock.admin("POST", "/_reset")
    prepare(mock, case)
    mock.fault(**({"operation": case["lose"]} if "lose" in case else {}))
    # As in a drill, a job that fails runs once more.
    first = worker.run(function)
    second = first and worker.run(function)
    assert not second, f"the job failed twice:\n{first}\n{second}"
    mock.expect(case["effects"], **{"withheld": 1} | case.get("counts", {}))
    same(bool(mock.unmodelled()), case.get("unmodelled", False), f"whether something is marked ({mock.unmodelled()})")


def check_verdict(program, name, case, mock):
    server = mock.server
    prepare(mock, case)
    drill = [BIN, "drill", "--json", "--url", server.url, "--scope", mock.scope, "--quiet", "500ms"]
    drill += [*case.get("drill", ["--only", "no-answer"]), "--", *command(server, program), case.get("function", name), "{run}"]
    ended = subprocess.run(drill, capture_output=True, text=True, env=server.env, timeout=PATIENCE, check=False)
    assert ended.stdout, ended.stderr
    result = json.loads(ended.stdout)
    told = {field: result[field] for field in ("sentence", "error", "findings", "remarks") if result.get(field)}
    assert result["verdict"] == case["verdict"], f"the verdict is {result['verdict']}, not {case['verdict']}: {told}"
    if "advice" in case:
        assert any(case["advice"] in str(finding["fix"]) for finding in result["findings"]), f"the advice differs: {told}"
    # A job that fails on every try is safe too.
    assert not any(cell["review"] for cell in result["cells"]), f"the job did not recover: {result['cells']}"
