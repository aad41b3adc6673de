"""Python processes that elect a leader, while nodes fail and while the processes are stopped."""

import json
import math
import pathlib
import random
import signal
import sys
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import is_connected
from harness.gateway import API, Caller
from harness.python_client import environment
from harness.timing import boot_time, milliseconds, say, wait_for

#: The TTL in seconds of a lease that must outlast a failover, and of one that must end only by its release.
TTL, LONG = 8, 600
KILLS = 3

#: Writes a line for each tenure, with the time in which it was certain to hold the lease.
PROGRAM = """
import json, signal, sys, time
import leasehold

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = leasehold.Client(sys.argv[1])

def work(lease):
    started = seen = time.clock_gettime(time.CLOCK_BOOTTIME)
    reason = None
    try:
        print("leads", file=sys.stderr, flush=True)
        while True:
            now = time.clock_gettime(time.CLOCK_BOOTTIME)
            lease.check()
            # The lease was held at least until the time before the check.
            seen = now
            time.sleep(0.005)
    except leasehold.LeaseLostError as error:
        reason = error.reason
        raise
    finally:
        print(json.dumps([lease.token, started, seen, reason]), flush=True)

client.lead("python/leader", work, ttl=float(sys.argv[2]))
"""


class Worker:
    """A process that leads or waits."""

    def __init__(self, cluster, ttl):
        endpoints = ",".join(f"http://{node.http_address}" for node in cluster.running)
        self.path = f"{cluster.directory}/worker-{time.monotonic_ns()}"
        with open(self.path, "wb") as output, open(f"{self.path}.log", "wb") as log:
            self.process = processes.start(
                [sys.executable, "-B", "-c", PROGRAM, endpoints, str(ttl)], stdout=output, stderr=log, env=environment()
            )

    @property
    def tenures(self):
        """Token, start, last certain time and reason for the loss of each tenure that has ended."""
        return [json.loads(line) for line in pathlib.Path(self.path).read_text().split("\n")[:-1]]

    def wait_for_work(self):
        """The cluster knows of a grant before the worker does."""
        wait_for(lambda: "leads" in pathlib.Path(f"{self.path}.log").read_text(), 30, "the work of a new leader")

    def end(self, number=signal.SIGTERM):
        """Sends a signal, and waits for the end of the process."""
        self.process.send_signal(number)
        status = self.process.wait(timeout=30)
        processes.forget(self.process)
        assert status == (0 if number == signal.SIGTERM else -number), f"exit status of a worker ({self.path}.log)"


def lease(node):
    return Caller(node.http_address).get(API + "lease/python/leader")


def leading_process(node):
    holders = lease(node)["holders"]
    return int(holders[0]["holder"].rsplit(":", 1)[1]) if holders else None


def start_workers(cluster, ttl):
    """Returns a worker that leads with this TTL, and a standby."""
    leader = Worker(cluster, ttl)
    leader.wait_for_work()
    standby = Worker(cluster, LONG if ttl != TTL else TTL)
    wait_for(lambda: lease(cluster.running[0])["waiter_count"] == 1, 30, "a leading worker and a standby")
    return leader, standby


def check_tenures(workers, reasons):
    """Checks why the tenures of ended workers were lost, and that none overlapped."""
    tenures = sorted(tenure for worker in workers for tenure in worker.tenures)
    assert len(tenures) == len(reasons), f"number of tenures ({tenures})"
    assert [reason for *_, reason in tenures] == reasons, "reasons for the losses"
    for (token, _, seen, _), (_, started, _, _) in zip(tenures, tenures[1:]):
        assert seen < started, f"the holder of token {token} still worked when the next one began"


def end_reasons(node):
    return [
        tenure["reason"]
        for tenure in CommandLine(node.cluster.binary, node.client_address).value(None, "history", "python/leader")
    ]


@pytest.mark.nightly
def test_lease_is_kept_and_passed_on_while_the_node_of_the_leading_worker_is_silent(cluster):
    leader, standby = start_workers(cluster, TTL)
    silent = next(node for node in cluster.running if is_connected(leader.process, node.http_address))
    other = next(node for node in cluster.running if node is not silent)
    silent.process.send_signal(signal.SIGSTOP)
    time.sleep(TTL)
    assert (leading_process(other), leader.tenures) == (leader.process.pid, []), "the leading worker while its node is silent"
    leader.end()
    wait_for(lambda: leading_process(other) == standby.process.pid, 30, "the next leading worker while a node is silent")
    standby.wait_for_work()
    silent.process.send_signal(signal.SIGCONT)
    assert end_reasons(cluster.ready()) == ["released"]
    standby.end()
    check_tenures([leader, standby], [None, None])


def test_lease_is_kept_while_leaders_of_the_cluster_are_killed(cluster):
    leader, _ = start_workers(cluster, TTL)
    for _ in range(KILLS):
        time.sleep(random.uniform(0.1, 0.5))
        victim = cluster.leader()
        victim.kill()
        cluster.leader(other_than=victim.id)
        victim.start()
        cluster.ready()
    node, remaining = cluster.nodes[1], [math.inf]

    def is_renewed():
        remaining.append(lease(node)["holders"][0]["remaining_ms"])
        return remaining[-1] > remaining[-2] + 1000

    wait_for(is_renewed, 30, "a renewal after the last kill", interval=0.1)
    assert (leading_process(node), leader.tenures) == (leader.process.pid, []), "the leading worker after all kills"


@pytest.fixture
def node(stage):
    return Cluster(stage, "single", nodes=1, http=True).start()


def test_sigterm_passes_the_lease_on_without_waiting_for_the_ttl(node):
    leader, standby = start_workers(node.cluster, LONG)
    began = boot_time()
    leader.end()
    wait_for(lambda: leading_process(node) == standby.process.pid, 30, "the next leading worker")
    say(f"the next process leads {milliseconds(boot_time() - began)} after SIGTERM")
    standby.wait_for_work()
    standby.end()
    check_tenures([leader, standby], [None, None])


def test_stopped_worker_is_replaced_and_notices_its_loss(node):
    leader, standby = start_workers(node.cluster, 4)
    leader.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: leading_process(node) == standby.process.pid, 30, "another leading worker after SIGSTOP")
    standby.wait_for_work()
    leader.process.send_signal(signal.SIGCONT)
    wait_for(lambda: leader.tenures, 30, "the end of the tenure of the stopped worker")
    assert leader.tenures[0][3] == "process_paused", "reason for the loss"
    # The former leader waits for the lease again. It ends first, or it would get the lease from the standby.
    leader.end()
    standby.end()
    check_tenures([leader, standby], ["process_paused", None])
