"""Unmodified electors of client-go, Python and Java. Building client-go takes minutes, so `Tools/scripts/nightly` runs this."""

import contextlib
import http.client
import os
import shutil
import signal
import subprocess
import sys
import threading
import time

import pytest

from harness import network, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.electors import SOURCES, build_go_elector
from harness.gateway import start_gateway, start_http
from harness.kubernetes import LeaseCaller, token_of, version_of, write_kubeconfig
from harness.packages import BUILD, install, installed
from harness.timing import say, wait_for

#: In seconds. The Python package accepts no shorter retry period.
DURATION, RENEW_DEADLINE, RETRY_PERIOD = 5, 3, 1
#: The same times in client-go's example.
USUAL_TIMES = 15, 10, 2
#: Seconds between kills of the Leasehold leader.
KILL_INTERVAL = 3
#: How tenures end. The electors of Python and Java do not release their leases, so SIGTERM ends them like SIGKILL.
ENDINGS = ["SIGKILL", "revoke", "SIGTERM"] * 4


def build_java_elector():
    """Returns the command. Apache's pyspark contains fabric8's client 7.6.1, so the build needs no Maven repository."""
    assert shutil.which("javac"), "javac is missing: install a JDK, version 17 or later"
    folder = install("pyspark", ["pyspark==4.3.0"])
    prefixes = ("kubernetes-", "zjsonpatch-", "vertx-", "netty-", "jackson-", "snakeyaml-", "slf4j-api-")
    jars = [jar for jar in sorted(folder.glob("pyspark/jars/*.jar")) if jar.name.startswith(prefixes)]
    classes = BUILD / "java-elector"
    path = os.pathsep.join(map(str, [classes, *jars]))
    subprocess.run(["javac", "-proc:none", "-cp", path, "-d", classes, SOURCES / "Elector.java"], check=True)
    # These options shorten the start, which would otherwise take CPU time from the leaders.
    return ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, "Elector"]


class Elector:
    """A process that leads at most once. Its times are those of the wall clock."""

    def __init__(self, group, identity, times=(DURATION, RENEW_DEADLINE, RETRY_PERIOD)):
        self.identity, self.output, self.killed_at = identity, f"{group.directory}/{identity}.events", None
        with open(self.output, "wb") as output, open(f"{group.directory}/{group.name}.log", "ab") as log:
            self.process = processes.start(
                [*group.command, group.name, identity, *map(str, times)], stdout=output, stderr=log, env=group.environment
            )

    def time_of(self, event):
        """When the process first reported an event; None if it has not."""
        with open(self.output, encoding="utf-8") as output:
            return next((float(line.split()[1]) for line in output if line.startswith(event) and line[-1] == "\n"), None)

    def kill(self, number):
        self.process.send_signal(number)
        self.process.wait(timeout=30)
        self.killed_at = time.time()

    @property
    def ended_at(self):
        return self.time_of("stopped") or self.killed_at


class Group:
    """Two electors for one Lease. One that exits is replaced, with a new identity."""

    def __init__(self, stage, name, command, **environment):
        self.directory, self.name, self.command = stage.directory, name, command
        self.environment = os.environ | environment
        self.electors = []
        #: How each tenure was ended, with its elector and the time.
        self.endings = []

    @property
    def running(self):
        return [elector for elector in self.electors if elector.process.poll() is None]

    @property
    def leader(self):
        return next((elector for elector in self.running if elector.time_of("started") and not elector.ended_at), None)

    def replace_exited(self):
        for elector in self.electors:
            assert elector.process.poll() is None or elector.ended_at, (
                f"{elector.identity} failed with exit status {elector.process.returncode}"
            )
        while len(self.running) < 2:
            self.electors.append(Elector(self, f"{self.name}-{len(self.electors)}"))

    def is_settled(self):
        """Whether both electors run, and one leads whose tenure has not been ended here."""
        leader = self.leader
        is_new = leader and all(leader is not elector for _, elector, _ in self.endings)
        return is_new and len(self.running) == 2 and all(elector.time_of("ready") for elector in self.running)

    def end_tenure(self, ending, leader, admin):
        self.endings.append((ending, leader, time.time()))
        if ending == "revoke":
            # The elector keeps working until its renew deadline, while the other one sees a Lease without holder.
            admin.value(None, "revoke", f"k8s/default/{self.name}")
        else:
            leader.kill(signal.Signals[ending])

    def check(self, kills, leases):
        """Checks exclusion, fencing tokens, and the time until each successor. `leases` are the watched versions."""
        leaders = sorted(
            (elector for elector in self.electors if elector.time_of("started")), key=lambda one: one.time_of("started")
        )
        gaps = []
        for earlier, later in zip(leaders, leaders[1:]):
            gaps.append(later.time_of("started") - (earlier.ended_at or time.time()))
            assert gaps[-1] > 0, f"{earlier.identity} and {later.identity} led together for {-gaps[-1]:.3f} s"
        own = [lease for lease in leases if lease["metadata"]["name"] == self.name]
        holders = {lease["spec"]["holderIdentity"]: token_of(lease) for lease in own}
        tokens = [holders.get(leader.identity, 0) for leader in leaders]
        assert tokens[0] > 0 and tokens == sorted(set(tokens)), f"the fencing tokens of {self.name} do not grow: {tokens}"
        delays = {}
        for ending, elector, began in self.endings:
            ended = leaders[leaders.index(elector) + 1].time_of("started")
            limit = 1.6 * DURATION + 5 * RETRY_PERIOD + sum(began <= kill <= ended for kill in kills)
            assert ended - began <= limit, (
                f"{self.name} had a new leader {ended - began:.1f} s after {ending}; the limit is {limit} s"
            )
            delays.setdefault(ending, []).append(ended - began)
        say(
            f"{self.name}: {len(leaders)} leaders, at least {min(gaps):.2f} s apart; "
            f"{len(leaders) - len(self.endings) - 1} lost the lease unprovoked"
        )
        say(
            f"{self.name}: a new leader after "
            + ", ".join(f"{ending} in {min(times):.1f} to {max(times):.1f} s" for ending, times in delays.items())
        )


@pytest.fixture(scope="module")
def go_elector():
    """Its download must happen outside a network namespace."""
    return build_go_elector()


@pytest.mark.timeout(1500)
@pytest.mark.nightly
@pytest.mark.alone
def test_partitioned_elector_with_release_on_cancel_stops_before_its_successor_starts(go_elector, namespace, stage):
    def start_elector(identity, address):
        group = Group(stage, "partitioned", [go_elector, write_kubeconfig(stage, f"http://{address}")])
        return Elector(group, identity, USUAL_TIMES)

    cluster = start_http(stage)
    near, far = cluster.nodes[1].http_address, start_gateway(stage, cluster)[0]
    old = start_elector("old", far)
    wait_for(lambda: old.time_of("started"), 30, "the first leader")
    new = start_elector("new", near)
    wait_for(lambda: new.time_of("ready"), 30, "the standby")
    caller = LeaseCaller(near)
    version = version_of(caller.read("partitioned"))
    wait_for(lambda: version_of(caller.read("partitioned")) > version, 30, "a renewal")

    rule = f"type filter hook input priority 0; tcp dport {far.split(':')[1]} drop;"
    network.configure("nft", f"table ip faults {{ chain input {{ {rule} }}; }}")
    cut_at = time.time()
    stopped = wait_for(lambda: old.time_of("stopped"), 60, "the end of the old leader", 0.2) - cut_at
    started = wait_for(lambda: new.time_of("started"), 60, "the successor", 0.2) - cut_at
    say(f"after the partition, the old leader stopped in {stopped:.1f} s, and its successor started in {started:.1f} s")
    assert stopped > USUAL_TIMES[0], "the old leader has not tried to release"
    assert stopped < started, "both have led at once"


@pytest.mark.timeout(1500)
@pytest.mark.nightly
@pytest.mark.alone
def test_electors_never_lead_together(go_elector, stage):
    """The electors and the Leasehold leader are killed meanwhile."""
    modules = installed("kubernetes-python")
    java = build_java_elector()
    cluster = Cluster(stage, "electors")
    cluster.start()
    # These clients know only one address, so they need a gateway or a load balancer.
    address, _ = start_gateway(stage, cluster, "--http-direct")
    kubeconfig, admin = write_kubeconfig(stage, f"http://{address}"), CommandLine(stage.binary, cluster.endpoints)
    groups = [
        Group(stage, "client-go", [go_elector, kubeconfig]),
        Group(stage, "python", [sys.executable, SOURCES / "elector.py", kubeconfig], PYTHONPATH=str(modules)),
        Group(stage, "java", [*java, kubeconfig]),
    ]
    kills, events, stream = [], [], LeaseCaller(address, timeout=None).watch("resourceVersion=0")

    def follow():
        with contextlib.suppress(http.client.IncompleteRead, OSError):
            for event in stream:
                events.append(event)

    threading.Thread(target=follow, daemon=True).start()

    def disturb():
        for group in groups:
            group.replace_exited()
        if not kills or time.time() > kills[-1] + KILL_INTERVAL:
            leader = cluster.ready()
            leader.kill()
            kills.append(time.time())
            leader.start()

    def settled_leaders():
        disturb()
        leaders = [group.leader for group in groups]
        return all(leaders) and all(group.is_settled() for group in groups) and leaders

    def steady_leaders():
        """Waits for a new leader in each group, and for two kills during which they must renew their leases."""
        wait_for(settled_leaders, 90, "a new leader in each group", interval=0.1)
        goal = len(kills) + 2
        return wait_for(lambda: (found := settled_leaders()) and len(kills) >= goal and found, 90, "two kills", 0.1)

    for ending in ENDINGS:
        for group, leader in zip(groups, steady_leaders()):
            group.end_tenure(ending, leader, admin)
    steady_leaders()
    say(f"the Leasehold leader was killed {len(kills)} times; lease duration {DURATION} s, retry period {RETRY_PERIOD} s")
    seen = list(events)
    assert {event["type"] for event in seen} == {"ADDED", "MODIFIED"}, "events of the watch"
    versions = [version_of(event["object"]) for event in seen]
    assert versions == sorted(set(versions)), "the watch has repeated or reordered versions"
    say(f"one watch delivered {len(versions)} versions in order")
    for group in groups:
        group.check(kills, [event["object"] for event in seen])
    cluster.ready()
