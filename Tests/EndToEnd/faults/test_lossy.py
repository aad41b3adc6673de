"""Nodes whose network loses packets."""

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.gateway import API, Caller, metrics_of, start_gateway
from harness.timing import boot_time, milliseconds, say, wait_for

LOSS_PERCENT = 20
#: TCP alone doubles its retransmission timeout with every loss, and stalls a link for three seconds and more.
SLOWEST_GRANT = 2.5


@pytest.mark.nightly
@pytest.mark.alone
def test_grants_stay_fast_when_a_fifth_of_the_packets_is_lost(namespace, cluster):
    client = cluster.client(timeout=10.0, attempt=5.0)
    ports = f"{cluster.base + 101}-{cluster.base + 103}"
    rules = "; ".join(f"tcp {side} {ports} numgen random mod 100 < {LOSS_PERCENT} drop" for side in ("sport", "dport"))
    network.configure("nft", f"table ip loss {{ chain input {{ type filter hook input priority 0; {rules}; }}; }}")
    began, times = boot_time(), []
    while boot_time() < began + 8:
        start = boot_time()
        client.acquire(f"lossy/{len(times)}", 60)
        times.append(boot_time() - start)
    network.configure("nft", "delete table ip loss")
    assert max(times) <= SLOWEST_GRANT, f"a grant took {milliseconds(max(times))}"
    say(f"{len(times)} grants with {LOSS_PERCENT} % packet loss, the slowest in {milliseconds(max(times))}")


def test_client_replaces_a_connection_that_is_stalled_in_one_direction(namespace, stage):
    """The requests are stuck, but the client's watch still receives reports.

    After an outage, TCP resumes each direction on its own, and one can wait half a minute longer than the other.
    """
    cluster = Cluster(stage, "stalled", nodes=1, http=True)
    node = cluster.start()
    address, _ = start_gateway(stage, cluster)
    watcher, caller = Caller(address), Caller(address)
    watcher.send("GET", f"{API}watch?prefix=quiet/")
    wait_for(lambda: metrics_of(Caller(node.http_address))["leasehold_watches"], 5, "the watch")
    caller.get(f"{API}lease/a")
    port = node.client_address.split(":")[1]
    connections = processes.run(["ss", "-Htn", "state", "established", "dport", f":{port}"], 10)[1].splitlines()
    ports = ", ".join(line.split()[2].split(":")[1] for line in connections)
    assert ports, "the gateway has no connection to the node"
    # Acknowledgements without data still pass.
    rule = f"tcp sport {{ {ports} }} tcp dport {port} tcp flags & psh != 0 drop"
    network.configure("nft", f"table ip stall {{ chain input {{ type filter hook input priority 0; {rule}; }}; }}")
    began = boot_time()
    caller.get(f"{API}lease/a")
    say(f"a read got past a connection that was stalled in one direction after {milliseconds(boot_time() - began)}")
