"""Fake leases for unit tests, and a real server for integration tests."""

from ._fakes import FakeAsyncLease, FakeLease
from ._server import Server

__all__ = ["FakeAsyncLease", "FakeLease", "Server"]
