"""Drills the shops of apps.py and incidents.py. Each case has its own folder and ports.

drive.py [NAME…]     only the cases whose names contain one of these
"""

import contextlib
import json
import os
import pathlib
import select
import shlex
import socket
import sqlite3
import sys
import tempfile
from functools import partial

from apps import COMPLETED
from drills import differences, judged, refused, run, scenarios, stripe_event
from ports import free_port
from runner import IS_FULL, check, finish, in_parallel

HERE = pathlib.Path(__file__).resolve().parent
# A drill mostly waits.
DRILLS_AT_ONCE = int(os.environ.get("SUITE_DRILLS", "12"))
DATABASE = ["--database", "sqlite:shop.db"]
SHORT = ["--quiet", "300ms"]
ORDER = ["-d", '{"order": "{run}"}']


class Case:
    """Makes the arguments of a drill, and reads what its application has left."""

    def __init__(self, folder):
        self.folder, self.port = folder, free_port()
        self.origin = f"http://127.0.0.1:{self.port}"

    def app(self, name, variant, file="apps.py"):
        return ["--app", shlex.join([sys.executable, "-S", "-B", str(HERE / file), name, variant, str(self.port)])]

    def setup(self, path="buy", flags="-sS"):
        return ["--setup", f"curl {flags} '{self.origin}/{path}?user={{run}}'"]

    def checkout(self, *setup):
        return [f"{self.origin}/webhook", "--sign", "stripe:whsec_123", "--stripe-checkout", *self.setup(*setup)]

    def config(self, text):
        (self.folder / "drill.toml").write_text(text)
        return ["--config", "drill.toml"]

    def expect(self, verdict, failing, *arguments):
        """Expects a verdict and its exit code, and exactly these scenarios in the findings. Returns the report."""
        report = judged(self.folder, verdict, *arguments, *([] if "--quiet" in arguments else SHORT))
        assert scenarios(report) == set(failing.split()), report["findings"]
        return report

    def values(self, query):
        with contextlib.closing(sqlite3.connect(self.folder / "shop.db")) as database:
            return {row[0] for row in database.execute(query)}

    def credits(self):
        return self.values("SELECT credits FROM users")

    def notes(self):
        path = self.folder / "notes.jsonl"
        return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


def only(names):
    return [f"--only={name}" for name in names.split()]


def tried(report):
    return {cell["fault"] for cell in report["cells"] if cell["tried"]}


def shop(name, variant, names, verdict, failing, case, *flags):
    """Drills a checkout with its database in the named scenarios, which must all be tried."""
    report = case.expect(verdict, failing, *case.checkout(), *case.app(name, variant), *DATABASE, *only(names), *flags)
    assert set(names.split()) <= tried(report), report["cells"]
    return report


def two_grants(case):
    report = shop("TwoGrants", "by_event", "redelivered-later", "duplicate", "baseline", case)
    assert differences(report) == {"users.credits": "duplicate"} and case.credits() >= {120}, differences(report)
    active = {trigger["name"] for trigger in report["triggers"] if trigger["has_effect"]}
    assert active == {COMPLETED, "payment_intent.succeeded"}, report["triggers"]
    story = json.dumps(report["findings"][0]["history"])
    assert all(word in story for word in (*active, "60", "120")), story


def two_receipts(case):
    app = case.app("TwoReceipts", "claims_events", "incidents.py")
    case.expect("duplicate", "baseline", *case.checkout(), *app, *only("redelivered-later"))


def race(variant, verdict, failing, flags, case):
    app = case.app("ReturnPageAndWebhook", variant, "incidents.py")
    report = case.expect(verdict, failing, *case.checkout(), *app, *only("twins together"), *flags)
    assert "together" in tried(report), report["cells"]


def careful(names, case):
    types = ["--event-types", f"{COMPLETED},invoice.paid,customer.subscription.deleted"] if names else []
    # A kill between a claim and its email rightly counts as lost work.
    kills = ["--skip=killed-before", "--skip=killed-after"]
    report = shop("Careful", "safe", names, "safe", "", case, *types, *kills)
    assert len(report["calls"]) == 3 and case.credits() == {120}, (report["calls"], case.credits())
    assert {trigger["stage"] for trigger in report["triggers"]} >= {1, 3, 4}, report["triggers"]


def overtaken(variant, case, app="CheckThenRead"):
    verdict, failing = ("safe", "") if variant == "claim" else ("duplicate", "overtaken")
    shop(app, variant, "overtaken", verdict, failing, case, "--event-types", COMPLETED)
    assert max(case.credits()) == (120 if failing else 60), case.credits()


def hangs_if_overtaken(case):
    flags = [*case.app("HangsIfOvertaken", "any"), *DATABASE, *only("overtaken"), "--event-types", COMPLETED, *SHORT]
    report = judged(case.folder, "inconclusive", *case.checkout(), *flags, "--timeout", "10s")
    assert [cell["fault"] for cell in report["cells"] if cell["verdict"] == "inconclusive"] == ["overtaken"], report["cells"]


def idle_triggers(case):
    flags = [*case.checkout(), *case.app("OneGrant", "both"), *DATABASE]
    few, every = (case.expect("safe", "", *flags, *types) for types in (["--event-types", COMPLETED], []))
    assert len(every["triggers"]) > len(few["triggers"]), every["triggers"]
    assert len(every["cells"]) == len(few["cells"]) and tried(every) == tried(few), (every["cells"], few["cells"])


def old_events(variant, failing, case):
    types = ["--event-types", "customer.subscription.*"]
    shop("Plan", variant, "old-event-again old-event-late", "diverged" if failing else "safe", failing, case, *types)
    statuses = case.values("SELECT status FROM users")
    assert statuses == ({"canceled", "active"} if failing else {"canceled"}), statuses


def old_return(variant, failing, case):
    flags = ["--event-types", "customer.subscription.*", *(["--quiet", "2s"] if variant == "later" else [])]
    shop("PlanOnReturn", variant, "return-again", "diverged" if failing else "safe", failing, case, *flags)
    statuses = case.values("SELECT status FROM users")
    assert statuses == ({"canceled", "active"} if failing else {"canceled"}), statuses


def lost(variant, name, case):
    report = judged(case.folder, "lost", *case.checkout(), *case.app("OneGrant", variant), *DATABASE, *only(name), *SHORT)
    assert [cell["fault"] for cell in report["cells"] if cell["verdict"] == "lost"] == [name], report["cells"]
    assert case.credits() == {0, 60}, case.credits()


def expect_warning(report, case):
    assert [warning["scenarios"] for warning in report.get("warnings", [])] == [["second-event"]], report.get("warnings")
    assert case.credits() == {60, 120}, case.credits()


def default_scenarios(case):
    report = shop("OneGrant", "webhook", "", "safe", "", case, "--event-types", COMPLETED)
    assert "no-return" in tried(report) and "no-webhook" not in tried(report), tried(report)
    expect_warning(report, case)


def single_event(case):
    flags = [*stripe_event(case.port), "--sign", "stripe:whsec_123", *case.setup("sign-up"), *case.app("OneGrant", "webhook")]
    report = case.expect("safe", "", *flags, *DATABASE, *only("second-event redelivered-later"))
    expect_warning(report, case)
    omitted = json.dumps(report["omitted"])
    assert "payment_intent.succeeded" in omitted and "charge.succeeded" in omitted, omitted


def event_types(case):
    report = shop("TwoGrants", "by_event", "redelivered-later", "safe", "", case, "--event-types", f"{COMPLETED},charge.*")
    received = {kind for (kind,) in case.notes()}
    assert {COMPLETED, "charge.succeeded"} <= received and not any("payment_intent" in kind for kind in received), received
    assert "payment_intent.succeeded" in json.dumps(report["omitted"]), report["omitted"]


def cookie(case):
    case.expect("safe", "", *case.checkout("buy", "-sSi"), *case.app("Login", "own"), *DATABASE, *only("redelivered-later"))
    logins = {f"login={user}" for user in case.values("SELECT id FROM users")}
    assert {sent for (sent,) in case.notes()} == logins, case.notes()


def other_origin(case):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        origin = f"http://127.0.0.1:{listener.getsockname()[1]}"
        report = shop("Login", origin, "redelivered-later", "safe", "", case)
        assert not select.select([listener], [], [], 0)[0], "the drill has connected to the other origin"
    assert not case.notes() and origin in json.dumps(report["omitted"]), (case.notes(), report["omitted"])


def version_and_clock(case):
    shop("OldVersion", "safe", "redelivered-later", "safe", "", case, "--event-types", "invoice.paid")
    # The other subscription has had no event, and has kept its first invoice.
    ((version, is_other, _, status),) = {tuple(note) for note in case.notes()}
    assert (version, is_other, status, case.credits()) == ("2024-06-20", False, "active", {120}), (case.notes(), case.credits())


def also(way, variant, case):
    url = f"{case.origin}/confirm"
    table = f'[[also]]\ntarget = "{url}"\nrequest = "PUT"\ndata = {{ user = "{{run}}" }}\nheader = ["X-Door: own"]\n'
    flags, received = {
        "a request": (["--also", f"POST {url}"], [["order"], "event"]),
        "a command": (["--also", f"""curl -sSf {url} -d '{{"id": "{{run}}"}}'"""], [["id"], None]),
        "a table": (case.config(table), [["user"], "own"]),
    }[way]
    flags += [f"{case.origin}/order", *ORDER, "-H", "X-Door: event", *case.setup("sign-up"), *case.app("TwoDoors", variant)]
    verdict, failing = ("safe", "") if variant == "one_claim" else ("duplicate", "baseline")
    report = case.expect(verdict, failing, *flags, *DATABASE, *only("together reversed"))
    assert len(report["triggers"]) == 2 and max(case.credits()) == (120 if failing else 60), (report["triggers"], case.credits())
    assert case.notes() and all(note == received for note in case.notes()), case.notes()


def own_webhook(variant, verdict, failing, credits, case):
    flags = [f"{case.origin}/order", *ORDER, *case.setup("sign-up"), *case.app("OwnWebhook", variant), *DATABASE]
    report = case.expect(verdict, failing, *flags, *only("webhook-again"))
    assert "webhook-again" in tried(report) and case.credits() == credits, (report["cells"], case.credits())


def two_own_webhooks(variant, triggers, credits, case, app="TwoOwnWebhooks"):
    flags = [f"{case.origin}/order", *ORDER, *case.setup("sign-up"), *case.app(app, variant), *DATABASE]
    verdict, failing = ("duplicate", "baseline") if triggers else ("safe", "")
    report = case.expect(verdict, failing, *flags, *only("webhook-again"))
    assert max(case.credits()) == credits, case.credits()
    story = json.dumps([finding["history"] for finding in report["findings"]])
    assert all(part in story for part in triggers), story
    assert ("one by one" in json.dumps(report["omitted"])) == (variant == "waits"), report["omitted"]


def retried_webhook(case):
    """The order succeeds, so only the webhook's retry can send the second receipt."""
    app = case.app("UnguardedWebhook", "flawed", "incidents.py")
    case.expect("duplicate", "error-answer", f"{case.origin}/order", *ORDER, *app, *only("2:error-answer"))


def broken(variant, causes, case):
    refused(case.folder, ["The shop is out of order", *causes], *case.checkout(), *case.app("Broken", variant), *DATABASE, *SHORT)


def markup(case):
    shop("Markup", "flawed", "redelivered-later", "duplicate", "redelivered-later", case, "--event-types", COMPLETED)
    page = (case.folder / "drill.html").read_text()
    assert "<script>alert" not in page and "&lt;script&gt;alert" in page, [line for line in page.splitlines() if "alert(" in line]
    assert all(f">{lane}<" in page for lane in ("Stripe", "Buyer", "Application", "Database")), "a lane is missing"


def incident(name, variant, scenario, case):
    """Runs a whole drill. Among those that fail must be the scenario that tells the incident's story."""
    if name == "CloseWithComment":
        also = f'[[also]]\ntarget = "{case.origin}/hook"\ndata = {{ id = "commented-{{run}}", number = "{{run}}" }}\n'
        flags = [f"{case.origin}/hook", "-d", '{"id": "closed-{run}", "number": "{run}"}', *case.config(also)]
        flags += ["--provider", HERE / "forge.toml"]
    elif name in ("UnguardedWebhook", "WebhookOvertakes"):
        flags = [f"{case.origin}/order", *ORDER]
    else:
        flags = case.checkout()
    flags += DATABASE if name in ("WebhookOvertakes", "TwoPaymentRows") else []
    flags += case.app(name, variant, "incidents.py")
    if variant == "repaired":
        # A claim before an email loses that email if the process is killed in between.
        done = run(case.folder, "--json", *flags)
        assert done.returncode == 0 and json.loads(done.stdout)["verdict"] in ("safe", "lost"), done.stdout + done.stderr
    else:
        report = judged(case.folder, "duplicate", *flags)
        assert scenario in (None, *scenarios(report)), scenarios(report)


# For each incident: its variants beside `flawed` and `repaired`, and the scenario that shows it.
INCIDENTS = {
    "TwoPaymentRows": (["claims_events"], "baseline"),
    "WebhookOvertakes": ([], None),
    "ReturnPageAndWebhook": (["claims_events"], "together"),
    "CloseWithComment": (["claims_events"], "together"),
    "TwoReceipts": (["claims_events"], "baseline"),
    "UnguardedWebhook": (["alerting"], "webhook-again"),
}


def cases():
    """Yields the name and the function of each case. Long ones come first."""
    if IS_FULL:
        for name, (variants, scenario) in INCIDENTS.items():
            for variant in ("flawed", *variants, "repaired"):
                yield f"the incident {name}, {variant}", partial(incident, name, variant, scenario)
        yield "a whole drill passes a careful subscription", partial(careful, "")
        yield "a whole drill passes one claim for two events", partial(shop, "TwoGrants", "by_payment", "", "safe", "")
        yield "a whole drill passes one claim for the webhook and the page", partial(shop, "OneGrant", "both", "", "safe", "")
        yield "triggers that change nothing add no scenarios", idle_triggers
        yield "a webhook is overtaken during its read", partial(overtaken, "both")
        yield "the return page is overtaken by a worker", partial(overtaken, "page", app="CheckInWorker")
        yield "the return page is overtaken by a slow webhook", partial(overtaken, "page", app="SlowCheck")
        yield "a trigger that hangs once it is overtaken is inconclusive", hangs_if_overtaken
        yield "a claim holds while a trigger is overtaken", partial(overtaken, "claim")
        yield "one claim holds for the order and its webhooks", partial(two_own_webhooks, "one_claim", [], 60)
        yield "a state may advance with the order and its webhook", partial(two_own_webhooks, "steps", [], 2)
        yield "an order may wait for its webhooks", partial(two_own_webhooks, "waits", [], 60)
        yield "the order and its webhook each grant", partial(two_own_webhooks, "order", ["/order", "charge.succeeded"], 120)
        after_capture = partial(two_own_webhooks, "any", ["charge.captured", "payment_intent.succeeded"], 120, app="Captures")
        yield "two webhooks that its webhook causes each grant", after_capture
        yield "the buyer's second return revives the plan after the response", partial(old_return, "later", "return-again")
        yield "a fetched status survives the buyer's second return", partial(old_return, "fetches", "")
        yield "a fetched status survives old events", partial(old_events, "fetches", "")
        yield "one claim ends the race with the return page", partial(race, "repaired", "safe", "", DATABASE)
        for way in ("a request", "a command", "a table"):
            yield f"--also as {way} passes with one claim", partial(also, way, "one_claim")
    yield "a welcome, a log of events and a renewal are no duplicates", partial(careful, "redelivered-later")
    yield "old events revive a cancelled plan", partial(old_events, "copies", "old-event-again old-event-late")
    yield "only a late event revives a plan if events are claimed", partial(old_events, "new_events", "old-event-late")
    yield "the buyer's second return revives a cancelled plan", partial(old_return, "paid", "return-again")
    yield "events have the application's API version, and another subscription does not age", version_and_clock
    yield "by default, a second Event is a warning and no-webhook does not run", default_scenarios
    yield "the return page races the webhook", partial(race, "claims_events", "duplicate", "together", [])
    yield "the return page is overtaken during a read that the baseline lacks", partial(overtaken, "page")
    yield "two events each grant the credits", two_grants
    yield "two events each send the receipt, without --database", two_receipts
    yield "a buyer who never returns is lost", partial(lost, "return_page", "no-return")
    yield "on request, a webhook that never arrives is lost", partial(lost, "webhook", "no-webhook")
    yield "--stripe-event warns of a second Event, and names the other events", single_event
    yield "--event-types leaves the other events out", event_types
    yield "the setup's cookie reaches the return page", cookie
    yield "a success_url on another origin is never fetched", other_origin
    for way in ("a request", "a command", "a table"):
        yield f"--also as {way} grants again", partial(also, way, "two_claims")
    yield "the mock's own webhook is repeated", partial(own_webhook, "unguarded", "duplicate", "webhook-again", {60, 120})
    both = ["charge.succeeded", "payment_intent.succeeded"]
    yield "two of the mock's own webhooks each grant", partial(two_own_webhooks, "webhooks", both, 120)
    yield "the mock's own webhook is retried after a fault", retried_webhook
    yield "the mock's own webhook is retried when it is refused once", partial(own_webhook, "refuses_first", "safe", "", {60})
    yield "a setup without a session is refused", partial(broken, "buy", ["--setup", "no price is configured"])
    yield "a trigger that always fails is refused", partial(broken, "webhook", [COMPLETED, "500", "no such plan"])
    yield "the HTML report escapes the application's values", markup


def run_case(function):
    with tempfile.TemporaryDirectory(prefix="ackdrop-checkout-") as folder:
        function(Case(pathlib.Path(folder)))


def main(names):
    chosen = [(name, run_case, function) for name, function in cases() if not names or any(part in name for part in names)]
    in_parallel(lambda one: check(*one), chosen, DRILLS_AT_ONCE)
    finish()


if __name__ == "__main__":
    main(sys.argv[1:])
