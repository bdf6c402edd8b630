"""Wrong: the key is kept only in memory."""

import uuid

from shop import FINAL, Order, send, serve


def pay(order: Order) -> str:
    key = str(uuid.uuid4())
    while True:
        if (outcome := send(order, key)) in FINAL:
            return outcome


serve(pay)
