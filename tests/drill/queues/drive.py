"""Drills the worker of each queue, and checks the verdict against the charges that exist at the Stripe mock.

    drive.py ENGINE=FOLDER…     FOLDER holds the engine's packages

Each case has its own ackdrop, queue server and worker, so a job that comes back late cannot reach another case.
"""

import collections
import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import sys
import tempfile
import time
import urllib.request

from ports import free_port, listens
from runner import IS_FULL, check, finish, in_parallel

HERE = pathlib.Path(__file__).resolve().parent
BIN = os.path.abspath(os.environ["SUITE_BIN"])
EXIT_CODES = {"safe": 0, "lost": 0, "duplicate": 1, "inconclusive": 2}
KILL = "kill -9 $(cat worker.pid)"

# Commands, and the variables that they need.
Engine = collections.namedtuple("Engine", "server worker enqueue env")


def redis(port):
    return ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", ""]


def bullmq(packages, port):
    script = ["node", str(HERE / "bullmq/worker.cjs")]
    return Engine(redis(port), [*script, "work"], [*script, "enqueue", "{run}"], {"NODE_PATH": f"{packages}/node_modules"})


def celery(packages, port):
    script = [f"{packages}/bin/python", "-B", str(HERE / "celery/worker.py")]
    return Engine(redis(port), [*script, "work"], [*script, "enqueue", "{run}"], {})


def temporal(packages, port):
    server = f"temporal server start-dev --headless --ip 127.0.0.1 --port {port}"
    server += " --dynamic-config-value frontend.enableServerVersionCheck=false"
    enqueue = f"temporal workflow start --address 127.0.0.1:{port} --task-queue orders --type Order --input {{run}}"
    enqueue += " --workflow-id order-{run} --id-reuse-policy RejectDuplicate"
    return Engine(server.split(), [f"{packages}/bin/python", "-B", str(HERE / "temporal/worker.py")], enqueue.split(), {})


def expect(holds, what):
    if not holds:
        raise AssertionError(what)


def wait_for(what, is_ready, process):
    deadline = time.monotonic() + 60
    while not is_ready():
        expect(process.poll() is None, f"{what} ended with {process.returncode}")
        expect(time.monotonic() < deadline, f"{what} was not ready in 60 s")
        time.sleep(0.1)


def stop(process):
    process.terminate()
    try:
        process.wait(5)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()


class Shop:
    """An ackdrop, a queue server and a worker, which end with `stack`."""

    def __init__(self, engine, packages, stack):
        self.stack, self.port = stack, free_port()
        self.engine = engine(packages, self.port)
        self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ackdrop-queues-")))
        self.log = stack.enter_context(open(self.folder / "log", "a"))  # noqa: SIM115
        # Nothing else is inherited, so a worker can get ackdrop's variables only from `ackdrop env` or the drill.
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "QUEUE_PORT": str(self.port), **self.engine.env}
        self.start_worker = f"echo $$ > worker.pid; exec {shlex.join(self.engine.worker)}"

    def start(self, command, stdout=None):
        process = subprocess.Popen(command, cwd=self.folder, env=self.env, stdout=stdout or self.log, stderr=self.log, text=True)
        self.stack.callback(stop, process)
        return process

    def open(self, *, keyed=False, short_timers=True):
        """Starts everything, and waits until the worker has charged a first order."""
        self.env.update(KEYED="1" if keyed else "", SHORT_TIMERS="1" if short_timers else "")
        listeners = ["--http", "127.0.0.1:0", "--smtp", "127.0.0.1:0", "--https", "off", "--smtps", "off"]
        ackdrop = self.start([BIN, *listeners, "--log", "off"], subprocess.PIPE)
        self.url = next(line.split()[1] for line in ackdrop.stdout if line.split()[:1] == ["http"])
        wait_for("the queue server", lambda: listens(self.port), self.start(self.engine.server))
        worker = self.start([BIN, "env", "--url", self.url, "--", "sh", "-c", self.start_worker])
        enqueue = [word.replace("{run}", "0") for word in self.engine.enqueue]
        wait_for("the queue", lambda: self.start(enqueue).wait(60) == 0, worker)
        wait_for("the worker", self.charges, worker)

    def charges(self):
        """Returns how often each order was charged."""
        request = urllib.request.Request(f"{self.url}/v1/charges?limit=100", headers={"Authorization": "Bearer sk_test_queues"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30) as response:
            return collections.Counter(charge["metadata"]["order"] for charge in json.load(response)["data"])

    def drill(self, verdicts, *flags):
        """Checks that the verdict is one of `verdicts`, and returns the cells by scenario."""
        command = [BIN, "drill", "--url", self.url, "--json", "--hold-limit", "2s", *flags, "--", *self.engine.enqueue]
        output = self.start(command, subprocess.PIPE)
        report = output.communicate(timeout=600)[0]
        expect(report, f"the drill ended with {output.returncode} and no report")
        report = json.loads(report)
        summary = json.dumps({name: report.get(name) for name in ("verdict", "cells", "findings")})
        expect(report.get("verdict") in verdicts, f"the verdict is not {' or '.join(verdicts)}: {summary}")
        expect(output.returncode == EXIT_CODES[report["verdict"]], f"exit code {output.returncode}: {summary}")
        return {cell["fault"]: cell for cell in report["cells"]}

    def kills(self, start=None):
        """Returns the worker flags. The start command does not use `ackdrop env`."""
        return "--worker-kill", KILL, "--worker-start", start or self.start_worker


def the_worker_refuses_to_start_without_ackdrop(shop):
    expect(shop.start(shop.engine.worker).wait(60) == 1, "the exit code is not 1")
    expect("variables are missing" in (shop.folder / "log").read_text(), "it does not say why")


def an_outage_duplicates_a_charge_without_a_key(shop):
    shop.open()
    shop.drill(["duplicate"], "--only", "1:outage")
    expect(max(shop.charges().values()) > 1, "no order was charged twice")


def a_keyed_charge_is_safe_in_a_whole_drill(shop):
    shop.open(keyed=True)
    cells = shop.drill(["safe"], *shop.kills())
    for scenario in ("outage", "hang", "killed-before", "killed", "twins", "redelivered-later"):
        expect(cells.get(scenario, {}).get("verdict") == "safe", f"{scenario} is not among the safe scenarios: {cells}")
    expect(set(shop.charges().values()) == {1}, f"an order was charged twice: {shop.charges()}")


def a_kill_duplicates_a_charge_without_a_key(shop):
    """The second charge also shows that the restarted worker got ackdrop's variables."""
    shop.open()
    shop.drill(["duplicate"], "--only", "1:killed", *shop.kills())
    expect(max(shop.charges().values()) > 1, "no order was charged twice")


def a_kill_with_default_timers_is_never_safe(shop):
    shop.open(short_timers=False)
    shop.drill(["inconclusive", "duplicate"], "--only", "1:killed", "--quiet", "2s", *shop.kills())


def a_worker_that_dies_at_its_restart_is_inconclusive(shop):
    shop.open(keyed=True)
    shop.drill(["inconclusive"], "--only", "1:killed", "--quiet", "2s", *shop.kills(start="exit 1"))


CASES = [
    the_worker_refuses_to_start_without_ackdrop,
    an_outage_duplicates_a_charge_without_a_key,
    a_keyed_charge_is_safe_in_a_whole_drill,
    a_kill_duplicates_a_charge_without_a_key,
    a_kill_with_default_timers_is_never_safe,
]
ENGINES = {
    "bullmq": (bullmq, [*CASES, a_worker_that_dies_at_its_restart_is_inconclusive]),
    "celery": (celery, CASES),
    "temporal": (temporal, CASES),
}
ONLY_FULL = [a_kill_with_default_timers_is_never_safe, a_worker_that_dies_at_its_restart_is_inconclusive]


def run_in_shop(engine, packages, case):
    with contextlib.ExitStack() as stack:
        shop = Shop(engine, packages, stack)
        try:
            case(shop)
        except (AssertionError, OSError, subprocess.TimeoutExpired) as error:
            raise AssertionError(f"{error}\n{(shop.folder / 'log').read_text()[-3000:]}") from error


def main():
    runs = []
    for name, packages in (argument.split("=", 1) for argument in sys.argv[1:]):
        engine, cases = ENGINES[name]
        cases = [case for case in cases if IS_FULL or case not in ONLY_FULL]
        runs += [(f"{name}: {case.__name__.replace('_', ' ')}", run_in_shop, engine, packages, case) for case in cases]
    # A case mostly waits for timers.
    in_parallel(lambda run: check(*run), runs, 2)
    finish()


if __name__ == "__main__":
    main()
