"""Cases in which a repair once skipped work, or held it up. `production.py` runs them in its ordinary n8n."""

import collections
import json
import uuid

import lab
from files import expect
from verdicts import expect_in

CASES = "late_guest sorted_sheet next_week outage other_amount retry_button retry_list smtp_refusals unlisted_status"


class NoSkips:
    """Is a part of `Production`."""

    def newest(self):
        wanted = lab.urllib.parse.quote(json.dumps({"workflowId": self.flow_id}))
        own = [one for one in self.rest(f"executions?limit=100&filter={wanted}")["results"] if one["mode"] != "integrated"]
        return max(own, key=lambda one: int(one["id"]))

    def press_retry(self):
        lab.until("the failed execution", lambda: self.newest()["status"] == "error")
        return self.rest(f"executions/{self.newest()['id']}/retry", {"loadWorkflow": True})["status"]

    def guests(self, *rows):
        header = ["booking", "customer", "amount", "name", "card", "status"]
        values = [header, *([self.booking, "cus_1", 1000, *row.split()] for row in rows)]
        self.admin("_objects/google/spreadsheets/trips", {"sheets": [{"title": "Guests", "values": values}]}, "PUT")

    def collect(self, *rows):
        """Gives a function that collects the shares of a new booking with these guests."""
        self.begin()
        self.booking, send = uuid.uuid4().hex, self.publish(self.fixed("guests"))
        self.guests(*rows)
        return lambda: send(booking_id=self.booking)[0]

    def books(self):
        """Gives who was charged, and who is marked as paid."""

        def get(path):
            return lab.ask(f"{self.lab.url}/~{self.name}/{path}", headers={"authorization": "Bearer sk_test_1"})[1]

        charged = sorted(one["description"].split()[-1] for one in get("v1/charges?limit=100")["data"] if one["paid"])
        return charged, sorted(row[3] for row in get("google/v4/spreadsheets/trips/values/Guests")["values"] if row[5] == "paid")

    def late_guest(self):
        """guests who join a booking later are charged"""
        collect = self.collect("A src_good open")
        collect()
        self.guests("A src_good paid", "B src_good open", "C src_good open")
        expect("status and books", (collect(), self.books()), (200, (["A", "B", "C"],) * 2))

    def sorted_sheet(self):
        """after a decline and a new order of the rows, each guest is charged once"""
        collect = self.collect("B src_bad open", "A src_good open")
        expect("status and books", (collect(), self.books()), (500, (["A"], [])))
        self.guests("A src_good open", "B src_good open")
        expect("status and books", (collect(), self.books()), (200, (["A", "B"],) * 2))

    def retry_list(self):
        """Retry finishes a list after a refusal, and after an unknown outcome only once that is reviewed"""
        collect = self.collect("A src_good open", "B src_good open", "C src_good open")
        self.fault(mode="refuse", status=429, provider="stripe", on=2)
        expect("status and books", (collect(), self.books()), (500, (["A", "C"], [])))
        expect("the retry and books", (self.press_retry(), self.books()), ("success", (["A", "B", "C"],) * 2))
        collect = self.collect("A src_good open", "B src_good open", "C src_good open")
        self.fault(mode="drop-after-commit", provider="stripe", on=2)
        expect("status and books", (collect(), self.books()), (500, (["A", "B"], [])))
        expect("a retry in review", (self.press_retry(), self.books()), ("error", (["A", "B", "C"], [])))
        self.rows(f"Charge: {self.booking}-B", state="done")
        expect("a retry after it", (self.press_retry(), self.books()), ("success", (["A", "B", "C"],) * 2))

    def dues(self, members):
        """Gives a function that ticks, and one that makes all members due for a period."""
        self.begin()
        for table in self.rest(self.tables())["data"]:
            self.rest(f"{self.tables()}/{table['id']}", method="DELETE")
        columns = [{"name": name, "type": "string"} for name in ("name", "customer", "card", "amount", "status", "period")]
        table = f"{self.tables()}/{self.rest(self.tables(), {'name': 'members', 'columns': columns})['id']}"
        rows = [{"name": f"m{at}", "customer": "cus_1", "card": "src_good", "amount": "1000"} for at in range(members)]
        self.rest(f"{table}/insert", {"data": rows, "returnType": "count"})
        everyone = {"type": "and", "filters": [{"columnName": "id", "condition": "gt", "value": 0}]}

        def make_due(period):
            self.rest(f"{table}/rows", {"filter": everyone, "data": {"status": "due", "period": period}}, "PATCH")

        return self.publish(self.fixed("dues")), make_due

    def next_week(self):
        """with a period in their id, three members pay in each of three weeks"""
        tick, make_due = self.dues(3)
        for week in "123":
            make_due(week)
            tick()
        expect("charges", self.counts("charge"), (9,))

    def outage(self):
        """an outage during a list of eight rows parks one of them"""
        tick, make_due = self.dues(8)
        make_due("1")
        self.fault(mode="fail-before-commit", provider="stripe", status=503)
        tick()
        self.admin("_faults", method="DELETE")
        tick()
        states = collections.Counter(row["state"] for row in self.rows("Charge: %", "like"))
        expect("charges and jobs", (self.counts("charge"), states), ((7,), {"done": 7, "review": 1}))

    def other_amount(self):
        """a known order with another amount fails, and its error names the field"""
        order = self.checkout(self.fixed("checkout"))
        statuses = [order("amount", amount=amount)[0] for amount in (1000, 2000, 1000)]
        expect("statuses, charges and emails", (statuses, self.counts("charge", "message")), ([200, 500, 200], (1, 1)))
        expect_in("the error", "another body.amount", self.errors())

    def retry_button(self):
        """after a rejected login, Retry sends the receipt"""
        order = self.checkout(self.fixed("checkout"))
        self.fault(mode="refuse", provider="smtp", step="auth", status=535)
        order("login")
        self.admin("_faults", method="DELETE")
        expect("the retry, charges and emails", (self.press_retry(), self.counts("charge", "message")), ("success", (1, 1)))

    def smtp_refusals(self):
        """an email that the server has refused is sent when its order comes again"""
        order = self.checkout(self.fixed("checkout"))
        for step, status in (("greeting", 421), ("dot", 550)):
            # A connection has no scope before its login.
            lab.ask(f"{self.lab.url}/_faults", {"mode": "refuse", "provider": "smtp", "step": step, "status": status, "on": 1})
            expect(f"the statuses after {status}", [order(step)[0] for _ in range(2)], [500, 200])
        expect("emails", self.counts("message"), (2,))

    def unlisted_status(self):
        """a charge that ends with a 408 or a 409 is not made again"""
        order = self.checkout(self.fixed("checkout"))
        for status in (408, 409):
            self.fault(mode="error-after-commit", provider="stripe", status=status, on=1)
            expect("the statuses", [order(f"status {status}")[0] for _ in range(2)], [402, 503])
        expect("charges", self.counts("charge"), (2,))
