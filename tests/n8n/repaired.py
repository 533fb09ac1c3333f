"""Repaired workflows in an n8n that no drill has set up: imported through the editor, with fault rules. Prints a line a case.

repaired.py ACKDROP INSTALLED_N8N EDITOR_SCRIPT [sqlite | queue | tool | mcp | pictures]…
"""

import functools
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor

import lab
import runner
from files import expect
from ports import free_port
from repairs import QUICK, REPAIRS, Repairs
from verdicts import expect_in

PAIRS = 100
CUSTOMER = {"customer": "cus_lab", "card": "src_lab"}


class Instance(lab.World):
    """Is one n8n on SQLite, or in queue mode with PostgreSQL, Redis and two workers."""

    def __init__(self, here, name, editor, redis=None):
        super().__init__(here, name, [])
        self.editor, self.redis, self.workers = editor, redis, []

    def env(self):
        queue = {"EXECUTIONS_MODE": "queue", "QUEUE_BULL_REDIS_HOST": "127.0.0.1", "QUEUE_BULL_REDIS_PORT": self.redis}
        return {**super().env(), **(queue if self.redis else {"DB_TYPE": "sqlite"})}

    def start_workers(self):
        """Starts the workers one after the other. Each takes one execution, so that the two of a pair meet in the database."""
        self.workers = []
        for _ in range(2 if self.redis else 0):
            port, broker = str(free_port()), str(free_port())
            health = {
                "QUEUE_HEALTH_CHECK_ACTIVE": "true",
                "QUEUE_HEALTH_CHECK_PORT": port,
                "N8N_WORKER_SERVER_ADDRESS": "127.0.0.1",
            }
            env = {**self.env(), **health, "N8N_RUNNERS_BROKER_PORT": broker}
            self.workers.append(self.lab.spawn("worker", [self.lab.node, self.lab.n8n, "worker", "--concurrency=1"], env=env))
            lab.until("a worker", lambda port=port: lab.ask(f"http://127.0.0.1:{port}/healthz/readiness")[0] == 200)

    def crash(self):
        """Kills whatever runs executions, and starts it again."""
        if not self.redis:
            self.kill()
            return self.start()
        for worker in self.workers:
            os.killpg(worker.pid, signal.SIGKILL)
        return self.start_workers()

    def through_editor(self, file, *picture):
        command = [self.lab.node, self.editor, self.n8n_url, file, *picture]
        done = subprocess.run(command, capture_output=True, text=True, timeout=300)
        if done.returncode:
            raise lab.Broken(done.stderr[-2000:])
        return done.stdout.strip()

    def publish(self, file, path=None):
        """Imports a repaired file as it is, but for a sweeper that does not take a day to come."""
        flow = json.loads(file.read_text())
        sweeper = next(node for node in flow["nodes"] if node["name"] == "Sweep claims")
        sweeper["parameters"]["rule"]["interval"] = [{"field": "seconds", "secondsInterval": 10}]
        file = self.lab.folder / f"{self.name}-{file.name}"
        file.write_text(json.dumps(flow))
        self.flow_id = self.through_editor(file)
        self.table = next(node["parameters"]["tableName"] for node in flow["nodes"] if "tableName" in node["parameters"])
        if path:
            self.until_listening(path)

    def rows(self, job, condition="eq", **values):
        """Gives the rows of a job, after changing them as a person does in the table's page."""
        tables = f"projects/{self.rest('projects/personal')['id']}/data-tables"
        table = next(table["id"] for table in self.rest(tables)["data"] if table["name"] == self.table)
        wanted = {"type": "and", "filters": [{"columnName": "job", "condition": condition, "value": job}]}
        if values:
            self.rest(f"{tables}/{table}/rows", {"filter": wanted, "data": values}, "PATCH")
        return self.rest(f"{tables}/{table}/rows?filter={lab.urllib.parse.quote(json.dumps(wanted))}")["data"]

    def order(self, number):
        return self.post("order", order=number, amount=1000, email="b@example.com", **CUSTOMER)

    def begin(self):
        self.admin("_reset", {})
        self.admin("_objects/stripe/sources/src_lab", {"type": "card", "token": "tok_visa"}, "PUT")
        self.admin("_objects/stripe/customers/cus_lab", {"source": "src_lab"}, "PUT")

    def counts(self, *kinds):
        return tuple(self.effects().get(kind, 0) for kind in kinds)

    def pairs(self):
        """100 pairs of deliveries at once give 100 charges and 100 emails"""
        self.begin()
        with ThreadPoolExecutor(2) as pool:
            for number in range(PAIRS):
                list(pool.map(self.order, [f"pair-{number}"] * 2))
        expect("charges and emails", self.counts("charge", "message"), (PAIRS, PAIRS))
        status, body = self.order("pair-0")
        expect("the response to a repeat", (status, body["to"], self.counts("message")), (200, "b@example.com", (PAIRS,)))

    def killed(self, point, state, sent):
        job = f"Send receipt: {point}"
        self.begin()
        self.fault(mode=f"hold-{point}-commit", provider="smtp", on=1)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(
                lab.ask, self.hook("order"), {"order": point, "amount": 1000, "email": "b@example.com", **CUSTOMER}, timeout=15
            )
            lab.until("the held email", lambda: self.admin("_holds")["holds"])
            self.crash()
        self.until_listening("order")
        self.order(point)
        expect(
            "the state and the emails", ([row["state"] for row in self.rows(job)], self.counts("message")), (["pending"], (sent,))
        )
        self.rows(job, claimedAt="2020-01-01T00:00:00Z")
        lab.until("the review", lambda: self.rows(job)[0]["state"] == "review")
        lab.until("the sweeper's message", lambda: f"Please review: {job}" in self.errors())
        self.rows(job, state=state)
        for _ in range(2):
            self.order(point)
        expect("charges, emails and the state", (self.counts("charge", "message"), self.rows(job)[0]["state"]), ((1, 1), "done"))

    def errors(self):
        wanted = lab.urllib.parse.quote(json.dumps({"workflowId": self.flow_id, "status": ["error"]}))
        return "".join(
            self.rest(f"executions/{one['id']}")["data"] for one in self.rest(f"executions?filter={wanted}")["results"]
        )

    def killed_after(self):
        """a kill between the email and its record ends in review, and `done` completes the job without another"""
        self.killed("after", "done", 1)

    def killed_before(self):
        """a kill before the email ends in review, and `retry` sends it once"""
        self.killed("before", "retry", 0)

    def tickets(self):
        """of three emails with attachments `retry` sends only the failed one, and the loop behind them gets the right items"""
        self.begin()
        guests = [{"email": f"{seat}@example.com", "seat": seat, "kind": "plain" if seat == "b" else "gift"} for seat in "abc"]
        self.post("tickets", order="whole", guests=guests)
        expect("emails and gifts", self.counts("message", "delivery"), (3, 2))
        self.begin()
        self.fault(mode="fail-before-commit", provider="smtp", on=2)
        for _ in range(2):
            self.post("tickets", order="17", guests=guests)
        job = "Send ticket: 17-b"
        expect("in review", (self.counts("message", "delivery"), self.rows(job)[0]["state"]), ((2, 0), "review"))
        self.rows(job, state="retry")
        for _ in range(2):
            expect("the response", self.post("tickets", order="17", guests=guests), (200, {"guests": 3}))
            expect("emails and gifts", self.counts("message", "delivery"), (3, 2))
        for seat in "abc":
            [email] = self.admin(f"_mail?to={seat}@example.com")["mails"]
            expect_in("the attachment", f"{seat}.txt", str(self.admin(f"_mail/{email['id']}/raw")))
        events = self.admin("_events?provider=webhook")["events"]
        gifts = sorted((gift["seat"], gift["to"]) for gift in (json.loads(event["request"]["body"]) for event in events))
        expect("the gifts", gifts, [("a", "a@example.com"), ("c", "c@example.com")])

    def tool(self, file):
        """a tool whose response is lost is not run again, and only in that execution"""
        model = {"apiKey": "fake", "url": f"{self.lab.url}/~{self.name}/openai/v1"}
        self.rest("credentials", {"name": "lab: OpenAI", "type": "openAiApi", "data": model})
        self.publish(file, "refund")
        self.begin()
        self.admin("_objects/openai/rules/again", {"again": True}, "PUT")
        self.admin("_objects/openai/rules/refund", {"tool": "Refund", "arguments": {"reason": "late"}}, "PUT")
        self.fault(mode="drop-after-commit", provider="webhook", on=1)
        for number in ("17", "18"):
            self.post("refund", order=number)
        sent = [json.loads(event["request"]["body"]) for event in self.admin("_events?provider=webhook")["events"]]
        expect("the refunds", sent, [{"order": number, "reason": "late"} for number in ("17", "18")])
        jobs = sorted((row["job"].split(":")[0], row["state"]) for row in self.rows("Refund%", "like"))
        expect("the jobs", jobs, [("Refund", "done"), ("Refund", "review"), ("Refund (not run)", "pending")])

    def refund(self, reason):
        command = [self.lab.node, lab.HERE / "mcp-client.mjs", self.lab.n8n, f"{self.n8n_url}/mcp/refunds", "Refund"]
        return subprocess.run([*command, json.dumps({"reason": reason})], capture_output=True, text=True, timeout=60).stdout

    def mcp(self, file):
        """an unknown outcome stops an MCP server's tool for a while, and its values until the review; so does a call under way"""

        def sent():
            return [json.loads(event["request"]["body"])["reason"] for event in self.admin("_events?provider=webhook")["events"]]

        self.publish(file)
        self.begin()
        lab.until("the MCP server", lambda: self.refund("first"))
        self.fault(mode="hold-after-commit", provider="webhook", on=1)
        with ThreadPoolExecutor(1) as pool:
            pool.submit(self.refund, "slow")
            lab.until("the held refund", lambda: self.admin("_holds")["holds"])
            expect_in("an equal call meanwhile", "Do not repeat it", self.refund("slow"))
            self.refund("other")
            self.admin("_holds/release", {})
        self.refund("slow")
        expect("the refunds without a failure", sorted(sent()), ["first", "other", "slow", "slow"])

        self.begin()
        self.fault(mode="drop-after-commit", provider="webhook", on=1)
        expect_in("the first call", "may have taken effect", self.refund("late"))
        expect_in("a reworded call", "Do not repeat it", self.refund("too late"))
        [job] = [row["job"] for row in self.rows("Refund: %", "like") if row["state"] == "review"]
        self.rows(job, claimedAt="2020-01-01T00:00:00Z")
        for reason in ("late", "broken"):
            self.refund(reason)
        expect("the refunds before the review", sent(), ["late", "broken"])
        self.rows(job, state="done")
        self.refund("late")
        expect("the refunds after it", sent(), ["late", "broken", "late"])


def main():
    binary, installed, editor, *modes = sys.argv[1:]
    node, n8n = (pathlib.Path(installed, "node_modules", name, "bin", name) for name in ("node", "n8n"))
    with lab.Lab(binary, node, n8n) as here, tempfile.TemporaryDirectory(prefix="ackdrop-repaired.") as folder:
        repairs = Repairs(here, installed, folder)
        fixed = functools.cache(lambda name: repairs.repaired(REPAIRS / f"{name}.json", *QUICK)[1])
        for mode in modes or ("sqlite", "queue", "tool", "mcp"):
            instance = Instance(here, mode, editor, repairs.env["TEST_REDIS_PORT"] if mode == "queue" else None)
            instance.prepare()
            if mode == "pictures":
                for file, name in ((REPAIRS / "order.json", "before"), (fixed("order"), "after")):
                    instance.through_editor(file, lab.HERE.parent.parent / f"docs/images/fix-{name}.png")
                    runner.report(f"the canvas {name} the repair", True)
                continue
            if source := {"tool": "refund", "mcp": "mcp-server"}.get(mode):
                case = getattr(instance, mode)
                runner.check(f"repaired: {case.__doc__}", case, fixed(source))
                lab.end(instance.process)
                continue
            instance.start_workers()
            instance.publish(fixed("order"), "order")
            for case in (instance.pairs, instance.killed_after, instance.killed_before):
                runner.check(f"repaired, {mode}: {case.__doc__}", case)
            instance.publish(fixed("tickets"), "tickets")
            runner.check(f"repaired, {mode}: {instance.tickets.__doc__}", instance.tickets)
            for process in (instance.process, *instance.workers):
                lab.end(process)
    runner.finish()


if __name__ == "__main__":
    main()
