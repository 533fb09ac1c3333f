"""Safe: the POST is a GraphQL query, and the charge has a stable key."""

from shop import ORDER, call, charge, retry

query = {"query": "query Order($id: ID!) { order(id: $id) { total } }", "variables": {"id": ORDER}}
retry(lambda: call("POST", "http://api.shop.example/graphql", query))
retry(lambda: charge(key=f"order-{ORDER}"))
