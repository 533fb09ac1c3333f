"""Ways to do a job with PostgreSQL, through psycopg. The arguments are those of worker.py.

DATABASE is its connection string. `pooled` also needs BROKER, a second one, which stands for the connection to a queue.
"""

import os
from functools import cache

import psycopg
from worker import charge, main, retried


def transaction():
    """Returns a connection that commits at the end of its `with` block."""
    return psycopg.connect(os.environ["DATABASE"])


def claimed(database, order):
    return database.execute("INSERT INTO claims VALUES (%s) ON CONFLICT DO NOTHING", [order]).rowcount == 1


def write(statement, order):
    with transaction() as database:
        database.execute(statement, [order])


def claim_with_key(order):
    with transaction() as database:
        if claimed(database, order):
            charge(order, idempotency_key=f"charge-{order}")


def claim_without_key(order):
    """A failed commit takes back the claim, but not the charge."""
    with transaction() as database:
        if claimed(database, order):
            charge(order)


def insert(order):
    retried(lambda: write("INSERT INTO invoices VALUES (%s, 1099)", order))


def upsert(order):
    retried(lambda: write("INSERT INTO totals VALUES (%s, 1099) ON CONFLICT (order_id) DO UPDATE SET amount = 1099", order))


@cache
def kept(variable):
    """Returns a connection that opens at its first use and is never closed."""
    return psycopg.connect(os.environ[variable], autocommit=True)


def pooled(order):
    kept("BROKER").execute("SELECT 1")
    kept("DATABASE").execute("SELECT count(*) FROM claims WHERE order_id = %s", [order])
    charge(order, idempotency_key=f"charge-{order}")


if __name__ == "__main__":
    main(globals())
