"""Without arguments, prints the SDK's API version. With FOLDER SECRET URL, verifies each saved event and fetches its object."""

import pathlib
import sys

import stripe

if len(sys.argv) == 1:
    print(stripe.api_version)
    sys.exit()
folder, secret, stripe.api_base = sys.argv[1:]
stripe.api_key = "sk_test_123"
for file in sorted(pathlib.Path(folder).glob("*.json")):
    event = stripe.Webhook.construct_event(file.read_bytes(), file.with_suffix(".signature").read_text(), secret)
    fetched = type(event.data.object).retrieve(event.data.object.id)
    assert (event.type, fetched.metadata["order"]) == (file.stem, "17"), event
    print(f"ok   python event {file.stem}")
