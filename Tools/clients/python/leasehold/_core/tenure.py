"""Whether a lease is held."""

from __future__ import annotations

import math
from typing import NamedTuple

from .causes import Failure, explain_loss
from .errors import FailedAttempt, LeaseLostError, Revocation


class Ending(NamedTuple):
    """Why a tenure has ended."""

    reason: str
    #: False after the end of its block, and after a transfer.
    is_loss: bool
    last_attempt: FailedAttempt | None = None
    revocation: Revocation | None = None
    #: Whether it has ended only for its work and its caller. The client goes on renewing until the work has returned.
    is_renewed: bool = False

    def error(self, name: str) -> LeaseLostError:
        """The error for a use of the lease with this name."""
        return LeaseLostError(name, self.reason, self.last_attempt, self.revocation)


_OVERDUE = Ending("hung", True, is_renewed=True)


class Tenure:
    """One holding of a lease. Once it was seen as ended, it stays ended: the work may have stopped halfway.

    Any thread and any signal handler can call its methods. They take no lock: `dict.setdefault` is atomic, and lets
    the first ending win.
    """

    def __init__(self, name: str, claim_id: str, token: int, ttl: float, valid_until: float) -> None:
        self.name = name
        self.claim_id = claim_id
        self.token = token
        #: Only the core changes this and the record.
        self.valid_until = valid_until
        self.record: bytes | None = None
        self.record_version: str | None = None
        #: Whether its holder has asked for a transfer. If the work returns before that is sent, it still follows.
        self.is_transfer_planned = False
        #: The loss that follows the added time of a revocation, or an earlier release. Only the core sets it.
        self.postponed_loss: Ending | None = None
        self._loss_at = math.inf
        #: Whether `close` has ended the renewals. Only the core sets it.
        self.has_outlived_client = False
        self._ending: dict[None, Ending] = {}
        #: Why the renewals have ended, if they have outlasted `_ending`.
        self._renewals_ending: dict[None, Ending] = {}
        self._is_interrupted = False
        self._is_finished = False
        self._late_save: dict[None, object] = {}
        self._ttl = ttl
        self.expect_renewal(math.inf)

    def expect_renewal(self, due_at: float) -> None:
        """Forgets the failures before a successful renewal. Only for the core."""
        #: When the renewal was due, and then when an attempt last failed.
        self._active_at = due_at
        self._longest_gap = 0.0
        #: The newest failure of each endpoint. Other threads read it, so it is replaced and never changed.
        self._errors: dict[int, Failure] = {}

    def record_failure(self, errors: dict[int, Failure], now: float) -> None:
        """Records a failure to renew, with the errors of the endpoints that have failed. Only for the core."""
        self._longest_gap, self._active_at = max(self._longest_gap, now - self._active_at), now
        self._errors = {**self._errors, **errors}

    @property
    def held_until(self) -> float:
        """When the lease is lost without a further renewal."""
        return min(self.valid_until, self._loss_at)

    def postpone_loss(self, loss: Ending, until: float) -> None:
        """Lets the tenure end with this loss, at the latest at the given time. Only for the core."""
        self.postponed_loss = loss
        self._loss_at = until

    def _expiration(self, now: float) -> Ending:
        if self.postponed_loss is not None:
            return self.postponed_loss
        if self.has_outlived_client:
            return Ending("stopped", True)
        # A running client makes an attempt in each fifth of the TTL.
        if max(now - self._active_at, self._longest_gap) >= self._ttl / 2:
            return Ending("process_paused", True)
        return Ending("expired_locally", True, explain_loss(self._errors.values()))

    def ending(self, now: float) -> Ending | None:
        """Returns why the tenure has ended, or None if the lease is held."""
        if now >= self.held_until:
            return self._ending.setdefault(None, self._expiration(now))
        return self._ending.get(None)

    def ending_for_work(self, now: float) -> Ending | None:
        """Like `ending`, but for the work, which can no longer use the lease once its grace has ended."""
        return self.ending(now) or (Ending("hung", True) if self._is_interrupted else None)

    def ending_for_renewals(self, now: float) -> Ending | None:
        """Like `ending`, but None for as long as the lease is held for work that is overdue or outlives its block."""
        ending = self.ending(now)
        if ending is None or not ending.is_renewed:
            return ending
        if now >= self.held_until:
            return self._renewals_ending.setdefault(None, self._expiration(now))
        return self._renewals_ending.get(None)

    def take_late_save(self, now: float) -> bool:
        """Whether a save may begin although the work can no longer use the lease. True at most once (rule 27)."""
        attempt, is_held = object(), not self._is_finished and self.ending_for_renewals(now) is None
        return is_held and self._late_save.setdefault(None, attempt) is attempt

    def _end(self, ending: Ending, now: float) -> Ending:
        """Ends the tenure and its renewals. Returns the first reason for the end of the renewals."""
        first = self._end_for_work(ending, now)
        if not first.is_renewed:
            return first
        return self.ending_for_renewals(now) or self._renewals_ending.setdefault(None, ending)

    def _end_for_work(self, ending: Ending, now: float) -> Ending:
        return self.ending(now) or self._ending.setdefault(None, ending)

    def mark_overdue(self, now: float) -> bool:
        """Lets the work and its caller see a hang, while the renewals go on. Returns False if they have ended."""
        self._end_for_work(_OVERDUE, now)
        return self.ending_for_renewals(now) is None

    def interrupt(self) -> None:
        """Makes the lease unusable for its work. The lease is still held and renewed."""
        self._is_interrupted = True

    @property
    def is_transferred(self) -> bool:
        """Whether its holder has begun a transfer."""
        return self._ending.get(None) == Ending("transferred", False)

    @property
    def is_released(self) -> bool:
        """Whether it has ended without a loss or a transfer."""
        return self._ending.get(None) == Ending("released", False)

    def finish(self, now: float, reason: str = "released", keeps_renewals: bool = False) -> Ending:
        """Ends the tenure, without a loss unless one was postponed. Returns the first ending.

        With `keeps_renewals`, the lease stays held until a second call.
        """
        ending = Ending("transferred" if self.is_transfer_planned else reason, False)
        if ending.reason == "released" and self.postponed_loss is not None:
            ending = self.postponed_loss
        self._is_finished = True
        if keeps_renewals and ending.reason != "transferred":
            return self._end_for_work(ending._replace(is_renewed=True), now)
        self._end(ending, now)
        return self._ending[None]

    def lose(
        self, reason: str, now: float, grace_until: float | None = None, revocation: Revocation | None = None
    ) -> Ending:
        """Ends the tenure. Nobody else gets the lease before `grace_until`. Returns why the renewals have ended."""
        loss = Ending(reason, True, revocation=revocation)
        ending = self._end(loss, now)
        if ending is loss:
            self.valid_until = now if grace_until is None else grace_until
        return ending

    def extend(self, valid_until: float, now: float) -> None:
        """Records a renewal, unless it comes too late."""
        if self.ending_for_renewals(now) is None:
            self.valid_until = max(self.valid_until, valid_until)

    def valid_for(self, now: float) -> float:
        """For how many seconds no other client gets the lease."""
        is_given_up = self._is_interrupted or self._is_finished or self.ending(now) is _OVERDUE
        return 0.0 if is_given_up else max(0.0, self.valid_until - now)
