"""Timers, and pauses between retries."""

from __future__ import annotations

import heapq
import itertools
import math
import random
from typing import Any, Generic, Hashable, Iterator, TypeVar

Item = TypeVar("Item", bound=Hashable)

#: After an attempt of this many seconds, earlier failures of the work no longer count.
STABLE_WORK = 30.0


class Timers(Generic[Item]):
    """One time for each item. Operations take amortized O(log n)."""

    def __init__(self) -> None:
        #: Entries of time, order and item. A discarded one has no item.
        self._heap: list[list[Any]] = []
        self._entries: dict[Item, list[Any]] = {}
        self._order = itertools.count()

    def __contains__(self, item: Item) -> bool:
        return item in self._entries

    def __iter__(self) -> Iterator[tuple[Item, float]]:
        return iter([(item, entry[0]) for item, entry in self._entries.items()])

    @property
    def earliest(self) -> float:
        """The next time, or infinity."""
        heap = self._heap
        while heap and heap[0][2] is None:
            heapq.heappop(heap)
        return heap[0][0] if heap else math.inf

    def set(self, item: Item, at: float) -> None:
        """Replaces the time of an item. An infinite time removes it."""
        self.discard(item)
        if at != math.inf:
            entry = self._entries[item] = [at, next(self._order), item]
            heapq.heappush(self._heap, entry)

    def discard(self, item: Item) -> None:
        """Removes an item if it has a time."""
        entry = self._entries.pop(item, None)
        if entry is not None:
            entry[2] = None
            if len(self._heap) > 2 * len(self._entries) + 256:
                self._heap = list(self._entries.values())
                heapq.heapify(self._heap)

    def take_due(self, now: float) -> list[Item]:
        """Removes and returns the items whose time has come, earliest first."""
        due = []
        while self.earliest <= now:
            item = heapq.heappop(self._heap)[2]
            del self._entries[item]
            due.append(item)
        return due


def backoff(choices: random.Random, failures: int, shortest: float, longest: float) -> float:
    """Returns a random pause in seconds, whose limit doubles with each failure after the first."""
    return choices.uniform(0.5, 1.0) * min(longest, shortest * 2.0 ** min(failures - 1, 20))


def pause_after_failure(choices: random.Random, failures: int) -> float:
    """Returns the seconds before failed work runs again."""
    return backoff(choices, failures, 0.2, 30.0)
