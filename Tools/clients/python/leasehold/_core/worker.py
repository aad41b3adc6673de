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

from .timers import Timers, backoff

#: Owners give nothing up until the members have been unchanged for this many seconds. So workers that start together
#: cause one round of moves.
QUIET_PERIOD = 1.0
#: Members that keep changing delay a move by at most this many seconds.
MAX_MOVE_DELAY = 5.0
#: The longest pause in seconds. Work that has run for longer begins again with the shortest.
_MAX_PAUSE = 5.0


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
        self._members_version: str | None = None
        self._acquiring: set[int] = set()
        #: When the work of each running partition has begun.
        self._running: dict[int, float] = {}
        self._ending: set[int] = set()
        self._failures: dict[int, int] = {}
        self._retry_at: dict[int, float] = {}
        #: When to look at each partition again.
        self._timers: Timers[int] = Timers()
        #: When the members first changed after the last round of moves, and when the next round begins.
        self._changed_since = self._moves_at = -math.inf
        self._acquires_resume_at = -math.inf
        self._pause_count = 0

    @property
    def deadline(self) -> float:
        """When `next_actions` is due without an event."""
        return self._timers.earliest

    def handle_assignment(self, partitions: Iterable[int], members_version: str, now: float) -> None:
        """Records what this worker should own."""
        target = frozenset(partitions)
        if members_version != self._members_version:
            self._members_version = members_version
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
        self._running[number] = now
        return True

    def handle_end(self, number: int, now: float) -> None:
        """Records that the worker has neither a claim nor work for a partition any more."""
        if now - self._running.pop(number, now) > _MAX_PAUSE:
            self._failures.pop(number, None)
        if number not in self._ending:
            self._failures[number] = self._failures.get(number, 0) + 1
            self._retry_at[number] = now + backoff(self._random, self._failures[number], 0.1, _MAX_PAUSE)
        self._acquiring.discard(number)
        self._ending.discard(number)
        self._timers.set(number, now)

    def next_actions(self, now: float) -> list[tuple[Action, int]]:
        """Returns what to do now, with the number of each partition."""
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
                self._running.pop(number, None)
                self._ending.add(number)
                actions.append((Action.STOP, number))
            else:
                self._acquiring.add(number)
                actions.append((Action.ACQUIRE, number))
        return actions
