"""Membership changes under load."""

import time

import pytest

from harness import history
from harness.cluster import Cluster
from harness.command_line import STATUS, CommandLine
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.workload import Bench, report_benches, report_writers

WRITERS = 2
PAUSE = 0.3
WORKLOADS = ("acquire", "renew")


def voters(line):
    """The IDs of all voters."""
    listed = line.value(["members"], "member", "list")["members"]
    return sorted(member["id"] for member in listed if member["voter"])


def change(line, *words):
    """Changes the membership. Retries while the learner is catching up or another change is in progress."""
    end = boot_time() + 30
    while True:
        status, _, error = line.run("member", *words, "-o", "json")
        if status == 0:
            return
        is_transient = any(code in error for code in ('"not_caught_up"', '"change_in_progress"', '"overloaded"'))
        assert is_transient and boot_time() < end, f"member {' '.join(words)} failed with {status}: {error.strip()[-300:]}"
        time.sleep(0.2)


def joined(cluster, line, number):
    """Starts a node with an empty directory, and waits until it is a learner."""
    node = cluster.join(number)
    wait_for(
        lambda: number in [member["id"] for member in line.value(["members"], "member", "list")["members"]],
        20,
        f"node {number} to join",
    )
    return node


@pytest.mark.timeout(300)
def test_members(stage):
    """Changes a cluster from three to five nodes, replaces the first three, and removes two, under load.

    Then moves nodes to other addresses, and tries to add a node of another cluster.
    """
    cluster = Cluster(stage, "members", snapshot_log=2 << 20)
    cluster.start()
    # The addresses of all future members. The client finds the current ones.
    endpoints = ",".join(f"127.0.0.1:{cluster.base + number}" for number in range(1, 9))
    line = CommandLine(stage.binary, endpoints)
    writers = [history.Writer(cluster, str(number)) for number in range(WRITERS)]
    for writer in writers:
        writer.client.addresses = endpoints.split(",")
    benches = [Bench(line, workload, cluster.directory) for workload in WORKLOADS]
    for load in writers + benches:
        load.start()
    began = boot_time()
    for number in (4, 5):
        joined(cluster, line, number)
        change(line, "promote", str(number))
    assert voters(line) == [1, 2, 3, 4, 5], "voters after two promotions"
    say(f"two nodes were added in {milliseconds(boot_time() - began)}")
    for old, new in ((1, 6), (2, 7), (3, 8)):
        joined(cluster, line, new)
        change(line, "replace", str(old), str(new))
        wait_for(lambda: old not in voters(line), 10, f"the removal of node {old}")
        change_is_known(cluster, old)
        cluster.forget(cluster.nodes[old])
        time.sleep(PAUSE)
    assert voters(line) == [4, 5, 6, 7, 8], "voters after the replacement of the first three"
    # One of them is the leader, which transfers leadership first.
    for number in (cluster.leader().id, next(iter(sorted(set(voters(line)) - {cluster.leader().id})))):
        change(line, "remove", str(number))
        change_is_known(cluster, number)
        cluster.forget(cluster.nodes[number])
        time.sleep(PAUSE)
    assert len(voters(line)) == 3, "number of voters at the end"
    took = boot_time() - began
    for load in writers + benches:
        load.finish()
    cluster.ready()
    cluster.agree()
    report_writers(writers)
    check_history(cluster, writers)
    report_benches(line, benches)
    refused(line, cluster)
    moves(stage)
    foreign(stage, cluster, line)
    say(f"all three nodes were replaced, by way of five nodes, in {milliseconds(took)}")


def change_is_known(cluster, number):
    """Waits until a removed node knows it."""
    node = cluster.nodes[number]
    wait_for(lambda: " removed " in node.said(), 15, f"node {number} to report its removal")


def check_history(cluster, writers):
    """Compares the leases on the new nodes with those that were acknowledged to the writers."""
    client = cluster.client()
    leases = client.list("own/")
    grants = history.verify(writers, leases)
    renewals = sum(writer.renewals for writer in writers)
    assert grants > 0 and renewals > 0, "the writers did nothing"
    say(f"independent check: {grants} grants are held under their tokens on new nodes, after {renewals} renewals")


def known(line):
    """The peer and client addresses of all members, by ID."""
    listed = line.value(["members"], "member", "list")["members"]
    return {member["id"]: (member["peer_address"], member["client_address"]) for member in listed}


def move(cluster, node):
    """Kills a node and changes its ports for the next start."""
    node.kill()
    port = cluster.base + 3 + node.id
    node.client_address, node.peer_address = f"127.0.0.1:{port}", f"127.0.0.1:{port + 100}"


def moved(cluster, line, node, ask=None):
    """Waits until the cluster knows and uses the new addresses of a node. Returns the time that it took."""
    own = (node.peer_address, node.client_address)
    began = boot_time()
    if ask:
        ask()
    wait_for(lambda: known(line)[node.id] == own, 25, f"the new addresses of node {node.id}")
    took = boot_time() - began
    line.value(None, "acquire", f"moved/{node.id}")
    cluster.ready()
    cluster.agree()
    shown = {status["id"]: status for status in line.value(STATUS, "status")["nodes"]}
    assert (shown[node.id]["peer_address"], shown[node.id]["client_address"]) == own, "addresses in the status"
    return took


def moves(stage):
    """Moves each of three nodes to other ports, including the leader. Clients find them without new endpoints."""
    cluster = Cluster(stage, "moves", snapshot_log=2 << 20)
    cluster.start()
    first = CommandLine(stage.binary, cluster.endpoints)
    lease = first.value(None, "acquire", "stays", "--ttl", "1h")
    leader = cluster.leader()
    follower, last = [node for node in cluster.nodes.values() if node is not leader]
    # A follower, started with --join at its new addresses.
    move(cluster, follower)
    follower.join = last.client_address
    follower.start()
    took = [moved(cluster, first, follower)]
    # The leader, started with a changed --cluster list and added manually.
    leader = cluster.leader()
    if leader is follower:
        first.value(None, "transfer-leader", str(last.id))
        leader = cluster.leader(other_than=follower.id)
    last = next(node for node in cluster.nodes.values() if node not in (leader, follower))
    move(cluster, leader)
    leader.start()
    wait_for(lambda: leader.status() is not None, 10, "an answer of the moved node")
    first.failure(69, "unreachable", "member", "add", f"127.0.0.1:{cluster.base + 9}", "--timeout", "2s")
    took.append(moved(cluster, first, leader, lambda: first.value(["members"], "member", "add", leader.client_address)))
    assert (
        first.value(["members"], "member", "add", leader.client_address)["members"]
        == first.value(["members"], "member", "list")["members"]
    ), "result of member add without a change"
    # The last node, whose --join names an address where no node is any more. It asks the members that it knows.
    line = CommandLine(stage.binary, f"{follower.client_address},{leader.client_address}")
    move(cluster, last)
    last.join = f"127.0.0.1:{cluster.base + leader.id}"
    last.start()
    took.append(moved(cluster, line, last))
    # Another start with the same flag and addresses changes nothing.
    before = known(line)
    last.kill()
    last.start()
    cluster.ready()
    cluster.agree()
    assert known(line) == before, "addresses after another start"
    line.value(None, "renew", "stays", "--claim", lease["claim"])
    say(
        "a follower, the leader, and a node with an outdated --join have moved; the cluster knew them after "
        + ", ".join(milliseconds(time_taken) for time_taken in took)
    )


def foreign(stage, cluster, line):
    """Refuses a node of another cluster, and a node that advertises a wildcard address."""
    other = Cluster(stage, "other", nodes=1, snapshot_log=2 << 20)
    other.start()
    before = known(line)
    line.failure(78, "wrong_identity", "member", "add", other.nodes[1].client_address)
    assert known(line) == before, "members after the refusal"
    line.failure(
        64,
        "usage",
        "serve",
        "--id",
        "99",
        "--data",
        f"{cluster.directory}/99",
        "--listen-client",
        f"0.0.0.0:{other.base + 9}",
        "--listen-peer",
        f"127.0.0.1:{other.base + 109}",
        "--join",
        cluster.endpoints,
    )
    say("a node of another cluster is refused with exit 78, and a wildcard address with exit 64")


def refused(line, cluster):
    """Refuses removals that would lose the quorum, and unknown members."""
    left = voters(line)
    cluster.nodes[left[0]].kill()
    wait_for(lambda: line.run("status")[0] == 0, 10, "an answer of the remaining nodes")
    cluster.leader()
    end = boot_time() + 10
    while True:
        status, _, error = line.run("member", "remove", str(left[1]), "-o", "json")
        if '"loses_quorum"' in error or boot_time() >= end:
            break
        time.sleep(0.2)
    assert status == 69 and '"loses_quorum"' in error, f"the removal of a required voter was not refused: {error}"
    line.failure(64, "member_unknown", "member", "remove", "77")
    cluster.nodes[left[0]].start()
    cluster.ready()
    say("the removal of a required voter is refused with exit 69")
