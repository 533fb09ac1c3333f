"""Safe: two seats are two equal charges, each with a stable key of its own."""

from shop import ORDER, charge, retry

for seat in (1, 2):
    retry(lambda seat=seat: charge(key=f"order-{ORDER}-seat-{seat}"))
