"""Fleets of clients, nodes with a part of a processor, and a probe of their disk."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import tempfile
import threading
import time

from harness import processes
from harness.timing import wait_for

#: One process needs three file descriptors for each of its clients.
CLIENTS_PER_PROCESS = 5_000
#: A leader hands over when its disk stalls for 250 ms. A probe can miss the beginning of the stall.
STALL_SECONDS = 0.2


class Fleet:
    """Clients that hold one lease each. It returns when all hold theirs."""

    def __init__(self, line, clients, ttl):
        self._benches = []
        for first in range(0, clients, CLIENTS_PER_PROCESS):
            flags = ["--connections", str(min(CLIENTS_PER_PROCESS, clients - first)), "--ttl", ttl, "--timeout", "60s"]
            bench = processes.start(
                [line.binary, "bench", "fleet", *flags, "--duration", "86400s", "-o", "json"],
                env=line.environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )
            self._benches.append(bench)
        for bench in self._benches:
            said = bench.stderr.readline()
            assert "hold their leases" in said, said

    def stop(self):
        """Returns the report of `leasehold bench`, for all processes together."""
        for bench in self._benches:
            bench.send_signal(signal.SIGTERM)
        reports = [json.loads(bench.communicate(timeout=60)[0]) for bench in self._benches]
        assert [bench.returncode for bench in self._benches] == [min(report["lost"], 1) for report in reports], "exit statuses"
        combine = {"clients": sum, "lost": sum, "dials": sum, "dials_max": max, "margin_ms_min": min}
        return {key: function(report[key] for report in reports) for key, function in combine.items()}


@contextlib.contextmanager
def control_group(name, controller, old_file, limit):
    """A control group with a limit, as of a container. Yields its path, and the words that run a command in it.

    `old_file` takes the limit in cgroup v1. It needs root. The processes in it must end with the block.
    """
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    old = [path for _, controllers, path in lines if controller in controllers.split(",")]
    # With cgroup v2, only the root may have both processes and groups with limits.
    group = pathlib.Path(f"/sys/fs/cgroup/{controller}{old[0]}" if old else "/sys/fs/cgroup") / f"leasehold-{os.getpid()}-{name}"
    group.mkdir()
    try:
        (group / f"{controller}.{old_file if old else 'max'}").write_text(str(limit))
        yield group, ["sh", "-c", f'echo 0 >{group}/cgroup.procs && exec "$@"', "sh"]
    finally:
        wait_for(lambda: not (group / "cgroup.procs").read_text(), 60, "the end of the processes in a control group")
        group.rmdir()


@contextlib.contextmanager
def processor_limit(name, cores):
    """A control group with a limit on processor time. Yields the words that run a command in it."""
    # Microseconds in each period of 100 ms.
    with control_group(name, "cpu", "cfs_quota_us", round(cores * 100_000)) as (_, enter):
        yield enter


@contextlib.contextmanager
def disk_stalls(directory):
    """Syncs a file every 25 ms, outside the limits of the nodes. Yields a list that gets the seconds of each stall."""
    stalls, is_over = [], threading.Event()

    def probe():
        with tempfile.TemporaryFile(dir=directory) as file:
            while not is_over.wait(0.025):
                began = time.monotonic()
                os.pwrite(file.fileno(), b"x", 0)
                os.fdatasync(file.fileno())
                if (seconds := time.monotonic() - began) >= STALL_SECONDS:
                    stalls.append(round(seconds, 3))

    thread = threading.Thread(target=probe)
    thread.start()
    try:
        yield stalls
    finally:
        is_over.set()
        thread.join()
