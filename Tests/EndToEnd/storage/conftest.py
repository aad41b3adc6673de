"""Fixtures for the tests of storage."""

import os

import pytest

from harness import loop_volumes


class Leases:
    """Leases that a cluster must not lose."""

    def __init__(self):
        self.held = {}

    def acquire(self, cluster, count):
        """Acquires more leases, one after the other, so that each has its own batch in the leader's journal."""
        client = cluster.client(timeout=30)
        for _ in range(count):
            name = f"disk/{len(self.held):02}"
            self.held[name] = client.acquire(name, 3600, value=os.urandom(24))[:2]

    def check(self, cluster, what):
        """Checks that every lease is still held under its token."""
        leases = cluster.client(timeout=30).list("disk/")
        for name, (claim, token) in self.held.items():
            holders = [(holder["claim"], holder["token"]) for holder in leases.get(name, {"holders": []})["holders"]]
            assert holders == [(claim, token)], f"holder of {name} {what}"


@pytest.fixture
def leases():
    return Leases()


@pytest.fixture
def private_mounts(stage):
    """Lets the test create loop volumes. They disappear when the stage has ended its processes."""
    if not loop_volumes.is_available():
        pytest.skip("needs the right to mount a loop device")
    with loop_volumes.private_mounts():
        yield
