import json

from harness import same
from messages import POST

SCHEMA = {"type": "OBJECT", "properties": {"to": {"type": "STRING"}, "count": {"type": "INTEGER"}}, "required": ["to", "count"]}
EXAMPLE = {"to": "someone@example.com", "count": 1}
FIND, SEND = ({"name": name, "parameters": SCHEMA} for name in ("find", "send"))
TOOLS = [{"googleSearch": {}}, {"functionDeclarations": [FIND, SEND]}]
HELLO = {"role": "user", "parts": [{"text": "Hello"}]}
TEXT, CALL = "candidates.0.content.parts.0.text", "candidates.0.content.parts.0.functionCall"


def to_model(method, body, model="gemini-2.5-flash"):
    return POST(f"/v1beta/models/{model}:{method}", body, headers={"authorization": None})


def ask(contents=(HELLO,), method="generateContent", **more):
    return to_model(method, {"contents": list(contents)} | more)


def after(response, result, role="user"):
    part = {"functionResponse": {"name": response[CALL]["name"], "response": result}}
    return [response["candidates.0.content"], {"role": role, "parts": [part]}]


def test_each_call_is_billed_without_any_credential(mock):
    mock.lose(ask())
    same(mock.call(ask())[TEXT], "ok")
    same(mock.last()["operation"], "models.call")
    mock.expect({"completion": 2}, duplicates=1)


def test_each_function_is_called_once_whatever_role_its_result_has(mock):
    for role in "user", "tool", "function":
        contents = [HELLO]
        for name in "find", "send":
            response = mock.call(ask(contents, tools=TOOLS))
            same(response[CALL], {"name": name, "args": EXAMPLE})
            contents += after(response, {"result": "done"}, role)
        same(mock.call(ask(contents, tools=TOOLS))[TEXT], "ok")
        same(mock.call(ask([*contents, HELLO], tools=TOOLS))[CALL]["name"], "find")
    same(mock.unmodelled(), [])


def test_the_calling_mode_is_followed(mock):
    for config, name in ({"mode": "ANY", "allowedFunctionNames": ["send"]}, "send"), ({"mode": "NONE"}, None):
        same(mock.call(ask(tools=TOOLS, toolConfig={"functionCallingConfig": config})).get(f"{CALL}.name"), name)


def test_snake_case_and_single_items_are_understood(mock):
    body = {
        "contents": {"parts": {"text": "Hello"}},
        "tools": {"function_declarations": [FIND, SEND]},
        "tool_config": {"function_calling_config": {"mode": "any", "allowed_function_names": "send"}},
    }
    same(mock.call(to_model("generateContent", body))[CALL], {"name": "send", "args": EXAMPLE})


def test_a_failed_function_is_called_again(mock):
    mock.seed("rules/again", {"again": True})
    tools = [{"functionDeclarations": [SEND]}]
    first = mock.call(ask(tools=tools))
    for result, is_repeated in ({"error": "no"}, True), ({"result": ""}, True), ({}, True), ({"result": {"id": 1}}, False):
        second = mock.call(ask([HELLO, *after(first, result)], tools=tools))
        same(second.get(CALL), first[CALL] if is_repeated else None, str(result))


def test_the_output_follows_a_schema(mock):
    def output(**config):
        return mock.call(ask(generationConfig={"responseMimeType": "application/json"} | config))[TEXT]

    properties = {
        "type": {"type": "ARRAY", "minItems": "2", "items": {"ref": "#/defs/flag"}},
        "floor": {"type": "INTEGER", "format": "enum", "enum": ["101"]},
        "code": {"type": "STRING", "enum": ["7"]},
        "price": {"any_of": [{"type": "NULL"}, {"type": "NUMBER", "minimum": 5}]},
    }
    schema = {"type": "OBJECT", "properties": properties, "defs": {"flag": {"type": "BOOLEAN"}}}
    same(json.loads(output(responseSchema=schema)), {"type": [True, True], "floor": 101, "code": "7", "price": 5})
    schema = {"properties": {"a": {"$ref": "#/$defs/a"}}, "$defs": {"a": {"type": ["null", "integer"]}}}
    same(json.loads(output(responseJsonSchema=schema)), {"a": 1})
    same(json.loads(output()), {"answer": "ok"})
    same(output(responseMimeType="text/x.enum", responseSchema={"type": "STRING", "enum": ["spam", "ham"]}), "spam")
    system = {"parts": [{"text": f"Use this schema:\n```json\n{json.dumps(schema)}\n```"}]}
    same(json.loads(mock.call(ask(systemInstruction=system))[TEXT].strip("`json")), {"a": 1})
    same(mock.call(ask(generationConfig={"candidateCount": 2}))["candidates.*.index"], [0, 1])


def test_a_stream_is_events_or_a_list(mock):
    events = mock.call(ask(method="streamGenerateContent?alt=sse"))
    assert events.headers["content-type"].startswith("text/event-stream")
    same(json.loads(events.text.removeprefix("data: "))["candidates"][0]["content"]["parts"], [{"text": "ok"}])
    same(mock.call(ask(method="streamGenerateContent"))[f"0.{TEXT}"], "ok")
    mock.expect({"completion": 2})


def test_equal_texts_have_equal_vectors(mock):
    requests = [{"content": {"parts": [{"text": text}]}, "outputDimensionality": 8} for text in "aba"]
    a, b, again = mock.call(to_model("batchEmbedContents", {"requests": requests}))["embeddings.*.values"]
    assert a == again != b and len(a) == 8
    same(mock.call(to_model("embedContent", requests[0]))["embedding.values"], a)
    for model, size in ("gemini-embedding-001", 3072), ("text-embedding-004", 768):
        same(len(mock.call(to_model("embedContent", {"content": HELLO}, model))["embedding.values"]), size)
    mock.expect({"completion": 4})


def test_counting_tokens_and_listing_models_are_reads(mock):
    for body in {"contents": [HELLO]}, {"generateContentRequest": {"contents": [HELLO]}}:
        same(mock.call(to_model("countTokens", body))["totalTokens"], 2)
    assert "models/gemini-2.5-flash" in mock.get("/v1beta/models")["models.*.name"]
    assert "gemini-2.5-flash" in mock.get("/v1beta/openai/models")["data.*.id"]
    same(mock.get("/v1/models/any")["name"], "models/any")
    mock.expect({}, read=5)


def test_refusals_have_googles_form(mock):
    for request in (
        ask([]),
        ask(generationConfig={"candidateCount": 10**9}),
        to_model("generateContent", []),
        to_model("embedContent", {"content": HELLO, "outputDimensionality": 10**9}),
        to_model("batchEmbedContents", {"requests": [{"content": HELLO}] * 101}),
    ):
        same(mock.call(request, 400)["error.status"], "INVALID_ARGUMENT")
    mock.fault("refuse", status=429)
    same(mock.call(ask(), 429)["error.status"], "RESOURCE_EXHAUSTED")
    mock.expect({})


def test_what_the_model_cannot_do_is_marked(mock):
    mock.marked(to_model("predict", {"instances": []}))
    mock.marked(ask(generationConfig={"responseModalities": ["TEXT", "IMAGE"]}))
    mock.marked(ask(cachedContent="cachedContents/1"))
    mock.marked(POST("/upload/v1beta/files", {}))
    mock.expect({"completion": 3, "request": 1})
