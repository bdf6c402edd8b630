"""Wrong: a rejection is retried for ever."""

from shop import Order, send, serve, stored_key


def pay(order: Order) -> str:
    while True:
        if send(order, stored_key(order)) == "paid":
            return "paid"


serve(pay)
