"""Nodes that return with other addresses, and a cluster that grows by a longer list."""

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, milliseconds, say, wait_for


def known(line):
    """The peer and client addresses of all members, by ID."""
    listed = line.value(["members"], "member", "list")["members"]
    return {member["id"]: (member["peer_address"], member["client_address"]) for member in listed}


def all_moved(cluster, line, how):
    """Restarts all nodes at other addresses. They elect a leader, which records the new addresses."""
    for node in cluster.nodes.values():
        node.kill()
    for node in cluster.nodes.values():
        client, peer = (address.rsplit(":", 1) for address in (node.client_address, node.peer_address))
        host = "127.0.0." + str(int(client[0].rsplit(".", 1)[1]) + 10)
        # The first move changes the ports too, so that the nodes find each other only by the list.
        shift = 4 if how == "--cluster" else 0
        node.client_address, node.peer_address = (f"{host}:{int(client[1]) + shift}", f"{host}:{int(peer[1]) + shift}")
    for node in cluster.nodes.values():
        node.join = cluster.endpoints if how == "--join" else None
        node.start()
    began = boot_time()
    cluster.leader(seconds=10)
    took = boot_time() - began
    line = CommandLine(line.binary, cluster.endpoints)
    assert line.value(None, "get", "moved/lease")["holders"], "the lease was lost during the move"
    wanted = {node.id: (node.peer_address, node.client_address) for node in cluster.nodes.values()}
    wait_for(lambda: known(line) == wanted, 10, "the new addresses in the membership")
    say(f"all nodes moved, started with {how}: new leader after {milliseconds(took)}")
    return line


def scaled(stage):
    """Three nodes become five by a longer --cluster list."""
    cluster = Cluster(stage, "scaled", nodes=5, snapshot_log=2 << 20)
    short = ",".join(cluster.members.split(",")[:3])
    first = list(cluster.nodes.values())[:3]
    for node in first:
        node.start(cluster=short)
    cluster.leader()
    for node in first:
        node.kill()
        node.start()
        cluster.leader()
    for number in (5, 4):
        cluster.nodes[number].start()
    began = boot_time()
    line = CommandLine(stage.binary, cluster.endpoints)
    wait_for(lambda: sorted(known(line)) == [1, 2, 3, 4, 5], 15, "both new nodes to join")
    assert [member["id"] for member in line.value(["members"], "member", "list")["members"] if member["voter"]] == [1, 2, 3], (
        "voters before the promotion of the new nodes"
    )
    cluster.ready()
    say(f"two nodes of a longer list were learners after {milliseconds(boot_time() - began)}")


@pytest.mark.timeout(90)
def test_moving(stage):
    """Moves all nodes to new addresses twice, and adds nodes by listing them."""
    cluster = Cluster(stage, "moving", snapshot_log=2 << 20)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(None, "acquire", "moved/lease", "--ttl", "1h")
    for how in ("--cluster", "--join"):
        line = all_moved(cluster, line, how)
    scaled(stage)
