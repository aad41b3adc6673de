"""Data directories that are used twice, mixed up, replaced or deleted. No acknowledged lease is lost."""

import contextlib
import os
import shutil
import signal
import time

import pytest

from harness import journal_files, wire
from harness.client import Connection, Refused, UnknownOutcome
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.timing import boot_time, milliseconds, say, wait_for

pytestmark = pytest.mark.disk


@pytest.fixture
def cluster(stage, leases):
    """Three running nodes that hold leases, and report errors as JSON."""
    cluster = Cluster(stage, "cluster", output="json")
    cluster.start()
    leases.acquire(cluster, 5)
    cluster.agree()
    return cluster


def check_exit(node, status, code):
    """Checks that a node exits by itself, and reports the reason."""
    found = node.exit_within(20)
    words = node.said().splitlines()
    assert found == status, f"exit status of node {node.id} ({words[-2:]})"
    assert parsed(words[-1], ["serve"])["error"] == code, f"error code of node {node.id}"


# Directories and ports of a running node


@pytest.fixture(scope="module")
def owner(module_stage):
    return Cluster(module_stage, "owner", nodes=1).start()


def second_process(owner, **flags):
    """The words that start the node again, at free ports unless the flags say otherwise."""
    free = {"listen_client": f"127.0.0.1:{owner.cluster.base + 8}", "listen_peer": f"127.0.0.1:{owner.cluster.base + 108}"}
    return owner.arguments(**free | flags)[1:]


def test_directory_in_use_is_refused(binary, owner):
    CommandLine(binary, "").failure(73, "in_use", *second_process(owner))


@pytest.mark.parametrize("port", ["client", "peer"])
def test_port_in_use_is_refused(stage, owner, port):
    flags = {"data": f"{stage.directory}/other", f"listen_{port}": getattr(owner, f"{port}_address")}
    CommandLine(stage.binary, "").failure(73, "in_use", *second_process(owner, **flags))


def test_dev_refuses_ports_in_use(stage, owner):
    words = ["dev", "--port", str(owner.cluster.base + 1), "--data", f"{stage.directory}/dev"]
    CommandLine(stage.binary, "").failure(73, "in_use", *words)


def test_directory_in_use_is_refused_even_without_its_lock_file(stage, leases):
    """A script deletes the lock file and starts the node again, as in a second container."""
    cluster = Cluster(stage, "unlocked", nodes=1)
    node = cluster.start()
    leases.acquire(cluster, 5)
    os.remove(f"{node.data}/lock")
    CommandLine(stage.binary, "").failure(73, "in_use", *second_process(node))
    assert node.is_running, "the first process has ended"
    leases.acquire(cluster, 5)
    leases.check(cluster, "after a second process was refused")


# Changes below a running node


def suspend(node):
    """Sends SIGSTOP, and waits until all threads have stopped."""
    os.kill(node.pid, signal.SIGSTOP)
    os.waitid(os.P_PID, node.pid, os.WSTOPPED)


def test_node_whose_journal_is_replaced_exits_and_can_be_restarted(cluster, leases):
    node = cluster.nodes[3]
    # The node is stopped, so that the copy contains everything that it has acknowledged.
    suspend(node)
    path = journal_files.segments(node.data)[-1]
    shutil.copyfile(path, f"{path}.copy")
    os.rename(f"{path}.copy", path)
    began = boot_time()
    os.kill(node.pid, signal.SIGCONT)
    check_exit(node, 72, "directory_replaced")
    say(f"the node exited after {milliseconds(boot_time() - began)}")
    node.start()
    cluster.ready()
    leases.check(cluster, "after a journal was replaced")
    cluster.agree()


def test_nodes_whose_directories_are_deleted_acknowledge_nothing_and_exit(cluster):
    deleted = [cluster.nodes[2], cluster.nodes[3]]
    # A running node could create a file during the deletion.
    for node in deleted:
        suspend(node)
        shutil.rmtree(node.data)
        os.kill(node.pid, signal.SIGCONT)
    with pytest.raises((Refused, UnknownOutcome)):
        cluster.client(timeout=1).acquire("gone", 3600)
    for node in deleted:
        check_exit(node, 72, "directory_replaced")
    assert cluster.nodes[1].is_running, "the node with an intact directory has ended"


# Wrong and empty directories


def test_directory_of_another_node_is_refused(cluster):
    cluster.stop()
    cluster.nodes[1].start(data=cluster.nodes[2].data)
    check_exit(cluster.nodes[1], 78, "wrong_cluster")


@pytest.mark.parametrize("has_same_addresses", [True, False], ids=["same-addresses", "other-addresses"])
def test_directory_of_another_cluster_is_refused(stage, cluster, leases, has_same_addresses):
    cluster.stop()
    other = Cluster(stage, "other")
    if has_same_addresses:
        for node, twin in zip(other.nodes.values(), cluster.nodes.values()):
            node.client_address, node.peer_address = twin.client_address, twin.peer_address
        other.declare(1, 2, 3)
    other.start()
    other.client(timeout=30).acquire("other", 3600)
    other.agree()
    other.stop()
    for number in (1, 2):
        cluster.nodes[number].start()
    cluster.ready()
    cluster.nodes[3].start(data=other.nodes[3].data)
    if has_same_addresses:
        cluster.leader().await_log("belongs to another cluster")
        assert not cluster.nodes[3].status(10)["leader"], "the node follows a leader of another cluster"
    else:
        check_exit(cluster.nodes[3], 78, "wrong_cluster")
    leases.check(cluster, "after a start with another cluster's directory")


def test_two_nodes_without_their_data_form_no_new_cluster(cluster, line, leases):
    cluster.stop()
    wiped = [cluster.nodes[2], cluster.nodes[3]]
    for node in wiped:
        os.rename(node.data, f"{node.data}-kept")
        node.start()
    wait_for(lambda: all('"event": "serving"' in node.said() for node in wiped), 20, "the start of the nodes without data")
    # Several election timeouts.
    end = boot_time() + 3
    while boot_time() < end:
        for node in wiped:
            # A node has a status only once it belongs to a cluster.
            with contextlib.closing(Connection(node.client_address, timeout=10)) as connection:
                answer = connection.ask(wire.STATUS, timeout=10)
            assert wire.code_of(answer) == "not_ready", f"a node without data belongs to a cluster: {answer}"
        time.sleep(0.1)
    assert len(cluster.running) == 2, "nodes without data that are waiting"
    line.failure(69, "not_ready", "acquire", "disk/00", "--timeout", "500ms")

    cluster.nodes[1].start()
    for node in wiped:
        wait_for(lambda: any(name.startswith("seen-cluster") for name in os.listdir(node.data)), 30, "a record of the cluster")
    assert cluster.nodes[1].is_running, "the node with its data has ended"
    with pytest.raises((Refused, UnknownOutcome)):
        cluster.client(timeout=0.5).acquire("free", 1)

    for node in wiped:
        node.lose_disk()
        os.rename(f"{node.data}-kept", node.data)
        node.start()
    cluster.ready()
    leases.check(cluster, "after the directories were restored")
    cluster.agree()
