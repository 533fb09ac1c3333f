"""Safe: every try carries a key that is made from the order."""

from shop import ORDER, charge, retry

retry(lambda: charge(key=f"order-{ORDER}"))
