"""A restore never discards the newest data unasked."""

import os
import types

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine


@pytest.fixture
def crashed(stage):
    """Three killed nodes, and a backup from before the last write of their cluster."""
    cluster = Cluster(stage, "crashed")
    cluster.start()
    line, older = CommandLine(cluster.binary, cluster.endpoints), f"{cluster.directory}/older"
    line.value(None, "acquire", "long", "--ttl", "1h")
    line.value(None, "backup", "save", older)
    last = int(line.value(None, "record", "put", "offset", "1", "--if-version", "0")["version"])
    leader = cluster.leader()
    cluster.agree()
    for node in cluster.nodes.values():
        node.kill()
    flags = ["--data", leader.data, "--nodes", leader.client_address]
    return types.SimpleNamespace(cluster=cluster, line=line, older=older, last=last, data=leader.data, flags=flags)


def test_backup_of_each_directory_has_the_last_acknowledged_write(crashed):
    for number, node in crashed.cluster.nodes.items():
        saved = crashed.line.value(None, "backup", "save", f"{crashed.older}-{number}", "--data", node.data)
        assert int(saved["last"]) >= crashed.last


def test_refusal_lists_all_guards_and_its_advice_works(crashed):
    words = ["backup", "restore", crashed.older, *crashed.flags]
    message = crashed.line.failure(64, "usage", *words, "--quarantine", "2m")["message"]
    assert f"{crashed.data} has newer data" in message and f"give {crashed.data} instead" in message
    assert "at least --quarantine 1h" in message and "--force" in message
    assert " (1) " in message and " (2) " in message and message.isprintable()
    assert not os.path.exists(f"{crashed.data}/previous")
    restored = crashed.line.value(None, "backup", "restore", crashed.data, *crashed.flags, "--quarantine", "1h")
    assert int(restored["old_last"]) >= crashed.last


def test_second_restore_keeps_the_surviving_data(crashed):
    words = ["backup", "restore", crashed.older, *crashed.flags]
    assert "restore with" not in crashed.line.table(*words, "--force")
    crashed.line.value(None, *words, "--force", "--quarantine", "2m")
    restored = crashed.line.value(None, "backup", "restore", f"{crashed.data}/previous", *crashed.flags)
    assert int(restored["old_last"]) >= crashed.last
