"""OpenAI's SDK at a host of the catch-all."""

import openai

PARAMETERS = {"properties": {"to": {"type": "string"}}, "required": ["to"]}
TOOLS = [{"type": "function", "function": {"name": "send", "parameters": PARAMETERS}}]


def streamed_round_trip(run):
    completions = openai.OpenAI(api_key="test", base_url="https://api.together.xyz/v1").chat.completions
    messages = [{"role": "user", "content": f"Order {run}"}]
    first = completions.create(model="llama", messages=messages, tools=TOOLS).choices[0].message
    (call,) = first.tool_calls
    assert (call.function.name, call.function.arguments) == ("send", '{"to":"someone@example.com"}')
    messages += [first, {"role": "tool", "tool_call_id": call.id, "content": "sent"}]
    chunks = completions.create(model="llama", messages=messages, tools=TOOLS, stream=True)
    assert "".join(chunk.choices[0].delta.content or "" for chunk in chunks) == "ok"
