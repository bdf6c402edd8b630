"""The festival mix on Redis.

redis-benchmark repeats one command, so the requests are generated in advance and streamed by `redis-cli --pipe`, which gives no latency.
A send and a claim are Lua scripts, and a view is a plain HGETALL. Redis does less than paycore: a claim has no idempotency key, an
envelope never expires, and there are no statements or events.
"""
# mypy: allow-untyped-calls

import itertools
import os
import random
import shutil
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from frame import proc

from . import common
from .redis import OPENED, Server

# Each envelope's shares, and whether it is claimed, as in crates/loadtest/src/bench/rush/festival.rs.
PRESET = [(shares, True) for count, shares in ((50, 1), (18, 2), (13, 3), (9, 5), (4, 10), (1, 50)) for _ in range(count)] + [(3, False)] * 5
CLAIMS, VIEWS, MEAN_SHARE = 20, 10, 1_000
# Redis reads 16 KiB from each connection between two syncs.
CONNECTIONS = 50
# The requests of this many envelopes take about 4 GB of memory.
ENVELOPES_MAX = 500_000
TOTALS = """local left, paid = 0, 0
for _, key in ipairs(redis.call('KEYS', 'e:*')) do
    left, paid = left + redis.call('HGET', key, 'left'), paid + redis.call('HLEN', key) - 2
end
return {left, paid}"""


def encode(*words: str) -> str:
    return f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)


def requests(sizes: list[tuple[int, bool]], accounts: int, send: str, claim: str) -> Iterator[tuple[str, ...]]:
    """One connection's requests. Late ones go to its earlier envelopes, mostly the recent ones."""
    ended: list[str] = []

    def account() -> str:
        return f"a:{random.randrange(accounts)}"

    def earlier() -> str:
        return ended[-1 - int(random.random() ** 3 * len(ended))]

    for shares, is_claimed in sizes:
        envelope = f"e:{random.getrandbits(64):x}"
        yield "EVALSHA", send, "3", envelope, account(), f"k:{random.getrandbits(128):x}", str(shares * MEAN_SHARE), str(shares)
        if is_claimed:
            yield from (("EVALSHA", claim, "2", envelope, f"a:{receiver}") for receiver in random.sample(range(accounts), shares))
            ended.append(envelope)
            yield from (("EVALSHA", claim, "2", earlier(), account()) for _ in range(shares * (CLAIMS - 1)))
            yield from (("HGETALL", earlier()) for _ in range(shares * VIEWS))


def drive(server: Server, row: dict[str, Any], envelopes: int) -> dict[str, Any]:
    send = server.ask("SCRIPT", "LOAD", Path(__file__).with_name("festival_send.lua").read_text(encoding="utf-8"))
    sizes = list(itertools.islice(itertools.cycle([(row["shares"], True)] if "shares" in row else PRESET), envelopes))
    random.shuffle(sizes)
    command = [common.program("redis-cli"), "-s", str(server.socket), "--pipe"]
    with ExitStack() as stack, ThreadPoolExecutor(CONNECTIONS) as pool:
        files = [stack.enter_context(open(os.memfd_create("requests"), "w+", encoding="ascii", newline="")) for _ in range(CONNECTIONS)]
        for number, file in enumerate(files):
            file.writelines(itertools.starmap(encode, requests(sizes[number::CONNECTIONS], row["accounts"], send, server.sha)))
            file.seek(0)
        cpu_s, written, began = proc.cpu_s(server.process), proc.written(server.folder), time.monotonic()
        client_cpu_s = sum(pool.map(lambda file: proc.run_client(command, stdin=file, env=server.environment)[1], files))
        seconds = time.monotonic() - began
    paid = sum(shares for shares, is_claimed in sizes if is_claimed)
    return dict(common.outcome(paid, seconds, {}, "redis", proc.cpu_s(server.process) - cpu_s, client_cpu_s,
                               proc.difference(proc.written(server.folder), written), {"connections": CONNECTIONS}, {"claimed": paid}))


def run(row: dict[str, Any], folder: Path, seconds: float, warm_up_s: float) -> dict[str, Any]:
    """Runs for about `seconds`. Each pass tells the next how many envelopes fill its time."""
    server = Server(folder, row["accounts"], {}, "festival_claim.lua")
    try:
        envelopes = 5_000
        passes = [drive(server, row, envelopes)]
        for length in (warm_up_s, seconds):
            envelopes = min(ENVELOPES_MAX, max(len(PRESET), round(envelopes * length / passes[-1]["seconds"])))
            passes.append(drive(server, row, envelopes))
        left, paid = map(int, server.ask("EVAL", TOTALS, "0").split())
        if paid != (claimed := sum(each["posted"] for each in passes)):
            raise RuntimeError(f"{claimed} shares were claimed, and {paid} were paid")
        if (total := server.balances(row["accounts"]) + left) != row["accounts"] * OPENED:
            raise RuntimeError(f"the balances and envelopes add up to {total}")
        return passes[-1]
    finally:
        server.close()
        shutil.rmtree(folder, ignore_errors=True)
