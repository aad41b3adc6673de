"""Runs each test with each library, and with the wrong clients that it must catch."""

import os

import pytest

from conformance.wrong_clients import WRONG_CLIENTS
from harness import libraries
from harness.cluster import Cluster
from harness.conformance import Lab
from harness.driver import check_exclusion
from harness.timing import say
from harness.wrong_client import WrongClient


def pytest_generate_tests(metafunc):
    if "library" not in metafunc.fixturenames:
        return
    test = metafunc.definition
    marks = [] if test.get_closest_marker("short") else [pytest.mark.nightly]
    excluded = {name for marker in test.iter_markers("not_for") for name in marker.args}
    names = [name for name in (["other"] if os.environ.get("CONFORMANCE_DRIVER") else libraries.NAMES) if name not in excluded]
    parameters = [pytest.param(name, marks=marks) for name in names]
    if (for_run := test.get_closest_marker("for_run")) and names != ["other"] and "run" not in excluded:
        parameters.append(
            pytest.param("run", id="leasehold_run", marks=[] if for_run.kwargs.get("is_short") else [pytest.mark.nightly])
        )
    for client in WRONG_CLIENTS:
        if test.name == f"test_{client.test}" and client.form in names:
            parameters.append(
                pytest.param(client, id=f"wrong-{client.name}", marks=[] if client.is_short else [pytest.mark.nightly])
            )
    metafunc.parametrize("library", parameters, indirect=True)


def wrong_client_of(item):
    library = item.callspec.params.get("library") if hasattr(item, "callspec") else None
    return library if isinstance(library, WrongClient) else None


def pytest_collection_modifyitems(items):
    """Removes the cases of a test that need not catch its wrong client."""

    def is_wanted(item):
        client = wrong_client_of(item)
        return not client or not client.case or item.callspec.id.replace(f"wrong-{client.name}", "").strip("-") == client.case

    items[:] = filter(is_wanted, items)


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Checks exclusion after every test. With a wrong client, the test or that check must fail."""
    lab, client, failure = pyfuncitem.funcargs.get("lab"), wrong_client_of(pyfuncitem), None
    try:
        yield
        if lab:
            check_exclusion(lab.drivers)
    except AssertionError as error:
        if not client:
            raise
        failure = error
    if client:
        client.check_caught(failure, lab.drivers)
        say(f"caught {client.name}: {failure}")
    return True


@pytest.fixture
def library(request, stage):
    if isinstance(request.param, WrongClient):
        return request.param.build(stage.directory)
    return libraries.library(request.param)


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    cluster = Cluster(module_stage, "shared", http=True)
    cluster.start()
    return cluster


@pytest.fixture
def lab(shared_cluster, stage, library):
    lab = Lab(stage, library, lambda: shared_cluster)
    yield lab
    lab.close()
