"""Damaged, foreign and deleted data directories."""

import hashlib
import os
import random
import re
import shutil
import subprocess
import time

import pytest

from harness import journal_files
from harness.client import Refused, UnknownOutcome
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.timing import boot_time, milliseconds, say

LEASES = 40


@pytest.mark.timeout(150)
@pytest.mark.disk
def test_disk(stage):
    """Inverted bits, incomplete writes, directories of other nodes, ports in use, and deleted data."""
    cluster = Cluster(stage, "disk")
    cluster.start()
    client = cluster.client()
    held = {}
    for number in range(LEASES):
        name = f"disk/{number:02}"
        held[name] = client.acquire(name, 3600, value=os.urandom(24))[:2]
    taken(stage, cluster)
    cluster.agree()
    cluster.stop()

    flipped_bits(cluster.nodes[2])
    torn_ends(cluster, held)
    foreign_directories(stage, cluster, held)
    wiped(stage, cluster, held)


def exit_code(node, status, code, seconds=10, **other):
    """Starts a node that must exit with this status and code. Returns the message."""
    node.start(output="json", **other)
    found = node.exit_within(seconds)
    words = node.said().splitlines()
    assert found == status, f"exit status of node {node.id} ({words[-2:]})"
    value = parsed(words[-1] if words else "", ["serve"])
    assert value["error"] == code, f"error code of node {node.id}"
    return value["message"]


def check_held(cluster, held, what):
    """Checks that every lease is still held under its token."""
    leases = cluster.client().list("disk/")
    for name, (claim, token) in held.items():
        holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
        assert holders == [(claim, token)], f"holder of {name} {what}"


def fingerprint(directory):
    """A hash of all journal segments."""
    digest = hashlib.sha256()
    for path in journal_files.segments(directory):
        with open(path, "rb") as file:
            digest.update(file.read())
    return digest.hexdigest()


def copy(source, target):
    """Copies a data directory as sparse files."""
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


# Damage


def flipped_bits(node):
    """Inverts a bit before the last batch. The node refuses to start, names the position, and changes nothing."""
    path = journal_files.segments(node.data)[-1]
    batches = journal_files.batches(path)
    assert len(batches) >= 10, f"{path} has only {len(batches)} batches"
    extent = batches[-1].end
    # Bytes after the last batch with entries are not covered by an acknowledgement.
    last = [batch for batch in batches if not batch.is_sync_marker][-1]
    offsets = [extent // 2] + [random.randrange(0, last.offset) for _ in range(10)]
    messages = []
    for offset in offsets:
        journal_files.flip(path, offset, random.randrange(8))
        before = fingerprint(node.data)
        message = exit_code(node, 65, "journal_corrupt")
        messages.append(message)
        assert os.path.basename(path) in message, f"the message does not name the file: {message!r}"
        found = [int(number) for number in re.findall(r"\b(\d+)\b", message.split(".seg", 1)[1])]
        start = max([batch.offset for batch in batches if batch.offset <= offset], default=0)
        assert found and start <= found[0] <= offset, f"bit at {offset}, in the batch at {start}: {message!r}"
        assert fingerprint(node.data) == before, "journal after the refusal"
        # The checksums tell which bit it was.
        restore(path, offset, batches)
    say(f"an inverted bit at {len(offsets)} positions in {len(batches)} batches: exit 65 each time")
    say(f"the first message: {messages[0].split('. ')[0]}")


def restore(path, offset, batches):
    """Inverts bits of a byte until all checksums are correct again."""
    for bit in range(8):
        journal_files.flip(path, offset, bit)
        try:
            if offset >= journal_files.SEGMENT_HEADER_BYTES and len(journal_files.batches(path)) == len(batches):
                return
        except Exception:  # Not this bit.
            pass
        with open(path, "rb") as file:
            header = file.read(journal_files.SEGMENT_HEADER_BYTES)
        good = journal_files.crc32c(header[8:]).to_bytes(4, "little") == header[4:8] and header[:4] == b"LHJS"
        if offset < journal_files.SEGMENT_HEADER_BYTES and good:
            return
        journal_files.flip(path, offset, bit)
    raise AssertionError("no bit restores the checksums")


def torn_ends(cluster, held):
    """Truncates a segment within its last batch, or overwrites the rest with zeros. The node starts and catches up."""
    for node, harm, word in (
        (cluster.nodes[2], journal_files.cut, "truncated"),
        (cluster.nodes[3], journal_files.zero_from, "zeroed"),
    ):
        for with_entries in (False, True):
            path = journal_files.segments(node.data)[-1]
            batches = journal_files.batches(path)
            if with_entries:
                batches = [batch for batch in batches if not batch.is_sync_marker]
            last = batches[-1]
            offset = last.offset + random.randrange(1, last.length)
            if with_entries:
                offset = last.offset + random.randrange(journal_files.BATCH_HEADER_BYTES + 1, last.length)
            harm(path, offset)
            for other in cluster.nodes.values():
                other.start()
            cluster.ready()
            check_held(cluster, held, f"after node {node.id} was {word}")
            cluster.agree()
            cluster.stop()
            what = "entries" if with_entries else "a sync marker"
            say(f"node {node.id} was {word} within its last batch, with {what}: it started and caught up")


# Directories and ports


def taken(stage, cluster):
    """Directories and ports of other processes are refused."""
    line = CommandLine(stage.binary, cluster.endpoints)
    node = cluster.nodes[1]
    members = cluster.members
    elsewhere = [f"127.0.0.1:{cluster.base + 8}", f"127.0.0.1:{cluster.base + 108}"]

    def serve(data, client, peer):
        return ["serve", "--id", "1", "--data", data, "--listen-client", client, "--listen-peer", peer, "--cluster", members]

    line.failure(73, "directory_locked", *serve(node.data, *elsewhere))
    other = f"{cluster.directory}/other"
    line.failure(73, "address_in_use", *serve(other, node.client_address, elsewhere[1]))
    line.failure(73, "address_in_use", *serve(other, elsewhere[0], node.peer_address))
    line.failure(73, "address_in_use", "dev", "--base-port", str(cluster.base), "--data", f"{other}-dev")
    say("a data directory or a port in use is refused: exit 73")


def foreign_directories(stage, cluster, held):
    """Starts a node with the directory of another node, and of another cluster."""
    message = exit_code(cluster.nodes[1], 78, "wrong_identity", data=cluster.nodes[2].data)
    say(f"node 1 with the directory of node 2: exit 78: {message}")

    # A cluster at the same addresses, bootstrapped while the first one was down.
    other = Cluster(stage, "disk-other")
    other.base, base = cluster.base, other.base
    for node, twin in zip(other.nodes.values(), cluster.nodes.values()):
        node.client_address, node.peer_address = twin.client_address, twin.peer_address
    other.start()
    other.client().acquire("other", 3600)
    other.stop()
    visit(cluster, held, other.nodes[3].data, "the same addresses")

    # A cluster at other addresses, as after a mix-up.
    third = Cluster(stage, "disk-third")
    third.start()
    third.stop()
    visit(cluster, held, third.nodes[3].data, "other addresses")
    other.base = base


def visit(cluster, held, directory, what):
    """Starts node 3 of a running cluster with the directory of another cluster's node 3."""
    for number in (1, 2):
        cluster.nodes[number].start()
    cluster.ready()
    began = boot_time()
    message = exit_code(cluster.nodes[3], 78, "wrong_identity", data=directory)
    say(f"node 3 with the directory of another cluster at {what}: exit 78 after {milliseconds(boot_time() - began)}: {message}")
    assert len(cluster.running) == 2, "nodes that are still running"
    check_held(cluster, held, "after a start with another cluster's directory")
    cluster.stop()


def wiped(stage, cluster, held):
    """Deletes two of three data directories. The nodes form no new cluster, with or without the third node."""
    line = CommandLine(stage.binary, cluster.endpoints)
    copies = {}
    for number in (2, 3):
        node = cluster.nodes[number]
        copies[number] = f"{cluster.directory}/kept-{number}"
        copy(node.data, copies[number])
        shutil.rmtree(node.data)
        node.start(output="json")
    end = boot_time() + 3
    while boot_time() < end:
        for status in cluster.statuses().values():
            assert status["role"] != "leader", f"a node without data leads: {status}"
            assert int(status["cluster"], 16) == 0, f"a node without data belongs to a cluster: {status}"
        time.sleep(0.1)
    assert len(cluster.running) == 2, "nodes without data that are waiting"
    line.failure(69, "unreachable", "acquire", "disk/00", "--timeout", "500ms")
    cluster.nodes[1].start()
    began = boot_time()
    for number in (2, 3):
        status = cluster.nodes[number].exit_within(10)
        said = cluster.nodes[number].said()
        assert status == 78, f"exit status of node {number} without its data ({said[-300:]})"
        assert parsed(said.splitlines()[-1], ["serve"])["error"] == "wrong_identity", "error code"
    took = boot_time() - began
    assert cluster.nodes[1].is_running, "the node with its data has ended"
    try:
        cluster.client(timeout=0.5).acquire("disk/00", 1)
        assert False, "a lease was granted by one of three nodes"
    except (Refused, UnknownOutcome):
        pass
    for number, kept in copies.items():
        node = cluster.nodes[number]
        shutil.rmtree(node.data)
        os.rename(kept, node.data)
        node.start()
    cluster.ready()
    check_held(cluster, held, "after the directories were restored")
    cluster.agree()
    say(
        f"two of three directories deleted: no new cluster in 3 s, exit 78 within {milliseconds(took)} after the start of the "
        "third node; all leases were held again with the old directories"
    )
