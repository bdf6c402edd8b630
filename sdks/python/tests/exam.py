"""A program that passes `paycore sandbox exam`."""

import os
import sys

import paycore

client = paycore.Client(os.environ["PAYCORE_EXAM_HTTP"].split(","), api_key=os.environ["PAYCORE_API_KEY"])


def pay(order: str, transfer: paycore.models.Transfer) -> str:
    while True:
        try:
            # The order's id is its key, so a restart sends the same one.
            client.transfer(transfer, idempotency_key=order)
        except paycore.RejectedError:
            return "rejected"
        except paycore.OutcomeUnknownError, paycore.UnavailableError:
            continue  # The client has retried until its time-out, and the order is still open.
        return "paid"


for line in sys.stdin:
    order, payer, payee, amount, currency = line.split()
    money: paycore.models.Money = {"amount": int(amount), "currency": currency}
    print(order, pay(order, {"debit_account": payer, "credit_account": payee, "amount": money}), flush=True)
