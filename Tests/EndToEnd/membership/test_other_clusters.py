"""Nodes that see an unrelated cluster, or a restore of their own."""

import json
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for


def start_cluster(stage, *numbers):
    """Returns four machines, of which these form a cluster and have a backup."""
    cluster = Cluster(stage, "machines", nodes=4, http=True)
    cluster.declare(*numbers)
    for node in cluster.declared:
        node.start()
    cluster.init()
    line_of(cluster.nodes[1]).value(None, "backup", "save", f"{cluster.directory}/backup")
    return cluster


def line_of(node):
    return CommandLine(node.cluster.binary, node.client_address)


def start_stranger(node):
    node.declare(node.id)
    node.start()
    line_of(node).table("init")


def restore(node):
    flags = ["--config", node.config, "--quarantine", "0s", "--force"]
    line_of(node).table("backup", "restore", f"{node.cluster.directory}/backup", *flags)
    node.start()
    wait_for(lambda: (node.status() or {}).get("leader"), 30, "a leader of the restored cluster")


def acquire_over_http(node, name):
    body = json.dumps({"name": name, "ttl": "10m"})
    _, output, _ = processes.run(["curl", "-sm", "2", f"http://{node.http_address}/leasehold/v1/acquire", "-d", body], 30)
    return json.loads(output or "{}")


def test_http_port_serves_its_own_cluster_and_no_other(stage):
    first, second, _, stranger = start_cluster(stage, 1, 2).nodes.values()
    line_of(first).value(None, "acquire", "job", "--ttl", "10m")
    start_stranger(stranger)
    second.kill()
    first.kill()
    first.declare(1, 2, 4)
    first.start()
    wait_for(first.status, 30, "the start of the node")
    assert "token" not in acquire_over_http(first, "job")
    second.start()
    wait_for(lambda: acquire_over_http(first, "job").get("error") == "held", 30, "the answer of the node's cluster")


# The command sees only the nodes that answer within 100 ms.
@pytest.mark.nightly
@pytest.mark.alone
def test_command_does_not_reach_a_stranger_while_production_has_no_leader(stage):
    first, second, _, stranger = start_cluster(stage, 1, 2).nodes.values()
    start_stranger(stranger)
    line_of(stranger).value(None, "acquire", "job", "--ttl", "10m")
    second.kill()
    wait_for(lambda: not (first.status() or {"leader": True})["leader"], 30, "the loss of the leader")
    line = CommandLine(stage.binary, ",".join(node.client_address for node in (stranger, first, second)))
    message = line.failure(69, "unreachable", "revoke", "job", "--timeout", "3s")["message"]
    assert stranger.client_address in message and first.client_address in message


def test_restored_cluster_only_reports_a_stranger_after_its_quarantine(stage):
    node, _, _, stranger = start_cluster(stage, 1).nodes.values()
    node.kill()
    restore(node)
    start_stranger(stranger)
    node.declare(1, 4)
    node.await_log(" restore_conflict ")
    line_of(node).value(None, "acquire", "job")


def test_old_majority_abstains_beside_an_unused_successor_and_says_that_it_will_join(stage):
    restored, *old = start_cluster(stage, 1, 2, 3).declared
    for node in (restored, *old):
        node.kill()
    restore(restored)
    for node in old:
        node.start()
    for node in old:
        node.await_log("this node will join it")
        assert "token" not in acquire_over_http(node, "job")
    line_of(restored).value(None, "acquire", "job")
    assert not any(" restore_conflict " in node.said() for node in (restored, *old))


def test_unused_restore_does_not_stop_a_rolling_restart_of_the_two_other_nodes(stage):
    mistaken, *old = start_cluster(stage, 1, 2, 3).declared
    mistaken.kill()
    # It does not see the old cluster, so it holds no quarantine.
    mistaken.declare(1)
    restore(mistaken)
    for node in old:
        node.await_log(" restore_conflict ")
    for node in old:
        node.kill()
        # The other node loses its leader.
        time.sleep(4)
        node.start()
        line_of(node).value(None, "acquire", f"job/{node.id}")
