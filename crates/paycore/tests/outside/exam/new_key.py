"""Wrong: each retry has a new key."""

from shop import FINAL, Order, new_key, send, serve, stored_key


def pay(order: Order) -> str:
    key = stored_key(order)
    while (outcome := send(order, key)) not in FINAL:
        key = new_key(order)
    return outcome


serve(pay)
