"""Runs the examples in the manual page and the README of the Python library."""

import os
import pathlib
import signal
import sys
import tomllib

import pytest

from harness import processes
from harness.examples import example
from harness.gateway import API, Caller, start_http
from harness.paths import PYTHON_CLIENT
from harness.python_client import environment
from harness.stage import Stage
from harness.timing import wait_for

#: Each example, and what it prints.
OUTPUTS = {
    "acquire": (example("python-acquire"), ["the token is current"]),
    "async-child": (example("python-async-child"), ["exit status 0"]),
    "async-leader": (example("python-async-leader"), ["leading with token"]),
    "watch": (example("python-watch"), ["held: []", "granted reports/daily\nreleased reports/daily"]),
    "uninterruptible": (example("python-uninterruptible"), ["solved"]),
    "start": (example("python-start"), ["writing invoice 2 with token"]),
    "start-async": (example("python-start-async"), ["working with token"]),
}


@pytest.fixture(scope="module")
def address(module_stage):
    return start_http(module_stage).nodes[1].http_address


@pytest.mark.parametrize(("code", "expected"), OUTPUTS.values(), ids=OUTPUTS)
def test_example_does_its_work_and_leaves_no_lease(address, stage, code, expected):
    output, errors = pathlib.Path(stage.directory, "output.log"), pathlib.Path(stage.directory, "errors.log")
    with open(output, "wb") as out, open(errors, "wb") as err:
        command = [sys.executable, "-B", "-W", "error", "-c", code]
        process = processes.start(command, stdout=out, stderr=err, env=environment(LEASEHOLD_ENDPOINTS=f"http://{address}"))
    wait_for(lambda: all(text in output.read_text() for text in expected), 30, f"the output {expected}")
    if "client.lead(" in code:
        process.terminate()
    assert (process.wait(timeout=30), errors.read_text()) == (0, ""), "exit status and errors"
    assert Caller(address).get(API + "leases")["leases"] == []


def test_cancelled_example_terminates_its_child(address: str, stage: Stage) -> None:
    code = example("python-async-child").replace('"0.2"', '"300"')
    output, errors = pathlib.Path(stage.directory, "output.log"), pathlib.Path(stage.directory, "errors.log")
    with open(output, "wb") as out, open(errors, "wb") as err:
        variables = environment(LEASEHOLD_ENDPOINTS=f"http://{address}")
        process = processes.start([sys.executable, "-B", "-c", code], stdout=out, stderr=err, env=variables)
    wait_for(lambda: output.read_text().endswith("\n"), 30, "the start of the child")
    # `asyncio.run` cancels its task. The child does not get this signal.
    process.send_signal(signal.SIGINT)
    assert process.wait(timeout=30) == -signal.SIGINT
    with pytest.raises(ProcessLookupError):
        os.kill(int(output.read_text().split()[1]), 0)
    assert "releasing" not in errors.read_text()
    assert Caller(address).get(API + "leases")["leases"] == []


def run_pytest(stage: Stage, source: str, **settings: str) -> str:
    """Runs tests with the plugin. Checks that they pass and leave no files, and returns the output."""
    folder = pathlib.Path(stage.directory)
    (folder / "test_program.py").write_text(source)
    (folder / "leasehold").symlink_to(stage.binary)
    (folder / "temporary").mkdir()
    plugin = tomllib.loads((PYTHON_CLIENT / "pyproject.toml").read_text())["project"]["entry-points"]["pytest11"]["leasehold"]
    variables = environment(os.environ["PYTHONPATH"], PATH=str(folder), TMPDIR=str(folder / "temporary"), **settings)
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-W", "error", "-p", plugin, "test_program.py"]
    status, output, error = processes.run(command, 90, cwd=folder, env=variables)
    assert status == 0, output + error
    assert not list((folder / "temporary").iterdir())
    return output


def test_tests_of_the_manual_pass_with_the_fixture_and_leave_no_files(stage):
    # The settings of another cluster must not reach the server or its clients.
    assert "3 passed" in run_pytest(stage, example("python-test"), LEASEHOLD_TLS="/missing")


EARLIER_CLIENT = """
import leasehold, pytest
client = leasehold.Client()

def run(client):
    return client.run_job("invoices", lambda lease: None, once_for="today").ran

def test_with_the_fixture(leasehold_server):
    with pytest.raises(leasehold.LeaseholdError, match="leasehold_server.client.*usage"):
        run(client)
    assert run(leasehold.Client())

def test_after_the_fixture():
    assert run(client)
"""


def test_fixture_keeps_an_earlier_client_from_the_cluster_of_the_environment(address: str, stage: Stage) -> None:
    assert "2 passed" in run_pytest(stage, EARLIER_CLIENT, LEASEHOLD_ENDPOINTS=f"http://{address}")
