"""Snapshots keep the log short, and bring back nodes that were down."""
import os
import pathlib
import threading

from cluster import Cluster
from command_line import BENCH, CommandLine
from proof import expect, expect_equal, milliseconds, boot_time, say, wait_for
from scenarios.audit import check_gaps

LOG = 1 << 20
SNAPSHOTS = 3
SECONDS = 3
LEASES = 50


def size(directory):
    """The disk usage of a data directory in bytes. Files may disappear meanwhile."""
    total = 0
    for path in pathlib.Path(directory).glob("**/*"):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            pass
    return total


class Largest(threading.Thread):
    """Measures the largest disk usage of each data directory."""

    def __init__(self, nodes):
        super().__init__(daemon=True)
        self.nodes, self.bytes = nodes, {node.id: 0 for node in nodes}
        self._over = threading.Event()

    def run(self):
        while not self._over.wait(0.05):
            for node in self.nodes:
                self.bytes[node.id] = max(self.bytes[node.id], size(node.data))

    def finish(self):
        self._over.set()
        self.join(5)


def snapshots(stage):
    """Data directories stay small under load. A node that was down catches up by a snapshot."""
    cluster = Cluster(stage, "snapshots", snapshot_log=LOG, audit=f"{stage.directory}/{{id}}.audit")
    cluster.start()
    client = cluster.client()
    held = {}
    for number in range(LEASES):
        held[f"kept/{number:02}"] = client.acquire(f"kept/{number:02}", 3600, value=os.urandom(24))[:2]
    away = next(node for node in cluster.nodes.values() if node is not cluster.leader())
    away.kill()
    others = cluster.running
    line = CommandLine(stage.binary, cluster.endpoints)
    largest = Largest(others)
    largest.start()
    results, began = [], boot_time()

    def taken():
        return {node.id: node.said().count(" snapshot_taken ") for node in others}

    while min(taken().values()) < SNAPSHOTS:
        expect(boot_time() < began + 60, f"too few snapshots: {taken()} after {results}")
        results.append(
            line.value(BENCH, "bench", "--workload", "cycle", "--connections", "32", "--seconds", str(SECONDS)))
    largest.finish()
    expect_equal(sum(result["errors"] for result in results), 0, "errors under load")
    # The log between two snapshots and during one, the log that is kept, a preallocated segment, and two snapshots.
    bound = 8 * LOG
    expect(max(largest.bytes.values()) <= bound, f"a directory is larger than {bound} bytes: {largest.bytes}")
    operations, gap = sum(result["ops"] for result in results), max(result["gap_ms_max"] for result in results)
    say(f"{operations} operations, longest gap {gap} ms; snapshots {sorted(taken().values())}, largest directory "
        f"{max(largest.bytes.values()) / 1e6:.1f} MB with a snapshot every {LOG / 1e6:.1f} MB of log")

    began = boot_time()
    away.start()
    cluster.agree()
    expect(" snapshot_installed " in away.said(), f"node {away.id} installed no snapshot: {away.said()[-500:]}")
    say(f"node {away.id} was down meanwhile, and caught up by a snapshot in {milliseconds(boot_time() - began)}")
    audited_gap(stage, cluster, away, others[0])

    for node in cluster.running:
        node.kill()
    for node in cluster.nodes.values():
        node.start()
    cluster.ready()
    leases = cluster.client().list("kept/")
    for name, pair in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        expect_equal(holders, [pair], f"holder of {name} after a restart of all nodes from snapshots")
    cluster.agree()
    say(f"all nodes were killed and restarted from snapshots: all {len(held)} leases are held under their tokens")
    wait_for(lambda: all(size(node.data) <= bound for node in cluster.nodes.values()), 20, "smaller data directories")


def audited_gap(stage, cluster, away, other):
    """The audit log of the node that was down reports what it lacks, and continues after that."""
    paths = [pathlib.Path(stage.directory, f"{node.id}.audit") for node in (away, other)]
    cluster.client().acquire("audited", 3600)
    wait_for(lambda: all(b'"audited"' in path.read_bytes() for path in paths), 10, "a new grant in the audit logs")
    check_gaps(*paths)


snapshots.seconds = 120
