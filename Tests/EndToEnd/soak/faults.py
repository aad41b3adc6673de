"""The faults of the soak. Each hits one node or one client, and is repaired when its method returns."""

import contextlib
import random
import signal
import time

from harness.gateway import paused
from harness.timing import wait_for
from soak.clients import LOCK, NAMES, TTL, join_group

#: Longer than the TTL, so that a client cannot simply wait for the repair.
FAULT_SECONDS = TTL + 5
#: The node that never restarts, because a restart would hide its leaks.
STEADY_NODE = 1


def shuffled_rounds(items):
    """Yields all items in a random order, repeatedly. Other random choices do not affect the order."""
    generator = random.Random(random.random())

    def rounds():
        while True:
            yield from generator.sample(items, len(items))

    return rounds()


class Faults:
    def __init__(self, cluster, factory):
        self.cluster, self.lan, self.factory = cluster, cluster.lan, factory
        #: The tenures of the lock that a fault has hit.
        self.victims = []
        self._machine = self.lan.add()
        self._restarts = [self.kill_node, self.restart_node, self.replace_disk]
        self._client_faults = [self.kill_client, self.pause_client, self.isolate_client]
        others = [self.pause_node, self.isolate_node, self.separate_from_peers, self.drop_incoming_packets]
        self._faults = shuffled_rounds(self._restarts + self._client_faults + others)
        self._libraries = shuffled_rounds(NAMES)
        self._roles = shuffled_rounds(["leader", "leader", "follower"])
        self._random = random.Random(random.random())

    def prepare(self):
        """Chooses the next fault, and gives its node the chosen role. Returns the method, its target, and a description."""
        fault = next(self._faults)
        if fault in self._client_faults:
            library = next(self._libraries)
            return fault, library, library
        nodes = self.cluster.declared
        node = self._random.choice([node for node in nodes if node.id != STEADY_NODE or fault not in self._restarts])
        role = next(self._roles)
        self._make_leader(node if role == "leader" else self._random.choice([other for other in nodes if other is not node]))
        return fault, node, f"node {node.id}, {role}"

    def _make_leader(self, node):
        def try_transfer():
            # A node with a new disk has a new ID.
            status = node.status(timeout=5)
            if status and status["role"] != "leader":
                self.cluster.line.run("node", "transfer-leader", str(status["id"]))
            return status and status["role"] == "leader"

        wait_for(try_transfer, 60, f"the leadership of node {node.id}", interval=2)

    def kill_node(self, node):
        node.kill()
        time.sleep(FAULT_SECONDS)
        node.start()

    def restart_node(self, node):
        node.process.terminate()
        assert node.exit_within(30) == 0, f"exit status of node {node.id} after SIGTERM"
        node.start()

    def replace_disk(self, node):
        node.lose_disk()
        node.start()

    def pause_node(self, node):
        with paused(node.process):
            time.sleep(FAULT_SECONDS)

    def isolate_node(self, node):
        self.lan.separate([node.machine], self.lan.machines)
        self._heal_later()

    def separate_from_peers(self, node):
        self.lan.separate([node.machine], [other.machine for other in self.cluster.declared])
        self._heal_later()

    def drop_incoming_packets(self, node):
        self.lan.drop(self.lan.machines, [node.machine])
        self._heal_later()

    def kill_client(self, library):
        with self._holder(library) as driver:
            driver.kill()
            time.sleep(FAULT_SECONDS)

    def pause_client(self, library):
        with self._holder(library) as driver:
            driver.signal(signal.SIGSTOP)
            time.sleep(FAULT_SECONDS)
            driver.signal(signal.SIGCONT)

    def isolate_client(self, library):
        with self._holder(library):
            self.lan.separate([self._machine], self.lan.machines)
            self._heal_later()

    def _heal_later(self):
        time.sleep(FAULT_SECONDS)
        self.lan.heal()

    @contextlib.contextmanager
    def _holder(self, library):
        """Yields a new driver that holds the lock and a partition. If it survives, it must report the loss of the lock."""
        driver = self.factory.start(library, self._machine.prefix)
        join_group(driver).started(seconds=60)
        call = driver.hold(LOCK, ttl=TTL, wait="forever")
        self.victims.append(call.started(seconds=120))
        self.victims[-1].check_held()
        yield driver
        if driver.process.returncode is None:
            call.error("lost")
            driver.terminate()
