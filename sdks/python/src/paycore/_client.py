"""The clients: the generated operations on a configured transport."""

import ssl
from collections.abc import Sequence
from typing import Self

from ._async_operations import AsyncOperations
from ._async_transport import AsyncTransport
from ._call import Gateways
from ._connections import AsyncConnections, Connections
from ._operations import Operations
from ._transport import Transport

# Long enough for an attempt that times out, an election and another attempt.
TIMEOUT = 30.0
# The gateway's own default deadline.
ATTEMPT_TIMEOUT = 10.0


class Client(Operations):
    """A client of one cluster. Threads and forked processes may share it.

    `urls` are the cluster's gateways. The client stays with one until that fails, and then moves to the next.
    `timeout` bounds a call with all its retries, and `attempt_timeout` one request. Both are in seconds.
    `tenant` is the tenant that an operator's key acts for. `tls` supplies a private CA or a client certificate.
    `plaintext` lets `api_key` go to another machine without TLS.
    """

    def __init__(
        self,
        urls: str | Sequence[str],
        *,
        api_key: str | None = None,
        tenant: int | None = None,
        timeout: float = TIMEOUT,
        attempt_timeout: float = ATTEMPT_TIMEOUT,
        tls: ssl.SSLContext | None = None,
        plaintext: bool = False,
    ) -> None:
        self._connections = Connections(tls)
        gateways = Gateways(urls, api_key, tenant, timeout, attempt_timeout, plaintext)
        super().__init__(Transport(self._connections, gateways))

    def close(self) -> None:
        """Close this process's connections."""
        self._connections.pool().close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


class AsyncClient(AsyncOperations):
    """`Client` for asyncio, with the same settings, methods, retries and errors. Tasks may share it."""

    def __init__(
        self,
        urls: str | Sequence[str],
        *,
        api_key: str | None = None,
        tenant: int | None = None,
        timeout: float = TIMEOUT,
        attempt_timeout: float = ATTEMPT_TIMEOUT,
        tls: ssl.SSLContext | None = None,
        plaintext: bool = False,
    ) -> None:
        self._connections = AsyncConnections(tls)
        gateways = Gateways(urls, api_key, tenant, timeout, attempt_timeout, plaintext)
        super().__init__(AsyncTransport(self._connections, gateways))

    async def aclose(self) -> None:
        """Close the running event loop's connections."""
        await self._connections.pool().http.aclose()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.aclose()
