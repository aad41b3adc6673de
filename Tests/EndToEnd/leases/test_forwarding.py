"""Clients that cannot reach the leader, and clients behind a load balancer."""

import contextlib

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
