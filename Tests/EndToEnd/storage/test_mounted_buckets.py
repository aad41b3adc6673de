"""Backups on real mounts of rclone and s3fs, with their default options."""

import contextlib
import os
import pathlib
import socket
import subprocess

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.packages import rclone_program, system_program
from harness.ports import free_base
from harness.timing import wait_for
from harness.tls import log_lines
from harness.volumes import skip_without_right_to_mount

pytestmark = pytest.mark.nightly


@pytest.fixture
def bucket(stage):
    """The files of the bucket, on a volume of 1 MiB."""
    skip_without_right_to_mount(stage)
    if not os.access("/dev/fuse", os.W_OK):
        pytest.skip("needs FUSE")
    path = pathlib.Path(stage.directory, "store", "bucket")
    path.mkdir(parents=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", path], check=True)
    yield path
    subprocess.run(["umount", "--lazy", path], check=True)


def start_rclone(stage, *words):
    processes.start([rclone_program(), "--config", "/dev/null", "--cache-dir", f"{stage.directory}/cache", *words])


def start_s3fs(stage, bucket, path):
    port = free_base() + 1
    start_rclone(stage, "serve", "s3", bucket.parent, "--addr", f"127.0.0.1:{port}", "--auth-key", "testkey,testsecret")

    def is_listening():
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    wait_for(is_listening, 30, "the S3 server", interval=0.1)
    key = pathlib.Path(stage.directory, "key")
    key.touch(0o600)
    key.write_text("testkey:testsecret\n")
    options = f"passwd_file={key},url=http://127.0.0.1:{port},use_path_request_style"
    processes.start([system_program("s3fs", "s3fs"), bucket.name, path, "-f", "-o", options], env={"PATH": os.defpath})


@contextlib.contextmanager
def mounted(stage, bucket, tool):
    path = pathlib.Path(stage.directory, "mount")
    path.mkdir()
    if tool == "rclone":
        start_rclone(stage, "mount", bucket, path)
    else:
        start_s3fs(stage, bucket, path)
    wait_for(path.is_mount, 30, f"the mount of {tool}", interval=0.1)
    try:
        yield path
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)


@pytest.mark.parametrize("tool", ["rclone", "s3fs"])
def test_scheduled_backup_arrives_in_the_bucket(stage, bucket, tool):
    with mounted(stage, bucket, tool) as path:
        cluster = Cluster(stage, "scheduled", nodes=1, backup_dir=path, backup_every="1s")
        node = cluster.start()
        cluster.client().acquire("kept", 3600)
        wait_for(lambda: log_lines(node, "backup_saved") or log_lines(node, "backup_failed"), 60, "a scheduled backup")
        assert log_lines(node, "backup_failed") == []
        CommandLine(stage.binary, "").value(None, "backup", "inspect", str(min(bucket.glob("*.backup"))))
        cluster.stop()


def test_save_fails_if_the_bucket_refuses_the_upload(stage, bucket):
    cluster = Cluster(stage, "saved", nodes=1)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    with mounted(stage, bucket, "rclone") as path:
        line.value(None, "backup", "save", f"{path}/good")
        line.value(None, "backup", "inspect", f"{bucket}/good")
        processes.run(["dd", "if=/dev/zero", f"of={bucket}/filler", "bs=4k", "count=256"], 30)
        line.failure(74, "io_error", "backup", "save", f"{path}/bad")
        status, _, error = processes.run(["sh", "-c", f'"$0" backup save - >{path}/piped', line.binary], 30, env=line.environment)
        assert status == 74, error
