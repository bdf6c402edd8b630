"""Sends requests: keys, retries, failover and deadlines.

Every attempt of a call has the same key and the same bytes. Once an attempt may have been applied, only a success or a
rejection settles the call. Any other error is about a later attempt alone, so the call ends as `OutcomeUnknownError`.
"""

import json
import math
import random
import re
import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any, TypedDict, TypeVar, cast

import httpx

from ._catalogue import REJECTIONS
from ._connections import Connections, this_process
from ._errors import CallError, OutcomeUnknownError, PartlyPaidError, RefusedError, RejectedError, UnavailableError
from ._keys import new_idempotency_key, quote_key
from ._request import Request
from ._sse import Message, read_messages
from .models import Problem

T = TypeVar("T")

# The gateway retries by itself before it answers, so short pauses suffice. Jitter lengthens each by up to its length.
PAUSE_FIRST = 0.02
PAUSE_MAX = 1.0
# The gateway gets this part of an attempt's time, so that its verdict arrives before the client gives up.
GATEWAY_SHARE = 0.9
# The gateway's longest deadline.
GATEWAY_TIMEOUT_MAX = 60.0
# An idle stream carries a heartbeat every 15 s. After three missing ones the connection is dead.
STREAM_IDLE_TIMEOUT = 45.0

EVENT_STREAM = "text/event-stream"
NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)


class Options(TypedDict, total=False):
    """Settings of one call. The timeouts replace the client's."""

    timeout: float
    attempt_timeout: float
    headers: Mapping[str, str]


class WriteOptions(Options, total=False):
    """Without `idempotency_key`, the call gets a new one."""

    idempotency_key: str


class StreamOptions(Options, total=False):
    """The stream starts after `last_event_id`. The timeouts apply to each connection until it is open."""

    last_event_id: str


class _FailedAttempt(Exception):
    """One attempt failed. Without a `problem`, the gateway's answer is missing or unreadable."""

    def __init__(self, message: str, *, may_have_applied: bool, problem: Problem | None = None, wait: float = 0):
        super().__init__(message)
        self.may_have_applied = may_have_applied
        self.problem = problem
        self.wait = wait


class Transport:
    """The gateways of one cluster."""

    def __init__(
        self,
        connections: Connections,
        urls: Sequence[str],
        headers: Mapping[str, str],
        timeout: float,
        attempt_timeout: float,
    ) -> None:
        if not urls:
            raise ValueError("urls: the list is empty; pass the URL of at least one gateway")
        for url in urls:
            if not re.fullmatch(r"https?://[^/?#\s]+(/[^?#\s]*)?", url):
                raise ValueError(f"urls: {url!r} is not a gateway's URL; write it as https://HOST:PORT")
        self._connections = connections
        self._urls = [url.rstrip("/") for url in urls]
        self._current = 0
        self._headers = headers
        self._timeout = timeout
        self._attempt_timeout = attempt_timeout

    def json(self, request: Request, options: Options) -> Any:
        """The decoded response. Python's integers are exact at any size."""
        return self._call(request, options, {}, lambda response, end: json.loads(_read(response, end)))

    def download(self, request: Request, options: Options) -> bytes:
        """The whole body of the response."""
        return self._call(request, options, {}, _read)

    def rows(self, request: Request, options: Options) -> Iterator[Any]:
        """The rows of all pages. A page can be empty although more follow."""
        while True:
            page = self.json(request, options)
            yield from page["data"]
            if not (page["has_more"] and page["next_cursor"]):
                return
            request = replace(request, query={**(request.query or {}), "cursor": page["next_cursor"]})

    def stream(self, request: Request, options: StreamOptions, resumes: bool) -> Generator[Message[Any], None, None]:
        """The messages of a stream. One that `resumes` has no end: it reconnects after the last id that it saw."""
        last_id = options.get("last_event_id")
        pauses = _pauses()
        while True:
            headers = {"Accept": EVENT_STREAM} | ({"Last-Event-ID": last_id} if last_id else {})
            opener = this_process()
            try:
                with closing(self._call(request, options, headers, _open_stream)) as response:
                    for message in read_messages(response.iter_bytes()):
                        last_id = message.id or last_id
                        if message.data:
                            pauses = _pauses()
                            yield Message(last_id, message.event, json.loads(message.data))
                            if this_process() != opener:
                                raise httpx.ReadError("the connection belongs to the process that this one forked from")
            except httpx.RequestError as error:
                if not resumes:
                    kind = UnavailableError if request.safety == "read" else OutcomeUnknownError
                    raise kind(f"the stream broke off: {error!r}") from error
            if not resumes:
                return
            time.sleep(next(pauses))

    def _call(
        self,
        request: Request,
        options: Options,
        own_headers: Mapping[str, str],
        receive: Callable[[httpx.Response, float], T],
    ) -> T:
        deadline = time.monotonic() + _seconds("timeout", options.get("timeout", self._timeout))
        attempt_timeout = _seconds("attempt_timeout", options.get("attempt_timeout", self._attempt_timeout))
        headers = _encode_headers(self._headers, options.get("headers", {}), own_headers)
        key = None
        if request.safety == "keyed":
            if "Idempotency-Key" in headers:
                raise ValueError("headers: Idempotency-Key is set by the client; pass idempotency_key instead")
            key = cast(WriteOptions, options).get("idempotency_key")
            key = new_idempotency_key() if key is None else key
            headers.update(_encode_headers({"Idempotency-Key": quote_key(key)}))
        target, body = request.target(), None
        if request.body is not None:
            body = json.dumps(request.body, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
            headers["Content-Type"] = "application/json"

        is_unknown = False
        pauses = _pauses()
        while True:
            gateway = self._current
            end = min(deadline, time.monotonic() + attempt_timeout)
            try:
                return self._attempt(request.method, self._urls[gateway] + target, headers, body, end, receive)
            except _FailedAttempt as failure:
                problem = failure.problem
                is_unknown |= failure.may_have_applied and request.safety != "read"
                is_retryable = problem is None or problem["retryable"]
                # The rate limit is the tenant's, so it says nothing against this gateway.
                if is_retryable and not (problem and problem["code"] == "RATE_LIMITED"):
                    self._current = (gateway + 1) % len(self._urls)
                pause = failure.wait + next(pauses)
                could_apply_twice = is_unknown and request.safety == "unkeyed"
                if not is_retryable or could_apply_twice or time.monotonic() + pause >= deadline:
                    raise _verdict(failure, is_unknown, key) from failure.__cause__
                time.sleep(pause)

    def _attempt(
        self,
        method: str,
        url: str,
        headers: httpx.Headers,
        body: bytes | None,
        end: float,
        receive: Callable[[httpx.Response, float], T],
    ) -> T:
        left = max(end - time.monotonic(), 0.001)
        headers["Grpc-Timeout"] = f"{math.ceil(min(left * GATEWAY_SHARE, GATEWAY_TIMEOUT_MAX) * 1000)}m"
        http = self._connections.pool()
        sent = http.build_request(method, url, headers=headers, content=body, timeout=left)
        try:
            response = http.send(sent, stream=True)
            if response.is_success:
                return receive(response, end)
            raise _failure(response, _read(response, end))
        except (httpx.RequestError, json.JSONDecodeError, UnicodeDecodeError) as error:
            message = f"no readable response from {sent.url.netloc.decode()}: {error!r}"
            raise _FailedAttempt(message, may_have_applied=not isinstance(error, NOT_SENT)) from error


def _read(response: httpx.Response, end: float) -> bytes:
    """httpx limits each read and not their sum, so a body that trickles in is cut off here."""
    with closing(response):
        chunks = []
        for chunk in response.iter_bytes():
            if time.monotonic() > end:
                raise httpx.ReadTimeout("the body did not arrive in time")
            chunks.append(chunk)
        return b"".join(chunks)


def _open_stream(response: httpx.Response, _end: float) -> httpx.Response:
    if not response.headers.get("Content-Type", "").startswith(EVENT_STREAM):
        response.close()
        raise _FailedAttempt(f"the response is not {EVENT_STREAM}", may_have_applied=True)
    # The connection looks this up when it starts to read the body.
    response.request.extensions["timeout"]["read"] = STREAM_IDLE_TIMEOUT
    return response


def _failure(response: httpx.Response, body: bytes) -> _FailedAttempt:
    retry_after = response.headers.get("Retry-After", "")
    wait = int(retry_after) if retry_after.isdecimal() else 0
    if response.headers.get("Content-Type", "").startswith("application/problem+json"):
        problem: Any = json.loads(body)
        if isinstance(problem, dict) and {"code", "detail", "retryable"} <= problem.keys():
            message, is_unknown = f"{problem['code']}: {problem['detail']}", problem.get("outcome") == "unknown"
            return _FailedAttempt(message, may_have_applied=is_unknown, problem=cast(Problem, problem), wait=wait)
    # A proxy's own error does not say whether the gateway got the request.
    message = f"HTTP {response.status_code} from {response.url.netloc.decode()}, without an error code"
    return _FailedAttempt(message, may_have_applied=True, wait=wait)


def _verdict(last: _FailedAttempt, is_unknown: bool, key: str | None) -> CallError:
    problem = last.problem
    if problem and problem["code"] == "RETURNED" and problem.get("metadata", {}).get("paid_legs"):
        return PartlyPaidError(str(last), problem, key)
    if problem and problem["code"] in REJECTIONS:
        return RejectedError(str(last), problem, key)
    if is_unknown:
        return OutcomeUnknownError(f"the request may have been applied; the last attempt got {last}", problem, key)
    if problem and not problem["retryable"]:
        return RefusedError(str(last), problem, key)
    return UnavailableError(str(last), problem, key)


def _pauses() -> Iterator[float]:
    least = PAUSE_FIRST
    while True:
        yield random.uniform(least, 2 * least)
        least = min(2 * least, PAUSE_MAX)


def _seconds(name: str, value: float) -> float:
    if not 0 < value < math.inf:
        raise ValueError(f"{name}: {value} is not a time limit; pass a positive number of seconds")
    return value


def _encode_headers(*layers: Mapping[str, str]) -> httpx.Headers:
    """A bad header must fail here. On the connection it would look like a network fault, and be retried."""
    headers = httpx.Headers(encoding="utf-8")
    for layer in layers:
        for name, value in layer.items():
            if not re.fullmatch(r"[\w-]+", name, re.ASCII) or re.search(r"[\x00-\x1f\x7f]", value):
                # The value may be a secret.
                raise ValueError(f"header {name!r} has an invalid name or a control character; remove it")
            headers[name] = value.strip(" ")
    return headers
