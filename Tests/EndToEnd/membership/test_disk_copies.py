"""Data directories that were rolled back or cloned, and the safe restore of a volume snapshot."""

import os
import shutil
import signal

import pytest

from harness.declared import DeclaredCluster
from harness.problems import await_problem
from harness.timing import wait_for


@pytest.fixture
def cluster(stage):
    cluster = DeclaredCluster(stage, 4, snapshot_log=1 << 20)
    cluster.start()
    return cluster


def copy_directory(node, to=None):
    node.process.send_signal(signal.SIGSTOP)
    try:
        return shutil.copytree(node.data, to or f"{node.data}.image", ignore=shutil.ignore_patterns("*.tmp"))
    finally:
        node.process.send_signal(signal.SIGCONT)


def roll_back(node):
    node.lose_disk()
    shutil.copytree(f"{node.data}.image", node.data)


def grant(cluster, name):
    return int(cluster.line.value(None, "acquire", name, "--ttl", "1h")["token"])


def grant_without(cluster, absent):
    """Grants leases that both other nodes have synced. Each of them has then seen later batches of the other."""
    absent.kill()
    return [grant(cluster, f"db/{number}") for number in range(5)][-1]


def restore(cluster, node, source, *flags):
    return cluster.line.run(
        "backup", "restore", source, "--config", node.config, "--node-name", node.client_address, "--data", node.data, *flags
    )


def test_rolled_back_node_stays_out_of_consensus_and_joins_a_majority_as_a_learner(cluster):
    node, peer, absent = cluster.declared
    copy_directory(node)
    grant_without(cluster, absent)
    earlier_log = peer.said()
    roll_back(node)
    # A peer that still leads would add the node as a learner, and wait 30 s for that process after the restarts.
    wait_for(lambda: " no_quorum " in peer.said().removeprefix(earlier_log), 30, "a peer without a leader")
    node.start()
    node.await_log("was rolled back, and the others have no leader")
    assert " disk_rolled_back " in node.said()
    assert "leasehold backup restore" in str(await_problem(node, "disk_rolled_back")["problems"])
    # These two lack the grants, and have no evidence against each other.
    peer.kill()
    node.kill()
    absent.start()
    node.start()
    node.await_log("restore a backup")
    assert " leads in term " not in absent.said() and not os.path.exists(f"{node.data}/previous")
    peer.start()
    node.await_log("has added this node as learner 4")
    wait_for(lambda: os.path.exists(f"{node.data}/previous/identity"), 30, "the old data in the folder previous")
    assert cluster.line.value(None, "get", "db/4")["holders"]


def test_disk_from_before_the_growth_is_suspended_by_a_node_that_it_does_not_know(stage):
    cluster = DeclaredCluster(stage, 3)
    node = cluster.nodes[1]
    cluster.declare(1)
    cluster.start()
    copy_directory(node)
    cluster.declare(1, 2, 3)
    cluster.start()
    grant(cluster, "db")
    roll_back(node)
    cluster.nodes[3].kill()
    node.start()
    node.await_log(" suspended ")
    cluster.line.environment["LEASEHOLD_ENDPOINTS"] = node.client_address
    assert f"at {cluster.nodes[2].peer_address} has seen a later state" in str(cluster.report()["problems"])
    assert cluster.line.run("acquire", "db", "--timeout", "2s")[0] == 69 and " leads in term " not in node.said()


def test_directory_does_not_start_under_another_name(cluster):
    clone = cluster.nodes[4]
    copy_directory(cluster.nodes[1], clone.data)
    clone.start()
    assert clone.exit_within(20) == 78 and "a new name needs an empty directory" in clone.said()


@pytest.mark.nightly
def test_clone_with_the_same_name_does_not_displace_its_original(cluster):
    original, clone = cluster.nodes[1], cluster.nodes[4]
    copy_directory(original, clone.data)
    addresses = {"listen_client": clone.client_address, "listen_peer": clone.peer_address, "listen_http": "off"}
    clone.start(node_name=original.client_address, tls=f"{cluster.certificates}/node-{original.host}", **addresses)
    clone.await_log(" disk_rolled_back ")
    original.kill()
    grant(cluster, "db")
    clone.await_log(" automation_waiting ")
    original.start()
    assert sorted(int(node["id"]) for node in cluster.settle()["nodes"]) == [1, 2, 3]
    assert "starting_over" not in clone.said() + original.said()


@pytest.mark.nightly
def test_node_with_the_only_copy_of_a_grant_keeps_it_for_a_restore(cluster):
    node, keeper, absent = cluster.declared
    copy_directory(node)
    grant_without(cluster, absent)
    keeper.process.terminate()
    keeper.exit_within(20)
    roll_back(node)
    # Some elections, so that the new history has the higher term.
    for _ in range(4):
        for other in (node, absent):
            if other.is_running:
                other.kill()
            other.start()
        cluster.leader()
    highest = [grant(cluster, f"other/{number}") for number in range(10)][-1]
    keeper.start()
    keeper.await_log(" log_diverged ")
    await_problem(keeper, "log_diverged")
    cluster.await_automation("waiting", "has committed entries that the leader lacks")
    for other in (node, absent):
        other.lose_disk()
    assert restore(cluster, keeper, keeper.data, "--quarantine", "0s", "--force")[0] == 0
    assert grant(cluster, "new") > highest
    assert cluster.line.value(None, "get", "db/4")["holders"]


def test_one_command_restores_a_volume_snapshot_with_higher_tokens_and_a_quarantine(cluster):
    node, _, absent = cluster.declared
    grant_without(cluster, absent)
    image = copy_directory(node)
    highest = grant(cluster, "db")
    for lost in cluster.declared:
        lost.lose_disk()
    status, _, error = restore(cluster, node, image)
    assert status == 0, error
    node.start()
    cluster.leader()
    assert '"quarantined"' in str(cluster.line.run("acquire", "db", "-o", "json"))
    cluster.line.value(None, "backup", "end-quarantine", "--force")
    assert grant(cluster, "db") > highest
