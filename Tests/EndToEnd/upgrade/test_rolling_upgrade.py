"""An upgrade from the baseline and its rollback, with TLS, under the load of the baseline's clients."""

import contextlib
import os
import signal

import pytest

from harness import baseline, history, libraries, next_version, wire
from harness.client import Connection
from harness.command_line import CommandLine
from harness.conformance import Lab
from harness.driver import check_exclusion
from harness.gateway import API, Caller
from harness.secure_cluster import SecureCluster
from harness.timing import say, wait_for
from harness.workload import background_load, caught_up, holders, report_writers, verify

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(1700)]

TTL, PARTITIONS = 15, 12
#: With the calls of `OldClients`, these commands send every kind of read that a client has.
READS = """
get keyed --wide
list kept/
history turns
check keyed --token {token}
record list
job list
partitions group
settings list
rule list
credential list
node list
init
"""


class OldClients:
    """Each library, and `run`, holds a lease and works on partitions during the whole test."""

    def __init__(self, lab, line, checkout, new_line):
        self.lab, self.line, self.rounds = lab, line, 0
        self.new_line = new_line
        options = {"timeout": 25, "LEASEHOLD_TLS": lab.cluster.client_identity("worker")}
        drivers = {name: lab.start(library=libraries.library(name, checkout), **options) for name in (*libraries.NAMES, "run")}
        self.tenures = [driver.hold(f"kept/{name}", ttl=TTL).started() for name, driver in drivers.items()]
        self.workers = [driver.send("partitions", name="group", count=PARTITIONS, ttl_ms=TTL * 1000) for driver in lab.drivers]
        self.libraries = [drivers[name] for name in libraries.NAMES]
        self.watches = [driver.send("observe", name="turns") for driver in self.libraries]
        share = PARTITIONS // len(drivers)
        wait_for(lambda: all(len(worker.working) == share for worker in self.workers), 90, "equal shares of the partitions")
        self.tenures += [tenure for worker in self.workers for tenure in worker.tenures if tenure.is_working]
        self.keyed_grant = self.acquire_with_key(lab.cluster.nodes[1])

    def acquire_with_key(self, node):
        status, grant = Caller(node.http_address, tls=self.lab.cluster.identity).ask(
            "POST", API + "acquire", {"name": "keyed", "ttl": "1h"}, Idempotency_Key="k"
        )
        assert status == 200, grant
        return {key: grant[key] for key in ("claim", "token")}

    @contextlib.contextmanager
    def contending(self):
        """The libraries compete for one lease. No call may fail."""
        calls = [driver.send("cycle", prefix="contended", workers=1, ms=5000, contended=True) for driver in self.libraries]
        yield
        assert sum(call.result(90)["pairs"] for call in calls) > 0, "grants of the contended lease"

    def check(self):
        """Uses leases, records, watches and jobs, and checks that no lease was lost."""
        self.rounds += 1
        for driver in self.libraries:
            call, content = driver.hold("turns", wait=30), f"{driver.library.name} {self.rounds}"
            self.wait_for_watches(str(call.started().token))
            call.send("save", content=content).result()
            call.finish()
            assert self.line.value(None, "record", "get", "turns")["content"] == content
        job = {"name": "job", "once_for": str(self.rounds), "ttl_ms": TTL * 1000}
        assert self.line.run("run", "job", "--once-for", job["once_for"], "--", "true")[0] == 0
        assert not any(driver.send("job", **job).result()["ran"] for driver in self.libraries), "the job ran twice"
        self.check_scheduled_job()
        for node in self.lab.cluster.running:
            assert self.acquire_with_key(node) == self.keyed_grant, f"claim of the repeated request at node {node.id}"
            self.ask_only(node)
        assert len(self.line.value(None, "status")["nodes"]) == 3
        held = holders(self.lab.cluster.client(), "")
        for tenure in self.tenures:
            tenure.check_held()
            assert [token for _, token in held[tenure.names[0]]] == [tenure.token]

    def check_scheduled_job(self):
        """The new command line states a next run to nodes of both versions. Only level 3 keeps it."""
        flags = ("--schedule", "0 0 29 2 *", "--zone", "UTC")
        status, output, error = self.new_line.run("run", "scheduled", *flags, "--", "echo", "ran")
        assert (status, output) == (0, "ran\n" if self.rounds == 1 else ""), error
        (job,) = self.new_line.value(None, "job", "list", "scheduled")
        assert (job["next_run_at_ms"] is not None) == (self.line.value(None, "settings", "list")["level"] >= 3)
        assert self.line.value(None, "job", "list", "scheduled")[0]["done"] == job["done"]

    def ask_only(self, node):
        """The command line stays at its only endpoint, so a follower forwards its requests and the responses."""
        line = CommandLine(self.line.binary, node.client_address, LEASEHOLD_TLS=self.lab.cluster.identity)
        for command in READS.strip().splitlines():
            line.value(None, *command.format(**self.keyed_grant).split())
        claim = line.value(None, "acquire", "asked", "--ttl", "1m")["claim"]
        line.failure(75, "held", "acquire", "asked", "--ttl", "1m", keys=["name", "holder", "token", "remaining_ms"])
        line.value(None, "release", "asked", "--claim", claim)

    def wait_through_a_pause(self, operator):
        """The old clients must keep their places, and read the lease meanwhile."""

        def waiter_count():
            return self.line.value(None, "get", "paused")["waiter_count"]

        operator.value(None, "pause", "paused")
        calls = []
        for driver in self.lab.drivers:
            calls.append(driver.hold("paused", ttl=2, wait=120))
            wait_for(lambda: waiter_count() == len(calls), 30, f"the claim of {driver.library.name}")
        self.check()
        self.tenures[0].check_held(5)
        assert not any(call.tenures or call.done for call in calls), "a call has ended its wait during the pause"
        operator.value(None, "resume", "paused")
        for call in calls:
            call.started()
            call.finish()

    def wait_for_watches(self, token):
        def has_seen(watch):
            return any(holder["token"] == token for found in watch.observations for holder in found)

        wait_for(lambda: all(map(has_seen, self.watches)), 30, f"token {token} in all watches")


def optional_fields(cluster, node):
    """The optional fields of a response that the leader sends through a node."""
    with contextlib.closing(Connection(node.client_address, tls=cluster.identity, timeout=30)) as connection:
        connection.send(wire.request(1, wire.SETTINGS, kind=wire.FORWARDABLE_REQUEST))
        answer = connection.answer(1, 30)
    return answer["optional_fields"] if answer["kind"] == "settings" else None


def check_new_fields_reach_clients(cluster, next_program):
    """A follower of either version passes on the fields of its leader, and adds none."""
    is_next = os.path.samefile(f"/proc/{cluster.leader().pid}/exe", next_program)
    expected = next_version.OPTIONAL_FIELDS if is_next else b""
    for node in cluster.running:
        wait_for(lambda node=node: optional_fields(cluster, node) == expected, 30, f"the leader's fields at node {node.id}")


def replace_program(cluster, node, program):
    node.process.send_signal(signal.SIGTERM)
    assert node.exit_within(30) == 0, f"exit status of node {node.id}"
    cluster.binary = program
    node.start()
    cluster.ready()
    caught_up(cluster, node)
    assert os.path.samefile(f"/proc/{node.pid}/exe", program)


def raise_level(cluster, old, new, clients, target):
    """Completes the upgrade. The old clients keep their leases, and meet the rules of the new level."""
    for node in cluster.nodes.values():
        replace_program(cluster, node, new.binary)
    assert old.run("acquire", f"{next_version.RESERVED_PREFIX}before", "--ttl", "1m")[0] == 0
    wait_for(lambda: new.run("node", "raise-level")[0] == 0, 30, "the next level")
    if target == "next":
        assert "name_invalid" in old.run("acquire", f"{next_version.RESERVED_PREFIX}after", "--ttl", "1m")[2]
    clients.wait_through_a_pause(new)
    cluster.agree(60)


@pytest.mark.parametrize("target", ["this", "next"])
def test_upgrade_and_rollback_lose_no_lease_of_old_clients(stage, target):
    checkout = baseline.checkout()
    programs = checkout / ".build/release/leasehold", next_version.build() if target == "next" else stage.binary
    cluster = SecureCluster(stage, "upgrade", http=True, rule=None, snapshot_log=2 << 20)
    old, new = (CommandLine(str(path), cluster.endpoints, LEASEHOLD_TLS=cluster.identity) for path in programs)
    say(f"from {checkout} to {new.table('version').strip()}")
    cluster.binary = old.binary
    cluster.start()
    old.value(None, "rule", "add", "client/*", "hold", "--timeout", "50s", seconds=60)
    with contextlib.closing(Lab(stage, None, lambda: cluster)) as lab:
        clients = OldClients(lab, old, checkout, new)
        writers = [history.Writer(cluster, str(number), identity=b"admin/ana") for number in range(2)]
        loads = background_load(old)
        for load in writers + loads:
            load.start()
        for line in (new, old):
            for node in cluster.nodes.values():
                # A backup makes the node take a snapshot, with which the other version then starts.
                backup = f"{stage.directory}/{clients.rounds}.backup"
                old.value(None, "backup", "save", backup, "--node", str(node.id), seconds=90)
                line.value(None, "backup", "inspect", backup)
                with clients.contending():
                    replace_program(cluster, node, line.binary)
                # In a mixed cluster, each version leads once.
                for leader in ("1", "3"):
                    old.value(None, "node", "transfer-leader", leader)
                    cluster.ready()
                    if target == "next":
                        check_new_fields_reach_clients(cluster, new.binary)
                    clients.check()
        for load in writers + loads:
            load.finish()
        # The versions must also compute the same digest.
        replace_program(cluster, cluster.nodes[1], new.binary)
        clients.tenures[0].check_held(TTL)
        clients.check()
        cluster.agree(60)
        raise_level(cluster, old, new, clients, target)
        check_exclusion(lab.drivers)
        report_writers(writers)
        verify(cluster, writers)
        for load in loads:
            load.verify(cluster)
