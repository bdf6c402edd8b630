"""Device signatures: the message that a wallet's device signs, and the header that carries the result."""

import base64
import hashlib
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from urllib.parse import urlencode

# The ledger allows five minutes. Two leave room for a clock that is wrong in either direction.
LIFE_MS = 120_000


@dataclass(frozen=True)
class Assertion:
    """A passkey's answer to `signature_challenge(message)`. `client_data` is WebAuthn's `clientDataJSON`."""

    signature: bytes
    authenticator_data: bytes
    client_data: bytes


@dataclass(frozen=True)
class Device:
    """An enrolled key, by the `name` and `public_key` of its `DeviceKey`.

    `sign` gets a call's message, once. It returns an ECDSA P-256/SHA-256 signature, as DER or 64 bytes, or a passkey's
    `Assertion`. For an `AsyncClient` it may be a coroutine function.
    `expire_ms` is in the cluster's time. It defaults to two minutes from now, by this machine's clock.
    """

    name: str
    public_key: str
    sign: Callable[[bytes], bytes | Assertion | Awaitable[bytes | Assertion]]
    expire_ms: int | None = None


def signature_message(key: str, expire_ms: int, call: str, idempotency_key: str, body: bytes) -> bytes:
    """The bytes that a device signs. `key` is the device key's name.

    Over HTTP, `call` is `POST /v1/…`. Over gRPC it is the method's path, and `idempotency_key` is empty.
    """
    for name, line in {"key": key, "call": call, "idempotency_key": idempotency_key}.items():
        if "\n" in line:
            raise ValueError(f"{name}: {line!r} has a line break, which cannot be signed; remove it")
    return f"paycore-signature/1\n{key}\n{expire_ms:d}\n{call}\n{idempotency_key}\n".encode() + body


def signature_challenge(message: bytes) -> bytes:
    """The WebAuthn challenge with which a passkey signs a message."""
    return hashlib.sha256(message).digest()


def signature_header(key: str, expire_ms: int, idempotency_key: str, public_key: str, signed: bytes | Assertion) -> str:
    """The value of `Paycore-Signature`. A request that has it must have no `Idempotency-Key`."""
    fields = {"key": key, "expires": str(expire_ms), "idempotency_key": idempotency_key, "public_key": public_key}
    parts = vars(signed) if isinstance(signed, Assertion) else {"signature": signed}
    return urlencode(fields | {name: base64.urlsafe_b64encode(part).rstrip(b"=") for name, part in parts.items()})


class Signing:
    """The signature of one call."""

    def __init__(self, device: Device, call: str, idempotency_key: str, body: bytes) -> None:
        self._device, self._key = device, idempotency_key
        self._expire_ms = time.time_ns() // 1_000_000 + LIFE_MS if device.expire_ms is None else device.expire_ms
        self._message = signature_message(device.name, self._expire_ms, call, idempotency_key, body)

    def ask(self) -> bytes | Assertion | Awaitable[bytes | Assertion]:
        return self._device.sign(self._message)

    def header(self, signed: object) -> str:
        if not isinstance(signed, bytes | Assertion):
            advice = "return bytes or an Assertion, and use AsyncClient for a coroutine"
            raise TypeError(f"device.sign: returned {type(signed).__name__}; {advice}")
        return signature_header(self._device.name, self._expire_ms, self._key, self._device.public_key, signed)
