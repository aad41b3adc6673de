"""What the history says about a lost lease."""

import time

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for


def test_expired_tenure_shows_its_last_renewal_and_an_outage(stage):
    cluster = Cluster(stage, "single", nodes=1)
    node, line = cluster.start(), CommandLine(stage.binary, cluster.endpoints)
    cluster.client().acquire("job", 3)
    node.kill()
    time.sleep(1)
    node.start()
    (tenure,) = wait_for(lambda: line.value(None, "history", "job"), 30, "the expiration", 0.3)
    assert tenure["without_leader_ms"] >= 900 and tenure["duration_ms"] == 3_000 + tenure["without_leader_ms"]
    assert tenure["ended_at_ms"] - tenure["renewed_at_ms"] >= tenure["duration_ms"]
    assert "after its last renewal; no leader for " in line.table("history", "job")
