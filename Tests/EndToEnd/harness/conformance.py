"""What a test of the conformance suite works with."""

import functools
import itertools
import urllib.parse

from harness.command_line import CommandLine
from harness.driver import TIMEOUT, Driver
from harness.fault_proxy import FaultProxy
from harness.gateway import API, Caller
from harness.timing import wait_for

_numbers = itertools.count(1)


class Lab:
    """Starts drivers of one library. `name` is a lease name, or a prefix, that no other test uses."""

    def __init__(self, stage, library, find_cluster):
        self.stage, self.library = stage, library
        self.name = f"lease-{next(_numbers):04}"
        self.drivers = []
        self._find_cluster = find_cluster
        self._proxies = []

    @functools.cached_property
    def cluster(self):
        """The cluster that the tests of a file share. A test that disturbs nodes assigns another one first."""
        return self._find_cluster()

    @property
    def line(self):
        return CommandLine(self.cluster.binary, self.cluster.endpoints)

    def addresses(self, nodes=None, library=None):
        """Where a library reaches these nodes, or all nodes."""
        is_native = (library or self.library).is_native
        return [node.client_address if is_native else node.http_address for node in nodes or self.cluster.nodes.values()]

    def start(self, addresses=None, timeout=None, prefix=(), library=None, **variables):
        """Starts a driver. `timeout` is the request timeout in seconds. Empty `addresses` set no variable."""
        library = library or self.library
        if addresses := self.addresses(library=library) if addresses is None else addresses:
            scheme = "" if library.is_native else "https://" if variables.get("LEASEHOLD_TLS") else "http://"
            variables["LEASEHOLD_ENDPOINTS"] = ",".join(
                address if "://" in address else scheme + address for address in addresses
            )
        variables["TMPDIR"] = str(self.stage.directory)
        if timeout:
            variables["DRIVER_TIMEOUT_MS"] = str(round(timeout * 1000))
        self.drivers.append(Driver(library, f"{self.stage.directory}/driver-{len(self.drivers) + 1}.log", variables, prefix))
        return self.drivers[-1]

    def proxy(self, host=None):
        self._proxies.append(FaultProxy(host or f"127.0.0.{len(self._proxies) + 2}", self.cluster, self.library.is_native))
        return self._proxies[-1]

    def start_behind_proxy(self, **options):
        """Returns a new driver, and the proxy through which it reaches the nodes."""
        proxy = self.proxy()
        return self.start(proxy.addresses, **options), proxy

    def caller(self):
        """A client of the HTTP interface that does not depend on the library."""
        return Caller(self.cluster.running[0].http_address)

    def lease(self, name=None):
        """The state of a lease in the cluster."""
        return self.caller().get(f"{API}lease?name={urllib.parse.quote(name or self.name, safe='')}")

    def record(self):
        """The content of the record in the cluster, or None."""
        records = self.caller().get(f"{API}records?prefix={self.name}&content=true")["records"]
        return records[0]["content"] if records else None

    def end_reasons(self, name=None):
        """Why the past tenures of a lease have ended, newest first."""
        return [tenure["reason"] for tenure in self.line.value(None, "history", name or self.name)]

    def wait_for_claims(self, holders, waiters=0, name=None, seconds=TIMEOUT):
        def counts():
            lease = self.lease(name)
            return len(lease["holders"]), lease["waiter_count"]

        what = f"{holders} holders and {waiters} waiters of {name or self.name}"
        wait_for(lambda: counts() == (holders, waiters), seconds, what, interval=0.05)

    def queue_rival(self):
        """Starts another driver, and returns its call once it waits behind the only holder."""
        call = self.start().hold(self.name, wait="forever")
        wait_for(lambda: call.tenures or self.lease()["waiter_count"], TIMEOUT, "the claim of the rival")
        return call

    def close(self):
        for driver in self.drivers:
            driver.kill()
        for proxy in self._proxies:
            proxy.close()
