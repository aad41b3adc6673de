"""Clients that cannot reach the leader, and clients behind a load balancer."""

import contextlib
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import GRANT, CommandLine
from harness.relay import Relay
from harness.timing import boot_time, milliseconds, percentile, say, wait_for

JOB, TTL = "reach/job", 5
COMMANDS = 9


def socket_of(node):
    return f"unix:{node.cluster.directory}/{node.id}.sock"


@pytest.fixture
def cluster(stage):
    """Nodes whose clients connect through a relay. Closing `node.relay` cuts off clients from that node, and only them."""
    cluster = Cluster(stage, "forwarding")
    with contextlib.ExitStack() as relays:
        for node in cluster.nodes.values():
            node.start(listen_client=socket_of(node))
            node.relay = relays.enter_context(contextlib.closing(Relay(node.client_address, [socket_of(node)])))
        cluster.init()
        cluster.ready()
        yield cluster


def test_followers_forward_writes_and_reads(cluster, line):
    line.value(GRANT, "acquire", "reach/before", "--ttl", "60s")
    cluster.leader().relay.close()
    cut = boot_time()
    line.value(GRANT, "acquire", "reach/after", "--ttl", "60s", "--timeout", "5s")
    assert len(line.value(None, "get", "reach/before", "--timeout", "5s")["holders"]) == 1, "holders of a lease"
    say(f"without a connection to the leader, an acquire and a read took {milliseconds(boot_time() - cut)}")


def test_holder_keeps_its_lease_without_a_connection_to_the_leader(cluster, line):
    job = processes.start([line.binary, "run", JOB, "--ttl", f"{TTL}s", "--", "sleep", "60"], env=line.environment)
    wait_for(lambda: line.value(None, "get", JOB)["holders"], 10, "the lease of the job", interval=0.1)
    cluster.leader().relay.close()
    cut = boot_time()
    wait_for(lambda: boot_time() > cut + TTL + 1, 3 * TTL, "the end of the TTL")
    assert job.poll() is None, f"the job lost its lease and exited with {job.poll()}"
    assert len(line.value(None, "get", JOB)["holders"]) == 1, "holders of the job's lease"
    job.terminate()
    job.wait(timeout=10)


def test_commands_succeed_through_a_load_balancer(cluster):
    for node in cluster.nodes.values():
        node.relay.close()
    address, times = f"127.0.0.1:{cluster.base + 9}", []
    with contextlib.closing(Relay(address, [socket_of(node) for node in cluster.nodes.values()])):
        for number in range(COMMANDS):
            began = boot_time()
            CommandLine(cluster.binary, address).value(GRANT, "acquire", f"balanced/{number}", "--timeout", "5s")
            times.append(boot_time() - began)
    say(f"a command through the load balancer took {milliseconds(percentile(times, 0.5))} (median)")


@contextlib.contextmanager
def delayed_syncs(node, delay):
    """Delays each sync of a running node. Yields the lines of the trace."""
    words = f"strace -f -e trace=fdatasync -e inject=fdatasync:delay_enter={delay} -p {node.pid}"
    tracer = processes.start(words.split(), stderr=subprocess.PIPE, text=True)
    try:
        assert "attached" in tracer.stderr.readline()
        yield tracer.stderr
    finally:
        tracer.kill()
        tracer.wait(timeout=10)


@pytest.mark.nightly
def test_worker_gets_its_partitions_through_a_follower_with_a_stalled_disk(cluster, line):
    leader = cluster.leader()
    follower, other = (node for node in cluster.running if node is not leader)
    leader.relay.close()
    other.relay.close()
    direct = CommandLine(cluster.binary, socket_of(leader))
    # Only after a slow sync does a node sync on another thread. Before that, a stall would silence it.
    with delayed_syncs(follower, "200ms") as trace:
        direct.value(GRANT, "acquire", "reach/slow")
        assert any("DELAYED" in row for row in trace)
    with delayed_syncs(follower, "90s"):
        # The follower applies entries until the leader stops sending, after 256 unacknowledged messages.
        direct.value(None, "bench", "acquire", "--connections", "1", "--count", "300")
        token = int(direct.value(GRANT, "acquire", "reach/stalled")["token"])
        processes.start([line.binary, "run", "orders", "--partitions", "2", "--", "sleep", "60"], env=line.environment)
        wait_for(
            lambda: all(direct.value(None, "get", f"orders/{number}")["holders"] for number in range(2)),
            20,
            "an owner for each partition",
            interval=0.1,
        )
        assert follower.status(timeout=10)["applied"] < token, "the follower must have been behind all the time"
