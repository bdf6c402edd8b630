"""Pays the payments of bench/fraud from protected wallets, through a node and a gateway on a test clock."""
# mypy: allow-untyped-calls

import asyncio
import base64
import itertools
import json
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from peers.common import free_port

from . import node, ours
from .clients import ATTEMPTS_MAX, Http, Refused
from .fraud_data import DAY, DELAY, HOUR, Payment, moment, write_table
from .population import each

# The points and the verdict of each transfer.
type Scores = dict[str, tuple[int, str]]

PASSWORD = "246810"
BATCH = 1_000
SIGNATURE_MS = 240_000


def base64url(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def last_part(name: str) -> str:
    return name.rpartition("/")[2]


class Cluster:
    """Each wallet signs its payments, which spares each a password hash. All have the same key."""

    def __init__(self, port: int, protected: set[int]) -> None:
        self.protected = protected
        self.port, self.keys = port, (f"key-{number}" for number in itertools.count())
        self.private = ec.generate_private_key(ec.SECP256R1())
        self.public = base64url(self.private.public_key().public_bytes(serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo))
        self.wallets: dict[int, str] = {}
        self.terminals: dict[int, str] = {}
        self.device_keys: dict[int, str] = {}
        self.transfers: dict[Payment, str] = {}
        self.reports: list[tuple[str, str]] = []

    async def call(self, path: str, body: object = None, http: Http | None = None) -> Any:
        text = "" if body is None else json.dumps(body)
        key = f"Idempotency-Key: {next(self.keys)}\r\n" if text and path not in ("batches", "clock:advance") else ""
        head = f"Host: 127.0.0.1\r\nGrpc-Timeout: 60S\r\n{key}Content-Type: application/json\r\nContent-Length: {len(text)}"
        # A kept connection would be closed as idle while the wallets are enrolled.
        with closing(Http(self.port)) as new:
            return await (http or new).call(f"{'POST' if text else 'GET'} /v1/{path} HTTP/1.1\r\n{head}\r\n\r\n{text}")

    async def submit(self, requests: Iterable[object]) -> list[Any]:
        posted = []
        for batch in itertools.batched(requests, BATCH):
            for _ in range(ATTEMPTS_MAX):
                outcomes = (await self.call("batches", {"requests": batch}))["outcomes"]
                if not any(it.get("failed", {}).get("retryable") for it in outcomes):
                    break
                await asyncio.sleep(1)
            if failed := [it for it in outcomes if "posted" not in it]:
                raise Refused(f"a batch was not posted: {failed[0]}")
            posted += [it["posted"] for it in outcomes]
        return posted

    async def open_accounts(self, numbers: set[int], **fields: object) -> dict[int, str]:
        opened = await self.submit({"idempotency_key": next(self.keys), "open_account": {"currency_code": "CNY", **fields}} for _ in numbers)
        return {number: it["resource"] for number, it in zip(numbers, opened)}

    async def enrol(self, http: Http, customer: int) -> None:
        wallet = self.wallets[customer]
        await self.call(f"{wallet}/customer:set-identity", {"class": 3, "is_name_checked": True, "is_face_checked": True}, http)
        await self.call(f"{wallet}/password:set", {"new_password": PASSWORD}, http)
        self.device_keys[customer] = (await self.call(f"{wallet}/device-keys", {"password": PASSWORD, "public_key": self.public}, http))["name"]

    def request(self, payment: Payment, hour: int) -> object:
        amount = {"amount": payment.minor, "currency": "CNY"}
        transfer = {"debit_account": self.wallets[payment.customer], "credit_account": self.terminals[payment.terminal], "amount": amount}
        if payment.customer not in self.protected:
            return {"idempotency_key": next(self.keys), "transfer": transfer}
        body = json.dumps(transfer)
        device, expires, key = self.device_keys[payment.customer], int(moment(hour * HOUR).timestamp()) * 1_000 + SIGNATURE_MS, next(self.keys)
        signature = self.private.sign(f"paycore-signature/1\n{device}\n{expires}\nPOST /v1/transfers\n{key}\n{body}".encode(), ec.ECDSA(hashes.SHA256()))
        fields = {"key": device, "expires": expires, "idempotency_key": key, "public_key": self.public, "signature": base64url(signature)}
        return {"signed": {"path": "/v1/transfers", "body": body, "signature": urlencode(fields)}}

    async def report(self, http: Http, payment: Payment) -> None:
        transfer = self.transfers[payment]
        self.reports.append((last_part(transfer), (await self.call("fraud-reports", {"transfer": transfer}, http))["post_time"]))

    async def scores(self) -> Scores:
        scores: Scores = {}
        query = {"limit": "1000"}
        while True:
            page = await self.call(f"risk/findings?{urlencode(query)}")
            scores |= {last_part(it["subject"]): (it["points"], it["verdict"]) for it in page["data"]}
            if not page["has_more"]:
                return scores
            query["cursor"] = page["next_cursor"]


async def play(cluster: Cluster, payments: list[Payment], week: int, rules: str) -> tuple[dict[str, Payment], Scores]:
    """An hour's payments are made at its start. A report waits for the first such step after its seven days."""
    opening = {"amount": 20_000_000, "currency": "CNY"}
    cluster.wallets = await cluster.open_accounts(cluster.protected, opening_balance=opening, is_protected=True)
    cluster.wallets |= await cluster.open_accounts({it.customer for it in payments} - cluster.protected, opening_balance=opening)
    cluster.terminals = await cluster.open_accounts({it.terminal for it in payments})
    await each(cluster.port, cluster.protected, cluster.enrol, connections=2)
    await cluster.call("risk/mode:set", {"mode": "flag"})
    await cluster.call("risk/rules:publish", {"text": "# No rules during the warm-up."})
    hours, by_id, frauds = defaultdict(list), {}, [it for it in payments if it.is_fraud]
    for payment in payments:
        hours[payment.second // HOUR].append(payment)
    first_tested = min(hour for hour in hours if hour * HOUR >= week * DAY)
    for hour, due in hours.items():
        await cluster.call("clock:advance", {"to_time": moment(hour * HOUR).isoformat()})
        if hour == first_tested:
            await cluster.call("risk/rules:publish", {"text": rules})
        await each(cluster.port, [it for it in frauds if it.second + DELAY <= hour * HOUR], cluster.report, connections=8)
        frauds = [it for it in frauds if it.second + DELAY > hour * HOUR]
        for payment, posted in zip(due, await cluster.submit(cluster.request(it, hour) for it in due)):
            cluster.transfers[payment], by_id[last_part(posted["transfer"])] = posted["transfer"], payment
        if hour % 24 == 12:
            print(f"{moment(hour * HOUR).date()}: {len(by_id):,} of {len(payments):,} payments", file=sys.stderr)
    return by_id, await cluster.scores()


def replay(payments: list[Payment], protected: set[int], week: int, rules: Path, folder: Path) -> tuple[dict[str, Payment], Scores]:
    """Returns the payments by their transfer ids, and the week's scores. The folder gets what a backtest needs.

    Most of the time goes into passwords, so only the customers in `protected` get a wallet. The others pay from ordinary accounts.
    """
    folder.mkdir()
    grpc, http, topology = f"127.0.0.1:{free_port()}", free_port(), folder / "cluster.toml"
    (folder / "passwords.secret").touch(0o600)
    (folder / "passwords.secret").write_text("0123456789abcdef" * 4, encoding="utf-8")
    topology.write_text(f"""name = "fraud"
shards = 4
groups = 1
nodes = [{{ id = 1, grpc = "127.0.0.1:{free_port()}" }}]
gateways = [{{ grpc = "{grpc}", http = "127.0.0.1:{http}" }}]
tls = {{ plaintext = true }}
passwords = {{ secret = "passwords.secret" }}
test_clock = {{ start = "{moment(payments[0].second - 2 * DAY).isoformat()}" }}
""", encoding="utf-8")
    cluster = Cluster(http, protected)
    with node.started(topology, folder / "data"):
        by_id, scores = asyncio.run(play(cluster, payments, week, rules.read_text(encoding="utf-8")))
        subprocess.run([ours.BINARY, "export", folder / "books", "--endpoint", f"http://{grpc}", "--timeout", "60s"], check=True, stdout=subprocess.DEVNULL)
    write_table(folder / "frauds.csv", "transfer_id reported_at", cluster.reports)
    write_table(folder / "wallets.csv", "account", ([cluster.wallets[it]] for it in protected))
    return by_id, scores
