"""Unmodified clients of Consul elect leaders while nodes are killed. It takes minutes."""

import os
import pathlib
import signal
import sys
import time

import pytest

from harness import packages, processes
from harness.gateway import paused, start_gateway
from harness.timing import boot_time, say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.alone, pytest.mark.timeout(500)]

#: Records one tenure: it appends the time to a file for as long as the condition is true.
WORK = """
import os, sys, time

def work(path, condition):
    with open(path, "a", buffering=1) as file:
        while True:
            now = time.clock_gettime(time.CLOCK_BOOTTIME)
            if not condition():
                return
            print(now, file=file)
            time.sleep(0.05)
"""

#: The child of `consul lock`. It ends with its parent, as if their machine had failed.
CHILD = (
    WORK
    + """
parent = os.getppid()
work(f"{sys.argv[1]}/{parent}-0", lambda: os.getppid() == parent != 1)
"""
)

#: The election of Consul's documentation, for one tenure.
ELECTOR = (
    WORK
    + """
import signal, threading, consul

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client, key, lost = consul.Consul(), "python/leader", threading.Event()
session = client.session.create(ttl=10, lock_delay=1)

def renew():
    own = consul.Consul()
    while not lost.wait(2):
        try:
            own.session.renew(session)
        except consul.ConsulException as error:
            print(error, file=sys.stderr)

threading.Thread(target=renew, daemon=True).start()
while not client.kv.put(key, "", acquire=session):
    time.sleep(0.5)
index, entry = client.kv.get(key)
worker = threading.Thread(target=work, args=(f"{sys.argv[1]}/{os.getpid()}-{entry['LockIndex']}", lambda: not lost.is_set()))
worker.start()
try:
    while entry.get("Session") == session:
        index, entry = client.kv.get(key, index=index)
finally:
    lost.set()
    worker.join()
    client.kv.put(key, "", release=session)
"""
)

#: How the leading elector ends in each round.
ROUNDS = (signal.SIGKILL, signal.SIGTERM, signal.SIGKILL, signal.SIGTERM)


class Election:
    """Processes that compete for `limit` slots. One more runs than can lead, and those that exit are restarted."""

    def __init__(self, stage, name, command, environment, limit, ttl, lock_delay, retry, renewal):
        self.name, self.limit, self.environment = name, limit, environment
        self.folder = pathlib.Path(stage.directory, name.replace(" ", ""))
        self.folder.mkdir()
        self.command = [*command, str(self.folder)]
        # A session lasts twice its TTL.
        self.takeover_limit = 2 * ttl + lock_delay + 5 * retry
        #: How long after the last contact with the cluster another process can lead at the earliest.
        self.stop_limit = 2 * ttl - renewal + lock_delay
        self.electors, self.takeovers, self.exits = [], [], 0
        #: The round in progress: its beginning, and the number of tenures and of killed nodes before it.
        self.round = None
        #: The IDs of the processes that a round has ended. One that is slow to exit still looks like a leader.
        self.signalled = set()

    @property
    def tenures(self):
        """The first and last time of work, the process ID and the token of each tenure, the oldest first."""
        found = []
        for path in self.folder.iterdir():
            times = path.read_text().split("\n")[:-1]
            if times:
                found.append((float(times[0]), float(times[-1]), *map(int, path.name.split("-"))))
        return sorted(found)

    @property
    def leaders(self):
        """The processes that have worked for two seconds, and still do."""
        working = {pid for first, last, pid, _ in self.tenures if last - first > 2 and boot_time() - last < 1}
        return [process for process in self.electors if process.pid in working - self.signalled]

    @property
    def is_done(self):
        return len(self.takeovers) == len(ROUNDS)

    def restart_electors(self):
        for process in [process for process in self.electors if process.poll() is not None]:
            self.exits += 1
            self.electors.remove(process)
        with open(f"{self.folder}.log", "ab") as log:
            while len(self.electors) <= self.limit:
                self.electors.append(processes.start(self.command, stdout=log, stderr=log, env=self.environment))

    def advance(self, kills):
        """Ends a leading process, or checks for its successor. `kills` counts the killed nodes."""
        self.restart_electors()
        if self.round:
            began, count, earlier_kills = self.round
            successors, limit = self.tenures[count:], self.takeover_limit + kills - earlier_kills
            took = (successors[0][0] if successors else boot_time()) - began
            assert took <= limit, f"{self.name}: no new leader within {limit:g} s"
            if successors:
                self.takeovers.append(took)
                self.round = None
        elif not self.is_done and len(leaders := self.leaders) == self.limit:
            self.round = (boot_time(), len(self.tenures), kills)
            self.signalled.add(leaders[0].pid)
            leaders[0].send_signal(ROUNDS[len(self.takeovers)])

    def check_exclusion(self):
        tenures = self.tenures
        for began, *_ in tenures:
            together = [tenure for tenure in tenures if tenure[0] <= began <= tenure[1]]
            assert len(together) <= self.limit, f"{self.name}: too many leaders at once: {together}"
        tokens = [token for *_, token in tenures if token]
        assert tokens == sorted(set(tokens)), f"{self.name}: the tokens do not grow: {tokens}"

    def report(self):
        def times(number):
            return " and ".join(f"{took:.1f} s" for took, sent in zip(self.takeovers, ROUNDS) if sent == number)

        say(
            f"{self.name}: a successor {times(signal.SIGKILL)} after SIGKILL (limit {self.takeover_limit:g} s), "
            f"{times(signal.SIGTERM)} after SIGTERM; {self.exits - len(ROUNDS)} other exits"
        )


@pytest.fixture
def elections(stage, cluster):
    """py-consul, `consul lock` and its semaphore, behind a gateway."""
    program = packages.consul_program()
    folder = packages.installed("py-consul")
    address, _ = start_gateway(stage, cluster)
    environment = dict(os.environ, CONSUL_HTTP_ADDR=address, PYTHONPATH=str(folder))
    lock, child = [program, "lock", "-verbose", "-shell=false"], [sys.executable, "-c", CHILD]
    return [
        Election(stage, "py-consul", [sys.executable, "-B", "-c", ELECTOR], environment, 1, 10, 1, 0.5, renewal=2),
        Election(stage, "consul lock", [*lock, "go/lock", *child], environment, 1, 15, 15, 5, renewal=7.5),
        # The lock-delay does not protect a semaphore, so its holders have little time for retries.
        Election(
            stage,
            "consul lock -n 2",
            [*lock, "-n", "2", "-monitor-retry=0", "go/semaphore", *child],
            environment,
            2,
            15,
            0,
            5,
            renewal=7.5,
        ),
    ]


def test_never_too_many_leaders_while_nodes_and_electors_are_killed(cluster, elections):
    kills = 0
    while not all(election.is_done for election in elections):
        for _ in range(10):
            for election in elections:
                election.advance(kills)
            time.sleep(0.25)
        victim = cluster.leader()
        victim.kill()
        kills += 1
        cluster.leader(other_than=victim.id)
        victim.start()
        cluster.ready()
    for election in elections:
        election.report()
        election.check_exclusion()
    say(
        f"never too many leaders in {sum(len(election.tenures) for election in elections)} tenures, "
        f"while {kills} leaders of the cluster were killed"
    )


def test_leaders_without_a_cluster_stop_before_it_could_choose_others(cluster, elections):
    def have_leaders():
        for election in elections:
            election.restart_electors()
        return all(len(election.leaders) == election.limit for election in elections)

    wait_for(have_leaders, 60, "the leaders of all elections", 0.2)
    began = boot_time()
    with paused(*(node.process for node in cluster.running)):
        time.sleep(max(election.stop_limit for election in elections) + 1)
        for election in elections:
            worked = max(last for _, last, _, _ in election.tenures) - began
            assert worked < election.stop_limit, f"{election.name}: a leader worked for {worked:.1f} s without a cluster"
            say(f"{election.name}: the work stopped {worked:.1f} s after the cluster (limit {election.stop_limit:g} s)")
    for election in elections:
        election.check_exclusion()
