"""Runs a Temporal worker, whose workflow `Order` charges an order in an activity.

QUEUE_PORT is Temporal's port. KEYED=1 sends an idempotency key, and SHORT_TIMERS=1 sets the timers for a drill.
"""

import asyncio
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import stripe
from temporalio import activity, workflow
from temporalio.client import Client
from temporalio.worker import Worker

# Temporal has no default for this timeout, so a minute stands for a usual setting.
TIMEOUT = timedelta(seconds=3 if os.environ.get("SHORT_TIMERS") else 60)


@activity.defn
def charge(order):
    key = {"idempotency_key": f"charge-{order}"} if os.environ.get("KEYED") else {}
    stripe.Charge.create(amount=1099, currency="usd", source="tok_visa", metadata={"order": order}, **key)


# The sandbox would import this file again for every workflow.
@workflow.defn(sandboxed=False)
class Order:
    @workflow.run
    async def run(self, order):
        await workflow.execute_activity(charge, order, start_to_close_timeout=TIMEOUT)


async def work():
    stripe.api_key = "sk_test_queues"
    client = await Client.connect(f"127.0.0.1:{os.environ['QUEUE_PORT']}")
    with ThreadPoolExecutor(100) as threads:
        await Worker(client, task_queue="orders", workflows=[Order], activities=[charge], activity_executor=threads).run()


if __name__ == "__main__":
    if not os.environ.get("ACKDROP_URL") or os.environ.get("HTTPS_PROXY") != os.environ["ACKDROP_URL"]:
        sys.exit("ackdrop's variables are missing: start this worker with `ackdrop env`")
    asyncio.run(work())
