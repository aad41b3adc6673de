"""Fixtures for all attacks."""

import resource

import pytest


@pytest.fixture(scope="module", autouse=True)
def many_files():
    """Lets the tests open thousands of connections."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    yield
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
