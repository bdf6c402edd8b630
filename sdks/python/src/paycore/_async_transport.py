"""The asyncio IO of `AsyncClient`. The rules are in `_call` and `_stream`."""

import asyncio
import json
import time
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable
from contextlib import aclosing
from typing import Any

import httpx

from ._call import ATTEMPT_ERRORS, NETWORK_ERRORS, Call, FailedAttempt, Gateways, Options, StreamOptions, failure_of
from ._connections import AsyncConnections
from ._request import Request
from ._sse import Message
from ._stream import Stream, accept_stream


class AsyncTransport:
    def __init__(self, connections: AsyncConnections, gateways: Gateways) -> None:
        self._connections = connections
        self._gateways = gateways

    async def json(self, request: Request, options: Options) -> Any:
        return await self._send(Call(self._gateways, request, options), _read_json)

    async def download(self, request: Request, options: Options) -> bytes:
        return await self._send(Call(self._gateways, request, options), _read)

    async def rows(self, request: Request | None, options: Options) -> AsyncIterator[Any]:
        while request:
            page = await self.json(request, options)
            for row in page["data"]:
                yield row
            request = request.after(page)

    async def stream(self, request: Request, options: StreamOptions, resumes: bool) -> AsyncGenerator[Message[Any]]:
        stream = Stream(self._gateways, request, options, resumes)
        while True:
            try:
                async with aclosing(await self._send(stream.next_call(), _open_stream)) as response:
                    async for chunk in response.aiter_bytes():
                        for message in stream.messages(chunk):
                            yield message
            except NETWORK_ERRORS as error:
                stream.raise_unless_resumable(error)
            if not resumes:
                return
            await asyncio.sleep(stream.pause())

    async def _send[T](self, call: Call, receive: Callable[[httpx.Response, float], Awaitable[T]]) -> T:
        if call.signing:
            signed = call.signing.ask()
            call.attach(call.signing.header(await signed if isinstance(signed, Awaitable) else signed))
        pool = self._connections.pool()
        with call:
            while True:
                try:
                    async with pool.slot(call.deadline):
                        sent, end = call.next_attempt(pool.http)
                        response = await pool.http.send(sent, stream=True)
                        if response.is_success:
                            return call.accept(await receive(response, end))
                        raise failure_of(response, await _read(response, end))
                except ATTEMPT_ERRORS as error:
                    await asyncio.sleep(call.pause_after(error))


async def _read(response: httpx.Response, end: float) -> bytes:
    try:
        async with aclosing(response), asyncio.timeout(end - time.monotonic()):
            return await response.aread()
    except TimeoutError:
        raise httpx.ReadTimeout("the body did not arrive in time") from None


async def _read_json(response: httpx.Response, end: float) -> Any:
    return json.loads(await _read(response, end))


async def _open_stream(response: httpx.Response, _end: float) -> httpx.Response:
    try:
        accept_stream(response)
    except FailedAttempt:
        await response.aclose()
        raise
    return response
