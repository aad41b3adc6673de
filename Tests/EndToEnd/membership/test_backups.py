"""Backups of a lost cluster, and new clusters that are restored from them."""

import pathlib
import shutil
import time
import types

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for

LEASES = 200


@pytest.fixture(scope="module")
def backup(module_stage):
    """A backup from one of three killed nodes, whose data directories are then deleted."""
    cluster = Cluster(module_stage, "lost")
    cluster.start()
    client = cluster.client()
    held = {f"kept/{number:03}": client.acquire(f"kept/{number:03}", 3600)[:2] for number in range(LEASES)}
    cluster.agree()
    for node in cluster.nodes.values():
        node.kill()
    line = CommandLine(cluster.binary, cluster.endpoints)
    file = f"{cluster.directory}/leases.backup"
    line.value(None, "backup", "save", file, "--data", cluster.nodes[1].data)
    line.value(None, "backup", "inspect", file)
    for node in cluster.nodes.values():
        shutil.rmtree(node.data)
    return types.SimpleNamespace(file=file, held=held, last_token=max(token for _, token in held.values()))


def restore(stage, name, file, *flags):
    """Starts one node from a backup. Returns its cluster, and the result of the restore."""
    cluster = Cluster(stage, name, nodes=1)
    words = ["backup", "restore", file, "--data", cluster.nodes[1].data, "--nodes", cluster.endpoints, *flags]
    result = CommandLine(stage.binary, cluster.endpoints).value(None, *words)
    cluster.start()
    return cluster, result


@pytest.fixture(scope="module")
def cluster(module_stage, backup):
    return restore(module_stage, "restored", backup.file, "--quarantine", "0s", "--force", "--block", "client/stolen")[0]


def new_tokens(cluster):
    # Other names than in the backup, because those are still held until their TTL has passed.
    client = cluster.client()
    return [client.acquire(f"new/{number}", 600)[1] for number in range(50)]


def test_backup_with_an_inverted_bit_is_refused(stage, backup):
    data = bytearray(pathlib.Path(backup.file).read_bytes())
    data[len(data) // 2] ^= 0x10
    file = f"{stage.directory}/damaged"
    pathlib.Path(file).write_bytes(data)
    line = CommandLine(stage.binary, "")
    line.failure(65, "corrupt", "backup", "inspect", file)
    target = ["--data", f"{file}.nowhere", "--nodes", "127.0.0.1:1"]
    line.failure(65, "corrupt", "backup", "restore", file, *target)


def test_restore_blocks_the_named_identities(line):
    assert line.value(None, "rule", "list")["blocked"] == ["client/stolen"], "identities that the restore has blocked"


def test_claim_from_before_the_restore_cannot_be_renewed(cluster, backup):
    name, (claim, _) = next(iter(backup.held.items()))
    statuses = cluster.client().renew([(claim, name)])
    assert (statuses[0]["state"], statuses[0].get("reason")) == ("ended", "restored"), "renewal of an old claim"


def test_restored_node_grows_to_three_with_all_leases_and_higher_tokens(stage, backup):
    cluster, _ = restore(stage, "growing", backup.file, "--quarantine", "0s", "--force")
    line = CommandLine(stage.binary, cluster.endpoints)
    for other in (2, 3):
        cluster.join(other)
        promote = ["node", "promote", str(other), "--endpoints", cluster.endpoints]
        wait_for(lambda: line.run(*promote)[0] == 0, 30, f"node {other} of the restored cluster was not promoted", 0.2)
    cluster.ready()
    tokens, last = new_tokens(cluster), backup.last_token
    assert min(tokens) > last, f"the restored cluster issued token {min(tokens)}, but {last} was issued before"
    assert len(cluster.client().list("kept/")) == LEASES, "number of leases in the restored cluster"
    cluster.agree()


def test_two_restores_of_one_backup_share_no_token(stage, cluster, backup):
    # New tokens depend on the clock's second, so two restores within a second would share tokens.
    time.sleep(1.1)
    second, _ = restore(stage, "second", backup.file, "--quarantine", "0s", "--force")
    shared = set(new_tokens(cluster)) & set(new_tokens(second))
    assert shared == set(), "tokens that both restored clusters issued"


@pytest.fixture(scope="module")
def saved(module_stage):
    """The file and the result of `backup save` at a running node that holds a lease of 90 s."""
    old = Cluster(module_stage, "old", nodes=1)
    old.start()
    line = CommandLine(old.binary, old.endpoints)
    line.value(None, "acquire", "jobs/a", "--ttl", "90s")
    file = f"{old.directory}/leases.backup"
    result = line.value(None, "backup", "save", file)
    old.stop()
    return file, result


@pytest.fixture
def quarantined(stage, saved):
    """The command line of a cluster that was restored with a quarantine of two minutes."""
    cluster, restored = restore(stage, "new", saved[0], "--quarantine", "2m")
    assert restored["quarantine_ms"] == 120_000, "quarantine of the restored cluster"
    return CommandLine(stage.binary, cluster.endpoints)


def test_proposed_quarantine_covers_the_longest_ttl(saved):
    assert saved[1]["proposed_quarantine_ms"] == 120_000, "proposed quarantine after a lease of 90 s"


def test_quarantined_cluster_grants_no_lease(quarantined):
    refused = quarantined.failure(69, "quarantined", "acquire", "jobs/b", "--ttl", "5s", keys=["remaining_ms"])
    assert 100_000 < refused["remaining_ms"] <= 120_000, f"unexpected remaining quarantine: {refused}"
    assert 100_000 < quarantined.value(None, "status")["quarantine_ms"] <= 120_000, "status shows no quarantine"
    wait_for(lambda: "(quarantine)" in quarantined.table("status"), 30, "the quarantine among the problems")


def test_forced_end_of_the_quarantine_frees_only_leases_that_were_not_held(quarantined):
    line = quarantined
    line.failure(64, "usage", "backup", "end-quarantine")
    assert line.value(["remaining_ms"], "backup", "end-quarantine", "--force")["remaining_ms"] > 100_000, "no time was left"
    line.value(None, "acquire", "jobs/b", "--ttl", "5s")
    assert line.value(None, "status")["quarantine_ms"] == 0, "quarantine after its end"
    line.failure(75, "held", "acquire", "jobs/a", "--ttl", "5s", keys=["name", "holder", "token", "remaining_ms"])
