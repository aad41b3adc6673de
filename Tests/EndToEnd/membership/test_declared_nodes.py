"""`serve --nodes`: the cluster makes its members match the list."""

import json
import os
import signal

import pytest

from harness import processes
from harness.declared import DeclaredCluster
from harness.problems import await_problem
from harness.timing import boot_time, wait_for


@pytest.fixture
def declared(stage):
    return DeclaredCluster(stage)


def ids(report):
    return [node["id"] for node in report["nodes"]]


def test_init_needs_all_nodes_and_equal_lists(declared):
    first, second, third = declared.declared
    first.start()
    second.start()
    first.await_log(f"{third.peer_address} does not answer")
    # With this list, the third machine would be node 2.
    third.declare(2, 3, 4)
    third.start()
    first.await_log(f"{third.peer_address} has another list")
    refusal = declared.line.failure(69, "not_ready", "init", "--endpoints", first.client_address, "--timeout", "2s")
    assert f"{third.peer_address} has another list" in refusal["message"]
    assert not any(" bootstrapped " in node.said() for node in declared.running)
    third.declare(1, 2, 3)
    # The command that has failed is not stored.
    first.await_log("run leasehold init once")
    assert declared.init()["initialized"]
    assert ids(declared.settle()) == [1, 2, 3]
    summary = "3 nodes declared, 3 voters; tolerates 1 failure\nautomation idle"
    wait_for(lambda: summary in declared.line.table("status"), 30, "the summary in the status")


@pytest.mark.nightly
def test_cluster_grows_shrinks_and_takes_back_removed_nodes(declared):
    audit = f"{declared.directory}/audit.jsonl"
    declared.nodes[1].start(audit=audit)
    declared.start()
    holder = declared.hold("db/writer")
    declared.declare(1, 2, 3, 4, 5)
    assert ids(declared.start()) == [1, 2, 3, 4, 5]

    declared.declare(1, 2, 3)
    assert ids(declared.settle()) == [1, 2, 3]
    assert not os.path.exists(f"{declared.nodes[4].data}/previous"), "a node that is not declared has touched its data"

    declared.declare(1, 2, 3, 4, 5)
    assert ids(declared.settle()) == [1, 2, 3, 6, 7]
    declared.line.table("journal", "inspect", f"{declared.nodes[4].data}/previous")
    assert holder.poll() is None, "the lease was lost"
    with open(audit, encoding="utf-8") as file:
        actions = [line["action"] for line in map(json.loads, file) if line.get("identity") == "automation"]
    assert [actions.count(name) for name in ("add_node", "promote_node")] == [4, 4]


@pytest.mark.nightly
def test_node_that_lost_its_disk_replaces_itself(declared):
    declared.start()
    holder = declared.hold("db/writer")
    node = declared.nodes[3]
    node.lose_disk()
    lost_at = boot_time()
    node.start()
    declared.await_automation("working", "node 4 at")

    def has_learner():
        # The new member knows its role only after it has received the log.
        report = declared.report()
        return report and [member["role"] for member in report["nodes"][2:]] == ["unreachable", "learner"] and report

    assert wait_for(has_learner, 20, "a learner beside the silent voter")["failures_tolerated"] == 0
    declared.line.failure(69, "not_ready", "node", "health", node.client_address, "--ready")
    assert ids(declared.settle()) == [1, 2, 4]
    assert boot_time() - lost_at >= 29, "the voter was replaced before 30 s of silence"
    assert holder.poll() is None, "the lease was lost"


def test_paused_automation_and_manual_changes(declared):
    declared.start()
    status, _, warning = declared.line.run("node", "remove", "3")
    assert status == 0 and "is still in --nodes, so the automation adds it again" in warning
    declared.nodes[3].await_log(" directory_adopted ")

    declared.line.value(None, "settings", "set", "automation", "off")
    declared.declare(1, 2, 3, 4)
    declared.nodes[4].start()
    declared.await_automation("paused", "next is adding node 5")
    assert ids(declared.report()) == [1, 2, 4]
    declared.line.value(None, "settings", "set", "automation", "on")
    declared.nodes[4].await_log(" directory_adopted ")


def test_blocked_name_is_not_added(declared):
    declared.start()
    node = declared.nodes[4]
    declared.line.value(None, "rule", "block", f"node/{node.host}")
    declared.declare(1, 2, 3, 4)
    node.start()
    declared.await_automation("waiting", f"{node.peer_address} is blocked")


def test_invalid_list_in_the_file_changes_nothing(declared):
    declared.start()
    node = declared.nodes[1]
    with open(node.config, "w", encoding="utf-8") as file:
        file.write("nodes = a,a\n")
    node.await_log(" configuration_invalid ")
    declared.settle()


def test_voter_keeps_serving_until_its_exit_is_safe(declared):
    declared.start(stop_wait="10m")
    first, second, third = declared.declared
    third.kill()
    first.process.send_signal(signal.SIGTERM)
    first.await_log(" stop_waiting ")
    declared.line.value(None, "acquire", "db/a")
    assert first.is_running
    third.start()
    assert first.exit_within(30) == 0
    assert " stop_unsafe " not in first.said()
    # The last majority waits for its whole time, unless a second signal arrives.
    second.process.send_signal(signal.SIGTERM)
    second.await_log(" stop_waiting ")
    second.process.send_signal(signal.SIGTERM)
    assert second.exit_within(30) == 0


def restore(declared, node, backup, *flags):
    return declared.line.value(
        None, "backup", "restore", backup, "--config", node.config, "--quarantine", "1s", *flags, seconds=60
    )


def save_and_lose_two_disks(declared):
    """Returns the backup, a token of the old cluster, and its ID."""
    old = declared.start()["cluster"]
    token = int(declared.line.value(None, "acquire", "db/a", "--ttl", "1s")["token"])
    backup = f"{declared.directory}/backup"
    declared.line.value(None, "backup", "save", backup)
    for node in declared.declared[1:]:
        node.lose_disk()
    for node in declared.declared[1:]:
        node.start()
    declared.nodes[2].await_log("operate/backup-and-restore.md")
    declared.nodes[3].await_log(" automation_waiting ")
    await_problem(declared.nodes[2], "node_unreachable", "running with an empty data directory", line=declared.line)
    assert declared.line.run("acquire", "db/b", "--timeout", "2s")[0] == 69, "exit status without a majority"
    return backup, token, old


@pytest.mark.nightly
def test_restore_on_the_running_survivor(declared):
    _, token, old = save_and_lose_two_disks(declared)
    survivor, backup = declared.nodes[1], f"{declared.directory}/newest"
    declared.line.value(None, "backup", "save", backup, "--data", survivor.data, "--force")
    del declared.line.environment["LEASEHOLD_TLS"]
    restored = restore(declared, survivor, backup, "--force")
    declared.declare(1, 2, 3)
    assert declared.settle()["cluster"] == restored["cluster"] != old
    assert int(declared.line.value(None, "acquire", "db/b", "--wait", "10s")["token"]) > token
    assert os.path.exists(f"{survivor.data}/previous/identity")


@pytest.mark.nightly
@pytest.mark.timeout(300)
def test_survivor_follows_a_restore_after_30_s_without_a_leader(declared):
    save_and_lose_two_disks(declared)
    survivor, backup = declared.nodes[1], f"{declared.directory}/newest"
    survivor.kill()
    declared.line.value(None, "backup", "save", backup, "--data", survivor.data)
    survivor.start()
    started_at = boot_time()
    restored = restore(declared, declared.nodes[2], backup)
    survivor.await_log(" starting_over ", seconds=90)
    assert boot_time() - started_at >= 29
    assert declared.settle()["cluster"] == restored["cluster"]


@pytest.mark.nightly
@pytest.mark.timeout(300)
def test_restore_by_mistake_does_not_end_a_working_cluster(declared):
    old = declared.start()["cluster"]
    backup, node = f"{declared.directory}/backup", declared.nodes[3]
    declared.line.value(None, "backup", "save", backup)
    node.kill()
    refusal = declared.line.failure(64, "usage", "backup", "restore", backup, "--config", node.config)
    assert "has a leader" in refusal["message"]
    declared.line.environment["LEASEHOLD_ENDPOINTS"] = ",".join(declared.addresses[:2])
    holder = declared.hold("db/writer")
    restore(declared, node, backup, "--force")
    node.start()
    node.await_log(" restore_conflict ")
    wait_for(lambda: "(restore_conflict)" in declared.line.table("status"), 30, "the conflict in the status")
    assert holder.poll() is None, "the lease was lost"
    # Not even a later outage makes a node follow that restore.
    declared.nodes[2].kill()
    with pytest.raises(AssertionError):
        declared.nodes[1].await_log(" starting_over ", seconds=40)
    declared.nodes[2].start()
    # Emptying its directory takes the node back.
    node.lose_disk()
    node.start()
    assert declared.settle()["cluster"] == old


def test_name_and_ports_have_defaults(stage):
    cluster = DeclaredCluster(stage)
    node = cluster.nodes[1]
    with open(node.log, "wb") as log:
        process = processes.start([stage.binary, "serve", "--nodes", node.client_address, "--data", node.data], stderr=log)
    node.process = process
    assert processes.run([stage.binary, "init", "--nodes", node.client_address], 60)[0] == 0
    status, output, _ = processes.run(["curl", "-sf", f"http://{node.http_address}/livez"], 30)
    assert status == 0, output
