"""Nodes that are killed repeatedly under load."""

import random
import time

import pytest

from harness import history
from harness.timing import boot_time, milliseconds, percentile, say
from harness.workload import background_load, caught_up, report_writers, verify

KILLS = 10
WRITERS = 3


@pytest.mark.timeout(150)
@pytest.mark.parametrize("is_victim_leader", [True, pytest.param(False, marks=pytest.mark.nightly)], ids=["leader", "follower"])
def test_kills_under_load_lose_nothing_and_tokens_increase(cluster, line, is_victim_leader):
    writers = [history.Writer(cluster, str(number)) for number in range(WRITERS)]
    clients = background_load(line)
    for load in writers + clients:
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
    for load in writers + clients:
        load.finish()
    index, digest = cluster.agree()
    report_writers(writers, least=50 * KILLS)
    if gaps:
        say(f"{KILLS} kills; new leader after {milliseconds(percentile(gaps, 0.5))} (median), at most {milliseconds(max(gaps))}")
    verify(cluster, writers)
    for client in clients:
        client.verify(cluster)
    say(f"all nodes at index {index} with digest {digest}")
