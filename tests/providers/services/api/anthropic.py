import json

from harness import same
from messages import GET, POST

SCHEMA = {"type": "object", "properties": {"to": {"type": "string"}, "count": {"type": "integer"}}, "required": ["to", "count"]}
EXAMPLE = {"to": "someone@example.com", "count": 1}
TOOLS = [{"name": "find", "input_schema": SCHEMA}, {"name": "send", "input_schema": SCHEMA}]
HOSTED = {"type": "web_search_20250305", "name": "web_search"}
HELLO = {"role": "user", "content": "Hello"}


def ask(messages=(HELLO,), path="/v1/messages", **more):
    return POST(path, {"model": "claude", "messages": list(messages)} | more, headers={"authorization": None})


def after(response, *blocks, **result):
    """The model's call, and the user's message with its result."""
    result |= {"type": "tool_result", "tool_use_id": response["content.0.id"]}
    return [{"role": "assistant", "content": response["content"]}, {"role": "user", "content": [result, *blocks]}]


def test_each_message_is_billed_without_any_credential(mock):
    mock.lose(ask())
    response = mock.call(ask())
    same((response["content"], response["stop_reason"]), ([{"type": "text", "text": "ok"}], "end_turn"))
    same(mock.last()["operation"], "messages.create")
    mock.expect({"completion": 2}, duplicates=1)


def test_each_tool_is_called_once_because_a_result_is_no_new_message(mock):
    messages, tools = [HELLO], [HOSTED, *TOOLS]
    for name in "find", "send":
        response = mock.call(ask(messages, tools=tools))
        same((response["content.0.name"], response["content.0.input"], response["stop_reason"]), (name, EXAMPLE, "tool_use"))
        messages += after(response, {"type": "text", "text": "Go on."}, content="done")
    same(mock.call(ask(messages, tools=tools))["content.0.text"], "ok")
    same(mock.call(ask([*messages, HELLO], tools=tools))["content.0.name"], "find")
    same(mock.unmodelled(), [])


def test_the_tool_choice_is_followed(mock):
    for choice, name in ({"type": "tool", "name": "send"}, "send"), ({"type": "any"}, "find"), ({"type": "none"}, None):
        same(mock.call(ask(tools=TOOLS, tool_choice=choice)).get("content.0.name"), name)


def test_a_failed_tool_is_called_again_once(mock):
    mock.admin("PUT", "/_objects/openai/rules/again", {"again": True})
    first = mock.call(ask(tools=TOOLS[1:]))
    for result, is_repeated in ({"content": "no", "is_error": True}, True), ({}, True), ({"content": "sent"}, False):
        messages = [HELLO, *after(first, **result)]
        second = mock.call(ask(messages, tools=TOOLS[1:]))
        same(second.get("content.0.input"), EXAMPLE if is_repeated else None, str(result))
        if is_repeated:
            same(mock.call(ask(messages + after(second, **result), tools=TOOLS[1:]))["content.0.text"], "ok")


def test_all_providers_have_the_same_rules(mock):
    mock.seed("rules/spam", {"contains": "lottery", "answer": "spam"})
    messages = [{"role": "user", "content": [{"type": "text", "text": "You won the lottery"}]}]
    same(mock.call(ask(messages))["content.0.text"], "spam")
    other = mock.post("https://api.openai.com/v1/chat/completions", {"model": "gpt", "messages": messages})
    same(other["choices.0.message.content"], "spam")
    same(mock.call(ask())["content.0.text"], "ok")


def test_the_output_follows_a_schema(mock):
    wanted = {"type": "json_schema", "schema": SCHEMA}
    for request in ask(output_config={"format": wanted}), ask(output_format=wanted):
        same(json.loads(mock.call(request)["content.0.text"]), EXAMPLE)
    system = [{"type": "text", "text": f"Use this schema:\n```json\n{json.dumps(SCHEMA)}\n```"}]
    same(json.loads(mock.call(ask(system=system))["content.0.text"].strip("`json")), EXAMPLE)
    rest = mock.call(ask([HELLO, {"role": "assistant", "content": "{"}], system=system))["content.0.text"]
    same(json.loads("{" + rest), EXAMPLE)


def test_constraints_that_an_sdk_moved_into_a_description_apply(mock):
    properties = {
        "default": {"type": "integer", "description": "How many.\n\n{exclusiveMaximum: 9, minimum: 3}"},
        "description": {"type": "string", "description": '{enum: ["a, b","c"]}'},
        "prose": {"type": "integer", "description": "Any, minimum: 3 is usual"},
    }
    wanted = {"format": {"type": "json_schema", "schema": {"type": "object", "properties": properties}}}
    same(json.loads(mock.call(ask(output_config=wanted))["content.0.text"]), {"default": 3, "description": "a, b", "prose": 1})


def test_a_stream_has_named_events(mock):
    response = mock.call(ask(tools=TOOLS, stream=True))
    assert response.headers["content-type"].startswith("text/event-stream")
    pairs = [event.split("\ndata: ") for event in response.text.strip().split("\n\n")]
    events = {name.removeprefix("event: "): json.loads(data) for name, data in pairs}
    blocks = [f"content_block_{part}" for part in ("start", "delta", "stop")]
    same(list(events), ["message_start", *blocks, "message_delta", "message_stop"])
    same(json.loads(events["content_block_delta"]["delta"]["partial_json"]), EXAMPLE)
    same(events["message_delta"]["delta"]["stop_reason"], "tool_use")


def test_counting_tokens_and_listing_models_are_reads(mock):
    same(mock.call(ask(path="/v1/messages/count_tokens?beta=true"))["input_tokens"], 2)
    ids = mock.get("/v1/models")["data.*.id"]
    first = mock.get("/v1/models?limit=2")
    rest = mock.get(f"/v1/models?limit=2&after_id={first['last_id']}")
    same((first["data.*.id"] + rest["data.*.id"], first["has_more"], rest["has_more"]), (ids, True, False))
    same(mock.get("/v1/models/claude-x")["id"], "claude-x")
    same(mock.post("/v1/oauth/token", {"grant_type": "refresh_token"})["token_type"], "Bearer")
    same(mock.post("/v1/oauth/token?grant_type=refresh_token")["token_type"], "Bearer")
    mock.expect({}, read=7)


def test_refusals_have_anthropics_form(mock):
    unknown_tool = ask(tools=TOOLS, tool_choice={"type": "tool", "name": "other"})
    for request in ask([]), ask(model=None), unknown_tool, POST("/v1/messages", data="{"), POST("/v1/messages", []):
        same(mock.call(request, 400)["error.type"], "invalid_request_error")
    mock.fault("refuse", status=529)
    same(mock.call(ask(), 529)["error.type"], "overloaded_error")
    mock.expect({})


def test_what_the_model_cannot_do_is_marked(mock):
    mock.marked(ask(mcp_servers=[{"type": "url", "name": "shop", "url": "https://mcp.example.com"}]))
    mock.marked(ask(tools=[HOSTED], tool_choice={"type": "tool", "name": "web_search"}))
    mock.marked(POST("/v1/messages/batches", {"requests": []}))
    mock.marked(GET("/v1/files"))
    mock.expect({"completion": 2, "request": 1})
