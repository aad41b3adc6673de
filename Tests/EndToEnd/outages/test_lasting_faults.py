"""A healthy majority serves during faults that do not end. Nodes and holders have their default settings."""

import itertools
import time
import uuid

import pytest

from harness import libraries, outages, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.driver import Driver
from harness.slow_disks import SlowDisks
from harness.timing import boot_time, milliseconds, say, wait_for

DEFAULT_TTL = 15
LONGEST_WAIT = 6

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(240)]


class Scene:
    """Three machines with disks that can be slowed."""

    def __init__(self, stage, lan):
        self.lan, self.disks = lan, SlowDisks(stage.directory)
        self.cluster = Cluster(stage, "lan", http=True, lan=lan, insecure=True)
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


@pytest.mark.parametrize("faults", outages.OUTAGES.values(), ids=outages.OUTAGES)
@pytest.mark.alone
def test_leases_are_granted_and_kept(stage, scene, faults):
    addresses = [node.client_address for node in scene.cluster.running]
    # Each node is the first endpoint of one holder.
    drivers = [
        Driver(
            libraries.library("threads"),
            f"{stage.directory}/holder{first}.log",
            {"LEASEHOLD_ENDPOINTS": ",".join(addresses[first:] + addresses[:first])},
        )
        for first in range(3)
    ]
    tenures = [driver.hold(f"held/{number}", ttl=DEFAULT_TTL).started() for number, driver in enumerate(drivers)]
    scene.begin(faults)
    grants = [boot_time()]
    while boot_time() < grants[0] + DEFAULT_TTL + 5:
        if scene.exit_status("acquire", f"new/{uuid.uuid4()}", "--timeout", f"{LONGEST_WAIT}s") == 0:
            grants.append(boot_time())
        time.sleep(0.1)
    longest = max(later - earlier for earlier, later in itertools.pairwise([*grants, boot_time()]))
    say(f"the longest wait was {milliseconds(longest)}")
    assert longest <= LONGEST_WAIT
    for tenure in tenures:
        tenure.check_held()
    assert scene.exit_status("status", "--check") != 0, "status finds no problem"
    for driver in drivers:
        driver.kill()


@pytest.mark.parametrize(
    ("faults", "removed", "reason"), [("hang:F", "G", "does not store new entries"), ("cut:F:G", "L", "no connection with node")]
)
def test_removal_that_would_stop_the_cluster_is_refused(scene, faults, removed, reason):
    scene.begin(faults)
    # A cut link is noticed within 1.5 s. A hung disk needs no time, although the cluster is idle.
    time.sleep(2 if "cut" in faults else 0)
    status, _, error = scene.run("node", "remove", scene.nodes[removed].id)
    assert status != 0 and reason in error and "--force" in error, error
    assert scene.exit_status("acquire", "after") == 0


@pytest.mark.alone
def test_backup_avoids_a_hung_disk_or_ends_at_its_timeout(stage, scene):
    scene.begin("hang:F")
    assert scene.exit_status("acquire", "held") == 0
    began = boot_time()
    status, _, error = scene.run("backup", "save", f"{stage.directory}/never", "--node", scene.nodes["F"].id, "--timeout", "3s")
    assert status != 0 and "no progress" in error and boot_time() - began < 6, error
    for number in range(4):
        began = boot_time()
        assert scene.exit_status("backup", "save", f"{stage.directory}/backup{number}") == 0
        assert boot_time() - began < 5, "the backup has waited for the hung disk"
