"""Nodes that are killed repeatedly under load."""

import random
import time

import pytest

from harness import history, processes
from harness.command_line import BENCH
from harness.timing import boot_time, milliseconds, percentile, say
from harness.workload import Bench, caught_up, report_benches, report_writers, verify

KILLS = 10
WRITERS = 3
FAILOVERS = 5
WORKLOADS = ("acquire", "renew", "cycle")


@pytest.mark.timeout(150)
@pytest.mark.parametrize("is_victim_leader", [True, pytest.param(False, marks=pytest.mark.nightly)], ids=["leader", "follower"])
def test_kills_under_load_lose_nothing_and_tokens_increase(cluster, line, is_victim_leader):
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


def test_bench_kills_and_restarts_leaders_to_measure_failovers(cluster, line):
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
