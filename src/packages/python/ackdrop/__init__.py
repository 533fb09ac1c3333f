"""Loses the responses that your program waits for, and counts what really happened.

pytest has the fixture `ackdrop` as soon as this package is installed. Elsewhere, write `with Ackdrop() as ackdrop:`.
"""

import dataclasses
import json
import os
import subprocess
import sys
import urllib.error
import urllib.request

from .in_process import connect_process
from .keeper import BINARY, join
from .unfired import AddedRule, UnfiredFaultWarning, UnfiredRule, failed_handshakes, find_unfired, report, strict_by_environment

__all__ = ["Ackdrop", "UnfiredFaultWarning"]

# The suite is called directly, whatever proxy the environment names.
_opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Ackdrop:
    """A scope of its own: what other tests do meanwhile is not counted here, and faults do not hit them.

    `env` has the variables that lead a program here, as `ackdrop env` prints them. `url` is the address for SDKs and for the admin API.

    A fault rule that never fired is a warning at the end, or an `AssertionError` if `strict`. Its default is ACKDROP_STRICT.
    """

    def __init__(self, *, strict=None):
        self._strict = strict_by_environment(default=False) if strict is None else strict
        self._connection, self.env = join()
        self.url = self.env["ACKDROP_URL"]
        self._scope = self.env["ACKDROP_SCOPE"]
        self._root = self.url.removesuffix(f"/~{self._scope}")
        # The rules that are still to be checked, and those that a reset removed before they fired.
        self._rules = []
        self._unfired = []

    def use(self, monkeypatch):
        """Leads the test's own process here until the test ends, as `env` does for a child process. Takes pytest's `monkeypatch`."""
        connect_process(self.env, monkeypatch)

    def lose(self, provider, **rule):
        """Loses the next response of this provider after the work is done. More of the rule can be given, as in `how="reset"`."""
        self._add({"mode": "drop-after-commit", "provider": provider, "on": 1, **rule}, _written("lose", provider, **rule))

    def fault(self, **rule):
        """Adds a fault rule, with the fields of `ackdrop faults add`. With `optional=True` it need not fire."""
        self._add(rule, _written("fault", **rule))

    def trigger(self, event, **fields):
        """Triggers a Stripe event as `ackdrop stripe trigger` does, and returns it. Takes fields such as `customer` and `metadata`."""
        return self._call("/_stripe/trigger", {"event": event, **fields})["event"]

    def count(self, name):
        """Returns a count by its name in `ackdrop assert`, such as `smtp.message`, once no request is in flight."""
        return self._call("/_expect", {"expect": f"{name} >= 0", "settle": "0s"})["expectations"][0]["counted"]

    def expect(self, *expectations, **times):
        """Waits until all hold, as `ackdrop assert` does, or fails with its words. `times` are `timeout`, `settle` and `watch`."""
        command = [BINARY, "assert", *(f"--{name}={time}" for name, time in times.items()), *expectations]
        answer = subprocess.run(command, env={**os.environ, **self.env}, capture_output=True, text=True)
        if answer.returncode == 1:
            raise AssertionError(answer.stdout)
        if answer.returncode:
            raise ValueError(answer.stderr)

    def reset(self):
        """Starts again from zero, without faults."""
        self._reset("Then reset() removed it.")

    def close(self):
        """Reports the rules that never fired, and leaves the suite, which ends when nobody is left."""
        try:
            report(self._take_unfired(), self._strict)
        finally:
            self._connection.close()

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        if failure:
            # The block keeps its own failure, also where warnings are errors.
            for unfired in self._take_unfired():
                print(unfired, file=sys.stderr)
        self.close()

    def _add(self, rule, call):
        is_optional = rule.pop("optional", False) or rule.get("mode") == "pass"
        newest = self._get("/_events?order=newest&limit=1&body_bytes=0")["events"]
        handshakes = failed_handshakes(self._get, self._scope)
        added = self._call("/_faults", rule)
        if not is_optional:
            caller = sys._getframe(2)
            last_attempt = newest[0]["id"] if newest else 0
            self._rules.append(AddedRule(added["id"], call, caller.f_code.co_filename, caller.f_lineno, last_attempt, handshakes))

    def _reset(self, reason):
        """Checks the rules first, since a reset removes them and the evidence."""
        self._unfired += [dataclasses.replace(each, reasons=[*each.reasons, reason]) for each in self._check(self._rules)]
        self._rules = []
        self._call("/_reset", {})

    def _rule_ids(self):
        return {rule.id for rule in self._rules}

    def _take_unfired(self, keep=()):
        """Returns the rules that never fired, each only once. The rules with the ids in `keep` stay for a later check."""
        unfired = self._unfired + self._check([rule for rule in self._rules if rule.id not in keep])
        self._rules, self._unfired = [rule for rule in self._rules if rule.id in keep], []
        return unfired

    def _check(self, rules):
        try:
            return find_unfired(self._get, self._scope, rules)
        except Exception as error:  # It must not replace the test's own failure.
            return [UnfiredRule(rule, [f"ackdrop could not be asked: {error}"], is_certain=False) for rule in rules]

    def _get(self, path):
        return self._send(urllib.request.Request(self._root + path))

    def _call(self, path, body):
        return self._send(urllib.request.Request(self.url + path, json.dumps(body).encode()))

    def _send(self, request):
        if token := os.environ.get("ACKDROP_ADMIN_TOKEN"):
            request.add_header("Authorization", f"Bearer {token}")
        try:
            with _opener.open(request, timeout=30) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as refusal:
            answer = json.load(refusal)
            if "error" not in answer:  # An expectation that does not hold is an answer too.
                return answer
            raise ValueError(answer["error"]["message"]) from None


def _written(method, *arguments, **fields):
    """Returns a call as a test writes it."""
    parts = [*map(json.dumps, arguments), *(f"{name}={json.dumps(value)}" for name, value in fields.items())]
    return f"{method}({', '.join(parts)})"
