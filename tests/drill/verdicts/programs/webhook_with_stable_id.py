"""Duplicate: each try has the same webhook-id, but the webhook target accepts duplicates."""

import os

from shop import ORDER, call, claim, retry

if claim("begun"):
    url = os.environ["ACKDROP_URL"] + "/hooks/paid"
    retry(lambda: call("POST", url, {"order": ORDER}, {"webhook-id": f"paid-{ORDER}"}))
