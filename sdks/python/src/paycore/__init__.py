"""The Python SDK for paycore's HTTP API.

`Client` and `AsyncClient` have a method for each operation. Requests and responses are dictionaries, whose
types are in `paycore.models`.
"""

from pkgutil import extend_path

from . import models
from ._catalogue import ErrorCode, EventType
from ._client import AsyncClient, Client
from ._errors import (
    CallError,
    KeyInUseError,
    OutcomeUnknownError,
    PartlyPaidError,
    PaycoreError,
    RefusedError,
    RejectedError,
    UnavailableError,
    WebhookError,
)
from ._keys import new_idempotency_key
from ._signatures import Assertion, Device, signature_challenge, signature_header, signature_message
from ._sse import Message
from ._webhooks import Webhook

# protoc writes the gRPC stubs to a folder `paycore/v1` of the user's, which this package would otherwise hide.
__path__ = extend_path(__path__, __name__)

__all__ = [
    "Assertion",
    "AsyncClient",
    "CallError",
    "Client",
    "Device",
    "ErrorCode",
    "EventType",
    "KeyInUseError",
    "Message",
    "OutcomeUnknownError",
    "PartlyPaidError",
    "PaycoreError",
    "RefusedError",
    "RejectedError",
    "UnavailableError",
    "Webhook",
    "WebhookError",
    "models",
    "new_idempotency_key",
    "signature_challenge",
    "signature_header",
    "signature_message",
]
