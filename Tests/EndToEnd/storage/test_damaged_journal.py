"""Journals with inverted bits and with incomplete writes."""

import hashlib
import os
import pathlib
import random
import re

import pytest

from harness import journal_files
from harness.cluster import Cluster
from harness.command_line import parsed

pytestmark = pytest.mark.disk


def stopped_cluster(stage, leases, nodes):
    cluster = Cluster(stage, "damaged", nodes=nodes)
    cluster.start()
    leases.acquire(cluster, 40)
    cluster.agree()
    cluster.stop()
    return cluster


def fingerprint(directory):
    """A hash of all journal segments."""
    digest = hashlib.sha256()
    for path in journal_files.segments(directory):
        with open(path, "rb") as file:
            digest.update(file.read())
    return digest.hexdigest()


@pytest.mark.nightly
def test_node_with_an_inverted_bit_names_its_position_and_changes_nothing(stage, leases):
    cluster = stopped_cluster(stage, leases, nodes=1)
    node = cluster.nodes[1]
    path = journal_files.segments(node.data)[-1]
    batches = journal_files.batches(path)
    assert len(batches) >= 10, f"{path} has only {len(batches)} batches"
    in_batches = [random.randrange(batches[0].offset, batches[-1].end) for _ in range(9)]
    for offset in [random.randrange(journal_files.SYNC_MARKER_OFFSET), batches[-1].end - 1, *in_batches]:
        bit = random.randrange(8)
        journal_files.flip(path, offset, bit)
        before = fingerprint(node.data)
        node.start(output="json")
        assert node.exit_within(20) == 65, f"exit status with an inverted bit at {offset}"
        error = parsed(node.said().splitlines()[-1], ["serve"])
        assert error["error"] == "corrupt", f"error code of node {node.id}"
        message = error["message"]
        assert os.path.basename(path) in message, f"the message does not name the file: {message!r}"
        found = [int(number) for number in re.findall(r"\b(\d+)\b", message.split(".seg", 1)[1])]
        start = max([batch.offset for batch in batches if batch.offset <= offset], default=0)
        assert found and start <= found[0] <= offset, f"bit at {offset}, in the batch at {start}: {message!r}"
        assert fingerprint(node.data) == before, "journal after the refusal"
        journal_files.flip(path, offset, bit)
    cluster.start()
    leases.check(cluster, "after the bits were restored")


def test_node_with_a_damaged_block_refuses_to_start(stage, leases):
    node = stopped_cluster(stage, leases, nodes=1).nodes[1]
    path = pathlib.Path(journal_files.segments(node.data)[-1])
    intact = path.read_bytes()[: journal_files.batches(path)[-1].end + 4096]
    for offset in range(0, len(intact.rstrip(b"\0")), 4096):
        for block in (bytes(4096), random.randbytes(4096)):
            journal_files.overwrite(path, offset, block)
            node.start()
            assert node.exit_within(20) == 65, f"exit status with a damaged block at {offset}"
        journal_files.overwrite(path, 0, intact)


@pytest.mark.parametrize("harm", [journal_files.cut, journal_files.zero_from], ids=["truncated", "zeroed"])
def test_node_with_an_incomplete_last_batch_starts_and_catches_up(stage, leases, harm):
    cluster = stopped_cluster(stage, leases, nodes=3)
    path = journal_files.segments(cluster.nodes[2].data)[-1]
    last = journal_files.batches(path)[-1]
    # No valid marker covers a batch whose write was torn.
    journal_files.flip(path, journal_files.SYNC_MARKER_OFFSET)
    harm(path, last.offset + random.randrange(1, journal_files.BATCH_HEADER_BYTES + 1))
    cluster.start()
    leases.check(cluster, "after the journal of node 2 was damaged")
    assert f"journal_truncated cut off an incomplete write at offset {last.offset} " in cluster.nodes[2].said()
    cluster.agree()
