"""An agent with one tool, which charges an order."""

import json
import sys
from typing import Any

import openai
import stripe

PARAMETERS = {"type": "object", "properties": {"order": {"type": "string"}}, "required": ["order"]}
TOOLS: list[Any] = [{"type": "function", "function": {"name": "charge_order", "parameters": PARAMETERS}}]


def charge_order(order: str) -> str:
    try:
        stripe.StripeClient("sk_test_123", max_network_retries=0).v1.charges.create(
            {"amount": 1099, "currency": "usd", "source": "tok_visa", "metadata": {"order": order}},
            # The tool makes the key from the order. A model would invent a new one for each call.
            {"idempotency_key": f"charge-{order}"},
        )
    except stripe.StripeError as error:
        return f"Error: {error}"
    return "Charged."


def run_agent(order: str) -> None:
    client, result = openai.OpenAI(api_key="sk-test"), ""
    messages: list[Any] = [{"role": "user", "content": f"Charge order {order}."}]
    for _ in range(5):
        reply = client.chat.completions.create(model="gpt-5", messages=messages, tools=TOOLS).choices[0].message
        if not reply.tool_calls:
            break
        messages.append(reply)
        for call in reply.tool_calls:
            result = charge_order(**json.loads(call.function.arguments))
            messages.append({"role": "tool", "tool_call_id": call.id, "content": result})
    if result != "Charged.":
        sys.exit(f"Order {order} needs a person. {result}")


if __name__ == "__main__":
    run_agent(sys.argv[1])
