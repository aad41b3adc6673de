"""The clock, and waiting that is safe in signal handlers.

Functions of `_thread`, `time`, `select`, `socket` and `ssl` are looked up at each use throughout the client, because
gevent replaces them, possibly after the import.
"""

from __future__ import annotations

import _thread
import collections
import sys
import time
from typing import Any, Callable

#: The longest sleep in seconds. A suspended machine does not count it, and a fork does not end it.
LONGEST_SLEEP = 0.5

# On Linux, CLOCK_MONOTONIC stops during suspension. On macOS it does not, but there time.monotonic() stops.
_CLOCK = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None))


def now() -> float:
    """Seconds on a clock that also counts the time in which the machine is suspended."""
    return time.monotonic() if _CLOCK is None else time.clock_gettime(_CLOCK)


def start_thread(function: Callable[[], object]) -> bool:
    """Starts a daemon thread. Returns false if the process has too many threads, or is ending."""
    try:
        # `threading` takes locks that a signal handler may have interrupted, or that a fork has copied.
        _thread.start_new_thread(function, ())
    except RuntimeError:
        return False
    return True


class SpareThread:
    """A thread that is started in advance. It calls functions one after the other when no new thread can start."""

    def __init__(self) -> None:
        self._functions: collections.deque[Callable[[], object]] = collections.deque()
        self._idle = _thread.allocate_lock()
        self.has_started = start_thread(self._run)

    def call(self, function: Callable[[], object]) -> None:
        """Queues a function that raises nothing. Only one thread may call this."""
        self._functions.append(function)
        if self._idle.locked():
            self._idle.release()

    def _run(self) -> None:
        while self._idle.acquire():
            while self._functions:
                self._functions.popleft()()


class ThreadPool:
    """Calls each function at once, on an idle thread or else a new one. So a function that hangs delays no other."""

    def __init__(self) -> None:
        self._idle: list[SpareThread] = []

    def call(self, function: Callable[[], object], then: Callable[[], object]) -> bool:
        """Returns false if no thread can start. Only one thread may call this.

        `then` follows even after an exception, and must not block: the thread is already available for the next call.
        """
        thread = self._idle.pop() if self._idle else SpareThread()

        def run() -> None:
            try:
                function()
                # An exception ends the thread instead.
                self._idle.append(thread)
            finally:
                then()

        if thread.has_started:
            thread.call(run)
        return thread.has_started


def current_greenlet() -> Any:
    """The running greenlet if gevent or eventlet has patched this process, otherwise None."""
    is_patched = str(getattr(time.sleep, "__module__", "")).startswith(("gevent", "eventlet"))
    return sys.modules["greenlet"].getcurrent() if is_patched else None


class Wakeup:
    """Wakes one sleeper, once. Unlike `threading.Event`, it has no lock that `wake` could wait for."""

    def __init__(self) -> None:
        self.is_set = False
        self._lock = _thread.allocate_lock()
        self._lock.acquire()

    def wake(self) -> None:
        """Ends the sleep, now or in advance."""
        self.is_set = True
        try:
            self._lock.release()
        except RuntimeError:
            # It has been called before.
            pass

    def sleep(self, seconds: float) -> None:
        """Returns after `wake`, after the time, or earlier."""
        if self.is_set or seconds <= 0:
            return
        if type(self._lock).__module__ == "_thread" and current_greenlet() is not None:
            # Threads are not patched, so the lock would stop all greenlets.
            time.sleep(min(seconds, 0.005))
        else:
            self._lock.acquire(True, min(seconds, LONGEST_SLEEP))
