"""A shop that takes payment through paycore's hosted checkout, with a merchant key alone. See docs/checkout.md.

Set MERCHANT_KEY to the key (pmk_...), and PAYCORE_URL to the gateway unless that is http://127.0.0.1:7200.
"""

import argparse
import base64
import hmac
import json
import os
import sys
import time
import uuid
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.error import HTTPError
from urllib.parse import parse_qs, urljoin, urlsplit
from urllib.request import Request, urlopen

PRODUCT, PRICE_MINOR = "Longjing tea, 100 g", 8800
BODY_BYTES_MAX = 64 * 1024
SIGNATURE_AGE_MAX = 5 * 60
GATEWAY = os.environ.get("PAYCORE_URL", "http://127.0.0.1:7200")
KEY = os.environ.get("MERCHANT_KEY", "")

# A real shop keeps these in its database.
charge_of_order: dict[str, str] = {}
paid_charges: set[str] = set()


def call(path: str, body: dict[str, Any] | None = None) -> Any:
    """Calls the API. A call with a body is a POST."""
    headers = {"Authorization": f"Bearer {KEY}", "Content-Type": "application/json", "Idempotency-Key": uuid.uuid4().hex}
    request = Request(f"{GATEWAY}/v1/{path}", None if body is None else json.dumps(body).encode(), headers)
    try:
        with urlopen(request, timeout=15) as response:
            return json.load(response)
    except HTTPError as error:
        raise OSError(f"{path}: {error.read().decode()}") from error


def is_authentic(headers: Message, body: bytes) -> bool:
    """Checks a webhook's age and its signature. The keys are read each time, so a rotation needs no restart."""
    sent = headers.get("webhook-timestamp", "")
    if not sent.isdecimal() or abs(time.time() - float(sent)) > SIGNATURE_AGE_MAX:
        return False
    signed = f"{headers.get('webhook-id', '')}.{sent}.".encode() + body
    keys = [base64.b64decode(key.removeprefix("whsec_")) for key in call(f"{merchant}/endpoint/secret")["signing_secrets"]]
    expected = [b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256")) for key in keys]
    given = headers.get("webhook-signature", "").encode().split()
    return any(hmac.compare_digest(one, other) for one in given for other in expected)


class Shop(BaseHTTPRequestHandler):
    timeout = 15

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        order = parse_qs(url.query).get("out_trade_no", [""])[0]
        if url.path == "/":
            button = f"<button>Buy for ¥{PRICE_MINOR // 100}.{PRICE_MINOR % 100:02}</button>"
            self.reply(200, f"<h1>{PRODUCT}</h1><form method=post action=/buy>{button}</form>")
        elif url.path != "/order" or order not in charge_of_order:
            self.reply(404, "<h1>Not found</h1>")
        # Anyone can visit the return address, so it only shows what the webhook has recorded.
        elif charge_of_order[order] in paid_charges:
            self.reply(200, f"<h1>Paid</h1><p>Order {order} is on its way. <a href=/>Back to the shop</a>")
        else:
            self.reply(200, f"<h1>Waiting for the payment</h1><p>Order {order}", Refresh="1")

    def do_POST(self) -> None:
        length = self.headers.get("Content-Length", "0")
        if self.path not in ("/buy", "/webhook") or not length.isdecimal() or float(length) > BODY_BYTES_MAX:
            return self.reply(400, "<h1>Bad request</h1>")
        body = self.rfile.read(int(length))
        try:
            return self.buy() if self.path == "/buy" else self.receive(body)
        except OSError as error:
            self.log_error("%s", error)
            return self.reply(502, "<h1>Payments are unavailable</h1>")

    def buy(self) -> None:
        order, amount = uuid.uuid4().hex, {"amount": PRICE_MINOR, "currency": "CNY"}
        request = {"merchant_account": merchant, "amount": amount, "out_trade_no": order, "memo": PRODUCT}
        charge = charge_of_order[order] = call("charges", request | {"ttl_ms": 15 * 60_000})["resource"]
        # The address is a path alone, unless the gateway has a public URL.
        self.reply(303, Location=urljoin(GATEWAY, call(charge)["checkout_url"]))

    def receive(self, body: bytes) -> None:
        if not is_authentic(self.headers, body):
            return self.reply(401)
        # Only `data` is encrypted, and the signed type and subject say enough. A repeated event changes nothing.
        event = json.loads(body)
        if event["type"] == "paycore.charge.paid.v1":
            paid_charges.add(event["subject"])
        return self.reply(200)

    def reply(self, status: int, html: str = "", **headers: str) -> None:
        self.send_response(status)
        for name, value in {"Content-Type": "text/html; charset=utf-8", **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        head = "<!doctype html><html lang=en><meta name=viewport content='width=device-width'><title>Tea shop</title>"
        self.wfile.write(f"{head}<body style='font-family: system-ui; text-align: center'>{html}".encode())


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("port", nargs="?", type=int, default=8080, metavar="PORT", help="the port on 127.0.0.1 (default: 8080)")
    port: int = parser.parse_args().port
    if not 0 <= port <= 65535:
        parser.error(f"PORT must be 0 to 65535, not {port}")
    if not KEY.startswith("pmk_"):
        sys.exit("MERCHANT_KEY must be a merchant key, which starts with pmk_")
    try:
        server = ThreadingHTTPServer(("127.0.0.1", port), Shop)
        address = f"http://127.0.0.1:{server.server_port}"
        merchant = call("caller")["credential"]["account"]
        call(f"{merchant}/payee:set", {"return_url": f"{address}/order"})
        call(f"{merchant}/endpoint:set", {"url": f"{address}/webhook", "without_postings": True})
    except (OSError, ValueError) as error:
        sys.exit(f"cannot start with the gateway {GATEWAY}: {error}")
    print(f"listening on {address}/", flush=True)
    server.serve_forever()
