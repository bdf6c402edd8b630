"""Verifies and decrypts webhooks."""

import base64
import json
from collections.abc import Iterable, Sequence
from typing import Any, Protocol, cast

import standardwebhooks
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from ._errors import WebhookError
from .models import CloudEvent

ALGORITHM = "AEAD_AES_256_GCM"


class Headers(Protocol):
    """A dictionary, or the request headers of a web framework."""

    def items(self) -> Iterable[tuple[str, str]]: ...


class Webhook:
    """The keys of an endpoint, as `Client.get_endpoint_secret` returns them. Pass both of each during a rotation."""

    def __init__(self, signing_secrets: str | Sequence[str], encryption_keys: str | Sequence[str]) -> None:
        self._verifiers = [standardwebhooks.Webhook(secret) for secret in _some("signing_secrets", signing_secrets)]
        self._ciphers = [AESGCM(base64.b64decode(key)) for key in _some("encryption_keys", encryption_keys)]

    def verify(self, body: bytes | str, headers: Headers) -> CloudEvent:
        """The event with its `data` decrypted. `body` is the raw body. Raises `WebhookError`.

        An event can arrive more than once, so deduplicate by its `id`.
        """
        try:
            event = self._authenticate(body, dict(headers.items()))
            return cast(CloudEvent, event | {"data": json.loads(self._decrypt(event["data"], event["type"]))})
        except (KeyError, TypeError, ValueError) as error:
            raise WebhookError(f"the body is not an encrypted event: {error!r}") from error

    def _authenticate(self, body: bytes | str, headers: dict[str, str]) -> Any:
        for verifier in self._verifiers:
            try:
                return verifier.verify(body, headers)
            except standardwebhooks.WebhookVerificationError as error:
                reason = str(error)
        raise WebhookError(f"the signature is not valid: {reason}")

    def _decrypt(self, data: Any, event_type: str) -> bytes:
        if data["algorithm"] != ALGORITHM:
            raise WebhookError(f"algorithm: {data['algorithm']!r} is not {ALGORITHM}; upgrade the SDK")
        nonce, ciphertext = base64.b64decode(data["nonce"]), base64.b64decode(data["ciphertext"])
        for cipher in self._ciphers:
            try:
                return cipher.decrypt(nonce, ciphertext, event_type.encode())
            except InvalidTag:
                continue
        raise WebhookError("no encryption key decrypts the event; read the endpoint's keys again")


def _some(name: str, values: str | Sequence[str]) -> Sequence[str]:
    values = [values] if isinstance(values, str) else values
    if not values or not all(values):
        raise ValueError(f"{name}: a key is missing; pass those of the endpoint")
    return values
