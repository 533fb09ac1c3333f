"""`ackdrop fix` on workflow files. Prints a line a case.

    repairs.py ACKDROP INSTALLED_N8N [CASE…]

Without SUITE_FULL, only `logic` and `order` run, the latter with fewer scenarios.
"""

import json
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

import harmful
import lab
import runner
from files import expect
from runner import IS_FULL
from verdicts import CASES, WORKFLOWS, Verdicts, expect_in

REPAIRS = pathlib.Path(__file__).parent / "repairs"
PRODUCTION = pathlib.Path(__file__).parent / "production"
SLOW = ["killed", "lease", "hang", "late-commit", "outage", "error-answer", "error-500", "error-503", "error-504", "manual-retry"]
QUICK = [f"--skip={scenario}" for scenario in SLOW]
SAMPLE_SKIPS = ["never-arrived", "recipient-rejected", "redelivered-last", "two-events", "recovery-no-answer"]
FEW = [*QUICK, *(f"--skip={name}" for name in SAMPLE_SKIPS)]
# The repairs that each workflow with a duplicate gets.
KNOWN = {
    WORKFLOWS / "1-naive.json": {"key", "no-retry", "claim"},
    REPAIRS / "airtable.json": {"upsert"},
    # The result of the second write equals its input.
    REPAIRS / "equal-results.json": {"claim"},
    # Hunter's node gives an item without any JSON if its response has no `data`.
    REPAIRS / "no-json.json": {"claim"},
    # The first version of the node needs a sheet whose header has the fields of its item, of which one is undefined.
    REPAIRS / "old-sheet.json": {"claim"},
    REPAIRS / "rows.json": {"claim"},
    # Google Tasks is not modelled, and only the model gets what its tools list.
    REPAIRS / "tool-reads.json": {"claim"},
    # If its login fails, n8n passes the node's input on as if it were the result.
    REPAIRS / "whole-node-fails.json": {"claim"},
    CASES / "data-table-guard.json": {"claim"},
    CASES / "postgres-claim-without-if.json": {"claim"},
    CASES / "redis-lock-released.json": {"claim"},
    CASES / "remove-duplicates-guard.json": {"claim"},
    CASES / "sheet-look-up-then-append.json": {"claim"},
    CASES / "sheet-send-then-mark.json": {"claim"},
    CASES / "static-data-guard.json": {"claim"},
    CASES / "stripe-trigger-mails.json": {"claim"},
    CASES / "sub-workflow-mails.json": {"no-retry", "claim"},
    CASES / "worker-and-sweeper.json": {"claim"},
}
# The ids that only the owner of a list knows.
IDS = {
    "rows.json": ["$json.order"],
    "by-position.json": ["$json.order"],
    "sheet-send-then-mark.json": ["$json.order"],
    "worker-and-sweeper.json": ["$('Unsent').item.json.order"],
    "tickets.json": ["{{ $json.body.order }}-{{ $('Guests').item.json.seat }}"],
    "too-few-items.json": ["{{ $json.body.order }}-{{ $('Lines').item.json.name }}"],
    "weekly-billing.json": ["$json.invoice"],
}


def ids_of(source):
    return [f"--id={one}" for one in IDS.get(source.name, [])]


def reviews(drill, call):
    """Gives for each fault of a call whether a person is told."""
    return {cell["fault"]: cell["review"] for cell in drill["cells"] if cell["call"] == call}


class Repairs(Verdicts):
    def fix(self, source, *flags, credentials=CASES / "credentials.json"):
        """Repairs a copy of a file. Gives the finished process, its report, and the repaired file."""
        file = pathlib.Path(shutil.copy(source, tempfile.mkdtemp(dir=self.folder)))
        command = [self.binary, "fix", file, "--n8n", "2.41.1", "--json", "--credentials", credentials, *flags]
        done = subprocess.run(command, env=self.env, capture_output=True, text=True, timeout=900)
        expect("the input", file.read_text(), source.read_text())
        return done, json.loads(done.stdout or "{}"), file.with_suffix(".fixed.json")

    def repaired(self, source, *flags):
        done, report, output = self.fix(source, *ids_of(source), *flags)
        why = [report.get("proof"), report.get("remaining"), done.stderr[-500:]]
        expect(f"exit code and result, with {why}", (done.returncode, report.get("result")), (0, "repaired"))
        expect("the verdict before", report["before"]["verdict"], "duplicate")
        expect_in("the verdict after", report["after"]["verdict"], ("safe", "lost"))
        return report, output

    def declined(self, source, reason, *flags):
        done, report, output = self.fix(source, *flags)
        expect("exit code, result and output", (done.returncode, report.get("result"), output.exists()), (1, "no-repair", False))
        expect_in("the reason", reason, str(report["declined"]))

    def logic(self):
        """the scripts of the claim logic pass their own tests"""
        node = pathlib.Path(self.installed, "node_modules/node/bin/node")
        done = subprocess.run([node, "--test", *lab.HERE.glob("claim_*.test.mjs")], capture_output=True, text=True, timeout=120)
        expect(f"the exit code, with {done.stdout[-2000:]}", done.returncode, 0)

    def harmful(self):
        """the proof rejects each repair that is known to do harm"""
        for case in harmful.CASES:
            runner.check(f"a harmful repair: {case.__doc__}", case, self, PRODUCTION, *QUICK)

    def order(self):
        """a charge and an email get a claim, and all else stays as the owner had it"""
        page = self.folder / "proof.html"
        report, output = self.repaired(REPAIRS / "order.json", "--html", page, *([] if IS_FULL else FEW))
        repairs = [(change["node"], change["repair"]) for change in report["changes"]]
        expect(
            "the repairs", repairs, [(node, repair) for node in ("Charge", "Send receipt") for repair in ("no-retry", "claim")]
        )
        expect_in("what goes to a person", '"Send receipt", if its outcome is unknown', str(report["reviews"]))
        first = " ".join(report["before_deploying"])
        for part in ("is body.order of", "Now needs a person", "response time", "Set an error workflow"):
            expect_in("what the report begins with", part, first)
            expect_in("the page before its pictures", part, page.read_text().split("<figure")[0])
        expect("whether it names skipped scenarios", "Skipped" in first, not IS_FULL)
        expect(
            "the checks on a known event",
            [report["proof"][part]["holds"] for part in ("same_event", "changed_values")],
            [True] * 2,
        )
        expect("the executions a month", report["cost"]["executions_a_month"], 30)
        unsure = [cell for cell in report["after"]["cells"] if (cell["call"], cell["fault"]) == (2, "no-answer")]
        expect("the unsure email", [(cell["review"], cell["count"]) for cell in unsure], [(True, 1)])
        before, after = (json.loads(file.read_text()) for file in (REPAIRS / "order.json", output))
        for field in before.keys() - {"nodes", "connections", "nodeGroups"}:
            expect(field, after[field], before[field])
        nodes = {node["name"]: node for node in after["nodes"]}
        for node in before["nodes"]:
            for field in node.keys() & {"credentials", "notes", "futureField", "webhookId"}:
                expect(f"{field} of {node['name']}", nodes[node["name"]][field], node[field])
        expect("the trigger", nodes["Order"], before["nodes"][0])
        expect("the email", nodes["Send receipt"]["parameters"], before["nodes"][2]["parameters"])
        beside = [name for name in nodes if name.endswith(" Send receipt")]
        expect(
            "the nodes beside the email",
            beside,
            [f"{verb} Send receipt" for verb in ("Claim", "Route", "Stop", "Unfinished", "Record", "Result")],
        )
        expect("places that two nodes share", len({tuple(node["position"]) for node in nodes.values()}), len(nodes))
        expect("traces of the copy", [word for word in ("127.0.0.1", '"ackdrop: ', "{run}") if word in output.read_text()], [])
        for title in ("Before: ", "After: ", "Two different events both get through", "<title>Claim Charge</title>", "<details"):
            expect_in("the page", title, page.read_text())

    def known(self):
        """each workflow with a known duplicate gets its smallest repair"""

        def check(source, wanted):
            report, _ = self.repaired(source)
            expect("the repairs", {change["repair"] for change in report["changes"]}, wanted)

        for source, wanted in KNOWN.items():
            runner.check(f"the repair of {source.name}", check, source, wanted)

    def edited(self):
        """a repair that replaces an earlier one of the same workflow keeps its table, although the original has another node"""
        flow, output = json.loads((PRODUCTION / "lead-429.json").read_text()), self.folder / "lead.fixed.json"
        flow["nodes"].append(
            {"name": "Note", "type": "n8n-nodes-base.noOp", "typeVersion": 1, "position": [0, 300], "parameters": {}}
        )
        source = self.folder / "lead-edited.json"
        source.write_text(json.dumps(flow))
        shutil.copy(PRODUCTION / "lead-429.e21226d9.json", output)
        tables = set(re.findall(r"ackdrop_claims_\w+", output.read_text()))
        self.repaired(source, "--id", "$json.body.event_id", "-o", output, *FEW)
        expect("the tables", set(re.findall(r"ackdrop_claims_\w+", output.read_text())), tables)

    def twice(self):
        """a repaired workflow is left as it is"""
        _, output = self.repaired(CASES / "stripe-trigger-mails.json", *QUICK)
        done, report, again = self.fix(output, *QUICK)
        expect("exit code, result and output", (done.returncode, report["result"], again.exists()), (0, "unchanged", False))

    def unclear_id(self):
        """the id of a customer, of a row or of a list's item is offered and not chosen, and that of a row also with a period"""
        for source, candidate in (
            (REPAIRS / "customer.json", "$json.body.customer_id"),
            (REPAIRS / "reminders.json", "$json.invoice"),
            (PRODUCTION / "dues.json", '{{ $json.id }}-{{ $now.format("yyyy-MM") }}'),
            (PRODUCTION / "guests.json", "{{ $json.body.booking_id }}-{{ $('Unpaid guests').item.json.name }}"),
        ):
            done, _, output = self.fix(source, *QUICK)
            expect("exit code and output", (done.returncode, output.exists()), (2, False))
            expect_in("the candidates", candidate, [shlex.split(line)[1] for line in re.findall(r"  --id .*", done.stderr)])

    def outbox(self):
        """the rows that one trigger adds are the events of a schedule, and the id may be a column that no node reads"""
        done, _, _ = self.fix(REPAIRS / "outbox.json", *QUICK)
        expect("the candidates", re.findall(r"--id '(\$.*)'", done.stderr), ["$json.email", "$json.reply"])
        _, output = self.repaired(REPAIRS / "outbox.json", "--id", "$json.ticket", *QUICK)
        for event_id in ("$('Ready').item.json.ticket", "$('Question').first().json.body.message_id"):
            expect_in("the claims", event_id, output.read_text())

    def expressions(self):
        """two triggers have jobs of their own, and no item is read by its position behind a claim"""
        _, output = self.repaired(REPAIRS / "two-triggers.json", *QUICK)
        expect_in("the claim", "isExecuted ? 'Cancelled'", output.read_text())
        _, output = self.repaired(REPAIRS / "by-position.json", *QUICK)
        own = [node for node in json.loads(output.read_text())["nodes"] if not node["name"].startswith("Record ")]
        expect("the nodes that read by position", [node["name"] for node in own if re.search(r"[^.]\$node\[", str(node))], [])

    def too_few_items(self):
        """the second email of a list reads a position that the webhook lacks, and no repair hides that failure"""
        source = REPAIRS / "too-few-items.json"
        _, report, output = self.fix(source, *ids_of(source), *QUICK)
        expect("result and output", (report["result"], output.exists()), ("rejected", False))

    def constant_id(self):
        """the proof rejects a claim on a constant"""
        done, report, output = self.fix(REPAIRS / "order.json", "--id", "'same'", *QUICK)
        expect("exit code, result and output", (done.returncode, report["result"], output.exists()), (1, "rejected", False))
        expect_in("the proof", "make 1 instead of 2", str(report["proof"]["different_events"]["against"]))

    def mcp_server(self):
        """the tool of an MCP server gets a claim, and a job in review does not hold up the next scenario's"""
        report, output = self.repaired(REPAIRS / "mcp-server.json", "--store", "postgres", *QUICK)
        cells = {cell["fault"]: (cell["count"], cell["review"]) for cell in report["after"]["cells"]}
        expect("an unsure refund, and a refused one", (cells["no-answer"], cells["rate-limited"]), ((1, True), (1, False)))
        expect("the triggers of the copy", "Started by hand" in output.read_text(), False)

    def mcp_agent(self):
        """the tool of an agent that an MCP server offers is stopped across executions, too"""
        report, _ = self.repaired(REPAIRS / "mcp-agent.json", *QUICK)
        expect_in("the claim", "for 10 minutes", str(report["changes"]))

    def agent(self):
        """a tool stops after an unknown outcome and not after a refusal, and its agent gets the claim for the event"""
        event = '{"order": "{run}", "gift": null}'
        report, output = self.repaired(REPAIRS / "agent.json", "-d", event, *QUICK)
        expect("the claims", sorted(change["node"] for change in report["changes"]), ["AI Agent", "Announce", "Send mail"])
        cells = {cell["fault"]: (cell["count"], cell["review"]) for cell in report["after"]["cells"] if cell["call"] == 3}
        expect("an unsure email, and a refused one", (cells["no-answer"], cells["rate-limited"]), ((1, True), (1, False)))
        nodes = {node["name"]: node["parameters"] for node in json.loads(output.read_text())["nodes"]}
        expect("what the model is told", nodes["Send mail"]["description"], "Send a message in Gmail")
        expect_in("what the tool reads", "$('Result Announce')", str(nodes["Send mail"]))
        expect("the subject", nodes["Send mail call"]["subject"], "=Order {{ $json.subject }}")

    def called_agent(self):
        """a sub-workflow that is drilled alone can call itself for claims, and its model's swallowed failure goes to review"""
        report, _ = self.repaired(REPAIRS / "called-agent.json", "--review-failures", *QUICK)
        expect("the claims", sorted(change["node"] for change in report["changes"]), ["Clerk", "Send mail"])
        reported = [reviews(report[drill], 1)["no-answer"] for drill in ("before", "after")]
        expect("whether a failure of the model is reported", reported, [False, True])

    def workflow_tools(self):
        """tools of both versions that call a sub-workflow get a claim, also in PostgreSQL"""
        report, _ = self.repaired(REPAIRS / "workflow-tools.json", "--store", "postgres", *QUICK)
        expect("the claims", sorted(change["node"] for change in report["changes"]), ["New tool", "Old tool"])
        refused = [(cell["count"], cell["review"]) for cell in report["after"]["cells"] if cell["fault"] == "rate-limited"]
        expect("what follows the refusal of a tool's write", {end for end in refused if end[0]}, {(1, False)})

    def no_waiting(self):
        """a claim on a node that does not wait for its sub-workflow cannot learn of a rejected email, so it is rejected"""
        _, report, _ = self.fix(REPAIRS / "no-waiting.json", "--id", "$json.body.order", *QUICK)
        expect_in("the proof", "1:recipient-rejected", str(report["proof"]["still_finishes"]["against"]))
        expect("the repairs", [(change["node"], change["repair"]) for change in report["changes"]], [("Start job", "claim")])
        expect("whether an email that never arrives is reported", reviews(report["before"], 1)["never-arrived"], True)

    def old_http_tools(self):
        """the model fills the placeholders of both versions of the old HTTP Request Tool, which then get a claim"""
        report, output = self.repaired(REPAIRS / "old-http-tools.json", *QUICK)
        expect("the claims", sorted(change["node"] for change in report["changes"]), ["Book", "Invite"])
        expect_in("the calls of the original", "/rooms/text-…/bookings", str(report["before"]["calls"]))
        nodes = {node["name"]: node for node in json.loads(output.read_text())["nodes"]}
        expect("the credential", nodes["Book call"]["credentials"]["httpHeaderAuth"]["name"], "Tables")

    def older_agent(self):
        """an agent that gives each tool one text does not get a tool with several arguments"""
        workflow = json.loads((REPAIRS / "old-http-tools.json").read_text())
        workflow["nodes"][1]["parameters"]["agent"] = "conversationalAgent"
        source = self.folder / "older-agent.json"
        source.write_text(json.dumps(workflow))
        _, report, output = self.fix(source, *QUICK)
        expect("result and output", (report["result"], output.exists()), ("no-repair", False))
        expect_in("the reason", "Make it a Tools Agent", str(report["notes"]))

    def combined_binary_mode(self):
        """a workflow whose expressions get items in another form is told why it gets no claim"""
        workflow = json.loads((CASES / "stripe-trigger-mails.json").read_text())
        workflow["settings"]["binaryMode"] = "combined"
        source = self.folder / "combined.json"
        source.write_text(json.dumps(workflow))
        done, _, output = self.fix(source, *QUICK)
        expect("exit code and output", (done.returncode, output.exists()), (2, False))
        expect_in("the reason", 'binary mode "combined"', done.stderr)

    def doubts(self):
        """a repeat that may be a duplicate gets a claim, and a failure that nobody would notice goes to review"""
        report, _ = self.repaired(REPAIRS / "doubts.json", "--review-failures", *QUICK)
        texts = {change["node"]: change["text"] for change in report["changes"]}
        expect_in("the write that is not modelled", 'of "Order"', texts["Remind"])
        expect_in("the update", "claim for each execution", texts["Store order"])
        reported = [reviews(report[drill], 3)["never-arrived"] for drill in ("before", "after")]
        expect("whether an update that never arrives is reported", reported, [False, True])

    def error_items(self):
        """a failure goes to review although its node reports it in a form of its own"""
        for name, calls in (("error-items.json", 4), ("more-error-items.json", 3)):
            report, _ = self.repaired(REPAIRS / name, *QUICK)
            for fault in ("no-answer", "never-arrived"):
                told = [reviews(report["after"], call + 1)[fault] for call in range(calls)]
                expect(f"who is told after {fault}", told, [True] * calls)

    def ids(self):
        """an id for one trigger is not used for another, and one run asks for all that are missing"""
        source, hook, form = REPAIRS / "three-kinds.json", "$json.body.ref", "$('Form').item.json.Topic"
        for flags, error in ((["--id", hook], "$('\\''Form'\\'')"), (["--id", form.replace("Form", "From")], '"From"')):
            done, _, _ = self.fix(source, *flags, *QUICK)
            expect("the exit code", done.returncode, 2)
            expect_in("the error", error, done.stderr)
        done, _, _ = self.fix(REPAIRS / "two-hooks.json", "--id", "$json.body.order_id", *QUICK)
        expect_in("two unrelated webhooks", "which trigger an --id is for", done.stderr)
        done, _, _ = self.fix(source, *QUICK)
        offered = dict(re.findall(r'One for "(.*)":\n  --id (.*)', done.stderr))
        expect("the triggers that one run asks for", sorted(offered), ["Form", "Hook"])
        report, _ = self.repaired(source, "--id", hook, "--id", form, *QUICK)
        texts = {change["node"]: change["text"] for change in report["changes"]}
        for node, field in (("Welcome", "body.ref"), ("Forward", "Topic"), ("Relay", "update_id")):
            expect_in(f"the claim of {node}", field, texts[node])

    def digest(self):
        """an email about several rows gets no claim on one of them"""
        for flags in ([], ["--id", "$('Rows').item.json.order"], ["--id", "$('Each row').item.json.order"]):
            done, report, output = self.fix(REPAIRS / "digest.json", *flags, *QUICK)
            expect("exit code, result and output", (done.returncode, report["result"], output.exists()), (1, "no-repair", False))
            expect_in("the reason", "makes one item of several rows", str(report["notes"]))

    def resend(self):
        """a write that only its error branch or Retry On Fail sends again is left to its owner, with a reason"""
        for source in (REPAIRS / "loop-resend.json", REPAIRS / "resend.json", CASES / "wait-then-resend.json"):
            self.declined(source, "Put an If on that branch", *QUICK)
        self.declined(CASES / "retry-over-three-items.json", "only Retry On Fail", *QUICK)

    def replaced_guard(self):
        """a claim makes a guard that the drill has replaced irrelevant"""
        report, _ = self.repaired(REPAIRS / "replaced-guard.json", *QUICK)
        expect("the repairs", [change["repair"] for change in report["changes"]], ["no-retry", "claim"])
        expect("a replaced guard", any(change["may_be_guard"] for change in report["after"]["n8n"]["changes"]), True)

    def unreached(self):
        """a write that no event reached is named, and a second repair with its event adds its claim"""
        event = '{"order": "{run}", "email": "b@example.com", "plan": "basic"}'
        report, output = self.repaired(REPAIRS / "rare-branch.json", "-d", event, *QUICK)
        expect_in("the sentence", "not reached", report["sentence"])
        expect_in("the first note", '"Tell sales"', report["notes"][0])
        report, output = self.repaired(output, "-d", event.replace("basic", "gold"), *QUICK)
        expect("the repairs", [(change["node"], change["repair"]) for change in report["changes"]], [("Tell sales", "claim")])
        expect("sweepers", output.read_text().count('"name": "Sweep claims'), 1)

    def postgres(self):
        """with --store postgres, the claims are rows under a unique key"""
        _, output = self.repaired(CASES / "stripe-trigger-mails.json", "--store", "postgres", "--skip=lease")
        text = output.read_text()
        expect("ON CONFLICT and Data Tables", ("ON CONFLICT" in text, "dataTable" in text), (True, False))

    def limited_role(self):
        """a role that may not create tables works once another has run the statement that the report prints"""
        self.here.sql("postgres", "CREATE ROLE app LOGIN PASSWORD 'shop'")
        self.here.sql("shop", "REVOKE CREATE ON SCHEMA public FROM PUBLIC")
        [own] = [one for one in json.loads((CASES / "credentials.json").read_text()) if one["type"] == "postgres"]
        credentials = self.folder / "limited.json"
        credentials.write_text(json.dumps([{**own, "data": {**own["data"], "user": "app"}}]))
        source, flags = PRODUCTION / "adyen.json", ["--store", "postgres", *QUICK]
        _, report, _ = self.fix(source, *flags, credentials=credentials)
        expect("the result without the table", report["result"], "rejected")
        self.here.sql("shop", report["create_table"].replace("your_role", "app"), user="shop")
        _, report, _ = self.fix(source, *flags, credentials=credentials)
        expect(f"the result with it, with {report['proof']}", report["result"], "repaired")

    def other_credential(self):
        """the report names the credential that the drills use in place of the workflow's own, which stays in the file"""
        flow = json.loads((CASES / "postgres-claim-without-if.json").read_text())
        own = {"postgres": {"id": "1", "name": "Production"}}
        for node in flow["nodes"]:
            if node["type"].endswith(".postgres"):
                node["credentials"] = own
        source = self.folder / "other-credential.json"
        source.write_text(json.dumps(flow))
        report, output = self.repaired(source, "--store", "postgres", *QUICK)
        expect_in("the notes", 'is used in place of "Production"', "".join(report["notes"]))
        nodes = [node for node in json.loads(output.read_text())["nodes"] if node["type"].endswith(".postgres")]
        expect("nodes with another credential", [node["name"] for node in nodes if node["credentials"] != own], [])


def main():
    binary, installed, *names = sys.argv[1:]
    more = [
        "known",
        "harmful",
        "twice",
        "edited",
        "unclear_id",
        "ids",
        "outbox",
        "expressions",
        "too_few_items",
        "constant_id",
        "mcp_server",
        "mcp_agent",
        "agent",
        "called_agent",
        "workflow_tools",
        "no_waiting",
        "old_http_tools",
        "older_agent",
        "combined_binary_mode",
        "doubts",
        "error_items",
        "digest",
        "resend",
        "replaced_guard",
        "unreached",
        "postgres",
        "limited_role",
        "other_credential",
    ]
    with lab.Lab(binary, None, None) as here, tempfile.TemporaryDirectory(prefix="ackdrop-repairs.") as folder:
        repairs = Repairs(here, installed, folder)
        for name in names or ("logic", "order", *(more if IS_FULL else ())):
            case = getattr(repairs, name)
            runner.check(f"repairs, {name}: {case.__doc__}", case)
    runner.finish()


if __name__ == "__main__":
    main()
