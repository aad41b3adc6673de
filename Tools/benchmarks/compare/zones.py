"""A network like that between the availability zones of a region."""

import contextlib
import itertools
import subprocess
from collections.abc import Iterator

from harness import network, processes
from harness.network import Machine
from harness.paths import BUILD

#: The seconds that are added to each round trip, and to each sync.
ROUND_TRIP, SYNC = 0.001, 0.002
HOSTS = ["10.0.0.1", "10.0.0.2", "10.0.0.3"]


class Zones(network.LAN):
    """A zone for the clients, and one for each node of a cluster. Create it inside `network.isolated()`."""

    def __init__(self) -> None:
        super().__init__()
        self._shared = itertools.cycle([network.LAN.add(self) for _ in HOSTS])
        switch = processes.start([BUILD / "compare/zones", f"{ROUND_TRIP / 2 * 1e6:.0f}"], stdout=subprocess.PIPE)
        assert switch.stdout.readline(), "zones need root and /dev/net/tun"
        for number, machine in enumerate(self.machines):
            if machine is not self.local:
                network.configure("ip", "link", "set", f"zone{number}", "netns", str(machine.pid))
            machine.configure("ip", "address", "flush", "dev", "lan")
            machine.configure("ip", "address", "add", f"{machine.address}/24", "dev", f"zone{number}")
            machine.configure("ip", "link", "set", f"zone{number}", "mtu", "9000", "up")

    def add(self) -> Machine:
        """All clusters use the same three machines."""
        return next(self._shared)

    @contextlib.contextmanager
    def refusing_clients(self, machine: Machine) -> Iterator[None]:
        """The machine refuses new connections of clients, so that they begin at another one."""
        machine.configure("nft", f"add rule ip faults input ip saddr {self.local.address} tcp flags == syn reject with tcp reset")
        yield
        self.heal()
