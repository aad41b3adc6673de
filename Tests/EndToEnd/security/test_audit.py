"""The audit log: what it contains, its rotation, and its equality on all nodes."""

import json
import os
import pathlib
import signal
import subprocess
import types

import pytest

from harness import processes
from harness.access import WRONG, refusal, write_rules
from harness.client import tls_context
from harness.problems import await_problem
from harness.secure_cluster import SecureCluster
from harness.slow_disks import hanging_file
from harness.timing import boot_time, wait_for
from harness.tls import create, log_lines


def start_audited(stage, name, nodes):
    cluster = SecureCluster(stage, name, nodes, audit=f"{stage.directory}/{name}/{{id}}.audit")
    cluster.start()
    return cluster


def path_of(node):
    return f"{node.cluster.directory}/{node.id}.audit"


def text_lines(node):
    """The complete lines of a node's audit log, including those from before a rotation."""
    paths = [pathlib.Path(path_of(node) + suffix) for suffix in (".1", "")]
    return "".join(path.read_text(encoding="utf-8") for path in paths if path.is_file()).split("\n")[:-1]


def lines_of(node, action):
    return [line for line in map(json.loads, text_lines(node)) if line.get("action") == action]


# One node


@pytest.fixture(scope="module")
def certs(module_stage):
    return create(module_stage, "certs", "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3,127.0.0.4")


@pytest.fixture(scope="module")
def node(module_stage, certs):
    return start_audited(module_stage, "single", 1).nodes[1]


@pytest.fixture
def worker(node):
    return node.cluster.line(node.cluster.client_identity("worker"))


def test_history_names_the_holder_and_who_revoked_its_lease(node, worker):
    worker.value(None, "acquire", "jobs/revoked", "--ttl", "1h")
    node.cluster.admin.value(None, "revoke", "jobs/revoked", "--now", "--note", "it is stuck")
    tenure = node.cluster.admin.value(None, "history", "jobs/revoked")[0]
    expected = ["client/worker", "admin/ana", "it is stuck"]
    assert [tenure[key] for key in ("identity", "by", "note")] == expected, "identities in the history"


def test_refused_connections_are_counted_in_at_most_one_line_per_second(node):
    context, began = tls_context(node.cluster.client_identity("worker")), boot_time()
    for _ in range(20):
        code = refusal(node.client_address, tls=context, credential=WRONG.encode())
        assert code == "authentication", "refusal of a wrong credential"
    wait_for(
        lambda: sum(line["count"] for line in lines_of(node, "connect")) == 20, 20, "20 refused connections in the audit log"
    )
    lines = lines_of(node, "connect")
    assert len(lines) <= boot_time() - began + 1, f"more than one line per second: {lines}"
    for line in lines:
        assert "index" not in line and line["address"] == "127.0.0.1" and "credential" in line["note"], f"unexpected line {line}"


def test_denied_request_has_a_line_without_an_index(node, worker):
    node.cluster.admin.value(None, "rule", "set", write_rules(node.cluster.stage, "client/worker hold jobs/\n"))
    worker.failure(77, "denied", "acquire", "services/a")
    denied = wait_for(
        lambda: [line for line in lines_of(node, "denied") if line["name"] == "services/a"], 20, "a denied acquire"
    )[0]
    assert [denied.get(key) for key in ("index", "identity", "note")] == [None, "client/worker", "hold"], "denied acquire"


def test_node_grants_leases_and_keeps_their_lines_while_it_cannot_write_a_new_audit_log(stage):
    cluster = start_audited(stage, "rotated", 1)
    node, path = cluster.nodes[1], path_of(cluster.nodes[1])
    os.rename(path, f"{path}.1")
    # A folder in its place cannot be written even by root.
    os.mkdir(path)
    node.process.send_signal(signal.SIGHUP)
    report = wait_for(lambda: log_lines(node, "audit_failed"), 20, "the error in the log")[0]
    assert path in report, f"the error does not name the file: {report}"
    cluster.admin.value(None, "acquire", "jobs/unwritable", "--ttl", "1h")
    await_problem(node, "audit_failed", path)
    os.rmdir(path)
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: "audit_failed has ended" in node.said(), 20, "a new audit log after SIGHUP")
    cluster.admin.value(None, "acquire", "jobs/rotated", "--ttl", "1h")
    wait_for(lambda: "jobs/rotated" in pathlib.Path(path).read_text(encoding="utf-8"), 20, "a line in the new audit log")
    assert [line["name"] for line in lines_of(node, "grant")] == ["jobs/unwritable", "jobs/rotated"], "audited grants"
    assert node.is_running, "SIGHUP has stopped the node"


def test_node_grants_leases_and_keeps_their_lines_while_its_audit_log_hangs(stage):
    cluster = start_audited(stage, "hanging", 1)
    node, path = cluster.nodes[1], path_of(cluster.nodes[1])
    os.rename(path, f"{path}.1")
    with hanging_file(path) as wait_until_blocked:
        node.process.send_signal(signal.SIGHUP)
        wait_until_blocked()
        cluster.admin.value(None, "acquire", "jobs/hanging", "--ttl", "1h")
        assert os.path.getsize(path) == 0 and not log_lines(node, "audit_failed"), "the file does not hang"
    cluster.stop()
    assert [line["name"] for line in lines_of(node, "grant")] == ["jobs/hanging"], "audited grants"


# Three nodes


@pytest.fixture(scope="module")
def audited(module_stage, certs):
    """The audit logs of three nodes after a failover, a rotation, a restart, and changes of all kinds."""
    cluster = start_audited(module_stage, "three", 3)
    admin, worker = cluster.admin, cluster.line(cluster.client_identity("worker"))
    use_leases(admin, worker)
    leader = cluster.leader()
    leader.kill()
    cluster.leader(other_than=leader.id)
    wait_for(lambda: worker.run("acquire", "jobs/after", "--ttl", "1h")[0] == 0, 30, "a grant by the next leader")
    admin.value(None, "settings", "set", "tenures-per-lease", "32")
    admin.value(None, "rule", "set", write_rules(module_stage, "client/worker hold jobs/\n"))
    assert admin.run("rule", "block", "client/eve")[0] == 76, "a block that the stopped node does not confirm"
    admin.value(None, "rule", "unblock", "client/eve")
    credential = admin.value(None, "credential", "create", "client/cron")["id"]
    rotating = cluster.running[0]
    os.rename(path_of(rotating), path_of(rotating) + ".1")
    rotating.process.send_signal(signal.SIGHUP)
    leader.start()
    cluster.ready()
    cluster.agree()
    admin.value(None, "credential", "revoke", credential)
    fourth = cluster.join(4)
    wait_for(lambda: len(admin.value(None, "node", "list")["nodes"]) == 4, 30, "the fourth member")
    admin.value(None, "settings", "set", "automation", "off")
    admin.value(None, "node", "remove", "4")
    cluster.forget(fourth)
    # If the revoked lease ended while the logs are read, only some of them would have its line.
    admin.run("revoke", "jobs/ending", "--now")
    worker.value(None, "acquire", "jobs/last", "--ttl", "1h")
    for node in cluster.running:
        wait_for(lambda: "jobs/last" in str(lines_of(node, "grant")), 20, f"the last grant in the audit log of node {node.id}")
    logs = {node.id: text_lines(node) for node in cluster.running}
    cluster.stop()
    return types.SimpleNamespace(logs=logs, entries=[json.loads(line) for line in indexed(logs[1])], credential=credential)


def use_leases(admin, worker):
    """Grants, renews, releases, revokes and transfers leases."""
    claim = worker.value(None, "acquire", "jobs/a", "--ttl", "1h")["claim"]
    worker.value(None, "renew", "jobs/a", "--claim", claim)
    worker.value(None, "release", "jobs/a", "--claim", claim)
    worker.value(None, "acquire", "jobs/revoked", "--ttl", "1h")
    admin.value(None, "revoke", "jobs/revoked", "--now")
    worker.value(None, "acquire", "jobs/ending", "--ttl", "1h")
    admin.value(None, "revoke", "jobs/ending", "--grace", "1s", "--by", "Ana")
    worker.failure(77, "denied", "quota", "set", "jobs/", "5")
    claim = worker.value(None, "acquire", "jobs/moved", "--ttl", "1h")["claim"]
    command = [worker.binary, "acquire", "jobs/moved", "--ttl", "1h", "--wait", "60s"]
    waiting = processes.start(command, env=worker.environment, stdout=subprocess.DEVNULL)
    queue = wait_for(lambda: worker.value(None, "get", "jobs/moved", "--wide")["queue"], 20, "a client that waits")
    worker.value(None, "transfer", "jobs/moved", "--claim", claim, "--to", queue[0]["claim"])
    assert waiting.wait(timeout=30) == 0, "exit status of the client that got the lease"


def indexed(lines):
    """The lines about log entries. The others concern only one node."""
    return [line for line in lines if line.startswith('{"index":')]


def test_all_nodes_have_the_same_lines(audited):
    first = indexed(audited.logs[1])
    for number, lines in audited.logs.items():
        assert indexed(lines) == first, f"audit line of node {number}"


def test_restart_and_rotation_leave_no_gap(audited):
    for number, lines in audited.logs.items():
        assert not any("gap" in line for line in lines), f"node {number} reports a gap: {lines}"


def test_lines_are_in_the_order_of_the_log(audited):
    entries = audited.entries
    assert [entry["index"] for entry in entries] == sorted(entry["index"] for entry in entries), "order of the lines"


def test_every_change_has_a_line(audited):
    # Only lines about leases have a token.
    found = {
        (entry["action"], entry["name"] if "token" in entry else entry.get("subject"), entry.get("outcome"))
        for entry in audited.entries
    }
    for expected in (
        ("add_node", "1", "voter"),
        ("grant", "jobs/a", None),
        ("end", "jobs/a", "released"),
        ("revoke", "jobs/revoked", "ended"),
        ("revoke", "jobs/ending", "ending"),
        ("transfer", "jobs/moved", None),
        ("set", "tenures-per-lease", "32"),
        ("set", "automation", "off"),
        ("add_rule", "client/worker", None),
        ("block", "client/eve", None),
        ("add_node", "4", "learner"),
        ("remove_node", "4", None),
        ("unblock", "client/eve", None),
        ("create_credential", audited.credential, "client/cron"),
        ("revoke_credential", audited.credential, None),
        ("grant", "jobs/last", None),
    ):
        assert expected in found, f"no audit line says {expected}: {sorted(map(str, found))}"


def test_renewals_have_no_line(audited):
    assert not any(entry["action"] == "renew" for entry in audited.entries), "a renewal was audited"
