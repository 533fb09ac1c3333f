"""Compares `/metrics`, as Prometheus' own parser for Python reads it, with `/_stats`: lost answers, repeats, and names that need escaping."""

import http.client
import json
import smtplib
import urllib.error
import urllib.request
from collections import Counter

from prometheus_client.parser import text_string_to_metric_families

OUTCOMES = ["accepted", "replayed", "refused", "read", "failed", "incomplete", "unknown"]
FATES = ["answered", "withheld", "lost"]
MAIL = "Message-ID: <{}>\r\nSubject: Receipt 17\r\n\r\nThank you.\r\n"


def traffic(ackdrop):
    """Loses one answer of each provider in two scopes, and asks again."""
    for scope in ["default", "alice"]:
        for provider in ["orders", "smtp"]:
            ackdrop.call("/_faults", {"mode": "drop-after-commit", "provider": provider, "scope": scope, "on": 1})
        order = json.dumps({"reference": f"order-{scope}"}).encode()
        headers = {"idempotency-key": "k", "x-ackdrop-scope": scope, "content-type": "application/json"}
        for is_lost in [True, False]:
            try:
                urllib.request.urlopen(urllib.request.Request(f"{ackdrop.url}/orders", order, headers), timeout=10).close()
                assert not is_lost, "the first answer is lost"
            except http.client.RemoteDisconnected:
                assert is_lost, "the second answer arrives"
            with smtplib.SMTP("127.0.0.1", ackdrop.port, timeout=10) as mailer:
                mailer.ehlo()
                mailer.login(f"~{scope}", "x")
                try:
                    mailer.sendmail("a@example.com", ["b@example.com", "c@example.com"], MAIL.format(is_lost))
                    assert not is_lost, "the first reply is lost"
                except smtplib.SMTPServerDisconnected:
                    assert is_lost, "the second reply arrives"
    try:
        urllib.request.urlopen(f"{ackdrop.url}/nothing", timeout=10)
    except urllib.error.HTTPError as error:
        assert error.code == 404


def compare(ackdrop, scope):
    """Compares all counts of one scope, or without a scope of all together."""
    query = f"?scope={scope}" if scope else ""
    stats = ackdrop.call(f"/_stats{query}")
    with urllib.request.urlopen(f"{ackdrop.url}/metrics{query}", timeout=10) as answer:
        assert answer.headers["content-type"].startswith("text/plain; version=0.0.4"), answer.headers
        text = answer.read().decode()
    values, seen = Counter(), set()
    for family in text_string_to_metric_families(text):
        assert family.documentation and family.type in ("counter", "gauge"), family
        for sample in family.samples:
            labels = tuple(sorted(sample.labels.items()))
            assert (sample.name, labels) not in seen, f"{sample} is there twice"
            seen.add((sample.name, labels))
            # As /_stats does without a scope, this adds up the scopes.
            rest = tuple(value for name, value in sample.labels.items() if name != "scope")
            values[sample.name, *rest] += sample.value
    expected = {
        ("ackdrop_faults_armed",): stats["faults"]["armed"],
        ("ackdrop_faults_fired_total",): stats["faults"]["fired"],
        ("ackdrop_unmatched_requests_total",): stats["unmatched"],
        ("ackdrop_memory_used_bytes",): stats["memory"]["used"],
        ("ackdrop_memory_evicted_total",): stats["memory"]["evicted"],
        ("ackdrop_memory_refused_total",): stats["memory"]["refused"],
    }
    for name, provider in stats["providers"].items():
        expected |= {("ackdrop_attempts_total", name, outcome): provider[outcome] for outcome in OUTCOMES}
        expected |= {("ackdrop_answers_total", name, fate): provider[fate] for fate in FATES}
        expected |= {("ackdrop_effects_total", name, effect): n for effect, n in provider["effects"].items()}
        expected["ackdrop_attempts_in_flight", name] = provider["in_flight"]
        expected["ackdrop_answers_open", name] = provider["open"]
        expected["ackdrop_duplicates_total", name] = provider["duplicates"]
    expected |= {("ackdrop_journal_trimmed_total", part): n for part, n in stats["journal_trimmed"].items()}
    for name in ["ackdrop_build_info", "ackdrop_open_connections"]:
        for key in [key for key in values if key[0] == name]:
            assert values.pop(key) >= 1, key
    assert values.keys() == expected.keys(), values.keys() ^ expected.keys()
    differ = {key: (values[key], expected[key]) for key in expected if values[key] != expected[key]}
    assert not differ, differ
    orders, smtp = stats["providers"]["orders"], stats["providers"]["smtp"]
    scopes = 1 if scope else 2
    assert (orders["withheld"], orders["replayed"], smtp["duplicates"]) == (scopes,) * 3, "the traffic was another"


def check(ackdrop):
    traffic(ackdrop)
    ackdrop.call("/_expect", {"expect": "received == 8", "timeout": "10s"})
    for scope in ["default", "alice", None]:
        compare(ackdrop, scope)
