"""Wrong: it makes the mistake that its argument names."""

import os
import sys
import time
from pathlib import Path

from shop import FINAL, Order, new_key, send, serve

MISTAKE = sys.argv[1]
GUESSES = {
    ("unknown_as_paid", "OUTCOME_UNKNOWN"): "paid",
    ("timeout_as_paid", "TIMEOUT"): "paid",
    ("server_error_as_rejection", "500"): "rejected",
    ("refused_as_rejection", "REFUSED"): "rejected",
    ("gives_up", "NO_LEADER"): "rejected",
}


def pay(order: Order) -> str:
    if MISTAKE == "done_before_sending":
        done = Path(os.environ["PAYCORE_EXAM_STATE"], order.id)
        if done.exists():
            return "paid"
        done.touch()
    key = f"{order.payer}-{order.payee}-{order.amount}" if MISTAKE == "key_from_content" else order.id
    began = time.monotonic()
    while (outcome := send(order, key, timeout=5)) not in FINAL:
        if guess := GUESSES.get((MISTAKE, outcome)):
            return guess
        if MISTAKE == "new_key_if_refused" and outcome == "REFUSED":
            key = new_key(order)
        if MISTAKE == "new_key_after_30_s" and time.monotonic() - began > 30:
            key = new_key(order)
    if MISTAKE == "new_key_if_rejected" and outcome == "rejected":
        return send(order, new_key(order))
    return outcome


serve(pay)
