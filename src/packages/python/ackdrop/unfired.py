"""Finds the fault rules that never fired, and says why. `unfired.js` in the Node package says the same."""

from __future__ import annotations

import fnmatch
import os
import re
import warnings
from dataclasses import dataclass
from typing import Any, Callable

Json = dict[str, Any]
# Calls the admin API with GET. The path is below the server's root, and names no scope by itself.
Get = Callable[[str], Json]

# The scopes that the keeper hands out. What arrives there belongs to other tests.
WORKER_SCOPE = re.compile(r"w\d+(-\d+)?")
LONGEST_LINE = 120
LOGIN = "log in with SMTP_USER and SMTP_PASSWORD, or use SMTP_URL, from ackdrop.env"
REMOVED = "It was removed through the admin API or a command, and the journal does not show that it fired."
IN_PROCESS = "If the client runs in the test's own process, call ackdrop.use(monkeypatch) first."
TRUST = f"Its client does not trust ackdrop's CA, and the variables of ackdrop.env are not enough for every SDK. {IN_PROCESS}"
NO_CALL = f"No call arrived. Give the program ackdrop.env or ackdrop.url, and wait for it before the test ends. {IN_PROCESS}"
NOT_COMMITTED = {
    "refused": "was rejected",
    "read": "only read",
    "failed": "failed before its commit",
    "incomplete": "broke off",
    "replayed": "repeated a rejected call",
}


class UnfiredFaultWarning(UserWarning):
    """A fault rule that never fired, so that its test did not try the failure."""


@dataclass(frozen=True)
class AddedRule:
    """A rule that a test added."""

    id: str
    # The call as the test wrote it, such as `lose("smtp")`, and its place.
    call: str
    file: str
    line: int
    # The id of the newest attempt in any scope when the rule was added.
    last_attempt: int
    # How often a TLS handshake had failed by then, for each address.
    handshakes: dict[str, int]


@dataclass(frozen=True)
class UnfiredRule:
    """A rule that never fired, with the reasons that the admin API shows."""

    rule: AddedRule
    reasons: list[str]
    # False if the evidence is gone.
    is_certain: bool = True

    def __str__(self) -> str:
        verdict = "never fired, so the test did not try this failure" if self.is_certain else "may never have fired"
        return "\n- ".join([f"{self.rule.call} {verdict}.", *self.reasons])


def find_unfired(get: Get, scope: str, rules: list[AddedRule]) -> list[UnfiredRule]:
    """Returns those of the rules that have not fired. Makes one admin call if all have."""
    if not rules:
        return []
    faults = get(f"/_faults?scope={scope}")
    listed = {state["id"]: state for state in faults["faults"]}
    rules = [rule for rule in rules if not listed.get(rule.id, {}).get("fired")]
    if not rules:
        return []
    own = _journal(get, scope)
    # Busy workers can push the calls of `default` out of the newest ones.
    queries = ("&scope=default", "")
    others = {call["id"]: call for query in queries for call in get(f"/_events?order=newest&body_bytes=0{query}")["events"]}
    elsewhere = [call for call in others.values() if not WORKER_SCOPE.fullmatch(call["scope"])]
    # The journal still knows of a rule that fired and was then removed.
    fired = {fault["rule"] for call in own for fault in call["faults"]}
    handshakes = failed_handshakes(get, scope)
    return [
        UnfiredRule(rule, _reasons(rule, listed[rule.id], own, elsewhere, faults, handshakes))
        if rule.id in listed
        else UnfiredRule(rule, [REMOVED], is_certain=False)
        for rule in rules
        if rule.id not in fired
    ]


def failed_handshakes(get: Get, scope: str) -> dict[str, int]:
    """Returns how often a TLS handshake has failed, for each address. The server cannot tell in which scope."""
    return dict(get(f"/_stats?scope={scope}").get("failed_handshakes", {}))


def report(unfired: list[UnfiredRule], strict: bool) -> None:
    """Raises an `AssertionError` if strict. Otherwise warns of each rule, at the line that added it."""
    __tracebackhide__ = True
    if strict and unfired:
        raise AssertionError("\n".join(f"{each.rule.file}:{each.rule.line}: {each}" for each in unfired))
    for each in unfired:
        warnings.warn_explicit(str(each), UnfiredFaultWarning, each.rule.file, each.rule.line)


def strict_by_environment(default: bool) -> bool:
    """Returns what ACKDROP_STRICT says, if it is set."""
    value = os.environ.get("ACKDROP_STRICT", "")
    if value.lower() not in ("", "0", "false", "1", "true"):
        raise ValueError(f'ACKDROP_STRICT is "{value}"; set it to 1 or 0')
    return value.lower() in ("1", "true") if value else default


def _journal(get: Get, scope: str) -> list[Json]:
    """Returns all attempts of a scope, newest first."""
    calls: list[Json] = []
    while True:
        before = f"&before={calls[-1]['id']}" if calls else ""
        page = get(f"/_events?scope={scope}&order=newest&limit=1000&body_bytes=0{before}")
        calls += page["events"]
        if not page["has_more"]:
            return calls


def _reasons(
    rule: AddedRule, state: Json, own: list[Json], elsewhere: list[Json], faults: Json, handshakes: dict[str, int]
) -> list[str]:
    provider = state.get("provider", "*")

    def is_to_provider(call: Json) -> bool:
        return fnmatch.fnmatchcase(call["provider"], provider)

    later = [call for call in own if call["id"] > rule.last_attempt]
    calls = [call for call in later if is_to_provider(call)]
    early = [call for call in own if call["id"] <= rule.last_attempt and is_to_provider(call)]
    strays = [call for call in elsewhere if call["id"] > rule.last_attempt and is_to_provider(call)]
    reasons = [*_of_state(state), *_of_calls(state, calls), *_of_other_scope(strays, state["scope"])]
    if early:
        reasons.append(f"{_count(len(early))} arrived before the rule was added: {_shown(early[0])}. Add the rule first.")
    if later and not calls:
        reasons.append(f"No call to {provider} arrived in this test's scope. The last call there was {_shown(later[0])}.")
    if faults["unmatched_last"] and not calls:
        reasons.append(f"No provider serves the path of {_printable(faults['unmatched_last'][-1])}.")
    untrusted = [address for address, count in handshakes.items() if count > rule.handshakes.get(address, 0)]
    if untrusted and not calls:
        reasons.append(f"A TLS handshake for {_printable(untrusted[0])} failed, so that call never arrived. {TRUST}")
    return reasons or [NO_CALL]


def _of_state(state: Json) -> list[str]:
    """Says what the rule's own counts show."""
    reasons = [f"A relay could not apply it: {state['blind']}."] if "blind" in state else []
    if state["expired"]:
        reasons.append("It expired.")
    matched, on = state["matched"], state.get("on", 1)
    if not matched:
        return reasons
    if isinstance(on, dict):
        return [*reasons, f"{_count(matched)} matched, and the probability picked none that another rule left."]
    first = min(int(number) for number in re.findall(r"\d+", str(on)))
    if matched < first:
        return [*reasons, f"Only {_count(matched)} matched, and the rule first fires at call {first}."]
    return [*reasons, 'Another rule fired at the same call, and only the first one acts. For two calls in a row, use on="1..2".']


def _of_calls(state: Json, calls: list[Json]) -> list[str]:
    """Says why calls to the rule's provider, in its scope, did not match."""
    if len(calls) <= state["matched"]:
        return []
    reasons = []
    if waiting := [call for call in calls if call["outcome"] is None]:
        reasons.append(f"{_shown(waiting[0])} was still in progress. Wait for the program before the test ends.")
    is_after_commit = state["mode"].endswith("after-commit") and "outcome" not in state
    # The replay of an accepted call matches.
    uncommitted = [call for call in calls if call["outcome"] in NOT_COMMITTED and not _is_successful_replay(call)]
    if is_after_commit and uncommitted:
        call = uncommitted[0]
        status = f" with {call['answer']['status']}" if call["outcome"] == "refused" and call["answer"] else ""
        reasons.append(f"{_shown(call)} {NOT_COMMITTED[call['outcome']]}{status}. The rule acts only on calls that take effect.")
    # These fields are checked before the scope, so their near miss may be another test's call.
    miss = state["near_miss"]
    if miss and miss["field"] not in ("provider", "operation", "scope", "outcome"):
        got = "none" if miss["got"] is None else _printable(miss["got"])
        reasons.append(f"The closest call had the {miss['field']} {got}, not {_printable(miss['wanted'])}.")
    if not reasons and not state["matched"]:
        reasons.append(f"{_count(len(calls))} did not match the rule's conditions, such as {_shown(calls[0])}.")
    return reasons


def _is_successful_replay(call: Json) -> bool:
    return bool(call["outcome"] == "replayed" and call["answer"] and call["answer"]["status"] < 400)


def _of_other_scope(calls: list[Json], scope: str) -> list[str]:
    """Says what arrived in a scope that belongs to no test. Nothing shows who sent it."""
    if not calls:
        return []
    call = calls[0]
    if not call["line"].upper().startswith("MAIL "):
        what, remedy = "A call without this test's scope", "send it to ackdrop.url, or through HTTPS_PROXY from ackdrop.env"
    elif call["scope"] == "default":
        what, remedy = "An email without a login for a scope", LOGIN
    else:
        what, remedy = "An email with the login of another scope", LOGIN
    return [
        f"{what} arrived in the scope `{call['scope']}`, not `{scope}`: {_shown(call)}. "
        f"If this test sent it, and not a parallel one, {remedy}."
    ]


def _count(calls: int) -> str:
    return "1 call" if calls == 1 else f"{calls} calls"


def _shown(call: Json) -> str:
    return f"{_printable(call['line'])} ({call['provider']} {call['operation']})"


def _printable(text: str) -> str:
    """Shortens a client's text, and replaces the characters that would control a terminal."""
    text = text if len(text) <= LONGEST_LINE else text[: LONGEST_LINE - 1] + "…"
    return "".join(character if character.isprintable() else "\ufffd" for character in text)
