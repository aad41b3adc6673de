"""Small and full volumes."""

import errno
import os

import pytest

from harness import processes
from harness.client import Refused
from harness.cluster import Cluster
from harness.command_line import parsed
from harness.timing import boot_time, milliseconds, say, wait_for

#: The longest possible value, so that few leases fill a segment of the log.
VALUE = bytes(4096)
#: The longest time in seconds until a leader with a full disk transfers leadership.
TRANSFERRED_WITHIN = 15


@pytest.mark.timeout(90)
@pytest.mark.disk
def test_full_disk(stage):
    """New leases need free space on a majority of the nodes, not necessarily on the leader."""
    if not can_mount(stage):
        say("SKIPPED: this user cannot mount volumes")
        return
    cluster = Cluster(stage, "full-disk", snapshot_log=1 << 20)
    for node in cluster.nodes.values():
        start(node, "16m")
    leader = cluster.ready()
    client = cluster.client()
    fill(leader)
    granted = acquire(client, "leader", 100)
    began = boot_time()
    wait_for(lambda: cluster.leader().id != leader.id, TRANSFERRED_WITHIN, "another leader")
    say(
        f"with a full disk, the leader granted {granted} leases and transferred leadership after "
        f"{milliseconds(boot_time() - began)}"
    )

    other = cluster.leader()
    path = fill(other)
    kept = client.acquire("kept", 3600)
    refused = wait_for(lambda: refusal(client), 10, "the refusal of a lease")
    assert refused == "disk_low", "error code of the refusal"
    assert client.renew([(kept[0], "kept")])[0]["state"] == "holding", "renewal while disks are full"
    os.remove(path)
    began = boot_time()
    wait_for(lambda: not refusal(client), 10, "the grant of a lease")
    say(
        f"with two full disks, leases are refused; they are granted {milliseconds(boot_time() - began)} after there is space "
        "again"
    )
    small_volume(stage)


def can_mount(stage):
    """Whether this user can mount volumes in a mount namespace."""
    directory = f"{stage.directory}/mounted"
    os.makedirs(directory)
    command = ["unshare", "-m", "mount", "-t", "tmpfs", "tmpfs", directory]
    try:
        return processes.run(command, 5)[0] == 0
    except OSError:
        return False


def start(node, size, **other):
    """Starts a node on its own volume, which disappears with the process."""
    os.makedirs(node.data, exist_ok=True)
    mount = f'mount -t tmpfs -o size={size} tmpfs {node.data} && exec "$@"'
    node.start(before=["unshare", "-m", "sh", "-c", mount, "sh"], **other)


def fill(node):
    """Fills a node's volume completely. Returns the path of the file."""
    path = f"/proc/{node.pid}/root{node.data}/filled"
    with open(path, "wb", buffering=0) as file:
        for size in (1 << 16, 1 << 12):
            try:
                while file.write(bytes(size)) == size:
                    pass
            except OSError as error:
                assert error.errno == errno.ENOSPC, f"filling {path} failed with {error}"
    return path


def acquire(client, prefix, count):
    """Acquires leases. None may be refused."""
    for number in range(count):
        client.acquire(f"{prefix}/{number}", 3600, value=VALUE)
    return count


def refusal(client):
    """The error code of an acquire; None if it succeeds."""
    try:
        client.acquire(f"more/{client.sequence}", 3600, value=VALUE)
    except Refused as refused:
        return refused.code
    return None


def small_volume(stage):
    """On a small volume a node reduces its sizes. If the operator has chosen too much, it names a value that fits."""
    cluster = Cluster(stage, "small-volume", nodes=1)
    node = cluster.nodes[1]
    start(node, "64m", output="json", snapshot_log=1 << 30)
    assert node.exit_within(10) == 74, "exit status with a log that does not fit"
    message = parsed(node.said().splitlines()[-1], ["serve"])["message"]
    assert "Use --snapshot-log 16777216" in message, f"the message names no size that fits: {message!r}"
    start(node, "64m")
    cluster.ready()
    acquire(cluster.client(), "small", 10)
    say("a node runs on a volume of 64 MB")
