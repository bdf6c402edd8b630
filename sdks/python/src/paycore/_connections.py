"""A pool of connections for each process, and for each event loop.

A forked process inherits its parent's sockets. If both used one, each could read the answer to the other's payment.
"""

import asyncio
import os
import ssl
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import httpx

# httpx's own defaults, which the blocking client has too.
IN_FLIGHT_MAX = 100
IDLE_MAX = 20

_forks = 0


def _count_fork() -> None:
    global _forks
    _forks += 1


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_count_fork)


def this_process() -> tuple[int, int]:
    """A process id can be an ended ancestor's, and servers that fork in C do not run the hook, so both count."""
    return os.getpid(), _forks


class Connections:
    """Inherited pools are never touched: another thread may have held their locks during the fork."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls or httpx.create_ssl_context()
        self._pools = {this_process(): httpx.Client(verify=self._tls)}

    def pool(self) -> httpx.Client:
        """The pool of this process."""
        process = this_process()
        return self._pools.get(process) or self._pools.setdefault(process, httpx.Client(verify=self._tls))


class AsyncPool:
    """Requests wait here and not in httpx, which scans its whole queue whenever one starts or ends."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=IDLE_MAX)
        self.http = httpx.AsyncClient(verify=tls, limits=limits)
        self._slots = asyncio.Semaphore(IN_FLIGHT_MAX)

    @asynccontextmanager
    async def slot(self, deadline: float) -> AsyncIterator[None]:
        """The right to have a request in flight. An open stream needs none."""
        try:
            async with asyncio.timeout(deadline - time.monotonic()):
                await self._slots.acquire()
        except TimeoutError:
            raise httpx.PoolTimeout(f"the client already has {IN_FLIGHT_MAX} requests in flight") from None
        try:
            yield
        finally:
            self._slots.release()


class AsyncConnections:
    """A connection works only on the event loop that opened it, and each `asyncio.run` makes a new loop."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls or httpx.create_ssl_context()
        self._pools: dict[tuple[tuple[int, int], asyncio.AbstractEventLoop], AsyncPool] = {}

    def pool(self) -> AsyncPool:
        """The pool of the running loop."""
        owner = this_process(), asyncio.get_running_loop()
        if owner not in self._pools:
            for process, loop in list(self._pools):
                if loop.is_closed():
                    self._pools.pop((process, loop), None)
            self._pools[owner] = AsyncPool(self._tls)
        return self._pools[owner]
