"""Charges an order in a Celery task.

    python worker.py work             runs the worker
    python worker.py enqueue ORDER    adds the task and exits

QUEUE_PORT is Redis's port. KEYED=1 sends an idempotency key, and SHORT_TIMERS=1 sets the timers for a drill.
"""

import os
import sys

import redis
import stripe
from celery import Celery

BROKER = f"redis://127.0.0.1:{os.environ['QUEUE_PORT']}"
SHORT_TIMERS = bool(os.environ.get("SHORT_TIMERS"))

app = Celery("shop", broker=BROKER)
if SHORT_TIMERS:
    app.conf.broker_transport_options = {
        "visibility_timeout": 2,  # By default an hour.
        # The worker looks for expired tasks every interval × throttle seconds, by default 100.
        "unacked_restore_interval": 1,
        "unacked_restore_throttle": 1,
        # A worker that is killed while it looks keeps the others out for this long, by default 300 seconds.
        "unacked_mutex_expire": 2,
    }


@app.task(name="charge", acks_late=True, autoretry_for=(Exception,), default_retry_delay=1 if SHORT_TIMERS else 180)
def charge(order):
    key = {"idempotency_key": f"charge-{order}"} if os.environ.get("KEYED") else {}
    stripe.Charge.create(amount=1099, currency="usd", source="tok_visa", metadata={"order": order}, **key)


def work():
    if not os.environ.get("ACKDROP_URL") or os.environ.get("HTTPS_PROXY") != os.environ["ACKDROP_URL"]:
        sys.exit("ackdrop's variables are missing: start this worker with `ackdrop env`")
    stripe.api_key = "sk_test_queues"
    # With threads, one process id names the whole worker.
    app.worker_main(["worker", "--pool=threads", "--concurrency=20", "--without-mingle", "--without-gossip"])


def enqueue(order):
    # Celery runs two tasks with the same id twice, so a claim drops a second event of this order.
    if redis.Redis.from_url(BROKER).set(f"order-{order}", "queued", nx=True):
        charge.delay(order)


if __name__ == "__main__":
    {"work": work, "enqueue": enqueue}[sys.argv[1]](*sys.argv[2:])
