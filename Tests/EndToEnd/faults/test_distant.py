"""Nodes in different regions, with a round trip of half a second."""

import pytest

from harness.cluster import Cluster
from harness.command_line import NODE, STATUS, CommandLine
from harness.relay import Relay
from harness.timing import boot_time, milliseconds, say

ONE_WAY = 250


@pytest.mark.nightly
@pytest.mark.alone
def test_distant_nodes_keep_their_leader_with_a_longer_election_timeout(stage, request):
    cluster = Cluster(stage, "distant", election_timeout="3s")
    for node in cluster.nodes.values():
        listen = f"127.0.0.1:{cluster.base + 104 + node.id}"
        request.addfinalizer(Relay(node.peer_address, [listen], delay=ONE_WAY / 1000).close)
        node.start(listen_peer=listen)
    cluster.init()
    leader = cluster.ready(seconds=30)
    client = cluster.client(timeout=10.0, attempt=5.0)
    term, began, granted = leader.status()["term"], boot_time(), 0
    while boot_time() < began + 5:
        client.acquire(f"distant/{granted}", 60)
        granted += 1
    took = (boot_time() - began) / granted
    assert took < 1.5, f"a grant takes {milliseconds(took)}, more than a round trip"
    assert cluster.leader().status()["term"] == term, "term after five seconds of load"
    shown = CommandLine(stage.binary, cluster.endpoints).value(STATUS, "status")["nodes"]
    assert [set(node) for node in shown] == [set(NODE)] * 3, "keys of each node"
    assert [node["election_timeout_ms"] for node in shown] == [3000] * 3, "election timeouts in the status"
    say(f"with a round trip of {2 * ONE_WAY} ms there is one leader, and a grant takes {milliseconds(took)}")
