"""No file system stops a server without a trace. The server reports a hang while it lasts, and stays alive."""

import os
import pathlib
import shutil
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.gateway import Caller, reachable, start_gateway
from harness.loop_volumes import LoopVolume
from harness.problems import await_health, await_metric, await_problem
from harness.secure_cluster import SecureCluster
from harness.slow_disks import SlowDisks, hanging_file
from harness.timing import wait_for


def check_alive(node):
    assert Caller(node.http_address, tls=node.cluster.identity).ask("GET", "/livez")[0] == 200


def test_node_serves_and_reports_while_certificates_configuration_and_audit_log_hang(stage):
    audit = f"{stage.directory}/audit"
    cluster = SecureCluster(stage, nodes=1, http=True, audit=audit)
    node = cluster.start()
    os.rename(audit, f"{audit}.1")
    with hanging_file(f"{cluster.certs}/node-{node.host}/tls.crt"), hanging_file(node.config), hanging_file(audit):
        node.process.send_signal(signal.SIGHUP)
        for purpose in ("the certificates", "the configuration", "the audit log"):
            node.await_log(f" file_hung the disk of {purpose}")
            await_problem(node, "file_hung", purpose)
        await_metric(node, "file_hung")
        check_alive(node)
        cluster.admin.value(None, "acquire", "meanwhile")
    await_health(cluster)


@pytest.mark.nightly
@pytest.mark.parametrize("is_idle", [False, True])
def test_hung_data_disk_lowers_the_tolerance(stage, cluster, line, is_idle):
    node, disks = cluster.nodes[3], SlowDisks(stage.directory)
    node.kill()
    node.start(before=disks.prefix(3))
    await_health(cluster)
    with disks.delayed([3], 3600):
        if not is_idle:
            line.value(None, "acquire", "written")
        assert await_problem(node, "disk_hung", node.data, alone=True)["failures_tolerated"] == 0
        node.await_log(" disk_hung ")
        await_metric(node, "disk_hung")
        check_alive(node)
        line.table("node", "health", node.client_address)
    node.await_log("_hung has ended")


@pytest.mark.nightly
def test_hang_at_the_start_is_reported(stage):
    node, disks = Cluster(stage, "starting", nodes=1, http=True).nodes[1], SlowDisks(stage.directory)
    before = disks.prefix(1)
    with disks.delayed([1], 3600):
        with hanging_file(node.config):
            node.start(before=before)
            node.await_log(" file_hung the disk of the configuration")
        node.await_log(" disk_hung the disk of the data directory")
        await_metric(node, "disk_hung")
        check_alive(node)
    node.await_log(" serving ")


@pytest.mark.nightly
def test_hung_backup_process_is_reported(stage):
    cluster = Cluster(stage, "saving", nodes=1, backup_dir=f"{stage.directory}/backups", backup_every="1s")
    disks = SlowDisks(stage.directory)
    node = cluster.start(before=disks.prefix(1))
    cluster.client().acquire("saved", 600)
    node.await_log(" backup_saved ")
    with disks.delayed([1], 3600):
        await_problem(node, "file_hung", "the backups")


@pytest.mark.nightly
def test_gateway_serves_while_its_certificates_hang(stage, capfd):
    cluster = SecureCluster(stage, nodes=1)
    cluster.start()
    folder = f"{cluster.certs}/node-127.0.0.2"
    address, _ = start_gateway(stage, cluster, "--tls", folder, tls=cluster.identity)
    with hanging_file(f"{folder}/tls.crt"):
        wait_for(lambda: " file_hung " in capfd.readouterr().err, 30, "the line in the log", interval=0.5)
        assert reachable(address, tls=cluster.identity)


def test_client_reconnects_while_its_certificate_hangs(stage):
    cluster = SecureCluster(stage, nodes=1)
    node, folder = cluster.start(), shutil.copytree(cluster.identity, f"{stage.directory}/copy")
    started = pathlib.Path(stage.directory, "started")
    script = f": >{started}; while [ -e {started} ]; do sleep .1; done"
    # A holder reconnects for its next renewal.
    command = [stage.binary, "run", "job", "--ttl", "30s", "--", "sh", "-c", script]
    runner = processes.start(command, env=cluster.line(folder).environment)
    wait_for(started.exists, 30, "the command")
    with hanging_file(f"{folder}/tls.crt") as await_reader:
        node.kill()
        await_reader()
        node.start()
        cluster.ready()
        started.unlink()
        assert runner.wait(30) == 0
    assert cluster.admin.value(None, "get", "job")["holders"] == []


@pytest.mark.nightly
def test_node_reports_a_reader_of_its_log_that_hangs_and_counts_the_lost_lines(stage):
    path, received = f"{stage.directory}/pipe", bytearray()
    os.mkfifo(path)
    with open(path, "r+b", buffering=0) as pipe:
        os.set_blocking(pipe.fileno(), False)
        cluster = Cluster(stage, "piped", nodes=1)
        node = cluster.start()
        node.kill()
        node.start(before=["sh", "-c", f'exec "$@" 2>{path}', "sh"])
        cluster.ready()
        while pipe.write(b"\n"):
            pass
        state = pathlib.Path(f"/proc/{node.pid}/status")
        for _ in range(1_100):
            node.process.send_signal(signal.SIGUSR1)
            wait_for(lambda: "ShdPnd:\t" + "0" * 16 in state.read_text(), 20, "the delivery of a signal", interval=0.001)
        await_problem(node, "file_hung", "reader of standard error")
        wait_for(lambda: received.extend(pipe.read(1 << 16) or b"") or b" log_dropped " in received, 30, "log_dropped")
        assert received.count(b" signal_ignored ") <= 1_024


@pytest.fixture
def volume(stage, private_mounts):
    return LoopVolume(f"{stage.directory}/volume")


@pytest.mark.nightly
def test_node_serves_and_keeps_its_lines_while_standard_error_hangs(stage, volume):
    cluster = Cluster(stage, "logging", nodes=1)
    cluster.nodes[1].log = f"{volume.path}/log"
    node = cluster.start()
    with volume.frozen():
        node.process.send_signal(signal.SIGUSR1)
        await_problem(node, "file_hung", "standard error")
        cluster.client().acquire("meanwhile", 60)
    node.await_log("_hung has ended")
    assert node.said().index(" signal_ignored ") < node.said().index(" file_hung ")
    cluster.stop()


@pytest.mark.nightly
def test_run_continues_after_a_warning_while_standard_error_hangs(stage, line, volume):
    starts = pathlib.Path(stage.directory, "starts")
    starts.touch()
    with open(f"{volume.path}/log", "wb") as log, volume.frozen():
        command = [stage.binary, "run", "group", "--partitions", "1", "--", "sh", "-c", f"echo >>{starts}; exit 1"]
        runner = processes.start(command, env=line.environment, stderr=log)
        wait_for(lambda: len(starts.read_text()) >= 2, 30, "a second start of the command")
    runner.terminate()
    runner.wait(30)
