"""Runs the examples in the manual page and the README of the Python library."""

import os
import pathlib
import sys
import tomllib

import pytest

from harness import processes
from harness.gateway import API, Caller, start_http
from harness.manual import examples
from harness.paths import PYTHON_CLIENT
from harness.python_client import environment
from harness.timing import wait_for

#: What each example prints, by its heading, language and number.
OUTPUTS = {
    ("Acquire without a block", "python", 0): ["the token is current"],
    ("Use asyncio", "python", 0): ["leading with token"],
    ("Use asyncio", "python", 1): ["sending invoices\nsending reminders"],
    ("Read and watch", "python", 0): ["held: []", "granted reports/daily\nreleased reports/daily"],
    ("Stop work that cannot be interrupted", "python", 0): ["solved"],
    ("Start", "python", 0): ["writing invoice 2 with token"],
    ("Start", "python", 1): ["working with token"],
}
README = {key: code for key, code in examples(PYTHON_CLIENT / "README.md").items() if key[1] == "python"}
EXAMPLES = examples("clients/python.md") | README


@pytest.fixture(scope="module")
def address(module_stage):
    return start_http(module_stage).nodes[1].http_address


def test_every_example_is_run():
    assert set(EXAMPLES) == {*OUTPUTS, ("Test your code", "python", 0)}


@pytest.mark.parametrize("example", OUTPUTS, ids=lambda example: f"{example[0]} {example[2]}")
def test_example_does_its_work_and_leaves_no_lease(address, stage, example):
    output, errors = pathlib.Path(stage.directory, "output.log"), pathlib.Path(stage.directory, "errors.log")
    with open(output, "wb") as out, open(errors, "wb") as err:
        command = [sys.executable, "-B", "-W", "error", "-c", EXAMPLES[example]]
        process = processes.start(command, stdout=out, stderr=err, env=environment(LEASEHOLD_ENDPOINTS=f"http://{address}"))
    wait_for(lambda: all(text in output.read_text() for text in OUTPUTS[example]), 30, f"the output {OUTPUTS[example]}")
    if "client.lead(" in EXAMPLES[example]:
        process.terminate()
    assert (process.wait(timeout=30), errors.read_text()) == (0, ""), "exit status and errors"
    assert Caller(address).get(API + "leases")["leases"] == []


def test_tests_of_the_manual_pass_with_the_fixture_and_leave_no_files(stage):
    folder = pathlib.Path(stage.directory)
    (folder / "test_consumer.py").write_text(EXAMPLES["Test your code", "python", 0])
    (folder / "leasehold").symlink_to(stage.binary)
    (folder / "temporary").mkdir()
    plugin = tomllib.loads((PYTHON_CLIENT / "pyproject.toml").read_text())["project"]["entry-points"]["pytest11"]["leasehold"]
    # The settings of another cluster must not reach the server or its clients.
    variables = environment(
        os.environ["PYTHONPATH"], PATH=str(folder), TMPDIR=str(folder / "temporary"), LEASEHOLD_TLS="/missing"
    )
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-W", "error", "-p", plugin, "test_consumer.py"]
    status, output, error = processes.run(command, 90, cwd=folder, env=variables)
    assert status == 0 and "3 passed" in output, output + error
    assert not list((folder / "temporary").iterdir())
