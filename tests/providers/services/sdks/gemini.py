import openai
import pydantic
from google import genai

MODEL = "gemini-2.5-flash"
TOOLS = [{"function_declarations": [{"name": name, "parameters": {"type": "OBJECT"}} for name in ("find", "send")]}]


class Line(pydantic.BaseModel):
    price: float | None


class Order(pydantic.BaseModel):
    number: int
    lines: list[Line] = pydantic.Field(min_length=2)


ORDER = Order(number=1, lines=[Line(price=1)] * 2)


def forced_function(run):
    config = {"tools": TOOLS, "tool_config": {"function_calling_config": {"mode": "ANY", "allowed_function_names": ["send"]}}}
    with genai.Client(api_key="test") as client:
        assert client.models.count_tokens(model=MODEL, contents=f"Order {run}").total_tokens > 0
        response = client.models.generate_content(model=MODEL, contents=f"Order {run}", config=config)
    assert [call.name for call in response.function_calls] == ["send"]


def automatic_function(run):
    sent = []

    def send(to: str, count: int) -> str:
        """Sends the receipt."""
        sent.append((to, count))
        return "sent"

    with genai.Client(api_key="test") as client:
        response = client.models.generate_content(model=MODEL, contents=f"Order {run}", config={"tools": [send]})
    assert (sent, response.text) == ([("someone@example.com", 1)], "ok")


def structured_output(run):
    with genai.Client(api_key="test") as client:
        for schema in {"response_schema": Order}, {"response_json_schema": Order.model_json_schema()}:
            config = {"response_mime_type": "application/json"} | schema
            response = client.models.generate_content(model=MODEL, contents=f"Order {run}", config=config)
            assert Order.model_validate_json(response.text) == ORDER


def stream(run):
    with genai.Client(api_key="test") as client:
        assert [chunk.text for chunk in client.chats.create(model=MODEL).send_message_stream(f"Order {run}")] == ["ok"]


def embeddings(run):
    with genai.Client(api_key="test") as client:
        (model,) = [model.name for model in client.models.list() if "embedContent" in model.supported_actions]
        response = client.models.embed_content(model=model, contents=[run, "other"], config={"output_dimensionality": 8})
    assert [len(embedding.values) for embedding in response.embeddings] == [8, 8]


def openai_sdk(run):
    chat = openai.OpenAI(api_key="test", base_url="https://generativelanguage.googleapis.com/v1beta/openai/").chat
    response = chat.completions.parse(model=MODEL, messages=[{"role": "user", "content": run}], response_format=Order)
    assert response.choices[0].message.parsed == ORDER
