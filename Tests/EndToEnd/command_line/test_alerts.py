"""Routine raises no alarm, and every outage does. Prometheus evaluates the shipped rules, with their real durations."""

import datetime
import os
import shutil
import signal
import time

import pytest

from harness import processes
from harness.declared import DeclaredCluster
from harness.problems import await_health
from harness.prometheus import start_prometheus
from harness.slow_disks import SlowDisks
from harness.timing import wait_for
from harness.tls import add, sign
from harness.volumes import fill, skip_without_right_to_mount, start_on_volume

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(600)]


def monitor(cluster, **options):
    """Starts the cluster and Prometheus, and waits until no outage is pending."""
    cluster.start()
    query = start_prometheus(cluster, **options)
    wait_for(lambda: len(query("leasehold_raft_term") or []) == 3, 60, "metrics of all nodes", 0.5)
    wait_for(lambda: query('ALERTS{severity="critical"}') == [], 30, "a quiet start", 0.5)
    return query


def issue(cluster, folder, uri, age, remaining):
    """Replaces a certificate in one step, as an external issuer does. The times are in seconds."""
    now = datetime.datetime.now(datetime.timezone.utc)
    period = [f"{now + datetime.timedelta(seconds=offset):%Y%m%d%H%M%SZ}" for offset in (-age, remaining)]
    draft = shutil.copytree(folder, f"{cluster.certificates}-draft", dirs_exist_ok=True)
    sign(cluster.certificates, draft, uri, *period, "serverAuth,clientAuth")
    os.replace(f"{draft}/tls.crt", f"{folder}/tls.crt")


def issue_for_nodes(cluster, **period):
    for node in cluster.declared:
        names = f"leasehold:node/{node.host},DNS:localhost,IP:{node.host}"
        issue(cluster, f"{cluster.certificates}/node-{node.host}", names, **period)


def stop(node):
    node.process.send_signal(signal.SIGTERM)
    assert node.exit_within(20) == 0


def restart_in_turn(cluster, absence):
    """Stops the leader each time if possible, which causes the most elections."""
    waiting = list(cluster.declared)
    while waiting:
        leader = cluster.leader()
        node = leader if leader in waiting else waiting[0]
        waiting.remove(node)
        stop(node)
        time.sleep(absence)
        node.start()
        cluster.settle()


def renew_certificates_at_two_thirds(stage, cluster):
    """The old certificates last 240 s. The client stays connected until it would be warned of them."""
    client = add(stage, cluster.certificates, "client", "renewing")
    issue(cluster, client, "leasehold:client/renewing", age=145, remaining=95)
    issue_for_nodes(cluster, age=145, remaining=95)
    command = [cluster.binary, "run", "renewing", "--tls", client, "--", "sleep", "3600"]
    holder = processes.start(command, env=cluster.line.environment)
    time.sleep(15)
    issue(cluster, client, "leasehold:client/renewing", age=0, remaining=3600)
    issue_for_nodes(cluster, age=0, remaining=3600)
    time.sleep(45)
    return holder


def test_routine_fires_no_alert(stage):
    cluster = DeclaredCluster(stage, machines=3)
    query = monitor(cluster, interval="15s")
    # The cluster is idle for longer than the critical alert waits.
    time.sleep(45)
    holders = [cluster.hold("kept"), renew_certificates_at_two_thirds(stage, cluster)]
    restart_in_turn(cluster, absence=45)
    # To the metrics, an upgrade is a quick restart.
    restart_in_turn(cluster, absence=0)
    cluster.line.value(None, "node", "transfer-leader")
    cluster.line.value(None, "backup", "save", f"{stage.directory}/backup")
    for _ in range(2):
        for client in [cluster.hold(f"deployed/{number}") for number in range(10)]:
            client.terminate()
            client.wait(20)
    await_health(cluster)
    cluster.line.value(None, "status", "--check")
    # An alert that is pending now must end without firing.
    time.sleep(20)
    wait_for(lambda: query('ALERTS{alertstate="pending"}') == [], 90, "the end of pending alerts", 1)
    assert query('max_over_time(ALERTS{alertstate="firing"}[1h])') == []
    assert [holder.poll() for holder in holders] == [None, None]


def expect_outage(cluster, query, cause, is_planned=False):
    wait_for(lambda: query('ALERTS{severity="critical", alertstate="firing"}'), 180, "a critical alert", 1)
    status, _, error = cluster.line.run("status", "--check")
    assert status != 0 and cause in " ".join(error.split()), error
    assert (cluster.line.run("status")[0] == 0) == is_planned
    assert cluster.line.run("acquire", "unknown", "--timeout", "2s")[0] != 0
    cluster.destroy()


def test_lost_majority_is_an_outage(stage):
    cluster = DeclaredCluster(stage, machines=3)
    query = monitor(cluster)
    for node in cluster.running[:2]:
        node.kill()
    expect_outage(cluster, query, "no_quorum")


def test_full_disks_are_an_outage(stage):
    skip_without_right_to_mount(stage)
    cluster = DeclaredCluster(stage, machines=3, snapshot_log=1 << 20)
    for node in cluster.declared:
        start_on_volume(node, "16m")
    query = monitor(cluster)
    for node in cluster.running:
        fill(node)
    names = (f"filler/{number}" for number in range(10_000))
    acquire = ["acquire", "--value", "x" * 4096, "--timeout", "2s"]
    wait_for(lambda: "disk_low" in cluster.line.run(*acquire, next(names))[2], 120, "a refusal")
    expect_outage(cluster, query, "no majority of the voters has disk space")


@pytest.mark.parametrize("includes_leader", [False, True])
def test_hung_disks_are_an_outage(stage, includes_leader):
    cluster = DeclaredCluster(stage, machines=3)
    disks = SlowDisks(stage.directory)
    for node in cluster.declared:
        node.start(before=disks.prefix(node.id))
    query = monitor(cluster)
    leader = cluster.leader()
    with disks.delayed([node.id for node in cluster.running if includes_leader or node is not leader], 3600):
        expect_outage(cluster, query, "disk_hung")


def test_expired_certificates_of_nodes_are_an_outage(stage):
    cluster = DeclaredCluster(stage, machines=3)
    query = monitor(cluster)
    issue_for_nodes(cluster, age=3600, remaining=60)
    restart_in_turn(cluster, absence=0)
    expect_outage(cluster, query, "expired")


def test_quarantine_is_a_planned_outage(stage):
    cluster = DeclaredCluster(stage, machines=3)
    query = monitor(cluster)
    backup = f"{stage.directory}/backup"
    cluster.line.value(None, "backup", "save", backup)
    cluster.stop()
    for node in cluster.declared:
        shutil.rmtree(node.data)
    first = cluster.declared[0]
    flags = ["--data", first.data, "--nodes", cluster.endpoints, "--node-name", first.client_address]
    flags += ["--tls", f"{cluster.certificates}/node-{first.host}"]
    cluster.line.value(None, "backup", "restore", backup, *flags, "--quarantine", "1h")
    cluster.start()
    expect_outage(cluster, query, "(quarantine)", is_planned=True)


def test_restore_beside_a_working_cluster_is_critical(stage):
    cluster = DeclaredCluster(stage, machines=3)
    query = monitor(cluster)
    backup = f"{stage.directory}/backup"
    cluster.line.value(None, "backup", "save", backup)
    leader = cluster.leader()
    node = next(node for node in cluster.declared if node is not leader)
    stop(node)
    flags = ["--data", node.data, "--nodes", cluster.endpoints, "--node-name", node.client_address]
    cluster.line.value(None, "backup", "restore", backup, *flags, "--tls", f"{cluster.certificates}/node-{node.host}", "--force")
    node.start()
    wait_for(lambda: query('ALERTS{alertname="LeaseholdTwoClusters", alertstate="firing"}'), 180, "a critical alert", 1)
    cluster.destroy()
