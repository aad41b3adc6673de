"""Logs on a thread of its own, so that a full pipe or a slow handler delays nothing else."""
from __future__ import annotations

import _thread
import collections
import logging

from . import _system

#: The most messages that wait. Beyond that, the oldest are discarded.
_MAX_MESSAGES = 1000

logger = logging.getLogger("leasehold")


class BackgroundLog:
    """The messages of one process."""

    def __init__(self) -> None:
        self._messages: collections.deque[tuple[int, str, BaseException | None]] = collections.deque(maxlen=_MAX_MESSAGES)
        self._writing = _thread.allocate_lock()

    @property
    def is_idle(self) -> bool:
        """Whether all messages have been written."""
        return not self._messages and not self._writing.locked()

    def add(self, level: int, text: str, error: BaseException | None = None) -> None:
        """Logs a message soon. Never blocks."""
        self._messages.append((level, text, error))
        if not self._writing.locked():
            _system.start_thread(self._write)

    def _write(self) -> None:
        while self._messages and self._writing.acquire(False):
            try:
                while self._messages:
                    level, text, error = self._messages.popleft()
                    logger.log(level, "%s", text, exc_info=error)
            finally:
                self._writing.release()
