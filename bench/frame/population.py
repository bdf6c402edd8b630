"""Fills a cluster for `bench/breadth`, through its public API."""

import asyncio
import itertools
from collections.abc import Awaitable, Callable, Iterable
from contextlib import closing
from pathlib import Path
from typing import Any

from . import protos
from .calls import LISTED, PAGE, PASSWORD, Customer, Step, Turn, World, cny, keyed, leg
from .clients import ATTEMPTS_MAX, Grpc, Http, Refused
from .protos import Request

CONNECTIONS = 32
SHOPS = 16
# Four such batches at once are within the gateway's limit.
BATCH, BATCHES_AT_ONCE = 1_000, 4
ACCOUNTS_PER_TENANT = 10
RICH = cny(10**10)
BORN = "1990-05-17"


async def each[T](port: int, items: Iterable[T], work: Callable[[Http, T], Awaitable[object]], connections: int = CONNECTIONS) -> None:
    async def run() -> None:
        with closing(Http(port)) as connection:
            for item in shared:
                await work(connection, item)

    shared = iter(items)
    await asyncio.gather(*(run() for _ in range(connections)))


async def write(connection: Http, method: str, **fields: object) -> str:
    """Returns what the call has made."""
    return made_by(await connection.call(protos.http(method, keyed(**fields))))


def made_by(posted: Any) -> str:
    return str(posted.get("resource") or posted.get("credential", {}).get("name") or posted.get("transfer", ""))


async def submit(connection: Http, requests: Iterable[Request], headers: str = "") -> list[str]:
    """Sends a batch until all of it is posted, and returns what it has made."""
    request = protos.http("SubmitBatch", {"requests": list(requests)}, headers)
    for _ in range(ATTEMPTS_MAX):
        outcomes = (await connection.call(request))["outcomes"]
        others = [it for it in outcomes if "posted" not in it]
        if not others:
            return [made_by(it["posted"]) for it in outcomes]
        if not all(it.get("failed", {}).get("retryable") for it in others):
            break
        await asyncio.sleep(1)
    raise Refused(f"a batch was not posted: {others[0]}")


async def prepare(port: int, steps: tuple[Step, ...], turns: list[Turn]) -> None:
    async def take(connection: Http, turn: Turn) -> None:
        for method, request in steps:
            posted = await connection.call(protos.http(method, request(turn)))
            turn.made = turn.made or made_by(posted)
            turn.batch = turn.batch or [made_by(it["posted"]) for it in posted.get("outcomes", [])]

    await each(port, turns, take)


def openings(count: int, **fields: object) -> Iterable[Request]:
    return ({"open_account": keyed(currency_code="CNY", opening_balance=RICH, **fields)} for _ in range(count))


async def enrol(connection: Http, customer: Customer) -> None:
    account = customer.wallet
    identity = {"class": 3, "is_name_checked": True, "is_face_checked": True, "birth_date": BORN}
    await write(connection, "SetCustomerIdentity", account=account, **identity)
    customer.debit_card = await write(connection, "BindCard", account=account, bank="sim", number="6200000000000005")
    customer.credit_card = await write(connection, "BindCard", account=account, bank="sim", number="4111111111111111")
    await write(connection, "OpenScore", account=account, birth_date=BORN, inputs={"social": 701, "assets": 752, "good_friends": 3, "snapshot_id": "S-1"})
    await write(connection, "SetHandle", account=account, handle=customer.handle)
    await write(connection, "OpenCreditLine", account=account, product="pay-later", limit=cny(500_000), bill_day=15, decision_id="D-1")


async def young(port: int, folder: Path, customers: int) -> World:
    """Opens what the calls need."""
    with closing(Http(port)) as connection:
        busy, with_password = await submit(connection, openings(2))
        shops = await submit(connection, openings(SHOPS, metadata={"merchant": "true"}))
        wallets = await submit(connection, openings(customers))
        world = World(folder, [Customer(wallet, f"+999{number:09}") for number, wallet in enumerate(wallets)], shops, busy, with_password)
        await each(port, world.customers, enrol)
        await submit(connection, ({"transfer": keyed(**leg(wallet, busy))} for wallet in itertools.islice(itertools.cycle(wallets), 2 * PAGE)))
        await write(connection, "SetPassword", account=with_password, new_password=PASSWORD)
        world.service = await write(connection, "CreateService", merchant_account=shops[0], code="rental", icp_licence="ICP-1",
                                    mode="deposit_free", threshold=550, risk_cap=cny(20_000))
        await write(connection, "WaiveServiceGates", name=world.service, to="live")
    await prepare(port, LISTED, [Turn(world, number) for number in range(PAGE)])
    return world


async def grow(http: int, grpc: int, world: World, accounts: int, tenants: int, postings: int) -> None:
    """Adds accounts, tenants with a few accounts each, and payments from those accounts to the busy one."""
    payers: list[str] = []

    async def open_accounts(connection: Http, first: int) -> None:
        payers.extend(await submit(connection, openings(min(BATCH, accounts - first))))

    async def pay(connection: Http, first: int) -> None:
        numbers = range(first, min(first + BATCH, postings))
        await submit(connection, ({"transfer": keyed(**leg(payers[number % len(payers)], world.busy))} for number in numbers))

    with closing(Grpc(grpc)) as directory:
        for tenant in range(1, tenants + 1):
            await directory.call(*protos.grpc("PutTenant", keyed(tenant={"tenant": tenant, "label": f"tenant-{tenant}"})))
    await each(http, range(1, tenants + 1), lambda connection, tenant: submit(connection, openings(ACCOUNTS_PER_TENANT), f"Paycore-Tenant: {tenant}\r\n"))
    await each(http, range(0, accounts, BATCH), open_accounts, BATCHES_AT_ONCE)
    await each(http, range(0, postings, BATCH), pay, BATCHES_AT_ONCE)
