"""How operators, supervisors and probes notice an outage."""

import os
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller
from harness.timing import boot_time, say, wait_for

HEALTH = ["node", "ready", "reason", "role", "leader", "staleness_ms"]


@pytest.mark.timeout(90)
def test_outages(stage):
    """Nodes log lost peers, leader and quorum. Probes answer within a second. Signals work as documented."""
    cluster = Cluster(stage, "outages", http=True)
    leader = cluster.start()
    line = CommandLine(cluster.binary, cluster.endpoints)
    survivor, *others = [leader, *(node for node in cluster.nodes.values() if node is not leader)]
    ignored_signals(survivor)
    ready(cluster, line, survivor)
    stopped_node(line, others[0])
    for node in others:
        node.kill()
    for event in ("peer_unreachable", "quorum_lost", "leader_lost"):
        wait_for(lambda: event in survivor.said(), 8, f"{event} in the log of the remaining node")
    without_quorum(line, survivor)
    for node in others:
        node.start()
    cluster.ready()
    for event in ("peer_reachable", "quorum_restored", "leader_restored"):
        wait_for(lambda: event in survivor.said(), 8, f"{event} in the log of the remaining node")
    line.table("status", "--check")
    stop_without_quorum(cluster, line)
    say("lost peers, leader and quorum are logged, and so is their return; probes answer within a second")


def ignored_signals(node):
    """HUP and USR1 do not stop a node."""
    for number in (signal.SIGHUP, signal.SIGUSR1):
        node.process.send_signal(number)
    wait_for(lambda: node.said().count("signal_ignored") == 2, 5, "two ignored signals in the log")
    assert node.is_running, "a node was ended by HUP or USR1"


def timed(limit, what, call):
    """Calls a function, which must not take longer than the limit. Returns its result."""
    began = boot_time()
    result = call()
    took = boot_time() - began
    assert took < limit, f"{what} takes {took:.2f} s, more than {limit} s"
    return result


def readyz(node):
    return Caller(node.http_address).ask("GET", "/readyz")[0]


def ready(cluster, line, node):
    health = wait_for(
        lambda: (
            line.run("health", node.client_address, "--ready")[0] == 0
            and line.value(HEALTH, "health", node.client_address, "--ready")
        ),
        10,
        "readiness of the leader",
    )
    assert (health["node"], health["ready"], health["reason"]) == (node.id, True, None), "health of the leader"
    wait_for(lambda: all(readyz(other) == 200 for other in cluster.running), 10, "readiness of all nodes")
    status = line.value(None, "status", "--check")
    assert (status["quorum"], status["leader"]) == (True, node.id), "quorum and leader in the status"
    assert len(status["nodes"]) == len(cluster.nodes), "number of nodes in the status"


def stopped_node(line, node):
    """A stopped process accepts connections and never answers."""
    node.process.send_signal(signal.SIGSTOP)
    try:
        status = timed(1.0, "status with a stopped node", lambda: line.value(None, "status", "--check"))
        roles = {entry["id"]: entry["role"] for entry in status["nodes"]}
        assert roles[node.id] == "unreachable", "role of a stopped node"
        status = timed(1.0, "the probe of a stopped node", lambda: line.run("health", node.client_address)[0])
        assert status == 69, "exit status of health for a stopped node"
    finally:
        node.process.send_signal(signal.SIGCONT)


def without_quorum(line, node):
    """A node without a quorum is alive but not ready."""
    status = timed(1.0, "the liveness probe", lambda: line.run("health", node.client_address)[0])
    assert status == 0, "exit status of the liveness probe"
    wait_for(lambda: readyz(node) == 503, 10, "the end of readiness")
    line.failure(69, "not_ready", "health", node.client_address, "--ready")
    line.failure(69, "no_quorum", "status", "--check")


def stop_without_quorum(cluster, line):
    """Stops a command while no node answers. It must exit long before `docker stop` kills it after ten seconds."""
    job = processes.start([line.binary, "run", "outage/job", "--ttl", "60s", "--", "sleep", "60"], env=line.environment)
    wait_for(lambda: line.value(None, "get", "outage/job")["holders"], 10, "the lease of the command")
    for node in cluster.nodes.values():
        node.process.send_signal(signal.SIGSTOP)
    try:
        job.send_signal(signal.SIGTERM)
        timed(5.0, "stopping a command while no node answers", lambda: job.wait(timeout=20))
        assert job.returncode == 128 + signal.SIGTERM, "exit status of a command that was ended by SIGTERM"
    finally:
        processes.forget(job)
        for node in cluster.nodes.values():
            os.kill(node.pid, signal.SIGCONT)
    cluster.ready()
