"""The victim test: holders keep their leases, and new clients get in, while others attack the cluster.

VICTIMS_SECONDS says how long each attack runs. For the nightly test, VICTIMS_ATTACKS chooses attacks of `attackers.py`, separated
by commas.
"""

import contextlib
import http.client
import itertools
import json
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time

import pytest

from harness import processes, wire
from harness.access import set_rules
from harness.client import Closed, Connection, ConnectionRefusedByNode, Late, tls_context
from harness.consul import Agent
from harness.electors import SOURCES
from harness.gateway import API, Caller, start_http
from harness.kubernetes import LeaseCaller, new_lease, renewed
from harness.paths import TESTS
from harness.processes import peak_memory
from harness.python_client import environment
from harness.secure_cluster import SecureCluster
from harness.timing import Timeout, boot_time, milliseconds, say, wait_for
from harness.tls import create
from programs import attackers

#: No rule names client/nobody.
RULES = (
    "".join(
        f"client/{name} hold {prefix}\n"
        for name in ("victim", "tenant")
        for prefix in (f"{name}/", f"k8s/{name}/", f"consul/{name}/", "consul-session/")
    )
    + "client/newcomer read victim/\n"
)
#: In seconds.
TTL, CONSUL_TTL, CONNECT_LIMIT, BLOCK_LIMIT = 5, 10, 2, 2
#: The default of client-go. A write must succeed within a tenth of it. During all attacks at once, a leader that shares two
#: cores with the other nodes and the attackers gets a quarter of one, and needs longer than a tenth of `TTL`.
KUBERNETES_TTL = 15
#: The flood of one route is too short to cost a lease. So it must not delay a new client by this many seconds.
ROUTE_LIMIT = 0.5
#: By how many MiB the resident memory of a node may grow over all attacks. The buffers of connections may take 384 of them.
#: The tenant's leases, stored requests and log entries take the rest.
MEMORY_LIMIT = 768
#: How many bytes a second callers without rights may add to the audit log of a node.
AUDIT_LIMIT = 16_384
HOUR = 3_600 * attackers.SECOND
FAILURES = (OSError, http.client.HTTPException, AssertionError, Closed, Late, ConnectionRefusedByNode)


def duration(default):
    return float(os.environ.get("VICTIMS_SECONDS", default))


@pytest.mark.timeout(120 + duration(KUBERNETES_TTL + 1))
@pytest.mark.alone
@pytest.mark.parametrize("identity", attackers.ATTACKS, ids=lambda identity: identity or "strangers")
@pytest.mark.nightly
def test_holders_keep_their_leases_during_all_attacks_of_one_caller(stage, identity):
    # The flood of all routes needs a minute.
    names = [name for name, function in attackers.ATTACKS[identity].items() if function is not attackers.routes]
    # Longer than the TTL, so that a lease without renewals would expire.
    attack(stage, [(identity, names)], duration(KUBERNETES_TTL + 1), KUBERNETES_TTL)


@pytest.mark.timeout(90 + sum(map(len, attackers.ATTACKS.values())) * (duration(60) + 30))
@pytest.mark.alone
@pytest.mark.nightly
def test_holders_keep_their_leases_during_a_minute_of_each_attack(stage):
    """One cluster suffers all attacks, because the limit of memory applies to their sum."""
    rounds = [(identity, [name]) for identity, attacks in attackers.ATTACKS.items() for name in chosen(attacks)]
    attack(stage, rounds, duration(60))


def test_flood_of_routes_has_no_malformed_request(stage):
    """Such a request would cost a node nothing."""
    address = start_http(stage).ready().http_address
    for method, path, body in attackers.all_routes(Caller(address).get(f"{API}openapi.json")):
        with contextlib.closing(Caller(address).connection) as connection:
            connection.request(method, path, body)
            response = connection.getresponse()
            assert response.status not in (400, 422), f"{method} {path}: {response.read()}"


def chosen(attacks):
    known = [name for group in attackers.ATTACKS.values() for name in group]
    names = os.environ.get("VICTIMS_ATTACKS", ",".join(known)).split(",")
    assert set(names) <= set(known), f"VICTIMS_ATTACKS takes some of {', '.join(known)}"
    return [name for name in attacks if name in names]


def attack(stage, rounds, seconds, kubernetes_ttl=TTL):
    """Runs rounds of attacks against one cluster. A round is the attacking client, and the names of its attacks."""
    site = Site(stage, kubernetes_ttl, has_tenant=any(identity == "tenant" for identity, _ in rounds))
    try:
        for identity, names in rounds:
            site.suffer(identity, names, seconds)
    finally:
        for holder in site.holders:
            holder.stop()


# Victims


class ProcessHolder:
    """A program that exits when it loses its lease."""

    def __init__(self, lease, directory, command, variables):
        self.lease, self.log = lease, pathlib.Path(directory, lease.replace("/", "-") + ".log")
        with open(self.log, "wb") as log:
            self.process = processes.start(command, stdout=log, stderr=log, env=variables)

    @property
    def loss(self):
        return self.process.poll() is not None and f"exit status {self.process.poll()}: {self.log.read_text()[-300:]}"

    def stop(self):
        self.process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(TTL)


class HTTPHolder(threading.Thread):
    """Renews a lease at one node after each `period`, and gives up when its last success began `deadline` seconds ago."""

    #: Seconds between a failure and the next attempt.
    retry = 0.5

    def __init__(self, lease, period, deadline):
        super().__init__(daemon=True)
        self.lease, self.period, self.deadline = lease, period, deadline
        self.renewed_at, self.failure, self.gave_up, self.stopping = boot_time(), None, False, threading.Event()

    @property
    def loss(self):
        is_late = self.gave_up or boot_time() - self.renewed_at > self.deadline
        return is_late and f"no renewal for {self.deadline} s; the last failure was {self.failure!r}"

    def run(self):
        pause = self.period
        while not self.stopping.wait(pause):
            began = boot_time()
            try:
                self.renew()
                self.gave_up = bool(self.loss)
                self.renewed_at, pause = began, self.period
            except FAILURES as failure:
                self.failure, pause = failure, self.retry
                if not isinstance(failure, AssertionError):
                    self.caller.connection.close()
            if self.gave_up:
                return

    def stop(self):
        self.stopping.set()


class KubernetesHolder(HTTPHolder):
    """Renews like the elector of client-go: it replaces the Lease, and reads it first after a failure."""

    def __init__(self, node, identity, ttl):
        self.name_of_lease = f"at-{node.id}"
        super().__init__(f"k8s/victim/{self.name_of_lease}", period=1, deadline=ttl - 1)
        self.caller = LeaseCaller(node.http_address, "victim", tls=identity, timeout=2)
        self.current = self.caller.create(new_lease(self.name_of_lease, "victim", ttl))
        self.start()

    def renew(self):
        known, self.current = self.current, None
        self.current = self.caller.replace(renewed(known or self.caller.read(self.name_of_lease)))


class ConsulHolder(HTTPHolder):
    """Renews its session like Consul's library: after half of the TTL."""

    def __init__(self, node, identity):
        super().__init__(f"consul/victim/at-{node.id}", period=CONSUL_TTL / 2, deadline=CONSUL_TTL)
        self.caller = Agent(node.http_address, tls=identity)
        self.session = self.caller.session(TTL=f"{CONSUL_TTL}s")
        self.caller.put(f"victim/at-{node.id}?acquire={self.session}")
        self.start()

    def renew(self):
        self.caller.ask("PUT", f"session/renew/{self.session}")


def greet(node, context, source):
    with contextlib.closing(Connection(node.client_address, tls=context, timeout=CONNECT_LIMIT, source=source)):
        pass


def ask_over_http(node, context, source):
    connection = http.client.HTTPSConnection(
        node.http_address, timeout=CONNECT_LIMIT, source_address=(source, 0), context=context
    )
    with contextlib.closing(connection):
        connection.request("GET", f"{API}lease/victim/native")
        assert connection.getresponse().status == 200, "status of a read"


# The cluster


class Site:
    """Three nodes with TLS, rules and audit logs, and the victims."""

    def __init__(self, stage, kubernetes_ttl, has_tenant):
        self.cluster = SecureCluster(stage, http=True, rule=None, audit=f"{stage.directory}/{{id}}.audit")
        certs, self.admin = self.cluster.certs, self.cluster.admin
        victim, newcomer, _, _ = map(self.cluster.client_identity, ("victim", "newcomer", "tenant", "nobody"))
        self.directory = stage.directory
        self.cluster.start()
        set_rules(stage, self.admin, RULES)
        transfer, claims = prepare_tenant(self.cluster, certs) if has_tenant else ([], [])
        self.cluster.agree()
        leader = self.cluster.ready()
        self.nodes = sorted(self.cluster.running, key=lambda node: node is not leader)
        ports = [{"client": node.client_address, "peer": node.peer_address, "http": node.http_address} for node in self.nodes]
        routes = attackers.all_routes(Caller(leader.http_address, tls=certs).get(f"{API}openapi.json"))
        self.target = attackers.Target(ports, certs, create(stage, "foreign") + "/admin-ana", transfer, claims, routes)
        self.newcomers = zip(
            itertools.cycle(
                itertools.product(self.nodes, [(greet, tls_context(newcomer)), (ask_over_http, tls_context(newcomer, None))])
            ),
            itertools.cycle(f"127.0.8.{host}" for host in range(1, 255)),
        )
        self.holders = self.start_holders(stage.binary, victim, kubernetes_ttl)
        wait_for(lambda: len(self.tokens()) == len(self.holders), 10, "the leases of all victims", 0.1)
        self.first_tokens, self.term = self.tokens(), leader.status(5)["term"]
        self.first_memory = [peak_memory(node) for node in self.nodes]

    def start_holders(self, binary, identity, kubernetes_ttl):
        variables = environment(LEASEHOLD_ENDPOINTS=self.cluster.endpoints, LEASEHOLD_TLS=identity)
        urls = ",".join(f"https://{node.http_address}" for node in self.nodes)
        programs = {
            "victim/native": [binary, "run", "victim/native", "--ttl", f"{TTL}s", "--", "sleep", "86400"],
            "victim/python": [sys.executable, "-B", SOURCES / "lease.py", urls, "victim/python", str(TTL)],
        }
        holders = [ProcessHolder(lease, self.directory, command, variables) for lease, command in programs.items()]
        # These two kinds of clients know one address only. A follower forwards their renewals.
        for node in self.nodes[:2]:
            holders += [KubernetesHolder(node, identity, kubernetes_ttl), ConsulHolder(node, identity)]
        return holders

    def tokens(self):
        """The fencing tokens of the victims' leases that are held."""
        with contextlib.closing(self.cluster.client()) as client:
            return {holder.lease: found["token"] for holder in self.holders for found in client.get(holder.lease)["holders"]}

    def suffer(self, identity, names, seconds):
        """Runs attacks of one client, or of strangers, and checks all promises."""
        what, audit = ", ".join(names), self.rotate_audit_logs()
        process = processes.start(
            ["nice", sys.executable, "-B", "-m", "programs.attackers", json.dumps(self.target), *names],
            cwd=TESTS,
            stdout=subprocess.PIPE,
            text=True,
        )
        assert process.stdout.readline() == "started\n", f"first line of {what}"
        floods_routes = attackers.ATTACKS[identity][names[0]] is attackers.routes
        if floods_routes:
            seconds = max(seconds, len(self.target.routes) + TTL)
        began, slowest = boot_time(), 0
        while boot_time() < began + seconds:
            slowest = max(slowest, self.admit_newcomer(what))
            self.check_victims(what)
            time.sleep(0.2)
        if floods_routes and slowest > ROUTE_LIMIT:
            raise Timeout(f"{what}: a new client took {milliseconds(slowest)}")
        block = f", blocked in {milliseconds(self.block(identity, what))}" if identity else ""
        process.terminate()
        counts = json.loads(process.communicate(timeout=30)[0] or "{}")
        assert sorted(counts) == sorted(names), "attacks that ran until the end"
        for name, count in counts.items():
            assert count.get("connections" if name == "silent-sockets" else "sent"), f"{name} has done nothing: {count}"
            mistakes = {"denied", "malformed", "claim_unknown"}.intersection(count["answers"])
            assert identity != "tenant" or not mistakes, f"{name} sends requests that cost a node nothing: {count}"
        growth = self.check_victims(what)
        self.check_cluster(what)
        written = max(path.stat().st_size for path in audit)
        assert identity == "tenant" or written <= AUDIT_LIMIT * (boot_time() - began), f"{what}: {written} bytes of audit log"
        if identity:
            self.admin.table("rule", "unblock", f"client/{identity}")
        opened, sent, received = (
            sum(count.get(key, 0) for count in counts.values()) for key in ("connections", "sent", "received")
        )
        say(
            f"{what}: {opened} connections, {sent >> 10} KiB sent, {received >> 10} KiB received; a new client took at most "
            f"{milliseconds(slowest)}, the nodes have grown by at most {growth} MiB{block}"
        )

    def rotate_audit_logs(self):
        """Begins empty audit logs, because a tenant adds a line with each grant. Returns their paths."""
        paths = [pathlib.Path(self.directory, f"{node.id}.audit") for node in self.nodes]
        for node, path in zip(self.nodes, paths):
            path.unlink()
            node.process.send_signal(signal.SIGHUP)
        wait_for(lambda: all(path.exists() for path in paths), 10, "new audit logs")
        return paths

    def admit_newcomer(self, what):
        """Connects from a new address to the next port. Returns how many seconds that took."""
        (node, (connect, context)), source = next(self.newcomers)
        began, failure = boot_time(), None
        while boot_time() - began <= CONNECT_LIMIT:
            try:
                connect(node, context, source)
                if (took := boot_time() - began) <= CONNECT_LIMIT:
                    return took
            except FAILURES as error:
                failure = error
                time.sleep(0.1)
        raise Timeout(
            f"{what}: node {node.id} has not served a new client in {CONNECT_LIMIT} s ({connect.__name__}: {failure!r})"
        )

    def block(self, identity, what):
        """Blocks the attacker during its attack. Returns how many seconds that took."""
        began = boot_time()
        self.admin.table("rule", "block", f"client/{identity}")
        if (took := boot_time() - began) > BLOCK_LIMIT:
            raise Timeout(f"{what}: rule block took {took:.1f} s")
        return took

    def check_victims(self, what):
        """Checks what needs no request. Returns by how many MiB a node has grown at most."""
        assert len(self.cluster.running) == len(self.nodes), f"{what}: running nodes"
        growth = max(peak_memory(node) - first for node, first in zip(self.nodes, self.first_memory)) >> 10
        assert growth <= MEMORY_LIMIT, f"{what}: a node has grown by {growth} MiB"
        for holder in self.holders:
            if loss := holder.loss:
                raise Timeout(f"{what}: the holder of {holder.lease} has lost it: {loss}")
        return growth

    def check_cluster(self, what):
        terms = [wait_for(lambda: node.status(2), 10, f"{what}: the status of node {node.id}")["term"] for node in self.nodes]
        if set(terms) != {self.term}:
            raise Timeout(f"{what}: the term has changed from {self.term} to {max(terms)}")
        if (tokens := self.tokens()) != self.first_tokens:
            raise Timeout(f"{what}: the tokens of the victims have changed from {self.first_tokens} to {tokens}")


def prepare_tenant(cluster, certs):
    """Creates the state that makes the tenant's requests expensive. Returns `transfer` and `claims` of a `Target`."""
    connection = Connection(cluster.leader().client_address, tls=f"{certs}/client-tenant", timeout=10)
    session = attackers.Session(b"client/tenant", connection.instance, connection.welcome["log_time"])

    def acquire(name, count=1, ttl=HOUR, **fields):
        claims = []
        while len(claims) < count:
            batch = [session.command(wire.acquire, name, ttl, **fields) for _ in range(min(count - len(claims), 500))]
            connection.send(b"".join(wire.request(1, wire.COMMAND, command) for command in batch))
            for answer in [connection.answer(1, 30) for _ in batch]:
                assert "claim" in answer or wire.code_of(answer) == "overloaded", f"an acquire of {name} has failed: {answer}"
                claims += [answer["claim"]] if "claim" in answer else []
        return claims

    with contextlib.closing(connection):
        service, size = b"tenant/service", attackers.CROWD_SIZE
        acquire(service, size, ttl=attackers.SECOND * 6 // 10, lock_delay=HOUR, capacity=size + 1)
        claims = acquire(attackers.CROWD, size, capacity=size)
        # The budget of the waiter is used up by a member that has left under another one.
        (member,) = acquire(service, capacity=size + 1)
        acquire(b"tenant/drain", budget=(wire.MAX_UNAVAILABLE, 100_000, member, service))
        connection.ask(wire.COMMAND, session.command(wire.release, member), 10)
        (holder,) = acquire(b"tenant/transferred")
        (waiter,) = acquire(b"tenant/transferred", wait=HOUR, budget=(wire.MIN_AVAILABLE, 100_000, 0, service))
    return [holder, waiter], claims[:1_000]
