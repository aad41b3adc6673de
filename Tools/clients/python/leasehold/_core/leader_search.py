"""Moves a busy client to the leader, which saves each request a round trip (rule 22)."""

from __future__ import annotations

import math
import random
from typing import Callable

from .errors import LeaseholdError
from .messages import Abort, Attempt, Effect, Response

#: A client is busy while it averages one request in this many seconds.
_BUSY_INTERVAL = 0.05
#: The most seconds for which a burst keeps the client busy.
_MAX_BUSY_CREDIT = 0.5
#: A client searches after it has been busy for a random time in this range of seconds.
_MIN_BUSY_TIME, _MAX_BUSY_TIME = 1.0, 3.0
#: The least seconds between the starts of two searches.
_SEARCH_INTERVAL = 60.0
#: For how many seconds a search waits for one endpoint.
_MAX_SILENCE = 1.0


class LeaderSearch:
    """Asks the other endpoints in turn whether they lead. Its attempts belong to no request, so they fail silently."""

    def __init__(
        self, endpoint_count: int, choices: random.Random, effects: list[Effect], on_found: Callable[[int, float], None]
    ) -> None:
        self.attempt: Attempt | None = None
        #: When `ask_next_endpoint` is due. Infinite unless a search runs.
        self.gives_up_at = math.inf
        self._endpoint_count = endpoint_count
        self._choices = choices
        self._effects = effects
        self._on_found = on_found
        self._busy_until = self._due_at = self._not_before = -math.inf
        self._cluster = ""
        self._unasked: list[int] = []

    def record_forwarded(self, follower: int, cluster: str, now: float) -> None:
        """Counts a request that a follower has answered, and begins a search if one is due."""
        if now >= self._busy_until:
            self._busy_until = now
            self._due_at = now + self._choices.uniform(_MIN_BUSY_TIME, _MAX_BUSY_TIME)
        self._busy_until = min(self._busy_until + _BUSY_INTERVAL, now + _MAX_BUSY_CREDIT)
        if now >= self._due_at and now >= self._not_before:
            self._not_before = now + _SEARCH_INTERVAL
            self._cluster = cluster
            self._unasked = [(follower + step) % self._endpoint_count for step in range(1, self._endpoint_count)]
            self.ask_next_endpoint(now)

    def ask_next_endpoint(self, now: float) -> None:
        """Aborts the open attempt, if there is one. The search ends when no endpoint is left."""
        if self.attempt:
            self.attempt.is_aborted = True
            self._effects.append(Abort(self.attempt))
        self.attempt = None
        self.gives_up_at = math.inf
        if self._unasked:
            fields = {"Leasehold-Cluster": self._cluster}
            self.attempt = Attempt(self._unasked.pop(0), "GET", "cluster", fields, None, now)
            self.gives_up_at = now + _MAX_SILENCE
            self._effects.append(self.attempt)

    def handle_outcome(self, attempt: Attempt, outcome: Response | LeaseholdError, now: float) -> None:
        """Handles the end of `attempt`."""
        self.attempt = None
        if isinstance(outcome, Response) and outcome.status == 200 and outcome.fields.get("leasehold-role") == "leader":
            self._unasked.clear()
            self._on_found(attempt.endpoint, now)
        self.ask_next_endpoint(now)

    def close(self, now: float) -> None:
        """Ends a running search, and prevents further ones."""
        self._not_before = math.inf
        self._unasked.clear()
        self.ask_next_endpoint(now)
