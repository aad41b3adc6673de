"""Runs Debian's cron and `leasehold run --schedule` at chosen times. Times are Unix seconds."""

import dataclasses
import datetime
import itertools
import json
import os
import pathlib
import re
import shutil
import tempfile
import time
import zoneinfo

import pytest

from harness import packages, processes
from harness.paths import BUILD, PROGRAMS

#: Hides the crontabs of the host, and the lock file of its cron.
_BOOT = """
mount --bind "$1" /etc
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/spool
mkdir -p /var/spool/cron/crontabs
mount --bind /etc/spool /var/spool/cron/crontabs
shift
exec env -i "$@"
"""
#: Has the time of the cron that has started a job.
CLOCK_FILE = "/run/clock"
_MAX_PERIOD = 366 * 86_400
#: All that Debian's cron sets, apart from HOME and the variables of the crontab.
ENVIRONMENT = {"LOGNAME": "ana", "PATH": "/usr/bin:/bin", "SHELL": "/bin/sh"}


def cronjob_command(manifest):
    """The command of a CronJob, with the values of its YAML anchors."""
    anchors = dict(re.findall(r'&(\w+) "?([^"\n]+)', manifest))
    command = re.search(r"command: (\[.*?\])", manifest, re.DOTALL)[1]
    return json.loads(re.sub(r"\*(\w+)", lambda alias: json.dumps(anchors[alias[1]]), command))


def without_late_warning(output):
    """An example with a fixed schedule starts late at most times of the day."""
    return re.sub(r"(?m)^leasehold: this run of \S+ has started at .*\n", "", output)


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


def clock_at(step_clock, second):
    """The variables that stop a program's wall clock at this time."""
    return {"LD_PRELOAD": step_clock, "STEP_CLOCK_START": str(second)}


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
        clock = clock_at(step_clock, start.second)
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


def _skip_without_namespaces():
    if os.geteuid() != 0 or processes.run(["unshare", "--mount", "--pid", "--fork", "--mount-proc", "true"], 20)[0] != 0:
        pytest.skip("needs root, and the right to create mount and PID namespaces")


class Machine:
    """A machine with its own /etc, crontabs and processes, whose only user is root. It changes nothing on the host.

    It has no /etc/localtime if `zone` is None.
    """

    def __init__(self, stage, zone):
        _skip_without_namespaces()
        directory = pathlib.Path(tempfile.mkdtemp(prefix="machine-", dir=stage.directory))
        self.etc, self.home, self._programs = directory / "etc", directory / "home", directory / "bin"
        for each in (self.home, self._programs, *(self.etc / name for name in ("pam.d", "cron.d", "spool"))):
            each.mkdir(parents=True)
        (self._programs / "leasehold").symlink_to(stage.binary)
        self.write("passwd", [f"root:x:0:0::{self.home}:/bin/sh"])
        self.write("group", ["root:x:0:"])
        self.write("pam.d/cron", [f"{kind} required pam_permit.so" for kind in ("auth", "account", "session")])
        shutil.copy("/etc/ld.so.cache", self.etc)
        if zone:
            shutil.copy(f"/usr/share/zoneinfo/{zone}", self.etc / "localtime")
        self._boot = ["unshare", "--mount", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", _BOOT, "sh", self.etc]

    def write(self, name, lines):
        """Writes a file below /etc."""
        (self.etc / name).write_text("".join(f"{line}\n" for line in lines))
        (self.etc / name).chmod(0o644)

    def shell(self, script):
        """Runs commands in root's home. Returns the exit status, standard output and standard error."""
        variables = [f"PATH={self._programs}:{BUILD}/cron:/usr/bin:/bin", f"HOME={self.home}"]
        return processes.run([*self._boot, *variables, "sh", "-c", script], 60, cwd=self.home)

    def cron_command(self, step_clock, first, last, pauses=True):
        """The command that runs Debian's cron from `first` through `last`. A minute lasts until all its jobs have ended."""
        # Cron wakes one second after each minute, and runs nothing in the minute in which it starts.
        clock = {"START": first // 60 * 60 - 59, "END": last + 1, "FILE": CLOCK_FILE, "MIN_SLEEP": 0 if pauses else 60}
        variables = [f"LD_PRELOAD={step_clock}", *(f"STEP_CLOCK_{key}={value}" for key, value in clock.items())]
        return [*self._boot, *variables, "TZ=:/etc/localtime", packages.cron_program(), "-f", "-L", "0"]

    def run_cron(self, step_clock, first, last, pauses=True):
        status, _, error = processes.run(self.cron_command(step_clock, first, last, pauses), 600)
        assert status == 0, error


class Cron:
    """Debian's cron, on a new `Machine` for each run."""

    def __init__(self, stage, step_clock):
        _skip_without_namespaces()
        self._stage = stage
        self._step_clock = step_clock
        #: The beginning of a crontab's command whose program sees the clock of cron.
        self.with_clock = f"LD_PRELOAD={step_clock} STEP_CLOCK_START=$(cat {CLOCK_FILE})"

    def run(self, entries, zone, first, last, pauses=True):
        """Runs pairs of an expression and a command from `first` through `last`. Returns the times of each entry's firings.

        When cron catches up with a skipped hour, it pauses for 10 s between the minutes that have jobs. Without `pauses`, that
        takes no time. If cron refuses one expression, it ignores all entries.
        """
        machine = Machine(self._stage, zone)
        log = machine.home / "firings"
        log.touch()
        crontab = [
            f"{expression} root echo {number} $(cat {CLOCK_FILE}) >>{log}; {command}"
            for number, (expression, command) in enumerate(entries)
        ]
        machine.write("crontab", ['MAILTO=""', *crontab])
        machine.run_cron(self._step_clock, first, last, pauses)
        firings = [[] for _ in entries]
        for number, second in map(str.split, log.read_text().splitlines()):
            firings[int(number)].append(int(second))
        return firings

    def minutes(self, expressions, zone, first, last):
        """Returns the minutes in which cron fires for each expression."""
        firings = self.run(list(zip(expressions, itertools.repeat("true"))), zone, first, last, pauses=False)
        return [sorted({second // 60 * 60 for second in seconds}) for seconds in firings]
