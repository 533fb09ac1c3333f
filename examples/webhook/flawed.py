"""A handler for Stripe's webhooks, which emails a receipt for each completed Checkout Session."""

import os
import smtplib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import stripe

client = stripe.StripeClient("sk_test_123")


def send_email(to: str, subject: str) -> None:
    with smtplib.SMTP(os.environ["SMTP_HOST"], int(os.environ["SMTP_PORT"]), timeout=5) as smtp:
        smtp.sendmail("shop@example.com", to, f"Subject: {subject}\r\n\r\n")


def fulfil(session_id: str) -> None:
    session = client.v1.checkout.sessions.retrieve(session_id)
    # The flaw: Stripe may deliver an event twice, and each delivery sends a receipt.
    send_email(session.customer_details.email, f"Receipt {session.id}")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            event = client.construct_event(body, self.headers["Stripe-Signature"], "whsec_123")
            if event.type == "checkout.session.completed":
                fulfil(event.data.object.id)
            self.send_response(200)
        except stripe.SignatureVerificationError:
            self.send_response(400)
        except (stripe.StripeError, OSError):
            self.send_response(500)
        self.end_headers()


class Server(ThreadingHTTPServer):
    request_queue_size = 128


with Server(("127.0.0.1", 3000), Handler) as server:
    print("Listening on port 3000", flush=True)
    server.serve_forever()
