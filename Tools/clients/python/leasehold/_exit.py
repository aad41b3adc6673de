"""Ends the process when a lease is lost, whatever the process is doing."""

from __future__ import annotations

import math
import os
import select
import signal
import sys
import time
from typing import Any

from . import _system
from ._core.errors import LeaseholdError, LeaseLostError

try:
    import ctypes
except ImportError:
    ctypes = None  # type: ignore[assignment]

EXIT_STATUS = 79
HAS_KERNEL_TIMERS = sys.platform == "linux"
#: How many seconds `exit_process` has for its message.
_MESSAGE_SECONDS = 0.02
#: A pipe that is ready takes this many bytes without blocking (POSIX's smallest PIPE_BUF).
_MESSAGE_BYTES = 512
#: A format of the C library, so it must contain no percent sign.
_TIMER_MESSAGE = (
    b"leasehold: a lease was lost while the process was paused, or a call kept the GIL; this process ends now"
)
# From <signal.h> and <time.h> of Linux.
_SIGEV_SIGNAL, _SIGEV_THREAD, _TIMER_ABSTIME = 0, 2, 1


def exit_process(error: LeaseLostError) -> None:
    """Ends the process at once, with exit status 79. For work that cannot stop by itself: `on_loss=exit_process`.

    On Linux, passing this very function as `on_loss` also sets kernel timers. They end the process by the lease's
    deadline, plus `on_loss_after`, even if no Python code can run, for example because a native call holds the GIL.
    """
    try:
        if HAS_KERNEL_TIMERS:
            # The write can still block, and it lets another thread take the GIL.
            start = _system.now()
            ExitTimers().set(start + _MESSAGE_SECONDS, start + 5 * _MESSAGE_SECONDS, writes_message=False)
        # `sys.stderr` has a lock, which a thread that is blocked on a full pipe holds.
        if select.select([], [2], [], 0)[1]:
            os.write(2, f"leasehold: {error}; this process ends now\n".encode(errors="replace")[:_MESSAGE_BYTES])
    finally:
        os._exit(EXIT_STATUS)


class ExitTimers:
    """Three POSIX timers on the clock of the leases. They need no GIL, and a forked process does not inherit them.

    The first lets the C library call `_exit(79)` on a thread of its own. That also works for the first process of a
    container, which ignores its own SIGKILL. The second sends SIGKILL, which also ends a stopped process.
    The third writes the reason shortly before. It has its own thread too, so a blocked write does not delay the exit.
    """

    def __init__(self) -> None:
        self._times = (math.inf, math.inf)
        self._timers: list[Any] = []
        try:
            # PyDLL keeps the GIL during its calls. Before version 2.34, glibc has the timers in librt.
            libc = ctypes.PyDLL(None)
            self._library = libc if hasattr(libc, "timer_create") else ctypes.PyDLL("librt.so.1")
            self._create(_SIGEV_THREAD, 0, libc._exit, EXIT_STATUS)
            self._create(_SIGEV_SIGNAL, signal.SIGKILL, None, 0)
            # The copy stays valid while the interpreter shuts down.
            libc.strdup.restype = ctypes.c_void_p
            self._create(_SIGEV_THREAD, 0, libc.warnx, libc.strdup(_TIMER_MESSAGE))
        except (OSError, AttributeError) as cause:
            for timer in self._timers:
                self._library.timer_delete(timer)
            raise LeaseholdError(
                "not_supported",
                "exit_process needs three kernel timers and the module ctypes; check `ulimit -i` and the thread limit",
            ) from cause

    def _create(self, notify: int, number: int, function: Any, argument: int) -> None:
        class SignalEvent(ctypes.Structure):
            _fields_ = [
                ("value", ctypes.c_void_p),
                ("number", ctypes.c_int),
                ("notify", ctypes.c_int),
                ("function", ctypes.c_void_p),
                ("attributes", ctypes.c_void_p),
                ("padding", ctypes.c_char * 64),
            ]

        timer = ctypes.c_void_p()
        event = SignalEvent(argument, number, notify, ctypes.cast(function, ctypes.c_void_p))
        if self._library.timer_create(time.CLOCK_BOOTTIME, ctypes.byref(event), ctypes.byref(timer)) != 0:
            raise OSError("timer_create failed")
        self._timers.append(timer)

    def set(self, exit_at: float, kill_at: float, writes_message: bool = True) -> None:
        """Sets the timers. Infinite times stop them."""
        if (exit_at, kill_at) == self._times:
            return
        # The exit is halfway between the loss policy and the kill, so the message never comes before the policy is due.
        message_at = exit_at - (kill_at - exit_at) / 2 if writes_message and kill_at < math.inf else math.inf
        for timer, at in zip(self._timers, (exit_at, kill_at, message_at)):
            # A struct itimerspec: no interval, and the time. Zero stops the timer.
            times = (ctypes.c_long * 4)(0, 0, *((0, 0) if at == math.inf else divmod(int(at * 1e9), 10**9)))
            if self._library.timer_settime(timer, _TIMER_ABSTIME, times, None) != 0:
                raise OSError("timer_settime failed")
        self._times = (exit_at, kill_at)
