"""Snapshots keep the log short, and bring back nodes that were down."""

import os
import pathlib
import types

import pytest

from harness.access import check_gaps
from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.secure_cluster import SecureCluster
from harness.timing import boot_time, milliseconds, say, wait_for

LOG = 1 << 20
#: The state remembers ended claims, so it grows with each operation. These write 7 MB of log, and leave 0.8 MB of state.
ROUNDS, OPERATIONS = 5, 5000
LEASES = 50
VALUE_BYTES = 4096


def size(directory, pattern="**/*"):
    """The disk usage of files in a data directory in bytes. Files may disappear meanwhile."""
    total = 0
    for path in pathlib.Path(directory).glob(pattern):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


def wait_until_small(nodes):
    """Waits until the nodes have finished their snapshots, and removed the log before them.

    How much log arrives while a snapshot is written depends on the machine. What remains afterwards does not: the log
    since the snapshot, five partly used or retained segments of a quarter of that each, a spare segment, and two
    snapshot files of less than `LOG` each.
    """
    for node in nodes:
        wait_for(
            lambda: size(node.data, "**/*.seg") <= 2.25 * LOG and size(node.data) <= 4.5 * LOG,
            20,
            f"a small data directory of node {node.id}",
        )


def load_while_a_node_is_down(stage):
    """Writes several snapshots' worth of log, then lets the node catch up. The data directories must stay small."""
    cluster = Cluster(stage, "snapshots", snapshot_log=LOG, audit=f"{stage.directory}/{{id}}.audit")
    cluster.start()
    client = cluster.client()
    held = {}
    for number in range(LEASES):
        held[f"kept/{number:02}"] = client.acquire(f"kept/{number:02}", 3600, value=os.urandom(24))[:2]
    leader = cluster.leader()
    away = next(node for node in cluster.nodes.values() if node is not leader)
    away.kill()
    others = cluster.running
    line = CommandLine(stage.binary, cluster.endpoints)
    results = []
    for _ in range(ROUNDS):
        results.append(line.value(BENCH, "bench", "cycle", "--connections", "32", "--count", str(OPERATIONS)))
        wait_until_small(others)
    assert sum(result["errors"] for result in results) == 0, "errors under load"
    operations, gap = sum(result["ops"] for result in results), max(result["gap_ms_max"] for result in results)
    taken = sorted(node.said().count(" snapshot_taken ") for node in others)
    say(
        f"{operations} operations, longest gap {gap} ms; snapshots {taken}, largest directory afterwards "
        f"{max(size(node.data) for node in others) / 1e6:.1f} MB with a snapshot every {LOG / 1e6:.1f} MB of log"
    )

    began = boot_time()
    away.start()
    cluster.agree(30)
    say(f"node {away.id} caught up in {milliseconds(boot_time() - began)}")
    return types.SimpleNamespace(cluster=cluster, away=away, other=others[0], held=held)


@pytest.fixture(scope="module")
def loaded(module_stage):
    return load_while_a_node_is_down(module_stage)


def test_data_directories_stay_small(loaded):
    wait_until_small(loaded.cluster.nodes.values())


def test_node_that_was_down_catches_up_by_a_snapshot(loaded):
    away = loaded.away
    wait_for(lambda: " snapshot_installed " in away.said(), 30, f"node {away.id} installed no snapshot: {away.said()[-500:]}")


def test_audit_log_of_a_node_that_was_down_reports_its_gap_and_continues(module_stage, loaded):
    files = [pathlib.Path(module_stage.directory, f"{node.id}.audit") for node in (loaded.away, loaded.other)]
    loaded.cluster.client().acquire("audited", 3600)
    wait_for(lambda: all(b'"audited"' in path.read_bytes() for path in files), 30, "a new grant in the audit logs")
    check_gaps(*files)


@pytest.mark.nightly
def test_killed_nodes_restart_from_snapshots_with_all_leases(stage):
    loaded = load_while_a_node_is_down(stage)
    cluster, held = loaded.cluster, loaded.held
    for node in cluster.running:
        node.kill()
    for node in cluster.nodes.values():
        node.start()
    cluster.ready()
    leases = cluster.client().list("kept/")
    for name, pair in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [pair], f"holder of {name} after a restart of all nodes from snapshots"
    cluster.agree()
    wait_until_small(cluster.nodes.values())


def test_snapshot_is_sent_over_tls_and_loaded_at_the_next_start(stage):
    """A few large writes fill the log, so this test also suits the slow builds with sanitizers."""
    cluster = SecureCluster(stage, snapshot_log=LOG, election_timeout="2s")
    leader = cluster.start()
    away = next(node for node in cluster.nodes.values() if node is not leader)
    away.kill()
    client = cluster.client(identity=b"admin/ana", timeout=30)
    claim = client.acquire("updated", 3600)[0]
    for _ in range(3 * LOG // VALUE_BYTES):
        client.update(claim, "updated", os.urandom(VALUE_BYTES))
    wait_until_small(cluster.running)

    away.start()
    away.await_log(" snapshot_installed ")
    cluster.agree(30)
    away.kill()
    away.start()
    cluster.agree(30)
