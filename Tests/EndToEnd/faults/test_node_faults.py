"""Holders and standbys of three kinds of clients during 100 faults of one node. `Tools/scripts/nightly` runs this."""

import collections
import contextlib
import http.client
import itertools
import os
import pathlib
import random
import signal
import sys
import threading
import time

import pytest

from harness import network, packages, processes
from harness.cluster import Cluster
from harness.electors import SOURCES, build_go_elector
from harness.gateway import API, Caller, start_gateway
from harness.kubernetes import write_kubeconfig
from harness.paths import PYTHON_CLIENT
from harness.timing import percentile, say, wait_for

FAULTS, CLUSTERS = 100, 5
#: In seconds. A fault outlasts the TTL, so a client that stays at the failed node loses its lease.
TTL, FAULT_TIME, RECOVERY_TIME = 15, 18, 7
#: Seconds in which a standby must start its work after the lease can be granted again.
TAKEOVER_LIMIT = 10
#: Seconds after which a lease must have a new holder. A Consul session and its lock-delay take 45 s.
SUCCESSION_LIMIT = 90
KINDS = ["kill", "pause", "isolation", "isolation from nodes", "loss of input", "loss of output"]


class Contender:
    """A process that holds a lease at most once. Its times are those of the wall clock."""

    def __init__(self, path, command, environment, side):
        self.path, self.side = path, side
        #: When the test ended the tenure, and with which signal.
        self.signalled_at = self.signal = None
        with open(path, "wb") as output, open(f"{path}.errors", "wb") as errors:
            self.process = processes.start(command, stdout=output, stderr=errors, env=os.environ | environment)
        self.exited_at = None

    def time_of(self, event):
        """When the process first reported an event; None if it has not."""
        lines = self.path.read_text(encoding="utf-8").split("\n")[:-1]
        return next((float(line.split()[1]) for line in lines if line.startswith(event)), None)

    @property
    def ended_at(self):
        return self.time_of("stopped") or self.exited_at

    @property
    def errors(self):
        return pathlib.Path(f"{self.path}.errors").read_text(encoding="utf-8")[-300:].strip()


class Group:
    """A holder and a standby for one lease. A process that exits is replaced, as by a supervisor.

    `command` returns the arguments and the environment of a process for an identity and a side, 0 or 1.
    """

    def __init__(self, site, client, lease, command, lock_delay=0):
        self.site, self.client, self.lease, self.command, self.lock_delay = site, client, lease, command, lock_delay
        self.contenders, self.running = [], []
        #: The holder that was signalled and has no successor yet, its claim, and when that claim was last seen.
        self.leaving = self.claim = self.held_at = None
        #: For each takeover: the signal, its seconds since the signal and since the lease was free, and the fault at that time.
        self.takeovers = []

    @property
    def holder(self):
        return next((one for one in self.running if one.time_of("started") and not one.ended_at), None)

    def supervise(self):
        for one in [one for one in self.running if one.process.poll() is not None]:
            one.exited_at = time.time()
            self.running.remove(one)
            processes.forget(one.process)
        # The standby must take over, not a new process that has no past with the failed node.
        taken = {one.side for one in self.running} | ({self.leaving.side} if self.leaving else set())
        for side in {0, 1} - taken:
            identity = f"{self.lease.replace('/', '-')}-{len(self.contenders)}"
            one = Contender(pathlib.Path(self.site.cluster.directory, identity), *self.command(identity, side), side)
            self.contenders.append(one)
            self.running.append(one)
        if self.leaving:
            self.follow_takeover()

    def end_tenure(self, number):
        """Signals the holder, unless a takeover is in progress."""
        if not self.leaving and (holder := self.holder):
            self.claim = wait_for(lambda: self.site.claims(self.lease), 10, f"the holder of {self.lease}")[0]
            self.leaving, holder.signal = holder, number
            self.held_at = holder.signalled_at = time.time()
            holder.process.send_signal(number)

    def follow_takeover(self):
        successor, began = self.holder, self.leaving.signalled_at
        if successor and successor is not self.leaving:
            started = successor.time_of("started")
            free_at = self.held_at + (self.lock_delay if self.leaving.signal == signal.SIGKILL else 0)
            self.takeovers.append((self.leaving.signal, started - began, started - free_at, self.site.fault_at(free_at)))
            self.leaving = None
            return
        asked_at = time.time()
        assert asked_at < began + SUCCESSION_LIMIT, f"{self.lease} has no holder after {SUCCESSION_LIMIT} s"
        # The claim has ended no earlier than this. A missed answer makes the takeover look slower.
        if self.claim in self.site.claims(self.lease):
            self.held_at = asked_at

    def violations(self):
        """Describes each lost lease, failed standby, overlap and slow takeover."""
        holders = sorted((one for one in self.contenders if one.time_of("started")), key=lambda one: one.time_of("started"))
        for one in holders:
            if one.ended_at and not (one.signalled_at and one.signalled_at <= one.ended_at):
                yield f"{one.path} lost its lease during {self.site.fault_at(one.ended_at)}: {one.errors}"
        for one in self.contenders:
            if one.exited_at and not one.time_of("started"):
                yield f"the standby {one.path} exited during {self.site.fault_at(one.exited_at)}: {one.errors}"
        for earlier, later in zip(holders, holders[1:]):
            if (earlier.ended_at or time.time()) >= later.time_of("started"):
                yield f"{earlier.path} and {later.path} worked at the same time"
        for number, _, seconds, fault in self.takeovers:
            if seconds > TAKEOVER_LIMIT:
                yield f"{self.lease} of {self.site.name} was taken over in {seconds:.1f} s, after {number.name}, during {fault}"


class Site:
    """A cluster in a network of its own. Each kind of client keeps one lease, and hands over another one."""

    def __init__(self, stage, name, programs):
        self.name, self.lan = name, network.LAN()
        self.cluster = Cluster(stage, name, http=True, lan=self.lan, insecure=True)
        self.cluster.start()
        #: The node that has failed, and each fault with its description, beginning and end.
        self.victim, self.faults = None, []
        consul, elector = programs
        # A holder and its standby run on different machines, so each has its own gateway.
        gateways = [start_gateway(stage, self.cluster, "--http-direct", port=8500 + side)[0] for side in (0, 1)]
        kubeconfigs = [write_kubeconfig(self.cluster, f"http://{address}") for address in gateways]
        endpoints = [f"http://{node.http_address}" for node in self.cluster.running]

        def groups(key):
            return [
                Group(
                    self,
                    "Python",
                    f"python/{key}",
                    lambda *_: (
                        [
                            sys.executable,
                            "-B",
                            SOURCES / "lease.py",
                            ",".join(random.sample(endpoints, 3)),
                            f"python/{key}",
                            str(TTL),
                        ],
                        {"PYTHONPATH": str(PYTHON_CLIENT)},
                    ),
                ),
                Group(
                    self,
                    "consul lock",
                    f"consul/{key}/.lock",
                    lambda _, side: (
                        [consul, "lock", "-monitor-retry=0", "-shell=false", key, sys.executable, "-S", SOURCES / "command.py"],
                        {"CONSUL_HTTP_ADDR": gateways[side]},
                    ),
                    lock_delay=15,
                ),
                Group(
                    self,
                    "client-go",
                    f"k8s/default/{key}",
                    lambda identity, side: ([elector, kubeconfigs[side], key, identity, str(TTL), "10", "2"], {}),
                ),
            ]

        self.changing = groups("changing")
        self.groups = groups("steady") + self.changing

    def claims(self, lease):
        """The claims that keep others from a lease, as a healthy node reports them; none if it does not answer."""
        node = random.choice([node for node in self.cluster.running if node is not self.victim])
        caller = Caller(node.http_address, timeout=0.5)
        with contextlib.closing(caller.connection), contextlib.suppress(OSError, http.client.HTTPException):
            return [holder["claim"] for holder in caller.ask("GET", f"{API}lease/{lease}")[1].get("holders", [])]
        return []

    def fault_at(self, moment):
        return next((what for what, began, ended in self.faults if began <= moment <= ended), None)

    def supervise(self, seconds):
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for group in self.groups:
                group.supervise()
            time.sleep(0.2)

    def settle(self):
        """Waits until each lease has a holder."""
        wait_for(
            lambda: self.supervise(0.1) or all(group.holder and not group.leaving for group in self.groups),
            SUCCESSION_LIMIT,
            f"a holder for each lease of {self.name}",
        )

    def suffer(self, kind, role, crashes_holders):
        """One fault of one node. Holders release during the fault, or crash so that they expire in a later one."""
        leader = self.cluster.ready()
        node = leader if role == "leader" else random.choice([node for node in self.cluster.running if node is not leader])
        fault = [f"{kind} of the {role}", time.time(), float("inf")]
        self.victim = node
        self.faults.append(fault)
        repair = self.inject(kind, node)
        delay = random.uniform(0, 3)
        self.supervise(delay)
        for group in self.changing:
            group.end_tenure(signal.SIGTERM)
        self.supervise(FAULT_TIME - delay)
        for group in self.changing if crashes_holders else []:
            group.end_tenure(signal.SIGKILL)
        repair()
        fault[2] = time.time()
        self.supervise(RECOVERY_TIME)
        self.victim = None

    def inject(self, kind, node):
        """Begins a fault. Returns the function that ends it."""
        own, everyone = [node.machine], self.lan.machines
        if kind == "kill":
            node.kill()
            return node.start
        if kind == "pause":
            node.process.send_signal(signal.SIGSTOP)
            return lambda: node.process.send_signal(signal.SIGCONT)
        if kind == "isolation from nodes":
            self.lan.separate(own, [other.machine for other in self.cluster.running])
        if kind in ("isolation", "loss of input"):
            self.lan.drop(everyone, own)
        if kind in ("isolation", "loss of output"):
            self.lan.drop(own, everyone)
        return self.lan.heal


@pytest.mark.timeout(1800)
@pytest.mark.nightly
@pytest.mark.alone
def test_clients_keep_and_hand_over_leases_while_one_node_fails(stage):
    """Python, `consul lock` and client-go keep leases of 15 s, and hand them over, while one node of three fails."""
    assert network.LAN.is_available(), "this test needs nftables, and the right to create network namespaces"
    programs = packages.consul_program(), build_go_elector()
    plan = list(itertools.islice(itertools.cycle(itertools.product(KINDS, ("leader", "follower"))), FAULTS))
    random.shuffle(plan)
    sites, violations, errors = [], [], []

    def run(number):
        try:
            with network.isolated():
                site = Site(stage, f"site-{number}", programs)
                sites.append(site)
                site.settle()
                for count, fault in enumerate(plan[number::CLUSTERS]):
                    site.suffer(*fault, crashes_holders=count % 5 == 2)
                site.settle()
                violations.extend(text for group in site.groups for text in group.violations())
                site.cluster.stop()
        except Exception as error:  # The main thread reports it.
            errors.append(error)

    threads = [threading.Thread(target=run, args=[number], daemon=True) for number in range(CLUSTERS)]
    for thread in threads:
        thread.start()
        # The clusters share the processors, so their faults must not coincide.
        time.sleep((FAULT_TIME + RECOVERY_TIME) / CLUSTERS)
    for thread in threads:
        thread.join()
    report(sites)
    for text in violations:
        say(text)
    if errors:
        raise errors[0]
    assert not violations, f"{len(violations)} lost leases, failed standbys, overlaps or slow takeovers"
    say("no lease was lost, no standby failed, and no two holders worked at the same time")


def report(sites):
    counts = collections.Counter(what.rsplit(" of the ", 1)[0] for site in sites for what, _, _ in site.faults)
    say(f"{sum(counts.values())} faults of {FAULT_TIME} s: " + ", ".join(f"{counts[kind]} {kind}" for kind in KINDS))
    for client in ("Python", "consul lock", "client-go"):
        groups = [group for site in sites for group in site.groups if group.client == client]
        for number in (signal.SIGTERM, signal.SIGKILL):
            found = [takeover[1:] for group in groups for takeover in group.takeovers if takeover[0] == number]
            if found:
                totals, delays, faults = zip(*found)
                say(
                    f"{client}, {number.name}: {len(found)} takeovers, {sum(map(bool, faults))} of them during a fault; "
                    f"median {percentile(delays, 0.5):.1f} s and at most {max(delays):.1f} s after the lease was free, "
                    f"at most {max(totals):.1f} s after the signal"
                )
