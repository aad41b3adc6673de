"""Measures the delays that users of the Go libraries see, with and without faults. The manual's page describes the method.

A scenario gets a `Lab` and the options. For each round, it yields a system's name and its figures.
Their keys are in `scenario_report.ROWS`.
"""

import concurrent.futures
import contextlib
import functools
import json
import os
import signal
import subprocess
import sys
import threading
import time

import zones
from clusters import NODES, START_SECONDS, Etcd, Leasehold, ZooKeeper, create_certificates
from harness import kubernetes, network, processes
from harness.command_line import CommandLine
from harness.paths import BUILD
from harness.timing import Timeout, boot_time, percentile, wait_for
from scenario_report import MAX_GAP

FOLDER = BUILD / "compare"
TTL, HOLDERS, SLOW_SYNC = 15, 10, 0.6
FLEET = 1000
#: Each client picks a node at random. In nine of ten rounds, one of six is connected to a given node.
LIGHT_LOAD = {"count": 6, "pause": "20ms"}
#: Without a deadline, etcd's library waits 7 s for a request that the old leader has lost.
ETCD_DEADLINE = {"deadline": "500ms"}


def say(text):
    print(text, file=sys.stderr, flush=True)


class Lab:
    """Starts the clusters of one part, and collects their versions."""

    def __init__(self, folder, options):
        self.folder, self.options, self.versions = folder, options, {}
        self.programs = {"Leasehold": options.leasehold} | ({"Before": options.before} if options.before else {})
        self.names = [*self.programs, *(other.name for other in (Etcd, ZooKeeper) if other.library in options.systems)]
        #: The trials that have failed without ending the part.
        self.failures = []
        #: For each of `programs`, the program through which a probe uses the Swift library.
        self.swift_drivers = {}

    def start(self, name, folder=None, mostly_waits=False, is_timed=False, has_tls=False, **settings):
        """`has_slow_disks` adds two context switches to each sync, so a part sets it only if it delays or counts syncs."""
        folder = (folder or self.folder) / name
        if name == ZooKeeper.name:
            # It runs without TLS, for which its server needs Netty, and its Go library a custom dialer.
            cluster = ZooKeeper(folder, ZooKeeper.LIGHT_JVM if mostly_waits else (), **settings)
        else:
            settings["certificates"] = self.certificates if has_tls else None
            if name == Etcd.name:
                cluster = Etcd(folder, **settings)
            else:
                cluster = Leasehold(folder, name, self.programs[name], is_timed=is_timed, **settings)
                cluster.swift_driver = self.swift_drivers.get(name)
                cluster.library = "swift" if self.options.swift else cluster.library
        if name == "Before":
            cluster.probe = FOLDER / "probe-before"
        self.versions[name] = cluster.version
        return cluster

    def start_all(self, **settings):
        clusters = [self.start(name, **settings) for name in self.names]
        for cluster in clusters:
            cluster.roles()
        return clusters

    @contextlib.contextmanager
    def in_zones(self, names, folder=None):
        """Yields the network, and a cluster of each system. ZooKeeper has no TLS."""
        with network.isolated():
            lan = zones.Zones()
            clusters = [self.start(name, folder, has_tls=True, has_slow_disks=True, lan=lan) for name in names]
            warm_up(clusters, self.options, jvm_measurements=16)
            for cluster in clusters:
                cluster.disks.set_delay(NODES, zones.SYNC)
            yield lan, clusters
        processes.end_all()

    @functools.cached_property
    def certificates(self):
        return create_certificates(self.folder, self.options.leasehold)


class Client(contextlib.AbstractContextManager):
    """A process that prints lines of JSON."""

    def __init__(self, command, **options):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        self.process = processes.start(command, start_new_session=True, **pipes, **options)

    def __exit__(self, *_):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def read(self):
        line = self.process.stdout.readline()
        assert line, f"a client has failed: {self.process.args}"
        return json.loads(line)

    def expect(self, value):
        assert self.read() == value, f"a client has not printed {value}: {self.process.args}"

    def report(self, request=""):
        print(request, file=self.process.stdin, flush=True)
        return self.read()

    def measure(self, seconds):
        """Returns the report for a time in which no request may fail."""
        time.sleep(seconds)
        report = self.report()
        assert report["grants"] and not report["failures"] and report["gap"] < MAX_GAP, f"{self.process.args}: {report}"
        return report


def start_probe(cluster, nodes=NODES, **flags):
    flags = {"library": cluster.library, "endpoints": cluster.endpoints(nodes), "tls": cluster.identity, "ttl": f"{TTL}s"} | flags
    if flags["library"] == "swift":
        flags |= {"endpoints": cluster.native_endpoints(nodes), "driver": cluster.swift_driver}
    return Client([cluster.probe, f"-max-gap={MAX_GAP}s", *(f"-{name}={value}" for name, value in flags.items())])


def start_load(cluster, nodes=NODES, **flags):
    """Returns a probe whose clients have all had a lock."""
    probe = start_probe(cluster, nodes, **flags)
    assert probe.report()["gap"] < MAX_GAP, f"{cluster.name} grants no lock; the logs are in {cluster.folder}"
    return probe


def start_holders(cluster, count):
    """Returns a probe whose clients all hold a lock. Its report is the number of lost locks."""
    probe = start_probe(cluster, mode="hold", count=count)
    probe.expect("granted")
    return probe


def bench(cluster, leader, *flags):
    line = CommandLine(cluster.program, cluster.native_endpoints([leader]), LEASEHOLD_TLS=cluster.identity)
    return line.value(None, "bench", "acquire", "--ttl", "24h", *map(str, flags), seconds=600)


def fill(cluster, leader, count, prefix):
    """Creates leases in Leasehold, or keys with a lease in etcd."""
    if isinstance(cluster, Leasehold):
        bench(cluster, leader, prefix, "--count", count, "--connections", 8, "--depth", 128)
    else:
        with start_probe(cluster, [leader], mode="fill", count=count, name=prefix) as probe:
            probe.expect("filled")


def warm_up(clusters, options, jvm_measurements=8):
    for cluster in clusters:
        say(f"Warming up: {cluster.name}")
        cluster.roles()
        with start_load(cluster, count=24):
            # Three JVMs compile their code on the same processors.
            time.sleep(options.seconds * (jvm_measurements if isinstance(cluster, ZooKeeper) else 0.5))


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


def seconds_until(condition, what, began, interval=0.01):
    wait_for(condition, START_SECONDS, what, interval)
    return boot_time() - began


def time_election(cluster, leader, followers, signal_number):
    began = boot_time()
    cluster.processes[leader].send_signal(signal_number)
    with contextlib.suppress(Timeout):
        wait_for(lambda: cluster.leader_among(followers), MAX_GAP, "an election", interval=0.01)
    return boot_time() - began


def failover(lab, options):
    clusters = lab.start_all()
    for fault, signal_number in ("killed", signal.SIGKILL), ("frozen", signal.SIGSTOP):
        timed_out = set()
        for cluster in in_turns(clusters, options):
            if cluster in timed_out:
                continue
            leader, *followers = cluster.roles()
            flags = LIGHT_LOAD | ETCD_DEADLINE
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
            # The restart keeps the shared disk busy.
            time.sleep(0.5)


def killed_holder(lab, options):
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

    clusters = lab.start_all(mostly_waits=True)
    cases = [(cluster, "holder_library") for cluster in clusters]
    cases += [(cluster, "holder_command") for cluster in clusters if not isinstance(cluster, ZooKeeper)]
    return in_parallel(trial, [(*case, number) for case in cases for number in range(options.rounds)])


def hand_over(lab, options):
    ordinary = {"count": 3, "hold": "50ms", "pause": "20ms"}
    workloads = {"hand_over": ordinary, "hand_over_long": ordinary | {"ttl": "60s"}, "hand_over_busy": {"count": 6}}
    with lab.in_zones(lab.names) as (_, clusters):
        for cluster in in_turns(clusters, options):
            for key, flags in workloads.items():
                with start_load(cluster, cluster.roles()[1:], mode="queue", **flags) as probe:
                    yield cluster.name, {key: probe.measure(max(options.seconds, 0.5))["median"]}


def slow_disks(lab, options):
    def trial(cluster, kills_leader):
        with start_holders(cluster, HOLDERS) as holders, start_load(cluster, count=3, pause="20ms") as probe:
            term, end = cluster.leader_status().term, boot_time() + options.slow_seconds
            leader, *followers = cluster.roles()
            with cluster.disks.delayed(NODES, SLOW_SYNC):
                if kills_leader:
                    time.sleep(options.slow_seconds / 6)
                    election = time_election(cluster, leader, followers, signal.SIGKILL)
                time.sleep(max(0, end - boot_time()))
            elections = cluster.leader_status(followers if kills_leader else NODES).term - term
            lost = holders.report()
            if kills_leader:
                return {"slow_killed_election": election, "slow_killed_lost": lost}
            return {"slow_lost": lost, "slow_elections": elections, "slow_gap": probe.report()["gap"]}

    clusters = lab.start_all(has_slow_disks=True, mostly_waits=True)
    for kills_leader in False, True:
        yield from in_parallel(trial, [(cluster, kills_leader) for cluster in clusters])


def slow_node(lab, options):
    clusters = lab.start_all(has_slow_disks=True)
    warm_up(clusters, options)
    for cluster in in_turns(clusters, options):
        leader, follower, _ = cluster.roles()
        with start_load(cluster, **LIGHT_LOAD) as probe:
            normal = probe.measure(max(options.seconds / 2, 0.5))["median"]
            for key, node in ("follower_20ms", follower), ("leader_20ms", leader):
                with cluster.disks.delayed([node], 0.02):
                    slow = probe.measure(max(options.seconds, 0.5))["median"]
                yield cluster.name, {key: slow / normal}


def catch_up(lab, options):
    def trial(cluster):
        def rejoin(key):
            goal, began = cluster.leader_status(running).applied, boot_time()
            cluster.start(late)
            seconds = seconds_until(lambda: (status := cluster.status(late)) and status.applied >= goal, key, began, 0.1)
            return {key: probe.report()["slowest"], f"{key}_duration": seconds}

        leader, follower, late = cluster.roles()
        cluster.kill(late)
        say(f"{cluster.name}: creating {options.leases:,} leases")
        fill(cluster, leader, options.leases, "bench/000000/")
        leader, follower = running = cluster.roles([leader, follower])
        yield {"memory": cluster.resident_bytes(leader)}
        with start_load(cluster, [leader], pause="2ms") as probe:
            yield {"catch_up_control": probe.measure(2 * options.seconds)["slowest"]}
            yield rejoin("catch_up")
            cluster.kill(late)
            yield rejoin("restart")
            began = boot_time()
            status, _, error = processes.run(cluster.backup_command(follower, cluster.folder / "backup"), START_SECONDS)
            assert status == 0, f"the backup of {cluster.name} has failed: {error}"
            yield {"backup_duration": boot_time() - began, "backup": probe.report()["slowest"]}
        cluster.stop()

    for name in lab.names:
        if name != ZooKeeper.name:
            yield from ((name, figures) for figures in trial(lab.start(name)))


def starts(lab, options):
    def trial(cluster):
        yield {"new_cluster": seconds_until(lambda: cluster.try_write(1), "the first write", cluster.started_at)}
        follower = cluster.roles()[1]
        # A node may still be preparing its files.
        time.sleep(1)
        cluster.kill(follower)
        began = boot_time()
        cluster.start(follower)
        yield {"follower_start": seconds_until(lambda: cluster.is_ready(follower), "a ready follower", began)}
        time.sleep(0.5)
        cluster.stop()
        began = boot_time()
        for node in NODES:
            cluster.start(node)
        yield {"cluster_start": seconds_until(lambda: cluster.try_write(1), "a write after the restart", began)}
        cluster.stop()

    for number, name in enumerate(in_turns(lab.names, options)):
        yield from ((name, figures) for figures in trial(lab.start(name, lab.folder / str(number), is_timed=True)))


def idle(lab, options):
    def trial(cluster):
        with start_holders(cluster, 1):
            time.sleep(options.seconds)
            before = sum(map(cluster.disks.sync_count, NODES))
            # Whole renewal periods.
            time.sleep(seconds := 2 * TTL / 3)
            return {"idle_syncs": (sum(map(cluster.disks.sync_count, NODES)) - before) / len(NODES) / seconds}

    return in_parallel(trial, [[cluster] for cluster in lab.start_all(has_slow_disks=True, mostly_waits=True)])


def fleet(lab, options):
    def trial(cluster):
        def processor_seconds():
            return sum(map(processes.processor_seconds, cluster.processes.values()))

        cluster.roles()
        # Clients that have started together would renew together, which is less work.
        with start_probe(cluster, mode="hold", count=FLEET, spread=f"{2 * TTL / 3}s") as holders:
            holders.expect("granted")
            time.sleep(TTL / 3)
            before = processor_seconds()
            time.sleep(seconds := 2 * TTL / 3)
            figures = {"fleet_lease": (processor_seconds() - before) / seconds / FLEET}
            assert holders.report() == 0, f"{cluster.name} has lost leases"
        time.sleep(2)
        began = boot_time()
        with start_holders(cluster, FLEET):
            return figures | {"fleet_start": boot_time() - began}

    for number, name in enumerate(in_turns([name for name in lab.names if name != ZooKeeper.name], options)):
        cluster = lab.start(name, lab.folder / str(number), has_tls=True)
        yield name, trial(cluster)
        cluster.stop()


def tls(lab, options):
    clusters = lab.start_all(has_tls=True)
    warm_up(clusters, options, jvm_measurements=16)
    for cluster in in_turns(clusters, options):
        with start_load(cluster, count=options.clients) as probe:
            # The clients open further connections at first.
            probe.measure(0.5)
            rate = probe.measure(options.seconds)["rate"]
        with start_load(cluster, cluster.roles()[:1]) as probe:
            yield cluster.name, {"tls_rate": rate, "tls_acquire": probe.measure(options.seconds / 2)["median"]}


def flood(lab, options):
    def elect(cluster, number, has_ended):
        """Renews a Lease as client-go does: with a PUT, and after a failure with a GET first. Returns starts and durations."""
        client = kubernetes.LeaseCaller(cluster.endpoints([NODES[number % len(NODES)]]), tls=cluster.identity)
        lease, renewals = client.create(kubernetes.new_lease(f"elector-{number}", "holder", seconds=5)), []
        path = f"{client.leases}/elector-{number}"

        def renew():
            nonlocal lease
            if lease["kind"] != "Lease":
                lease = client.ask("GET", path)[1]
            if lease["kind"] == "Lease":
                lease = client.ask("PUT", path, kubernetes.renewed(lease, holderIdentity="holder", leaseDurationSeconds=5))[1]
            return lease["kind"] == "Lease"

        time.sleep(1 + number / electors)
        while not has_ended.is_set():
            began = boot_time()
            renewals.append((began, seconds_until(renew, "a renewal", began, 0.1)))
            time.sleep(1)
        return renewals

    electors = 2 * len(NODES)
    for name in lab.programs:
        cluster = lab.start(name, has_tls=True)
        cluster.roles()
        say(f"{name}: flooding for {options.slow_seconds:g} s")
        flags = f"--connections 8 --depth 20 --leases-per-renew 500 --duration {options.slow_seconds * 1000:.0f}ms -o json"
        target = ["--endpoints", cluster.native_endpoints(), "--tls", f"{lab.certificates}/client-other"]
        flooder = Client([cluster.program, "bench", "renew", "other/", *flags.split(), *target])
        has_ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(electors) as pool:
            elections = [pool.submit(elect, cluster, number, has_ended) for number in range(electors)]
            try:
                result = flooder.read()
            finally:
                has_ended.set()
            # Before the flood, the command acquires its leases.
            flood_began = boot_time() - result["seconds"]
        durations = [duration for election in elections for began, duration in election.result() if began >= flood_began]
        assert result["ops"], "the flood has renewed nothing"
        yield name, {"flood_median": percentile(durations, 0.5), "flood_slowest": max(durations)}
        cluster.stop()


def latency(lab, options):
    clusters = lab.start_all()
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
