"""The programs in `Tools/examples`."""

import os
import signal
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say, wait_for

TTL = 2.0


class Program:
    """A running example and its output."""

    def __init__(self, cluster, *words, product="leasehold-examples"):
        self.path = f"{cluster.directory}/{'-'.join(words[:1])}-{time.monotonic_ns()}"
        binary = f"{os.path.dirname(cluster.binary)}/{product}"
        self.process = processes.start(
            [binary, *words],
            stdout=open(self.path, "wb"),
            stderr=open(f"{self.path}.log", "wb"),
            env=dict(os.environ, LEASE_ENDPOINTS=cluster.endpoints),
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
        status = self.process.wait(timeout=15)
        processes.forget(self.process)
        assert status == (0 if number == signal.SIGTERM else -number), "exit status of an example"


def lines(path):
    """The token, process and time of each line in a fenced file."""
    with open(path, encoding="utf-8") as file:
        return [(int(token), int(pid), float(at)) for token, pid, at in (line.split() for line in list(file)[1:])]


@pytest.mark.timeout(240)
def test_examples(stage):
    """A singleton job, shared partitions, upgrades under a disruption budget, and a paused writer."""
    cluster = Cluster(stage, "examples")
    cluster.start()
    cron(cluster)
    partitions(cluster)
    upgrades(cluster)
    paused_writer(cluster)
    singleton_worker(cluster)


def cron(cluster):
    """The job moves to another instance when its instance is killed or stopped."""
    path = f"{cluster.directory}/cron.txt"
    instances = {program.pid: program for program in (Program(cluster, "cron", path) for _ in range(3))}

    def worker(other_than=None):
        found = os.path.exists(path) and lines(path)
        return found and found[-1][1] != other_than and found[-1][1]

    took = []
    for number in (signal.SIGKILL, signal.SIGTERM):
        last = wait_for(worker, 10, "a line of the job")
        began = boot_time()
        instances.pop(last).end(number)
        wait_for(lambda last=last: worker(last), 10, "another instance of the job")
        took.append(boot_time() - began)
    for program in instances.values():
        program.end()
    found = lines(path)
    assert [token for token, _, _ in found] == sorted(token for token, _, _ in found), "order of the job's tokens"
    assert len({(token, pid) for token, pid, _ in found}) == 3, "instances that ran the job"
    say(f"cron: another instance took over {took[0]:.1f} s after SIGKILL (TTL {TTL:g} s) and {took[1]:.1f} s after SIGTERM")


def partitions(cluster):
    """Six partitions are divided equally among the running instances."""
    directory = f"{cluster.directory}/partitions"

    def shares():
        """The number of partitions of each instance, according to the lines of the last second."""
        found = {}
        for number in range(6):
            path = f"{directory}/partition-{number}"
            last = lines(path)[-1] if os.path.exists(path) else None
            if last and time.time() - last[2] < 1:
                found[last[1]] = found.get(last[1], 0) + 1
        return sorted(found.values())

    programs = []
    for wanted in ([6], [3, 3], [2, 2, 2]):
        programs.append(Program(cluster, "partitions", directory))
        wait_for(lambda wanted=wanted: shares() == wanted, 30, f"shares of {wanted}", interval=0.1)
    transfers = sum(program.said("transfers") for program in programs)
    assert transfers >= 4, f"only {transfers} partitions were transferred"
    programs.pop(0).end()
    wait_for(lambda: shares() == [3, 3], 30, "equal shares after one instance has stopped", interval=0.1)
    for program in programs:
        program.end()
    say(f"partitions: divided among one, two and three instances, with {transfers} transfers")


def upgrades(cluster):
    """Two processes upgrade three members. Never more than one member is down."""
    members = [Program(cluster, "service") for _ in range(3)]
    for member in members:
        member.waits_for("sees 3", 10)
    drains = [Program(cluster, "upgrade") for _ in range(2)]
    for drain in drains:
        assert drain.process.wait(timeout=60) == 0, "exit status of an upgrade"
        processes.forget(drain.process)
    for member in members:
        member.waits_for("serves as version 2", 5)
        with open(member.path, encoding="utf-8") as file:
            seen = [int(line.split()[2].rstrip(":")) for line in file if " sees " in line]
        after = seen[seen.index(3) :]
        assert min(after) >= 2, f"numbers of available members during the upgrades: {after}"
    upgraded = sum(member.said("is upgraded") for member in members)
    for member in members:
        member.end()
    say(f"service: {upgraded} upgrades of three members by two processes, with never more than one member down")


def paused_writer(cluster):
    """The resource rejects the write of a writer that was paused."""
    program = Program(cluster, "paused-writer", f"{cluster.directory}/ledger.txt")
    assert program.process.wait(timeout=40) == 0, "exit status of paused-writer"
    processes.forget(program.process)
    assert program.said("is rejected: token") == 1, "rejected writes"
    say("paused-writer: the resource rejected the write of a paused writer")


def singleton_worker(cluster):
    """A worker that gets SIGTERM releases its lease, and another one continues long before the TTL has passed."""
    line = CommandLine(cluster.binary, cluster.endpoints)

    def holder():
        holders = line.value(None, "get", "workers/invoices")["holders"]
        return int(holders[0]["holder"].rsplit(":", 1)[1]) if holders else None

    workers = {program.pid: program for program in (Program(cluster, product="leasehold-worker") for _ in range(2))}
    first = wait_for(holder, 10, "a worker holds the lease")
    began = boot_time()
    workers.pop(first).end()
    wait_for(lambda: holder() in workers, 5, "the other worker holds the lease")
    took = boot_time() - began
    for program in workers.values():
        program.end()
    assert holder() is None, "the holder after both workers have stopped"
    say(f"worker: another one continued {took:.1f} s after a SIGTERM (TTL 15 s)")
