"""The rules of the Lease API that depend on time. They take two minutes, so `Tools/scripts/nightly` runs this."""

import os
import select
import subprocess
import sys
import time

import pytest

from harness import processes
from harness.gateway import API, Caller, start_http
from harness.kubernetes import Kubectl, LeaseCaller, new_lease, released, version_of
from harness.packages import install, installed
from harness.timing import boot_time

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(400)]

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


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3, http_direct=True)


@pytest.fixture
def kubectl(stage, address):
    return Kubectl(stage, f"http://{address}")


@pytest.fixture(scope="module", autouse=True)
def idle_holder(address, background):
    """The future numbers of holders before and after a release on a connection that is idle while the other tests run."""

    def holder_count():
        return len(Caller(address).get(f"{API}lease/k8s/default/idle")["holders"])

    def release_after_silence():
        caller = LeaseCaller(address)
        lease, began = caller.create(new_lease("idle", "a")), boot_time()
        is_closed = select.select([caller.connection.sock], [], [], IDLE_TIME)[0]
        assert not is_closed, f"an idle connection was closed after {boot_time() - began:.0f} s"
        before = holder_count()
        caller.replace(released(lease))
        return before, holder_count()

    return background.submit(release_after_silence)


def test_sherlock_releases_its_lock_at_once(kubectl):
    modules = os.pathsep.join(map(str, [installed("kubernetes-python"), install("sherlock", ["sherlock==0.4.1"])]))
    status, _, error = processes.run(
        [sys.executable, "-B", "-c", SHERLOCK], 60, env=kubectl.environment | {"PYTHONPATH": modules}
    )
    assert status == 0, f"sherlock has exited with {status}: {error}"


def test_watches_of_kubectl_and_python_skip_heartbeats(address, kubectl):
    environment = kubectl.environment | {"PYTHONPATH": str(installed("kubernetes-python"))}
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


@pytest.mark.alone
def test_watch_gets_a_bookmark_each_minute_and_another_continues_from_it(shared_cluster, address):
    """Only a watch that allows bookmarks gets them. They have the applied index, also if other objects have changed."""
    began, node = boot_time(), next(node for node in shared_cluster.running if node.http_address == address)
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


def test_connection_still_releases_its_lease_after_two_idle_minutes(idle_holder):
    before, after = idle_holder.result()
    assert before == 1, "holders before the release"
    assert after == 0, "holders after the release"
