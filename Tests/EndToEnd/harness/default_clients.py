"""Clients of every kind with their default settings, for tests of outages."""

import concurrent.futures
import itertools
import time
import uuid

from harness import libraries, processes
from harness.driver import Driver
from harness.timing import boot_time, milliseconds, say

DEFAULT_TTL = 15
#: The promise to a new client that has one endpoint, in seconds.
LONGEST_WAIT = 10
#: Both forms of the Python library have the same connections.
LIBRARIES = ("swift", "threads", "golang", "typescript")
#: `gateway` is a client of the Python library behind a gateway of its own.
KINDS = ("run", "gateway", *LIBRARIES)


class DefaultClients:
    """Starts each client in a process of its own. Create it in a network namespace, because gateways take fixed ports.

    With TLS, `variables` name the files of the clients, and `gateway_tls` is a certificate folder for 127.0.0.1.
    """

    def __init__(self, stage, variables=None, gateway_tls=None):
        self._stage, self._variables, self._gateway_tls = stage, variables or {}, gateway_tls
        self._drivers = []

    def start(self, kind, endpoints, prefix=()):
        """Returns the driver of a new client."""
        number = len(self._drivers)
        if kind == "gateway":
            kind, endpoints = "threads", self._start_gateway(number, endpoints, prefix)
        variables = self._variables | {"LEASEHOLD_ENDPOINTS": endpoints, "TMPDIR": str(self._stage.directory)}
        self._drivers.append(Driver(libraries.library(kind), f"{self._stage.directory}/client{number}.out", variables, prefix))
        return self._drivers[-1]

    def hold(self, kind, endpoints, prefix=()):
        """Returns the call of a new holder. Its work only waits for a loss, so that many holders need little processor time."""
        return self.start(kind, endpoints, prefix).hold(f"held/{uuid.uuid4()}", ttl=DEFAULT_TTL, steps=False)

    def _start_gateway(self, number, endpoints, prefix):
        address = f"127.0.0.1:{10_000 + number}"
        flags = ["--endpoints", endpoints, "--listen-http", address, *(["--tls", self._gateway_tls] if self._gateway_tls else [])]
        with open(f"{self._stage.directory}/gateway{number}.out", "wb") as log:
            processes.start([*prefix, self._stage.binary, "gateway", *flags], stderr=log)
        return f"{'https' if self._gateway_tls else 'http'}://{address}"

    def close(self):
        for driver in self._drivers:
            driver.kill()


def ask_for_free_lease(driver):
    return driver.hold(f"new/{uuid.uuid4()}", ttl=DEFAULT_TTL, wait=LONGEST_WAIT, steps=False)


def check_first_grants(calls):
    """Checks that each call of `ask_for_free_lease` got its lease in time. `calls` has a description of each as its key."""
    waits = {client: call.started().started_at - call.sent_at for client, call in calls.items()}
    slowest = max(waits, key=waits.get)
    say(f"the slowest new client of a library was {slowest}, with {milliseconds(waits[slowest])}")
    assert waits[slowest] <= LONGEST_WAIT


def longest_waits(lines, seconds):
    """Acquires free leases with all command lines side by side. Returns for each line the longest time without a grant."""

    def longest_wait(line):
        grants = [boot_time()]
        while boot_time() < grants[0] + seconds:
            if line.run("acquire", f"new/{uuid.uuid4()}", "--timeout", f"{LONGEST_WAIT}s")[0] == 0:
                grants.append(boot_time())
            time.sleep(0.1)
        return max(later - earlier for earlier, later in itertools.pairwise([*grants, boot_time()]))

    with concurrent.futures.ThreadPoolExecutor(len(lines)) as pool:
        return list(pool.map(longest_wait, lines))
