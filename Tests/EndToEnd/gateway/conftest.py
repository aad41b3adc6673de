"""Fixtures for the tests of the HTTP interfaces."""

import concurrent.futures
import contextlib
import functools
import itertools
import shutil
import site

import pytest

from harness import packages
from harness.command_line import CommandLine
from harness.gateway import Caller, followers, start_http

_numbers = itertools.count()


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    """One node for the tests of a file that disturb nothing. A file overrides it for more nodes or other flags."""
    return start_http(module_stage)


@pytest.fixture(scope="module")
def address(shared_cluster):
    """The HTTP address of a follower of the shared cluster, or of its only node."""
    return (followers(shared_cluster) or shared_cluster.running)[0].http_address


@pytest.fixture(scope="module")
def other_address(shared_cluster, address):
    return next(node.http_address for node in shared_cluster.running if node.http_address != address)


@pytest.fixture(scope="module")
def admin(shared_cluster):
    """The command line of an administrator of the shared cluster."""
    return CommandLine(shared_cluster.binary, shared_cluster.endpoints, LEASEHOLD_TLS=shared_cluster.identity or "")


@pytest.fixture
def caller(address):
    return Caller(address)


@pytest.fixture
def name():
    """A name that no other test uses, not even as a prefix. It is valid in all three interfaces."""
    return f"name-{next(_numbers):04}"


@pytest.fixture(scope="module")
def background():
    """Threads for long waits, which then overlap with the other tests of a file.

    They must start no process, because the end of another test would kill it. They end with the nodes that they wait for.
    """
    pool = concurrent.futures.ThreadPoolExecutor(8)
    yield pool
    pool.shutdown(wait=False)


@pytest.fixture(scope="module")
def launch_browser():
    """Starts Chromium. It resolves all names below `.example` to this machine, as after DNS rebinding."""
    site.addsitedir(str(packages.installed("browser")))
    from playwright.sync_api import sync_playwright

    chromium = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)
    assert chromium, "a browser: install chromium"
    arguments = ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP *.example 127.0.0.1"]
    with sync_playwright() as playwright:
        yield functools.partial(playwright.chromium.launch, executable_path=chromium, args=arguments)


@pytest.fixture
def browser(launch_browser):
    with contextlib.closing(launch_browser()) as browser:
        yield browser
