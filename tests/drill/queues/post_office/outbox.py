"""Sends receipts through the outbox of django-post_office.

outbox.py migrate          creates the database
outbox.py enqueue ORDER    queues the receipt, once for each order
outbox.py send             sends what is due, as a cron job would

RETRY_SECONDS replaces the default retry interval of 15 minutes.
"""

import datetime
import os
import sys

import django
from django.conf import settings
from django.core.management import call_command

post_office = {"MAX_RETRIES": 3}
if "RETRY_SECONDS" in os.environ:
    post_office["RETRY_INTERVAL"] = datetime.timedelta(seconds=int(os.environ["RETRY_SECONDS"]))
settings.configure(
    INSTALLED_APPS=["post_office"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "outbox.db"}},
    TEMPLATES=[{"BACKEND": "django.template.backends.django.DjangoTemplates"}],
    EMAIL_HOST=os.environ.get("SMTP_HOST"),
    EMAIL_PORT=int(os.environ.get("SMTP_PORT", "0")),
    EMAIL_TIMEOUT=2,
    POST_OFFICE=post_office,
)
django.setup()


def enqueue(order):
    from post_office import mail

    try:
        os.mkdir(f"order-{order}")
    except FileExistsError:
        return
    mail.send("buyer@example.com", "shop@example.com", subject=f"Receipt {order}", message="Thank you.")


if sys.argv[1] == "enqueue":
    enqueue(sys.argv[2])
elif sys.argv[1] == "send":
    call_command("send_queued_mail", lockfile=os.path.abspath("lock"))
else:
    call_command("migrate", verbosity=0)
