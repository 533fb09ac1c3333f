"""Duplicate: a Slack message is retried blindly; Slack is reached under /slack/, not through the proxy."""

import os

from shop import ORDER, call, claim, retry

if claim("begun"):
    url = os.environ["ACKDROP_URL"] + "/slack/api/chat.postMessage"
    retry(lambda: call("POST", url, {"channel": "C1", "text": f"Order {ORDER} is paid"}))
