"""The flow of shop.py on asyncio. Arguments: the gateways' URLs. Prints what it saw, as JSON."""

import asyncio
import email
import json
import os
import sys
from collections.abc import Awaitable
from contextlib import aclosing, closing

from paycore import AsyncClient, CallError, EventType, Webhook
from paycore.models import CloudEvent, Money

WEALTH = 10**16 + 1
OPENING, PRICE, REFUND, ORDERS = 100_000, 8_800, 1_000, 3
AMOUNT_MAX = 10**15
PATIENCE = 90

urls = sys.argv[1:]
shop = AsyncClient(urls, api_key=os.environ["SHOP_KEY"], timeout=PATIENCE)
operator = AsyncClient(urls, api_key=os.environ["OPERATOR_KEY"], tenant=7, timeout=PATIENCE)
inbox: asyncio.Queue[CloudEvent] = asyncio.Queue()
received: dict[str, str] = {}


def cny(amount: int) -> Money:
    return {"amount": amount, "currency": "CNY"}


async def open_funded(amount: int) -> str:
    opened = await operator.open_account({"currency_code": "CNY", "owner": "lin", "opening_balance": cny(amount)})
    return opened["resource"]


async def failure(call: Awaitable[object]) -> str:
    try:
        await call
    except CallError as error:
        return f"{type(error).__name__} {error.code}"
    return "no error"


async def start_receiver(merchant: str) -> asyncio.Server:
    async def receive(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            await reader.readline()
            headers = email.message_from_bytes(await reader.readuntil(b"\r\n\r\n"))
            inbox.put_nowait(webhook.verify(await reader.readexactly(int(headers["Content-Length"])), headers))
            writer.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")

    server = await asyncio.start_server(receive, "127.0.0.1", 0, start_serving=False)
    await shop.set_endpoint(merchant, {"url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/"})
    secret = await shop.get_endpoint_secret(merchant)
    webhook = Webhook(secret["signing_secrets"], secret["sealing_keys"])
    await server.start_serving()
    return server


async def await_webhook(event_type: EventType, charge: str) -> None:
    while not any(line.startswith(f"{event_type} {charge}") for line in received.values()):
        event = await asyncio.wait_for(inbox.get(), PATIENCE)
        if event["type"] in (EventType.CHARGE_PAID, EventType.CHARGE_REFUNDED):
            received[event["id"]] = f"{event['type']} {event['subject']} {event['data']['amount']['amount']}"


async def sell(customer: str, merchant: str) -> dict[str, object]:
    charges, payments, refunds = [], [], []
    # The stream is open on the gateway that will be killed.
    async with aclosing(shop.stream_events(merchant)) as stream:
        streamed = [(await anext(stream)).data]
        for _ in range(ORDERS):
            charge = (await shop.create_charge({"merchant_account": merchant, "amount": cny(PRICE)}))["resource"]
            charges.append(charge)
            payments.append(await shop.pay_charge(charge, {"payer_account": customer, "amount": cny(PRICE)}))
            await await_webhook(EventType.CHARGE_PAID, charge)
            refunds.append(await shop.refund_charge(charge, {"amount": cny(REFUND)}))
            await await_webhook(EventType.CHARGE_REFUNDED, charge)
        while sum(event["type"] == EventType.CHARGE_REFUNDED for event in streamed) < ORDERS:
            streamed.append((await anext(stream)).data)

    async with AsyncClient(urls) as anonymous:
        errors = [
            await failure(shop.refund_charge(charge, {"amount": cny(PRICE)}, idempotency_key="refund")),
            await failure(shop.refund_charge(charge, {"amount": cny(1)}, idempotency_key="refund")),
            await failure(anonymous.get_charge(charge)),
        ]
    return {
        "charges": charges,
        "payments_replayed": [payment["replayed"] for payment in payments],
        "refunds_replayed": [refund["replayed"] for refund in refunds],
        "listed_charges": [row["name"] async for row in shop.iter_charges({"limit": 1, "oldest_first": True})],
        "listed_refunds": [str(row["amount"]["amount"]) async for row in shop.iter_refunds({"limit": 2})],
        "webhooks": list(received.values()),
        "streamed": [event["id"] for event in streamed],
        "fed": await read_feed(merchant, len(streamed)),
        "errors": errors,
    }


async def read_feed(account: str, count: int) -> list[str]:
    parts = await shop.divide_feed({"parts": 2})
    whole = await shop.divide_feed({"parts": 1, "cursors": parts["cursors"]})
    ids: list[str] = []
    async with aclosing(shop.watch_feed_batches({"cursor": whole["cursors"][0]})) as feed:
        while len(ids) < count:
            ids += [event["id"] for event in (await anext(feed)).data["events"] if event["source"] == account]
    return ids


async def gather_wealth() -> int:
    async def deposit() -> None:
        payer = await open_funded(AMOUNT_MAX)
        await shop.transfer({"debit_account": payer, "credit_account": wealthy, "amount": cny(AMOUNT_MAX)})

    wealthy = await open_funded(1)
    await asyncio.gather(*(deposit() for _ in range(WEALTH // AMOUNT_MAX)))
    return (await shop.get_balance(wealthy))["balance"]["amount"]


async def main() -> None:
    async with shop, operator:
        customer = await open_funded(OPENING)
        merchant = (await shop.open_account({"currency_code": "CNY"}))["resource"]
        with closing(await start_receiver(merchant)):
            seen = await sell(customer, merchant)
        print(json.dumps(seen | {"customer": customer, "merchant": merchant, "wealth": str(await gather_wealth())}))


asyncio.run(main())
