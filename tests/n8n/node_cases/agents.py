"""An agent with a tool, on the Gemini and Anthropic chat models."""

from unittest.mock import ANY

from .case import TITLE, Case, by_id, node
from .records import upsert_record

LANGCHAIN = "@n8n/n8n-nodes-langchain"
gemini = node(f"{LANGCHAIN}.lmChatGoogleGemini", 1.1, "googlePalmApi", modelName="models/gemini-2.5-flash")
anthropic = node(f"{LANGCHAIN}.lmChatAnthropic", 1.6, "anthropicApi", model=by_id("claude-sonnet-4-5"))
send = node("telegramTool", 1.2, "telegramApi")(chatId="17", text=TITLE + ": {{ $fromAI('note', 'a note', 'string') }}")
upsert = {**upsert_record, "type": "n8n-nodes-base.airtableTool"}
parser = node(f"{LANGCHAIN}.outputParserStructured", 1.3)(jsonSchemaExample='{"status": "paid", "total": 17}')


def agent(model, tool=send, version=3.1, output=None):
    step = node(f"{LANGCHAIN}.agent", version)(promptType="define", text=TITLE, hasOutputParser=bool(output))
    parts = [("ai_languageModel", model), ("ai_tool", tool), *([("ai_outputParser", output)] if output else [])]
    return {**step, "parts": parts}


def cells(after_error, after_rerun):
    """Takes how often the tool takes effect after its own lost response, and in two whole runs.

    The calls are the model's choice of the tool, the tool, and the model's last words. n8n does not retry a completion, so the
    event comes again. A completion that quotes the tool's error is like neither of the baseline's, and may count as either.
    """
    return {"1:no-answer": [2, 1, 1], "2:no-answer": [ANY, after_error, ANY], "3:no-answer": [2, after_rerun, 2]}


def cases(provider, model):
    sent = {provider: {"completion": 2}, "telegram": {"message": 1}}
    for name, step in (("agent", agent(model)), ("agent-v2", agent(model, version=2.2)), ("parser", agent(model, output=parser))):
        yield Case(f"{provider}-{name}", [step], sent, 0, cells(2, 2), "duplicate", lose=2)
    sent_twice = {provider: {"completion": 3}, "telegram": {"message": 2}}
    again = {"openai/rules/again": {"again": True}}
    yield Case(f"{provider}-calls-again", [agent(model)], sent_twice, 1, cells(2, 2), "duplicate", lose=2, seeds=again)
    upserted = {provider: {"completion": 3}, "airtable": {"record": 1}}
    yield Case(f"{provider}-upserts", [agent(model, upsert)], upserted, 0, cells(1, 1), "safe", lose=2, seeds=again)


CASES = [
    *cases("gemini", gemini()),
    *cases("anthropic", anthropic()),
    Case(
        "anthropic-stream",
        [agent(anthropic(options={"streaming": True}))],
        effects={"anthropic": {"completion": 2}, "telegram": {"message": 1}},
        duplicates=0,
        cells=cells(2, 2),
        verdict="duplicate",
        lose=2,
    ),
]
