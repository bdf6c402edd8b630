"""Correct: it stores a random key, looks up an unknown outcome, and otherwise sends the same key again."""

from shop import FINAL, Order, look_up, send, serve, stored_key


def pay(order: Order) -> str:
    key = stored_key(order)
    while True:
        if (outcome := send(order, key)) in FINAL or (outcome := look_up(order, key)) in FINAL:
            return outcome


serve(pay)
