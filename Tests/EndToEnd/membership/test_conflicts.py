"""A node that knows of another state, cluster or date acts on it."""

import os

import pytest

from harness import journal_files
from harness.declared import DeclaredCluster
from harness.problems import await_health, await_metric, await_problem
from harness.shifted_clocks import with_faketime
from harness.timing import wait_for


@pytest.fixture
def cluster(stage):
    return DeclaredCluster(stage, 3, snapshot_log=1 << 20)


def restore(cluster, node, source, *flags):
    return cluster.line.table("backup", "restore", source, "--config", node.config, *flags)


def stop_with_another_state(cluster, node):
    """Changes a lease name in the journal of a node. That stands in for a bug."""
    cluster.line.value(None, "acquire", "ledger-a", "--ttl", "1h")
    cluster.agree()
    node.process.terminate()
    node.exit_within(20)
    assert journal_files.replace_in_payloads(node.data, b"ledger-a", b"ledger-b")


def test_node_with_another_state_than_the_majority_is_replaced(cluster):
    node = cluster.nodes[3]
    cluster.start()
    stop_with_another_state(cluster, node)
    node.start()
    node.await_log(" state_diverged ")
    node.await_log("has added this node as learner 4")
    wait_for(lambda: os.path.exists(f"{node.data}/previous/identity"), 30, "the old data in the folder previous")
    assert '"held"' in str(cluster.line.run("acquire", "ledger-a", "-o", "json"))


def test_mismatch_without_a_majority_is_reported_and_stops_nobody(cluster):
    absent, peer, node = cluster.declared
    cluster.start()
    stop_with_another_state(cluster, node)
    absent.kill()
    node.start()
    for one in (node, peer):
        await_problem(one, "state_disputed")
    await_metric(peer, "state_disputed")
    cluster.line.value(None, "acquire", "other")
    absent.start()
    node.await_log(" state_diverged ")


def test_restores_on_every_node_grant_nothing_until_one_is_left(cluster):
    kept, *others = cluster.declared
    backup = f"{cluster.directory}/backup"
    cluster.start()
    cluster.line.value(None, "backup", "save", backup)
    cluster.stop()
    for node in cluster.declared:
        restore(cluster, node, backup, "--quarantine", "1s")
    for node in cluster.declared:
        node.start()
    for node in cluster.declared:
        node.await_log(" restore_conflict ")
    cluster.line.failure(78, "wrong_cluster", "acquire", "job")
    cluster.line.environment["LEASEHOLD_ENDPOINTS"] = kept.client_address
    await_problem(kept, "restore_conflict", others[0].client_address, line=cluster.line)
    kept.await_log(" error not_granting ")
    cluster.line.failure(78, "wrong_cluster", "backup", "end-quarantine", "--force")
    assert '"quarantined"' in str(cluster.line.run("acquire", "job", "-o", "json"))
    assert cluster.line.run("node", "health", kept.client_address, "--ready")[0] == 69
    for node in others:
        node.lose_disk()
        node.start()
    wait_for(lambda: cluster.line.run("acquire", "job")[0] == 0, 30, "a grant", interval=0.5)


def test_leader_with_a_wrong_date_gives_way_and_deletes_no_credential(cluster):
    node, date = cluster.nodes[1], f"{cluster.directory}/date"

    def set_date(offset):
        with open(f"{date}.new", "w", encoding="utf-8") as file:
            file.write(offset)
        os.replace(f"{date}.new", date)

    set_date("+0")
    node.start(before=with_faketime(f"FAKETIME_TIMESTAMP_FILE={date}", "FAKETIME_CACHE_DURATION=1", "DONT_FAKE_MONOTONIC=1"))
    cluster.start()
    cluster.line.value(None, "node", "transfer-leader", "1")
    cluster.line.value(None, "credential", "create", "client/app", "--ttl", "30d")
    set_date("+100d")
    await_problem(node, "clock_wrong", "ahead of that of nodes")
    cluster.leader(other_than=node.id)
    cluster.line.value(None, "credential", "create", "client/other")
    set_date("+0")
    await_health(cluster)
    assert "client/app" in cluster.line.table("credential", "list")
