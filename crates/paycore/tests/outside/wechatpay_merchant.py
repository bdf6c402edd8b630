"""A merchant that uses the unmodified `wechatpayv3` SDK. system/wechatpay/sdks.rs runs it, and describes `ask`."""

import gzip
import hashlib
import http.server
import ipaddress
import json
import os
import threading
import time
import urllib.parse
from collections.abc import Callable
from pathlib import Path
from typing import Any

from wechatpayv3 import WeChatPay, WeChatPayType
from wechatpayv3.type import RequestType

PATIENCE_S = 100


def setting(name: str) -> str:
    return os.environ[f"WECHATPAY_{name}"]


URL, SERVICE = setting("URL"), setting("SERVICE_ID")
PAYER, EMPTY_PAYER = setting("OPENID"), setting("EMPTY_OPENID")
PUBLIC_KEY = Path(setting("PUBLIC_KEY")).read_text()
assert ipaddress.ip_address(urllib.parse.urlsplit(URL).hostname or "").is_loopback, URL
assert PUBLIC_KEY.startswith("-----BEGIN PUBLIC KEY"), "without a key, the constructor calls the real service"

accepted: list[Any] = []
refused: list[Any] = []
is_accepting = threading.Event()


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        notification = sdk.callback(dict(self.headers), self.rfile.read(int(self.headers["Content-Length"])))
        inbox, status = (accepted, 204) if is_accepting.is_set() else (refused, 500)
        inbox.append(notification)
        self.send_response(status)
        self.end_headers()


receiver = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
sdk = WeChatPay(
    WeChatPayType.NATIVE,
    mchid=setting("MCHID"),
    private_key=Path(setting("PRIVATE_KEY")).read_text(),
    cert_serial_no=setting("SERIAL_NO"),
    appid=setting("APPID"),
    apiv3_key=setting("APIV3_KEY"),
    notify_url=f"http://127.0.0.1:{receiver.server_port}/notify",
    public_key=PUBLIC_KEY,
    public_key_id=setting("PUBLIC_KEY_ID"),
    timeout=PATIENCE_S,
)
# The SDK has no parameter for its address.
assert hasattr(sdk._core, "_gate_way")
sdk._core._gate_way = URL
threading.Thread(target=receiver.serve_forever, daemon=True).start()


def ask(action: str) -> None:
    input(f"{action}\n")


def until(look: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < deadline, (accepted, refused)
        time.sleep(0.05)
    return found


def call(method: Callable[..., Any], *arguments: Any, status: int = 200, **named: Any) -> Any:
    """Repeats a call while the listener says so."""
    got, body = until(lambda: (answer := method(*arguments, **named))[0] not in (429, 500) and answer)
    assert got == status, (got, body)
    return json.loads(body) if body and isinstance(body, str) else body


def as_payer(path: str, openid: str = PAYER, status: int = 200) -> Any:
    body = {"openid": openid, "service_id": SERVICE}
    return call(sdk._core.request, f"/sandbox/{path}", RequestType.POST, body, status=status)


def notified(event_type: str, **fields: str) -> Any:
    def matches(notification: Any) -> bool:
        return bool(notification["event_type"] == event_type and fields.items() <= notification["resource"].items())

    return until(lambda: next(filter(matches, accepted), None))["resource"]


def rent(number: str, **more: Any) -> Any:
    deposit = {"name": "DEPOSIT", "amount": 9900}
    return call(sdk.payscore_create, number, SERVICE, "充电宝", {"start_time": "OnAccept"}, deposit, **more)


def rental(fen: int) -> list[Any]:
    return [{"name": "租金", "amount": fen}]


def bill(request: Callable[..., Any], date: str) -> list[list[str]]:
    offer = call(request, date)
    assert offer["download_url"].startswith(f"{URL}/")
    content = gzip.decompress(call(sdk.download_bill, offer["download_url"]))
    assert hashlib.sha1(content).hexdigest() == offer["hash_value"]
    return [line.replace("`", "").split(",") for line in content.decode("utf-8-sig").splitlines()]


# An order is paid and a rental begins while the merchant's receiver is down.
order = call(sdk.pay, "龙井茶", "tea-01", {"total": 10000}, attach="桌 4")
assert call(sdk.pay, "龙井茶", "tea-01", {"total": 10000}, attach="桌 4") == order
assert call(sdk.query, out_trade_no="tea-01")["trade_state"] == "NOTPAY"
as_payer("transactions/tea-01/pay")
assert rent("rent-01", attach="slot 7")["state"] == "CREATED"
assert as_payer("serviceorder/rent-01/confirm")["state_description"] == "USER_CONFIRM"
until(lambda: len({notification["id"] for notification in refused}) == 2)

ask("kill")
is_accepting.set()
ask("restart")

paid = notified("TRANSACTION.SUCCESS", out_trade_no="tea-01", trade_state="SUCCESS", attach="桌 4")
assert call(sdk.query, transaction_id=paid["transaction_id"]) == paid
notified("PAYSCORE.USER_CONFIRM", out_order_no="rent-01", openid=PAYER, attach="slot 7")
assert {notification["id"] for notification in refused} == {notification["id"] for notification in accepted}

amount = {"refund": 4000, "total": 10000, "currency": "CNY"}
refund = call(sdk.refund, "back-01", amount, out_trade_no="tea-01", reason="缺货")
assert call(sdk.refund, "back-01", amount, out_trade_no="tea-01", reason="缺货") == refund
assert call(sdk.query_refund, "back-01") == refund
notified("REFUND.SUCCESS", refund_id=refund["refund_id"], refund_status="SUCCESS")

assert call(sdk.pay, "Tea", "tea-02", {"total": 1}, payer={"openid": PAYER}, pay_type=WeChatPayType.JSAPI)["prepay_id"]
call(sdk.close, "tea-02", status=204)
assert call(sdk.query, out_trade_no="tea-02")["trade_state"] == "CLOSED"

# The rental is completed, collected and partly refunded. A rejected completion leaves no trace.
coupon = [{"name": "优惠", "amount": 100}]
for total, end, status in [(600, "20270301100000", 400), (500, "20270301110000", 200), (500, "20270301110000", 200)]:
    call(sdk.payscore_complete, "rent-01", SERVICE, rental(600), total, coupon, {"end_time": end}, status=status)
done = notified("PAYSCORE.USER_PAID", out_order_no="rent-01", state="DONE")
assert done["time_range"] == {"start_time": "OnAccept", "end_time": "20270301110000"}
assert call(sdk.payscore_query, SERVICE, query_id=done["order_id"]) == done
[payment] = done["collection"]["details"]
call(sdk.payscore_refund, payment["transaction_id"], "back-02", {"refund": 200, "total": 500, "currency": "CNY"})
notified("REFUND.SUCCESS", out_refund_no="back-02")

rent("rent-02")
assert call(sdk.payscore_cancel, "rent-02", SERVICE, "No stock")["state"] == "REVOKED"
assert as_payer("serviceorder/rent-02/confirm", status=400)["code"] == "INVALID_ORDER_STATE"

# A customer without money authorizes the service, and in the end pays elsewhere.
call(sdk.payscore_permission, SERVICE, "auth-01")
assert call(sdk.payscore_permission_query, SERVICE, "auth-01")["authorization_state"] == "UNBINDUSER"
as_payer("permissions/auth-01/confirm", EMPTY_PAYER)
notified("PAYSCORE.USER_OPEN_SERVICE", authorization_code="auth-01", openid=EMPTY_PAYER)
assert call(sdk.payscore_permission_query, SERVICE, openid=EMPTY_PAYER)["authorization_state"] == "AVAILABLE"
assert rent("rent-03", need_user_confirm=False, openid=EMPTY_PAYER)["state"] == "DOING"
call(sdk.payscore_complete, "rent-03", SERVICE, rental(900), 900)
call(sdk.payscore_modify, "rent-03", SERVICE, rental(901), 901, "More", status=400)
call(sdk.payscore_modify, "rent-03", SERVICE, rental(700), 700, "Goodwill")
assert call(sdk.payscore_pay, "rent-03", SERVICE)["collection"]["paying_amount"] == 700
assert as_payer("serviceorder/rent-03/pay", EMPTY_PAYER, status=403)["code"] == "NOT_ENOUGH"
synced = call(sdk.payscore_sync, "rent-03", SERVICE, detail={"paid_time": "20270301120000"})
assert synced["collection"]["details"] == [{"seq": 1, "amount": 700, "paid_type": "MCH", "paid_time": "20270301120000"}]
call(sdk.payscore_permission_terminate, SERVICE, "Moved away", openid=EMPTY_PAYER, status=204)
notified("PAYSCORE.USER_CLOSE_SERVICE", authorization_code="auth-01")
assert call(sdk.payscore_permission_query, SERVICE, "auth-01")["authorization_state"] == "UNAVAILABLE"

# Payments less refunds and fees are what the next day's settlements bring.
assert call(sdk.trade_bill, "2027-03-01", status=400)["code"] == "STATEMENT_CREATING"
ask("next day")
header, *rows, _, totals = bill(sdk.trade_bill, "2027-03-01")
assert [row[header.index("交易类型")] for row in rows] == ["NATIVE", "NATIVE", "AUTH", "AUTH"], rows
assert totals == ["4", "105.00", "42.00", "0.00", "0.38", "105.00", "42.00"], totals
ask("next day")
assert bill(sdk.fundflow_bill, "2027-03-02")[-1] == ["2", "2", "62.62", "0", "0.00"]
