"""Clients come and go on three nodes whose caches are full. The memory of the nodes must stay level.

The soak with faults cannot find a slow leak, because each catch-up of a node may add 3 MiB.
"""

import contextlib
import itertools
import pathlib
import random
import time
import uuid

import pytest

from harness import processes, tls, wire
from harness.access import new_credential
from harness.client import Connection
from harness.gateway import API, Caller
from harness.paths import PROGRAMS
from harness.timing import say
from soak.cluster import fill_caches, new_cluster
from soak.samples import memory

#: Longer than the retention, so that the nodes forget clients as fast as new ones arrive.
WARM_UP_SECONDS = 180
MEASURED_SECONDS = 540
#: In MiB, from the first third of the samples to the last, for the heap and for resident memory. That is 0.1 MiB a minute.
TOLERANCE = 0.6
#: In MiB a minute. Under light load, the caches of a new node fill at this rate.
PLANTED_LEAK = 0.22
BUSY_LEASE = "busy"
STEADY_LEASE = "steady"


def new_name():
    return f"churn/{uuid.uuid4().hex}"


class Churn:
    """Short-lived leases, connections, watches and waiters, on both ports of all nodes."""

    def __init__(self, stage, cluster):
        self._cluster = cluster
        self._folder = tls.add(stage, cluster.certificates, "client", "churn")
        _, self._secret = new_credential(cluster.line, "client/churn")
        self._steady_client = cluster.client(tls=self._folder, identity=b"client/churn")
        self._steady_claim, _, _ = self._steady_client.acquire(STEADY_LEASE, 3600)
        self._leaders = itertools.cycle(cluster.declared)
        #: The seconds between two calls of each step.
        self.intervals = {
            self.use_new_lease: 0.1,
            self.fill_log: 0.1,
            self.use_new_http_connection: 0.5,
            self.abandon_http_request: 0.5,
            self.abandon_native_connection: 0.5,
            self.scrape_metrics: 2,
            self.move_lead: 20,
        }

    def _caller(self):
        """A new connection with a certificate, or with a credential. The folder of the CA has no certificate of a client."""
        identity = random.choice([{"tls": self._folder}, {"tls": self._cluster.certificates, "credential": self._secret}])
        return Caller(random.choice(self._cluster.declared).http_address, **identity)

    def use_new_lease(self):
        name = new_name()
        claim, _, _ = self._steady_client.acquire(name, 15)
        self._steady_client.release(claim, name)

    def fill_log(self):
        """Causes a snapshot about twice a minute, so that each third of the samples sees the log at its shortest."""
        self._steady_client.update(self._steady_claim, STEADY_LEASE, random.randbytes(4000))

    def use_new_http_connection(self):
        caller, name = self._caller(), new_name()
        with contextlib.closing(caller.connection):
            claim = caller.post("acquire", name=name, ttl="15s")["claim"]
            caller.post("renew", name=name, claim=claim)
            caller.post("release", name=name, claim=claim)

    def abandon_http_request(self):
        caller = self._caller()
        with contextlib.closing(caller.connection):
            if random.getrandbits(1):
                caller.send("GET", f"{API}watch?prefix={new_name()}")
            else:
                caller.send("POST", f"{API}acquire", {"name": BUSY_LEASE, "ttl": "2s", "wait": "forever"})
            time.sleep(0.03)

    def abandon_native_connection(self):
        address = random.choice(self._cluster.declared).client_address
        with contextlib.closing(Connection(address, tls=self._folder, timeout=30)) as connection:
            log_time = connection.welcome["log_time"]
            acquire = wire.acquire(connection.instance, 1, log_time, new_name().encode(), 2 * 10**9, identity=b"client/churn")
            connection.send(wire.request(1, wire.WATCH, wire.watch_body(b"churn/")) + wire.request(2, wire.COMMAND, acquire))
            time.sleep(0.03)

    def scrape_metrics(self):
        caller = self._caller()
        with contextlib.closing(caller.connection):
            caller.get("/metrics")

    def move_lead(self):
        self._cluster.line.value(None, "node", "transfer-leader", str(next(self._leaders).id))

    def run(self, seconds, nodes):
        """Returns the resident memory of each node, sampled once a second."""
        samples = {node: [] for node in nodes}

        def take_sample():
            for node in nodes:
                samples[node].append(memory(node.pid))

        intervals = self.intervals | {take_sample: 1}
        due = dict.fromkeys(intervals, time.monotonic())
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            step = min(due, key=due.get)
            time.sleep(max(due[step] - time.monotonic(), 0))
            step()
            due[step] = max(due[step] + intervals[step], time.monotonic())
        return samples


def growth(samples):
    """Compares the lowest samples. Connections and the log make the others rise and fall."""
    third = len(samples) // 3
    return min(samples[-third:]) - min(samples[:third])


def start_with_watched_heap(stage, node, leak):
    """Starts a node that leaks so many MiB a minute. Returns the file with the samples of its heap."""
    library, samples = f"{stage.directory}/watch-heap-{node.id}.so", pathlib.Path(stage.directory, f"heap-{node.id}")
    status, _, error = processes.run(["clang", "-shared", "-fPIC", "-o", library, PROGRAMS / "watch-heap.c"], 60)
    assert status == 0, error
    leaked_bytes = round(leak * (1 << 20) / 60)
    node.start(before=["env", f"LD_PRELOAD={library}", f"HEAP_FILE={samples}", f"LEAKED_BYTES_PER_SECOND={leaked_bytes}"])
    return samples


@pytest.mark.timeout(WARM_UP_SECONDS + MEASURED_SECONDS + 300)
@pytest.mark.nightly
def test_memory_levels_off_and_a_planted_leak_is_found(stage):
    cluster = new_cluster(stage)
    leaks = dict(zip(cluster.declared, [0, 0, PLANTED_LEAK], strict=True))
    heap_files = {node: start_with_watched_heap(stage, node, leak) for node, leak in leaks.items()}
    cluster.start()
    fill_caches(cluster)
    holder = cluster.hold(BUSY_LEASE)
    churn = Churn(stage, cluster)

    churn.run(WARM_UP_SECONDS, [])
    resident = churn.run(MEASURED_SECONDS, cluster.declared)

    assert holder.poll() is None, "the holder has lost its lease"
    has_grown = {}
    for node, file in heap_files.items():
        heap = [int(line) / (1 << 20) for line in file.read_text().split()[-MEASURED_SECONDS:]]
        minutes = " ".join(f"{min(heap[start : start + 60]):.2f}" for start in range(0, len(heap), 60))
        say(f"node {node.id}: heap {growth(heap):+.2f} MiB, resident {growth(resident[node]):+.2f} MiB; the heap was {minutes}")
        has_grown[node.id] = max(growth(heap), growth(resident[node])) > TOLERANCE
    assert has_grown == {node.id: leak > 0 for node, leak in leaks.items()}
