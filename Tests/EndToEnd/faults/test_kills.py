"""Nodes that are killed repeatedly under load."""

import random
import time

import pytest

from harness import history, processes
from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.timing import boot_time, milliseconds, percentile, say
from harness.workload import Bench, caught_up, report_benches, report_writers, verify

KILLS = 10
WRITERS = 3
FAILOVERS = 5
WORKLOADS = ("acquire", "renew", "cycle")


def kills(stage, name, is_victim_leader):
    cluster = Cluster(stage, name)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    writers = [history.Writer(cluster, str(number)) for number in range(WRITERS)]
    benches = [Bench(line, workload, cluster.directory) for workload in WORKLOADS]
    for load in writers + benches:
        load.start()
    gaps = []
    for _ in range(KILLS):
        time.sleep(random.uniform(0.1, 0.4))
        leader = cluster.leader()
        victim = leader if is_victim_leader else random.choice([node for node in cluster.nodes.values() if node is not leader])
        began = boot_time()
        victim.kill()
        if is_victim_leader:
            cluster.leader(other_than=victim.id)
            gaps.append(boot_time() - began)
        else:
            time.sleep(random.uniform(0.1, 0.4))
        victim.start()
        cluster.ready()
        caught_up(cluster, victim)
    for load in writers + benches:
        load.finish()
    index, digest = cluster.agree()
    report_writers(writers, least=50 * KILLS)
    if gaps:
        say(f"{KILLS} kills; new leader after {milliseconds(percentile(gaps, 0.5))} (median), at most {milliseconds(max(gaps))}")
    verify(cluster, writers)
    report_benches(line, benches)
    say(f"all nodes at index {index} with digest {digest}")
    return cluster


@pytest.mark.timeout(150)
def test_leader_kills(stage):
    """Kills the leader ten times under load. Nothing acknowledged is lost, and tokens increase."""
    failover(stage, kills(stage, "leader-kills", True))


def failover(stage, cluster):
    """Runs the failover workload of bench, which kills and restarts nodes by itself."""
    line = CommandLine(stage.binary, cluster.endpoints)
    try:
        result = line.value(BENCH, "bench", "--workload", "failover", "--rounds", str(FAILOVERS), seconds=60)
    finally:
        # Nodes that bench has restarted are not children of this process.
        for node in cluster.nodes.values():
            status = node.status()
            if not node.is_running and status:
                processes.end_foreign(status["pid"])
    say(
        f"bench --workload failover: a new grant after {result['p50_us'] / 1000:.0f} ms (median), at most "
        f"{result['gap_ms_max']} ms, in {FAILOVERS} rounds; {result['errors']} errors, {result['unknown']} unknown"
    )
    for node in cluster.nodes.values():
        if not node.is_running:
            node.gone()
            node.start()
    cluster.ready()
    cluster.agree()


@pytest.mark.timeout(150)
def test_follower_kills(stage):
    """Kills a follower ten times under load. Nothing acknowledged is lost, and tokens increase."""
    kills(stage, "follower-kills", False)
