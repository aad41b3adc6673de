"""Runs Debian's cron and `leasehold run --schedule` at chosen times. Times are Unix seconds."""

import dataclasses
import datetime
import itertools
import os
import pathlib
import shutil
import tempfile
import time
import zoneinfo

import pytest

from harness import packages, processes
from harness.paths import PROGRAMS

#: Hides the crontabs of the host, and the lock file of its cron.
_BOOT = """
mount --bind "$1" /etc
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/spool
mkdir -p /var/spool/cron/crontabs
shift
exec env -i "$@"
"""
_CLOCK_FILE = "/run/clock"
_MAX_PERIOD = 366 * 86_400
#: All that Debian's cron sets, apart from HOME and the variables of the crontab.
ENVIRONMENT = {"LOGNAME": "ana", "PATH": "/usr/bin:/bin", "SHELL": "/bin/sh"}


def command_of(crontab):
    """The command in the last line of a printed crontab. It gets a rare schedule, so that its occurrence outlasts the test."""
    schedule, command = crontab.splitlines()[-1].split("  ", 1)
    assert "%" not in command, "cron ends a command at a percent sign"
    assert f"--schedule '{schedule}'" in command, "the line and its flag must have the same schedule"
    return command.replace(schedule, "0 0 29 2 *")


def unix_time(text):
    """Reads a time with an offset, such as an occurrence."""
    return int(datetime.datetime.fromisoformat(text).timestamp())


def occurrence_at(second, zone):
    local = datetime.datetime.fromtimestamp(second, zoneinfo.ZoneInfo(zone))
    return local.isoformat(timespec="minutes").replace("+00:00", "Z")


def build_step_clock(stage):
    """Returns the path of the library that sets the wall clock. Unlike libfaketime, it leaves all timers alone."""
    library = f"{stage.directory}/step-clock.so"
    status, _, error = processes.run(["clang", "-O", "-shared", "-fPIC", "-o", library, PROGRAMS / "step-clock.c"], 60)
    assert status == 0, error
    return library


@dataclasses.dataclass(frozen=True)
class Start:
    """A start of a job, at which the wall clock shows `second`."""

    expression: str
    zone: str
    second: int

    def __str__(self):
        return f"{self.expression!r} in {self.zone} at {occurrence_at(self.second, self.zone)} and {self.second % 60} s"


@dataclasses.dataclass(frozen=True)
class Run:
    """What a start tells its command and the cluster."""

    occurrence: str
    period_seconds: int
    #: Spelled like an occurrence.
    next_run: str


def expected_run(start, firings):
    """Applies the rules of the manual to the firings of a scheduler, which must include two after the start."""
    previous = max((firing for firing in firings if firing <= start.second), default=0)
    later = sorted({firing for firing in firings if firing > start.second})
    is_early = later[0] - start.second <= min((later[0] - previous) / 10, 60)
    current, following = later[:2] if is_early else (previous, later[0])
    return Run(occurrence_at(current, start.zone), min(following - current, _MAX_PERIOD), occurrence_at(following, start.zone))


def observe_runs(line, step_clock, prefix, starts):
    """Runs a new job for each start. Returns the `Run` of each, or None if its schedule was refused."""
    results = {}
    for number, start in enumerate(starts):
        name = f"{prefix}{number}"
        flags = ["--schedule", start.expression, "--zone", start.zone]
        clock = {"LD_PRELOAD": step_clock, "STEP_CLOCK_START": str(start.second)}
        began = time.time()
        command = [line.binary, "run", name, *flags, "--", "printenv", "LEASE_OCCURRENCE"]
        status, output, error = processes.run(command, 30, env=line.environment | clock)
        assert status in (0, 64), f"{start}: {error}"
        results[name] = (output.strip(), began, time.time()) if status == 0 else None
    jobs = {job["name"]: job for job in line.value(None, "job", "list", prefix)}

    def run_of(name, start):
        occurrence, began, ended = results[name]
        # The node has added the stated time to its own wall clock, at some moment of a run that took less than a minute.
        # One second on either side covers the rounding of both clocks.
        latest = start.second + jobs[name]["next_run_at_ms"] / 1000 - began + 1
        minute, excess = divmod(latest, 60)
        assert excess <= ended - began + 2, f"{start}: the next run is not due at a whole minute"
        return Run(occurrence, jobs[name]["period_ms"] / 1000, occurrence_at(60 * minute, start.zone))

    return [run_of(name, start) if results[name] else None for name, start in zip(results, starts)]


class Cron:
    """Debian's cron, in namespaces of its own. It changes nothing on the host."""

    def __init__(self, stage, step_clock):
        if os.geteuid() != 0 or processes.run(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "true"], 20)[0] != 0:
            pytest.skip("cron needs root, and the right to create mount and PID namespaces")
        self._program = packages.cron_program()
        self._directory = stage.directory
        self._step_clock = step_clock
        #: The beginning of a crontab's command whose program sees the clock of cron.
        self.with_clock = f"LD_PRELOAD={step_clock} STEP_CLOCK_START=$(cat {_CLOCK_FILE})"

    def run(self, entries, zone, first, last, pauses=True):
        """Runs pairs of an expression and a command from `first` through `last`. Returns the times of each entry's firings.

        When cron catches up with a skipped hour, it pauses for 10 s between the minutes that have jobs. Without `pauses`, that
        takes no time. If cron refuses one expression, it ignores all entries.
        """
        etc = pathlib.Path(tempfile.mkdtemp(prefix="cron-", dir=self._directory))
        log = etc / "firings"
        crontab = [
            f"{expression} root echo {number} $(cat {_CLOCK_FILE}) >>{log}; {command}"
            for number, (expression, command) in enumerate(entries)
        ]
        files = {
            "crontab": ['MAILTO=""', *crontab],
            "passwd": ["root:x:0:0::/:/bin/sh"],
            "group": ["root:x:0:"],
            "pam.d/cron": [f"{kind} required pam_permit.so" for kind in ("auth", "account", "session")],
            log.name: [],
        }
        (etc / "pam.d").mkdir()
        (etc / "cron.d").mkdir()
        for name, lines in files.items():
            (etc / name).write_text("".join(f"{line}\n" for line in lines))
            (etc / name).chmod(0o644)
        shutil.copy(f"/usr/share/zoneinfo/{zone}", etc / "localtime")
        shutil.copy("/etc/ld.so.cache", etc)
        # Cron wakes one second after each minute, and runs nothing in the minute in which it starts.
        clock = {"START": first // 60 * 60 - 59, "END": last + 1, "FILE": _CLOCK_FILE, "MIN_SLEEP": 0 if pauses else 60}
        variables = [f"LD_PRELOAD={self._step_clock}", *(f"STEP_CLOCK_{key}={value}" for key, value in clock.items())]
        boot = ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", _BOOT, "sh", etc]
        status, _, error = processes.run([*boot, *variables, "TZ=:/etc/localtime", self._program, "-f", "-L", "0"], 600)
        assert status == 0, error
        firings = [[] for _ in entries]
        for number, second in map(str.split, log.read_text().splitlines()):
            firings[int(number)].append(int(second))
        return firings

    def minutes(self, expressions, zone, first, last):
        """Returns the minutes in which cron fires for each expression."""
        firings = self.run(list(zip(expressions, itertools.repeat("true"))), zone, first, last, pauses=False)
        return [sorted({second // 60 * 60 for second in seconds}) for seconds in firings]
