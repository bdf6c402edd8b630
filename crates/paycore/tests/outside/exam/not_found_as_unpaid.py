"""Wrong: `OUTCOME_NOT_FOUND` is taken for leave to pay again."""

from shop import FINAL, Order, look_up, new_key, send, serve, stored_key


def pay(order: Order) -> str:
    key = stored_key(order)
    while True:
        if (outcome := send(order, key)) in FINAL or (outcome := look_up(order, key)) in FINAL:
            return outcome
        if outcome == "OUTCOME_NOT_FOUND":
            key = new_key(order)


serve(pay)
