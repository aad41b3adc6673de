"""Many clients through the death of the leader. A failover must not cause the next one."""

import os
import time

import pytest

from harness.access import write_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.fleet import ENDPOINT_FORMS, Fleet, SlowNodes, disk_stalls, fleet_line, relative_speed
from harness.secure_cluster import SecureCluster
from harness.timing import say, wait_for

#: Within two TTLs each client has its second connection again. A node with little processor time needs a little longer.
SECONDS_BETWEEN_KILLS = 45


def worker(cluster, form="list"):
    """The command line of an ordinary client that may hold the leases of a benchmark."""
    cluster.admin.value(None, "rule", "set", write_rules(cluster.stage, "client/worker hold bench/\n"))
    return fleet_line(cluster, form, LEASEHOLD_TLS=cluster.client_identity("worker"))


def leader_changes(cluster):
    """How often the running nodes have logged a new leader since their start, by node."""
    return {node.id: node.said().count(" leads in term ") for node in cluster.running}


def kill_leaders(cluster, kills, pause, start=lambda node: node.start()):
    """Kills the leader and restarts it, several times. Returns for each kill how many leaders were elected."""
    elections = []
    for _ in range(kills):
        victim = cluster.leader(60)
        earlier = {number: count for number, count in leader_changes(cluster).items() if number != victim.id}
        victim.kill()
        cluster.leader(60, other_than=victim.id)
        start(victim)
        cluster.ready(60)
        time.sleep(pause)
        elections.append(max(leader_changes(cluster)[number] - count for number, count in earlier.items()))
    return elections


def test_only_the_clients_of_a_dead_node_connect_again(stage):
    cluster = Cluster(stage, "fleet")
    leader = cluster.start()
    fleet = Fleet(CommandLine(stage.binary, cluster.endpoints), 300, "30s")
    sockets = {node.id: len(os.listdir(f"/proc/{node.pid}/fd")) for node in cluster.running}
    assert min(sockets.values()) > 50, "the clients spread over all nodes"
    leader.kill()
    # Each client connects for its next renewal. The survivors keep their other files, except a few for the dead node.
    other_files = (sum(sockets.values()) - 300) // 3
    expected = 300 + 2 * other_files - 15
    wait_for(lambda: sum(len(os.listdir(f"/proc/{node.pid}/fd")) for node in cluster.running) > expected, 30, "the clients")
    cluster.leader(other_than=leader.id)
    report = fleet.stop()
    assert report["clients"] == 300 and report["lost"] == 0
    assert 50 < report["dials"] <= sockets[leader.id] + 10 and report["dials_max"] <= 2


def test_clients_of_a_removed_follower_keep_their_leases(stage):
    cluster = SecureCluster(stage)
    leader = cluster.start()
    fleet = Fleet(worker(cluster), 100, "9s")
    follower = next(node for node in cluster.running if node is not leader)
    assert cluster.admin.run("node", "remove", str(follower.id))[0] == 0
    # Each client renews in this time, and some do so before their node knows of its removal.
    time.sleep(4)
    assert fleet.stop()["lost"] == 0


def test_limits_on_clients_can_be_configured(stage):
    cluster = SecureCluster(stage, nodes=1, max_clients=20, max_clients_per_identity=3)
    cluster.start()
    for line, clients, limit in (
        (worker(cluster), 3, "--max-clients-per-identity allows"),
        (cluster.admin, 17, "--max-clients allows"),
    ):
        Fleet(line, clients, "60s")
        for command in (["get", "bench/a"], ["status"]):
            status, _, error = line.run(*command, "--timeout", "1s")
            assert status == 69 and "too_many_connections" in error and limit in error, error
    wait_for(lambda: "as many as --max-clients" in cluster.nodes[1].said(), 10, "a refusal in the log")


def test_watch_benchmark_reports_why_it_cannot_begin(stage):
    cluster = Cluster(stage, "fleet")
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    words = "bench watch same/ --connections 3 --duration 1s --timeout".split()
    assert line.run(*words, "30s")[0] == 0
    status, _, error = line.run(*words, "30s")
    assert status != 0 and "same/" in error and "held" in error, error
    for node in cluster.running:
        node.kill()
    assert line.run(*words, "1s")[0] == 69


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.timeout(900)
@pytest.mark.skipif(os.geteuid() != 0, reason="control groups need root")
@pytest.mark.parametrize("form", ENDPOINT_FORMS)
def test_tls_clients_lose_no_lease_on_slow_nodes(stage, form):
    # With a tenth of a core, the nodes can restore all second connections between two kills.
    clients, kills = round(1_500 * relative_speed(stage)), 3
    cluster = SecureCluster(stage, same_ports=True)
    with SlowNodes(cluster, 0.1) as nodes:
        fleet = Fleet(worker(cluster, form), clients, "15s")
        time.sleep(SECONDS_BETWEEN_KILLS)
        with disk_stalls(cluster.directory) as stalls:
            elections = kill_leaders(cluster, kills, SECONDS_BETWEEN_KILLS, nodes.start)
        fleet.check_headroom()
        report = fleet.stop()
    say(f"elections {elections}, {report}, seconds of disk stalls {stalls}")
    assert report["lost"] == 0 and elections == [1] * kills


@pytest.mark.nightly
@pytest.mark.alone
@pytest.mark.timeout(600)
@pytest.mark.parametrize("form", ENDPOINT_FORMS)
def test_as_many_clients_as_the_machine_can_run_lose_no_lease(stage, form):
    if form == "one_name" and os.geteuid() != 0:
        pytest.skip("a hosts file of its own needs root")
    # All clients have one address. Beyond 14,000 connections to one node, Linux searches long for each free port.
    clients = min(30_000, round(7_500 * len(os.sched_getaffinity(0)) * relative_speed(stage)))
    cluster = Cluster(stage, "fleet", nodes=5, same_ports=True)
    cluster.start()
    fleet = Fleet(fleet_line(cluster, form), clients, "15s")
    elections = kill_leaders(cluster, 1, 20)
    fleet.check_headroom()
    report = fleet.stop()
    say(f"elections {elections}, {report}")
    assert report["lost"] == 0 and elections == [1]


def test_bench_fails_if_its_fleet_loses_leases(cluster, line):
    fleet = Fleet(line, 3, "2s")
    for node in cluster.running:
        node.kill()
    time.sleep(4)
    # This also checks the exit status.
    assert fleet.stop()["lost"] == 3
