"""Two clients of the SDK under load for minutes, while the leader is killed repeatedly. `Tools/scripts/nightly` runs it."""

import time

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.workload import SDKLoad, caught_up, holders

LEASES = 10_000
TASKS = 64
SECONDS = 180
KILL_INTERVAL = 30
#: Far longer than a failover. Without renewals, all leases would expire many times during the load.
TTL = 15
#: In bytes. Small enough for several snapshots during the load. The killed nodes then restart from them.
SNAPSHOT_LOG = 32 << 20
#: How much a client's memory may grow under constant load.
MAX_GROWTH_MIB = 8
#: How long the release of all leases may take. They must not expire meanwhile.
MAX_RELEASE_SECONDS = 5


def resident_mib(client):
    with open(f"/proc/{client.process.pid}/status", encoding="ascii", errors="replace") as status:
        return next(int(text.split()[1]) / 1024 for text in status if text.startswith("VmRSS:"))


@pytest.mark.timeout(420)
@pytest.mark.alone
@pytest.mark.nightly
def test_sdk_keeps_its_leases_through_minutes_of_failovers(stage):
    """Clients keep 10,000 leases, and acquire and release others, while the leader is killed every 30 seconds."""
    cluster = Cluster(stage, "soak", snapshot_log=SNAPSHOT_LOG)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    reader = cluster.client()
    holder = SDKLoad(line, "hold", TASKS, TTL, LEASES).start()
    wait_for(lambda: len(reader.list("hold/")) == LEASES, 60, f"{LEASES} held leases", interval=0.5)
    held = holders(reader, "hold/")
    put_under_load(cluster, line, holder, lambda: check_held(held, reader)).verify(cluster)
    assert holder.finish()["operations"] == LEASES, "number of acknowledged acquires"
    ended = boot_time()
    holder.verify(cluster)
    took = boot_time() - ended
    assert len(reader.list("hold/")) == 0, "number of leases after the end of their client"
    say(f"{LEASES} leases were kept, and released within {milliseconds(took)} at the end")
    assert took <= MAX_RELEASE_SECONDS, f"the release of {LEASES} leases took {took:.1f} s"
    index, digest = cluster.agree()
    say(f"all nodes at index {index} with digest {digest}")


def put_under_load(cluster, line, holder, check):
    """Kills leaders while another client acquires and releases leases. Returns that client."""
    load = SDKLoad(line, "cycle", TASKS, TTL).start()
    began = boot_time()
    failovers, restarts, memory = [], [], []
    for kill_time in range(KILL_INTERVAL, SECONDS, KILL_INTERVAL):
        time.sleep(max(0, began + kill_time - boot_time()))
        memory.append((resident_mib(holder), resident_mib(load)))
        failover, restart = replace_leader(cluster)
        failovers.append(failover)
        restarts.append(restart)
        check()
    time.sleep(max(0, began + SECONDS - boot_time()))
    memory.append((resident_mib(holder), resident_mib(load)))
    load.finish()
    check()
    say(
        f"{len(failovers)} kills: a new leader after at most {milliseconds(max(failovers))}; the killed nodes were back "
        f"after {', '.join(f'{restart:.1f}' for restart in restarts)} s"
    )
    for client, sizes in zip(("holds leases", "acquires and releases"), zip(*memory)):
        say(f"memory of the client that {client}: {', '.join(f'{size:.0f}' for size in sizes)} MiB")
        assert sizes[-1] <= sizes[0] + MAX_GROWTH_MIB, f"the memory of a client grew by more than {MAX_GROWTH_MIB} MiB"
    return load


def replace_leader(cluster):
    """Kills the leader and restarts it. Returns the times until the next leader, and until the node has caught up."""
    victim = cluster.leader()
    killed = boot_time()
    victim.kill()
    cluster.leader(other_than=victim.id)
    failover = boot_time() - killed
    restarted = boot_time()
    victim.start()
    # A node replays its journal first, which grows under load.
    cluster.ready(60)
    caught_up(cluster, victim)
    return failover, boot_time() - restarted


def check_held(held, reader):
    """Fails if a lease was lost. The client never acquires a lost lease again."""
    found = holders(reader, "hold/")
    lost = [name for name, claims in held.items() if found.get(name) != claims]
    assert not lost, f"{len(lost)} leases were lost, for example {lost[:3]}"
