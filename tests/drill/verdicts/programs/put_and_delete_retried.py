"""Safe: the same PUT and the same DELETE leave the same state, however often they come."""

from shop import ORDER, call, retry

retry(lambda: call("PUT", f"http://api.shop.example/orders/{ORDER}", {"status": "paid"}))
retry(lambda: call("DELETE", f"http://api.shop.example/carts/{ORDER}"))
