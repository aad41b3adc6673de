"""Decides when a request may start its second attempt before the usual silence has passed (rule 5)."""

from __future__ import annotations

#: Lets the first attempt win after a stall of the whole cluster. Otherwise the node that resumes first would attract
#: the clients.
EARLY_ANSWER_DELAY = 0.05
_MIN_SILENCE = 0.25
#: An answered request earns one unit of the budget.
_COST = 10
_MAX_BUDGET = 10 * _COST


class EarlyAttempts:
    """The round trips and the budget of one client. Times are in seconds."""

    def __init__(self) -> None:
        self._slowest_round_trip: float | None = None
        self._budget = _MAX_BUDGET

    def record_answer(self, round_trip: float) -> None:
        """Takes a sample, and adds to the budget."""
        self._slowest_round_trip = max(round_trip, (self._slowest_round_trip or 0.0) * 7 / 8)
        self._budget = min(_MAX_BUDGET, self._budget + 1)

    def first_silence(self, usual: float) -> float:
        """Returns the time after which an early attempt is due. It is at most `usual`."""
        if self._slowest_round_trip is None:
            return usual
        return min(usual, max(_MIN_SILENCE, 3 * self._slowest_round_trip))

    def spend(self) -> bool:
        """Pays for one early attempt. Returns whether the budget allows it."""
        if self._budget < _COST:
            return False
        self._budget -= _COST
        return True
