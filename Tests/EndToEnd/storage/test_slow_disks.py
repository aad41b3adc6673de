"""Slow and hung disks end no lease. Nodes and holders have their default settings."""

import subprocess
import time
import uuid

import pytest

from harness import libraries, processes
from harness.cluster import Cluster
from harness.driver import Driver
from harness.slow_disks import SlowDisks
from harness.timing import boot_time, in_time, milliseconds, say

SYNC_SECONDS = 0.6
DEFAULT_TTL = 15

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(240)]


@pytest.fixture
def disks(stage):
    return SlowDisks(stage.directory)


@pytest.fixture
def cluster(stage, disks):
    cluster = Cluster(stage, "cluster", http=True)
    for node in cluster.nodes.values():
        node.start(before=disks.prefix(node.id))
    cluster.init()
    cluster.ready()
    return cluster


@pytest.fixture
def check_holders(stage, cluster, line):
    """Holds a lease with `leasehold run` and with each library. Returns a function that fails if one was lost."""
    endpoints = {"LEASEHOLD_ENDPOINTS": cluster.endpoints}
    drivers = {name: Driver(libraries.library(name), f"{stage.directory}/{name}.log", endpoints) for name in libraries.NAMES}
    tenures = [driver.hold(f"held/{name}", ttl=DEFAULT_TTL).started() for name, driver in drivers.items()]
    command = [cluster.binary, "run", "held/run", "--", "sh", "-c", "echo; exec cat"]
    run = processes.start(command, env=line.environment, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    assert run.stdout.readline(), "the command of `leasehold run` has not started"

    def check():
        for tenure in tenures:
            tenure.check_held()
        assert run.poll() is None, "`leasehold run` has lost its lease"
        leases = cluster.client().list("held/")
        assert sum(len(lease["holders"]) for lease in leases.values()) == len(tenures) + 1, "holders in the cluster"

    yield check
    for driver in drivers.values():
        driver.kill()
    run.communicate(timeout=30)


def acquire_for(cluster, seconds):
    """Acquires one lease after another, and returns the durations. Each must succeed within the default timeout."""
    client, durations, end = cluster.client(attempt=5), [], boot_time() + seconds
    while (began := boot_time()) < end:
        client.acquire(f"new/{uuid.uuid4()}", DEFAULT_TTL)
        durations.append(boot_time() - began)
        time.sleep(0.05)
    say(f"{len(durations)} acquires in {seconds} s, the slowest in {milliseconds(max(durations))}")
    return durations


def term(cluster):
    return max(status["term"] for status in cluster.statuses(timeout=5).values())


@pytest.mark.alone
def test_slow_syncs_on_all_nodes_cause_no_election_and_end_no_lease(cluster, disks, check_holders):
    before = term(cluster)
    with disks.delayed(cluster.nodes, SYNC_SECONDS):
        assert min(acquire_for(cluster, 2 * DEFAULT_TTL + 5)) >= SYNC_SECONDS, "an acquire has waited for no delayed sync"
        check_holders()
        assert term(cluster) == before, "term after the slow syncs"


@pytest.mark.alone
def test_killed_leader_is_replaced_while_all_syncs_are_slow(cluster, disks, check_holders):
    leader = cluster.leader()
    with disks.delayed(cluster.nodes, SYNC_SECONDS):
        # The first renewals are in flight after a third of the TTL.
        time.sleep(DEFAULT_TTL / 3)
        began = boot_time()
        leader.kill()
        cluster.leader(10)
        say(f"a new leader after {milliseconds(in_time(began, 10, 'the election'))}")
        acquire_for(cluster, 2 * DEFAULT_TTL)
        check_holders()


@pytest.mark.alone
def test_leader_with_a_hung_disk_is_replaced_while_acquires_continue(cluster, disks, check_holders):
    hung = cluster.leader()
    with disks.delayed([hung.id], 3600):
        durations = acquire_for(cluster, 6)
        assert cluster.leader(1) is not hung, "the node with the hung disk still leads"
        durations += acquire_for(cluster, DEFAULT_TTL)
        # The leader transfers its leadership after 2.5 s. Until then, it must commit with its followers.
        assert max(durations) < 2, "the slowest acquire, in seconds"
        check_holders()
    cluster.agree()
