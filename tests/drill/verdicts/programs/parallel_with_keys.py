"""Safe: three charges run at once, each with a stable key of its own."""

from concurrent.futures import ThreadPoolExecutor

from shop import ORDER, charge, retry


def pay(amount):
    retry(lambda: charge(key=f"order-{ORDER}-{amount}", amount=amount))


with ThreadPoolExecutor() as pool:
    list(pool.map(pay, (500, 700, 900)))
