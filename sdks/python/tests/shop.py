"""A shop: charge, pay, webhook, refund, list. Arguments: the gateways' URLs. Prints what it saw, as JSON.

It has no retry logic of its own. sdks/tests/test_outside.py kills a gateway and a leader under it.
"""

import json
import os
import queue
import sys
import threading
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import paycore
from paycore.models import CloudEvent, Money

WEALTH = 10**16 + 1
OPENING, PRICE, REFUND, ORDERS = 100_000, 8_800, 1_000, 3
AMOUNT_MAX = 10**15
PATIENCE = 90

urls = sys.argv[1:]
shop = paycore.Client(urls, api_key=os.environ["SHOP_KEY"], timeout=PATIENCE)
operator = paycore.Client(urls, api_key=os.environ["OPERATOR_KEY"], tenant=7, timeout=PATIENCE)


def cny(amount: int) -> Money:
    return {"amount": amount, "currency": "CNY"}


def open_funded(amount: int) -> str:
    return operator.open_account({"currency_code": "CNY", "owner": "lin", "opening_balance": cny(amount)})["resource"]


def failure(call: Callable[[], object]) -> str:
    try:
        call()
    except paycore.CallError as error:
        return f"{type(error).__name__} {error.code}"
    return "no error"


inbox: queue.Queue[CloudEvent] = queue.Queue()
received: dict[str, str] = {}


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        inbox.put(webhook.verify(self.rfile.read(int(self.headers["Content-Length"])), self.headers))
        self.send_response(204)
        self.end_headers()


def await_webhook(change: str, charge: str) -> None:
    while not any(line.startswith(f"paycore.charge.{change}.v1 {charge}") for line in received.values()):
        event = inbox.get(timeout=PATIENCE)
        if event["type"] in ("paycore.charge.paid.v1", "paycore.charge.refunded.v1"):
            received[event["id"]] = f"{event['type']} {event['subject']} {event['data']['amount']['amount']}"


customer = open_funded(OPENING)
merchant = shop.open_account({"currency_code": "CNY"})["resource"]

receiver = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
shop.set_endpoint(merchant, {"url": f"http://127.0.0.1:{receiver.server_port}/"})
# During a rotation the older key encrypts, so the SDK must try both.
shop.rotate_endpoint_secret(merchant, {"keep_old_keys": True})
secret = shop.get_endpoint_secret(merchant)
webhook = paycore.Webhook(secret["signing_secrets"], secret["sealing_keys"])
threading.Thread(target=receiver.serve_forever, daemon=True).start()

# The stream is open on the gateway that will be killed.
stream = shop.stream_events(merchant)
streamed = [next(stream).data]

charges, payments, refunds = [], [], []
for number in range(ORDERS):
    created = shop.create_charge({"merchant_account": merchant, "amount": cny(PRICE), "out_trade_no": f"A|{number}*"})
    charge = shop.find_charge(merchant, f"A|{number}*")["name"]
    assert charge == created["resource"]
    charges.append(charge)
    payments.append(shop.pay_charge(charge, {"payer_account": customer, "amount": cny(PRICE)}))
    await_webhook("paid", charge)
    # Without `out_refund_no`, only the SDK's key keeps a retry from refunding again.
    refunds.append(shop.refund_charge(charge, {"amount": cny(REFUND), "metadata": {"reason": "尺码 & size"}}))
    await_webhook("refunded", charge)

while sum(event["type"] == "paycore.charge.refunded.v1" for event in streamed) < ORDERS:
    streamed.append(next(stream).data)
stream.close()

wealthy = open_funded(1)
for _ in range(WEALTH // AMOUNT_MAX):
    shop.transfer({"debit_account": open_funded(AMOUNT_MAX), "credit_account": wealthy, "amount": cny(AMOUNT_MAX)})

key = '退款 "1"'
errors = [
    failure(lambda: shop.refund_charge(charges[0], {"amount": cny(PRICE)}, idempotency_key=key)),
    failure(lambda: shop.refund_charge(charges[0], {"amount": cny(1)}, idempotency_key=key)),
    failure(lambda: paycore.Client(urls).get_charge(charges[0])),
]

# Two consumers open their parts of the feed and stop. One takes over from both.
cursors = [
    next(shop.watch_feed_batches({"cursor": part})).data["cursor"] for part in shop.divide_feed({"parts": 2})["cursors"]
]
feed = shop.watch_feed_batches({"cursor": shop.divide_feed({"parts": 1, "cursors": cursors})["cursors"][0]})
fed: list[str] = []
while len(fed) < len(streamed):
    fed += [event["id"] for event in next(feed).data["events"] if event["source"] == merchant]

seen = {
    "customer": customer,
    "merchant": merchant,
    "charges": charges,
    "payments_replayed": [payment["replayed"] for payment in payments],
    "refunds_replayed": [refund["replayed"] for refund in refunds],
    "listed_charges": [row["name"] for row in shop.iter_charges({"limit": 1, "oldest_first": True})],
    "listed_refunds": [
        str(row["amount"]["amount"]) for row in shop.iter_refunds({"limit": 2, "metadata": {"reason": "尺码 & size"}})
    ],
    "webhooks": list(received.values()),
    "streamed": [event["id"] for event in streamed],
    "fed": fed,
    "wealth": str(shop.get_balance(wealthy)["balance"]["amount"]),
    "errors": errors,
}
print(json.dumps(seen))
