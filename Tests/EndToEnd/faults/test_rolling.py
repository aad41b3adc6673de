"""A rolling restart, as for an upgrade."""

import signal
import time

from harness import history
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, milliseconds, say
from harness.workload import background_load, caught_up, report_writers, verify

ROUNDS = 2
PAUSE = 0.3


def test_rolling_restart_loses_no_lease(stage):
    """Restarts every node in turn under load. No lease is lost, and clients wait no longer than for one transfer."""
    cluster = Cluster(stage, "rolling", snapshot_log=2 << 20)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    writers = [history.Writer(cluster, str(number)) for number in range(2)]
    clients = background_load(line)
    for load in writers + clients:
        load.start()
    began = boot_time()
    led = 0
    for _ in range(ROUNDS):
        for node in cluster.nodes.values():
            led += cluster.leader() is node
            node.process.send_signal(signal.SIGTERM)
            assert node.exit_within(5) == 0, f"exit status of node {node.id}"
            node.start()
            cluster.ready()
            caught_up(cluster, node)
            time.sleep(PAUSE)
    took = boot_time() - began
    for load in writers + clients:
        load.finish()
    cluster.agree()
    assert led > 0, "no leader was restarted"
    report_writers(writers)
    verify(cluster, writers)
    for client in clients:
        client.verify(cluster)
    gap = max(client.result["gap_ms"] for client in clients)
    unknown = sum(client.result["unknown"] for client in clients)
    assert unknown == 0, "operations without an answer"
    # If the leadership transfer fails, an election takes up to one election timeout.
    assert gap < 2000, f"the longest time without an acknowledgement is {gap} ms"
    say(f"{ROUNDS * 3} restarts in {milliseconds(took)}, {led} of them of the leader; longest gap {gap} ms")
