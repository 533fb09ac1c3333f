"""n8n's own nodes for the mocked services, each under a lost response. Prints a line a case.

    nodes.py NODE N8N [--keep] [NAME…]

A name may contain `*`. All cases share one n8n, and are drilled by URL. The case `file` then drills a workflow file.
"""

import argparse
import fnmatch
import json
import os
import pathlib
import subprocess
import tempfile
from unittest.mock import ANY

import files
import lab
import runner
from cases import drills
from jobs import Wrong, expect
from node_cases import CASES
from node_cases.as_file import AS_FILE
from node_cases.credentials import CREDENTIALS

EVENT = '{"order": "{run}"}'


class Nodes(lab.World):
    """Is an n8n that takes its workflows while it runs."""

    def __init__(self, here):
        super().__init__(here, "nodes", [])
        self.credentials = {}

    def prepare(self):
        self.lab.sql("postgres", f"CREATE DATABASE n8n_{self.name} OWNER lab")
        self.start()
        self.login()
        for kind, data in CREDENTIALS.items():
            made = self.rest("credentials", {"name": kind, "type": kind, "data": data})
            self.credentials[kind] = {"id": made["id"], "name": kind}

    def publish(self, case):
        workflow = case.workflow()
        for node in workflow["nodes"]:
            node["credentials"] = {kind: self.credentials[kind] for kind in node["credentials"]}
        id = self.rest("workflows", workflow)["id"]
        self.activate(id)
        self.until_listening(case.name)
        return id

    def seed(self, case):
        self.admin("_reset", {})
        for path, value in case.seeds.items():
            self.admin(f"_objects/{path}", value, "PUT")

    def expect_all_modelled(self):
        journal = self.admin("_events?limit=1000")["events"]
        expect("not modelled", {(event["operation"], what) for event in journal for what in event["unmodelled"]}, set())
        expect("hosts without a mock", self.admin("_stats")["refused_hosts"], {})

    def send_event(self, case):
        """Sends one event, and once more if the workflow fails after a fault, as a webhook's sender does."""
        self.seed(case)
        if case.lose:
            self.fault(mode="drop-after-commit", on=case.lose)
        status, response = self.post(case.name, order="17")
        if not case.lose:
            expect("the workflow's end", (status, response), (200, ANY))
        elif status != 200:
            self.post(case.name, order="17")
        self.expect_all_modelled()
        stats = self.admin("_stats")
        effects = {provider: counts["effects"] for provider, counts in stats["providers"].items() if counts["effects"]}
        expect("effects and duplicates", (effects, stats["total"]["duplicates"]), (case.effects, case.duplicates))
        if case.lose:
            self.admin("_expect", {"expect": ["faults all fired"]})

    def drill(self, case):
        self.seed(case)
        command = [self.lab.binary, "drill", self.hook(case.name), "-d", EVENT, "--url", self.lab.url, "--scope", self.name]
        env = {name: value for name, value in os.environ.items() if not name.startswith("ACKDROP_")}
        # The webhook responds at the workflow's end, so no call can come late.
        command += ["--json", "--quiet=1s", *scenarios(case)]
        done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=600)
        if not done.stdout:
            raise Wrong(done.stderr)
        self.expect_all_modelled()
        expect_report(case, done.returncode, json.loads(done.stdout))

    def check(self, case):
        id = self.publish(case)
        try:
            self.send_event(case)
            if case.cells:
                self.drill(case)
        finally:
            self.deactivate(id)


def scenarios(case):
    return ["--only=no-answer", *(f"--only={name}" for name in case.cells if not name.endswith(":no-answer"))]


def expect_report(case, code, report):
    real = {drills.name(cell): cell["counts"] for cell in report["cells"]}, report["verdict"], code
    wanted = case.cells, case.verdict, int(case.verdict == "duplicate")
    expect(f"cells, verdict and exit code, with {report.get('error') or drills.findings(report)}", real, wanted)


def drill_file(binary, n8n):
    """Drills with the credentials that ackdrop makes up, and without stubbing, which would hide a node that fails."""
    with tempfile.TemporaryDirectory(prefix="ackdrop-nodes.") as folder:
        file = pathlib.Path(folder) / "workflow.json"
        file.write_text(json.dumps(AS_FILE.workflow()))
        drill = files.Drills(binary, pathlib.Path(n8n).parents[3], folder)
        code, report, _ = drill.run(file, "-d", EVENT, "--no-mending", "--quiet=1s", *scenarios(AS_FILE))
    expect_report(AS_FILE, code, report)


def main():
    parser = argparse.ArgumentParser()
    for name in ("node", "n8n"):
        parser.add_argument(name, type=pathlib.Path)
    parser.add_argument("--keep", action="store_true", help="keep the logs and say where they are")
    parser.add_argument("names", nargs="*", default=["*"])
    options = parser.parse_intermixed_args()
    known = [*CASES, AS_FILE.name]
    for pattern in options.names:
        if not fnmatch.filter(known, pattern):
            parser.error(f"no case is named {pattern}; there are: {' '.join(known)}")
    chosen = [name for name in known if any(fnmatch.fnmatch(name, pattern) for pattern in options.names)]
    binary = os.environ["SUITE_BIN"]
    if by_url := [CASES[name] for name in chosen if name in CASES]:
        with lab.Lab(binary, options.node, options.n8n, options.keep) as here:
            world = Nodes(here)
            world.prepare()
            for case in by_url:
                runner.check(f"n8n's nodes, {case.name}", world.check, case)
    if AS_FILE.name in chosen:
        runner.check(f"n8n's nodes, {AS_FILE.name}", drill_file, binary, options.n8n)
    runner.finish()


if __name__ == "__main__":
    main()
