"""Two clients of the SDK under load for minutes, while the leader is killed repeatedly. `Tools/scripts/nightly` runs it."""

import json
import subprocess
import time

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import BENCH, CommandLine, check_keys, parsed
from harness.packages import system_program
from harness.system_calls import is_traced
from harness.timing import boot_time, milliseconds, say, wait_for
from harness.workload import caught_up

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


class SDKClient:
    """`leasehold bench --through-sdk` with one client, as a process."""

    def __init__(self, cluster, line, workload, *words):
        self.words = ["bench", "--through-sdk", "--workload", workload, *words]
        self.log = f"{cluster.directory}/{workload}.bench"
        flags = f"--connections 1 --depth {TASKS} --ttl {TTL}s --prefix {workload}/ -o json".split()
        self.process = processes.start(
            [line.binary, *self.words, *flags, "--log", self.log],
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
            env=line.environment,
        )

    def memory(self):
        """The resident memory in MiB."""
        with open(f"/proc/{self.process.pid}/status", encoding="ascii", errors="replace") as status:
            for text in status:
                if text.startswith("VmRSS:"):
                    return int(text.split()[1]) / 1024
        raise AssertionError(f"{' '.join(self.words)!r} has ended early")

    def finish(self, seconds):
        """Waits for the end of the process. Returns its result."""
        try:
            output, error = self.process.communicate(timeout=seconds)
        except subprocess.TimeoutExpired as late:
            raise AssertionError(f"{' '.join(self.words)!r} did not end within {seconds:g} s") from late
        processes.forget(self.process)
        assert self.process.returncode == 0, f"exit status of {' '.join(self.words)!r} ({error.strip()[-300:]})"
        result = parsed(output, self.words)
        check_keys(result, BENCH, self.words)
        assert result["errors"] == 0, f"errors of {' '.join(self.words)!r} ({error.strip()[-300:]})"
        return result


class Hold:
    """Keeps `bench` from releasing its leases, which it does as soon as the last one is granted.

    The main thread of `bench` looks for the end of the load between short sleeps. strace extends one of them. All other
    threads run untraced, so the client renews its leases as usual.
    """

    def __init__(self, client):
        pid = client.process.pid
        calls = "nanosleep,clock_nanosleep"
        self.process = processes.start(
            f"strace -qq -o /dev/null -e trace={calls} -e inject={calls}:delay_exit=3600s -p {pid}".split()
        )
        wait_for(lambda: is_traced(pid), 5, "strace to attach", interval=0.005)

    def end(self):
        """Lets the main thread continue."""
        self.process.kill()
        self.process.wait()
        processes.forget(self.process)


@pytest.mark.timeout(420)
@pytest.mark.alone
@pytest.mark.nightly
def test_sdk_keeps_its_leases_through_minutes_of_failovers(stage):
    """Clients keep 10,000 leases, and acquire and release others, while the leader is killed every 30 seconds."""
    system_program("strace", "strace")
    cluster = Cluster(stage, "soak", snapshot_log=SNAPSHOT_LOG)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    reader = cluster.client()
    holder = SDKClient(cluster, line, "acquire", "--count", str(LEASES))
    hold = Hold(holder)
    try:
        wait_for(lambda: len(reader.list("acquire/")) == LEASES, 60, f"{LEASES} held leases", interval=0.5)
        held = holders(reader)
        load = put_under_load(cluster, line, holder, lambda: check_held(held, reader))
    finally:
        # A process cannot be ended while strace delays it.
        ended = boot_time()
        hold.end()
    acquired = holder.finish(30)
    took = boot_time() - ended
    assert len(reader.list("acquire/")) == 0, "number of leases after the end of their client"
    assert acquired["ops"] == LEASES, "number of acknowledged acquires"
    assert acknowledged(holder.log) == held, "acknowledged and held leases"
    say(f"{LEASES} leases were kept, and released within {milliseconds(took)} at the end")
    assert took <= MAX_RELEASE_SECONDS, f"the release of {LEASES} leases took {took:.1f} s"
    for client in (holder, load):
        verified = line.value(None, "bench", "--verify", client.log, seconds=60)
        say(f"bench --verify: {verified['acquires']} acquires and {verified['releases']} releases are consistent")
    index, digest = cluster.agree()
    say(f"all nodes at index {index} with digest {digest}")


def put_under_load(cluster, line, holder, check):
    """Kills leaders while another client acquires and releases leases. Returns that client."""
    load = SDKClient(cluster, line, "cycle", "--seconds", str(SECONDS))
    began = boot_time()
    failovers, restarts, memory = [], [], []
    for kill_time in range(KILL_INTERVAL, SECONDS, KILL_INTERVAL):
        time.sleep(max(0, began + kill_time - boot_time()))
        memory.append((holder.memory(), load.memory()))
        failover, restart = replace_leader(cluster)
        failovers.append(failover)
        restarts.append(restart)
        check()
    time.sleep(max(0, began + SECONDS - 2 - boot_time()))
    memory.append((holder.memory(), load.memory()))
    result = load.finish(30)
    check()
    say(
        f"{TASKS} tasks: {result['per_s']:.0f} acquires and releases per second, {result['ops']} in total, "
        f"{result['unknown']} unknown, longest gap {result['gap_ms_max']} ms"
    )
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


def holders(reader):
    """The claims and tokens of the held leases, by name."""
    return {
        name: [(holder["claim"], holder["token"]) for holder in lease["holders"]]
        for name, lease in reader.list("acquire/").items()
    }


def check_held(held, reader):
    """Fails if a lease was lost. `bench` never acquires a lost lease again."""
    found = holders(reader)
    lost = [name for name, claims in held.items() if found.get(name) != claims]
    assert not lost, f"{len(lost)} leases were lost, for example {lost[:3]}"


def acknowledged(path):
    """The claims and tokens of all acquires in a log of `bench`, by name."""
    with open(path, encoding="utf-8") as log:
        entries = [json.loads(text) for text in log]
    return {entry["name"]: [(int(entry["claim"]), int(entry["token"]))] for entry in entries if entry["op"] == "acquire"}
