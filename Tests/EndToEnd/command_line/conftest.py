"""Fixtures for the tests of the command line."""

import pytest

from harness.command_line import CommandLine, Dev
from harness.ports import free_base


@pytest.fixture
def dev(stage):
    """`leasehold dev` with three nodes. Its home is the stage's directory, and `dev.line` is pointed at it."""
    base = free_base()
    dev = Dev(stage.binary, 3, base, stage.directory, "--port", str(base + 1))
    dev.base = base
    dev.line = CommandLine(stage.binary, dev.endpoints, HOME=stage.directory)
    yield dev
    if not stage.has_failed and dev.process.returncode is None:
        dev.stop()
