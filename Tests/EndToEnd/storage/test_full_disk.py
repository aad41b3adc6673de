"""Small and full volumes. New leases need free space on a majority of the nodes, not necessarily on the leader."""

import os

import pytest

from harness.client import Refused
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.problems import await_problem
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.volumes import fill, skip_without_right_to_mount, start_on_volume

#: The longest possible value, so that few leases fill a segment of the log.
VALUE = bytes(4096)


@pytest.fixture(autouse=True)
def right_to_mount(stage):
    skip_without_right_to_mount(stage)


def acquire(client, prefix, count):
    """Acquires leases. None may be refused."""
    for number in range(count):
        client.acquire(f"{prefix}/{number}", 3600, value=VALUE)


def refusal(client):
    """The error code of an acquire; None if it succeeds."""
    try:
        client.acquire(f"more/{client.sequence}", 3600, value=VALUE)
    except Refused as refused:
        return refused.code
    return None


@pytest.fixture
def cluster(stage):
    """Three nodes on volumes of 16 MB."""
    # A leader counts the free space only of followers that it has heard within the election timeout.
    cluster = Cluster(stage, "full-disk", snapshot_log=1 << 20, election_timeout="2s")
    for node in cluster.nodes.values():
        start_on_volume(node, "16m")
    cluster.init()
    cluster.ready()
    cluster.agree()
    return cluster


def test_leader_with_a_full_disk_grants_leases_and_transfers_leadership(cluster):
    leader = cluster.leader()
    fill(leader)
    acquire(cluster.client(), "leader", 100)
    began = boot_time()
    wait_for(lambda: cluster.leader().id != leader.id, 30, "another leader")
    say(f"the leader transferred leadership after {milliseconds(boot_time() - began)}")


def test_two_full_disks_stop_new_leases_but_not_renewals_until_there_is_space(cluster):
    client, leader = cluster.client(), cluster.leader()
    kept = client.acquire("kept", 3600)
    fill(next(node for node in cluster.running if node is not leader))
    path = fill(leader)
    refused = wait_for(lambda: refusal(client), 30, "the refusal of a lease")
    assert refused == "disk_low", "error code of the refusal"
    assert client.renew([(kept[0], "kept")])[0]["state"] == "holding", "renewal while disks are full"
    assert await_problem(leader, "disk_low")["failures_tolerated"] == 0
    status, _, error = CommandLine(cluster.binary, cluster.endpoints).run("status")
    assert status == 69 and "disk space" in error, error
    os.remove(path)
    began = boot_time()
    wait_for(lambda: not refusal(client), 30, "the grant of a lease")
    say(f"leases are granted {milliseconds(boot_time() - began)} after there is space again")


def test_full_disk_is_reported_before_the_journal_needs_more_space(cluster):
    node = cluster.nodes[1]
    fill(node)
    await_problem(node, "disk_low", "0 KiB free")
    node.await_log(" disk_low ")
    cluster.destroy()


def test_log_that_does_not_fit_is_refused_with_a_size_that_fits(stage):
    node = Cluster(stage, "small-volume", nodes=1).nodes[1]
    start_on_volume(node, "16m", output="json", snapshot_log=1 << 30)
    assert node.exit_within(20) == 74, "exit status with a log that does not fit"
    message = parsed(node.said().splitlines()[-1], ["serve"])["message"]
    assert "Use --snapshot-log 4194304" in message, f"the message names no size that fits: {message!r}"


def test_node_reduces_its_default_sizes_on_a_small_volume(stage):
    cluster = Cluster(stage, "small-volume", nodes=1)
    start_on_volume(cluster.nodes[1], "64m")
    cluster.init()
    cluster.ready()
    acquire(cluster.client(), "small", 10)
