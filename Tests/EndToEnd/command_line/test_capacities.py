"""Readers, writers and semaphores on the command line. Runs the examples of the manual."""

import json
import os
import re

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.deployment import succeed
from harness.examples import example
from harness.timing import wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "capacities", nodes=1)
    cluster.start()
    return cluster


@pytest.fixture
def run_example(stage, line):
    """Runs an example, and returns its output."""
    os.symlink(stage.binary, f"{stage.directory}/leasehold")
    environment = dict(line.environment, PATH=f"{stage.directory}:{os.environ['PATH']}")
    return lambda code: succeed(["bash", "-ec", code], 60, env=environment)


def capacities(line, name):
    return [holder["capacity"] for holder in line.value(None, "get", name)["holders"]]


def test_readers_hold_together_and_exclude_a_writer(line, run_example):
    output = run_example(example("shared-lock"))
    assert re.findall(r"^(\w+) +\d+ +c\d+ +shared ", output, re.MULTILINE) == ["report", "export"], output
    assert output.endswith("exit 75\n"), output
    assert capacities(line, "catalog") == ["shared", "shared"]


def test_semaphore_grows_when_the_last_old_claim_has_ended(line, run_example):
    run_example(example("semaphore-resize"))
    assert capacities(line, "databases/orders") == [5, 5]


def test_check_reports_the_capacity_of_a_current_token(line):
    for flags, capacity in ((["--shared"], "shared"), ([], 1)):
        tenure = line.value(None, "acquire", "checked", "--ttl", "10m", *flags)
        assert line.value(None, "check", "checked", "--token", tenure["token"])["capacity"] == capacity
        line.value(None, "release", "checked", "--claim", tenure["claim"])
        status, output, error = line.run("check", "checked", "--token", tenure["token"], "-o", "json")
        assert (status, json.loads(output)["capacity"]) == (79, None) and "(stale_token)" in error


def test_watch_of_holders_lists_all_of_them(line):
    tokens = [line.value(None, "acquire", "watched", "--ttl", "10m", "--shared")["token"] for _ in range(2)]
    words = ("watch", "watched", "--holders", "--count", "1")
    assert [holder["token"] for holder in line.value(None, *words)["holders"]] == tokens
    assert re.findall(r"token (\d+)", line.table(*words)) == tokens


def test_waiting_writer_holds_back_readers_and_gets_the_lease_after_the_last_one(line):
    first, second = (line.value(None, "acquire", "queued", "--ttl", "10m", "--shared")["claim"] for _ in range(2))
    writer = processes.start([line.binary, "acquire", "queued", "--ttl", "10m", "--wait", "forever"], env=line.environment)
    [waiter] = wait_for(lambda: line.value(None, "get", "queued", "--wide")["queue"], 30, "the waiting writer")
    assert waiter["capacity"] == 1
    error = line.failure(75, "held", "acquire", "queued", "--shared", keys=["name", "holder", "token", "remaining_ms"])
    assert error["message"].startswith(f"{waiter['holder']} waits for queued")
    line.failure(79, "transfer_refused", "transfer", "queued", "--claim", first, "--to", waiter["claim"])
    for claim in (first, second):
        line.value(None, "release", "queued", "--claim", claim)
    assert (writer.wait(30), capacities(line, "queued")) == (0, [1])
