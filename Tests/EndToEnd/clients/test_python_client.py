"""The Python client, with real nodes, signals, forks and web servers."""

import contextlib
import itertools
import json
import math
import os
import pathlib
import random
import signal
import subprocess
import sys
import time
import urllib.request

import pytest

from harness import packages, paths, processes
from harness.access import new_token, set_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, metrics_of, queue_length
from harness.ports import free_base
from harness.python_client import environment
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.tls import create

PROGRAMS = paths.PROGRAMS / "python_programs.py"
SERVERS = ["gevent==26.9.0", "gunicorn==27.0.1", "uwsgi==2.0.31"]
TTL = 5.0
KILLS = 3
PAIRS = 100_000

#: Writes a line for each tenure, with the time in which it was certain to hold the lease.
PROGRAM = (
    """
import json, signal, sys, time
import leasehold

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = leasehold.Client(sys.argv[1])

def work(lease):
    started = seen = time.clock_gettime(time.CLOCK_BOOTTIME)
    reason = None
    try:
        print("leads", file=sys.stderr, flush=True)
        while True:
            now = time.clock_gettime(time.CLOCK_BOOTTIME)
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
"""
    % TTL
)


class Worker:
    """A process that leads or waits."""

    def __init__(self, cluster, endpoints):
        self.path = f"{cluster.directory}/worker-{time.monotonic_ns()}"
        with open(self.path, "wb") as output, open(f"{self.path}.log", "wb") as log:
            self.process = processes.start(
                [sys.executable, "-B", "-c", PROGRAM, endpoints], stdout=output, stderr=log, env=environment()
            )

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
        assert status == (0 if number == signal.SIGTERM else -number), f"exit status of a worker ({self.path}.log)"


@pytest.mark.timeout(90)
def test_python_client(stage):
    """One of four Python processes leads. It keeps its lease when nodes fail, and passes it on when it stops."""
    cluster = Cluster(stage, "python", http=True)
    # All workers begin with the node that leads.
    silent = cluster.start()
    nodes = sorted(cluster.running, key=lambda node: node is not silent)
    endpoints = ",".join(f"http://{node.http_address}" for node in nodes)
    workers = [Worker(cluster, endpoints) for _ in range(4)]
    client = Caller(nodes[1].http_address)

    def leader(other_than=None):
        """The process ID of the worker that leads."""
        holders = client.get(API + "leases/python/leader")["holders"]
        pid = holders and int(holders[0]["holder"].rsplit(":", 1)[1])
        return pid if pid and pid != other_than else None

    by_pid = {worker.process.pid: worker for worker in workers}
    wait_for(lambda: queue_length(client, "python/leader") == 3, 20, "a leading worker and three standbys")
    oldest = leader()
    by_pid[oldest].wait_for_work()
    os.kill(silent.pid, signal.SIGSTOP)
    time.sleep(TTL)
    assert (leader(), by_pid[oldest].tenures) == (oldest, []), "the leading worker while its node is silent"
    by_pid.pop(oldest).end()
    first = wait_for(lambda: leader(other_than=oldest), 5, "the next leading worker while a node is silent")
    by_pid[first].wait_for_work()
    os.kill(silent.pid, signal.SIGCONT)
    cluster.ready()
    say(f"while the leader of the cluster was silent, a holder kept its lease of {TTL:g} s, and a standby took over")
    for _ in range(KILLS):
        time.sleep(random.uniform(0.1, 0.5))
        victim = cluster.leader()
        victim.kill()
        cluster.leader(other_than=victim.id)
        victim.start()
        cluster.ready()
    # The test's own connection may have been to a killed node.
    client = Caller(nodes[1].http_address)
    remaining = [math.inf]

    def is_renewed():
        remaining.append(client.get(API + "leases/python/leader")["holders"][0]["remaining_ms"])
        return remaining[-1] > remaining[-2] + 1000

    wait_for(is_renewed, TTL, "a renewal after the last kill")
    assert (leader(), by_pid[first].tenures) == (first, []), "the leading worker after all kills"
    say(f"a Python process kept its lease of {TTL:g} s while {KILLS} leaders of the cluster were killed")

    # SIGTERM passes the lease on at once, SIGSTOP after the TTL, and the old leader notices its loss.
    began = boot_time()
    by_pid.pop(first).end()
    second = wait_for(lambda: leader(other_than=first), 5, "the next leading worker")
    took = boot_time() - began
    assert took < 1.5, f"the next worker leads within 1.5 s, not after {took:.2f} s"
    by_pid[second].wait_for_work()
    by_pid[second].process.send_signal(signal.SIGSTOP)
    third = wait_for(lambda: leader(other_than=second), TTL + 3, "another leading worker after SIGSTOP")
    by_pid[third].wait_for_work()
    by_pid[second].process.send_signal(signal.SIGCONT)
    wait_for(lambda: by_pid[second].tenures, 5, "the end of the tenure of the stopped worker")
    assert by_pid[second].tenures[0][3] == "expired_locally", "reason for the loss"
    # The second worker waits for the lease again. It ends first, or it would get the lease from the third.
    by_pid[second].end()
    by_pid[third].end()
    tenures = sorted(tenure for worker in workers for tenure in worker.tenures)
    assert len(tenures) == 4, f"number of tenures ({tenures})"
    assert [reason for *_, reason in tenures] == [None, None, "expired_locally", None], "reasons for the losses"
    for (token, _, seen, _), (_, started, _, _) in zip(tenures, tenures[1:]):
        assert seen < started, f"the holder of token {token} still worked when the next one began"
    say(f"SIGTERM: the next process leads after {milliseconds(took)}; no two ever led at the same time")


def program(*words, before=()):
    """The command for a function of `python_programs.py`."""
    return [*before, sys.executable, "-B", str(PROGRAMS), *words]


def expect_success(process, seconds=30):
    """Waits for the end of a program that checks its own results. Returns its output."""
    output, errors = process.communicate(timeout=seconds)
    assert process.returncode == 0, f"exit status of {process.args[3:]} ({errors})"
    return output


def start_program(*words, folders=(), before=(), stderr=subprocess.PIPE):
    return processes.start(
        program(*words, before=before), stdout=subprocess.PIPE, stderr=stderr, text=True, env=environment(*folders)
    )


def pipe(state):
    """Returns the descriptors of a pipe whose reader has stalled or is gone. The last one is for writing."""
    reader, writer = os.pipe()
    if state == "closed":
        os.close(reader)
        return [writer]
    os.set_blocking(writer, False)
    with contextlib.suppress(BlockingIOError):
        while True:
            os.write(writer, bytes(4096))
    os.set_blocking(writer, True)
    return [reader, writer]


def expect_end_before_successor(cluster, name, process, statuses):
    """Waits for a lease, and expects its holder to have ended by then."""
    command = [cluster.binary, "acquire", name, "--wait", "20s", "--endpoints", cluster.endpoints]
    assert processes.run(command, 30)[0] == 0, f"exit status of the successor of {name}"
    assert process.poll() in statuses, f"the holder of {name} has the status {process.poll()} at the next grant"


@pytest.mark.timeout(90)
def test_python_faults(stage):
    """Python holders stop in time and clean up, despite the GIL, full pipes, signals and forks."""
    cluster = Cluster(stage, "plain", nodes=1, http=True)
    cluster.start()
    endpoint = f"http://{cluster.nodes[1].http_address}"
    outliving = start_program("outlive", endpoint)
    full, closed = pipe("full"), pipe("closed")
    holders = {
        "gil": start_program("uninterruptible", endpoint, "gil", "native"),
        "stopped": start_program("uninterruptible", endpoint, "stopped", "sleep"),
        "full": start_program("uninterruptible", endpoint, "full", "print", stderr=full[-1]),
        "closed": start_program("uninterruptible", endpoint, "closed", "sleep", stderr=closed[-1]),
        "sleeper": start_program("sleeper", endpoint, "sleeper", stderr=full[-1]),
    }
    for name, process in holders.items():
        assert process.stdout.readline() == "holds\n", f"output of the holder of {name}"
        if name == "stopped":
            process.send_signal(signal.SIGSTOP)
        elif name != "gil":
            Caller(cluster.nodes[1].http_address).post("revoke", name=name)
    for name, process in holders.items():
        # On a busy machine, the second timer can overtake the first.
        expect_end_before_successor(cluster, name, process, [0] if name == "sleeper" else [79, -signal.SIGKILL])
    for descriptor in full + closed:
        os.close(descriptor)
    expect_success(outliving)
    say("holders ended before their successors began: inside a native call, stopped, with a full or closed stderr")
    checks = [start_program(name, endpoint) for name in ("signal-handlers", "interrupts", "forks", "records")]
    stopped_standbys(cluster, endpoint)
    for process in [*checks, start_identities(stage, endpoint)]:
        expect_success(process)
    say("signal handlers, 100 interrupts, forks, a process pool, records and TLS left no claim and no deadlock")


def stopped_standbys(cluster, endpoint):
    """A standby leaves the queue when its process ends in order, also from a daemon thread."""
    caller = Caller(cluster.nodes[1].http_address)
    caller.post("acquire", name="standby", ttl="60s")
    standbys = [start_program("standby", endpoint, "standby", thread) for thread in ("main", "daemon")]
    wait_for(lambda: queue_length(caller, "standby") == 2, 20, "two standbys")
    for process in standbys:
        process.terminate()
        expect_success(process)
    wait_for(lambda: queue_length(caller, "standby") == 0, 5, "an empty queue after the end of the standbys")


def start_tls_node(stage):
    """Returns the cluster, its certificates and its endpoint."""
    folder = create(stage, "certs")
    cluster = Cluster(stage, "tls", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}")
    cluster.start()
    return cluster, folder, f"https://{cluster.nodes[1].http_address}"


def start_identities(stage, plain_endpoint):
    cluster, folder, endpoint = start_tls_node(stage)
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    set_rules(stage, admin, "client/worker hold python/\n")
    token = pathlib.Path(stage.directory, "token")
    token.write_text(new_token(admin)[1])
    return start_program("identities", endpoint, folder, str(token), create(stage, "other-certs"), plain_endpoint)


@pytest.mark.timeout(600)
@pytest.mark.nightly
def test_python_servers(stage):
    """The Python client works under uWSGI, gunicorn and gevent, and as the first process of a container."""
    installed = packages.install("python-servers", SERVERS)
    secure, _, secure_endpoint = start_tls_node(stage)
    variables = environment(installed, PROGRAMS.parent, ENDPOINTS=secure_endpoint, TLS=secure.identity)
    variables["PYTHONDONTWRITEBYTECODE"] = "1"
    address = f"127.0.0.1:{free_base()}"
    gunicorn = [sys.executable, "-m", "gunicorn", "--bind", address, "--worker-class", "gevent"]
    uwsgi = [f"{installed}/bin/uwsgi", "--master", "--enable-threads", "--die-on-term", "--http-socket", address]

    def get(path):
        try:
            opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with opener.open(f"http://{address}{path}", timeout=10) as response:
                return response.read().decode()
        except OSError:
            return None

    for name, command, leads in (
        ("uwsgi", [*uwsgi, "--module", "python_programs"], "False"),
        ("gunicorn-preload", [*gunicorn, "--preload", "python_programs"], "False"),
        ("gunicorn", [*gunicorn, "python_programs"], "True"),
    ):
        with open(f"{stage.directory}/{name}.log", "wb") as log:
            server = processes.start(command, stdout=log, stderr=log, env=variables)
        assert wait_for(lambda: get("/leads"), 30, name) == leads, f"validity of the imported lease under {name}"
        assert get("/order") == "kept", f"the lease of a request under {name}"
        server.terminate()
        server.wait(timeout=40)
    say("workers of uWSGI and gunicorn with gevent keep their own leases, and do not inherit that of their master")
    cluster = Cluster(stage, "plain", nodes=1, http=True)
    cluster.start()
    endpoint = f"http://{cluster.nodes[1].http_address}"
    for when, threads in itertools.product(("before-use", "after-use"), ("patched", "native")):
        expect_success(start_program("greenlets", endpoint, when, threads, folders=[installed]))
    say("greenlets take turns, whenever gevent patches the process")
    first = start_program("uninterruptible", endpoint, "first", "native", before=["unshare", "--pid", "--kill-child"])
    assert first.stdout.readline() == "holds\n", "output of the process with ID 1"
    expect_end_before_successor(cluster, "first", first, [79])
    say("exit_process ends a process with ID 1 inside a native call")


@pytest.mark.timeout(1800)
@pytest.mark.alone
@pytest.mark.nightly
def test_python_throughput(stage):
    """One Python process acquires and releases 100,000 times, without a refusal."""
    cluster = Cluster(stage, "pairs", http=True)
    cluster.start()
    endpoints = ",".join(f"http://{node.http_address}" for node in cluster.running)
    seconds = float(expect_success(start_program("pairs", endpoints, str(PAIRS)), 1700))
    # The client would hide a refusal by a retry.
    refused = {
        series: value
        for node in cluster.running
        for series, value in metrics_of(Caller(node.http_address)).items()
        if value and ("overloaded" in series or '"429"' in series)
    }
    assert refused == {}, "refusals in the metrics of the nodes"
    say(f"{PAIRS:,} pairs of acquire and release in {seconds:.0f} s: {PAIRS / seconds:.0f} a second")
