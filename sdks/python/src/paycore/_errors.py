"""Errors. The class of a failed call says whether money may have moved, and so what to do next."""

from .models import Problem


class PaycoreError(Exception):
    """The base of all the SDK's errors."""


class CallError(PaycoreError):
    """A call failed.

    `problem` is the gateway's error document and `code` its error code; both are `None` if it sent none.
    `idempotency_key` is the key that the call was sent with, if it takes one.
    """

    def __init__(self, message: str, problem: Problem | None = None, idempotency_key: str | None = None) -> None:
        super().__init__(message)
        self.problem = problem
        self.code = problem["code"] if problem else None
        self.idempotency_key = idempotency_key


class RejectedError(CallError):
    """The ledger rejected the request. This is final for its key: fix the cause, and use a new key."""


class RefusedError(CallError):
    """The request is invalid, is not allowed, or names something that does not exist. Its key is not used up."""


class UnavailableError(CallError):
    """The time ran out, and this call applied nothing. Send it again later, with the same key."""


class OutcomeUnknownError(CallError):
    """The request may have been applied. Send it again with `idempotency_key` until it succeeds or is rejected.

    `problem` and `code` are those of the last attempt.
    """


class WebhookError(PaycoreError):
    """A webhook is not authentic, is too old, or cannot be decrypted."""
