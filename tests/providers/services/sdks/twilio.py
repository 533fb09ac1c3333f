from datetime import datetime, timedelta, timezone

from twilio.rest import Client

NUMBERS = {"to": "+15550001", "from_": "+15559999"}


def client():
    return Client("AC" + "1" * 32, "token")


def send(run):
    client().messages.create(body=f"Order {run} is paid", **NUMBERS)


def list_then_send(run):
    since = datetime.now(timezone.utc) - timedelta(hours=1)
    sent = client().messages.list(date_sent_after=since, page_size=1, **NUMBERS)
    if not any(message.body == f"Order {run} is paid" for message in sent):
        send(run)


def list_then_call(run):
    calls, to = client().calls, f"+1555{run}"
    if not calls.list(to=to, limit=1):
        calls.create(to=to, from_=NUMBERS["from_"], twiml="<Response><Say>Paid</Say></Response>")
