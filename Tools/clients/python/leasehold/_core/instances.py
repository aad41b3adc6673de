"""The instances that number the requests of a process."""

from __future__ import annotations

import os
from dataclasses import dataclass, field


def random_id() -> int:
    """Returns a number from 1 to 2^63 - 1. `random` would repeat its numbers after a fork, a snapshot or a seed."""
    return int.from_bytes(os.urandom(8), "big") >> 1 or 1


@dataclass(eq=False)
class Instance:
    """A series of request IDs."""

    id: int = field(default_factory=random_id)
    last_sequence: int = 0
    #: In ascending order.
    unanswered: dict[int, None] = field(default_factory=dict)


@dataclass(eq=False)
class Instances:
    """The cluster stores each instance for minutes, so the clients of a process share one."""

    current: Instance = field(default_factory=Instance)

    def retire(self, instance: Instance) -> None:
        """Gives later requests another instance. Requests in flight keep their IDs."""
        if self.current is instance:
            self.current = Instance()
