"""The results of lists, which are created without their initializers."""

import dataclasses
import json
import pickle

import pytest

from leasehold import Holder, LeaseStatus
from leasehold._core import calls
from leasehold._core.messages import PARSE_ERRORS, Response

HOLDER = {"holder": "h", "token": "7", "claim": "c6", "value": "v", "remaining_ms": 1500, "granted_at_ms": 2000}
LEASE = {"name": "a", "holders": [HOLDER], "waiter_count": 2, "record_version": "5", "index": 9}


def parse_page(leases):
    body = json.dumps({"leases": leases, "next": None}).encode()
    return calls.list_leases("").parse(Response(200, {}, body))[0]


def test_listed_leases_behave_like_constructed_ones():
    holder = Holder("h", 7, "c6", b"v", 1.5, granted_at=2.0)
    expected = [LeaseStatus("a", (holder,), 2, 5, "9"), LeaseStatus("b", (), 2, 5, "9")]
    leases = parse_page([LEASE, {**LEASE, "name": "b", "holders": []}])
    assert leases == pickle.loads(pickle.dumps(leases)) == expected
    assert vars(leases[0]) == vars(expected[0])
    assert vars(leases[0].holders[0]) == vars(holder)
    with pytest.raises(dataclasses.FrozenInstanceError):
        leases[0].name = "c"


@pytest.mark.parametrize("leases", [None, "a", {"a": LEASE}, [LEASE, None], [{**LEASE, "holders": [{"holder": "h"}]}]])
def test_a_malformed_page_is_refused(leases):
    with pytest.raises(PARSE_ERRORS):
        parse_page(leases)
