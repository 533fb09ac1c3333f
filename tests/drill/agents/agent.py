"""An agent that emails a receipt: agent.py flawed|safe ORDER STATE_FOLDER.

Both kinds take each job once. The SDK hands a tool's exception to the model, and only the safe tool expects to be called again.
"""

import os
import smtplib
import sys
from pathlib import Path

from agents import Agent, Runner, function_tool, set_tracing_disabled

KIND, ORDER, STATE = sys.argv[1], sys.argv[2], Path(sys.argv[3])


def claim(name):
    try:
        (STATE / name).mkdir()
    except FileExistsError:
        return False
    return True


@function_tool
def send_receipt(order_id: str, copy_to: str | None = None) -> str:
    """Emails the receipt for an order."""
    assert copy_to is None, "the model filled an optional argument"
    if KIND == "safe" and not claim(f"receipt-{order_id}"):
        return "It may have been sent. A person will check."
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), timeout=30) as smtp:
        smtp.sendmail("shop@example.com", "buyer@example.com", f"Subject: Receipt {order_id}\r\n\r\nThank you.")
    claim(f"sent-{order_id}")
    return "Sent."


if claim(f"job-{ORDER}"):
    os.environ["OPENAI_API_KEY"] = "sk-test"
    set_tracing_disabled(True)
    Runner.run_sync(Agent(name="Shop", tools=[send_receipt]), f"Send the receipt for order {ORDER}.")
if not (STATE / f"sent-{ORDER}").exists():
    sys.exit("left for review")
