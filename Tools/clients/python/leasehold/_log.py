"""Logs on a thread of its own, so that a full pipe or a slow handler delays nothing else."""

from __future__ import annotations

import _thread
import asyncio
import collections
import logging
import select
from typing import Any

from . import _system

#: The most messages that wait. Beyond that, the oldest are discarded.
_MAX_MESSAGES = 1000
#: After how many seconds a full pipe is checked again.
_FULL_PIPE_SECONDS = 0.1
#: How often a caller looks whether its message is written, and the seconds in between.
_POLL_COUNT, _POLL_SECONDS = 50, 0.01

logger = logging.getLogger("leasehold")


class BackgroundLog:
    """The messages of one process."""

    def __init__(self) -> None:
        self._messages: collections.deque[tuple[int, str, Any]] = collections.deque(maxlen=_MAX_MESSAGES)
        self._writing = _thread.allocate_lock()
        self._is_ending = False

    def add(self, level: int, text: str, error: BaseException | None = None) -> None:
        """Logs a message soon. Never blocks."""
        self._messages.append((level, text, error))
        if not self._writing.locked():
            _system.start_thread(self._write)

    def wait_until_written(self) -> None:
        """Waits until all messages are written, but only briefly, because a handler may block."""
        for _ in range(_POLL_COUNT):
            if self._is_idle:
                return
            _system.Wakeup().sleep(_POLL_SECONDS)

    async def wait_until_written_async(self) -> None:
        """Like `wait_until_written`."""
        for _ in range(_POLL_COUNT):
            if self._is_idle:
                return
            await asyncio.sleep(_POLL_SECONDS)

    @property
    def _is_idle(self) -> bool:
        return not self._messages and not self._writing.locked()

    def flush(self, deadline: float) -> None:
        """Waits until all messages are written, the deadline has passed, or no thread can write them.

        For the end of the process: from now on, messages for a full pipe are discarded.
        """
        self._is_ending = True
        while _system.now() < deadline and (
            self._writing.locked() or (self._messages and _system.start_thread(self._write))
        ):
            _system.Wakeup().sleep(0.005)

    def _write(self) -> None:
        while self._messages and self._writing.acquire(False):
            try:
                while self._messages:
                    # A blocked write would keep the lock of its handler, and the end of the process waits for that.
                    if not _has_full_stream():
                        level, text, error = self._messages.popleft()
                        logger.log(level, "%s", text, exc_info=error)
                    elif self._is_ending:
                        # Under gevent, a thread that wakes while the interpreter shuts down can crash the process.
                        self._messages.clear()
                    else:
                        _system.Wakeup().sleep(_FULL_PIPE_SECONDS)
            finally:
                self._writing.release()


def _has_full_stream() -> bool:
    """Whether a handler of the logger writes to a pipe or socket that has no room."""
    handlers: list[Any] = []
    current: logging.Logger | None = logger
    while current:
        handlers += current.handlers
        current = current.parent if current.propagate else None
    for handler in handlers or [logging.lastResort]:
        try:
            if not select.select([], [handler.stream.fileno()], [], 0)[1]:
                return True
        except (AttributeError, OSError, TypeError, ValueError):
            # The handler has no stream with an open descriptor.
            pass
    return False
