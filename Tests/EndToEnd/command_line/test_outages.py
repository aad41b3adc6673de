"""How operators, supervisors and probes notice an outage."""

import json
import pathlib
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import check_keys
from harness.gateway import Caller
from harness.timing import boot_time, wait_for

HEALTH = ["node", "ready", "reason", "role", "leader", "staleness_ms"]


def timed(limit, what, call):
    """Calls a function, which must not take longer than the limit. Returns its result."""
    began = boot_time()
    result = call()
    took = boot_time() - began
    assert took < limit, f"{what} takes {took:.2f} s, more than {limit} s"
    return result


def readyz(node):
    return Caller(node.http_address).ask("GET", "/readyz")[0]


def kill_followers(cluster):
    """Returns the remaining node."""
    survivor = cluster.leader()
    for node in cluster.running:
        if node is not survivor:
            node.kill()
    return survivor


def test_node_survives_hup_and_usr1(stage):
    node = Cluster(stage, "signals", nodes=1).start()
    for number in (signal.SIGHUP, signal.SIGUSR1):
        node.process.send_signal(number)
    wait_for(lambda: node.said().count("signal_ignored") == 1, 30, "the ignored signal in the log")
    assert node.status(10), "a node was ended by HUP or USR1"


def test_nodes_of_a_healthy_cluster_are_ready(cluster, line):
    node = cluster.leader()

    def ready_health():
        status, output, _ = line.run("node", "health", node.client_address, "--ready", "-o", "json")
        return status == 0 and json.loads(output)

    health = wait_for(ready_health, 30, "readiness of the leader")
    check_keys(health, HEALTH, ["node health"])
    assert (health["node"], health["ready"], health["reason"]) == (node.id, True, None), "health of the leader"
    wait_for(lambda: all(readyz(other) == 200 for other in cluster.running), 30, "readiness of all nodes")


def checked_status(line):
    """The result of `status --check`; None during an election."""
    status, output, _ = line.run("status", "--check", "-o", "json")
    return json.loads(output) if status == 0 else None


def test_status_check_names_the_leader_of_a_healthy_cluster(cluster, line):
    def status_with_current_leader():
        status = checked_status(line)
        return status and (status["quorum"], status["leader"]) == (True, cluster.leader().id) and status

    status = wait_for(status_with_current_leader, 30, "quorum and leader in the status")
    assert len(status["nodes"]) == len(cluster.nodes), "number of nodes in the status"


def test_outage_and_recovery_show_in_the_log_and_in_status_check(cluster, line):
    survivor = kill_followers(cluster)
    for event in (" warning node_unreachable ", " error no_quorum "):
        wait_for(lambda: event in survivor.said(), 30, f"{event} in the log of the remaining node")
    line.failure(69, "no_quorum", "status", "--check", keys=["problems"])
    status, output, _ = line.run("status", "-o", "json")
    assert (status, json.loads(output)["quorum"]) == (69, False)
    lines = line.run("status", "--check")[2].splitlines()
    assert len(lines) > 1 and max(map(len, lines)) <= 100, lines
    for node in cluster.nodes.values():
        if node is not survivor:
            node.start()
    cluster.ready()
    for event in ("node_unreachable has ended", "no_quorum has ended"):
        wait_for(lambda: event in survivor.said(), 30, f"{event} in the log of the remaining node")
    wait_for(lambda: line.run("status", "--check")[0] == 0, 30, "a quorum in the status")


@pytest.mark.alone
def test_probes_report_a_stopped_node_within_a_second(cluster, line):
    """A stopped process accepts connections and never answers."""
    leader = cluster.leader()
    node = next(node for node in cluster.running if node is not leader)
    node.process.send_signal(signal.SIGSTOP)
    status = timed(1.0, "status with a stopped node", lambda: line.value(None, "status"))
    roles = {entry["id"]: entry["role"] for entry in status["nodes"]}
    assert roles[node.id] == "unreachable", "role of a stopped node"
    status = timed(1.0, "the probe of a stopped node", lambda: line.run("node", "health", node.client_address)[0])
    assert status == 69, "exit status of health for a stopped node"
    node.process.send_signal(signal.SIGCONT)


@pytest.mark.alone
def test_probes_report_within_a_second_that_a_node_without_a_quorum_is_alive_but_not_ready(cluster, line):
    node = kill_followers(cluster)
    wait_for(lambda: readyz(node) == 503, 30, "the end of readiness")
    status = timed(1.0, "the liveness probe", lambda: line.run("node", "health", node.client_address)[0])
    assert status == 0, "exit status of the liveness probe"
    line.failure(69, "not_ready", "node", "health", node.client_address, "--ready")


@pytest.mark.alone
def test_run_stops_long_before_docker_would_kill_it_although_no_node_answers(stage):
    """`docker stop` kills after ten seconds."""
    node = Cluster(stage, "silent", nodes=1).start()
    started = pathlib.Path(stage.directory, "started")
    words = f"run job --ttl 60s --endpoints {node.client_address} -- sh -c".split()
    job = processes.start([stage.binary, *words, f": >{started}; exec sleep 60"])
    wait_for(started.exists, 30, "the lease of the command")
    node.process.send_signal(signal.SIGSTOP)
    job.send_signal(signal.SIGTERM)
    timed(5.0, "stopping a command while no node answers", lambda: job.wait(timeout=20))
    assert job.returncode == -signal.SIGTERM, "exit status of a command that was ended by SIGTERM"
    node.process.send_signal(signal.SIGCONT)
