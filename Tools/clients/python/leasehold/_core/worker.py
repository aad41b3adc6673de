"""The decisions of a partition worker: what to acquire, what to give up, and when to retry.

They do not concern safety, which comes from the lease of each partition. A partition passes these phases:

    idle ── acquire ──► acquiring ── grant ──► running ── stop ──► ending
      ▲                     │ stop                │                  │
      └─────────────────────┴─────────────────────┴──────────────────┘
                   the acquire has failed, or the work has returned
"""

from __future__ import annotations

import enum
import math
import random
from typing import Iterable

from .timers import STABLE_WORK, Timers, backoff, pause_after_failure

#: Owners give nothing up until the workers have been unchanged for this many seconds. So workers that start together
#: cause one round of moves.
QUIET_PERIOD = 1.0
#: Workers that keep changing delay a move by at most this many seconds.
MAX_MOVE_DELAY = 5.0
#: The longest pause in seconds. Work that has run for longer begins again with the shortest.
_MAX_PAUSE = 5.0
#: After this many failures of its work in a row, the worker declines a partition.
_FAILURES_TO_DECLINE = 3
#: For how many seconds it does so: for each failure, and at most.
_DECLINE_STEP, _MAX_DECLINE = 20.0, 180.0


class Action(enum.Enum):
    """What the worker asks for."""

    #: Wait for the lease. Report `handle_grant`, and in any case `handle_end`.
    ACQUIRE = enum.auto()
    #: Give up the wait, or ask the work to stop.
    STOP = enum.auto()


class PartitionWorker:
    """Call `next_actions` after each event, and at `deadline`."""

    def __init__(self, choices: random.Random) -> None:
        self._random = choices
        self._target: frozenset[int] = frozenset()
        self._workers_version: str | None = None
        self._acquiring: set[int] = set()
        self._running: set[int] = set()
        self._ending: set[int] = set()
        self._hanging: set[int] = set()
        #: When the work of each partition has begun, until it ends or hangs.
        self._started_at: dict[int, float] = {}
        #: The failures and hangs of the work in a row.
        self._failures: dict[int, int] = {}
        #: Other reasons to start again in a row: a failed acquire, a loss, or work that has returned.
        self._restarts: dict[int, int] = {}
        #: When the decline of each partition ends. That of hanging work has no end yet.
        self._declines: Timers[int] = Timers()
        self._declined_mask = 0
        self._retry_at: dict[int, float] = {}
        #: When to look at each partition again.
        self._timers: Timers[int] = Timers()
        #: When the workers first changed after the last round of moves, and when the next round begins.
        self._changed_since = self._moves_at = -math.inf
        self._acquires_resume_at = -math.inf
        self._pause_count = 0

    @property
    def deadline(self) -> float:
        """When `next_actions` is due without an event."""
        return min(self._timers.earliest, self._declines.earliest)

    @property
    def declined(self) -> bytes:
        """The value for the registration: a hexadecimal number with a bit for each declined partition."""
        return b"%x" % self._declined_mask if self._declined_mask else b""

    def handle_assignment(self, partitions: Iterable[int], workers_version: str, now: float) -> None:
        """Records what this worker should own."""
        target = frozenset(partitions)
        if workers_version != self._workers_version:
            self._workers_version = workers_version
            self._changed_since = now if now >= self._moves_at else self._changed_since
            self._moves_at = min(now + QUIET_PERIOD, self._changed_since + MAX_MOVE_DELAY)
        elif target != self._target and now >= self._acquires_resume_at:
            # A grant under an older assignment has changed the target. Workers that followed each such change at once
            # would cause the next one with their own acquires, without end.
            self._pause_count = 1 if now - self._acquires_resume_at > _MAX_PAUSE else self._pause_count + 1
            self._acquires_resume_at = now + backoff(self._random, self._pause_count, 0.02, _MAX_PAUSE)
        for number in sorted(target ^ self._target):
            self._timers.set(number, now)
        self._target = target

    def stop(self, now: float) -> None:
        """Gives up all partitions at once. No assignment may follow."""
        self._target, self._moves_at = frozenset(), -math.inf
        for number in sorted({*self._acquiring, *self._running}):
            self._timers.set(number, now)

    def handle_grant(self, number: int, now: float) -> bool:
        """Returns whether the work starts. Otherwise, release the lease."""
        if number not in self._acquiring or number not in self._target:
            return False
        self._acquiring.remove(number)
        self._running.add(number)
        self._started_at[number] = now
        if number in self._declines:
            self._decline(number, now + STABLE_WORK)
        return True

    def handle_hang(self, number: int, now: float) -> None:
        """Declines a partition at least until its work has returned."""
        if number not in self._hanging:
            self._end_attempt(number, now)
            self._hanging.add(number)
            self._failures[number] = max(self._failures.get(number, 0) + 1, _FAILURES_TO_DECLINE)
            self._decline(number, math.inf)

    def handle_end(self, number: int, now: float, has_failed: bool = False, has_returned: bool = False) -> None:
        """Records that the worker has neither a claim nor work for a partition any more.

        The flags say how the work has ended by itself. After a stop or a loss, neither is set.
        """
        self._end_attempt(number, now)
        if has_returned:
            self._failures.pop(number, None)
        if has_failed or number in self._hanging:
            failures = self._failures[number] = self._failures.get(number, 0) + has_failed
            self._retry_at[number] = now + pause_after_failure(self._random, failures)
            if failures >= _FAILURES_TO_DECLINE or number in self._hanging:
                self._decline(number, now + min(_DECLINE_STEP * failures, _MAX_DECLINE))
        elif number not in self._ending:
            self._restarts[number] = self._restarts.get(number, 0) + 1
            self._retry_at[number] = now + backoff(self._random, self._restarts[number], 0.1, _MAX_PAUSE)
        for phase in (self._acquiring, self._running, self._ending, self._hanging):
            phase.discard(number)
        self._timers.set(number, now)

    def _end_attempt(self, number: int, now: float) -> None:
        duration = now - self._started_at.pop(number, now)
        if duration > _MAX_PAUSE:
            self._restarts.pop(number, None)
        if duration >= STABLE_WORK:
            self._failures.pop(number, None)

    def _decline(self, number: int, until: float) -> None:
        self._declined_mask |= 1 << number
        self._declines.set(number, until)

    def next_actions(self, now: float) -> list[tuple[Action, int]]:
        """Returns what to do now, with the number of each partition."""
        for number in self._declines.take_due(now):
            self._declined_mask &= ~(1 << number)
        actions = []
        for number in self._timers.take_due(now):
            is_active = number in self._acquiring or number in self._running
            if number in self._ending or is_active == (number in self._target):
                continue
            if not is_active:
                at = max(self._acquires_resume_at, self._retry_at.get(number, now))
            else:
                at = self._moves_at if number in self._running else now
            if now < at:
                self._timers.set(number, at)
            elif is_active:
                self._acquiring.discard(number)
                self._running.discard(number)
                self._ending.add(number)
                actions.append((Action.STOP, number))
            else:
                self._acquiring.add(number)
                actions.append((Action.ACQUIRE, number))
        return actions
