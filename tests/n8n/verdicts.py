"""Drills of workflow files whose true verdict is known, and of sets of them. Prints a line a case.

    verdicts.py ACKDROP INSTALLED_N8N [CASE…]

`verdicts/truth.json` has the model-labelled truth. Without SUITE_FULL, only the case `known` runs, on the files marked `sample`
and without killing n8n.
"""

import json
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
from xml.etree import ElementTree

import extended
import files
import lab
import runner
from files import expect, expect_verdict
from ports import free_port
from runner import IS_FULL

CASES = pathlib.Path(__file__).parent / "verdicts"
TRUTH = json.loads((CASES / "truth.json").read_text())
WORKFLOWS = lab.SOURCE / "workflows"
# A kill takes a restart of n8n, and a lease in a database the whole hold limit.
QUICK = [] if IS_FULL else ["--skip=killed", "--skip=lease"]


def expect_in(what, part, text):
    if part not in text:
        raise AssertionError(f"{what}: {part!r} is not in {text!r}")


def expect_truth(truth, drills):
    """Checks the drills of one file, the worst first."""
    worst = drills[0]
    if worst["verdict"] not in truth["accept"]:
        raise AssertionError(f"{worst['verdict']}, not {truth['accept']}: {worst['findings']}")
    blamed = {cell["fault"] for cell in worst["cells"] if cell["failed"]}
    expect("faults that are blamed wrongly", blamed & set(truth.get("clean", [])), set())
    said = json.dumps([worst["findings"], worst["remarks"], worst.get("n8n")]).replace('\\"', "'")
    for part in truth.get("says", []):
        expect_in("the report", part, said)


class Verdicts(files.Drills):
    def __init__(self, here, installed, folder):
        super().__init__(here.binary, installed, folder)
        redis = free_port()
        here.spawn("redis", ["redis-server", "--bind", "127.0.0.1", "--port", redis, "--save", "", "--dir", folder])
        here.sql("postgres", "CREATE ROLE shop LOGIN PASSWORD 'shop'")
        for name, schema in (("shop", CASES / "schema.sql"), ("lab", lab.SOURCE / "schema.sql")):
            here.sql("postgres", f"CREATE DATABASE {name} OWNER {name}")
            here.sql(name, schema.read_text(), user=name)
        self.here = here
        self.env.update(TEST_POSTGRES_PORT=str(here.pg_port), TEST_REDIS_PORT=str(redis), LAB_POSTGRES_PORT=str(here.pg_port))
        self.env.update(LAB_POSTGRES_HOST="127.0.0.1", LAB_POSTGRES_DATABASE="lab")

    def copies(self, folder, names):
        folder = self.folder / folder
        folder.mkdir()
        for name in names:
            for file in (name, *TRUTH[name].get("with", [])):
                shutil.copy(CASES / file, folder)
        return folder

    def known(self):
        """one n8n gives each file of a folder its verdict, and one broken file stops nothing"""
        names = [name for name, truth in TRUTH.items() if IS_FULL or truth.get("sample")]
        folder = self.copies("known", names)
        (folder / "cut.json").write_text("{")
        (folder / "package.json").write_text('{"name": "no workflow"}')
        junit, summary = self.folder / "drill.xml", self.folder / "drill.md"
        flags = ["--json", "--credentials", CASES / "credentials.json", "--junit", junit, "--markdown", summary, *QUICK]
        done = subprocess.run(self.command(folder, *flags), env=self.env, capture_output=True, text=True, timeout=5400)
        report = json.loads(done.stdout)
        by_file = {}
        for drill in report["workflows"]:
            by_file.setdefault(pathlib.Path(drill["file"]).name, []).append(drill)
        for name in names:
            runner.check(
                f"the verdict on {name}", expect_truth, TRUTH[name], by_file.get(name, [{"verdict": None, "findings": []}])
            )
        expect_verdict(done.returncode, report, 1, "duplicate")
        for name in names:
            offers = [remark["text"] for remark in by_file[name][0]["remarks"] if remark["label"] == "Repair"]
            if name == "sheet-send-then-mark.json":
                expect_in("the offered repair", f"ackdrop fix {folder / name} ", offers[0])
            elif by_file[name][0]["verdict"] != "duplicate":
                expect(f"the repairs offered for {name}", offers, [])
        expect("starts of n8n", done.stderr.count("Starting an n8n"), 1)
        expect_in("the broken file", "no JSON", by_file["cut.json"][0]["error"])
        expect_in("what was skipped", "package.json", str(report["skipped"]))
        order = ["duplicate", "inconclusive", "lost", "safe"]
        verdicts = [drill["verdict"] for drill in report["workflows"]]
        expect("the order", verdicts, sorted(verdicts, key=order.index))
        suites = [suite for suite in ElementTree.parse(junit).getroot() if suite.get("name") != "skipped"]
        failing = [suite.get("failures") != "0" for suite in suites]
        expect("the suites that fail", failing, [verdict == "duplicate" for verdict in verdicts])
        expect("rows of the summary", summary.read_text().count("\n| ✗ |"), verdicts.count("duplicate"))

    def drill_all(self, name, workflows, *flags):
        """Gives the drill of each workflow, by its name."""
        folder = self.folder / name
        folder.mkdir()
        for file, workflow in workflows.items():
            (folder / f"{file}.json").write_text(json.dumps(workflow))
        _, report, _ = self.run(folder, *flags)
        return {pathlib.Path(drill["file"]).stem: drill for drill in report["workflows"]}

    def intervals(self):
        """a key outlasts the interval of an hourly schedule, and not that of a weekly one"""
        drills = self.drill_all("intervals", {unit: extended.billing(unit) for unit in ("hours", "weeks")}, "--only=1:no-answer")
        expect(
            "the verdicts", {unit: drill["verdict"] for unit, drill in drills.items()}, {"hours": "safe", "weeks": "duplicate"}
        )
        expect_in("the finding", "key has expired", drills["weeks"]["findings"][0]["why"])

    def histories(self):
        """other events and a failed look-up find two flawed guards, and pass their safe twins"""
        workflows = {
            "last": extended.remembers(1),
            "all": extended.remembers(100),
            "open": extended.looks_up("continueRegularOutput"),
            "closed": extended.looks_up("stopWorkflow"),
        }
        scenarios = ["two-events", "redelivered-last", "redelivered-later+lookup-fails"]
        drills = self.drill_all("histories", workflows, *(f"--only={scenario}" for scenario in scenarios))
        failed = {name: [cell["fault"] for cell in drill["cells"] if cell["failed"]] for name, drill in drills.items()}
        expect("what fails", failed, {"last": ["redelivered-last"], "all": [], "open": scenarios[2:], "closed": []})
        expect(
            "what was tried",
            [cell["fault"] for cell in drills["closed"]["cells"] if cell["tried"]],
            [scenarios[2], *scenarios[:2]],
        )

    def crash(self):
        """a mark behind the email is safe while n8n lives, and not when it is killed"""
        code, report, table = self.run(CASES / "mark-after-any-end.json", "--only=1:no-answer", "--only=1:killed")
        expect("the emails", {scenario: counts[0] for scenario, counts in table.items()}, {"1:no-answer": 1, "1:killed": 2})
        expect_verdict(code, report, 1, "duplicate")

    def killed_sweeper(self):
        """when n8n is killed in one sweeper, the next one waits for its restart"""
        _, report, table = self.run(lab.HERE / "files" / "two-sweepers.json", "--only=2:killed")
        expect(f"the scenarios, with {report['findings']}", list(table), ["2:killed"])

    def prerequisites(self):
        """a node writes although it reads first, needs a credential of a certain form, or checks its sample values"""
        source = lab.HERE / "files" / "prerequisites.json"
        _, report, _ = self.run(source, "--only=redelivered-later")
        nodes = {node["name"] for node in json.loads(source.read_text())["nodes"][1:]}
        expect("the nodes without a call", nodes - {call["node"] for call in report["calls"]}, set())
        texts = [change["text"] for change in report["n8n"]["changes"]]
        expect("the nodes with other values", [text for text in texts if "sample values" in text], [])

    def script_request(self):
        """a workflow whose only write may be a script's request, also in a sub-workflow, is not skipped as harmless"""
        script = {"jsCode": "await this.helpers.httpRequest({method: 'POST', url: $env.ACKDROP_URL}); return [];"}
        refund, source = files.node("Refund", "code", 2, script), self.folder / "script.json"
        called = {"id": "job", "name": "Job", "nodes": [files.node("Task", "executeWorkflowTrigger", 1, {}), refund]}
        called["connections"] = {"Task": {"main": [[{"node": "Refund"}]]}}
        caller = {"name": "Order", **files.chain(files.node("Call", "executeWorkflow", 1, {"workflowId": "job"}))}
        for content in (files.chain(refund), [caller, called]):
            source.write_text(json.dumps(content))
            done = subprocess.run(self.command(source), env=self.env, capture_output=True, text=True, timeout=600)
            expect("the exit code", done.returncode, 2)
            expect_in("the reason", 'cannot see what "Refund" does', done.stdout + done.stderr)

    def credentials(self):
        """each node writes to the database that it names, also after stubbing, in a sub-workflow and in a sweeper"""
        given = []
        for name in ("production", "orders", "jobs"):
            self.here.sql("postgres", f"CREATE DATABASE {name} OWNER shop")
            self.here.sql(name, "CREATE TABLE writers (node text)", user="shop")
            data = {"host": "127.0.0.1", "port": self.here.pg_port, "database": name, "user": "shop", "password": "shop"}
            given.append({"id": f"{name}-id", "name": name, "type": "postgres", "data": data})

        def insert(name, credential):
            query = {"operation": "executeQuery", "query": f"INSERT INTO writers VALUES ('{name}') RETURNING node"}
            return {**files.node(name, "postgres", 2.6, query), "credentials": {"postgres": credential}}

        def started_by(trigger, step):
            return {"nodes": [trigger, step], "connections": {trigger["name"]: {"main": [[{"node": step["name"]}]]}}}

        def take_writers():
            query = "WITH taken AS (DELETE FROM writers RETURNING node) SELECT DISTINCT node FROM taken ORDER BY node"
            return {one["name"]: self.here.sql(one["name"], query).split() for one in given}

        # This node is stubbed after the first run, so all others run again.
        failing = files.node("Check", "code", 2, {"jsCode": "throw new Error('no signature')"})
        call = files.node("Call", "executeWorkflow", 1, {"workflowId": "job"})
        ship = files.node("Ship", "httpRequest", 4.2, {"method": "POST", "url": "https://ship.example.com/parcels"})
        order = files.chain(failing, insert("Order", {"id": "orders-id", "name": "production"}), call, ship)
        job = started_by(files.node("Task", "executeWorkflowTrigger", 1, {}), insert("Job", {"id": "other", "name": "jobs"}))
        sweeper = started_by(files.node("Tick", "scheduleTrigger", 1.2, {}), insert("Sweep", {"id": "orders-id"}))
        source, sweeper_file, own = (self.folder / name for name in ("databases.json", "sweeper.json", "own.json"))
        source.write_text(json.dumps([{"name": "Shop", **order}, {"id": "job", "name": "Jobs", **job}]))
        sweeper_file.write_text(json.dumps(sweeper))
        flags = ["--workflow=Shop", "--sweep", sweeper_file, "--credentials", own, "--only=1:no-answer"]

        def substitutions(credentials):
            own.write_text(json.dumps(credentials))
            return [remark["text"] for remark in self.run(source, *flags)[1]["remarks"] if remark["label"] == "Credential"]

        expect("substitutions with all credentials", substitutions(given), [])
        expect("the writers", take_writers(), {"production": [], "orders": ["Order", "Sweep"], "jobs": ["Job"]})
        if not IS_FULL:
            return
        own.write_text(json.dumps(given[:2]))
        self.refused(source, '"Job" of the workflow "Jobs" names the postgres credential "jobs"', *flags)
        expect("the writers if a credential is missing", take_writers(), {"production": [], "orders": [], "jobs": []})
        expect_in("the report", 'is used in place of "jobs"', "".join(substitutions(given[1:2])))
        expect("the writers with one", take_writers(), {"production": [], "orders": ["Job", "Order", "Sweep"], "jobs": []})

    def swept(self, sweeper):
        self.here.sql("lab", "DELETE FROM jobs")
        flags = ["--credentials", lab.SOURCE / "credentials.json", "--sweep-data", '{"stale_after_minutes": 0}', *QUICK]
        return self.run(WORKFLOWS / "4-mail.json", *sweeper, *flags)[:2]

    def sweeper(self):
        """the lab's email with its sweeper is safe, and an unsure one is in review"""
        code, report = self.swept(["--sweep", WORKFLOWS / "6-sweeper.json"])
        expect_verdict(code, report, 0, "safe")
        unsure = [(cell["review"], cell["count"]) for cell in report["cells"] if cell["fault"] in ("no-answer", "killed")]
        expect("review and emails", unsure, [(True, 1)] * (2 if IS_FULL else 1))

    def resending_sweeper(self):
        """with a sweeper that resends, found among the files, the same workflow is a duplicate"""
        flow = json.loads((WORKFLOWS / "6-sweeper.json").read_text())
        mail = {"fromEmail": "shop@example.com", "toEmail": "={{ $json.payload.email }}", "emailFormat": "text"}
        mail.update(subject="=Receipt {{ $json.payload.order }} [ref:{{ $json.key }}]", text="Thank you.")
        flow["nodes"].append(files.node("Resend", "emailSend", 2.1, mail))
        flow["connections"]["Any?"]["main"][0] = [{"node": "Resend"}]
        file = self.folder / "resending.json"
        file.write_text(json.dumps(flow))
        code, report = self.swept([file])
        expect_verdict(code, report, 1, "duplicate")
        expect_in("the advice", "Resend: The sweeper cannot know", report["findings"][0]["fix"])

    def interrupted(self):
        """Ctrl+C in the middle of a folder writes the report so far, and leaves no n8n"""
        folder = self.copies("interrupted", ["error-output-alerts.json", "llm-retry.json", "wait-then-resend.json"])
        command = self.command(folder, "--json", "--skip=killed")
        drill = subprocess.Popen(command, env=self.env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        if not any(line.startswith("[2/3]") for line in drill.stderr) or not self.left():
            raise AssertionError("it was not drilling its second file in an n8n that can be seen")
        drill.send_signal(signal.SIGINT)
        report = json.loads(drill.communicate(timeout=120)[0])
        verdicts = {pathlib.Path(one["file"]).stem: one["verdict"] for one in report["workflows"]}
        wanted = {"error-output-alerts": "safe", "llm-retry": "inconclusive", "wait-then-resend": "inconclusive"}
        expect("the verdicts and the exit code", (verdicts, drill.returncode), (wanted, 2))
        lab.until("the end of all its processes", lambda: not self.left(), patience=30)


def main():
    binary, installed, *names = sys.argv[1:]
    with lab.Lab(binary, None, None) as here, tempfile.TemporaryDirectory(prefix="ackdrop-verdicts.") as folder:
        verdicts = Verdicts(here, installed, folder)
        sweepers = ("killed_sweeper", "sweeper", "resending_sweeper")
        more = ("intervals", "histories", "crash", "prerequisites", "script_request", "credentials", *sweepers, "interrupted")
        for name in names or ("known", *(more if IS_FULL else ())):
            case = getattr(verdicts, name)
            runner.check(f"workflow files, {name}: {case.__doc__}", case)
    runner.finish()


if __name__ == "__main__":
    main()
