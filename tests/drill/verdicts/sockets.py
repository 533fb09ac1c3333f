"""The real world of a generated worker. A full run starts it some 50,000 times, so it imports only what loads at once."""

import _socket
import binascii
import fcntl
import os
import time

from job import CLOSED, CREDIT, LOCK, OK, PARTLY, TIMEOUT, TRIES, TURN, Job, Pause, parse

# Seconds. The short one is below the hold limit that `drive.py` sets, and the long one above it.
TIMEOUTS = {"short": 2, "long": 30}
PAUSES = {"short": 0.02, "long": 0.8}
RECIPIENTS = ["buyer@example.com", "owner@example.com"]
SUBJECTS = ["Please check order", "Receipt", "Your tickets", "Shipping notice"]
UNKNOWN_HOST = "api.shop.example"


def json(value):
    return repr(value).replace("'", '"')


def base64(text):
    return binascii.b2a_base64(text.encode(), newline=False).decode()


def split_url(url):
    """Returns the credentials, the address and the path."""
    authority, slash, path = url.split("://")[1].partition("/")
    credentials, _, address = authority.rpartition("@")
    return credentials, address, (slash + path).rstrip("/")


class World:
    def __init__(self, options, order):
        self.options, self.order, self.timeout = options, order, TIMEOUTS[options.timeout]
        self.folder = os.environ["CASE_DIR"]

    @property
    def label(self):
        return self.order if self.options.content == "numbered" else "new"

    def path(self, name):
        return f"{self.folder}/{self.order}.{name}"

    def fresh(self):
        return os.urandom(12).hex()

    def digest(self, name):
        return "".join(f"{binascii.crc32(f'{salt}{self.order}{name}'.encode()):08x}" for salt in "abc")

    def has(self, name):
        return os.path.lexists(self.path(name))

    def claim(self, name, value="claimed"):
        try:
            os.symlink(value, self.path(name))
        except FileExistsError:
            return False
        return True

    def keep(self, name, value):
        self.claim(name, value)
        return os.readlink(self.path(name))

    def release(self, name):
        os.unlink(self.path(name))

    def last_order(self):
        path = f"{self.folder}/last"
        return os.readlink(path) if os.path.lexists(path) else None

    def set_last_order(self):
        self.claim("last", self.order)
        os.replace(self.path("last"), f"{self.folder}/last")

    def enqueue(self, numbers):
        for number in numbers:
            self.claim(f"{number}.row")

    def queue(self):
        rows = (name.split(".") for name in os.listdir(self.folder) if name.endswith(".row"))
        return sorted((order, int(number)) for order, number, _ in rows)

    def dequeue(self, number):
        try:
            self.release(f"{number}.row")
        except FileNotFoundError:
            return False
        return True

    def lock(self, flags=0, is_shared=False):
        path = f"{self.folder}/lock" if is_shared else self.path("lock")
        fcntl.flock(os.open(path, os.O_CREAT | os.O_RDWR), fcntl.LOCK_EX | flags)

    def try_lock(self, is_shared=False):
        try:
            self.lock(fcntl.LOCK_NB, is_shared)
        except BlockingIOError:
            return False
        return True

    def connect(self, address):
        host, port = address.rsplit(":", 1)
        connection = _socket.socket()
        connection.settimeout(self.timeout)
        connection.connect((host.encode(), int(port)))
        return connection

    def http(self, method, target, body="", headers=()):
        """Returns the status and the response. A path goes to ackdrop, and a URL through its proxy."""
        if target.startswith("/"):
            _, address, prefix = split_url(os.environ["ACKDROP_URL"])
            target, headers = prefix + target, [f"Host: {address}", *headers]
        else:
            credentials, address, _ = split_url(os.environ["HTTP_PROXY"])
            headers = [f"Host: {UNKNOWN_HOST}", *headers]
            if credentials:
                headers.append(f"Proxy-Authorization: Basic {base64(credentials)}")
        kind = "json" if body.startswith("{") else "x-www-form-urlencoded"
        headers += ["Authorization: Bearer sk_test_123", "Connection: close"]
        if body:
            headers += [f"Content-Type: application/{kind}", f"Content-Length: {len(body)}"]
        connection, response = self.connect(address), b""
        try:
            connection.sendall("\r\n".join([f"{method} {target} HTTP/1.1", *headers, "", body]).encode())
            while chunk := connection.recv(65536):
                response += chunk
        finally:
            connection.close()
        if not response:
            raise ConnectionResetError
        return int(response[9:12]), response.decode()

    def smtp(self, recipients, subject, key):
        """Returns the last reply's code, or `PARTLY` if the email went to all recipients but the last."""
        to, is_partial = ", ".join(recipients), False
        lines = [None, "HELO localhost"]
        if "SMTP_USER" in os.environ:
            login = "\0".join(["", os.environ["SMTP_USER"], os.environ["SMTP_PASSWORD"]])
            lines = [None, "EHLO localhost", f"AUTH PLAIN {base64(login)}"]
        message_id = f"Message-ID: <{key}@example.com>\r\n" if key else ""
        email = f"From: shop@example.com\r\nTo: {to}\r\nSubject: {subject}\r\n{message_id}\r\nThank you.\r\n."
        connection = self.connect(f"{os.environ['SMTP_HOST']}:{os.environ['SMTP_PORT']}")
        try:
            for line in [*lines, "MAIL FROM:<shop@example.com>", *(f"RCPT TO:<{one}>" for one in recipients), "DATA", email]:
                if line:
                    connection.sendall(f"{line}\r\n".encode())
                reply = b""
                while not reply.endswith(b"\n") or reply.splitlines()[-1][3:4] == b"-":
                    chunk = connection.recv(4096)
                    if not chunk:
                        raise ConnectionResetError
                    reply += chunk
                if int(reply[:3]) >= 400:
                    if len(recipients) == 1 or line != f"RCPT TO:<{recipients[-1]}>":
                        return int(reply[:3])
                    is_partial = True
        finally:
            connection.close()
        return PARTLY if is_partial else int(reply[:3])

    def title(self, step):
        return f"{SUBJECTS[step]} {self.label}"

    def reference(self, step):
        return f"order-{self.label}-part-{step}"

    def send(self, write):
        """Returns the status."""
        step, key = write.step, write.key
        headers = [f"{'webhook-id' if write.provider == 'hook' else 'Idempotency-Key'}: {key}"] if key else []
        if step == CREDIT:
            return self.http("POST", "/v1/coupons", f"duration=once&amount_off=100&currency=usd&name={self.label}", headers)[0]
        text, reference, amount = self.title(step) + write.remark, self.reference(step), 599 + 500 * step
        to = "buyer@example.com" if step else "support@example.com"
        if write.provider == "smtp":
            has_two = step and self.options.steps[step - 1].to != "one"
            return self.smtp([RECIPIENTS[seat] for seat in write.seats] if has_two else [to], text, key)
        shop, record = f"http://{UNKNOWN_HOST}", {"order": self.label, "note": text}
        if write.provider == "stripe":
            form = f"amount={amount}&currency=usd&source=tok_visa&metadata[order]={reference}&description={text}"
            form += f"&transfer_group={reference}"
            return self.http("POST", "/v1/charges", form.replace(" ", "+"), headers)[0]
        if write.provider == "square":
            money = {"amount": amount, "currency": "USD"}
            payment = {"source_id": "cnon:card-nonce-ok", "amount_money": money, "reference_id": reference, "note": text}
            return self.http("POST", "/square/v2/payments", json({**payment, "idempotency_key": key or self.fresh()}))[0]
        method, target, body = {
            "resend": ("POST", "/resend/emails", {"from": "shop@example.com", "to": to, "subject": text, "text": "Thank you."}),
            "slack": ("POST", "/slack/api/chat.postMessage", {"channel": "CSALES" if step else "CSUPPORT", "text": text}),
            "hook": ("POST", "/hooks/orders", record),
            "post": ("POST", f"{shop}/shipments", record),
            "patch": ("PATCH", f"{shop}/orders/{self.label}", record),
            "put": ("PUT", f"{shop}/orders/{self.label}/parts/{step}", record),
            "delete": ("DELETE", f"{shop}/carts/{self.label}/items/{step}", None),
            "search": ("POST", f"{shop}/orders/search", {"query": text}),
            "graphql": (
                "POST",
                f"{shop}/graphql",
                {"query": "query($order: ID!) { total(of: $order) }", "variables": record},
            ),
        }[write.provider]
        return self.http(method, target, json(body) if body else "", headers)[0]

    def outcome(self, write):
        try:
            status = self.send(write)
        except _socket.timeout:
            return TIMEOUT
        except ConnectionError:
            return CLOSED
        return OK if status != PARTLY and status < 300 else status

    def invoice(self, is_collected):
        """Leaves an invoice for a new customer. Each of its calls has a key, and is retried."""

        def create(kind, form):
            for tries_left in reversed(range(TRIES)):
                try:
                    response = self.http("POST", f"/v1/{kind}", form, [f"Idempotency-Key: order-{self.order}-{kind}"])[1]
                    return response.split('"id": "')[1].split('"')[0]
                except ConnectionError:
                    if not tries_left:
                        raise

        customer = "customer=" + create("customers", f"source=tok_visa&description={self.label}")
        create("invoiceitems", f"{customer}&amount=1099&currency=usd")
        create("invoices", f"{customer}&pending_invoice_items_behavior=include&auto_advance={str(is_collected).lower()}")

    def find(self, step):
        """Returns None if the look-up fails."""
        reference, title = self.reference(step.number), self.title(step.number)
        target, sign = {
            ("stripe", "list"): ("/v1/charges?limit=100", reference),
            ("stripe", "page"): ("/v1/charges?limit=5", reference),
            ("stripe", "filter"): (f"/v1/charges?transfer_group={reference}", reference),
            ("stripe", "search"): (f"/v1/charges/search?query=metadata%5B%22order%22%5D:%22{reference}%22", reference),
            ("square", "list"): ("/square/v2/payments", reference),
            ("resend", "list"): ("/resend/emails?limit=1000", title),
            ("slack", "list"): ("/slack/api/conversations.history?channel=CSALES&limit=1000", title),
        }[step.provider, step.find]
        status, response = self.http("GET", target)
        if status == 503:
            return None
        assert status == 200, response
        if step.provider == "square":
            response = "".join(payment for payment in response.split("}, {") if '"FAILED"' not in payment)
        return f'"{sign}"' in response or f'"{sign} ' in response


def main(spec, order):
    options = parse(spec)
    world = World(options, order)
    job, outcome = Job(options, world).run(), None
    while True:
        try:
            request = job.send(outcome)
        except StopIteration as end:
            return end.value
        if request == LOCK:
            world.lock()
        elif isinstance(request, Pause):
            time.sleep(PAUSES[request.length])
        elif request != TURN:
            outcome = world.outcome(request)
