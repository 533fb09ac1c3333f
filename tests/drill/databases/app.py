"""Flawed and safe ways to handle a payment, each with the same SQL on PostgreSQL, MariaDB and SQLite.

    app.py serve HANDLER PORT      handles Stripe's events
    app.py queue HANDLER PORT      stores them as jobs, which a worker does after the response
    app.py once HANDLER USER       handles one payment, and ends

APP_DATABASE has the driver's name and the arguments of its `connect`, as JSON.
"""

import contextlib
import datetime
import importlib
import json
import os
import sys
import threading
import time
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DRIVER_NAME, ARGUMENTS = json.loads(os.environ["APP_DATABASE"])
driver = importlib.import_module(DRIVER_NAME)
IS_SQLITE = DRIVER_NAME == "sqlite3"
FOR_UPDATE = "" if IS_SQLITE else " FOR UPDATE"
MONTH = datetime.timedelta(days=30)
# How long a job waits for its worker.
QUEUE_SECONDS = 0.4


@contextlib.contextmanager
def transaction():
    """Yields a function that runs a statement and returns its cursor."""
    with contextlib.closing(driver.connect(**ARGUMENTS)) as connection:

        def sql(statement, *values):
            cursor = connection.cursor()
            cursor.execute(statement if IS_SQLITE else statement.replace("?", "%s"), values)
            return cursor

        if IS_SQLITE:
            sql("BEGIN IMMEDIATE")
        yield sql
        connection.commit()


def now():
    return datetime.datetime.now(datetime.timezone.utc).replace(tzinfo=None)


def claim(sql, user, payment):
    """Returns whether the payment is new. The unique key makes a second transaction wait for the first."""
    values = "INTO payments (id, user_id, token) VALUES (?, ?, ?)"
    statement = f"INSERT IGNORE {values}" if DRIVER_NAME == "pymysql" else f"INSERT {values} ON CONFLICT DO NOTHING"
    return sql(statement, payment, user, str(uuid.uuid4())).rowcount == 1


def grant(sql, user):
    sql("UPDATE users SET credits = credits + 60, updated_at = ? WHERE id = ?", str(now()), user)


def read(sql, column, user):
    return sql(f"SELECT {column} FROM users WHERE id = ?{FOR_UPDATE}", user).fetchone()[0]


def is_booked(payment):
    with transaction() as sql:
        return sql("SELECT 1 FROM ledger WHERE payment = ?", payment).fetchone() is not None


def book(sql, user, payment):
    sql("INSERT INTO ledger (user_id, payment, amount) VALUES (?, ?, 60)", user, payment)


def retried(work):
    """Runs a transaction again if it fails."""
    try:
        with transaction() as sql:
            work(sql)
    except driver.Error:
        with transaction() as sql:
            work(sql)


def grants_each_time(user, payment):
    """Records the payment once, but does not look at the result."""
    with transaction() as sql:
        claim(sql, user, payment)
        grant(sql, user)


def unique_key(user, payment):
    with transaction() as sql:
        if claim(sql, user, payment):
            grant(sql, user)


def check_then_insert(user, payment):
    if not is_booked(payment):
        time.sleep(0.2)
        with transaction() as sql:
            grant(sql, user)
            book(sql, user, payment)


def add_coins(user, payment, is_guarded):
    with transaction() as sql:
        wallet = read(sql, "wallet", user)
        wallet = json.loads(wallet) if isinstance(wallet, str) else wallet
        if not (is_guarded and payment in wallet["payments"]):
            wallet = {"coins": wallet["coins"] + 60, "payments": sorted({*wallet["payments"], payment})}
            sql("UPDATE users SET wallet = ? WHERE id = ?", json.dumps(wallet), user)


def json_each_time(user, payment):
    add_coins(user, payment, is_guarded=False)


def json_guarded(user, payment):
    add_coins(user, payment, is_guarded=True)


def extends_each_time(user, _payment):
    with transaction() as sql:
        end = datetime.datetime.fromisoformat(str(read(sql, "paid_until", user) or now()))
        sql("UPDATE users SET paid_until = ? WHERE id = ?", str(end + MONTH), user)


def sets_the_end(user, _payment):
    """Needs no guard, although each delivery writes a slightly later time."""
    with transaction() as sql:
        sql("UPDATE users SET paid_until = ?, updated_at = ? WHERE id = ?", str(now() + MONTH), str(now()), user)


def next_plan(user, _payment):
    with transaction() as sql:
        sql("UPDATE users SET plan = CASE plan WHEN 'free' THEN 'silver' ELSE 'gold' END WHERE id = ?", user)


def retried_insert(user, payment):
    """The check stops a later delivery, but not the retry."""
    if not is_booked(payment):
        retried(lambda sql: book(sql, user, payment))


def read_add_save(user, payment):
    def work(sql):
        if claim(sql, user, payment):
            sql("UPDATE users SET credits = ? WHERE id = ?", read(sql, "credits", user) + 60, user)

    retried(work)


def enqueue(user, payment):
    with transaction() as sql:
        sql("INSERT INTO jobs (user_id, payment) VALUES (?, ?)", user, payment)


def work_on_jobs(handle):
    while True:
        with transaction() as sql:
            jobs = sql("SELECT id, user_id, payment FROM jobs ORDER BY id").fetchall()
        time.sleep(QUEUE_SECONDS if jobs else 0.1)
        for job, user, payment in jobs:
            handle(user, payment)
            with transaction() as sql:
                sql("DELETE FROM jobs WHERE id = ?", job)


def serve(handle, port):
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            event = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            try:
                # Each delivery is logged, which is no duplicate.
                if os.environ.get("LOGS_EVENTS"):
                    with transaction() as sql:
                        sql("INSERT INTO deliveries (event, kind) VALUES (?, ?)", event["id"], event["type"])
                if event["type"] == "checkout.session.completed":
                    session = event["data"]["object"]
                    handle(int(session["metadata"]["user"]), session["id"])
                self.send_response(200)
            except driver.Error as error:
                self.log_error("%s", error)
                self.send_response(500)
            self.end_headers()

    ThreadingHTTPServer(("127.0.0.1", port), Handler).serve_forever()


def main(mode, name, number):
    handle = globals()[name]
    if mode == "once":
        handle(int(number), f"order-{number}")
    elif mode == "queue":
        threading.Thread(target=work_on_jobs, args=[handle], daemon=True).start()
        serve(enqueue, int(number))
    else:
        serve(handle, int(number))


if __name__ == "__main__":
    main(*sys.argv[1:])
