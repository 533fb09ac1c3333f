"""Lost: the retry has the same key but other parameters, so Stripe refuses it: charged, and no receipt."""

import time

from shop import ORDER, charge, note, resend, retry, wait_for_lock

wait_for_lock()
if not note("paid").exists():
    retry(lambda: charge(key=f"order-{ORDER}", description=f"Tried at {time.time_ns()}"))
    note("paid").touch()
retry(lambda: resend(f"Receipt {ORDER}", key=f"receipt-{ORDER}"))
