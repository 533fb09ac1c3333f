"""The scripted model at a host of the catch-all."""

import contextlib
import http.client
import json

from harness import same
from messages import POST

HOST = "llm.example.com"


def ask(url=f"https://{HOST}/v1/chat/completions", **more):
    return POST(url, {"messages": [{"role": "user", "content": "Hello"}]} | more, headers={"authorization": None})


def test_a_completion_needs_no_credential_and_is_counted_under_the_host(mock):
    mock.lose(ask())
    for request in ask(), ask(f"http://{HOST}/chat/completions?api-version=1", model="llama"):
        same(mock.call(request)["choices.0.message.content"], "ok")
    mock.expect({"completion": 3}, duplicates=1)
    mock.admin("POST", "/_expect", {"expect": "llm-example-com.completion == 3"})
    mock.admin("POST", "/_expect", {"expect": "llm-example-com.post.accepted == 3"})
    same(mock.unmodelled(), [])


def test_a_drill_sees_a_cost_at_the_hosts_endpoint(mock):
    # Mocks describe their requests only while the summaries are followed, as in a drill.
    with contextlib.closing(http.client.HTTPConnection(mock.server.address, timeout=60)) as stream:
        stream.request("GET", f"/_events/stream?summary=true&scope={mock.scope}")
        following = stream.getresponse()
        same(following.status, 200)
        mock.call(ask())
    summary = mock.last()["summary"]
    same(summary["endpoint"], f"POST {HOST}/v1/chat/completions")
    same([change["category"] for change in summary["changes"]], ["cost"])
    assert summary["modelled"], "a drill would compare it with the host's other requests"


def test_the_rules_and_formats_apply(mock):
    same(json.loads(mock.call(ask(response_format={"type": "json_object"}))["choices.0.message.content"]), {"answer": "ok"})
    mock.admin("PUT", "/_objects/openai/rules/any", {"answer": "Hi"})
    same(mock.call(ask())["choices.0.message.content"], "Hi")
    same(mock.call(ask(messages=None), 400)["error.param"], "messages")


def test_other_requests_stay_with_the_catch_all(mock):
    for path in "/v1/things", "/tasks/1/completions", "/chat/completions/1":
        same(mock.call(ask(f"https://{HOST}{path}")).json, {})
    same(mock.get(f"https://{HOST}/v1/chat/completions").json, {})
    mock.expect({"request": 3}, read=1)
