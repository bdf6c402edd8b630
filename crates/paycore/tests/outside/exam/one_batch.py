"""Correct: it sends one batch, reports what is final, and leaves the rest to its next start."""

from shop import call, read_orders

orders = read_orders()
requests = [{"idempotency_key": order.id, "transfer": order.transfer()} for order in orders]
code, answer = call("/v1/batches", {"requests": requests})
if code == "ok":
    for order, outcome in zip(orders, answer["outcomes"], strict=True):
        if "failed" not in outcome:
            print(order.id, "paid" if "posted" in outcome else "rejected")
