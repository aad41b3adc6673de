"""Nodes that return with other addresses, and a cluster that grows by a longer list."""

import pytest

from harness.cluster import Cluster
from harness.command_line import STATUS, CommandLine
from harness.members import addresses, voters
from harness.timing import boot_time, milliseconds, say, wait_for


@pytest.fixture
def cluster(stage):
    """Without HTTP, whose addresses would not move."""
    cluster = Cluster(stage, "moving", snapshot_log=2 << 20)
    cluster.start()
    return cluster


@pytest.fixture
def claim(line):
    """A claim of the lease `stays`, which must survive the move."""
    return line.value(None, "acquire", "stays", "--ttl", "1h")["claim"]


def follower_of(cluster):
    leader = cluster.leader()
    return next(node for node in cluster.running if node is not leader)


def move(cluster, node):
    """Kills a node and changes its ports for the next start."""
    node.kill()
    port = cluster.base + 3 + node.id
    node.client_address, node.peer_address = f"127.0.0.1:{port}", f"127.0.0.1:{port + 100}"


def check_moved(cluster, line, node, claim):
    """Waits until the cluster knows and uses the new addresses of a node. `line` has only the old endpoints."""
    own = (node.peer_address, node.client_address)
    wait_for(lambda: addresses(line)[node.id] == own, 30, f"the new addresses of node {node.id}")
    line.value(None, "acquire", f"moved/{node.id}")
    line.value(None, "renew", "stays", "--claim", claim)
    cluster.ready()
    cluster.agree()

    def shown():
        return [
            (status.get("peer_address"), status.get("client_address"))
            for status in line.value(STATUS, "status")["nodes"]
            if status["id"] == node.id
        ]

    wait_for(lambda: shown() == [own], 30, "addresses in the status")


def test_follower_moves_with_join(cluster, line, claim):
    node = follower_of(cluster)
    move(cluster, node)
    node.join = cluster.running[0].client_address
    node.start()
    check_moved(cluster, line, node, claim)


def test_leader_moves_with_a_changed_list_and_member_add(cluster, line, claim):
    node = cluster.leader()
    move(cluster, node)
    node.start()
    wait_for(lambda: node.status() is not None, 30, "an answer of the moved node")
    line.value(["members"], "member", "add", node.client_address)
    check_moved(cluster, line, node, claim)
    again = line.value(["members"], "member", "add", node.client_address)["members"]
    assert again == line.value(["members"], "member", "list")["members"], "result of member add without a change"


def test_node_with_an_outdated_join_asks_the_members_that_it_knows(cluster, line, claim):
    node = follower_of(cluster)
    # It knows the members only after it has received the log.
    cluster.agree()
    move(cluster, node)
    node.join = f"127.0.0.1:{cluster.base + 9}"
    node.start()
    check_moved(cluster, line, node, claim)
    before = addresses(line)
    node.kill()
    node.start()
    cluster.ready()
    cluster.agree()
    assert addresses(line) == before, "addresses after another start"


@pytest.mark.parametrize("how", ["--cluster", "--join"], ids=["cluster", "join"])
def test_all_nodes_move_at_once(cluster, line, claim, how):
    """They elect a leader, which records the new addresses."""
    cluster.agree()
    for node in cluster.nodes.values():
        node.kill()
    for node in cluster.nodes.values():
        client, peer = (address.rsplit(":", 1) for address in (node.client_address, node.peer_address))
        host = "127.0.0." + str(int(client[0].rsplit(".", 1)[1]) + 10)
        # With --cluster the ports change too, so that the nodes find each other only by the list.
        shift = 4 if how == "--cluster" else 0
        node.client_address, node.peer_address = (f"{host}:{int(client[1]) + shift}", f"{host}:{int(peer[1]) + shift}")
    for node in cluster.nodes.values():
        node.join = cluster.endpoints if how == "--join" else None
        node.start()
    began = boot_time()
    cluster.leader(seconds=30)
    took = boot_time() - began
    line = CommandLine(line.binary, cluster.endpoints)
    assert line.value(None, "get", "stays")["holders"], "the lease was lost during the move"
    wanted = {node.id: (node.peer_address, node.client_address) for node in cluster.nodes.values()}
    wait_for(lambda: addresses(line) == wanted, 30, "the new addresses in the membership")
    say(f"all nodes moved, started with {how}: new leader after {milliseconds(took)}")


def test_new_nodes_of_a_longer_list_join_as_learners(stage):
    cluster = Cluster(stage, "scaled", nodes=5, snapshot_log=2 << 20)
    short = ",".join(cluster.members.split(",")[:3])
    first = list(cluster.nodes.values())[:3]
    for node in first:
        node.start(cluster=short)
    cluster.ready()
    for node in first:
        node.kill()
        node.start()
        cluster.ready()
    for number in (5, 4):
        cluster.nodes[number].start()
    began = boot_time()
    line = CommandLine(stage.binary, cluster.endpoints)
    wait_for(lambda: sorted(addresses(line)) == [1, 2, 3, 4, 5], 30, "both new nodes to join")
    assert voters(line) == [1, 2, 3], "voters before the promotion of the new nodes"
    cluster.ready()
    say(f"two nodes of a longer list were learners after {milliseconds(boot_time() - began)}")
