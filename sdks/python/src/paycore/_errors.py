"""Errors. The class of a failed call says whether money may have moved, and so what to do next."""

from collections.abc import Sequence
from itertools import zip_longest

from .models import Outcome, Problem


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


class KeyInUseError(CallError):
    """Another request has the key (`KEY_REUSED`) or may have had it (`KEY_TOO_OLD`), and may have moved money.

    This is final for the request. Find out what the other one did before you pay with a new key.
    """


class PartlyPaidError(CallError):
    """Some legs of a multi-leg transfer came back, and the others stay paid. Send only the returned legs again.

    `returned_legs` maps each one's index in the request to its error code, and `paid_legs` has the other indexes.
    `transfer` is the transfer's name. It and the codes can be `None`, mainly below feature level 3.
    """

    def __init__(self, message: str, problem: Problem | None = None, idempotency_key: str | None = None) -> None:
        super().__init__(message, problem, idempotency_key)
        metadata = problem["metadata"] if problem else {}
        returned = zip_longest(_items(metadata.get("returned_legs")), _items(metadata.get("returned_reasons")))
        self.returned_legs: dict[int, str | None] = {int(index): code or None for index, code in returned}
        self.paid_legs: list[int] = [int(index) for index in _items(metadata.get("paid_legs"))]
        self.transfer: str | None = metadata.get("transfer")


def _items(text: str | None) -> list[str]:
    return text.split(",") if text else []


class RefusedError(CallError):
    """The request is invalid, is not allowed, or names an unknown alias, table or outcome. Its key is not used up."""

    @property
    def earlier_key(self) -> str | None:
        """The key of an identical payment whose outcome is unknown, if this one was refused for that."""
        return self.problem.get("metadata", {}).get("earlier_key") if self.problem else None


class UnavailableError(CallError):
    """The time ran out or TLS failed, and this call applied nothing. Send it again later, with the same key."""


class OutcomeUnknownError(CallError):
    """The request may have been applied. Send it again with `idempotency_key` until you get a final answer.

    `problem` and `code` are those of the last attempt. For a batch or a payroll, `outcomes` has each item's latest, if
    any attempt was answered.
    """

    outcomes: Sequence[Outcome] = ()


class WebhookError(PaycoreError):
    """A webhook is not authentic, is too old, or cannot be decrypted."""
