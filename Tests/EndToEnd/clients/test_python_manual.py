"""Runs the examples in the manual page and the README of the Python library."""

import pathlib
import sys

import pytest

from harness import processes
from harness.gateway import API, Caller, start_http
from harness.paths import PYTHON_CLIENT
from harness.python_client import environment, examples
from harness.timing import wait_for

#: What each example prints, by its heading and its number there. The example for FastAPI runs in test_python_servers.py.
OUTPUTS = {
    ("Elect a leader", 0): ["leading with token"],
    ("Elect a leader", 1): ["leading with token"],
    ("Hold a lease", 0): ["writing invoice 2 with token"],
    ("Hold a lease", 1): ["shipping part 1", "shipping part 2"],
    ("Readers and semaphores", 0): ["2 readers", "one of five permits"],
    ("Hold several leases", 0): ["copying from volumes/main to volumes/new"],
    ("Save progress", 0): ["saved 100"],
    ("Consume partitions", 0): [f"partition {number} is at 1\n" for number in range(6)],
    ("Register and find services", 0): ["members: ['10.0.0.7:8080']"],
    ("Read and watch", 0): ["held: []", "granted reports/daily\nreleased reports/daily"],
    ("Stop work that cannot be interrupted", 0): ["solved"],
    ("Start", 0): ["writing invoice 2 with token"],
    ("Start", 1): ["working with token"],
}
EXAMPLES = examples() | examples(PYTHON_CLIENT / "README.md")


@pytest.fixture(scope="module")
def address(module_stage):
    return start_http(module_stage).nodes[1].http_address


def test_every_example_is_run_and_the_singleton_worker_is_short():
    assert set(EXAMPLES) == {*OUTPUTS, ("Use asyncio", 0)}
    assert len(EXAMPLES["Elect a leader", 0].splitlines()) <= 12


@pytest.mark.parametrize("example", OUTPUTS, ids=lambda example: f"{example[0]} {example[1]}")
def test_example_does_its_work_and_leaves_no_lease(address, stage, example):
    output, errors = pathlib.Path(stage.directory, "output.log"), pathlib.Path(stage.directory, "errors.log")
    with open(output, "wb") as out, open(errors, "wb") as err:
        command = [sys.executable, "-B", "-W", "error", "-c", EXAMPLES[example]]
        process = processes.start(command, stdout=out, stderr=err, env=environment(LEASE_HTTP_ENDPOINTS=address))
    wait_for(lambda: all(text in output.read_text() for text in OUTPUTS[example]), 30, f"the output {OUTPUTS[example]}")
    if "SIGTERM" in EXAMPLES[example]:
        process.terminate()
    assert (process.wait(timeout=30), errors.read_text()) == (0, ""), "exit status and errors"
    assert Caller(address).get(API + "leases")["leases"] == []
    if example[0] in ("Save progress", "Consume partitions"):
        prefix, count = ("imports/", 1) if example[0] == "Save progress" else ("events/", 6)
        assert len(Caller(address).get(f"{API}records?prefix={prefix}")["records"]) == count
