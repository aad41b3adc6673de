"""Backups on standard output and standard input."""

import json
import os
import subprocess

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.relay import Relay


def snapshot(stage, *words, **streams):
    """Runs a snapshot command with binary streams. Returns its exit status, its output, and its last JSON on standard error."""
    command = [*streams.pop("prefix", []), stage.binary, "backup", *words, "-o", "json"]
    done = subprocess.run(command, **{"stdout": subprocess.PIPE} | streams, stderr=subprocess.PIPE, timeout=80, check=False)
    return done.returncode, done.stdout, json.loads(done.stderr.splitlines()[-1]) if done.stderr else None


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "piped", nodes=1)
    cluster.start()
    client = cluster.client()
    for number in range(100):
        client.acquire(f"kept/{number}", 3600)
    return cluster


@pytest.fixture(scope="module")
def backup(module_stage, cluster):
    status, output, report = snapshot(module_stage, "save", "-", "--endpoints", cluster.endpoints)
    assert (status, report.get("bytes")) == (0, len(output)), f"exit status and size ({report})"
    assert list(report) == ["file", "bytes", "checksum", "cluster", "last", "last_term", "node"], "keys of the report"
    return output


def test_piped_backup_is_restored_from_standard_input(stage, backup):
    new = Cluster(stage, "new", nodes=1)
    status, _, error = snapshot(stage, "restore", "-", "--data", new.nodes[1].data, "--nodes", new.endpoints, input=backup)
    assert status == 0, f"exit status of the restore ({error})"
    new.start()
    assert len(new.client().list("kept/")) == 100, "number of leases in the restored cluster"
    new.stop()
    status, output, report = snapshot(stage, "save", "-", "--data", new.nodes[1].data)
    assert (status, report.get("bytes")) == (0, len(output)), f"exit status and size for the stopped node ({report})"
    assert json.loads(snapshot(stage, "inspect", "-", input=output)[1])["leases"] == 100, "leases of the stopped node"


def test_input_with_missing_or_further_bytes_is_refused(stage, backup):
    for data in (b"", backup[:-1], backup + b"\0"):
        status, _, error = snapshot(stage, "inspect", "-", input=data)
        assert (status, error["error"]) == (65, "corrupt"), f"result for {len(data)} of {len(backup)} bytes"


def test_terminal_is_refused(stage, cluster):
    controller, terminal = os.openpty()
    with open(controller, "rb"), open(terminal, "wb"):
        saving = snapshot(stage, "save", "-", "--endpoints", cluster.endpoints, stdout=terminal)
        reading = snapshot(stage, "inspect", "-", stdin=terminal)
    for status, _, error in (saving, reading):
        assert status == 64 and "is a terminal" in error["message"], f"unexpected result: {error}"


def test_closed_pipe_is_an_error(stage, cluster):
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "wb"):
        status, _, error = snapshot(stage, "save", "-", "--endpoints", cluster.endpoints, stdout=writer)
    assert status == 74 and "closed the pipe" in error["message"], f"unexpected result: {error}"


def test_tunnel_to_one_follower_is_enough_for_a_current_backup(stage, lan):
    # A long election timeout keeps the follower a follower on a busy machine.
    cluster = Cluster(stage, "remote", lan=lan, insecure=True, election_timeout="2s")
    leader = cluster.start()
    follower = next(node for node in cluster.running if node is not leader)
    operator = lan.add()
    lan.separate([operator], [node.machine for node in cluster.running])
    tunnel = f"{lan.local.address}:7401"
    relay = Relay(tunnel, [follower.client_address])
    CommandLine(stage.binary, cluster.endpoints).value(None, "acquire", "last", "--ttl", "1h")
    status, output, report = snapshot(stage, "save", "-", "--endpoints", tunnel, prefix=operator.prefix)
    relay.close()
    cluster.destroy()
    assert (status, report.get("node")) == (0, follower.id), f"exit status and node ({report})"
    assert json.loads(snapshot(stage, "inspect", "-", input=output)[1])["leases"] == 1, "leases in the backup"
