"""The occurrences of scheduled jobs."""

import json
import pathlib
from unittest import mock

import pytest

from leasehold import Client
from leasehold._options import job_options

VECTORS = json.loads((pathlib.Path(__file__).parents[2] / "occurrences.json").read_text())


@pytest.mark.parametrize("vector", VECTORS)
def test_occurrence_is_that_of_the_other_libraries(vector):
    with mock.patch("time.time", return_value=vector["instant"]):
        try:
            occurrence = job_options(vector["period"], None, vector["zone"], None, False).occurrence
        except ValueError:
            occurrence = None
    assert occurrence == vector["occurrence"]


@pytest.mark.parametrize(
    "keys", [{}, {"once_per": 60, "once_for": "x"}, {"once_for": "x", "zone": "UTC"}, {"once_per": "1h"}]
)
def test_unclear_occurrence_is_refused(keys):
    with pytest.raises(ValueError):
        Client().run_job("a", print, **keys)
