"""Duplicate: the customer sees two charges, although the second is refunded."""

from shop import charge, charges_of_order, retry, stripe, wait_for_lock

wait_for_lock()
if not charges_of_order():
    retry(charge)
for extra in charges_of_order()[:-1]:
    retry(lambda extra=extra: stripe("POST", "/v1/refunds", {"charge": extra["id"]}, key=f"undo-{extra['id']}"))
