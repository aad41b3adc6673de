"""Full, slow and failing disks, simulated with small file systems and with strace."""

import contextlib
import os
import signal
import subprocess
import time

import pytest

from harness import processes
from harness.client import Refused
from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine
from harness.system_calls import need_strace
from harness.timing import boot_time, milliseconds, say, wait_for

ROOM = 64 << 20
LOG = 16 << 20


@pytest.mark.timeout(180)
def test_trouble(stage):
    """A full disk refuses only acquires, a slow disk loses leadership, and a failed sync ends the node."""
    full_disk(stage)
    need_strace()
    slow_disk(stage)
    failed_sync(stage)


@contextlib.contextmanager
def small_file_systems(cluster):
    """Gives each node a small file system for its data directory."""
    mounted = []
    try:
        for node in cluster.nodes.values():
            os.makedirs(node.data)
            words = ["mount", "-t", "tmpfs", "-o", f"size={ROOM}", "none", node.data]
            done = subprocess.run(words, capture_output=True, text=True, check=False)
            if done.returncode != 0:
                raise PermissionError(done.stderr.strip())
            mounted.append(node.data)
        yield
    finally:
        for node in cluster.running:
            node.kill()
        for directory in mounted:
            subprocess.run(["umount", "-l", directory], check=False)


def full_disk(stage):
    """On full disks, acquires are refused with disk_low, and renewals continue."""
    cluster = Cluster(stage, "full", snapshot_log=LOG)
    try:
        with small_file_systems(cluster):
            fill(cluster)
            cluster.stop()
    except PermissionError as error:
        # The simulator and the tests of the journal cover the same rule.
        say(f"SKIPPED: cannot mount small file systems ({error})")


def fill(cluster):
    cluster.start()
    client = cluster.client(timeout=5)
    held = {f"kept/{number}": client.acquire(f"kept/{number}", 3600)[:2] for number in range(20)}
    for node in cluster.nodes.values():
        fill_up(f"{node.data}/filler")
    line = CommandLine(cluster.binary, cluster.endpoints)
    began, granted, refused = boot_time(), 0, None
    while refused is None:
        assert boot_time() < began + 90, f"no acquire was refused on full disks, after {granted} grants"
        result = line.value(
            BENCH, "bench", "--workload", "acquire", "--connections", "16", "--seconds", "2", "--ttl", "1h", "--timeout", "1s"
        )
        granted += result["ops"]
        try:
            client.acquire(f"more/{granted}", 3600)
        except Refused as refusal:
            refused = refusal.code
    assert refused == "disk_low", "error code of an acquire on full disks"
    renewals = 0
    end = boot_time() + 3
    while boot_time() < end:
        statuses = client.renew([(claim, name) for name, (claim, _) in held.items()])
        assert all(status["state"] == "holding" for status in statuses), "a renewal failed on full disks"
        renewals += 1
        time.sleep(0.005)
    name, (claim, _) = held.popitem()
    assert client.release(claim, name) == "released", "release on full disks"
    assert len(cluster.running) == 3, "running nodes with full disks"
    line.failure(69, "disk_low", "acquire", "one/more", "--timeout", "1s")
    for node in cluster.nodes.values():
        os.remove(f"{node.data}/filler")
    began = boot_time()

    def grant():
        try:
            return client.acquire("room/again", 3600)
        except Refused as refusal:
            assert refusal.code == "disk_low", "error code of an acquire"
            return None

    wait_for(grant, 20, "a grant after space was freed", interval=0.1)
    took = boot_time() - began
    leases = cluster.client().list("kept/")
    for name, pair in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [pair], f"holder of {name} after the disks were full"
    cluster.agree()
    say(
        f"full disks: disk_low after {granted} more acquires, while {renewals} renewals and a release succeeded; acquires "
        f"succeeded again {milliseconds(took)} after space was freed"
    )


def fill_up(path):
    """Writes a file until the disk is full."""
    with open(path, "wb", buffering=0) as file:
        try:
            while True:
                file.write(b"\0" * 65536)
        except OSError:
            pass


def injected(node, what):
    """Starts a node with manipulated syncs."""
    node.start(
        before=["strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync,fsync", "-e", f"inject=fdatasync,fsync:{what}"]
    )


def kill_traced(node):
    """Kills a traced node. The tracer ends with it."""
    for child in processes.children_of(node.pid):
        os.kill(child, signal.SIGKILL)
    node.gone()


def slow_disk(stage):
    """A leader with slow syncs is replaced."""
    cluster = Cluster(stage, "slow")
    cluster.start()
    client = cluster.client(timeout=20)
    held = client.acquire("slow/kept", 3600)[:2]
    slow = cluster.leader()
    slow.kill()
    cluster.ready()
    injected(slow, "delay_enter=900000")
    wait_for(lambda: (slow.status() or {}).get("role"), 30, "an answer of the node with the slow disk")
    line = CommandLine(stage.binary, cluster.endpoints)
    # It can become the leader, but must give up leadership.
    line.run("transfer-leader", str(slow.id), "--timeout", "5s")
    longest, operations, end = 0.0, 0, boot_time() + 6
    while boot_time() < end:
        began = boot_time()
        client.release(client.acquire(f"slow/{operations}", 60)[0], f"slow/{operations}")
        longest, operations = max(longest, boot_time() - began), operations + 1
    assert cluster.leader() is not slow, "a node with syncs of 0.9 s is still the leader"
    assert operations > 50, f"only {operations} operations in 6 s"
    assert longest < 5, f"a client waited {milliseconds(longest)} because of the slow disk"
    kill_traced(slow)
    slow.start()
    cluster.ready()
    holders = cluster.client().get("slow/kept")["holders"]
    assert [(holder["claim"], holder["token"]) for holder in holders] == [held], "holder of slow/kept"
    cluster.agree()
    cluster.stop()
    say(f"with one disk whose syncs take 0.9 s: {operations} operations in 6 s, longest {milliseconds(longest)}")


def failed_sync(stage):
    """A failed sync ends the node. After a restart nothing acknowledged is missing."""
    cluster = Cluster(stage, "failed")
    cluster.start()
    client = cluster.client(timeout=10)
    victim = next(node for node in cluster.nodes.values() if node is not cluster.leader())
    victim.kill()
    injected(victim, "error=EIO:when=40+")
    end = boot_time() + 30
    granted = {}
    while victim.is_running and boot_time() < end:
        name = f"failed/{len(granted)}"
        granted[name] = client.acquire(name, 3600)[:2]
    status = victim.exit_within(5)
    said = [text for text in victim.said().splitlines() if text.strip()]
    assert status == 74, f"exit status of a node whose sync failed ({said[-2:]})"
    assert "io_error" in victim.said(), f"the log does not contain the error: {said[-2:]}"
    victim.start()
    cluster.ready()
    cluster.agree()
    leases = cluster.client().list("failed/")
    for name, pair in granted.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [pair], f"holder of {name}"
    cluster.stop()
    say(f"a failed sync ended its node: exit 74; all {len(granted)} leases granted meanwhile are held")
