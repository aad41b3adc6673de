"""Measures the delays that users of the Go libraries see, with and without faults. The manual's page describes the method.

A scenario gets new clusters. For each round, it yields a system's name and its figures, by their keys in `scenario_report.ROWS`.
"""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess
import sys
import time

from clusters import NODES, START_SECONDS, Leasehold, ZooKeeper
from harness import processes
from harness.command_line import CommandLine
from harness.paths import BUILD
from harness.timing import Timeout, boot_time, wait_for
from scenario_report import MAX_GAP

FOLDER = BUILD / "compare"
TTL, HOLDERS, SLOW_SYNC = 15, 10, 0.6
#: Each client picks a node at random. In nine of ten rounds, one of six is connected to a given node.
LIGHT_LOAD = {"count": 6, "pause": "20ms"}


class Client(contextlib.AbstractContextManager):
    """A process that prints lines of JSON."""

    def __init__(self, command, **options):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.process = processes.start(command, start_new_session=True, **pipes, **options)

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def read(self):
        return json.loads(self.process.stdout.readline() or sys.exit(f"a client has failed: {self.process.args}"))

    def expect(self, value):
        assert self.read() == value, f"a client has not printed {value}: {self.process.args}"

    def report(self):
        print(file=self.process.stdin, flush=True)
        return self.read()

    def measure(self, seconds):
        """Returns the report for a time in which no request may fail."""
        time.sleep(seconds)
        report = self.report()
        assert report["grants"] and not report["failures"] and report["gap"] < MAX_GAP, f"{self.process.args}: {report}"
        return report


def start_probe(cluster, nodes=NODES, **flags):
    flags = {"library": cluster.library, "endpoints": cluster.endpoints(nodes), "ttl": f"{TTL}s"} | flags
    return Client([FOLDER / "probe", f"-max-gap={MAX_GAP}s", *(f"-{name}={value}" for name, value in flags.items())])


def start_load(cluster, nodes=NODES, **flags):
    """Returns a probe whose clients have all had a lock."""
    probe = start_probe(cluster, nodes, **flags)
    assert probe.report()["gap"] < MAX_GAP, f"{cluster.name} grants no lock; the logs are in {cluster.folder}"
    return probe


def bench(cluster, leader, *flags):
    line = CommandLine(cluster.program, cluster.native_endpoints([leader]))
    return line.value(None, "bench", "acquire", "--ttl", "24h", *map(str, flags), seconds=600)


def warm_up(clusters, options):
    for cluster in clusters:
        with start_load(cluster, count=24):
            # Three JVMs compile their code on the same processors.
            time.sleep(options.seconds * (8 if isinstance(cluster, ZooKeeper) else 0.5))


def in_turns(clusters, options):
    for number in range(options.rounds):
        yield from clusters[:: -1 if number % 2 else 1]


def in_parallel(trial, cases):
    """For trials that mostly wait. Each case is a list of arguments that begins with the cluster."""
    pool = concurrent.futures.ThreadPoolExecutor(len(cases))
    try:
        yield from pool.map(lambda case: (case[0].name, trial(*case)), cases)
    finally:
        # After a failure, the caller must be free to kill the processes that the other trials wait for.
        pool.shutdown(wait=False)


def time_election(cluster, leader, followers, signal_number):
    began = boot_time()
    cluster.processes[leader].send_signal(signal_number)
    with contextlib.suppress(Timeout):
        wait_for(lambda: cluster.leader_among(followers), MAX_GAP, "an election", interval=0.01)
    return boot_time() - began


def failover(clusters, options):
    for fault, signal_number in ("killed", signal.SIGKILL), ("frozen", signal.SIGSTOP):
        timed_out = set()
        for cluster in in_turns(clusters, options):
            if cluster in timed_out:
                continue
            leader, *followers = cluster.roles()
            # Without a deadline, etcd's library waits 7 s for a request that the old leader has lost.
            flags = LIGHT_LOAD | {"deadline": "1s"}
            with start_load(cluster, **flags) as anywhere, start_load(cluster, followers, **flags | {"count": 2}) as surviving:
                time.sleep(0.5)
                control = max(anywhere.report()["gap"], surviving.report()["gap"])
                election = time_election(cluster, leader, followers, signal_number)
                gaps = surviving.report()["gap"], anywhere.report()["gap"]
            figures = {f"{fault}_election": election, f"{fault}_surviving": gaps[0], f"{fault}_worst": max(gaps)}
            yield cluster.name, figures | {"control_gap": control}
            if max(gaps) >= MAX_GAP:
                timed_out.add(cluster)
            cluster.kill(leader)
            cluster.start(leader)
            cluster.roles()


def killed_holder(clusters, options):
    def trial(cluster, key, number):
        def start():
            if key == "holder_library":
                return start_probe(cluster, mode="hold", name=f"{key}{number}")
            work = ["sh", "-c", """echo '"granted"'; exec sleep 60"""]
            return Client([*cluster.lock_command(f"{key}{number}", TTL), *work], stderr=subprocess.DEVNULL)

        with start() as holder:
            holder.expect("granted")
            with start() as waiter:
                # The kills are spread evenly over the time between two renewals.
                time.sleep(TTL / 3 * (1 + (number + 0.5) / options.rounds))
                began = boot_time()
                holder.process.kill()
                waiter.expect("granted")
                return {key: boot_time() - began}

    cases = [(cluster, "holder_library") for cluster in clusters]
    cases += [(cluster, "holder_command") for cluster in clusters if not isinstance(cluster, ZooKeeper)]
    return in_parallel(trial, [(*case, number) for case in cases for number in range(options.rounds)])


def hand_over(clusters, options):
    warm_up(clusters, options)
    for cluster in in_turns(clusters, options):
        for key, flags in ("hand_over", {"count": 3, "hold": "50ms"}), ("hand_over_busy", {"count": 6}):
            with cluster.disks.delayed(NODES, 0.005), start_load(cluster, mode="queue", **flags) as probe:
                yield cluster.name, {key: probe.measure(max(options.seconds, 0.5))["median"]}


def slow_disks(clusters, options):
    def trial(cluster, kills_leader):
        with contextlib.ExitStack() as stack:
            holders = [stack.enter_context(start_probe(cluster, mode="hold")) for _ in range(HOLDERS)]
            for holder in holders:
                holder.expect("granted")
            probe = stack.enter_context(start_load(cluster, count=3, pause="20ms"))
            term, end = cluster.leader_status().term, boot_time() + options.slow_seconds
            leader, *followers = cluster.roles()
            with cluster.disks.delayed(NODES, SLOW_SYNC):
                if kills_leader:
                    time.sleep(options.slow_seconds / 6)
                    election = time_election(cluster, leader, followers, signal.SIGKILL)
                time.sleep(max(0, end - boot_time()))
            elections = cluster.leader_status(followers if kills_leader else NODES).term - term
            lost = sum(holder.report() for holder in holders)
            if kills_leader:
                return {"slow_killed_election": election, "slow_killed_lost": lost}
            return {"slow_lost": lost, "slow_elections": elections, "slow_gap": probe.report()["gap"]}

    for kills_leader in False, True:
        yield from in_parallel(trial, [(cluster, kills_leader) for cluster in clusters])


def slow_node(clusters, options):
    def trial(cluster, role, delay, key):
        node = cluster.roles()[0 if role == "leader" else 1]
        with start_load(cluster, **LIGHT_LOAD) as probe:
            normal = probe.measure(max(options.seconds / 2, 0.5))["median"]
            with cluster.disks.delayed([node], delay):
                time.sleep(delay + options.seconds)
            slow = probe.report()
        assert slow["grants"], f"{cluster.name} has not recovered from a slow disk; the logs are in {cluster.folder}"
        return cluster.name, {key: slow["median"] / normal, f"{key}_gap": slow["gap"]}

    warm_up(clusters, options)
    for role in "follower", "leader":
        yield from (trial(cluster, role, 0.02, f"{role}_20ms") for cluster in in_turns(clusters, options))
    for role in "follower", "leader":
        yield from (trial(cluster, role, 3, f"{role}_3s") for cluster in clusters)


def catch_up(clusters, options):
    for cluster in clusters:
        leader, follower, late = cluster.roles()
        cluster.kill(late)
        if isinstance(cluster, Leasehold):
            bench(cluster, leader, "--count", options.leases, "--connections", 8, "--depth", 128)
        else:
            with start_probe(cluster, [leader], mode="fill", count=options.leases) as probe:
                probe.expect("filled")
        running = cluster.roles([leader, follower])
        with start_load(cluster, running[:1], pause="2ms") as probe:
            control = probe.measure(2 * options.seconds)["slowest"]
            goal = cluster.leader_status(running).applied
            cluster.start(late)
            wait_for(lambda: (status := cluster.status(late)) and status.applied >= goal, START_SECONDS, "catch-up", interval=0.1)
            yield cluster.name, {"catch_up": probe.report()["slowest"], "catch_up_control": control}
        # Its snapshots must not disturb the next system.
        for node in NODES:
            cluster.kill(node)


def latency(clusters, options):
    warm_up(clusters, options)
    for cluster in in_turns(clusters, options):
        leader = cluster.roles()[0]
        with start_load(cluster, [leader]) as probe:
            figures = {"acquire": probe.measure(options.seconds)["median"]}
        if isinstance(cluster, Leasehold):
            floor = float(subprocess.check_output([FOLDER / "floor", str(options.seconds / 3)], cwd=cluster.folder, timeout=60))
            native = bench(cluster, leader, "--connections", 1, "--count", 1000)["p50_us"] / 1e6
            figures |= {"native": native, "floor": floor, "native_to_floor": native / floor}
        yield cluster.name, figures


SCENARIOS = {
    scenario.__name__.replace("_", "-"): scenario
    for scenario in (failover, killed_holder, hand_over, slow_disks, slow_node, catch_up, latency)
}
#: The others run without the program that delays syncs, which adds two context switches to each.
WITH_SLOW_DISKS = (hand_over, slow_disks, slow_node)
