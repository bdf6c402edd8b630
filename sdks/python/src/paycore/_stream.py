"""The rules of a stream that may span several connections. There is no IO here, so both clients use them."""

import json
from collections.abc import Iterator
from typing import Any

import httpx

from ._call import Call, FailedAttempt, Gateways, StreamOptions, pauses
from ._connections import this_process
from ._errors import OutcomeUnknownError, UnavailableError
from ._request import Request
from ._sse import Message, Parser

# An idle stream carries a heartbeat every 15 s. After three missing ones the connection is dead.
STREAM_IDLE_TIMEOUT = 45.0

EVENT_STREAM = "text/event-stream"


class Stream:
    """A stream that `resumes` has no end: it reconnects after the last id that it saw."""

    def __init__(self, gateways: Gateways, request: Request, options: StreamOptions, resumes: bool) -> None:
        self._gateways = gateways
        self._request = request
        self._options = options
        self._resumes = resumes
        self._last_id = options.get("last_event_id")
        self._pauses = pauses()

    def next_call(self) -> Call:
        """The call that opens the next connection. An incomplete message of the previous one is dropped."""
        self._parser, self._opener = Parser(), this_process()
        headers = {"Accept": EVENT_STREAM} | ({"Last-Event-ID": self._last_id} if self._last_id else {})
        return Call(self._gateways, self._request, self._options, headers)

    def messages(self, chunk: bytes) -> Iterator[Message[Any]]:
        """The decoded messages that this chunk completes."""
        for message in self._parser.feed(chunk):
            self._last_id = message.id or self._last_id
            if message.data:
                self._pauses = pauses()
                yield Message(self._last_id, message.event, json.loads(message.data))
                if this_process() != self._opener:
                    raise httpx.ReadError("the connection belongs to the process that this one forked from")

    def raise_unless_resumable(self, error: Exception) -> None:
        if not self._resumes:
            kind = UnavailableError if self._request.safety == "read" else OutcomeUnknownError
            raise kind(f"the stream broke off: {error!r}") from error

    def pause(self) -> float:
        """The seconds until the next connection."""
        return next(self._pauses)


def accept_stream(response: httpx.Response) -> None:
    """Checks that a response is a stream, and lets it outlive its attempt's time-out."""
    if not response.headers.get("Content-Type", "").startswith(EVENT_STREAM):
        raise FailedAttempt(f"the response is not {EVENT_STREAM}", may_have_applied=True)
    # The connection looks this up when it starts to read the body.
    response.request.extensions["timeout"]["read"] = STREAM_IDLE_TIMEOUT
