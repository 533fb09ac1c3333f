"""Checks that a fault rule that never fired does not pass unnoticed, under pytest, vitest and node:test."""

import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

TESTS = pathlib.Path(__file__).parent / "unfired"
NO_LOGIN = (
    r"lose\(.smtp.\) never fired.*\n.*An email without a login for a scope arrived in the scope `default`"
    r".*If this test sent it.*SMTP_USER and SMTP_PASSWORD"
)


class Run:
    """One run of a tool, in a folder of its own, and so with a server of its own."""

    def __init__(self, made, tool, arguments, **env):
        # Below the folder of vitest, Node finds the installed packages.
        folder = pathlib.Path(tempfile.mkdtemp(prefix="unfired-", dir=made / "vitest"))
        shutil.copytree(TESTS, folder, dirs_exist_ok=True)
        command = {
            "pytest": [made / "pytest/bin/python", "-m", "pytest", "-p", "no:xdist", "--strict-markers", "--junitxml=junit.xml"],
            "vitest": [made / "vitest/node_modules/.bin/vitest", "run", "--testTimeout=60000", "--hookTimeout=60000"]
            + ["--reporter=default", "--reporter=junit", "--outputFile=junit.xml"],
            "node:test": ["node", "--test-reporter=junit", "--test-reporter-destination=junit.xml"],
        }[tool]
        env |= {key: value for key, value in os.environ.items() if not key.startswith("ACKDROP_")}
        env |= {"NO_COLOR": "1", "PYTHON": sys.executable}
        ended = subprocess.run([*command, *arguments], cwd=folder, env=env, capture_output=True, text=True, timeout=120)
        self.output = ended.stdout + ended.stderr
        if not (folder / "junit.xml").exists():
            raise AssertionError(self.output)
        cases = ElementTree.parse(folder / "junit.xml").iter("testcase")
        self.cases = {case.get("name").removeprefix("test_"): case for case in cases}

    def problems(self, name):
        """Returns the texts of a test's failures. An error, such as of a teardown, is marked."""
        parts = [part for part in self.cases[name] if part.tag in ("failure", "error")]
        return [f"{part.tag}: {part.text}" for part in parts]

    def passed(self, name):
        return name in self.cases and not self.problems(name) and self.cases[name].find("skipped") is None

    def failed(self, name, pattern):
        """Returns whether a test has exactly one failure, with this text."""
        problems = self.problems(name) if name in self.cases else []
        return len(problems) == 1 and problems[0].startswith("failure") and re.search(pattern, problems[0])


def of_tool(made, tool):
    """Returns each check's name, whether it holds, and the run that it is about."""
    green = {"pytest": "test_green.py", "vitest": "green.test.mjs", "node:test": "green.node.mjs"}[tool]
    more = {"pytest": ["test_fixtures.py", "test_causes.py", "test_in_process.py"], "vitest": [], "node:test": []}[tool]
    run = Run(made, tool, [green, *more])
    only = {"pytest": ["-k", "default or not_strict"], "vitest": ["-t", "default|not_strict"]}
    only["node:test"] = ["--test-name-pattern=default|not_strict"]
    strict = Run(made, tool, [*only[tool], green], ACKDROP_STRICT="1")
    warning = r"UnfiredFaultWarning: " if tool == "pytest" else r'in the test "default", '
    is_explained = re.search(r'(Captured ackdrop call -+\n|"own_failure", )lose\("smtp"\) never fired', run.output)
    checks = [
        (
            "an email without a login warns, and says why",
            run.passed("default") and re.search(warning + NO_LOGIN, run.output),
            run,
        ),
        ("if strict, it fails the test", run.failed("strict", NO_LOGIN), run),
        ("ACKDROP_STRICT=1 fails the test", strict.failed("default", NO_LOGIN), strict),
        ("the test's own setting wins over ACKDROP_STRICT", strict.passed("not_strict"), strict),
        ("with a login, the duplicate fails the test", run.failed("login", "at most 1, counted 2"), run),
        (
            "a test keeps its own failure, with the reason beside it",
            run.failed("own_failure", "own failure") and is_explained,
            run,
        ),
        ("a skipped test and the next test do not fail", not run.problems("skipped") and run.passed("next"), run),
    ]
    causes = json.loads((TESTS / "causes.json").read_text())
    if tool == "pytest":
        by_file = Run(made, tool, ["-o", "ackdrop_strict=true", "-k", "default", green])
        shared = run.passed("shared_rule_waits") and run.passed("shared_rule_fires")
        others = "a_block_warns_at_the_line_of_the_rule", "a_block_keeps_its_own_failure", "a_wrong_variable_is_an_error"
        others += "the_sdk_works_in_the_process", "it_ends_with_the_test", "a_failed_certificate_gets_the_right_hint"
        others += ("a_triggered_event_can_be_fetched",)
        checks += [
            ("ackdrop_strict fails the test", by_file.failed("default", NO_LOGIN), by_file),
            ("a module's rule may fire in a later test", shared, run),
            (
                "a rule that the fixture's reset removes fails",
                run.failed("rule_before_the_reset", "Add the rule in the test"),
                run,
            ),
            *((name.replace("_", " "), run.passed(name), run) for name in others),
            (f"{len(causes)} causes are told apart", all(run.passed(f"cause[{cause}]") for cause in causes), run),
        ]
    if tool == "node:test":
        told = Run(made, tool, ["causes.mjs"])
        checks += [
            ("a failed certificate gets the right hint", told.passed("a failed certificate"), told),
            ("a triggered event can be fetched", told.passed("a triggered event"), told),
            ("the test's later hooks run before it fails", "the cleanup of strict ran" in run.output, run),
            (f"{len(causes)} causes are told apart", all(told.passed(f"cause: {cause}") for cause in causes), told),
        ]
    return checks


def unfired(made):
    """Yields each check's name and what is wrong, if anything."""
    tools = "pytest", "vitest", "node:test"
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for tool, checks in zip(tools, pool.map(lambda tool: of_tool(made, tool), tools)):
            for name, holds, run in checks:
                problems = [problem for case in run.cases for problem in run.problems(case)]
                yield f"{tool}, unfired rule: {name}", not holds and "\n".join([run.output[-6000:], *problems])
