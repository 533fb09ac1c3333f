"""Finds the cases in fixtures/, api/, sdks/ and retries/, and runs them in parallel against one server.

drive.py [PART…] [SERVICE[:TEXT]…]
"""

import contextlib
import os
import runpy
import sys
from functools import partial
from pathlib import Path

import completeness
import conformance
import programs
import retries
import runner
import tomllib
from harness import Mock

from server import Server

HERE = Path(__file__).resolve().parent
PARTS = ["retries", "sdks", "fixtures", "api"]


def provider_of(path):
    """google_drive.py is a file of the provider `google`."""
    return path.stem.partition("_")[0]


class Suite:
    def __init__(self, server, names):
        self.server, self.names = server, [name.partition(":")[::2] for name in names]

    def wanted(self, stem, case=None):
        return not self.names or any(
            service in (stem, *stem.split("_")) and (case is None or text in case) for service, text in self.names
        )

    def files(self, pattern):
        return [path for path in sorted(HERE.glob(pattern)) if self.wanted(path.stem)]

    @contextlib.contextmanager
    def guarded(self, title):
        """Counts a file that cannot be loaded as a failure."""
        try:
            yield
        except Exception as error:
            runner.report(title, False, runner.describe(error))

    def jobs(self, path, cases):
        for name, function in cases:
            if self.wanted(path.stem, name):
                title = f"{path.parent.name}/{path.stem}: {name}"
                yield partial(runner.check, title, function, Mock(self.server, provider_of(path)))

    def fixtures(self):
        for path in self.files("fixtures/*.py"):
            with self.guarded(f"fixtures/{path.name}"):
                yield from self.jobs(path, conformance.cases(runpy.run_path(path)["FIXTURES"]))
        for provider, file in completeness.provider_files().items():
            if self.wanted(provider, "is complete"):
                yield partial(runner.check, f"fixtures/{provider}: is complete", self.check_complete, provider, file)

    def check_complete(self, provider, file):
        paths = [path for path in HERE.glob("fixtures/*.py") if provider_of(path) == provider]
        completeness.check(file, [fixture for path in paths for fixture in runpy.run_path(path)["FIXTURES"]])

    def api(self):
        for path in self.files("api/*.py"):
            with self.guarded(f"api/{path.name}"):
                yield from self.jobs(path, [item for item in runpy.run_path(path).items() if item[0].startswith("test_")])

    def sdks(self):
        for path in self.files("sdks/*.toml"):
            with self.guarded(f"sdks/{path.name}"):
                cases = {name: case for name, case in tomllib.loads(path.read_text()).items() if self.wanted(path.stem, name)}
                (program,) = [file for file in (path.with_suffix(".py"), path.with_suffix(".mjs")) if file.exists()]
                if cases:
                    yield partial(self.count, program, cases)
                if os.environ.get("SERVICES_DRILLS", "1" if self.names else os.environ.get("SUITE_FULL")) == "1":
                    drill = partial(programs.check_verdict, program)
                    yield from self.jobs(
                        path, [(f"{n} is {case['verdict']}", partial(drill, n, case)) for n, case in cases.items()]
                    )

    def retries(self):
        for program, calls in retries.CALLS.items():
            if chosen := [call for call in calls if self.wanted(call.provider, call.function)]:
                yield partial(retries.check_calls, self.server, program, chosen)

    def count(self, program, cases):
        with contextlib.closing(programs.Worker(Mock(self.server, provider_of(program)), program)) as worker:
            for name, case in cases.items():
                runner.check(f"sdks/{program.stem}: {name} is counted", programs.check_counts, worker, name, case)


def main(arguments):
    parts = [part for part in PARTS if part in arguments] or PARTS
    with Server() as server:
        suite = Suite(server, [argument for argument in arguments if argument not in PARTS])
        jobs = [job for part in parts for job in getattr(suite, part)()]
        runner.in_parallel(lambda job: job(), jobs, 4)
    runner.finish()


if __name__ == "__main__":
    main(sys.argv[1:])
