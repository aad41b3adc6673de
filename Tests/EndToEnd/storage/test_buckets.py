"""Backups on a file system without hard links and without RENAME_NOREPLACE, which reports 16 EiB and uploads at close."""

import subprocess

import pytest

from harness.bucket import bucket_variables
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import wait_for
from harness.tls import log_lines


@pytest.fixture(scope="module")
def bucket(tmp_path_factory):
    return bucket_variables(tmp_path_factory.mktemp("bucket"))


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "saved", nodes=1)
    cluster.start()
    cluster.client().acquire("kept", 3600)
    return cluster


def test_backup_is_saved(cluster, bucket, tmp_path):
    line = CommandLine(cluster.binary, cluster.endpoints, **bucket)
    line.value(None, "backup", "save", f"{tmp_path}/backup")
    assert [file.name for file in tmp_path.iterdir()] == ["backup"]
    assert line.value(None, "backup", "inspect", f"{tmp_path}/backup")["leases"] == 1


def test_file_that_appears_during_the_download_is_not_replaced(cluster, bucket, tmp_path):
    line = CommandLine(cluster.binary, cluster.endpoints, TAKES_NAME="1", **bucket)
    status, _, error = line.run("backup", "save", f"{tmp_path}/backup")
    assert status == 74 and "File exists" in error, error
    assert [(file.name, file.read_bytes()) for file in tmp_path.iterdir()] == [("backup", b"")]


@pytest.mark.parametrize("source", ["cluster", "directory"])
def test_upload_that_fails_at_close_fails_the_command(cluster, bucket, tmp_path, source):
    line = CommandLine(cluster.binary, cluster.endpoints, FAILS_AT_CLOSE="1", **bucket)
    flags = ["--data", cluster.nodes[1].data, "--force"] if source == "directory" else []
    assert "close" in line.failure(74, "io_error", "backup", "save", f"{tmp_path}/backup", *flags)["message"]
    assert list(tmp_path.iterdir()) == []
    with open(tmp_path / "redirected", "wb") as output:
        words = [line.binary, "backup", "save", "-", *flags]
        result = subprocess.run(words, env=line.environment, stdout=output, stderr=subprocess.PIPE, timeout=30, check=False)
    assert result.returncode == 74 and b"Saved" not in result.stderr, result


def test_scheduled_backup_is_saved(stage, bucket, monkeypatch):
    monkeypatch.setenv("LD_PRELOAD", bucket["LD_PRELOAD"])
    cluster = Cluster(stage, "scheduled", nodes=1, backup_dir=f"{stage.directory}/backups", backup_every="1s")
    node = cluster.start()
    cluster.client().acquire("kept", 3600)
    wait_for(lambda: log_lines(node, "backup_saved") or log_lines(node, "backup_failed"), 60, "a scheduled backup")
    assert log_lines(node, "backup_failed") == []
