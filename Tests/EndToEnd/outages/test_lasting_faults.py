"""A healthy majority serves during faults that do not end. Nodes and holders have their default settings."""

import contextlib
import time

import pytest

from harness import outages, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.default_clients import (
    DEFAULT_TTL,
    KINDS,
    LIBRARIES,
    LONGEST_WAIT,
    DefaultClients,
    ask_for_free_lease,
    check_first_grants,
    longest_waits,
)
from harness.network import Names
from harness.slow_disks import SlowDisks
from harness.timing import boot_time, milliseconds, say, wait_for

LONGEST_WAIT_WITH_LIST = 6
#: Each has the addresses of all nodes.
NAMES = ["from1.example", "from2.example", "from3.example"]

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(240)]


class Scene:
    """Three machines with disks that can be slowed."""

    def __init__(self, stage, lan):
        self.lan, self.disks = lan, SlowDisks(stage.directory)
        self.cluster = Cluster(stage, "lan", http=True, lan=lan, insecure=True, same_ports=True, http_host=",".join(NAMES))
        self.machines = {number: node.machine for number, node in self.cluster.nodes.items()}
        for number in self.cluster.nodes:
            self.start(number)
        self.cluster.init()
        self.cluster.ready()
        leader = self.cluster.leader()
        self.nodes = dict(zip("LFG", [leader, *(node for node in self.cluster.running if node is not leader)], strict=True))
        self.line = CommandLine(self.cluster.binary, self.cluster.endpoints)
        wait_for(lambda: self.exit_status("status", "--check") == 0, 15, "a cluster without problems")

    def exit_status(self, *arguments):
        return self.run(*arguments)[0]

    def run(self, *arguments):
        return processes.run([self.cluster.binary, *map(str, arguments)], 60, env=self.line.environment)

    @property
    def processes(self):
        return {node.id: node.process for node in self.cluster.running}

    def start(self, number):
        self.cluster.nodes[number].start(before=self.disks.prefix(number))

    def kill(self, number):
        self.cluster.nodes[number].kill()

    def begin(self, faults):
        for fault in faults.split():
            outages.inject(fault, self, self.lan, [node.id for node in self.nodes.values()])


@pytest.fixture
def scene(stage, lan):
    scene = Scene(stage, lan)
    yield scene
    outages.heal(scene, lan)


@pytest.fixture
def clients(stage):
    with contextlib.closing(DefaultClients(stage)) as clients:
        yield clients


@pytest.mark.parametrize("faults", outages.OUTAGES.values(), ids=outages.OUTAGES)
@pytest.mark.alone
def test_leases_are_granted_and_kept(stage, scene, clients, faults):
    nodes = scene.cluster.running
    # Each node comes first in one list, and in the addresses of one name.
    orders = [nodes[first:] + nodes[:first] for first in range(3)]
    lists = [",".join(node.client_address for node in order) for order in orders]
    prefix = Names(stage.directory, *(f"{node.host} {name}" for name, order in zip(NAMES, orders) for node in order)).prefix
    names = [f"{name}:{scene.cluster.base + 1}" for name in NAMES]

    holders = {f"threads at {endpoints}": clients.hold("threads", endpoints) for endpoints in lists}
    holders |= {f"{kind} at {name}": clients.hold(kind, name, prefix) for kind in KINDS for name in names}
    newcomers = {f"{kind} at {name}": clients.start(kind, name, prefix) for kind in LIBRARIES for name in names}
    tenures = {holder: call.started() for holder, call in holders.items()}

    scene.begin(faults)
    first_calls = {newcomer: ask_for_free_lease(driver) for newcomer, driver in newcomers.items()}
    lines = [scene.line, *(CommandLine(stage.binary, name, prefix) for name in names)]
    with_list, *with_names = longest_waits(lines, DEFAULT_TTL + 5)
    say(f"the longest wait was {milliseconds(with_list)} with the list, and {milliseconds(max(with_names))} with one name")
    lost = [holder for holder, tenure in tenures.items() if not tenure.is_working]
    assert not lost, f"leases were lost: {', '.join(lost)}"
    assert with_list <= LONGEST_WAIT_WITH_LIST
    assert max(with_names) <= LONGEST_WAIT
    check_first_grants(first_calls)
    assert scene.exit_status("status", "--check") != 0, "status finds no problem"


@pytest.mark.parametrize(
    ("faults", "removed", "reason"), [("hang:F", "G", "does not store new entries"), ("cut:F:G", "L", "no connection with node")]
)
def test_removal_that_would_stop_the_cluster_is_refused(scene, faults, removed, reason):
    scene.begin(faults)
    # A cut link is noticed within 1.5 s. A hung disk needs no time, although the cluster is idle.
    time.sleep(2 if "cut" in faults else 0)
    status, _, error = scene.run("node", "remove", scene.nodes[removed].id)
    assert status != 0 and reason in error and "--force" in error, error
    assert scene.exit_status("acquire", "after", "--ttl", "15s") == 0


@pytest.mark.alone
def test_backup_avoids_a_hung_disk_or_ends_at_its_timeout(stage, scene):
    scene.begin("hang:F")
    assert scene.exit_status("acquire", "held", "--ttl", "15s") == 0
    began = boot_time()
    status, _, error = scene.run("backup", "save", f"{stage.directory}/never", "--node", scene.nodes["F"].id, "--timeout", "3s")
    assert status != 0 and "no progress" in error and boot_time() - began < 6, error
    for number in range(4):
        began = boot_time()
        assert scene.exit_status("backup", "save", f"{stage.directory}/backup{number}") == 0
        assert boot_time() - began < 5, "the backup has waited for the hung disk"
