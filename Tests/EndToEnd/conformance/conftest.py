"""Runs each test with each library, and with the wrong clients that it must catch."""

import os

import pytest

from harness import libraries
from harness.cluster import Cluster
from harness.conformance import Lab
from harness.driver import check_exclusion


def pytest_generate_tests(metafunc):
    if "library" not in metafunc.fixturenames:
        return
    test = metafunc.definition
    marks = [] if test.get_closest_marker("short") else [pytest.mark.nightly]
    excluded = {name for marker in test.iter_markers("not_for") for name in marker.args}
    names = ["other"] if os.environ.get("CONFORMANCE_DRIVER") else [name for name in libraries.NAMES if name not in excluded]
    metafunc.parametrize("library", [pytest.param(name, marks=marks) for name in names], indirect=True)


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem):
    """Checks exclusion after every test."""
    result = yield
    if lab := pyfuncitem.funcargs.get("lab"):
        check_exclusion(lab.drivers)
    return result


@pytest.fixture
def library(request):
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
