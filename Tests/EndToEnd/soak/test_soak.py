"""Three nodes with TLS, all libraries and `leasehold run`, and a fault every minute. ../README.md says how to run it."""

import concurrent.futures
import contextlib
import json
import os
import threading
import time

import pytest

from harness import libraries
from harness.driver import check_exclusion
from harness.paths import TOP
from harness.timing import boot_time, in_time, say, wait_for
from harness.workload import SDKLoad
from soak import checks
from soak.clients import LOCK, NAMES, TTL, ClientFactory, SteadyClient
from soak.cluster import fill_caches, new_cluster
from soak.faults import Faults
from soak.samples import take_sample

SECONDS = 60 * int(os.environ.get("SOAK_MINUTES", "20"))
SAMPLES = TOP / os.environ.get("SOAK_SAMPLES", ".build/soak.jsonl")
WARM_UP = min(SECONDS // 4, 600)
FAULT_INTERVAL = 60
SAMPLE_INTERVAL = 5
#: One further Swift client keeps these. Their renewals fill most of the log.
BULK_LEASES = 10_000
#: Their release must not be mistaken for their expiration.
MAX_RELEASE_SECONDS = 5


class Soak:
    def __init__(self, cluster, factory, file):
        self.cluster, self.factory, self.file = cluster, factory, file
        self.faults = Faults(cluster, factory)
        self.bulk = SDKLoad(cluster.line, "hold", tasks=64, ttl=TTL, leases=BULK_LEASES).start()
        reader = cluster.client()
        wait_for(lambda: len(reader.list("hold/")) == BULK_LEASES, 120, f"{BULK_LEASES} held leases", interval=2)
        cluster.close_clients()
        self.clients = [SteadyClient(factory.start(name)) for name in NAMES]
        #: The samples after the warm-up.
        self.samples = []
        self.failures = []
        self.began = time.monotonic()

    @property
    def elapsed(self):
        return time.monotonic() - self.began

    def write(self, kind, **keys):
        self.file.write(json.dumps({"kind": kind, "time": round(self.elapsed, 1)} | keys).encode() + b"\n")

    def run(self):
        self.write("start", warm_up=WARM_UP, seed=os.environ["END_TO_END_SEED"])
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            work = pool.submit(self._work, stop)
            try:
                due = TTL
                while due + FAULT_INTERVAL / 2 < SECONDS and not concurrent.futures.wait([work], due - self.elapsed).done:
                    self._inject_fault()
                    # The guarantees need a TTL between two faults.
                    due = max(due + FAULT_INTERVAL, self.elapsed + TTL)
                concurrent.futures.wait([work], max(SECONDS - self.elapsed, TTL))
            finally:
                stop.set()
                work.result()

    def _inject_fault(self):
        fault, target, description = self.faults.prepare()
        say(f"{time.strftime('%T', time.gmtime())}, second {self.elapsed:.0f}: {fault.__name__} ({description})")
        self.write("fault", fault=fault.__name__, target=description)
        fault(target)
        self.cluster.settle()

    def _work(self, stop):
        pids = {client.name: client.pids for client in self.clients} | {"bulk": [self.bulk.process.pid]}
        due = 0
        while not stop.wait(0.2):
            for client in self.clients:
                client.step()
            if self.elapsed >= due and (sample := take_sample(self.cluster.declared, pids)):
                due = self.elapsed + SAMPLE_INTERVAL
                self.write("sample", **sample)
                if self.elapsed >= WARM_UP:
                    self.samples.append(sample)

    def check(self, function, *arguments):
        """A run is long, so one failure must not hide the others."""
        try:
            function(*arguments)
        except AssertionError as error:
            self.failures.append(str(error)[:1000])
            say(f"failed: {self.failures[-1]}")

    def check_resources(self):
        assert len(self.samples) >= (SECONDS - WARM_UP) / SAMPLE_INTERVAL / 2, "too few samples: a process was down"
        for resource, values in self.samples[0].items():
            for process in values:
                before, after = checks.levels(self.samples, resource, process)
                say(f"{resource} of {process}: {before:g}, then {after:g}")
                self.check(checks.check_no_growth, self.samples, resource, process)

    def check_and_stop_clients(self):
        for client in self.clients:
            self.check(checks.check_no_loss, client.name, client.driver.calls, [client.kept, client.partitions, client.watch])
            for activity, times in client.activities().items():
                self.check(checks.check_progress, f"{activity} of {client.name}", times, self.began, time.monotonic())
        turns = [tenure for tenure in self._tenures() if tenure.names == [LOCK]]
        self.check(checks.check_handovers, turns, self.faults.victims)
        for tenure, seconds in checks.handovers(turns):
            start = round(tenure.started_at - self.began, 1)
            self.write("handover", time=start, seconds=round(seconds, 3), is_victim=tenure in self.faults.victims)
        for client in self.clients:
            self.check(client.stop)
        self.check(check_exclusion, self.factory.lab.drivers)
        self.check(checks.check_token_order, self._tenures())
        say(f"{len(self._tenures())} tenures, {len(turns)} of them of the lock")

    def _tenures(self):
        return [tenure for driver in self.factory.lab.drivers for call in driver.calls for tenure in call.tenures]

    def check_and_stop_bulk(self):
        assert self.bulk.finish()["operations"] == BULK_LEASES, "number of acknowledged acquires"
        began = boot_time()
        self.bulk.verify(self.cluster)
        in_time(began, MAX_RELEASE_SECONDS, f"the release of {BULK_LEASES} leases")
        assert not self.cluster.client().list("hold/"), "leases remain after the end of their client"


@pytest.fixture
def built_drivers():
    """A build can need downloads, so it precedes the network namespace."""
    for name in NAMES:
        libraries.library(name)


@pytest.mark.timeout(SECONDS + 600)
@pytest.mark.alone
@pytest.mark.nightly
def test_guarantees_hold_and_nothing_grows_with_a_fault_every_minute(built_drivers, stage, lan):
    cluster = new_cluster(stage, lan)
    cluster.start()
    fill_caches(cluster)
    factory = ClientFactory(stage, cluster)
    with contextlib.closing(factory.lab), open(SAMPLES, "wb", buffering=0) as file:
        soak = Soak(cluster, factory, file)
        for step in (soak.run, soak.check_and_stop_clients, soak.check_and_stop_bulk, soak.check_resources, cluster.agree):
            soak.check(step)
        soak.write("end", minutes=SECONDS // 60, failures=soak.failures)
    assert not soak.failures, "\n".join(soak.failures)
