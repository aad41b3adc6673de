"""A follower catches up over a link that is slow, and works."""

import re
import threading
import time

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say, wait_for

VALUE = bytes(4_000)

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(400)]


@pytest.fixture
def cluster(stage, lan):
    cluster = Cluster(stage, "lan", http=True, lan=lan, insecure=True)
    cluster.start()
    return cluster


def slow_follower(cluster, lan, rate):
    """Stops a follower, and limits the rate at which its machine receives."""
    leader = cluster.leader()
    node = next(node for node in cluster.running if node is not leader)
    node.kill()
    port = f"port{lan.machines.index(node.machine)}"
    network.configure("tc", "qdisc", "add", "dev", port, "root", "tbf", "rate", rate, "burst", "32kb", "latency", "100ms")
    return leader, node


def fill(cluster, count):
    client = cluster.client()
    for number in range(count):
        client.acquire(f"fill/{number}", 3600, value=VALUE)


def is_healthy(cluster, asked):
    line = CommandLine(cluster.binary, asked.client_address)
    return processes.run([cluster.binary, "status", "--check"], 30, env=line.environment)[0] == 0


def test_catch_up_keeps_its_connection_and_fails_the_check(cluster, lan):
    leader, node = slow_follower(cluster, lan, "1mbit")
    # The link needs 25 s for that.
    fill(cluster, 750)
    node.start()
    began = boot_time()
    while boot_time() < began + 15:
        assert not is_healthy(cluster, leader), "status finds no problem while a voter catches up"
    wait_for(lambda: is_healthy(cluster, leader), 30, "the follower to catch up")
    say(f"caught up after {boot_time() - began:.0f} s")
    assert "peer_unresponsive" not in leader.said()


def test_snapshot_arrives_in_small_packets_over_a_very_slow_link(stage, lan):
    cluster = Cluster(stage, "lan", lan=lan, insecure=True, snapshot_log=2 << 20)
    cluster.start()
    leader = cluster.leader()
    node = next(node for node in cluster.running if node is not leader)
    node.kill()
    # Each read is then one packet of about 500 bytes, and a chunk of the snapshot takes several election timeouts.
    port = f"port{lan.machines.index(node.machine)}"
    node.machine.configure("ip", "link", "set", "lan", "mtu", "576")
    network.configure("tc", "qdisc", "add", "dev", port, "root", "tbf", "rate", "256kbit", "burst", "640", "latency", "100ms")
    fill(cluster, 50)
    client = cluster.client()
    claim, _, _ = client.acquire("written", 3600)
    # The link would need over 10 minutes for this log.
    for _ in range(5_000):
        client.update(claim, "written", VALUE)
    node.start()
    began = boot_time()
    wait_for(lambda: "snapshot_installed" in node.said(), 120, "the snapshot", interval=1)
    say(f"installed after {boot_time() - began:.0f} s")


def test_lost_disk_is_repaired_beside_writes_at_a_third_of_the_link_speed(cluster, lan):
    leader, node = slow_follower(cluster, lan, "8mbit")
    fill(cluster, 5_000)
    is_over = threading.Event()

    def write():
        client, due = cluster.client(), boot_time()
        claim, _, _ = client.acquire("written", 3600)
        while not is_over.is_set():
            client.update(claim, "written", VALUE)
            due += len(VALUE) / (1_000_000 / 3)
            time.sleep(max(0, due - boot_time()))

    writer = threading.Thread(target=write)
    writer.start()
    try:
        node.lose_disk()
        node.start()
        began = boot_time()
        wait_for(lambda: is_healthy(cluster, leader), 165, "the new disk to vote")
        assert writer.is_alive(), "the writes have ended"
        say(f"repaired after {boot_time() - began:.0f} s")
    finally:
        is_over.set()
        writer.join()


def test_status_says_how_far_a_slow_learner_is_behind(cluster, lan):
    leader, node = slow_follower(cluster, lan, "1mbit")
    fill(cluster, 5_000)
    node.lose_disk()
    node.start()
    line = CommandLine(cluster.binary, leader.client_address)

    def reported_lag():
        text = " ".join(line.run("status")[1].split())
        return re.search(r"automation working: node 4 at \S+ (is \d+ entries behind|has received \d+ of \d+ KiB)", text)

    first = wait_for(reported_lag, 120, "the lag of the learner", interval=1)
    for _ in range(10):
        time.sleep(2)
        latest = reported_lag()
        assert latest, line.run("status")[1]
    assert latest[1] != first[1]
    say(latest[0])
