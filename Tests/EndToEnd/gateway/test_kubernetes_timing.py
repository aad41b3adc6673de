"""The rules of the Lease API that depend on time. They take two minutes, so `Tools/nightly` runs this."""

import concurrent.futures
import json
import os
import select
import signal
import subprocess
import sys
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import events_of
from harness.kubernetes import KUBECTL, PYTHON_PACKAGE, Kubectl, LeaseCaller, holders, new_lease, released, renewed, version_of
from harness.packages import install
from harness.timing import boot_time, say

#: In seconds.
BOOKMARK_INTERVAL, IDLE_TIME, HEARTBEAT_INTERVAL = 60, 120, 10
#: Seconds by which a timer may deviate on a busy machine.
TOLERANCE = 4

PYTHON_WATCH = """
from kubernetes import client, config, watch

config.load_kube_config()
for event in watch.Watch().stream(client.CoordinationV1Api().list_namespaced_lease, "heartbeats", timeout_seconds=600):
    print(event["object"].metadata.name, flush=True)
"""

#: sherlock releases a lock by deleting its Lease.
SHERLOCK = """
import sherlock

first, second = (sherlock.KubernetesLock("sherlock", "default", expire=60) for _ in range(2))
assert first.acquire(blocking=False) and first.renew() and not second.acquire(blocking=False)
first.release()
assert second.acquire(blocking=False)
"""


@pytest.mark.timeout(400)
@pytest.mark.nightly
def test_kubernetes_timing(stage):
    """Watches get a bookmark every minute, idle connections stay open, and nodes wait for a version that they lack."""
    program, modules = install("kubectl", KUBECTL), install("kubernetes-python", PYTHON_PACKAGE)
    modules = os.pathsep.join(map(str, [modules, install("sherlock", ["sherlock==0.4.1"])]))
    cluster = Cluster(stage, "timing", http=True, http_direct=True)
    leader = cluster.start()
    follower = next(node for node in cluster.running if node is not leader)
    admin = CommandLine(stage.binary, cluster.endpoints)
    lagging_node(leader.http_address, follower)
    kubectl = Kubectl(stage, program, f"http://{follower.http_address}")
    environment = kubectl.environment | {"PYTHONPATH": modules}
    status, _, error = processes.run([sys.executable, "-B", "-c", SHERLOCK], 60, env=environment)
    assert status == 0, f"sherlock has exited with {status}: {error}"
    say("sherlock's lock was free directly after its release")
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        checks = [pool.submit(bookmarks, follower), pool.submit(idle_connection, follower.http_address, admin)]
        real_watches(follower.http_address, kubectl, environment)
        for check in checks:
            check.result()
    future_list(follower.http_address)


def real_watches(address, kubectl, environment):
    """The watches of kubectl, which uses client-go, and of the Python package skip heartbeats."""
    caller = LeaseCaller(address, "heartbeats")
    watches = {
        "kubectl": kubectl.start("get", "leases", "-n", "heartbeats", "-w", "--no-headers"),
        "Python": processes.start([sys.executable, "-B", "-c", PYTHON_WATCH], env=environment, stdout=subprocess.PIPE, text=True),
    }
    for name, silence in (("before", 0), ("after", 2 * HEARTBEAT_INTERVAL + TOLERANCE)):
        time.sleep(silence)
        caller.create(new_lease(name))
        for client, watch in watches.items():
            assert watch.stdout.readline().split()[:1] == [name], f"event of {client}"
    for watch in watches.values():
        watch.kill()
    say("kubectl and the Python package skipped the heartbeats of a quiet watch")


def lagging_node(address, follower):
    """A stopped follower receives requests for a version that it has not applied. None gets older data, or 410."""
    writer = LeaseCaller(address, "lagging")
    getter, lister, watcher = (LeaseCaller(follower.http_address, "lagging") for _ in range(3))
    lease = writer.create(new_lease("a", "a"))
    for caller in (getter, lister, watcher):
        caller.read("a")
    os.kill(follower.pid, signal.SIGSTOP)
    try:
        for _ in range(20):
            lease = writer.replace(renewed(lease))
        query = f"resourceVersion={version_of(lease)}"
        getter.send("GET", f"{getter.leases}/a?{query}")
        lister.send("GET", f"{lister.leases}?{query}&resourceVersionMatch=NotOlderThan")
        watcher.send("GET", f"{watcher.leases}?watch=true&{query}")
    finally:
        os.kill(follower.pid, signal.SIGCONT)
    assert json.load(getter.connection.getresponse()) == lease, "the Lease from a lagging node"
    assert json.load(lister.connection.getresponse()).get("items") == [lease], "the list from a lagging node"
    events = watcher.connection.getresponse()
    lease = writer.replace(renewed(lease))
    assert next(events_of(events)) == {"type": "MODIFIED", "object": lease}, "first event from a lagging node"
    say("a lagging node answered a get, a list and a watch with the requested version")


def future_list(address):
    """A list is never older than the requested version. Kubernetes waits for that version, and then answers 504."""
    caller = LeaseCaller(address)
    version = version_of(caller.call("GET", "")) + 1000
    status, value = caller.ask("GET", f"{caller.leases}?resourceVersion={version}&resourceVersionMatch=NotOlderThan")
    assert status == 504, f"status of a list that must have the version {version} ({value['metadata']})"


def bookmarks(node):
    """Only a watch that allows bookmarks gets them. They have the applied index, also if other objects have changed."""
    began, address = boot_time(), node.http_address
    writer = LeaseCaller(address, "elsewhere")
    allowing, other = (
        LeaseCaller(address, "quiet", timeout=BOOKMARK_INTERVAL + 30).watch(query) for query in ("allowWatchBookmarks=true", "")
    )
    for number in (1, 2):
        written = version_of(writer.create(new_lease(f"lease-{number}")))
        event = next(allowing)
        seconds, bookmark = boot_time() - began, event["object"]
        assert (event["type"], bookmark["kind"]) == ("BOOKMARK", "Lease"), f"event {number} of a quiet watch"
        assert abs(seconds - number * BOOKMARK_INTERVAL) < TOLERANCE, f"bookmark {number} came after {seconds:.1f} s"
        applied = node.status(5)["applied"]
        assert written <= version_of(bookmark) <= applied, f"{bookmark} is not between the indexes {written} and {applied}"
    resumed = LeaseCaller(address, "quiet").watch(f"resourceVersion={version_of(bookmark)}")
    lease = LeaseCaller(address, "quiet").create(new_lease("last"))
    for events in (allowing, other, resumed):
        assert next(events) == {"type": "ADDED", "object": lease}, "first event after the bookmarks"
    say("a watch got a bookmark each minute, and another one continued from it")


def idle_connection(address, admin):
    """After two idle minutes, the holder's connection still releases its Lease at once."""
    caller = LeaseCaller(address)
    lease = caller.create(new_lease("idle", "a"))
    began = boot_time()
    is_closed = select.select([caller.connection.sock], [], [], IDLE_TIME)[0]
    assert not is_closed, f"an idle connection was closed after {boot_time() - began:.0f} s"
    assert len(holders(admin, "idle")) == 1, "holders before the release"
    caller.replace(released(lease))
    assert holders(admin, "idle") == [], "holders after the release"
    say(f"a connection was idle for {IDLE_TIME} s, and then released its Lease at once")
