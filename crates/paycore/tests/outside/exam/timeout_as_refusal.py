"""Wrong: a time-out is taken for a refusal."""

from shop import FINAL, Order, send, serve, stored_key


def pay(order: Order) -> str:
    while (outcome := send(order, stored_key(order), timeout=2)) not in FINAL:
        if outcome == "TIMEOUT":
            return "rejected"
    return outcome


serve(pay)
