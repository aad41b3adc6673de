"""Measures the gap of the worst client, and the leases lost, during faults that last."""

import concurrent.futures
import pathlib
import re
import shutil
import tempfile
import time

from harness import network, processes
from harness.outages import OUTAGES, heal, inject
from harness.timing import boot_time
from scenario_report import MAX_GAP
from scenarios import ETCD_DEADLINE, Client, say, start_holders, start_load

#: Each client picks a node at random. In 99 of 100 outages, one of twelve is connected to a given node.
#: With shorter pauses, the clusters of a batch would saturate two cores.
LOAD = {"count": 12, "pause": "1200ms"} | ETCD_DEADLINE
HOLDERS = 6
#: Seconds between the faults of a batch, so that their elections do not compete for the processors.
STAGGER = 0.6


def warm_up(probe: Client) -> None:
    """Each report makes all clients acquire, so that they know their usual round trip."""
    for _ in range(8):
        probe.report()


def trial(lab, outage, name, folder, delay):
    """Yields None after each step of the preparation, and then the figures."""
    with network.isolated():
        lan = network.LAN()
        cluster = lab.start(name, folder, lan=lan, has_slow_disks=True, mostly_waits=True)
        cluster.roles()
        yield
        with start_holders(cluster, HOLDERS) as holders, start_load(cluster, **LOAD) as probe:
            warm_up(probe)
            yield
            time.sleep(delay)
            roles = cluster.roles()
            probe.report("now")
            end, gaps = boot_time() + MAX_GAP, []
            for fault in OUTAGES[outage].split():
                inject(fault, cluster, lan, roles)
                # This ends the pauses, so that each client meets the fault at its start.
                gaps.append(probe.report("now")["gap"])
            time.sleep(end - boot_time())
            gaps.append(probe.report("now")["gap"])
            # ZooKeeper's holders need a server to learn whether they have lost their locks.
            heal(cluster, lan)
            lost = holders.report()
    yield {outage: min(max(gaps), MAX_GAP), f"{outage}: lost": lost}


def run_batch(lab, name, batch, folder):
    """Runs trials in lockstep, so that no start disturbs a measurement. A network namespace belongs to one thread."""
    threads = {outage: concurrent.futures.ThreadPoolExecutor(1) for outage in batch}
    trials = {outage: trial(lab, outage, name, folder / str(index), 1 + index * STAGGER) for index, outage in enumerate(batch)}
    try:
        while trials:
            for outage, step in [(outage, threads[outage].submit(next, trials[outage])) for outage in trials]:
                if error := step.exception():
                    say(f"FAILED: {name}, {outage}: {error!r}")
                    lab.failures.append(f"{name}, {outage}")
                    for log in folder.glob(f"{batch.index(outage)}/*/*.log"):
                        shutil.copy(log, lab.folder / f"{name}, {outage}, {log.name}")
                    del trials[outage]
                elif figures := step.result():
                    del trials[outage]
                    yield name, figures
    finally:
        processes.end_all()
        for thread in threads.values():
            thread.shutdown(wait=False)


def outages(lab, options):
    assert network.LAN.is_available(), "outages need root, and the packages iproute2 and nftables"
    chosen = [outage for outage in OUTAGES if re.search(options.outages, outage, re.IGNORECASE)]
    assert chosen, f"no outage matches {options.outages}; they are: {'; '.join(OUTAGES)}"
    # A batch has only one system, so that none pays for the processor time of another.
    for name in lab.names:
        for first in range(0, len(chosen), options.jobs):
            batch = chosen[first : first + options.jobs]
            say(f"{name}: outages {first + 1} to {first + len(batch)} of {len(chosen)}")
            # In memory, because the syncs of one cluster would delay those of the others.
            with tempfile.TemporaryDirectory(dir="/dev/shm", prefix="outages-") as folder:
                yield from run_batch(lab, name, batch, pathlib.Path(folder))
