"""Tenants fill the replicated state."""

import contextlib
import itertools
import os
import re
import subprocess
import time

import pytest

from harness import processes, wire
from harness.access import set_rules
from harness.client import Connection, tls_context
from harness.fleet import control_group
from harness.gateway import Caller, metrics_of, paused
from harness.paths import TOP
from harness.secure_cluster import SecureCluster
from harness.timing import say, wait_for

RULES = "client/first manage first/\nclient/second hold second/\nclient/victim hold victim/\n"
SECOND, DAY = 10**9, 86_400 * 10**9
LABEL = b"h" * 255
#: Encodes a command from the fields of its header, a new name and the identity.
KINDS = {
    "claims": lambda head, name, who: wire.acquire(*head, name, DAY, LABEL, identity=who),
    # The size that wastes most memory.
    "values": lambda head, name, who: wire.acquire(*head, name, DAY, value=bytes(3_073), identity=who),
    "lock_delays": lambda head, name, who: wire.acquire(*head, name, 3 * SECOND, LABEL, lock_delay=DAY, identity=who),
    "records": lambda head, name, who: wire.write_record(*head, name, bytes(16 << 10), 0, who),
    "requests": lambda head, name, who: wire.write_record(*head, name, b"", 1, who),
    "labels": lambda head, name, who: wire.acquire(*head, name, DAY, name[len(who) :], identity=who),
    # Each refusal is remembered, with the name and the holder's label.
    "outcomes": lambda head, name, who: wire.acquire(*head, name[:-6], DAY, LABEL, identity=who),
    "jobs": lambda head, name, who: wire.acquire(*head, name, 3 * SECOND, LABEL, occurrence=b"o" * 64, identity=who),
}
#: The lengths of names and labels, one for each size class of the arenas.
LENGTHS = (17, 25, 33, 41, 49, 57, 65, 81, 97, 113, 129, 161, 193, 225)
#: Most of the connections that a node with the chart's memory accepts.
CONNECTIONS = 10_000


def numbered(make):
    """Yields make(0), make(1), … without computing checksums. A CRC is linear, so each bit of the number flips fixed bits."""
    size, value = len(make(0)), int.from_bytes(make(0), "little")
    steps = [value ^ int.from_bytes(make((1 << bits) - 1), "little") for bits in range(25)]
    for number in range(1 << 23):
        yield value.to_bytes(size, "little")
        value ^= steps[(number ^ number + 1).bit_length()]


def fill(cluster, tenant, kind, refused_batches=1, name_bytes=255):
    """Creates state until batches of commands are refused entirely. Returns the claim, or None, of each accepted one."""
    connection = Connection(cluster.leader().client_address, tls=cluster.client_identity(tenant), timeout=30)

    def make(number):
        name = f"{tenant}/{connection.instance}/".encode().ljust(249, b"x")[: name_bytes - 6] + bytes(
            0x40 | number >> shift & 15 for shift in range(0, 24, 4)
        )
        # Only new instances leave their requests behind.
        is_new = kind in ("requests", "outcomes")
        request = (connection.instance ^ number << 1, 1) if is_new else (connection.instance, 1 << 30 | number)
        head = (*request, connection.welcome["log_time"])
        return wire.request(1, wire.COMMAND, KINDS[kind](head, name, f"client/{tenant}".encode()))

    frames, accepted = numbered(make), []
    with contextlib.closing(connection):
        while refused_batches:
            connection.send(b"".join(itertools.islice(frames, 200)))
            answers = [connection.answer(1, 60) for _ in range(200)]
            assert {answer["kind"] for answer in answers} <= {"outcome", "refused"}, f"an answer of the leader: {answers[-1]}"
            codes = list(map(wire.code_of, answers))
            assert set(codes) <= {None, "version_mismatch", "held", "overloaded", "state_full"}, f"codes: {set(codes)}"
            accepted += [answer.get("claim") for answer, code in zip(answers, codes) if code not in ("overloaded", "state_full")]
            refused_batches -= set(codes) == {"state_full"}
    return accepted


def release(cluster, tenant, claims):
    connection = Connection(cluster.leader().client_address, tls=cluster.client_identity(tenant), timeout=30)
    sequences, who = itertools.count(1), f"client/{tenant}".encode()

    def make(claim):
        head = (connection.instance, next(sequences), connection.welcome["log_time"])
        return wire.request(1, wire.COMMAND, wire.release(*head, claim, identity=who))

    with contextlib.closing(connection):
        for start in range(0, len(claims), 500):
            batch = claims[start : start + 500]
            connection.send(b"".join(map(make, batch)))
            assert {wire.code_of(connection.answer(1, 60)) for _ in batch} == {None}


def cycle(cluster):
    """Fills and empties the state with one kind and size after another. A node keeps some memory for each."""
    for kind, length in [("labels", length) for length in LENGTHS] + [("values", 255), ("requests", 255), ("outcomes", 255)]:
        accepted = {tenant: fill(cluster, tenant, kind, name_bytes=length) for tenant in ("first", "second")}
        for tenant, claims in accepted.items():
            release(cluster, tenant, list(filter(None, claims)))
        if kind in ("requests", "outcomes"):
            forget_requests(cluster)
        say(f"after {kind} with names of {length} bytes: {processes.peak_memory(cluster.leader()) >> 10} MiB")


def forget_requests(cluster):
    cluster.admin.value(None, "settings", "set", "retention", "2s")

    def is_empty():
        # Each entry removes only a few requests.
        cluster.admin.run("bench", "cycle", "--count", "2000")
        return metrics(cluster.leader())["leasehold_state_bytes"] < 1 << 20

    wait_for(is_empty, 300, "the removal of remembered requests", 0.5)
    cluster.admin.value(None, "settings", "set", "retention", "10m")


def metrics(node):
    return metrics_of(Caller(node.http_address, tls=node.cluster.identity))


@pytest.mark.nightly
def test_tenant_at_its_share_is_told_why_and_leaves_room_for_others(stage):
    cluster = SecureCluster(stage, nodes=1, http=True)
    node = cluster.start()
    set_rules(stage, cluster.admin, RULES)
    cluster.admin.value(None, "settings", "set", "state-bytes", "100000")
    fill(cluster, "first", "requests")
    first, victim = (cluster.line(cluster.client_identity(name)) for name in ("first", "victim"))
    error = first.failure(69, "state_full", "acquire", "first/a", keys=["largest"])
    assert error["largest"] == "requests" and "settings set state-bytes" in error["message"]
    caller = Caller(node.http_address, tls=cluster.client_identity("first"))
    assert caller.post("acquire", 429, name="first/a", ttl="15s")["error"] == "state_full"
    victim.value(None, "acquire", "victim/a")
    series = 'leasehold_identity_state_bytes{identity="client/first"}'
    wait_for(lambda: 49_000 < metrics(node).get(series, 0) < 51_000, 20, "the share in the metrics", 0.2)
    assert metrics(node)['leasehold_refusals_total{code="state_full"}'] > 0
    assert "client/first uses 10" in cluster.admin.table("status")
    # The right to manage a prefix does not include its quota.
    first.failure(77, "denied", "quota", "set", "first/", "unlimited")
    assert "above that limit" in cluster.admin.failure(69, "state_full", "settings", "set", "state-bytes", "80000")["message"]
    cluster.admin.value(None, "settings", "set", "state-bytes", "200000")
    first.value(None, "acquire", "first/a")


@contextlib.contextmanager
def limited_cluster(stage):
    """Three nodes with backups and the chart's memory limit. Yields the cluster, and the control group of each node."""
    values = (TOP / "Tools/packaging/chart/values.yaml").read_text()
    limit = int(re.search(r"limits: \{memory: (\d+)Gi", values)[1]) << 30
    # With a short log, a node that is behind needs a snapshot. With a long timeout, the leader stays on a busy machine.
    flags = {"snapshot_log": 16 << 20, "election_timeout": "3s", "backup_every": "30s"}
    cluster = SecureCluster(stage, http=True, backup_dir=f"{stage.directory}/backups-{{id}}", **flags)
    with contextlib.ExitStack() as stack:
        groups = {}
        for node in cluster.nodes.values():
            groups[node], enter = stack.enter_context(control_group(node.id, "memory", "limit_in_bytes", limit))
            node.machine.prefix = enter
        stack.callback(cluster.destroy)
        cluster.start()
        set_rules(stage, cluster.admin, RULES)
        yield cluster, groups
        cluster.stop()


def kills_in(group):
    """How many processes of a control group the kernel has killed for their memory."""
    file = next(file for file in (group / "memory.oom_control", group / "memory.events") if file.exists())
    return int(re.search(r"^oom_kill (\d+)", file.read_text(), re.MULTILINE)[1])


@pytest.mark.nightly
@pytest.mark.disk
@pytest.mark.timeout(1800)
@pytest.mark.skipif(os.geteuid() != 0, reason="control groups need root")
@pytest.mark.parametrize(("kind", "cycles"), [(kind, False) for kind in KINDS if kind != "labels"] + [("records", True)])
@pytest.mark.alone
def test_full_state_fits_the_memory_of_the_chart(stage, kind, cycles):
    with limited_cluster(stage) as (cluster, groups), contextlib.ExitStack() as stack:
        victim = cluster.line(cluster.client_identity("victim"))
        command = [stage.binary, "run", "victim/kept", "--ttl", "30s", "--", "sleep", "3600"]
        holder = processes.start(command, env=victim.environment, stdout=subprocess.DEVNULL)
        token = wait_for(lambda: victim.value(None, "get", "victim/kept")["holders"], 30, "the victim's lease")[0]["token"]
        if cycles:
            cycle(cluster)
        count = len(fill(cluster, "first", kind))
        claim = victim.value(None, "acquire", "victim/new", "--ttl", "1h")["claim"]
        leader = cluster.leader()
        behind, wiped = (node for node in cluster.running if node is not leader)
        cluster.agree(120)
        # A restart would free the node's memory.
        pause = stack.enter_context(contextlib.ExitStack())
        pause.enter_context(paused(behind.process))
        count += len(fill(cluster, "second", kind))
        # Refused commands are logged too. After some snapshots, the leader has dropped the entries that the node lacks.
        taken = leader.said().count("snapshot_taken")
        while leader.said().count("snapshot_taken") < taken + 3:
            fill(cluster, "second", "records", refused_batches=25)
            time.sleep(2)
        victim.value(None, "release", "victim/new", "--claim", claim)
        victim.value(None, "acquire", "victim/new")

        # This node receives a snapshot beside its own state, and saves backups while it has its connections.
        installed = behind.said().count("snapshot_installed")
        pause.close()
        wait_for(lambda: behind.said().count("snapshot_installed") > installed, 120, "the snapshot", 0.5)
        cluster.agree(120)
        if cycles:
            for tenant in ("first", "second"):
                context = tls_context(cluster.client_identity(tenant))
                for _ in range(CONNECTIONS // 2):
                    stack.callback(Connection(behind.client_address, tls=context, timeout=30).close)
        saved = behind.said().count("backup_saved")
        wait_for(lambda: behind.said().count("backup_saved") > saved + 1, 600, "a whole backup of the full state", 0.5)
        wiped.lose_disk()
        wiped.start()
        wait_for(lambda: (wiped.status(5) or {}).get("role") == "follower", 300, "the return of the wiped node", 0.5)
        cluster.agree(120)

        assert [kills_in(group) for group in groups.values()] == [0, 0, 0]
        assert holder.poll() is None and victim.value(None, "get", "victim/kept")["holders"][0]["token"] == token
        peaks = [processes.peak_memory(node) >> 10 for node in (leader, behind, wiped)]
        say(f"{count} {kind}: the leader, the node that was behind and the wiped one have needed {peaks} MiB")
