"""A network namespace for tests that need addresses beyond loopback, or packet loss. No packet leaves it."""

import contextlib
import ctypes
import os
import pathlib
import shutil
import socket

from harness import processes
from harness.timing import wait_for

#: An address of the namespace that is not a loopback address (RFC 5737).
ADDRESS = "192.0.2.1"

_CLONE_NEWNET = 0x40000000
_library = ctypes.CDLL(None, use_errno=True)


def is_available():
    """Whether this user can create a network namespace."""
    return bool(shutil.which("ip") and shutil.which("unshare")) and processes.run(["unshare", "-n", "true"], 5)[0] == 0


@contextlib.contextmanager
def isolated():
    """Moves this thread into a new network namespace, together with the threads and processes that it starts."""
    original = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        assert _library.unshare(_CLONE_NEWNET) == 0, f"no network namespace: {os.strerror(ctypes.get_errno())}"
        configure("ip", "link", "set", "lo", "up")
        configure("ip", "address", "add", f"{ADDRESS}/32", "dev", "lo")
        yield
    finally:
        _library.setns(original, _CLONE_NEWNET)
        os.close(original)


def configure(*command):
    """Runs a command that changes the network."""
    status, _, error = processes.run(list(command), 10)
    assert status == 0, f"{' '.join(command)} failed: {error}"


class Machine:
    """A network namespace with one address in a `LAN`. `prefix` is the command that runs a program there."""

    def __init__(self, address, prefix=(), pid=None):
        self.address, self.prefix = address, list(prefix)
        #: The process that owns the namespace.
        self.pid = pid

    def configure(self, *command):
        configure(*self.prefix, *command)


class LAN:
    """Machines with the addresses 10.0.0.x on one bridge. Create it inside `isolated()`."""

    def __init__(self):
        #: The machine of the calling thread.
        self.local = Machine("10.0.0.254")
        self.machines = []
        self._unplugged = []
        # Without an address of its own, the bridge would take that of a port, and change it when the port is unplugged.
        configure("ip", "link", "add", "lan", "address", "02:00:00:00:00:fe", "type", "bridge")
        self._connect(self.local)

    @staticmethod
    def is_available():
        return bool(shutil.which("nft") and shutil.which("nsenter")) and is_available()

    def add(self):
        """Returns a new machine. The first has the address 10.0.0.1."""
        number, own = len(self.machines), os.readlink("/proc/thread-self/ns/net")
        # The namespace exists as long as this process.
        pid = processes.start(["unshare", "--net", "sleep", "infinity"]).pid
        wait_for(lambda: os.readlink(f"/proc/{pid}/ns/net") != own, 10, "a network namespace")
        machine = Machine(f"10.0.0.{number}", ["nsenter", f"--net=/proc/{pid}/ns/net"], pid)
        configure("ip", "link", "add", f"port{number}", "type", "veth", "peer", "name", "lan", "netns", str(pid))
        configure("ip", "link", "set", f"port{number}", "master", "lan", "up")
        machine.configure("ip", "link", "set", "lo", "up")
        self._connect(machine)
        return machine

    def _connect(self, machine):
        machine.configure("ip", "address", "add", f"{machine.address}/24", "dev", "lan")
        machine.configure("ip", "link", "set", "lan", "up")
        machine.configure("nft", "table ip faults { chain input { type filter hook input priority 0; }; }")
        self.machines.append(machine)

    def drop(self, senders, receivers):
        """Loses all packets in one direction. The receivers drop them, so that no sender gets an error."""
        for receiver in receivers:
            addresses = ", ".join(sender.address for sender in senders if sender is not receiver)
            if addresses:
                receiver.configure("nft", f"add rule ip faults input ip saddr {{ {addresses} }} drop")

    def separate(self, some, others):
        """Loses all packets between two groups of machines."""
        self.drop(some, others)
        self.drop(others, some)

    def unplug(self, machine):
        """Loses all packets from and to a machine, in one step. As on a real network, a dial fails only when ARP does."""
        self._unplugged.append(f"port{self.machines.index(machine)}")
        configure("ip", "link", "set", self._unplugged[-1], "nomaster")

    def heal(self):
        while self._unplugged:
            configure("ip", "link", "set", self._unplugged.pop(), "master", "lan")
        for machine in self.machines:
            machine.configure("nft", "flush chain ip faults input")


class Names:
    """Host names for the programs that `prefix` starts. An `outage` needs `isolated()`, where no name server runs."""

    def __init__(self, directory, *lines):
        self._hosts, resolver = pathlib.Path(directory, "hosts"), pathlib.Path(directory, "resolv.conf")
        self.set(*lines)
        resolver.write_text("nameserver 127.0.0.1\n")
        script = f'mount --bind {self._hosts} /etc/hosts; mount --bind {resolver} /etc/resolv.conf; exec "$@"'
        self.prefix = ["unshare", "--mount", "sh", "-ec", script, "sh"]

    def set(self, *lines):
        """Replaces the lines of the file `hosts`."""
        self._hosts.write_text("".join(f"{line}\n" for line in ("127.0.0.1 localhost", *lines)))

    @contextlib.contextmanager
    def outage(self, is_silent):
        """Removes all names. The name server refuses queries, or never answers them."""
        with socket.socket(type=socket.SOCK_DGRAM) as server:
            if is_silent:
                server.bind(("127.0.0.1", 53))
            self.set()
            yield
