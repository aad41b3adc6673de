"""The release of an asyncio program waits for the executor calls and child processes that its cancelled work leaves running."""

import itertools
import os
import pathlib
import re
import signal
import sys
import time

import pytest

from harness import packages, paths, processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.fault_proxy import FaultProxy
from harness.python_client import environment
from harness.timing import wait_for

PROGRAM = paths.PROGRAMS / "python_executor_calls.py"
PACKAGES = ["uvloop==0.24.0", "asgiref==3.14.1"]
#: The TTL of the program in seconds, a step that outlasts it, and a step that outlasts the test.
TTL, STEP, ENDLESS = 2, 3, 300
TIMEOUT = 30
LOOPS = ["asyncio", "uvloop"]

_numbers = itertools.count(1)


@pytest.fixture(scope="module")
def cluster(module_stage) -> Cluster:
    cluster = Cluster(module_stage, "plain", nodes=1, http=True)
    cluster.start()
    return cluster


@pytest.fixture
def name(stage) -> str:
    """A lease of this test. The stage ends its programs."""
    return f"calls-{next(_numbers)}"


class Program:
    """A process of `python_executor_calls.py`."""

    def __init__(
        self,
        cluster: Cluster,
        name: str,
        seconds: float,
        loop: str = "asyncio",
        executor: str = "to_thread",
        work: str = "block",
        address: str | None = None,
    ) -> None:
        needs_packages = loop == "uvloop" or executor == "sync_to_async"
        folders = [packages.install("python-loops", PACKAGES)] if needs_packages else []
        variables = environment(*folders, LEASEHOLD_ENDPOINTS=f"http://{address or cluster.nodes[1].http_address}")
        self.name = name
        self._output = pathlib.Path(cluster.directory, f"program-{next(_numbers)}")
        self.log = self._output.with_suffix(".errors")
        command = [sys.executable, "-B", str(PROGRAM), loop, executor, work, name, str(seconds)]
        with open(self._output, "ab") as output, open(self.log, "ab") as log:
            self.process = processes.start(command, stdout=output, stderr=log, env=variables)

    def events(self, kind: str) -> dict[str, float]:
        """The time of this event for each lease."""
        lines = (line.split() for line in self._output.read_text().splitlines())
        return {name: float(at) for event, name, at in lines if event == kind}

    def time_of(self, kind: str, name: str | None = None) -> float:
        return wait_for(lambda: self.events(kind).get(name or self.name), TIMEOUT, f"the event {kind}")


def queue_successor(cluster: Cluster, holder: Program) -> Program:
    holder.time_of("begin")
    successor, line = Program(cluster, holder.name, ENDLESS), CommandLine(cluster.binary, cluster.endpoints)
    wait_for(lambda: line.value(None, "get", holder.name)["waiter_count"], TIMEOUT, "the claim of the successor")
    return successor


def end_reason(cluster: Cluster, name: str) -> str:
    return CommandLine(cluster.binary, cluster.endpoints).value(None, "history", name)[-1]["reason"]


def check_handover(cluster: Cluster, holder: Program, successor: Program, name: str) -> None:
    cancelled_at, ended_at = holder.time_of("cancelled", name), holder.time_of("end", name)
    assert cancelled_at < ended_at, "the task was not cancelled during its step"
    assert successor.time_of("begin", name) > ended_at, "the successor has worked beside the step"
    assert end_reason(cluster, name) == "released"


def test_cancelled_block_keeps_its_lease_until_the_step_returns(cluster: Cluster, name: str) -> None:
    holder = Program(cluster, name, STEP)
    holder.time_of("begin")
    holder.process.send_signal(signal.SIGHUP)
    check_handover(cluster, holder, Program(cluster, name, ENDLESS), name)


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("executor", ["to_thread", "threads", "processes", "sync_to_async", "shielded", "child"])
def test_rebalance_waits_for_the_step(cluster: Cluster, name: str, loop: str, executor: str) -> None:
    owner = Program(cluster, name, 3 * TTL + 1, loop, executor, "partitions")
    wait_for(lambda: len(owner.events("begin")) == 2, TIMEOUT, "the steps of both partitions")
    newcomer = Program(cluster, name, ENDLESS, work="partitions")
    (moved,) = wait_for(lambda: owner.events("cancelled"), TIMEOUT, "the rebalance")
    check_handover(cluster, owner, newcomer, moved)
    assert owner.log.read_text() == ""
    owner.process.terminate()
    assert owner.process.wait(TIMEOUT) == 0


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("executor", ["to_thread", "threads", "processes", "daemon"])
@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2], ids=["close", "return", "exit"])
def test_end_of_the_program_releases_after_the_step(cluster: Cluster, name: str, loop: str, executor: str, number: int) -> None:
    holder = Program(cluster, name, STEP, loop, executor)
    holder.time_of("begin")
    holder.process.send_signal(number)
    check_handover(cluster, holder, Program(cluster, name, ENDLESS), name)
    assert (holder.process.wait(TIMEOUT), holder.log.read_text()) == (0, "")
    if number == signal.SIGTERM:
        assert holder.time_of("closed") > holder.time_of("end"), "close has not waited for the step"


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
def test_close_releases_after_the_child(cluster: Cluster, name: str, loop: str) -> None:
    holder = Program(cluster, name, STEP, loop, "child")
    holder.time_of("begin")
    holder.process.terminate()
    check_handover(cluster, holder, Program(cluster, name, ENDLESS), name)
    assert (holder.process.wait(TIMEOUT), holder.log.read_text()) == (0, "")


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
def test_endless_child_delays_the_release_by_ten_seconds_and_causes_no_exit(cluster: Cluster, name: str, loop: str) -> None:
    holder = Program(cluster, name, ENDLESS, loop, "child", "exiting")
    successor = queue_successor(cluster, holder)
    holder.process.send_signal(signal.SIGHUP)
    assert successor.time_of("begin") - holder.time_of("cancelled") >= 10
    assert end_reason(cluster, name) == "released"
    warning = wait_for(lambda: re.search(r"the child process (\d+)", holder.log.read_text()), TIMEOUT, "the warning")
    # This fails if the child has ended.
    os.kill(int(warning[1]), signal.SIGKILL)
    holder.process.terminate()
    assert holder.process.wait(TIMEOUT) == 0


@pytest.mark.nightly
def test_endless_step_of_a_daemon_thread_does_not_keep_the_process_alive(cluster: Cluster, name: str) -> None:
    holder = Program(cluster, name, ENDLESS, executor="daemon")
    successor = queue_successor(cluster, holder)
    holder.process.send_signal(signal.SIGUSR1)
    assert holder.process.wait(15) == 0
    assert not successor.events("begin"), "the successor has worked beside the step"
    successor.time_of("begin")
    assert end_reason(cluster, name) == "expired"


def start_waiting_release(cluster: Cluster, name: str, loop: str, address: str | None = None) -> tuple[Program, Program]:
    """Returns a holder whose block has ended more than a TTL ago, and its successor. A loss ends the holder."""
    holder = Program(cluster, name, ENDLESS, loop, work="exiting", address=address)
    successor = queue_successor(cluster, holder)
    holder.process.send_signal(signal.SIGHUP)
    holder.time_of("cancelled")
    time.sleep(TTL + 0.5)
    assert holder.process.poll() is None and not successor.events("begin"), "the lease was not renewed for the step"
    return holder, successor


def check_ended_before_successor(cluster: Cluster, holder: Program, successor: Program, statuses: list[int]) -> None:
    def has_ended() -> bool:
        has_begun = bool(successor.events("begin"))
        status = holder.process.poll()
        assert status is not None or not has_begun, "the successor has worked beside the step"
        return status is not None

    wait_for(has_ended, TIMEOUT, "the end of the holder", interval=0.002)
    assert holder.process.returncode in statuses
    successor.time_of("begin")
    assert end_reason(cluster, holder.name) == "expired"


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_successor_follows_a_holder_that_fails_while_its_release_waits(
    cluster: Cluster, name: str, loop: str, number: int
) -> None:
    holder, successor = start_waiting_release(cluster, name, loop)
    holder.process.send_signal(number)
    # A kernel timer kills the frozen process.
    check_ended_before_successor(cluster, holder, successor, [-signal.SIGKILL])


@pytest.mark.nightly
@pytest.mark.parametrize("loop", LOOPS)
def test_loss_policy_ends_a_holder_that_is_cut_off_while_its_release_waits(cluster: Cluster, name: str, loop: str) -> None:
    proxy = FaultProxy("127.0.0.2", cluster, is_native=False)
    try:
        holder, successor = start_waiting_release(cluster, name, loop, proxy.addresses[0])
        proxy.silence()
        check_ended_before_successor(cluster, holder, successor, [79, -signal.SIGKILL])
    finally:
        proxy.close()
