"""Gathers the outcomes of a batch or a payroll over its attempts."""

import json
from typing import Any


class Batch:
    """`outcomes` has each item's latest. The open items are those that failed and may be retried."""

    def __init__(self, body: bytes) -> None:
        self.outcomes: list[Any] = []
        self._body = body
        self._open: list[int] = []
        # A payroll's rows must add up to its total, so it is resent whole.
        self._is_whole = True
        self._was_lost = False

    def lose_answer(self) -> None:
        """The open items may have been applied, whatever their next attempt says."""
        self._was_lost = True

    def take(self, outcomes: list[Any]) -> Any:
        """Takes an attempt's outcomes. Returns the failure of the first item that stays open, if any."""
        if not self.outcomes:
            self.outcomes, self._open = list(outcomes), list(range(len(outcomes)))
        for sent, place in enumerate(self._open):
            outcome = outcomes[place if self._is_whole else sent]
            if "failed" in outcome and (self._was_lost or _failure(self.outcomes[place]).get("outcome_unknown")):
                outcome["failed"]["outcome_unknown"] = True
            self.outcomes[place] = outcome
        self._open = [place for place in self._open if _failure(self.outcomes[place]).get("retryable")]
        return _failure(self.outcomes[self._open[0]]) if self._open else None

    def rest(self) -> bytes:
        """The body of the next attempt."""
        body = json.loads(self._body)
        if "requests" not in body:
            return self._body
        self._is_whole = False
        body["requests"] = [body["requests"][place] for place in self._open]
        return json.dumps(body, ensure_ascii=False, separators=(",", ":")).encode()


def _failure(outcome: Any) -> Any:
    return outcome.get("failed", {})
