"""Workflows for the extended scenarios, each made from a labelled file by a small change."""

import json
import pathlib

CASES = pathlib.Path(__file__).parent / "verdicts"
ORDER = "{{ $('Order').item.json.body.order }}"


def load(name):
    workflow = json.loads((CASES / f"{name}.json").read_text())
    return workflow, {node["name"]: node for node in workflow["nodes"]}


def as_stripe_request(node, method, path, **parameters):
    url = f"=https://api.stripe.com/v1/{path}"
    credential = {"authentication": "predefinedCredentialType", "nodeCredentialType": "stripeApi"}
    node.update(type="n8n-nodes-base.httpRequest", typeVersion=4.2)
    node["parameters"] = {"method": method, "url": url, **credential, **parameters}


def as_charge(node, order, key=None):
    fields = {"amount": "900", "currency": "usd", "source": "tok_visa", "transfer_group": f"={order}"}
    body = {"parameters": [{"name": name, "value": value} for name, value in fields.items()]}
    as_stripe_request(node, "POST", "charges", contentType="form-urlencoded", sendBody=True, bodyParameters=body)
    if key:
        node["parameters"].update(sendHeaders=True, headerParameters={"parameters": [{"name": "Idempotency-Key", "value": key}]})


def billing(unit):
    """A schedule charges each open row with a stable key, and marks it then."""
    workflow, nodes = load("sheet-send-then-mark")
    nodes["Every 5 minutes"]["parameters"]["rule"]["interval"] = [{"field": unit}]
    as_charge(nodes["Send receipt"], "{{ $json.order }}", key="=bill-{{ $json.order }}")
    return workflow


def remembers(count):
    """A webhook remembers so many orders."""
    workflow, nodes = load("static-data-guard")
    script = nodes["Only new orders"]["parameters"]
    script["jsCode"] = script["jsCode"].replace("[...seen, order]", f"[...seen, order].slice(-{count})")
    return workflow


def looks_up(on_error):
    """A webhook charges unless it finds the charge."""
    workflow, nodes = load("static-data-guard")
    look_up = {"name": "Find", "position": [110, 0], "onError": on_error}
    as_stripe_request(look_up, "GET", f"charges?transfer_group={ORDER}")
    workflow["nodes"].append(look_up)
    workflow["connections"]["Find"] = workflow["connections"]["Order"]
    workflow["connections"]["Order"] = {"main": [[{"node": "Find", "type": "main", "index": 0}]]}
    nodes["Only new orders"]["parameters"]["jsCode"] = "return $input.all().filter(item => !item.json.data?.length);"
    as_charge(nodes["Send receipt"], ORDER)
    return workflow
