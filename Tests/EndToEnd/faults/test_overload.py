"""Fleets of HTTP clients on nodes with little processor time. An overload must not feed itself."""

import os
import pathlib
import time

import pytest

from harness.cluster import Cluster
from harness.fleet import ENDPOINT_FORMS, NAME, HTTPFleet, SlowNodes, fleet_line, relative_speed
from harness.gateway import paused
from harness.load_plot import held_leases_svg
from harness.secure_cluster import SecureCluster
from harness.timing import say, wait_for
from harness.tls import create

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.alone,
    pytest.mark.timeout(600),
    pytest.mark.skipif(os.geteuid() != 0, reason="control groups need root"),
]

#: On the reference machine, three nodes with this part of a core each keep so many leases in calm.
CORES, CAPACITY = 0.025, 4_000
TLS_CORES, TLS_CAPACITY = 0.1, 2_000
TTL = 15
#: The CPU seconds, on the reference machine, that the nodes may need until a client holds its lease. For a fleet at half of
#: the capacity, they add up to one minute of the nodes' time.
CPU_PER_CLIENT = 60 * 3 * CORES / (CAPACITY / 2)
#: Four handshakes of 3 ms, on which the nodes spend up to three quarters of their time, and the same minute.
TLS_CPU_PER_CLIENT = 4 * 0.003 / 0.75 + 60 * 3 * TLS_CORES / (TLS_CAPACITY / 2)
#: After a freeze, all clients return at once, and throttled nodes elect several leaders meanwhile.
CPU_PER_CLIENT_AFTER_FREEZE = 1.5 * CPU_PER_CLIENT
#: What a node needs there for an accept queue full of abandoned requests.
CPU_PER_FULL_QUEUE = 0.4
#: Only a recovery that has stalled takes so long.
MAX_RECOVERY_SECONDS = 240
#: Once its backoff has grown, a request tries three addresses and pauses for 0.5 s or more. A client can have two requests.
MAX_DIALS_PER_SECOND = 2 * 3 / 0.5


def await_recovery(nodes, fleet, speed, cpu_per_client=CPU_PER_CLIENT, full_queues=0):
    """Judges by the nodes' CPU time, because the wall clock also depends on the clients and on the rest of the machine."""
    before = nodes.cpu_seconds()
    seconds = fleet.await_all(MAX_RECOVERY_SECONDS)
    used, allowed = (nodes.cpu_seconds() - before) * speed, fleet.clients * cpu_per_client + full_queues * CPU_PER_FULL_QUEUE
    say(f"all {fleet.clients} hold after {seconds:.0f} s, and {used:.2f} of {allowed:.2f} CPU seconds of the reference machine")
    assert used <= allowed


@pytest.fixture(scope="module")
def speed(module_stage):
    speed = relative_speed(module_stage)
    say(f"this machine has {speed:.2f} times the reference speed")
    return speed


@pytest.fixture(params=ENDPOINT_FORMS)
def form(request):
    return request.param


@pytest.fixture
def nodes(stage):
    with SlowNodes(Cluster(stage, "overload", http=True, same_ports=True, http_host=NAME), 0.5) as nodes:
        yield nodes


@pytest.fixture
def line(nodes, form):
    return fleet_line(nodes.cluster, form)


@pytest.fixture
def holders(nodes, line, speed):
    """A calm fleet at half of the capacity."""
    fleet = HTTPFleet(line, round(CAPACITY / 2 * speed), seconds=10)
    fleet.await_all(60)
    time.sleep(TTL / 3)
    nodes.set_cores(CORES)
    time.sleep(TTL / 3)
    return fleet


def test_no_lease_is_lost_through_a_killed_leader_and_a_pause(nodes, holders):
    leader = nodes.cluster.leader(60)
    leader.kill()
    time.sleep(2)
    nodes.start(leader)
    time.sleep(TTL + 5)
    with paused(*nodes.cluster.running):
        time.sleep(3)
    time.sleep(TTL + 5)
    assert holders.lost == 0


def test_no_lease_is_lost_through_a_rolling_restart(nodes, holders):
    for node in nodes.cluster.running:
        node.process.terminate()
        node.exit_within(60)
        time.sleep(2)
        nodes.start(node)
        time.sleep(10)
    time.sleep(TTL)
    assert holders.lost == 0


def test_fleet_that_has_lost_all_leases_holds_again_with_little_cpu(nodes, holders, speed):
    with paused(*nodes.cluster.running):
        time.sleep(TTL + 5)
        assert holders.held == 0
    await_recovery(nodes, holders, speed, CPU_PER_CLIENT_AFTER_FREEZE, full_queues=3)


def test_fleet_backs_off_while_all_nodes_are_down(nodes, line):
    """A refused connection fails at once, so only the backoff limits the attempts. Slow nodes would limit them too."""
    fleet = HTTPFleet(line, 100, seconds=1)
    fleet.await_all(60)
    victims, before = nodes.cluster.running, fleet.dials
    for node in victims:
        node.kill()
    time.sleep(TTL + 5)
    rate = (fleet.dials - before) / fleet.clients / (TTL + 5)
    say(f"each client has tried {rate:.1f} connections a second")
    assert fleet.held == 0 and 1 <= rate <= MAX_DIALS_PER_SECOND
    for node in victims:
        nodes.start(node)
    fleet.await_all(60)


def test_fleet_that_starts_at_once_holds_with_little_cpu(nodes, line, speed):
    nodes.set_cores(CORES)
    await_recovery(nodes, HTTPFleet(line, round(CAPACITY / 2 * speed), seconds=1), speed)


def test_fleet_with_tls_starts_at_once_without_a_loss(stage, speed, form):
    create(stage, "certs", "--host", NAME)
    cluster = SecureCluster(stage, http=True, same_ports=True)
    with SlowNodes(cluster, TLS_CORES) as nodes:
        line = fleet_line(cluster, form, LEASEHOLD_TLS=cluster.client_identity("worker"))
        fleet = HTTPFleet(line, round(TLS_CAPACITY / 2 * speed), seconds=2)
        await_recovery(nodes, fleet, speed, TLS_CPU_PER_CLIENT)
        time.sleep(TTL)
        assert fleet.lost == 0


def test_holders_come_before_newcomers_and_status_says_so(nodes, line, holders, form, speed):
    """At most a third of the earliest clients are without their lease at any time.

    The manual says that about three quarters of the capacity stay held, mostly by the earlier holders. These clients are half
    of the capacity, so about three quarters of them must hold. The bound leaves a margin for the estimate of the capacity.
    Without priority, only three eighths of them would hold at the highest load.

    With a path in HELD_LEASES_PLOT, the test writes the plot of the manual.
    """
    capacity, fleets, points = 2 * holders.clients, [holders], [(0.5, 0.5, 0.5)]
    for quarters in range(3, 9):
        fleets.append(HTTPFleet(line, capacity // 4, seconds=10))
        for _ in range(2 * TTL):
            time.sleep(1)
            held = sum(fleet.held for fleet in fleets)
            assert held >= capacity / 2
            displaced = holders.clients - holders.held
            assert displaced <= holders.clients / 3, f"at load {quarters / 4}, {displaced} earliest clients have no lease"
        say(f"load {quarters / 4}: {held} hold; the {holders.clients} earliest clients have lost {holders.lost} leases")
        points.append((quarters / 4, held / capacity, holders.held / capacity))
    if form == "list" and (path := os.environ.get("HELD_LEASES_PLOT")):
        pathlib.Path(path).write_text(held_leases_svg(points))
    wait_for(lambda: "(overloaded)" in line.run("status")[1], 30, "the problem overloaded", interval=1)
    for fleet in fleets[1:]:
        fleet.stop()
    await_recovery(nodes, holders, speed, full_queues=3)
    wait_for(lambda: "no problems" in line.run("status")[1], 60, "the end of the overload", interval=1)
