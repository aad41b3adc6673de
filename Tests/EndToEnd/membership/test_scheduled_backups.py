"""Backups that nodes save on a schedule."""

import calendar
import os
import pathlib
import shutil
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller, metrics_of
from harness.secure_cluster import SecureCluster
from harness.timing import wait_for
from harness.tls import log_lines

LAST_SUCCESS = "leasehold_backup_last_success_timestamp_seconds"
FAILURES = "leasehold_backup_failures_total"


def saved(node, count=1):
    """Waits until a node has saved some backups since its start. Returns their paths."""
    wait_for(lambda: len(log_lines(node, "backup_saved")) >= count, 60, f"{count} backups of node {node.id}")
    return [pathlib.Path(line.split()[3]) for line in log_lines(node, "backup_saved")]


def failure(node, reason):
    """Waits until a node has logged a failed backup with this reason."""
    wait_for(lambda: any(reason in line for line in log_lines(node, "backup_failed")), 60, f"a backup that fails with {reason!r}")


def metric(node, name):
    return metrics_of(Caller(node.http_address)).get(name)


@pytest.fixture
def backups(stage):
    return pathlib.Path(stage.directory, "backups")


def test_follower_with_tls_saves_a_backup_that_restores_the_last_change(stage, backups):
    old = SecureCluster(stage, backup_dir=backups, backup_every="1s", backup_keep=1000, rule=None)
    leader = old.start()
    # The second change records the commit of the first. No lease is held, so no later entry follows it.
    for value in ("6", "7"):
        old.admin.value(None, "settings", "set", "tenures-per-lease", value)
    index, _ = old.agree()
    follower = next(node for node in old.running if node is not leader)

    def current():
        file = saved(follower)[-1]
        return old.admin.value(None, "backup", "inspect", str(file))["last"] >= index and file

    file = wait_for(current, 60, "a backup with the last entry", 0.3)
    old.destroy()
    assert file.stat().st_mode & 0o777 == 0o600, "mode of a backup"
    new = Cluster(stage, "new", nodes=1)
    line = CommandLine(stage.binary, new.endpoints)
    line.value(None, "backup", "restore", str(file), "--data", new.nodes[1].data, "--nodes", new.endpoints)
    new.start()
    assert line.value(None, "settings", "list")["tenures_per_lease"] == 7, "setting in the restored cluster"


def test_new_cluster_is_saved_by_every_node_after_its_first_change(stage, backups):
    cluster = Cluster(stage, "idle", backup_dir=backups, backup_every="1s", backup_keep=1000)
    node = cluster.start()
    # A further election can record a commit, too.
    wait_for(lambda: log_lines(node, "backup_postponed") or log_lines(node, "backup_saved"), 60, "the first attempt")
    line = CommandLine(stage.binary, cluster.endpoints)
    line.value(None, "acquire", "first", "--ttl", "1h")
    found = {line.value(None, "backup", "inspect", str(saved(node)[-1]))["cluster"] for node in cluster.running}
    assert found == {line.value(None, "status")["cluster"]}, "clusters of the backups"


def test_retention_spares_the_backups_of_an_earlier_cluster(stage, backups):
    cluster = Cluster(stage, "reinstalled", nodes=1, backup_dir=backups, backup_every="1s", backup_keep=1)
    node = cluster.start()
    saved(node)
    cluster.stop()
    earlier = set(backups.glob("*.backup"))
    shutil.rmtree(node.data)
    node.start()
    cluster.init()
    first, _ = saved(node, 2)[:2]
    assert not first.exists(), "the obsolete backup was not deleted"
    assert earlier and earlier <= set(backups.iterdir()), "backups of the earlier cluster"


def test_node_that_inherits_an_ignored_sigchld_sees_its_backups_succeed(stage, backups):
    node = Cluster(stage, "ignoring", nodes=1, backup_dir=backups, backup_every="1s").nodes[1]
    node.start(before=["env", "--ignore-signal=CHLD"])
    node.cluster.init()
    saved(node)


def test_restart_continues_the_schedule_and_the_metric(stage, backups):
    cluster = Cluster(stage, "restarted", nodes=1, http=True, backup_dir=backups, backup_every="1h")
    node = cluster.start()
    [file] = saved(node)
    stamp, rest = file.name.split("-", 1)
    began = calendar.timegm(time.strptime(stamp, "%Y%m%dT%H%M%SZ"))
    cluster.stop()
    cluster.start()
    wait_for(lambda: metric(node, LAST_SUCCESS) == began, 30, "the time of the backup from before the restart", 0.1)
    cluster.stop()
    # The node seems to have been down for two intervals.
    missed = file.rename(backups / f"{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime(began - 7200))}-{rest}")
    cluster.start()
    [second] = saved(node)
    assert sorted(backups.iterdir()) == [missed, second], "backups after two restarts"


def test_failed_backup_is_counted_and_retried(stage, backups):
    backups.write_text("not a directory")
    node = Cluster(stage, "failing", nodes=1, http=True, backup_dir=backups, backup_every="1s").start()
    failure(node, "check --backup-dir")
    wait_for(lambda: metric(node, FAILURES), 30, "the count of failures", 0.1)
    assert metric(node, LAST_SUCCESS) in (0, None), "time of the last success"
    backups.unlink()
    saved(node)


@pytest.mark.nightly
def test_node_without_a_leader_saves_nothing(stage, backups):
    cluster = Cluster(stage, "alone", backup_dir=backups, backup_every="1s")
    cluster.start()
    cluster.client().acquire("first", 3600)
    survivor, *others = cluster.running
    saved(survivor)
    for node in others:
        node.kill()
    failure(survivor, "not ready")


def start_with_mounts(node, script):
    """Starts a node in a mount namespace of its own, after a shell script."""
    if processes.run(["unshare", "--mount", "true"], 5)[0] != 0:
        pytest.skip("needs a mount namespace")
    node.start(before=["unshare", "--mount", "sh", "-ec", f'{script}; exec "$@"', "sh"])
    node.cluster.init()


def test_full_volume_fails_the_backup_and_keeps_the_older_one(stage, backups):
    backups.mkdir()
    node = Cluster(stage, "full", nodes=1, backup_dir=backups, backup_every="1s", backup_keep=1).nodes[1]
    start_with_mounts(node, f"mount -t tmpfs -o size=4m tmpfs {backups}")
    saved(node)
    volume = pathlib.Path(f"/proc/{node.pid}/root{backups}")
    (volume / "other").write_bytes(bytes(3_500_000))
    failure(node, "free some space")
    assert [name for name in os.listdir(volume) if name.endswith(".backup")] == [saved(node)[-1].name], "backups"


def test_backup_does_not_begin_near_the_memory_limit_of_a_container(stage, backups):
    node = Cluster(stage, "small", nodes=1, backup_dir=backups, backup_every="1s").nodes[1]
    start_with_mounts(node, "mount -t tmpfs tmpfs /sys/fs/cgroup; echo 4194304 > /sys/fs/cgroup/memory.max")
    failure(node, "raise the memory limit")
