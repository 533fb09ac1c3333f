import anthropic
import openai
import pydantic

TOOL = {"name": "send", "input_schema": {"type": "object", "properties": {"to": {"type": "string"}}, "required": ["to"]}}
ARGUMENTS = {"to": "someone@example.com"}


class Order(pydantic.BaseModel):
    number: int = pydantic.Field(gt=100)
    is_paid: bool


def client():
    return anthropic.Anthropic(api_key="sk-ant-test")


def request(run):
    return {"model": "claude-sonnet-4-5", "max_tokens": 100, "messages": [{"role": "user", "content": f"Order {run}"}]}


def forced_tool(run):
    tools = [TOOL | {"name": "find"}, TOOL]
    assert client().messages.count_tokens(model="claude-sonnet-4-5", messages=request(run)["messages"]).input_tokens > 0
    (call,) = client().messages.create(**request(run), tools=tools, tool_choice={"type": "tool", "name": "send"}).content
    assert (call.name, call.input) == ("send", ARGUMENTS)


def tool_runner(run):
    sent = []

    @anthropic.beta_tool
    def send(to: str) -> str:
        """Sends the receipt."""
        sent.append(to)
        return "sent"

    last = client().beta.messages.tool_runner(**request(run), tools=[send]).until_done()
    assert (sent, last.content[0].text) == (["someone@example.com"], "ok")


def structured_output(run):
    assert client().messages.parse(**request(run), output_format=Order).parsed_output == Order(number=101, is_paid=True)


def streamed_round_trip(run):
    asked = request(run) | {"tools": [TOOL]}
    with client().messages.stream(**asked) as stream:
        first = stream.get_final_message()
    assert (first.stop_reason, first.content[0].input) == ("tool_use", ARGUMENTS)
    result = {"type": "tool_result", "tool_use_id": first.content[0].id, "content": "sent"}
    asked["messages"] += [{"role": "assistant", "content": first.content}, {"role": "user", "content": [result]}]
    with client().messages.stream(**asked) as stream:
        assert "".join(stream.text_stream) == "ok"


def openai_sdk(run):
    chat = openai.OpenAI(api_key="sk-ant-test", base_url="https://api.anthropic.com/v1/").chat
    assert chat.completions.create(**request(run)).choices[0].message.content == "ok"
