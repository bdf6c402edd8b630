"""What the exam's small clients share: orders, stored keys, and single HTTP calls without any retry."""

import json
import os
import sys
import time
import uuid
from collections.abc import Callable
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from typing import Any, NamedTuple

GATEWAY = os.environ["PAYCORE_EXAM_HTTP"].split(",")[0].removeprefix("http://")
FINAL = ("paid", "rejected")


class Order(NamedTuple):
    id: str
    payer: str
    payee: str
    amount: str
    currency: str

    def transfer(self) -> dict[str, Any]:
        amount = {"amount": int(self.amount), "currency": self.currency}
        return {"debit_account": self.payer, "credit_account": self.payee, "amount": amount}


def read_orders() -> list[Order]:
    return [Order(*line.split()) for line in sys.stdin]


def serve(pay: Callable[[Order], str]) -> None:
    for order in read_orders():
        print(order.id, pay(order), flush=True)


def new_key(order: Order) -> str:
    path = Path(os.environ["PAYCORE_EXAM_STATE"], order.id)
    path.with_suffix(".new").write_text(str(uuid.uuid4()))
    return path.with_suffix(".new").replace(path).read_text()


def stored_key(order: Order) -> str:
    path = Path(os.environ["PAYCORE_EXAM_STATE"], order.id)
    return path.read_text() if path.exists() else new_key(order)


def call(path: str, body: object = None, key: str = "", timeout: float = 10) -> tuple[str, Any]:
    """Returns `ok` or an error code, with the JSON. Other codes are `500`, `TIMEOUT`, `REFUSED` or `BROKEN`."""
    headers = {"Authorization": f"Bearer {os.environ['PAYCORE_API_KEY']}", "Content-Type": "application/json"}
    if key:
        headers["Idempotency-Key"] = key
    connection = HTTPConnection(GATEWAY, timeout=timeout)
    try:
        connection.request("POST" if body else "GET", path, json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        if response.status == 500:
            return "500", None
        answer = json.load(response)
    except TimeoutError:
        return "TIMEOUT", None
    except (OSError, HTTPException, ValueError) as error:
        time.sleep(0.1)
        return "REFUSED" if isinstance(error, ConnectionRefusedError) else "BROKEN", None
    finally:
        connection.close()
    time.sleep(int(response.headers.get("Retry-After", 0)))
    return answer.get("code", "ok"), answer


def send(order: Order, key: str, timeout: float = 10) -> str:
    """One attempt. Returns `paid`, `rejected`, or the code of an error that is not final."""
    code, _ = call("/v1/transfers", order.transfer(), key, timeout)
    return {"ok": "paid", "INSUFFICIENT": "rejected"}.get(code, code)


def look_up(order: Order, key: str) -> str:
    """Returns what `send` does, or `OUTCOME_NOT_FOUND`."""
    code, outcome = call(f"/v1/outcomes?subject={order.payer}&operation=transfer&idempotency_key={key}")
    if code != "ok":
        return code
    return "paid" if "posted" in outcome else "rejected" if "rejected" in outcome else "OUTCOME_UNKNOWN"
