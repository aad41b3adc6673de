"""Backups of a lost cluster, and new clusters that are restored from them."""

import shutil
import time

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import say

LEASES = 200


@pytest.mark.timeout(120)
def test_backups(stage):
    """Saves, destroys and restores a cluster, twice. All leases are there, and no token is issued twice."""
    cluster = Cluster(stage, "lost")
    cluster.start()
    client = cluster.client()
    held = {f"kept/{number:03}": client.acquire(f"kept/{number:03}", 3600)[:2] for number in range(LEASES)}
    cluster.agree()
    for node in cluster.nodes.values():
        node.kill()
    line = CommandLine(stage.binary, cluster.endpoints)
    file = f"{cluster.directory}/leases.snapshot"
    line.value(None, "snapshot", "save", file, "--data", cluster.nodes[1].data, "--uncommitted")
    line.value(None, "snapshot", "inspect", file)
    damaged(line, file)
    last = max(token for _, token in held.values())
    for node in cluster.nodes.values():
        shutil.rmtree(node.data)
    say(f"saved {LEASES} leases from one of three killed nodes, then deleted all data directories")

    tokens = {}
    for number in (1, 2):
        tokens[number] = restored(stage, line, file, number, held, last)
        # New tokens depend on the clock's second, so two restores within a second would share tokens.
        time.sleep(1.1)
    shared = set(tokens[1]) & set(tokens[2])
    assert shared == set(), "tokens that both restored clusters issued"
    say(f"restored twice: {len(tokens[1])} and {len(tokens[2])} new tokens, all above {last}, none issued twice")


def damaged(line, file):
    """A backup with an inverted bit is refused."""
    with open(file, "rb") as whole:
        data = bytearray(whole.read())
    data[len(data) // 2] ^= 0x10
    with open(f"{file}.damaged", "wb") as flipped:
        flipped.write(data)
    value = line.failure(65, "snapshot_corrupt", "snapshot", "inspect", f"{file}.damaged")
    line.failure(
        65,
        "snapshot_corrupt",
        "snapshot",
        "restore",
        f"{file}.damaged",
        "--data",
        f"{file}.nowhere",
        "--id",
        "1",
        "--cluster",
        "1=127.0.0.1:1/127.0.0.1:2",
    )
    say(f"a damaged backup is refused: {value['message']}")


def restored(stage, line, file, number, held, last):
    """Restores a cluster from the backup. Returns the tokens that it issues."""
    cluster = Cluster(stage, f"restored-{number}", nodes=1)
    node = cluster.nodes[1]
    line.value(
        None,
        "snapshot",
        "restore",
        file,
        "--data",
        node.data,
        "--id",
        "1",
        "--cluster",
        cluster.members,
        "--no-quarantine",
        "--block",
        "client/stolen",
    )
    node.start()
    cluster.ready()
    blocked = CommandLine(stage.binary, cluster.endpoints).value(None, "rights", "show")["blocked"]
    assert blocked == ["client/stolen"], "principals that the restore has blocked"
    client = cluster.client()
    name, (claim, _) = next(iter(held.items()))
    statuses = client.renew([(claim, name)])
    assert (statuses[0]["state"], statuses[0].get("reason")) == ("ended", "restored"), "renewal of an old claim"
    for other in (2, 3):
        cluster.join(other)
        end = time.monotonic() + 20
        while line.run("member", "promote", str(other), "--endpoints", cluster.endpoints)[0] != 0:
            assert time.monotonic() < end, f"node {other} of the restored cluster was not promoted"
            time.sleep(0.2)
    cluster.ready()
    # Any of the three nodes may lead by now.
    client = cluster.client()
    tokens = []
    for name in list(held)[:50]:
        # Other names than in the backup, because those are still held until their TTL has passed.
        tokens.append(client.acquire(f"new/{name}", 600)[1])
    assert min(tokens) > last, f"the restored cluster issued token {min(tokens)}, but {last} was issued before"
    leases = client.list("kept/")
    assert len(leases) == len(held), "number of leases in the restored cluster"
    cluster.agree()
    cluster.stop()
    return tokens
