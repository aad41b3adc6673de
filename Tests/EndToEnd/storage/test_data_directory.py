"""Data directories that are deleted, replaced or used twice while their nodes are running."""

import os
import shutil
import signal

import pytest

from harness import journal_files
from harness.client import Refused, UnknownOutcome
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.timing import boot_time, milliseconds, say

#: The longest time in seconds until a node notices that its directory was replaced.
NOTICED_WITHIN = 5


@pytest.mark.timeout(60)
@pytest.mark.disk
def test_data_directory(stage):
    """No acknowledged lease is lost, whatever happens to the data directory of a running node."""
    cluster = Cluster(stage, "data-directory")
    cluster.start()
    held = acquire(cluster, "before", 5)
    second_process(stage, cluster)
    held.update(acquire(cluster, "second", 5))
    replaced_segment(cluster)
    check_held(cluster, held)
    cluster.agree()
    deleted_directories(stage, cluster)


def acquire(cluster, prefix, count):
    client = cluster.client()
    return {name: client.acquire(name, 3600)[:2] for name in (f"{prefix}/{number}" for number in range(count))}


def check_held(cluster, held):
    leases = cluster.client().list("")
    for name, claim in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [claim], f"holder of {name}"


def second_process(stage, cluster):
    """A script deletes the lock file and starts the node again, as in a second container."""
    node = cluster.nodes[3]
    os.remove(f"{node.data}/lock")
    line = CommandLine(stage.binary, cluster.endpoints)
    other = f"127.0.0.1:{cluster.base + 8}"
    line.failure(
        73,
        "directory_locked",
        "serve",
        "--id",
        "3",
        "--data",
        node.data,
        "--listen-client",
        other,
        "--listen-peer",
        f"127.0.0.1:{cluster.base + 108}",
        "--cluster",
        cluster.members,
    )
    assert node.is_running, "the first process has ended"
    say("a second process is refused even without the lock file: exit 73")


def ended(node, began):
    """Checks that the node exits by itself and reports the reason. Returns the time that it took."""
    status = node.exit_within(NOTICED_WITHIN)
    took = boot_time() - began
    words = node.said().splitlines()
    assert status == 72, f"exit status of node {node.id} ({words[-2:]})"
    assert parsed(words[-1], ["serve"])["error"] == "directory_replaced", f"error code of node {node.id}"
    return took


def replaced_segment(cluster):
    """Replaces the segment that the node writes to by a copy, as a second process could."""
    node = cluster.nodes[3]
    node.kill()
    node.start(output="json")
    cluster.ready()
    path = journal_files.segments(node.data)[-1]
    # The node is stopped, so that the copy contains everything that it has acknowledged.
    os.kill(node.pid, signal.SIGSTOP)
    shutil.copyfile(path, f"{path}.copy")
    os.rename(f"{path}.copy", path)
    began = boot_time()
    os.kill(node.pid, signal.SIGCONT)
    took = ended(node, began)
    node.start(output="json")
    cluster.ready()
    say(f"a node whose journal was replaced exited after {milliseconds(took)}, and could be restarted")


def deleted_directories(stage, cluster):
    """Deletes two of three data directories. Nothing is acknowledged that is on one disk only."""
    for number in (1, 2):
        cluster.nodes[number].process.terminate()
        assert cluster.nodes[number].exit_within(5) == 0, "exit status after SIGTERM"
        cluster.nodes[number].start(output="json")
        cluster.ready()
    began = boot_time()
    for number in (2, 3):
        shutil.rmtree(cluster.nodes[number].data)
    client = cluster.client(timeout=1)
    acknowledged = 0
    while boot_time() < began + 2:
        try:
            client.acquire(f"gone/{acknowledged}", 3600)
            acknowledged += 1
        except (Refused, UnknownOutcome):
            break
    assert acknowledged == 0, "leases granted with one of three directories"
    took = max(ended(cluster.nodes[number], began) for number in (2, 3))
    assert cluster.nodes[1].is_running, "the node with an intact directory has ended"
    say(f"two directories were deleted: both nodes exited after {milliseconds(took)}, and nothing was acknowledged")
