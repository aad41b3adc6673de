"""Thousands of HTTP identities cost little more than one."""

import concurrent.futures
import contextlib
import hashlib

import pytest

from harness import processes, wire
from harness.client import Connection
from harness.gateway import Caller, SecureCluster, metrics_of
from harness.kubernetes import LeaseCaller, new_lease, renewed
from harness.timing import say

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(900)]

IDENTITIES, CONNECTIONS, ROUNDS = 5_000, 20, 4
#: The processor time of a renewal with many identities, relative to that with one.
MAX_RATIO = 1.2
#: What an identity may add to the memory of a node with its gateway, in KiB.
MAX_KIB = 24


def create_credentials(cluster, count):
    """Returns the secrets of new credentials, each of another identity."""
    secrets = [f"leasehold_{number:043}" for number in range(count)]
    with contextlib.closing(Connection(cluster.leader().client_address, tls=cluster.identity, timeout=20)) as admin:
        for number, secret in enumerate(secrets, 1):
            digest, owner = hashlib.sha256(secret.encode()).digest(), b"client/%d" % number
            command = wire.create_credential(admin.instance, number, admin.welcome["log_time"], digest, owner, b"admin/ana")
            assert admin.ask(wire.COMMAND, command, 20)["kind"] == "outcome", "response to a new credential"
    return secrets


class Fleet:
    """One Lease for each secret. A few connections carry all requests, as behind a proxy."""

    def __init__(self, cluster, address, namespace, secrets):
        self.cluster, self.secrets = cluster, secrets
        self.callers = [LeaseCaller(address, namespace, tls=cluster.trust) for _ in range(CONNECTIONS)]
        self.leases = [new_lease(f"lease-{number}", f"holder-{number}") for number in range(len(secrets))]
        self.write_all(LeaseCaller.create)

    def write_all(self, write):
        """Writes each Lease once. Returns the processor seconds that the nodes have used."""

        def work(first):
            caller = self.callers[first]
            for number in range(first, len(self.leases), CONNECTIONS):
                caller.fields = {"Authorization": f"Bearer {self.secrets[number]}"}
                self.leases[number] = write(caller, renewed(self.leases[number]))

        before = sum(map(processes.processor_seconds, self.cluster.running))
        with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
            list(pool.map(work, range(CONNECTIONS)))
        return sum(map(processes.processor_seconds, self.cluster.running)) - before


def test_renewals_of_many_identities_cost_little_more_than_those_of_one(stage):
    cluster = SecureCluster(stage, 3, election_timeout="2s")
    alone, *secrets = create_credentials(cluster, IDENTITIES + 1)
    node = cluster.leader()
    one = Fleet(cluster, node.http_address, "one", [alone] * IDENTITIES)
    before = processes.peak_memory(node)
    many = Fleet(cluster, node.http_address, "many", secrets)
    kib = (processes.peak_memory(node) - before) / IDENTITIES
    # Alternating rounds see the same load on the machine.
    rounds = [[fleet.write_all(LeaseCaller.replace) for fleet in (one, many)] for _ in range(ROUNDS)]
    cost_of_one, cost_of_many = (sum(seconds) / ROUNDS / IDENTITIES * 1e6 for seconds in zip(*rounds))
    metrics = metrics_of(Caller(node.http_address, tls=cluster.identity))
    say(f"a renewal takes {cost_of_one:.0f} µs with one identity, {cost_of_many:.0f} µs with {IDENTITIES}; {kib:.1f} KiB each")
    assert metrics["leasehold_http_identities"] >= IDENTITIES, "identities with channels"
    assert metrics["leasehold_client_connections"] < 20, "connections of the node"
    assert cost_of_many <= MAX_RATIO * cost_of_one, "processor time of a renewal"
    assert kib <= MAX_KIB, "memory of an identity with its credential and its Lease"
