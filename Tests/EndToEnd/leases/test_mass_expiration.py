"""Very many leases expire together on a single node, which commits without waiting for anybody."""

import time

import pytest

from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.timing import boot_time, milliseconds, say

COUNT = 256_000
#: In seconds. Longer than acquiring all leases takes, since a node throttles acquires while many leases expire.
TTL = 15
#: In seconds. Recording all expirations takes longer.
RENEWAL_LIMIT = 0.3


@pytest.mark.alone
@pytest.mark.nightly
def test_node_answers_renewals_while_many_leases_expire(stage):
    cluster = Cluster(stage, "single", nodes=1)
    cluster.start()
    client = cluster.client(timeout=10)
    claim = client.acquire("kept", 60)[0]
    words = f"bench acquire mass/ --connections 16 --depth 256 --count {COUNT} --ttl {TTL}s".split()
    line = CommandLine(cluster.binary, cluster.endpoints)
    line.value(None, "settings", "set", "state-bytes", str(1 << 30))
    result = line.value(BENCH, *words)
    assert result["ops"] >= COUNT, f"only {result['ops']} leases were acquired"
    end, slowest = boot_time() + TTL + 2, 0
    while boot_time() < end:
        began = boot_time()
        assert client.renew([(claim, "kept")])[0]["state"] == "holding", "a renewal has failed"
        slowest = max(slowest, boot_time() - began)
        time.sleep(0.005)
    assert not client.list("mass/"), "leases outlive their TTL"
    assert slowest <= RENEWAL_LIMIT, f"a renewal took {milliseconds(slowest)}"
    say(f"the slowest renewal took {milliseconds(slowest)}")
