"""A network namespace for scenarios that need addresses beyond loopback, or packet loss. No packet leaves it."""
import contextlib
import ctypes
import os
import shutil

import processes
from proof import expect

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
        expect(_library.unshare(_CLONE_NEWNET) == 0, f"no network namespace: {os.strerror(ctypes.get_errno())}")
        configure("ip", "link", "set", "lo", "up")
        configure("ip", "address", "add", f"{ADDRESS}/32", "dev", "lo")
        yield
    finally:
        _library.setns(original, _CLONE_NEWNET)
        os.close(original)


def configure(*command):
    """Runs a command that changes the network."""
    status, _, error = processes.run(list(command), 10)
    expect(status == 0, f"{' '.join(command)} failed: {error}")
