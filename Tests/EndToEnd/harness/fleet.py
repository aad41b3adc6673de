"""Fleets of clients, nodes with a part of a processor, and a probe of their disk."""

import contextlib
import itertools
import json
import os
import pathlib
import signal
import statistics
import subprocess
import tempfile
import threading
import time

from harness import libraries, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.network import Names
from harness.timing import wait_for

#: One process needs three file descriptors for each of its clients.
CLIENTS_PER_PROCESS = 5_000
#: A leader hands over when its disk stalls for 250 ms. A probe can miss the beginning of the stall.
STALL_SECONDS = 0.2
#: What `relative_speed` has measured on the machine for which the fleets of the tests were sized.
REFERENCE_RENEWALS_PER_PROCESSOR_SECOND = 75_000
NO_VERDICT = "no verdict: the clients lack processor time"

#: What the clients of a fleet get as their endpoints.
ENDPOINT_FORMS = ["list", "one_name"]
#: Nodes without TLS need it in `--http-host`.
NAME = "nodes.example"


def fleet_line(cluster, form, **environment):
    """The command line of a fleet, with a form of `ENDPOINT_FORMS`. The name needs root, and a cluster with `same_ports`."""
    if form == "list":
        return CommandLine(cluster.binary, cluster.endpoints, **environment)
    # All clients get the addresses in the same order, so the resolver does not spread them.
    names = Names(cluster.directory, *(f"{node.host} {NAME}" for node in cluster.nodes.values()))
    return CommandLine(cluster.binary, f"{NAME}:{cluster.base + 1}", names.prefix, **environment)


class Fleet:
    """Clients that hold one lease each. It returns when all hold theirs."""

    def __init__(self, line, clients, ttl):
        self._benches = []
        for first in range(0, clients, CLIENTS_PER_PROCESS):
            flags = ["--connections", str(min(CLIENTS_PER_PROCESS, clients - first)), "--ttl", ttl, "--timeout", "60s"]
            bench = processes.start(
                [*line.prefix, line.binary, "bench", "fleet", *flags, "--duration", "86400s", "-o", "json"],
                env=line.environment,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                text=True,
            )
            self._benches.append(bench)
        for bench in self._benches:
            said = bench.stderr.readline()
            assert "hold their leases" in said, said
        self._start = (time.monotonic(), self._awake_seconds())

    def _awake_seconds(self):
        """For how long each process has run, or has waited for a processor."""
        fields = [pathlib.Path(f"/proc/{bench.pid}/schedstat").read_text().split() for bench in self._benches]
        return [(int(running) + int(waiting)) / 1e9 for running, waiting, _ in fields]

    def check_headroom(self):
        began, before = self._start
        share = max(new - old for old, new in zip(before, self._awake_seconds())) / (time.monotonic() - began)
        assert share < 0.5, f"{NO_VERDICT}: a process was busy for {share:.0%} of the time"

    def stop(self):
        """Returns the report of `leasehold bench`, for all processes together."""
        for bench in self._benches:
            bench.send_signal(signal.SIGTERM)
        reports = [json.loads(bench.communicate(timeout=60)[0]) for bench in self._benches]
        assert [bench.returncode for bench in self._benches] == [min(report["lost"], 1) for report in reports], "exit statuses"
        combine = {"clients": sum, "lost": sum, "dials": sum, "dials_max": max, "margin_ms_min": min}
        return {key: function(report[key] for report in reports) for key, function in combine.items()}


class HTTPFleet:
    """Clients of the Go library in `Lead`, each with its own address. They start within `seconds`."""

    #: A process has one thread. With more clients, their timers are late while all of them reconnect.
    _CLIENTS_PER_PROCESS = 500
    _networks = itertools.cycle(range(20, 250))

    def __init__(self, line, clients, seconds):
        self.clients = clients
        self._reports = {}
        program = libraries.fleet_program()
        for first in range(0, clients, self._CLIENTS_PER_PROCESS):
            count = min(self._CLIENTS_PER_PROCESS, clients - first)
            process = processes.start(
                [*line.prefix, program, f"-count={count}", f"-network={next(self._networks)}", f"-start={seconds}s"],
                env=line.environment | {"GOGC": "300", "GOMAXPROCS": "1"},
                stdout=subprocess.PIPE,
            )
            self._reports[process] = [{"held": 0, "lost": 0, "dials": 0, "delay": 0}]
            threading.Thread(target=self._read, args=[process], daemon=True).start()

    def _read(self, process):
        with process.stdout:
            for line in process.stdout:
                self._reports[process].append(json.loads(line))

    def _total(self, key):
        for process, reports in self._reports.items():
            assert process.poll() is None, "a client has failed"
            delay = max(report["delay"] for report in reports)
            assert delay < 2, f"{NO_VERDICT}: a timer was {delay:.1f} s late"
        return sum(reports[-1][key] for reports in self._reports.values())

    @property
    def held(self):
        return self._total("held")

    @property
    def lost(self):
        return self._total("lost")

    @property
    def dials(self) -> int:
        return self._total("dials")

    def await_all(self, seconds):
        """Waits until all clients hold their leases, and returns how long that took."""
        began = time.monotonic()
        while self.held < self.clients:
            assert time.monotonic() - began < seconds, f"{self.held} of {self.clients} clients hold after {seconds} s"
            time.sleep(0.5)
        return time.monotonic() - began

    def stop(self):
        for process in self._reports:
            process.kill()


def relative_speed(stage):
    """How many renewals a node of this machine serves with some processor time, relative to the reference."""
    cluster = Cluster(stage, "speed", nodes=1)
    node = cluster.start()
    line, rates = CommandLine(stage.binary, cluster.endpoints), []
    # Single measurements differ by a third, and so can the speed during a test. The fleets must fit the slower periods.
    for _ in range(7):
        before = processes.processor_seconds(node)
        result = line.value(None, "bench", "renew", "--connections", "256", "--duration", "2s")
        rates.append(result["ops"] / (processes.processor_seconds(node) - before))
    node.kill()
    return statistics.quantiles(rates)[0] / REFERENCE_RENEWALS_PER_PROCESSOR_SECOND


class SlowNodes(contextlib.ExitStack):
    """Runs the nodes of a cluster with a limit on processor time, until the end of the block. Needs root."""

    def __init__(self, cluster, cores):
        super().__init__()
        self.cluster = cluster
        self._cores = cores
        self._groups = {}

    def __enter__(self):
        with contextlib.ExitStack() as cleanup:
            for number in self.cluster.nodes:
                self._groups[number] = cleanup.enter_context(control_group(number, "cpu", "cfs_quota_us", _quota(self._cores)))
            cleanup.callback(lambda: [node.kill() for node in self.cluster.running])
            for node in self.cluster.nodes.values():
                self.start(node)
            self.cluster.init()
            self.cluster.ready(60)
            self.push(cleanup.pop_all())
        return self

    def start(self, node):
        node.start(before=self._groups[node.id][1])

    def cpu_seconds(self) -> float:
        """The CPU time that the running nodes have used together."""
        return sum(map(processes.processor_seconds, self.cluster.running))

    def set_cores(self, cores):
        for group, _ in self._groups.values():
            file = group / "cpu.max" if (group / "cpu.max").exists() else group / "cpu.cfs_quota_us"
            file.write_text(str(_quota(cores)))


def _quota(cores):
    """Microseconds in each period of 100 ms."""
    return round(cores * 100_000)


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
    with control_group(name, "cpu", "cfs_quota_us", _quota(cores)) as (_, enter):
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
