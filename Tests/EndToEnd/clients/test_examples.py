"""The programs in `Tools/examples`. Their TTL is 2 s, and that of the worker 15 s."""

import os
import signal
import subprocess
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say, wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "examples", nodes=1)
    cluster.start()
    return cluster


class Program:
    """A running example and its output."""

    def __init__(self, cluster, *words, product="leasehold-examples", before=()):
        self.path = f"{cluster.directory}/{'-'.join(words[:1])}-{time.monotonic_ns()}"
        binary = f"{os.path.dirname(cluster.binary)}/{product}"
        self.process = processes.start(
            [*before, binary, *words],
            stdout=open(self.path, "wb"),
            stderr=open(f"{self.path}.log", "wb"),
            env=dict(os.environ, LEASEHOLD_ENDPOINTS=cluster.endpoints),
        )

    @property
    def pid(self):
        return self.process.pid

    def said(self, words):
        """The number of lines that contain these words."""
        with open(self.path, encoding="utf-8") as file:
            return sum(words in line for line in file)

    def waits_for(self, words, seconds, count=1):
        """Waits until enough lines contain the words."""
        wait_for(lambda: self.said(words) >= count, seconds, f"{count} lines with '{words}' from an example ({self.path})")

    def end(self, number=signal.SIGTERM):
        """Sends a signal and waits for the end. After SIGTERM the exit status must be 0."""
        self.process.send_signal(number)
        status = self.process.wait(timeout=30)
        processes.forget(self.process)
        assert status == (0 if number == signal.SIGTERM else -number), "exit status of an example"


def lines(path):
    """The token, process and time of each line in a fenced file, and its further numbers."""
    with open(path, encoding="utf-8") as file:
        rows = [line.split() for line in file.read().split("\n")[1:-1]]
    return [(int(token), int(pid), float(at), *map(int, more)) for token, pid, at, *more in rows]


def test_cron_job_moves_on_when_its_instance_is_killed_or_stopped(stage, cluster):
    path = f"{cluster.directory}/cron.txt"
    instances = {program.pid: program for program in (Program(cluster, "cron", path) for _ in range(3))}
    for program in instances.values():
        # By then it handles SIGTERM.
        program.waits_for("waits for its turn", 30)

    def worker(other_than=None):
        found = os.path.exists(path) and lines(path)
        return found and found[-1][1] != other_than and found[-1][1]

    took = []
    for number in (signal.SIGKILL, signal.SIGTERM):
        last = wait_for(worker, 30, "a line of the job")
        began = boot_time()
        instances.pop(last).end(number)
        wait_for(lambda last=last: worker(last), 30, "another instance of the job")
        took.append(boot_time() - began)
    for program in instances.values():
        program.end()
    found = lines(path)
    assert [token for token, _, _ in found] == sorted(token for token, _, _ in found), "order of the job's tokens"
    assert len({(token, pid) for token, pid, _ in found}) == 3, "instances that ran the job"
    say(f"cron: another instance took over {took[0]:.1f} s after SIGKILL and {took[1]:.1f} s after SIGTERM")


def test_partitions_are_divided_equally_among_the_running_instances(stage, cluster):
    directory = f"{cluster.directory}/partitions"

    def shares():
        """The number of partitions of each instance, according to the lines of the last second."""
        found = {}
        for number in range(6):
            path = f"{directory}/partition-{number}"
            written = os.path.exists(path) and lines(path)
            last = written and written[-1]
            if last and time.time() - last[2] < 1:
                found[last[1]] = found.get(last[1], 0) + 1
        return sorted(found.values())

    programs = []
    for wanted in ([6], [3, 3], [2, 2, 2]):
        programs.append(Program(cluster, "partitions", directory))
        wait_for(lambda wanted=wanted: shares() == wanted, 30, f"shares of {wanted}", interval=0.1)
    programs.pop(0).end()
    wait_for(lambda: shares() == [3, 3], 30, "equal shares after one instance has stopped", interval=0.1)
    for program in programs:
        program.end()
    for number in range(6):
        offsets = [line[3] for line in lines(f"{directory}/partition-{number}")]
        assert sorted(set(offsets)) == list(range(offsets[-1] + 1)), "a message was skipped"
        assert offsets == sorted(offsets), "an owner did not continue at the saved offset"


@pytest.mark.parametrize(
    ("count", "workers"), [(32, 7), pytest.param(4096, 256, marks=[pytest.mark.nightly, pytest.mark.timeout(300)])]
)
def test_worker_that_joins_or_leaves_moves_only_its_share(stage, count, workers):
    cluster = Cluster(stage, "moves", nodes=3)
    cluster.start()
    program = Program(cluster, "moves", str(count), str(workers))
    assert program.process.wait(timeout=240) == 0, "exit status of the measurement"
    processes.forget(program.process)
    with open(program.path, encoding="utf-8") as file:
        steps = [line.split(maxsplit=1)[1].strip() for line in file]
    say(f"{count} partitions on {workers} workers: {'; '.join(steps)}")
    shares = (count // (workers + 1), -(-count // (workers + 1)))
    assert [any(f" with {share} moves" in step for share in shares) for step in steps[1:]] == [True, True], steps


def test_two_upgrades_at_once_take_down_one_member_at_a_time(stage, cluster):
    members = [Program(cluster, "service") for _ in range(3)]
    for member in members:
        member.waits_for("sees 3", 30)
    drains = [Program(cluster, "upgrade") for _ in range(2)]
    for drain in drains:
        assert drain.process.wait(timeout=60) == 0, "exit status of an upgrade"
        processes.forget(drain.process)
    for member in members:
        member.waits_for("serves as version 2", 30)
        with open(member.path, encoding="utf-8") as file:
            seen = [int(line.split()[2].rstrip(":")) for line in file if " sees " in line]
        after = seen[seen.index(3) :]
        assert min(after) >= 2, f"numbers of available members during the upgrades: {after}"
    for member in members:
        member.end()


def test_resource_rejects_the_write_of_a_paused_writer(stage, cluster):
    program = Program(cluster, "paused-writer", f"{cluster.directory}/ledger.txt")
    assert program.process.wait(timeout=40) == 0, "exit status of paused-writer"
    processes.forget(program.process)
    assert program.said("is rejected: token") == 1, "rejected writes"


def test_worker_releases_its_lease_at_sigterm(stage, cluster, line):
    def holder():
        holders = line.value(None, "get", "workers/invoices")["holders"]
        return int(holders[0]["holder"].rsplit(":", 1)[1]) if holders else None

    workers = {program.pid: program for program in (Program(cluster, product="leasehold-worker") for _ in range(2))}
    first = wait_for(holder, 30, "a worker holds the lease")
    wait_for(lambda: line.value(None, "get", "workers/invoices")["waiter_count"] == 1, 30, "the other worker waits")
    began = boot_time()
    workers.pop(first).end()
    wait_for(lambda: holder() in workers, 30, "the other worker holds the lease")
    took = boot_time() - began
    assert [tenure["reason"] for tenure in line.value(None, "history", "workers/invoices")] == ["released"]
    for program in workers.values():
        program.end()
    assert holder() is None, "the holder after both workers have stopped"
    say(f"worker: another one continued {took:.1f} s after a SIGTERM (TTL 15 s)")


@pytest.mark.nightly
@pytest.mark.timeout(240)
def test_worker_survives_an_outage_that_outlasts_its_ttl(stage):
    """The worker also starts before its cluster."""
    cluster = Cluster(stage, "outage", nodes=1)
    worker = Program(cluster, product="leasehold-worker", before=["stdbuf", "--output=L"])
    line = CommandLine(cluster.binary, cluster.endpoints)

    def token():
        assert worker.process.poll() is None, "the worker has exited"
        return next((int(holder["token"]) for holder in line.value(None, "get", "workers/invoices")["holders"]), 0)

    cluster.start()
    first = wait_for(token, 30, "the worker holds the lease")
    cluster.nodes[1].kill()
    # Longer than the TTL of 15 s and one request timeout of 10 s.
    with pytest.raises(subprocess.TimeoutExpired):
        worker.process.wait(timeout=28)
    cluster.start()
    wait_for(lambda: token() > first, 60, "the worker holds the lease again")
    second = token()
    wait_for(lambda: worker.said(f"under token {second}"), 30, "work under the new token")
    worker.end()
    assert line.value(None, "history", "workers/invoices")[0]["reason"] == "released"
