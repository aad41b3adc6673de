"""Adding, replacing and removing members, and the changes that a cluster refuses."""

import time

import pytest

from harness import history
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.members import addresses, change, voters
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.workload import background_load, report_writers

WRITERS = 2
PAUSE = 0.3


def joined(cluster, line, number):
    """Starts a node with an empty directory, and waits until it is a learner."""
    node = cluster.join(number)
    wait_for(
        lambda: number in [member["id"] for member in line.value(["members"], "member", "list")["members"]],
        20,
        f"node {number} to join",
    )
    return node


def change_is_known(cluster, number):
    """Waits until a removed node knows it."""
    node = cluster.nodes[number]
    wait_for(lambda: " removed " in node.said(), 30, f"node {number} to report its removal")


def check_history(cluster, writers):
    """Compares the leases on the new nodes with those that were acknowledged to the writers."""
    client = cluster.client()
    leases = client.list("own/")
    grants = history.verify(writers, leases)
    renewals = sum(writer.renewals for writer in writers)
    assert grants > 0 and renewals > 0, "the writers did nothing"
    say(f"independent check: {grants} grants are held under their tokens on new nodes, after {renewals} renewals")


@pytest.mark.timeout(300)
def test_all_nodes_are_replaced_under_load_without_losing_a_lease(stage):
    """Changes a cluster from three to five nodes, replaces the first three, and removes two."""
    cluster = Cluster(stage, "members", snapshot_log=2 << 20)
    cluster.start()
    # The addresses of all future members. The client finds the current ones.
    endpoints = ",".join(f"127.0.0.1:{cluster.base + number}" for number in range(1, 9))
    line = CommandLine(stage.binary, endpoints)
    writers = [history.Writer(cluster, str(number)) for number in range(WRITERS)]
    for writer in writers:
        writer.client.addresses = endpoints.split(",")
    clients = background_load(line)
    for load in writers + clients:
        load.start()
    began = boot_time()
    for number in (4, 5):
        joined(cluster, line, number)
        change(line, "promote", str(number))
    assert voters(line) == [1, 2, 3, 4, 5], "voters after two promotions"
    say(f"two nodes were added in {milliseconds(boot_time() - began)}")
    for old, new in ((1, 6), (2, 7), (3, 8)):
        joined(cluster, line, new)
        change(line, "replace", str(old), str(new))
        wait_for(lambda: old not in voters(line), 30, f"the removal of node {old}")
        change_is_known(cluster, old)
        cluster.forget(cluster.nodes[old])
        time.sleep(PAUSE)
    assert voters(line) == [4, 5, 6, 7, 8], "voters after the replacement of the first three"
    # One of them is the leader, which transfers leadership first.
    leader = cluster.leader().id
    for number in (leader, min(set(voters(line)) - {leader})):
        change(line, "remove", str(number))
        change_is_known(cluster, number)
        cluster.forget(cluster.nodes[number])
        time.sleep(PAUSE)
    assert len(voters(line)) == 3, "number of voters at the end"
    took = boot_time() - began
    for load in writers + clients:
        load.finish()
    cluster.ready()
    cluster.agree()
    report_writers(writers)
    check_history(cluster, writers)
    for client in clients:
        client.verify(cluster)
    say(f"all three nodes were replaced, by way of five nodes, in {milliseconds(took)}")


def test_removal_that_would_lose_the_quorum_is_refused(cluster, line):
    dead, *living = cluster.nodes.values()
    dead.kill()
    # Until the leader has noticed the failure, it has no reason to refuse.
    wait_for(lambda: all("peer_unreachable" in node.said() for node in living), 30, "the remaining nodes to notice the failure")

    def refusal():
        status, _, error = line.run("member", "remove", str(living[0].id), "-o", "json")
        # A new leader accepts no change before it has committed an entry.
        return '"change_in_progress"' not in error and (status, error)

    status, error = wait_for(refusal, 30, "an answer of the remaining nodes", interval=0.2)
    assert status == 69 and '"loses_quorum"' in error, f"the removal of a required voter was not refused: {error}"


@pytest.fixture(scope="module")
def single(module_stage):
    """One node, whose membership no test changes."""
    cluster = Cluster(module_stage, "single", nodes=1)
    cluster.start()
    return cluster


def test_removal_of_an_unknown_member_is_refused(single):
    CommandLine(single.binary, single.endpoints).failure(64, "member_unknown", "member", "remove", "77")


def test_address_without_a_node_cannot_be_added(single):
    line = CommandLine(single.binary, single.endpoints)
    line.failure(69, "unreachable", "member", "add", f"127.0.0.1:{single.base + 9}", "--timeout", "2s")


def test_node_of_another_cluster_cannot_be_added(stage, single):
    line = CommandLine(single.binary, single.endpoints)
    other = Cluster(stage, "other", nodes=1).start()
    before = addresses(line)
    line.failure(78, "wrong_identity", "member", "add", other.client_address)
    assert addresses(line) == before, "members after the refusal"


def test_node_with_a_wildcard_address_cannot_join(stage, single):
    listen = ["--listen-client", f"0.0.0.0:{single.base + 9}", "--listen-peer", f"127.0.0.1:{single.base + 109}"]
    line = CommandLine(single.binary, single.endpoints)
    line.failure(64, "usage", "serve", "--id", "99", "--data", f"{stage.directory}/99", *listen, "--join", single.endpoints)
