"""The rules of a call: keys, retries, failover and deadlines. There is no IO here, so both clients use them.

Every attempt of a call has the same key and the same bytes. Once an attempt may have been applied, only a success or a
rejection settles the call. Any other error is about a later attempt alone, so the call ends as `OutcomeUnknownError`.
"""

import ipaddress
import json
import math
import random
import re
import ssl
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, TypedDict, cast

import httpx

from ._batch import Batch
from ._catalogue import REJECTIONS
from ._errors import (
    CallError,
    KeyInUseError,
    OutcomeUnknownError,
    PartlyPaidError,
    RefusedError,
    RejectedError,
    UnavailableError,
)
from ._keys import new_idempotency_key, quote_key
from ._request import Request
from ._signatures import Device, Signing
from ._unanswered import Unanswered, fingerprint, is_payment
from .models import Problem

# The gateway retries by itself before it answers, so short pauses suffice. Jitter lengthens each by up to its length.
PAUSE_FIRST = 0.02
PAUSE_MAX = 1.0
# The gateway gets this part of an attempt's time, so that its verdict arrives before the client gives up.
GATEWAY_SHARE = 0.9
# The gateway's longest deadline.
GATEWAY_TIMEOUT_MAX = 60.0
# The wait after `RATE_LIMITED`, for an item of a batch, which has no `Retry-After`.
RATE_WINDOW = 1.0

NOT_SENT = (httpx.ConnectError, httpx.ConnectTimeout, httpx.PoolTimeout)
# OpenSSL's reasons for a handshake that waiting cannot repair: one side rejects a certificate, or the port has no TLS.
TLS_MISMATCH = re.compile(r"\[SSL: \w*(CERTIFICATE|UNKNOWN_CA|WRONG_VERSION_NUMBER)")


class Options(TypedDict, total=False):
    """Settings of one call. The timeouts replace the client's."""

    timeout: float
    attempt_timeout: float
    headers: Mapping[str, str]


class WriteOptions(Options, total=False):
    """Without `idempotency_key`, the call gets a new one. With `device`, it is sent signed."""

    idempotency_key: str
    device: Device


class StreamOptions(Options, total=False):
    """The stream starts after `last_event_id`. The timeouts apply to each connection until it is open."""

    last_event_id: str


class FailedAttempt(Exception):
    """One attempt failed. Without a `problem`, the gateway's answer is missing or unreadable."""

    def __init__(self, message: str, *, may_have_applied: bool, problem: Problem | None = None, wait: float = 0):
        super().__init__(message)
        self.may_have_applied = may_have_applied
        self.problem = problem
        self.wait = wait


class OpenItems(FailedAttempt):
    """Items of a batch may be retried. The others may have been applied."""

    def __init__(self, code: str, detail: str) -> None:
        problem = cast(Problem, {"code": code, "detail": detail, "retryable": True, "metadata": {}})
        wait = RATE_WINDOW if code == "RATE_LIMITED" else 0
        super().__init__(f"{code}: {detail}", may_have_applied=True, problem=problem, wait=wait)


# What an attempt can fail with. httpx's asynchronous connections let an `SSLError` through.
NETWORK_ERRORS = (httpx.RequestError, ssl.SSLError)
ATTEMPT_ERRORS = (FailedAttempt, json.JSONDecodeError, UnicodeDecodeError, *NETWORK_ERRORS)


class Gateways:
    """The gateways of one cluster, the one in use, and the settings that all calls share."""

    def __init__(
        self,
        urls: str | Sequence[str],
        api_key: str | None,
        tenant: int | None,
        timeout: float,
        attempt_timeout: float,
        plaintext: bool,
    ) -> None:
        urls = re.split(r",\s*(?=https?://)", urls) if isinstance(urls, str) else urls
        if not urls:
            raise ValueError("urls: the list is empty; pass the URL of at least one gateway")
        for url in urls:
            if not re.fullmatch(r"https?://[^/?#\s]+(/[^?#\s]*)?", url):
                raise ValueError(f"urls: {url!r} is not a gateway's URL; write it as https://HOST:PORT")
            if api_key is not None and not plaintext and _is_exposed(url):
                raise ValueError(f"urls: {url} would get api_key without TLS; use https://, or pass plaintext=True")
        self.unanswered = Unanswered()
        self.urls = [url.rstrip("/") for url in urls]
        self.current = 0
        self.timeout = timeout
        self.attempt_timeout = attempt_timeout
        self.headers: dict[str, str] = {}
        if api_key is not None:
            self.headers["Authorization"] = f"Bearer {api_key}"
        if tenant is not None:
            self.headers["Paycore-Tenant"] = str(tenant)


class Call:
    """One call. A transport sends `next_attempt`, and after a failure sleeps for `pause_after` and repeats.

    If it has a `signing`, the transport first asks that for the signature, and passes it to `attach`.
    It makes the attempts inside `with call`, and passes an answer through `accept`.
    """

    def __init__(
        self, gateways: Gateways, request: Request, options: Options, headers: Mapping[str, str] | None = None
    ) -> None:
        self._timeout = _seconds("timeout", options.get("timeout", gateways.timeout))
        self.deadline = time.monotonic() + self._timeout
        self._attempt_timeout = _seconds("attempt_timeout", options.get("attempt_timeout", gateways.attempt_timeout))
        self._headers = _encode_headers(gateways.headers, options.get("headers", {}), headers or {})
        self._key = None
        self._is_key_invented = False
        if request.safety == "keyed":
            if "Idempotency-Key" in self._headers:
                raise ValueError("headers: Idempotency-Key is set by the client; pass idempotency_key instead")
            key = cast(WriteOptions, options).get("idempotency_key")
            self._is_key_invented = key is None
            self._key = new_idempotency_key() if key is None else key
            self._headers.update(_encode_headers({"Idempotency-Key": quote_key(self._key)}))
        self._target = request.target()
        self._body = None
        if request.body is not None:
            self._body = json.dumps(request.body, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
            self._headers["Content-Type"] = "application/json"
        if self._is_key_invented and gateways.unanswered and is_payment(request):
            _refuse_repetition(gateways.unanswered.key_of(fingerprint(self._target, self._body)))
        self._batch = Batch(self._body or b"{}") if request.safety == "batch" else None
        self.signing = None
        if device := cast(WriteOptions, options).get("device"):
            if self._key is None or request.method != "POST":
                raise ValueError(f"device: {request.route} is no POST with an idempotency key; send it unsigned")
            self.signing = Signing(device, f"POST {self._target.partition('?')[0]}", self._key, self._body or b"")
        self._request = request
        self._gateways = gateways
        self._gateway = gateways.current
        self._pauses = pauses()
        self._is_unknown = False
        self._tls_mismatches: set[int] = set()

    def __enter__(self) -> None:
        pass

    def __exit__(self, _kind: object, error: BaseException | None, _traceback: object) -> None:
        """An error that is no `CallError`, such as a cancellation, leaves the outcome unknown too."""
        unanswered = self._gateways.unanswered
        is_final = error is None or isinstance(error, RejectedError | KeyInUseError | PartlyPaidError)
        is_unknown = not is_final and not isinstance(error, RefusedError | UnavailableError)
        matters = is_unknown if self._is_key_invented else is_final and unanswered
        if matters and self._key is not None and is_payment(self._request):
            change = unanswered.remember if is_unknown else unanswered.settle
            change(self._key, fingerprint(self._target, self._body))

    def accept[T](self, answer: T) -> T:
        """A batch's answer fails the attempt while items may be retried. The next attempt sends those."""
        if self._batch is None or not isinstance(answer, dict):
            return answer
        if failed := self._batch.take(answer["outcomes"]):
            self._body = self._batch.rest()
            raise OpenItems(failed["code"], failed["message"])
        answer["outcomes"] = self._batch.outcomes
        return answer

    def attach(self, signature: str) -> None:
        """The signature's header names the key. The time limit starts again, since a person may have been asked."""
        del self._headers["Idempotency-Key"]
        self._headers["Paycore-Signature"] = signature
        self.deadline = time.monotonic() + self._timeout

    def next_attempt(self, http: httpx.Client | httpx.AsyncClient) -> tuple[httpx.Request, float]:
        """The request to send, and the monotonic time by which its response must be complete."""
        self._gateway = self._gateways.current
        now = time.monotonic()
        left = max(min(self.deadline - now, self._attempt_timeout), 0.001)
        self._headers["Grpc-Timeout"] = f"{math.ceil(min(left * GATEWAY_SHARE, GATEWAY_TIMEOUT_MAX) * 1000)}m"
        url = self._gateways.urls[self._gateway] + self._target
        sent = http.build_request(self._request.method, url, headers=self._headers, content=self._body, timeout=left)
        return sent, now + left

    def pause_after(self, error: Exception) -> float:
        """The seconds until the next attempt. Raises the call's `CallError` if there is to be none."""
        failure = error if isinstance(error, FailedAttempt) else self._without_response(error)
        problem, count = failure.problem, len(self._gateways.urls)
        self._is_unknown |= failure.may_have_applied and self._request.safety != "read"
        if self._batch and failure.may_have_applied and not isinstance(failure, OpenItems):
            self._batch.lose_answer()
        is_retryable = problem["retryable"] if problem else len(self._tls_mismatches) < count
        # The rate limit is the tenant's, so it says nothing against this gateway.
        if is_retryable and not (problem and problem["code"] == "RATE_LIMITED"):
            self._gateways.current = (self._gateway + 1) % count
        pause = failure.wait + next(self._pauses)
        could_apply_twice = self._is_unknown and self._request.safety == "unkeyed"
        if not is_retryable or could_apply_twice or time.monotonic() + pause >= self.deadline:
            raise self._verdict(failure) from (None if failure is error else error)
        return pause

    def _verdict(self, last: FailedAttempt) -> CallError:
        problem, key = last.problem, self._key
        code, metadata = (problem["code"], problem.get("metadata", {})) if problem else (None, {})
        # An older gateway calls a partly paid transfer RETURNED.
        if code == "PARTLY_PAID" or (code == "RETURNED" and metadata.get("paid_legs", metadata.get("returned_legs"))):
            return PartlyPaidError(str(last), problem, key)
        # The rejection of a whole batch is not the outcome of its items.
        if code in REJECTIONS and not (self._batch and self._is_unknown):
            kind = KeyInUseError if code in ("KEY_REUSED", "KEY_TOO_OLD") else RejectedError
            return kind(str(last), problem, key)
        if self._is_unknown:
            error = OutcomeUnknownError(f"the request may have been applied; the last attempt got {last}", problem, key)
            error.outcomes = self._batch.outcomes if self._batch else ()
            return error
        if problem and not problem["retryable"]:
            return RefusedError(str(last), problem, key)
        return UnavailableError(str(last), problem, key)

    def _without_response(self, error: Exception) -> FailedAttempt:
        host = httpx.URL(self._gateways.urls[self._gateway]).netloc.decode()
        if TLS_MISMATCH.match(str(error)):
            self._tls_mismatches.add(self._gateway)
            advice = "check the URL, and pass the cluster's CA and any client certificate as `tls`"
            return FailedAttempt(f"the TLS handshake with {host} failed: {error}; {advice}", may_have_applied=False)
        message = f"no readable response from {host}: {error!r}"
        return FailedAttempt(message, may_have_applied=not isinstance(error, NOT_SENT))


def failure_of(response: httpx.Response, body: bytes) -> FailedAttempt:
    retry_after = response.headers.get("Retry-After", "")
    wait = int(retry_after) if retry_after.isdecimal() else 0
    if response.headers.get("Content-Type", "").startswith("application/problem+json"):
        problem: Any = json.loads(body)
        if isinstance(problem, dict) and {"code", "detail", "retryable"} <= problem.keys():
            message, is_unknown = f"{problem['code']}: {problem['detail']}", problem.get("outcome") == "unknown"
            return FailedAttempt(message, may_have_applied=is_unknown, problem=cast(Problem, problem), wait=wait)
    # A proxy's own error does not say whether the gateway got the request.
    message = f"HTTP {response.status_code} from {response.url.netloc.decode()}, without an error code"
    return FailedAttempt(message, may_have_applied=True, wait=wait)


def _refuse_repetition(earlier_key: str | None) -> None:
    if earlier_key is None:
        return
    detail = (
        f"not sent, because an identical payment with the key {earlier_key} has an unknown outcome; "
        "pass that as idempotency_key to resume it, or a new key to pay again"
    )
    problem = {"code": "MISSING_KEY", "detail": detail, "retryable": False, "metadata": {"earlier_key": earlier_key}}
    raise RefusedError(f"MISSING_KEY: {detail}", cast(Problem, problem))


def _is_exposed(url: str) -> bool:
    """Whether what is sent there leaves this machine without TLS."""
    if url.startswith("https:"):
        return False
    host = httpx.URL(url).host
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return host != "localhost"
    return not (address.is_loopback or address.is_unspecified)


def pauses() -> Iterator[float]:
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
