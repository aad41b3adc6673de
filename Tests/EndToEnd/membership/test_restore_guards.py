"""A restore never discards the newest data unasked."""

import os
import types

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for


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
    report = crashed.line.table(*words, "--force")
    assert "restore with" not in report and f"moved to {crashed.data}/previous\n" in report
    assert "deleted, because it had never left its quarantine" in crashed.line.table(*words, "--force", "--quarantine", "2m")
    restored = crashed.line.value(None, "backup", "restore", f"{crashed.data}/previous", *crashed.flags)
    assert int(restored["old_last"]) >= crashed.last


class RolledBack:
    """A stopped node that was restored from an older backup. Its folder `previous` has a further record and a longer TTL."""

    def __init__(self, stage):
        self.cluster = Cluster(stage, "rolled-back", nodes=1)
        self.line = CommandLine(stage.binary, self.cluster.endpoints)
        self.data, self.older = self.cluster.nodes[1].data, f"{self.cluster.directory}/older"
        self.previous = f"{self.data}/previous"
        self.run(f"backup save {self.older}", "record put newest precious --if-version 0", "acquire long --ttl 1h")
        self.report = self.restore(self.older, "--force")

    def run(self, *commands):
        """Runs the node for some commands, and returns their output."""
        self.cluster.start()
        output = [self.line.table(*command.split()) for command in commands]
        self.cluster.stop()
        return "".join(output)

    def words(self, source):
        return ["backup", "restore", source, "--data", self.data, "--nodes", self.cluster.endpoints]

    def restore(self, source, *flags):
        return self.line.table(*self.words(source), *flags)

    def refusal(self, source):
        return self.line.failure(64, "usage", *self.words(source))["message"]


@pytest.fixture
def node(stage):
    return RolledBack(stage)


def test_proposal_covers_the_ttl_that_the_directory_knows(node):
    assert "A quarantine of 1h may be enough" in node.report
    assert node.line.value(None, *node.words(node.older))["proposed_quarantine_ms"] == 3_600_000


def test_restore_can_be_corrected_after_its_node_has_started(node):
    node.run()
    node.restore(node.older, "--block", "client/stolen")
    node.run("backup end-quarantine --force")
    assert f"{node.previous} would be deleted" in node.refusal(node.data)
    node.restore(node.previous)
    assert "precious" in node.run("record get newest")


def test_neither_of_two_histories_is_called_newer(node):
    node.run("backup end-quarantine --force", "record put later kept --if-version 0")
    for source in (node.previous, node.data):
        message = node.refusal(source)
        assert "two histories" in message and "newer" not in message and "instead" not in message
    assert f"move {node.previous} to a safe place, and give {node.data} instead" in node.refusal(node.older)
    os.rename(node.previous, f"{node.cluster.directory}/safe")
    node.restore(node.data)
    assert "kept" in node.run("record get later")


def test_record_from_a_quarantine_is_not_deleted_two_restores_later(node):
    node.run("record put during kept --if-version 0")
    node.restore(node.data)
    assert f"{node.data} would be deleted" in node.refusal(node.older)
    assert "kept" in node.run("record get during")


def test_running_survivor_with_newer_data_is_named(crashed):
    survivor, empty, _ = crashed.cluster.nodes.values()
    empty.lose_disk()
    survivor.start()
    wait_for(survivor.status, 30, "the start of the survivor")
    flags = ["--data", empty.data, "--nodes", crashed.cluster.endpoints, "--node-name", empty.client_address]
    message = crashed.line.failure(64, "usage", "backup", "restore", crashed.older, *flags)["message"]
    assert f"the node at {survivor.client_address} has entry" in message and not os.path.exists(empty.data)
    newest = f"{crashed.cluster.directory}/newest"
    crashed.line.value(None, "backup", "save", newest, "--data", survivor.data, "--force")
    assert int(crashed.line.value(None, "backup", "restore", newest, *flags)["old_last"]) >= crashed.last
