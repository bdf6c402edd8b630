"""The festival mix on Redis.

redis-benchmark repeats one command, so the requests are generated in advance, and sent as `paycore bench` sends its own: each
connection has one window of requests in flight. The latency is that of a window.
A send and a claim are Lua scripts, and a view is a plain HGETALL. Redis does less than paycore: a claim has no idempotency key, an
envelope never expires, and there are no statements or events.
"""
# mypy: allow-untyped-calls

import itertools
import random
import selectors
import shutil
import socket
import time
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from frame import proc

from . import common
from .redis import OPENED, Server

# Each envelope's shares, and whether it is claimed, as in crates/loadtest/src/bench/rush/festival.rs.
PRESET = [(shares, True) for count, shares in ((50, 1), (18, 2), (13, 3), (9, 5), (4, 10), (1, 50)) for _ in range(count)] + [(3, False)] * 5
CLAIMS, VIEWS, MEAN_SHARE = 20, 10, 1_000
# A window's last request, and its answer. No other answer needs to be parsed.
LAST, LAST_ANSWER = ("PING",), b"+PONG\r\n"
ANSWER_SECONDS_MAX = 60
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


def windows(all_requests: Iterator[tuple[str, ...]], size: int) -> Iterator[bytes]:
    while some := list(itertools.islice(all_requests, size)):
        yield "".join(itertools.starmap(encode, [*some, LAST])).encode("ascii")


def exchange(connections: list[tuple[socket.socket, Iterator[bytes]]]) -> list[float]:
    """Sends each connection's next window when its last has been answered. Returns their latencies in seconds, in rising order."""
    latencies = []
    with selectors.DefaultSelector() as waiting:
        def send(connection: socket.socket, rest: Iterator[bytes]) -> None:
            if window := next(rest, None):
                waiting.modify(connection, selectors.EVENT_READ, (rest, time.monotonic(), bytearray(b"\r\n")))
                connection.sendall(window)
            else:
                waiting.unregister(connection)

        for connection, rest in connections:
            waiting.register(connection, selectors.EVENT_READ)
            send(connection, rest)
        by_number = {connection.fileno(): connection for connection, _ in connections}
        while waiting.get_map():
            if not (ready := waiting.select(ANSWER_SECONDS_MAX)):
                raise RuntimeError(f"Redis did not answer within {ANSWER_SECONDS_MAX} s")
            for key, _ in ready:
                connection, (rest, sent_at, answers) = by_number[key.fd], key.data
                if not (more := connection.recv(1 << 16)):
                    raise RuntimeError("Redis closed a connection")
                answers += more
                if answers.endswith(LAST_ANSWER):
                    latencies.append(time.monotonic() - sent_at)
                    if (error := answers.find(b"\r\n-")) >= 0:
                        raise RuntimeError(answers[error:].split(b"\r\n")[1].decode())
                    send(connection, rest)
    return sorted(latencies)


def drive(server: Server, row: dict[str, Any], envelopes: int) -> dict[str, Any]:
    send = server.ask("SCRIPT", "LOAD", Path(__file__).with_name("festival_send.lua").read_text(encoding="utf-8"))
    sizes = list(itertools.islice(itertools.cycle([(row["shares"], True)] if "shares" in row else PRESET), envelopes))
    random.shuffle(sizes)
    settings = {name: row[name] for name in ("connections", "pipeline")}
    with ExitStack() as stack:
        connections = []
        for number in range(row["connections"]):
            connection = stack.enter_context(socket.socket(socket.AF_UNIX))
            connection.connect(str(server.socket))
            own = requests(sizes[number::row["connections"]], row["accounts"], send, server.sha)
            connections.append((connection, iter(list(windows(own, row["pipeline"])))))
        cpu_s, written = proc.cpu_s(server.process), proc.written(server.folder)
        client_cpu_s, began = time.process_time(), time.monotonic()
        latencies = exchange(connections)
        client_cpu_s, seconds = time.process_time() - client_cpu_s, time.monotonic() - began
    paid = sum(shares for shares, is_claimed in sizes if is_claimed)
    latency_us = {name: round(common.percentile(latencies, share) * 1e6) for name, share in (("p50", 0.5), ("p99", 0.99), ("p999", 0.999))}
    return dict(common.outcome(paid, seconds, latency_us, "redis", proc.cpu_s(server.process) - cpu_s, client_cpu_s,
                               proc.difference(proc.written(server.folder), written), settings, {"claimed": paid}))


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
