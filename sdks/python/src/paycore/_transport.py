"""The blocking IO of `Client`. The rules are in `_call` and `_stream`."""

import json
import time
from collections.abc import Callable, Generator, Iterator
from contextlib import closing
from typing import Any

import httpx

from ._call import ATTEMPT_ERRORS, NETWORK_ERRORS, Call, FailedAttempt, Gateways, Options, StreamOptions, failure_of
from ._connections import Connections
from ._request import Request
from ._sse import Message
from ._stream import Stream, accept_stream


class Transport:
    def __init__(self, connections: Connections, gateways: Gateways) -> None:
        self._connections = connections
        self._gateways = gateways

    def json(self, request: Request, options: Options) -> Any:
        return self._send(Call(self._gateways, request, options), _read_json)

    def download(self, request: Request, options: Options) -> bytes:
        return self._send(Call(self._gateways, request, options), _read)

    def rows(self, request: Request | None, options: Options) -> Iterator[Any]:
        while request:
            page = self.json(request, options)
            yield from page["data"]
            request = request.after(page)

    def stream(self, request: Request, options: StreamOptions, resumes: bool) -> Generator[Message[Any]]:
        stream = Stream(self._gateways, request, options, resumes)
        while True:
            try:
                with closing(self._send(stream.next_call(), _open_stream)) as response:
                    for chunk in response.iter_bytes():
                        yield from stream.messages(chunk)
            except NETWORK_ERRORS as error:
                stream.raise_unless_resumable(error)
            if not resumes:
                return
            time.sleep(stream.pause())

    def _send[T](self, call: Call, receive: Callable[[httpx.Response, float], T]) -> T:
        if call.signing:
            call.attach(call.signing.header(call.signing.ask()))
        http = self._connections.pool()
        with call:
            while True:
                try:
                    sent, end = call.next_attempt(http)
                    response = http.send(sent, stream=True)
                    if response.is_success:
                        return call.accept(receive(response, end))
                    raise failure_of(response, _read(response, end))
                except ATTEMPT_ERRORS as error:
                    time.sleep(call.pause_after(error))


def _read(response: httpx.Response, end: float) -> bytes:
    """httpx limits each read and not their sum, so a body that trickles in is cut off here."""
    with closing(response):
        chunks = []
        for chunk in response.iter_bytes():
            if time.monotonic() > end:
                raise httpx.ReadTimeout("the body did not arrive in time")
            chunks.append(chunk)
        return b"".join(chunks)


def _read_json(response: httpx.Response, end: float) -> Any:
    return json.loads(_read(response, end))


def _open_stream(response: httpx.Response, _end: float) -> httpx.Response:
    try:
        accept_stream(response)
    except FailedAttempt:
        response.close()
        raise
    return response
