"""Nodes of a cluster whose disks are full, slow or failing, simulated with small file systems and with strace."""

import contextlib
import json
import os
import signal
import subprocess
import time
import types

import pytest

from harness import processes
from harness.client import Refused
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, milliseconds, say, wait_for

ROOM = 64 << 20
LOG = 16 << 20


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
                pytest.skip(f"cannot mount small file systems ({done.stderr.strip()})")
            mounted.append(node.data)
        yield
    finally:
        for node in cluster.running:
            node.kill()
        for directory in mounted:
            subprocess.run(["umount", "-l", directory], check=False)


def fill_up(path):
    """Writes a file until the disk is full."""
    with open(path, "wb", buffering=0) as file:
        try:
            while True:
                file.write(b"\0" * 65536)
        except OSError:
            pass


def fill_disks(stage):
    """Yields a cluster that holds 20 leases, and has begun to refuse acquires."""
    cluster = Cluster(stage, "full", snapshot_log=LOG)
    with small_file_systems(cluster):
        cluster.start()
        client = cluster.client(timeout=30)
        held = {f"kept/{number}": client.acquire(f"kept/{number}", 3600)[:2] for number in range(20)}
        for node in cluster.nodes.values():
            fill_up(f"{node.data}/filler")
        line = CommandLine(cluster.binary, cluster.endpoints)
        line.value(None, "settings", "set", "state-bytes", str(1 << 30))
        began, granted, refused = boot_time(), 0, None
        while refused is None:
            assert boot_time() < began + 60, f"no acquire was refused on full disks, after {granted} grants"
            words = ["acquire", "--connections", "16", "--duration", "1s", "--ttl", "1h", "--timeout", "1s"]
            status, output, _ = line.run("bench", *words, "-o", "json")
            result = json.loads(output)
            assert status == min(result["errors"], 1), "exit status of bench"
            granted += result["ops"]
            try:
                client.acquire(f"more/{boot_time()}", 3600)
            except Refused as refusal:
                refused = refusal.code
        yield types.SimpleNamespace(cluster=cluster, client=client, line=line, held=held, refused=refused)
        if not stage.has_failed:
            assert len(cluster.running) == 3, "running nodes with full disks"
            cluster.stop()


@pytest.fixture(scope="module")
def full(module_stage):
    yield from fill_disks(module_stage)


@pytest.fixture
def own_full(stage):
    yield from fill_disks(stage)


def check_held(cluster, prefix, held):
    leases = cluster.client(timeout=30).list(prefix)
    for name, pair in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [pair], f"holder of {name}"


def test_full_disks_refuse_acquires(full):
    assert full.refused == "disk_low", "error code of an acquire on full disks"
    full.line.failure(69, "disk_low", "acquire", "one/more", "--timeout", "1s")


def test_renewals_and_releases_continue_on_full_disks(full):
    for _ in range(500):
        statuses = full.client.renew([(claim, name) for name, (claim, _) in full.held.items()])
        assert all(status["state"] == "holding" for status in statuses), "a renewal failed on full disks"
    name, (claim, _) = full.held.popitem()
    assert full.client.release(claim, name) == "released", "release on full disks"


def test_grants_resume_and_no_lease_is_lost_when_space_is_freed(own_full):
    cluster = own_full.cluster
    for node in cluster.nodes.values():
        os.remove(f"{node.data}/filler")
    began = boot_time()

    def grant():
        try:
            return own_full.client.acquire("room/again", 3600)
        except Refused as refusal:
            assert refusal.code == "disk_low", "error code of an acquire"
            return None

    wait_for(grant, 30, "a grant after space was freed", interval=0.1)
    say(f"acquires succeeded again {milliseconds(boot_time() - began)} after space was freed")
    check_held(cluster, "kept/", own_full.held)
    cluster.agree()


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


@pytest.mark.nightly
@pytest.mark.alone
def test_node_with_slow_syncs_does_not_stay_the_leader(cluster, line):
    client = cluster.client(timeout=20)
    held = client.acquire("slow/kept", 3600)[:2]
    slow = cluster.leader()
    slow.kill()
    cluster.ready()
    injected(slow, "delay_enter=900000")
    wait_for(lambda: (slow.status() or {}).get("role"), 30, "an answer of the node with the slow disk")
    # It can become the leader, but must give up leadership.
    line.run("node", "transfer-leader", str(slow.id), "--timeout", "5s")
    longest, operations, end = 0.0, 0, boot_time() + 6
    while boot_time() < end:
        began = boot_time()
        client.release(client.acquire(f"slow/{operations}", 60)[0], f"slow/{operations}")
        longest, operations = max(longest, boot_time() - began), operations + 1
        time.sleep(0.005)
    wait_for(lambda: cluster.leader() is not slow, 10, "a node with syncs of 0.9 s is still the leader")
    # Under the slow leader, there would be four.
    assert operations > 50, f"only {operations} operations in 6 s"
    assert longest < 5, f"a client waited {milliseconds(longest)} because of the slow disk"
    kill_traced(slow)
    slow.start()
    cluster.ready()
    holders = cluster.client().get("slow/kept")["holders"]
    assert [(holder["claim"], holder["token"]) for holder in holders] == [held], "holder of slow/kept"
    cluster.agree()
    say(f"with one disk whose syncs take 0.9 s: {operations} operations in 6 s, longest {milliseconds(longest)}")


def test_failed_sync_ends_the_node_and_loses_no_lease(cluster):
    client = cluster.client(timeout=30)
    leader = cluster.leader()
    victim = next(node for node in cluster.nodes.values() if node is not leader)
    victim.kill()
    injected(victim, "error=EIO:when=40+")
    end = boot_time() + 30
    granted = {}
    while victim.is_running and boot_time() < end:
        name = f"failed/{len(granted)}"
        granted[name] = client.acquire(name, 3600)[:2]
    status = victim.exit_within(30)
    said = [text for text in victim.said().splitlines() if text.strip()]
    assert status == 74, f"exit status of a node whose sync failed ({said[-2:]})"
    assert "io_error" in victim.said(), f"the log does not contain the error: {said[-2:]}"
    victim.start()
    cluster.ready()
    cluster.agree()
    check_held(cluster, "failed/", granted)
