"""Fixtures and hooks for all end-to-end tests. README.md says how to run and write them."""

import fcntl
import os
import random
import re
import shutil
import signal
import subprocess

import pytest

pytest.register_assert_rewrite("harness")

from harness import network, ports  # noqa: E402
from harness.cluster import Cluster  # noqa: E402
from harness.command_line import CommandLine  # noqa: E402
from harness.paths import BUILD, TESTS  # noqa: E402
from harness.stage import Stage  # noqa: E402

#: Parallel workers inherit it.
SEED = os.environ.setdefault("END_TO_END_SEED", str(random.getrandbits(32)))
_open_stages = []
_lock = os.open(__file__, os.O_RDONLY)


def pytest_configure():
    """Lets the programs under test receive the signals that nohup or a shell's background job ignores."""
    # A child inherits that a signal is ignored, but it does not inherit a handler.
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        if signal.getsignal(number) == signal.SIG_IGN:
            signal.signal(number, lambda *_: None)


def pytest_report_header():
    return f"END_TO_END_SEED={SEED}"


def pytest_sessionstart(session):
    """Builds the programs, unless LEASEHOLD names a binary. This happens before the workers start, and they inherit the name."""
    if session.config.option.collectonly:
        return
    if named := os.environ.get("LEASEHOLD"):
        if not shutil.which(os.path.abspath(named)):
            raise pytest.UsageError(f"LEASEHOLD names {named}, which is not a program")
        return
    configuration = os.environ.get("END_TO_END_BUILD", "release")
    if subprocess.run([TESTS / "build", configuration]).returncode != 0:
        pytest.exit("the build failed")
    os.environ["LEASEHOLD"] = str(BUILD / configuration / "leasehold")


def pytest_terminal_summary(terminalreporter, exitstatus):
    if exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED:
        terminalreporter.write_line("No test matches. Nightly tests run only with -m nightly.")


def is_alone(item):
    return item.get_closest_marker("alone") is not None


def select_part(config, items, part):
    """Keeps every Nth file for the part K/N. The tests of a file stay together, because they can share a cluster."""
    match = re.fullmatch(r"(\d+)/(\d+)", part)
    if not match or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"END_TO_END_PART is {part}: expected a part and their number, such as 1/4")
    # The list comes from the checkout, so all jobs agree on it even if they collect different tests.
    files = sorted(TESTS.rglob("test_*.py"))
    others = set(files) - set(files[int(match[1]) - 1 :: int(match[2])])
    config.hook.pytest_deselected(items=[item for item in items if item.path.resolve() in others])
    items[:] = [item for item in items if item.path.resolve() not in others]


# This hook runs after the selection with -m, so that a nightly test does not move its whole file to the end in CI.
@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if part := os.environ.get("END_TO_END_PART"):
        select_part(config, items, part)
    # A test that runs alone waits until the other workers are idle, so it comes last. Workers take whole files.
    last_files = {item.path for item in items if is_alone(item)}
    items.sort(key=lambda item: (item.path in last_files, item.path, is_alone(item)))


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item, nextitem):
    """Seeds the random choices of a test, and lets no other test run beside one that is marked `alone`."""
    random.seed(f"{SEED} {item.nodeid}")
    # The wait for the lock does not count towards the test's timeout.
    fcntl.flock(_lock, fcntl.LOCK_EX if is_alone(item) else fcntl.LOCK_SH)
    try:
        return (yield)
    finally:
        # The shared clusters and threads of a file keep running between its tests, so the worker keeps the lock.
        if nextitem is None or (nextitem.path, is_alone(nextitem)) != (item.path, is_alone(item)):
            fcntl.flock(_lock, fcntl.LOCK_UN)


def pytest_sessionfinish():
    # With -x, a worker stops within a file, and its process waits for the other workers.
    fcntl.flock(_lock, fcntl.LOCK_UN)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """Adds the seed and the nodes' logs to the report of a failure."""
    report = yield
    if report.failed:
        report.sections.append(("To repeat the random choices", f"END_TO_END_SEED={SEED}"))
        for stage in _open_stages:
            stage.has_failed = True
            report.sections += stage.logs().items()
    return report


@pytest.fixture(scope="session", autouse=True)
def port_range():
    with ports.reserved_range():
        yield


@pytest.fixture(scope="session")
def binary():
    """The path of `leasehold`. The examples and the worker are beside it."""
    return os.path.abspath(os.environ["LEASEHOLD"])


def open_stage(request, binary):
    stage = Stage(binary, on_disk=any(request.node.get_closest_marker(name) for name in ("disk", "nightly")))
    _open_stages.append(stage)
    yield stage
    _open_stages.remove(stage)
    stage.close()


@pytest.fixture
def stage(request, binary):
    """A directory for one test. Its clusters must stop cleanly afterwards, and its other processes are killed."""
    yield from open_stage(request, binary)


@pytest.fixture(scope="module")
def module_stage(request, binary):
    """A stage for what the tests of one file share. They must not restart its nodes."""
    yield from open_stage(request, binary)


@pytest.fixture
def cluster(stage):
    """Three new nodes with a leader, which also serve HTTP."""
    cluster = Cluster(stage, "cluster", http=True)
    cluster.start()
    return cluster


@pytest.fixture
def line(cluster):
    """The command line, pointed at `cluster`."""
    return CommandLine(cluster.binary, cluster.endpoints)


@pytest.fixture
def namespace(stage):
    """Moves the test into a network namespace of its own. Name it before the fixtures that start nodes."""
    if not network.is_available() or not shutil.which("nft"):
        pytest.skip("needs iproute2, nftables and the right to create network namespaces")
    with network.isolated():
        yield


@pytest.fixture
def lan(namespace):
    """Machines on one bridge, between which the test can drop packets."""
    return network.LAN()
