"""The clients of the soak, and their work."""

import time

from harness import libraries, processes, tls
from harness.conformance import Lab
from harness.timing import wait_for

NAMES = (*libraries.NAMES, "run")
#: In seconds. The default of the libraries.
TTL = 15
#: The lease that all clients hold in turns.
LOCK = "lock"
TURN_SECONDS = 2
BURST_INTERVAL = 15
#: Without limits, V8 enlarges its heap for a long time before it collects garbage.
NODE_OPTIONS = "--max-semi-space-size=1 --max-old-space-size=32"


class ClientFactory:
    """Starts drivers, with one certificate for each library."""

    def __init__(self, stage, cluster):
        self.lab = Lab(stage, None, lambda: cluster)
        self._identities = {name: tls.add(stage, cluster.certificates, "client", name) for name in NAMES}

    def start(self, name, prefix=()):
        variables = {"LEASEHOLD_TLS": self._identities[name], "NODE_OPTIONS": NODE_OPTIONS}
        return self.lab.start(library=libraries.library(name), prefix=prefix, **variables)


def join_group(driver, **keys):
    """The group has a partition for each steady client, and one for the victim of a fault."""
    return driver.send("partitions", name="group", count=len(NAMES) + 1, ttl_ms=TTL * 1000, **keys)


class SteadyClient:
    """A client that no fault hits directly. It must lose no lease, and no restart hides its leaks."""

    def __init__(self, driver):
        self.driver, self.name = driver, driver.library.name
        self.kept = driver.hold(f"kept/{self.name}", ttl=TTL, steps=False)
        self.kept.started()
        self.partitions = join_group(driver, steps=False)
        self.partitions.started(seconds=60)
        self.turns, self.bursts, self._finished_turn = [], [], None
        self.is_library = self.name != "run"
        self.watch = driver.send("watch", prefix=LOCK) if self.is_library else None
        #: The processes to measure.
        self.pids = [driver.process.pid] if self.is_library else processes.children_of(driver.process.pid)

    def step(self):
        """Sends the commands that are due."""
        now = time.monotonic()
        if not self.turns or self.turns[-1].done:
            self.turns.append(self.driver.hold(LOCK, ttl=TTL, wait="forever", forget=True))
        turn = self.turns[-1]
        if turn is not self._finished_turn and turn.working and now > turn.tenures[0].started_at + TURN_SECONDS:
            self._finished_turn = turn
            turn.send("finish", forget=True)
        if self.is_library and (not self.bursts or (self.bursts[-1].done and now > self.bursts[-1].sent_at + BURST_INTERVAL)):
            burst = self.driver.send("cycle", prefix=f"burst/{self.name}", workers=2, ms=100, contended=True, forget=True)
            self.bursts.append(burst)

    def activities(self):
        """The times at which each kind of work has made progress."""
        times = {"turn": [tenure.started_at for turn in self.turns for tenure in turn.tenures]}
        if self.is_library:
            times["burst"] = [burst.done["time"] for burst in self.bursts if burst.done]
            times["watch event"] = [change["time"] for change in self.watch.changes]
        return times

    def stop(self):
        self.driver.terminate()
        # This work takes no steps, to save processor time. It relies on its lease until it stops.
        for tenure in self.partitions.tenures:
            tenure.valid_at = wait_for(lambda: tenure.stopped_at, 30, f"the end of the work of {self.name}")
