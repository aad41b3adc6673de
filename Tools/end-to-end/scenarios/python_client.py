"""The Python client, while nodes are killed."""
import json
import os
import pathlib
import random
import signal
import sys
import time

import processes
from cluster import Cluster
from proof import boot_time, expect, expect_equal, milliseconds, say, wait_for

CLIENT = pathlib.Path(__file__).resolve().parents[2] / "clients/python"
TTL = 3.0
KILLS = 5

#: Writes a line for each tenure, with the time in which it was certain to hold the lease.
PROGRAM = """
import json, signal, sys, time
import leasehold

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = leasehold.Client(sys.argv[1])

def work(lease):
    started = seen = client._clock.now()
    reason = None
    try:
        print("leads", file=sys.stderr, flush=True)
        while True:
            now = client._clock.now()
            lease.check()
            # The lease was held at least until the time before the check.
            seen = now
            time.sleep(0.005)
    except leasehold.LeaseLostError as error:
        reason = error.reason
        raise
    finally:
        print(json.dumps([lease.token, started, seen, reason]), flush=True)

client.lead("python/leader", work, ttl=%s)
""" % TTL

#: Passes records from one holder to the next.
RECORDS = """
import concurrent.futures, sys
import leasehold

client = leasehold.Client(sys.argv[1])
with client.lease("python/threads") as lease, concurrent.futures.ThreadPoolExecutor(8) as pool:
    list(pool.map(lease.save, map(str, range(64))))
for before, content in ((None, "é"), ("é".encode(), bytes([255])), (bytes([255]), b""), (b"", "last")):
    with client.lease("python/record") as lease:
        assert lease.record == before, lease.record
        lease.save(content)
with client.lease("python/shared", capacity=2) as one, client.lease("python/shared", capacity=2) as two:
    one.save("first")
    one.save("second")
    try:
        two.save("stale")
        sys.exit("a holder has overwritten the record of another")
    except leasehold.LeaseholdError as error:
        assert error.code == "version_mismatch", error
    assert two.reload() == b"second"
    two.save("third")
with client.lease("python/lost response + more") as lease:
    lease.save("first")
    # As if the response had been lost.
    lease._record_version = None
    lease.save("second")
    assert lease.reload() == b"second"
try:
    with client.lease("python/ended") as lease:
        client.call("POST", "release", {"name": lease.name, "claim": lease.claim})
        lease.save("late")
        sys.exit("a former holder has saved")
except leasehold.LeaseLostError as error:
    assert error.reason == "released" and lease.lost.is_set(), error
"""


class Worker:
    """A process that leads or waits."""

    def __init__(self, cluster, endpoints):
        self.path = f"{cluster.directory}/worker-{time.monotonic_ns()}"
        with open(self.path, "wb") as output, open(f"{self.path}.log", "wb") as log:
            self.process = processes.start(
                [sys.executable, "-B", "-c", PROGRAM, endpoints], stdout=output, stderr=log,
                env=dict(os.environ, PYTHONPATH=str(CLIENT)))

    @property
    def tenures(self):
        with open(self.path, encoding="utf-8") as file:
            return [json.loads(line) for line in file]

    def wait_for_work(self):
        """The cluster knows of a grant before the worker does."""
        wait_for(lambda: "leads" in pathlib.Path(f"{self.path}.log").read_text(), 5, "the work of a new leader")

    def end(self, number=signal.SIGTERM):
        """Sends a signal, and waits for the end of the process."""
        self.process.send_signal(number)
        status = self.process.wait(timeout=15)
        processes.forget(self.process)
        expect_equal(status, 0 if number == signal.SIGTERM else -number, f"exit status of a worker ({self.path}.log)")


def python_client(stage):
    """One of three Python processes leads. It keeps its lease when nodes are killed, and passes it on when it stops."""
    cluster = Cluster(stage, "python")
    # The base is a multiple of ten, and the ID of a node has one digit.
    cluster.options["listen-http"] = f"127.0.0.1:{(cluster.base + 200) // 10}{{id}}"
    endpoints = ",".join(f"http://127.0.0.1:{cluster.base + 200 + number}" for number in cluster.nodes)
    cluster.start()
    workers = [Worker(cluster, endpoints) for _ in range(3)]
    client = cluster.client()

    def leader(other_than=None):
        """The process ID of the worker that leads."""
        holders = client.get("python/leader")["holders"]
        pid = holders and int(holders[0]["holder"].rsplit(":", 1)[1])
        return pid if pid and pid != other_than else None

    first = wait_for(leader, 10, "a leading worker")
    for _ in range(KILLS):
        time.sleep(random.uniform(0.1, 0.5))
        victim = cluster.leader()
        victim.kill()
        cluster.leader(other_than=victim.id)
        victim.start()
        cluster.ready()
    time.sleep(TTL)
    expect_equal(leader(), first, "the leading worker after all kills")
    say(f"a Python process kept its lease of {TTL:g} s while {KILLS} leaders of the cluster were killed")

    # SIGTERM passes the lease on at once, SIGSTOP after the TTL, and the old leader notices its loss.
    by_pid = {worker.process.pid: worker for worker in workers}
    began = boot_time()
    by_pid.pop(first).end()
    second = wait_for(lambda: leader(other_than=first), 5, "the next leading worker")
    took = boot_time() - began
    expect(took < 1.5, f"the next worker leads within 1.5 s, not after {took:.2f} s")
    by_pid[second].wait_for_work()
    by_pid[second].process.send_signal(signal.SIGSTOP)
    third = wait_for(lambda: leader(other_than=second), TTL + 3, "another leading worker after SIGSTOP")
    by_pid[third].wait_for_work()
    by_pid[second].process.send_signal(signal.SIGCONT)
    wait_for(lambda: by_pid[second].tenures, 5, "the end of the tenure of the stopped worker")
    expect_equal(by_pid[second].tenures[0][3], "expired_locally", "reason for the loss")
    # The second worker waits for the lease again. It ends first, or it would get the lease from the third.
    by_pid[second].end()
    by_pid[third].end()
    tenures = sorted(tenure for worker in workers for tenure in worker.tenures)
    expect_equal(len(tenures), 3, f"number of tenures ({tenures})")
    for (token, _, seen, _), (_, started, _, _) in zip(tenures, tenures[1:]):
        expect(seen < started, f"the holder of token {token} still worked when the next one began")
    say(f"SIGTERM: the next process leads after {milliseconds(took)}; no two ever led at the same time")
    status, _, errors = processes.run(
        [sys.executable, "-B", "-c", RECORDS, endpoints], 30, env=dict(os.environ, PYTHONPATH=str(CLIENT)))
    expect_equal(status, 0, f"exit status of a program with records ({errors})")


python_client.seconds = 90
