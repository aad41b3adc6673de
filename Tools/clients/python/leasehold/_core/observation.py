"""Follows the holders of one lease."""

from __future__ import annotations

import collections
from typing import Any

from . import calls
from .errors import LeaseholdError
from .messages import Changed
from .results import Change
from .subscription import Subscription
from .timers import backoff


class Observation(Subscription):
    """Reads the holders when its watch has begun, and again after each event. `events` has only the latest ones."""

    def __init__(self, name: str, timeout: float) -> None:
        super().__init__(None, name, None, timeout)
        self.events = collections.deque(maxlen=1)
        self._call = calls.get(name)
        self._reported: list[tuple[int, bytes]] | None = None
        self._is_reading = self._is_outdated = False
        self._read_failures = 0

    def end(self, now: float) -> None:
        super().end(now)
        self.core.timers.discard(self._read_holders)
        self.core.calls.abandon(self._handle_holders, now)

    def _handle_position(self, position: str) -> None:
        if self._position is None:
            self._request_read()
        super()._handle_position(position)

    def _deliver(self, change: Change) -> None:
        self._position = change.position
        if change.kind != "queued":
            self._request_read()

    def _request_read(self) -> None:
        self._is_outdated = True
        if not self._is_reading:
            self._is_reading = True
            self.core.timers.set(self._read_holders, 0.0)

    def _read_holders(self, now: float) -> None:
        if self.is_running:
            self._is_outdated = False
            self.core.calls.start(self._call, self._timeout, self._handle_holders, now)

    def _handle_holders(self, pages: Any, error: LeaseholdError | None, now: float) -> None:
        if not self.is_running:
            return
        if error is not None and error.error_class == "final":
            return self.interrupt(error, now)
        if error is not None:
            self._read_failures += 1
            self.log.warn(self.core.effects, f"reading the holders of {self._name} again", error, now)
            pause = backoff(self.core.requests.random, self._read_failures, 0.1, 2.0)
            return self.core.timers.set(self._read_holders, now + pause)
        self._is_reading, self._read_failures = False, 0
        holders = sorted(self._call.combine(pages).holders, key=lambda holder: holder.token)
        comparable = [(holder.token, holder.value) for holder in holders]
        if comparable != self._reported:
            self._reported = comparable
            self.events.append(tuple(holders))
            self.core.effects.append(Changed(self))
        if self._is_outdated:
            self._request_read()
