from slack_sdk import WebClient, WebhookClient
from slack_sdk.errors import SlackApiError
from slack_sdk.http_retry import ConnectionErrorRetryHandler, RetryIntervalCalculator


class AtOnce(RetryIntervalCalculator):
    def calculate_sleep_duration(self, current_attempt):
        return 0


RETRIES = [ConnectionErrorRetryHandler(interval_calculator=AtOnce())]


def client(retries=RETRIES):
    """By default the SDK sends again after a lost response, which no look-up before the call can prevent."""
    return WebClient("xoxb-1", retry_handlers=retries)


def post(run):
    client().chat_postMessage(channel="C1", text=f"Order {run} is paid")


def history_then_post(run, retries=()):
    slack, text = client(list(retries)), f"Order {run} is paid"
    pages = slack.conversations_history(channel="C1", oldest="1700000000", limit=2)
    if not any(message["text"] == text for page in pages for message in page["messages"]):
        slack.chat_postMessage(channel="C1", text=text)


def history_then_post_with_the_sdks_retry(run):
    history_then_post(run, RETRIES)


def by_metadata(run):
    slack, metadata = client([]), {"event_type": "paid", "event_payload": {"order": run}}
    messages = slack.conversations_history(channel="C1", include_all_metadata=True)["messages"]
    if not any(message.get("metadata") == metadata for message in messages):
        slack.chat_postMessage(channel="C1", text=f"Order {run} is paid", metadata=metadata)


def search_then_post(run):
    slack = client([])
    if not slack.search_messages(query=f'"Order {run}" in:#orders')["messages"]["total"]:
        slack.chat_postMessage(channel="#orders", text=f"Order {run} is paid")


def react(run):
    try:
        client().reactions_add(channel="C1", timestamp=f"{run}.000100", name="eyes")
    except SlackApiError as error:
        if error.response["error"] != "already_reacted":
            raise


def upload(run):
    client([]).files_upload_v2(channel="C1", content=f"Order {run}", title=f"Invoice {run}")


def webhook(run):
    response = WebhookClient("https://hooks.slack.com/services/T1/B1/x", retry_handlers=RETRIES).send(text=f"Order {run} is paid")
    assert response.body == "ok", response.body
