"""Very many leases expire together on a single node, which commits without waiting for anybody."""

import time

import pytest

from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.timing import Timeout, boot_time, milliseconds, say

COUNT = 256_000
TTL = 3
#: In seconds. Recording all expirations takes longer.
RENEWAL_LIMIT = 0.3


@pytest.mark.timeout(90)
@pytest.mark.alone
def test_mass_expiration(stage):
    """A single node answers renewals while 256,000 leases expire."""
    cluster = Cluster(stage, "single", nodes=1)
    cluster.start()
    client = cluster.client(timeout=10)
    claim = client.acquire("kept", 60)[0]
    result = CommandLine(cluster.binary, cluster.endpoints).value(
        BENCH,
        "bench",
        "--workload",
        "acquire",
        "--connections",
        "16",
        "--depth",
        "256",
        "--count",
        str(COUNT),
        "--ttl",
        f"{TTL}s",
        "--prefix",
        "mass/",
    )
    assert result["ops"] >= COUNT, f"only {result['ops']} leases were acquired"
    end, slowest = boot_time() + TTL + 2, 0
    while boot_time() < end:
        began = boot_time()
        assert client.renew([(claim, "kept")])[0]["state"] == "holding", "a renewal has failed"
        slowest = max(slowest, boot_time() - began)
        time.sleep(0.005)
    assert not client.list("mass/"), "leases outlive their TTL"
    if slowest > RENEWAL_LIMIT:
        raise Timeout(f"a renewal took {milliseconds(slowest)}")
    say(f"the slowest renewal took {milliseconds(slowest)}")
