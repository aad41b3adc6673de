"""Moves the wall clock and the boot clock of one process."""

import platform
import struct

import pytest

from harness import processes
from harness.paths import PROGRAMS


def with_faketime(*variables):
    """The command that runs a program with libfaketime, which can also set a clock back or change its rate."""
    return ["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1", *variables]


class ShiftedClocks:
    """`prefix` is the command that runs a program with these clocks. Its monotonic clock and its timers are unchanged."""

    def __init__(self, stage):
        if platform.machine() != "x86_64":
            pytest.skip("shift-clocks.c supports only x86-64")
        program, self._file = f"{stage.directory}/shift-clocks", f"{stage.directory}/clock-shift"
        status, _, error = processes.run(["clang", "-O", "-o", program, PROGRAMS / "shift-clocks.c"], 60)
        assert status == 0, error
        open(self._file, "wb").close()
        self.set(0)
        self.prefix = [program, self._file]

    def set(self, seconds):
        with open(self._file, "r+b") as file:
            file.write(struct.pack("q", seconds))
