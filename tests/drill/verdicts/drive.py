"""Drills the programs and a sample of generated workers, and compares each verdict with the truth."""

import argparse
import json
import os
import shlex
import subprocess
import sys
import tempfile
import time
from collections import namedtuple
from pathlib import Path

import runner
from generate import Worker, sample
from job import parse
from model import DUPLICATE, INCONCLUSIVE, LOST, SAFE, truth
from runner import IS_FULL

HERE = Path(__file__).resolve().parent
EXIT_CODES = {SAFE: 0, LOST: 0, DUPLICATE: 1, INCONCLUSIVE: 2}
# Without --full: a program for each verdict, and one whose duplicate needs two runs at once.
SAMPLE = {"retry_without_key", "stable_key", "mark_done_before_send", "check_then_insert"}
HOLD_LIMIT = "3s"
DRILL_SECONDS = 600
WORKERS_PER_INCONCLUSIVE = 50

Case = namedtuple("Case", "name verdict why arguments is_generated")


def program_case(path):
    """A program's docstring begins with its verdict."""
    verdict, why = path.read_text().split('"""')[1].split(": ", 1)
    return Case(path.name, verdict.lower(), why, ["--", sys.executable, str(path), "{run}"], False)


def worker_case(worker):
    command = [sys.executable, "-S", str(HERE / "worker.py"), worker.spec, "{run}"]
    why = f"under {', '.join(worker.faults)}" if worker.faults else "under every fault"
    later = ["--redeliver-after", "7d"] if parse(worker.spec).later == "week" else []
    return Case(worker.spec, worker.verdict, why, ["--hold-limit", HOLD_LIMIT, *later, "--", *command], True)


def named_case(name):
    if name.endswith(".py"):
        return program_case(HERE / "programs" / name)
    worker = Worker(name, *truth(name))
    if not worker.verdict:
        sys.exit(f"{name} fails without a fault, or its verdict depends on timing or on how the definitions are read")
    return worker_case(worker)


def drill(case, folder):
    """Returns the verdict, or what went wrong, and the scenarios, the most telling first."""
    environment = {**os.environ, "CASE_DIR": tempfile.mkdtemp(dir=folder), "PYTHONPYCACHEPREFIX": f"{folder}/bytecode"}
    environment.pop("PYTHONDONTWRITEBYTECODE", None)
    command = ["timeout", "--foreground", str(DRILL_SECONDS), os.environ["SUITE_BIN"], "drill", "--json", *case.arguments]
    done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    try:
        report = json.loads(done.stdout)
        verdict = report["verdict"]
    except (ValueError, KeyError):
        return f"no verdict (exit code {done.returncode})", done.stderr.splitlines()[-5:]
    cells = sorted(report["cells"], key=lambda cell: (cell.get("verdict") == SAFE, cell["fault"] not in case.why))
    evidence = [" ".join(str(cell.get(field)) for field in ("call", "fault", "verdict", "counts", "note")) for cell in cells]
    return (verdict if EXIT_CODES.get(verdict) == done.returncode else f"{verdict} with exit code {done.returncode}"), evidence


def check(case, folder, seed):
    """Drills a case and returns its verdict. Generated workers that are inconclusive are judged by their number instead."""
    begun = time.monotonic()
    verdict, evidence = drill(case, folder)
    name = f"{case.name}: {verdict} ({time.monotonic() - begun:.0f} s)"
    command = shlex.join([os.environ["SUITE_BIN"], "drill", *case.arguments])
    lines = [f"the truth is {case.verdict}: {case.why}", *evidence[:8]]
    lines += [f"repeat (seed {seed}): tests/drill/verdicts/run {case.name}", f"or: CASE_DIR=$(mktemp -d) {command}"]
    detail = "".join(f"\n       {line}" for line in lines)
    if case.is_generated and verdict == INCONCLUSIVE != case.verdict:
        print(f"note {name}{detail}\n", end="", flush=True)
    else:
        runner.report(name, verdict == case.verdict, detail)
    return verdict


def main():
    parser = argparse.ArgumentParser(prog="tests/drill/verdicts/run", description=__doc__)
    parser.add_argument("cases", nargs="*", metavar="CASE", help="only these: a program's file name or a worker's spec")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--workers", type=int, default=300 if IS_FULL else 4)
    parser.add_argument("--no-programs", action="store_true")
    parser.add_argument("--jobs", type=int, default=min(8, 3 * (os.cpu_count() or 1)), help="drills at once")
    options = parser.parse_args()

    cases = [named_case(name) for name in options.cases]
    if not cases:
        programs = [] if options.no_programs else sorted(set(HERE.glob("programs/*.py")) - {HERE / "programs/shop.py"})
        programs = [program for program in programs if IS_FULL or program.stem in SAMPLE]
        cases = [*map(program_case, programs), *map(worker_case, sample(options.seed, options.workers))]
        print(f"seed {options.seed}: {len(programs)} programs and {options.workers} workers", flush=True)

    with tempfile.TemporaryDirectory() as folder:
        verdicts = runner.in_parallel(lambda case: check(case, folder, options.seed), cases, options.jobs)

    workers = [case for case in cases if case.is_generated]
    if workers:
        inconclusive = sum(case.is_generated and verdict == INCONCLUSIVE for case, verdict in zip(cases, verdicts))
        limit = max(len(workers) // WORKERS_PER_INCONCLUSIVE, sum(case.verdict == INCONCLUSIVE for case in workers))
        runner.report(f"{inconclusive} of {len(workers)} workers are inconclusive, and {limit} may be", inconclusive <= limit)
    runner.finish()


if __name__ == "__main__":
    main()
