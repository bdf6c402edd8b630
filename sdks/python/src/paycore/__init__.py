"""The Python SDK for paycore's HTTP API.

`Client` has a method for each operation. Requests and responses are dictionaries, whose types are in `paycore.models`.
"""

from . import models
from ._client import Client
from ._errors import (
    CallError,
    OutcomeUnknownError,
    PartlyPaidError,
    PaycoreError,
    RefusedError,
    RejectedError,
    UnavailableError,
    WebhookError,
)
from ._keys import new_idempotency_key
from ._sse import Message
from ._webhooks import Webhook

__all__ = [
    "CallError",
    "Client",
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
]
