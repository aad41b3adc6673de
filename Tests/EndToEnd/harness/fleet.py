"""Fleets of clients, and nodes with a part of a processor."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess

from harness import processes

#: One process needs three file descriptors for each of its clients.
CLIENTS_PER_PROCESS = 5_000


class Fleet:
    """Clients that hold one lease each. It returns when all hold theirs."""

    def __init__(self, line, clients, ttl):
        self._benches = []
        for first in range(0, clients, CLIENTS_PER_PROCESS):
            flags = ["--connections", str(min(CLIENTS_PER_PROCESS, clients - first)), "--ttl", ttl, "--timeout", "60s"]
            bench = processes.start(
                [line.binary, "bench", "--workload", "fleet", *flags, "--seconds", "86400", "-o", "json"],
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
        combine = {"clients": sum, "lost": sum, "dials": sum, "dials_max": max, "margin_ms_min": min}
        return {key: function(report[key] for report in reports) for key, function in combine.items()}


@contextlib.contextmanager
def processor_limit(name, cores):
    """A control group with a limit on processor time, as of a container. Yields the words that run a command in it.

    It needs root. The processes in it must have ended before the end of the block.
    """
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    old = [path for _, controllers, path in lines if "cpu" in controllers.split(",")]
    # With cgroup v2, only the root may have both processes and groups with limits.
    group = pathlib.Path(f"/sys/fs/cgroup/cpu{old[0]}" if old else "/sys/fs/cgroup") / f"leasehold-{os.getpid()}-{name}"
    group.mkdir()
    try:
        # Microseconds in each period of 100 ms.
        (group / ("cpu.cfs_quota_us" if old else "cpu.max")).write_text(str(round(cores * 100_000)))
        yield ["sh", "-c", f'echo 0 >{group}/cgroup.procs && exec "$@"', "sh"]
    finally:
        group.rmdir()
