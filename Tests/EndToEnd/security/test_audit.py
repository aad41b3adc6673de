"""The audit logs of all nodes have the same lines, whatever happens to the nodes."""

import json
import os
import pathlib
import signal
import subprocess

import pytest

from harness import processes
from harness.access import WRONG, refusal
from harness.client import tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, say, wait_for
from harness.tls import add, create, log_lines


@pytest.mark.timeout(90)
def test_audit(stage):
    """Three nodes write equal audit logs, through failovers, restarts, changes of members and log rotation."""
    folder = create(stage, "certs", "--nodes", "4")
    worker_identity = add(stage, folder, "client", "worker")
    cluster = Cluster(
        stage, "audited", identity=f"{folder}/admin-ana", tls=f"{folder}/node-{{id}}", audit=f"{stage.directory}/{{id}}.audit"
    )
    cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    worker = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=worker_identity)
    leases(admin, worker)
    leader = cluster.leader()
    leader.kill()
    cluster.leader(other_than=leader.id)
    token = changes(stage, admin, worker)
    refusals(stage, cluster, worker_identity)
    rotate(stage, cluster, worker)
    leader.start()
    cluster.ready()
    members(cluster, admin)
    worker.value(None, "acquire", "jobs/last", "--ttl", "60s")
    cluster.agree()
    compare(stage, cluster, token)


def leases(admin, worker):
    """Grants, ends, breaks, revokes and transfers leases."""
    claim = worker.value(None, "acquire", "jobs/a", "--ttl", "60s")["claim"]
    worker.value(None, "renew", "jobs/a", "--claim", claim)
    worker.value(None, "release", "jobs/a", "--claim", claim)
    worker.value(None, "acquire", "jobs/revoked", "--ttl", "60s")
    admin.value(None, "revoke", "jobs/revoked", "--now", "--note", "it is stuck")
    assert [admin.value(None, "history", "jobs/revoked")[0][key] for key in ("principal", "by", "note")] == [
        "client/worker",
        "admin/ana",
        "it is stuck",
    ], "identities in the history"
    worker.value(None, "acquire", "jobs/broken", "--ttl", "60s")
    admin.value(None, "break", "jobs/broken", "--grace", "1s", "--by", "Ana")
    transfer(worker)
    worker.failure(77, "denied", "quota", "set", "jobs/", "5")


def transfer(worker):
    """Transfers a lease to a client that waits for it."""
    claim = worker.value(None, "acquire", "jobs/moved", "--ttl", "60s")["claim"]
    waiting = processes.start(
        [worker.binary, "acquire", "jobs/moved", "--ttl", "60s", "--wait", "30s"],
        env=worker.environment,
        stdout=subprocess.DEVNULL,
    )
    successor = wait_for(lambda: worker.value(None, "get", "jobs/moved", "--details")["queue"], 10, "a client that waits")[0][
        "claim"
    ]
    worker.value(None, "transfer", "jobs/moved", "--claim", claim, "--to", successor)
    assert waiting.wait(timeout=10) == 0, "exit status of the client that got the lease"
    processes.forget(waiting)


def changes(stage, admin, worker):
    """Changes settings, rights and bearer tokens without the node that was killed. Returns the ID of the token."""
    wait_for(lambda: worker.run("acquire", "jobs/after", "--ttl", "60s")[0] == 0, 10, "a grant by the next leader")
    admin.value(None, "settings", "set", "tenures-per-lease", "32")
    path = f"{stage.directory}/rules"
    with open(path, "w", encoding="utf-8") as file:
        file.write("client/worker hold jobs/\n")
    admin.value(None, "rights", "set", path)
    admin.value(None, "rights", "block", "client/eve")
    admin.value(None, "rights", "unblock", "client/eve")
    token = admin.value(None, "token", "create", "client/cron")["id"]
    admin.value(None, "token", "revoke", token, "--timeout", "2s")
    return token


def refusals(stage, cluster, identity):
    """A node writes its refusals without an index: at most one line per second and caller, which counts the others."""
    node, context = cluster.leader(), tls_context(identity)
    path = pathlib.Path(stage.directory, f"{node.id}.audit")

    def lines(action):
        complete = [json.loads(line) for line in path.read_text().split("\n")[:-1]]
        return [line for line in complete if line.get("action") == action]

    began = boot_time()
    for _ in range(20):
        code = refusal(node.client_address, tls=context, token=WRONG.encode(), timeout=5)
        assert code == "authentication", "refusal of a wrong token"
    CommandLine(stage.binary, node.client_address, LEASE_TLS=identity).failure(77, "denied", "acquire", "services/a")
    wait_for(lambda: sum(line["count"] for line in lines("connect")) == 20, 10, "20 refused connections in the audit log")
    assert len(lines("connect")) <= boot_time() - began + 1, f"more than one line per second: {lines('connect')}"
    for line in lines("connect"):
        assert "index" not in line and line["address"] == "127.0.0.1" and "token" in line["note"], f"unexpected line {line}"
    denied = wait_for(lambda: [line for line in lines("denied") if line["name"] == "services/a"], 10, "a denied acquire")[0]
    assert [denied.get(key) for key in ("index", "principal", "note")] == [None, "client/worker", "hold"], "denied acquire"
    say("refused connections and denied requests are audited, with a count")


def rotate(stage, cluster, worker):
    """After a rename and SIGHUP, a node continues in a new file. While it cannot write that, it keeps the lines."""
    node = cluster.running[0]
    path = f"{stage.directory}/{node.id}.audit"
    os.rename(path, f"{path}.1")
    # A folder in its place cannot be written even by root.
    os.mkdir(path)
    node.process.send_signal(signal.SIGHUP)
    report = wait_for(lambda: log_lines(node, "audit_failed"), 5, "the error in the log")[0]
    assert path in report, f"the error does not name the file: {report}"
    # One node is down, so the grant needs this one.
    worker.value(None, "acquire", "jobs/unwritable", "--ttl", "60s")
    os.rmdir(path)
    node.process.send_signal(signal.SIGHUP)
    wait_for(lambda: log_lines(node, "audit_resumed"), 5, "a new audit log after SIGHUP")
    worker.value(None, "acquire", "jobs/rotated", "--ttl", "60s")
    wait_for(lambda: "jobs/rotated" in open(path, encoding="utf-8").read(), 5, "a line in the new audit log")
    assert node.is_running, "SIGHUP has stopped the node"


def members(cluster, admin):
    """Adds a fourth node, and removes it."""
    node = cluster.join(4)
    wait_for(lambda: len(admin.value(None, "member", "list")["members"]) == 4, 15, "the fourth member")
    admin.value(None, "member", "remove", "4")
    cluster.forget(node)


def compare(stage, cluster, token):
    """Compares the lines of all nodes, and checks that they name what has happened."""
    logs = {}
    for node in cluster.nodes.values():
        path = f"{stage.directory}/{node.id}.audit"
        text = ""
        for name in (f"{path}.1", path):
            if os.path.exists(name):
                with open(name, encoding="utf-8") as file:
                    text += file.read()
        lines = text.splitlines()
        logs[node.id] = [line for line in lines if line.startswith('{"index":')]
        assert not any("gap" in line for line in lines), f"node {node.id} reports a gap: {lines}"
    first = logs[min(logs)]
    for number, lines in logs.items():
        assert len(lines) == len(first), f"number of audit lines of node {number}"
        for line, other in zip(lines, first):
            assert line == other, f"audit line of node {number}"
    entries = [json.loads(line) for line in first]
    assert [entry["index"] for entry in entries] == sorted(entry["index"] for entry in entries), "order of the lines"
    # Only lines about leases have a token.
    found = {
        (entry["action"], entry["name"] if "token" in entry else entry.get("subject"), entry.get("outcome")) for entry in entries
    }
    for expected in (
        ("add_member", "1", "voter"),
        ("grant", "jobs/a", None),
        ("end", "jobs/a", "released"),
        ("revoke", "jobs/revoked", "ended"),
        ("break", "jobs/broken", "ending"),
        ("transfer", "jobs/moved", None),
        ("set", "tenures-per-lease", "32"),
        ("add_rule", "client/worker", None),
        ("block", "client/eve", None),
        ("add_member", "4", "learner"),
        ("remove_member", "4", None),
        ("unblock", "client/eve", None),
        ("create_token", token, "client/cron"),
        ("revoke_token", token, None),
        ("grant", "jobs/unwritable", None),
        ("grant", "jobs/last", None),
    ):
        assert expected in found, f"no audit line says {expected}: {sorted(map(str, found))}"
    assert not any(entry["action"] == "renew" for entry in entries), "a renewal was audited"
    say(f"{len(first)} audit lines are equal on {len(logs)} nodes")
