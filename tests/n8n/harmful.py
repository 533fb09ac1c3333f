"""Repairs that do harm, which the proof must reject. `repairs.py` runs these cases."""

import json
import pathlib

from files import expect
from verdicts import expect_in

RELEASED = pathlib.Path(__file__).parents[1] / "project/compat/samples/format-1/workflows"


def with_key(flow, name, key):
    """Gives a node of a workflow a key. A Stripe node becomes an HTTP Request for that."""
    node = next(node for node in flow["nodes"] if node["name"] == name)
    own = node["parameters"]
    if node["type"].endswith(".stripe"):
        fields = {"customer": own["customerId"], **{field: own[field] for field in ("amount", "currency", "source")}}
        fields = [{"name": field, "value": value} for field, value in {**fields, **own["additionalFields"]}.items()]
        own = {"method": "POST", "url": "https://api.stripe.com/v1/charges", "options": {}}
        own.update(authentication="predefinedCredentialType", nodeCredentialType="stripeApi")
        own.update(sendBody=True, contentType="form-urlencoded", bodyParameters={"parameters": fields})
        node.update(type="n8n-nodes-base.httpRequest", typeVersion=4.2, parameters=own)
    own.update(sendHeaders=True, headerParameters={"parameters": [{"name": "Idempotency-Key", "value": key}]})
    return flow


def rejected(repairs, source, changed, *flags):
    """Gives what speaks against each part of the proof."""
    file = repairs.folder / f"harmful-{source.name}"
    file.write_text(json.dumps(changed))
    done, report, output = repairs.fix(source, "--compare", file, *flags)
    seen = (done.returncode, report.get("result"), output.exists())
    expect(f"exit code, result and output, with {done.stderr[-500:]}", seen, (1, "rejected", False))
    return {name: " ".join(part["against"]) for name, part in report["proof"].items()}


def weekly_key(repairs, folder, *flags):
    """a key that has expired by the next Monday charges more often, after a lost response and after a decline"""
    source = folder / "weekly-billing.json"
    proof = rejected(repairs, source, with_key(json.loads(source.read_text()), "Charge", "=invoice-{{ $json.invoice }}"), *flags)
    for scenario in ("1:no-answer", "1:declined"):
        expect_in("what happens more often", scenario, proof["no_more_often"])


def key_without_attempt(repairs, folder, *flags):
    """a key that replays a decline keeps the order from being paid, and an HTTP Request gives the error branch other fields"""
    source = folder / "checkout.json"
    proof = rejected(repairs, source, with_key(json.loads(source.read_text()), "Charge", "=order-{{ $json.body.order }}"), *flags)
    expect_in("what no longer finishes", "1:declined", proof["still_finishes"])
    expect_in("the error branch", "error (a text)", proof["same_failures"])


def long_key(repairs, folder, *flags):
    """a key that is too long with a UUID fails every payment"""
    source, key = folder / "adyen.json", "=0123456789:Createthepayment1:{{ $json.body.order }}:0:0"
    proof = rejected(repairs, source, with_key(json.loads(source.read_text()), "Create the payment", key), *flags)
    expect_in("two events", "with UUIDs as ids make 0 instead of 2", proof["different_events"])


def stranded_lead(repairs, folder, *flags):
    """a claim that keeps a refused lead in review loses it, and tells its sender of a success"""
    proof = rejected(repairs, folder / "lead-429.json", json.loads((folder / "lead-429.e21226d9.json").read_text()), *flags)
    for part in ("still_finishes", "same_failures"):
        expect_in(part, "1:rate-limited", proof[part])


def late_guest(repairs, folder, *flags):
    """a claim on a whole list marks a guest who joins later as paid, and does not charge them"""
    proof = rejected(repairs, folder / "guests.json", json.loads((folder / "guests.69eaaedb.json").read_text()), *flags)
    expect_in("a changed list", "the same event finds new rows", proof["changed_list"])


def other_amount(repairs, _, *flags):
    """a claim that knows only the id responds to another amount with the first charge"""
    proof = rejected(repairs, RELEASED / "order.json", json.loads((RELEASED / "order.69eaaedb.json").read_text()), *flags)
    expect("what fails", [name for name, against in proof.items() if against], ["changed_values"])
    expect_in("a changed value", 'another "amount"', proof["changed_values"])


CASES = [weekly_key, key_without_attempt, long_key, stranded_lead, late_guest, other_amount]
