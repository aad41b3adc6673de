"""Clients that cannot reach the leader, and clients behind a load balancer."""

import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import GRANT, CommandLine
from harness.relay import Relay
from harness.timing import boot_time, milliseconds, percentile, say, wait_for

JOB, TTL = "reach/job", 3
COMMANDS = 9


@pytest.mark.timeout(60)
def test_forwarding(stage):
    """Followers forward requests. A lease is kept without a connection to the leader, also behind a load balancer."""
    cluster = Cluster(stage, "forwarding")
    sockets, relays = {}, {}
    for node in cluster.nodes.values():
        # Clients connect through a relay. Closing it cuts off clients from that node, and only them.
        sockets[node.id] = f"unix:{cluster.directory}/{node.id}.sock"
        node.start(listen_client=sockets[node.id])
        relays[node.id] = Relay(node.client_address, [sockets[node.id]])
    leader = cluster.ready()
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(GRANT, "acquire", "reach/before", "--ttl", "60s")
    job = processes.start([stage.binary, "run", JOB, "--ttl", f"{TTL}s", "--endpoints", cluster.endpoints, "--", "sleep", "60"])
    wait_for(lambda: line.value(None, "get", JOB)["holders"], 5, "the lease of the job", interval=0.1)

    relays[leader.id].close()
    cut = boot_time()
    line.value(GRANT, "acquire", "reach/after", "--ttl", "60s", "--timeout", "5s")
    assert len(line.value(None, "get", "reach/before", "--timeout", "5s")["holders"]) == 1, "holders of a lease"
    say(f"without a connection to the leader, an acquire and a read took {milliseconds(boot_time() - cut)}")
    wait_for(lambda: boot_time() > cut + 2 * TTL, 3 * TTL, "the end of two TTLs")
    assert job.poll() is None, f"the job lost its lease and exited with {job.poll()}"
    assert len(line.value(None, "get", JOB)["holders"]) == 1, "holders of the job's lease"
    job.send_signal(signal.SIGTERM)
    job.wait(timeout=10)
    processes.forget(job)

    for node, relay in relays.items():
        if node != leader.id:
            relay.close()
    balancer = Relay(f"127.0.0.1:{cluster.base + 9}", list(sockets.values()))
    balanced = CommandLine(stage.binary, f"127.0.0.1:{cluster.base + 9}")
    times = []
    for number in range(COMMANDS):
        began = boot_time()
        balanced.value(GRANT, "acquire", f"balanced/{number}", "--ttl", "60s", "--timeout", "5s")
        times.append(boot_time() - began)
    say(f"{COMMANDS} of {COMMANDS} commands succeeded through the load balancer, in {milliseconds(percentile(times, 0.5))} each")
    balancer.close()
