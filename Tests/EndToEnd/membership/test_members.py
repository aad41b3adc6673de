"""Adding, replacing and removing members, and the changes that a cluster refuses."""

import pytest

from harness import history
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.members import change, voters
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.workload import background_load, report_writers

WRITERS = 2


def retire(cluster, number):
    """Stops a node once it knows of its removal."""
    cluster.nodes[number].await_log(" warning removed ", 60)
    cluster.forget(cluster.nodes[number])


def check_history(cluster, writers):
    """Compares the leases on the new nodes with those that were acknowledged to the writers."""
    client = cluster.client()
    leases = client.list("own/")
    grants = history.verify(writers, leases)
    renewals = sum(writer.renewals for writer in writers)
    assert grants > 0 and renewals > 0, "the writers did nothing"
    say(f"independent check: {grants} grants are held under their tokens on new nodes, after {renewals} renewals")


@pytest.mark.timeout(300)
@pytest.mark.nightly
def test_all_nodes_are_replaced_under_load_without_losing_a_lease(stage):
    """An operator replaces the first node, and the automation the two others."""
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
    cluster.join(4)
    line.value(None, "settings", "set", "automation", "off")
    change(line, "replace", "1", "4")
    retire(cluster, 1)
    assert voters(line) == [2, 3, 4], "voters after the replacement"
    cluster.declare(2, 3, 4)
    wait_for(lambda: line.value(None, "status")["declared"] == 3, 30, "the shorter list", interval=0.2)
    line.value(None, "settings", "set", "automation", "on")
    for number in (5, 6):
        cluster.join(number)
    cluster.declare(4, 5, 6)
    for number in (2, 3):
        retire(cluster, number)
    assert voters(line) == [4, 5, 6], "voters at the end"
    took = boot_time() - began
    for load in writers + clients:
        load.finish()
    cluster.ready()
    cluster.agree()
    report_writers(writers)
    check_history(cluster, writers)
    for client in clients:
        client.verify(cluster)
    say(f"all three nodes were replaced in {milliseconds(took)}")


def test_removal_that_would_lose_the_quorum_is_refused(cluster, line):
    dead, *living = cluster.nodes.values()
    dead.kill()
    # Until the leader has noticed the failure, it has no reason to refuse.
    wait_for(lambda: all("node_unreachable" in node.said() for node in living), 30, "the remaining nodes to notice the failure")

    def refusal():
        status, _, error = line.run("node", "remove", str(living[0].id), "-o", "json")
        # A new leader accepts no change before it has committed an entry.
        return '"in_progress"' not in error and (status, error)

    status, error = wait_for(refusal, 30, "an answer of the remaining nodes", interval=0.2)
    assert status == 69 and '"force_required"' in error, f"the removal of a required voter was not refused: {error}"


@pytest.fixture(scope="module")
def single(module_stage):
    """One node, whose membership no test changes."""
    cluster = Cluster(module_stage, "single", nodes=1)
    cluster.start()
    return cluster


def test_removal_of_an_unknown_member_is_refused(single):
    CommandLine(single.binary, single.endpoints).failure(66, "not_found", "node", "remove", "77")
