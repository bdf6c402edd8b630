"""Keeps a payment from being made again under a new key while its outcome is unknown.

Nobody can tell a second call from a retry, so the client does not guess. It remembers each payment under an invented
key that ended without a final answer, and refuses an identical one that has no key.
"""

import hashlib
import json
import re
import threading
from collections.abc import Mapping

from ._catalogue import PAYING_ROUTES
from ._request import Request

# Beyond it, the oldest is forgotten.
PAYMENTS_MAX = 65_536


def is_payment(request: Request) -> bool:
    """Whether it moves money again under each new key."""
    if request.method != "POST" or re.sub(r"\{\w+\}", "{id}", request.route) not in PAYING_ROUTES:
        return False
    body = request.body if isinstance(request.body, Mapping) else {}
    return bool(body.get("opening_balance") if request.route == "/v1/accounts" else not body.get("out_refund_no"))


def fingerprint(target: str, body: bytes | None) -> bytes:
    return hashlib.sha256(json.dumps([target, json.loads(body or b"{}")], sort_keys=True).encode()).digest()


class Unanswered:
    """The payments of one client whose outcomes are unknown."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._fingerprints: dict[str, bytes] = {}
        self._keys: dict[bytes, list[str]] = {}

    def __bool__(self) -> bool:
        return bool(self._fingerprints)

    def key_of(self, payment: bytes) -> str | None:
        with self._lock:
            return next(iter(self._keys.get(payment, ())), None)

    def remember(self, key: str, payment: bytes) -> None:
        with self._lock:
            self._fingerprints[key] = payment
            self._keys.setdefault(payment, []).append(key)
            if len(self._fingerprints) > PAYMENTS_MAX:
                self._remove(next(iter(self._fingerprints)))

    def settle(self, key: str, payment: bytes) -> None:
        with self._lock:
            if self._fingerprints.get(key) == payment:
                self._remove(key)

    def _remove(self, key: str) -> None:
        payment = self._fingerprints.pop(key)
        self._keys[payment].remove(key)
        if not self._keys[payment]:
            del self._keys[payment]
