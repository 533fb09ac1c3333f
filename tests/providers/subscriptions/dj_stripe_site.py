"""A Django site with one user, which sells a plan with dj-stripe. It knows nothing of ackdrop, and prints its URL."""

import logging
import uuid
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer

import django
import stripe
from django.conf import settings

# Shows why a webhook fails.
logging.basicConfig(level=logging.ERROR)
stripe.api_key = "sk_test_000000000000000000000000"
settings.configure(
    ALLOWED_HOSTS=["127.0.0.1"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    DEFAULT_AUTO_FIELD="django.db.models.AutoField",
    DJSTRIPE_FOREIGN_KEY_TO_FIELD="id",
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "djstripe"],
    # Its tables are made at once, because its migrations take a minute.
    MIGRATION_MODULES={"djstripe": None},
    ROOT_URLCONF=__name__,
    SECRET_KEY="test",
    STRIPE_TEST_SECRET_KEY=stripe.api_key,
    USE_TZ=True,
)
django.setup()

from django.contrib.auth.models import User  # noqa: E402
from django.core.management import call_command  # noqa: E402
from django.core.wsgi import get_wsgi_application  # noqa: E402
from django.http import JsonResponse  # noqa: E402
from django.urls import include, path, reverse  # noqa: E402
from djstripe import models  # noqa: E402


def customer_id():
    customer, _ = models.Customer.get_or_create(User.objects.get())
    return customer.id


def checkout(request):
    session = stripe.checkout.Session.create(
        mode="subscription",
        customer=customer_id(),
        line_items=[{"price": models.Price.objects.get().id, "quantity": 1}],
        success_url=request.build_absolute_uri("/state"),
    )
    return JsonResponse({"url": session.url})


def portal(request):
    session = stripe.billing_portal.Session.create(customer=customer_id(), return_url=request.build_absolute_uri("/state"))
    return JsonResponse({"url": session.url})


def state(_request):
    """Returns what dj-stripe has in its database."""
    rows = {
        # `Customer.active_subscriptions` is always empty: it reads a field that basil removed.
        "subscribers": [each.customer.subscriber.username for each in models.Subscription.objects.active()],
        "sessions": [each.stripe_data["status"] for each in models.Session.objects.all()],
        "subscriptions": [{"status": each.status, "ends": bool(each.cancel_at)} for each in models.Subscription.objects.all()],
        "items": [each.price.unit_amount for each in models.SubscriptionItem.objects.all()],
        "invoices": [[each.status, each.stripe_data["amount_paid"]] for each in models.Invoice.objects.all()],
        "charges": [[each.status, each.amount] for each in models.Charge.objects.all()],
        "cards": [each.stripe_data["card"]["last4"] for each in models.PaymentMethod.objects.all()],
        "unprocessed": [each.exception for each in models.WebhookEventTrigger.objects.filter(processed=False)],
    }
    return JsonResponse({"rows": rows, "events": models.Event.objects.count()})


urlpatterns = [
    path("checkout", checkout),
    path("portal", portal),
    path("state", state),
    path("stripe/", include("djstripe.urls", namespace="djstripe")),
]


def add_webhook_endpoint(site):
    """Does what dj-stripe's admin page does."""
    key = str(uuid.uuid4())
    url = site + reverse("djstripe:djstripe_webhook_by_uuid", kwargs={"uuid": key})
    endpoint = stripe.WebhookEndpoint.create(url=url, enabled_events=["*"], metadata={"djstripe_uuid": key})
    models.WebhookEndpoint.sync_from_stripe_data(endpoint)


class Server(WSGIServer):
    """Handles one request at a time, as SQLite needs. Webhooks that arrive together wait in the queue."""

    request_queue_size = 64


class QuietHandler(WSGIRequestHandler):
    def log_message(self, *_):
        pass


call_command("migrate", run_syncdb=True, verbosity=0)
User.objects.create(username="ada", email="ada@example.com")
models.Price.create(currency="usd", unit_amount=10, recurring={"interval": "month"}, product_data={"name": "Basic"})
server = Server(("127.0.0.1", 0), QuietHandler)
server.set_app(get_wsgi_application())
site = f"http://127.0.0.1:{server.server_port}"
add_webhook_endpoint(site)
print(site, flush=True)
server.serve_forever()
