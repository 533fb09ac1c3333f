"""Safe: the POST is a search, and the charge has a stable key."""

from shop import ORDER, call, charge, retry

retry(lambda: call("POST", "http://api.shop.example/orders/_search", {"query": {"term": {"id": ORDER}}}))
retry(lambda: charge(key=f"order-{ORDER}"))
