"""Ports for clusters. Each pytest process has a range of its own, so that tests and whole runs can run in parallel."""

import contextlib
import itertools
import socket

#: Below the ports that Linux assigns to outgoing connections, which begin at 32,768.
_RANGES = [range(first, first + 1500) for first in range(9000, 31000, 1500)]
_bases = None


@contextlib.contextmanager
def reserved_range():
    """Reserves a range. The reservation is an abstract Unix socket, which the kernel frees when the process ends."""
    global _bases
    with socket.socket(socket.AF_UNIX) as reservation:
        for ports in _RANGES:
            try:
                reservation.bind(f"\0leasehold-tests-{ports.start}")
            except OSError:
                continue
            _bases = itertools.cycle([hundred + ten for hundred in ports[::300] for ten in range(0, 100, 10)])
            yield
            return
    raise RuntimeError(f"all {len(_RANGES)} port ranges are in use; run fewer tests at a time")


def free_base():
    """Returns an unused base port. It returns the same one again only after 49 others.

    Clients connect at the base plus the node's ID, other nodes at 100 more, and HTTP clients at 200 more.
    """
    for base in itertools.islice(_bases, 50):
        if all(_is_free(base + offset + node) for offset in (0, 100, 200) for node in range(1, 10)):
            return base
    raise RuntimeError("all ports of this process are in use")


def _is_free(port):
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True
