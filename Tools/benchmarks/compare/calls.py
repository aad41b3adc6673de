"""Times the calls that programs make, in each language, beside the clients of etcd and ZooKeeper, in zones.

A driver is a process that uses one client. The clients of Leasehold connect to LEASEHOLD_ENDPOINTS, and all others to ENDPOINT,
which is a follower. If LEASEHOLD_TLS is set, it is the certificate folder. A driver reads requests until its input ends:

    prepare CALL SIZE NAME …    Replaces the callers with one for each name, and acquires what they must hold.
    measure SECONDS             Lets all callers repeat their call for that long, and at least once. Prints the elapsed
                                seconds divided by the number of calls.

`call_report.rows` lists the calls, and README.md says what they do. After an error, a driver exits.
"""

import argparse
import contextlib
import itertools
import os
import re
import signal
import subprocess
import time
from collections.abc import Iterator

import call_drivers
import call_report
import scenarios
from call_drivers import Driver
from call_report import COMMAND_LINE, LANGUAGES, Row
from clusters import NODES, START_SECONDS, Cluster, Leasehold, ZooKeeper
from harness.command_line import CommandLine
from harness.timing import wait_for
from scenarios import Client, Lab, say
from zones import Zones

STAGES = ("empty", "lists", "backup")
#: The duration of a round, as a share of `--seconds`. The part has about 200 combinations of a row and a client.
ROUND = 1 / 4
#: After so many seconds of calls, Leasehold's libraries have moved to the leader, and Node.js has optimized their code.
WARM_UP = 4
#: After this many seconds beyond its round, a driver counts as hung.
PATIENCE = 120

Figures = Iterator[tuple[str, dict[str, float]]]
name_numbers = itertools.count(1)


def selected_rows(options: argparse.Namespace, stage: str) -> dict[str, list[Row]]:
    """Returns the rows of each language that has any."""
    rows = [row for row in call_report.rows(options.leases) if row.stage == stage]
    found = {
        language: [row for row in rows if language in row.languages and re.search(options.calls, row.key(language))]
        for language in LANGUAGES
    }
    return {language: rows for language, rows in found.items() if rows}


def count_rows(options: argparse.Namespace) -> int:
    return sum(len(rows) for stage in STAGES for rows in selected_rows(options, stage).values())


def systems_of(lab: Lab, language: str, stage: str) -> list[str]:
    """ZooKeeper lists only names, and has no command for a lock or a backup."""
    return [name for name in lab.names if name != ZooKeeper.name or (stage == "empty" and language != COMMAND_LINE)]


def list_prefix(size: int) -> str:
    return f"list/{size}/"


class Session(contextlib.AbstractContextManager):
    """A running driver, and its cluster."""

    def __init__(self, driver: Driver, cluster: Cluster, lan: Zones, is_library: bool) -> None:
        self.cluster, self.command = cluster, driver.command
        leader, *followers = cluster.roles()
        variables = {name: value for name, value in os.environ.items() if not name.startswith(("LEASEHOLD_", "ETCDCTL_"))}
        variables |= driver.variables | {"ENDPOINT": cluster.endpoints(followers[:1])}
        if cluster.identity:
            variables["LEASEHOLD_TLS"] = cluster.identity
        if isinstance(cluster, Leasehold):
            # The command line gets one endpoint, as etcdctl does.
            variables["LEASEHOLD_ENDPOINTS"] = cluster.endpoints_with_both_ports(followers if is_library else followers[:1])
        self.options = {"env": variables, "cwd": cluster.folder}
        if not (is_library and isinstance(cluster, Leasehold)):
            self.client = Client(self.command, **self.options)
            return
        # A library picks its first node at random. It must begin at a follower like the peers, but may move later.
        with lan.refusing_clients(cluster.machines[leader]):
            all_nodes = {"LEASEHOLD_ENDPOINTS": cluster.endpoints_with_both_ports(NODES)}
            self.client = Client(self.command, env=variables | all_nodes, cwd=cluster.folder)
            self.prepare(Row("Warm-up", "lock", callers=32))
            self.measure(0)
        self.measure(WARM_UP)

    def __exit__(self, *failure: object) -> None:
        with self.client:
            if not any(failure):
                # Leases that were left to expire would be work for the nodes during later rows.
                self.client.process.stdin.close()
                assert self.client.process.wait(PATIENCE) == 0, f"a driver has failed at its end: {self.command}"

    def prepare(self, row: Row) -> None:
        name = f"call-{next(name_numbers)}"
        if row.call == "list":
            names = [list_prefix(row.size)]
        elif row.call == "queue":
            names = [name] * row.callers
        else:
            names = [f"{name}-{caller}" for caller in range(row.callers)]
        self.row, self.preparation = row, f"prepare {row.call} {row.size} {' '.join(names)}\n"
        self.client.process.stdin.write(self.preparation)

    def measure(self, seconds: float) -> float:
        """Returns the seconds for one call."""
        if not self.row.starts_driver and self.row.call != "backup":
            return self.ask(seconds)
        times: list[float] = []
        while not times or (self.row.starts_driver and sum(times) < seconds):
            times.append(self.time_new_driver() if self.row.starts_driver else self.time_backup())
        return sum(times) / len(times)

    def ask(self, seconds: float) -> float:
        with kills_if_hung(self.client.process, seconds + PATIENCE):
            return self.client.report(f"measure {seconds}")

    def time_backup(self) -> float:
        # A node of Leasehold takes at most one requested snapshot in a second.
        time.sleep(1.2)
        # Without a change, a node could send the snapshot of the previous backup.
        wait_for(lambda: self.cluster.try_write(NODES[0]), START_SECONDS, f"a write to {self.cluster.name}")
        return self.ask(0)

    def time_new_driver(self) -> float:
        # `processes.start` forks this large process, which would add milliseconds.
        began = time.perf_counter()
        driver = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True, **self.options)
        with kills_if_hung(driver, PATIENCE):
            driver.communicate(f"{self.preparation}measure 0\n")
            elapsed = time.perf_counter() - began
        assert driver.returncode == 0, f"a driver has failed: {self.command}"
        return elapsed


@contextlib.contextmanager
def kills_if_hung(process: subprocess.Popen, seconds: float) -> Iterator[None]:
    """A timeout of `subprocess` would poll, and so add to the measured time."""
    signal.signal(signal.SIGALRM, lambda *_: process.kill())
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


@contextlib.contextmanager
def sleeping_processes(count: int) -> Iterator[None]:
    """They wait for the end of their input, so they cannot outlive this program."""
    script = 'exec 3<&0; for _ in $(seq "$0"); do cat <&3 & done; echo true; wait'
    with Client(["sh", "-ec", script, str(count)]) as shell:
        shell.expect(True)
        yield
        shell.process.communicate()


def allow_backups(cluster: Leasehold) -> None:
    line = CommandLine(cluster.program, cluster.native_endpoints(), LEASEHOLD_TLS=f"{cluster.certificates}/admin-ana")
    line.value(None, "rule", "add", "client/load", "backup")


def prepare_stage(cluster: Cluster, stage: str, languages: dict[str, list[Row]]) -> None:
    if stage != "empty":
        for size in {row.size for rows in languages.values() for row in rows}:
            scenarios.fill(cluster, cluster.roles()[0], size, list_prefix(size))
    if stage == "backup" and isinstance(cluster, Leasehold):
        allow_backups(cluster)


def measure_row(row: Row, key: str, sessions: list[Session], options: argparse.Namespace) -> Figures:
    seconds = options.seconds * ROUND * row.weight
    with sleeping_processes(row.sleepers):
        for session in sessions:
            session.prepare(row)
            session.measure(seconds / 2)
        for session in scenarios.in_turns(sessions, options):
            yield session.cluster.name, {key: session.measure(seconds)}


def calls(lab: Lab, options: argparse.Namespace) -> Figures:
    stages = {stage: languages for stage in STAGES if (languages := selected_rows(options, stage))}
    needed = {(language, system) for stage in stages for language in stages[stage] for system in systems_of(lab, language, stage)}
    drivers = {pair: call_drivers.build(lab, *pair) for pair in sorted(needed)}
    progress, total = itertools.count(1), count_rows(options)
    for stage, languages in stages.items():
        say(f"Starting the clusters: {stage}")
        (lab.folder / stage).mkdir()
        with lab.in_zones(systems_of(lab, LANGUAGES[0], stage), lab.folder / stage) as (lan, clusters):
            for cluster in clusters:
                prepare_stage(cluster, stage, languages)
            for language, rows in languages.items():
                with contextlib.ExitStack() as cleanup:
                    sessions = [
                        cleanup.enter_context(Session(drivers[language, cluster.name], cluster, lan, language != COMMAND_LINE))
                        for cluster in clusters
                        if cluster.name in systems_of(lab, language, stage)
                    ]
                    for row in rows:
                        say(f"-- Row {next(progress)} of {total}")
                        yield from measure_row(row, row.key(language), sessions, options)
