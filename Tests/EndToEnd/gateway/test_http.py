"""The routes of the HTTP interface, with the client of Python's standard library."""

import concurrent.futures
import json
import urllib.parse

import pytest

from harness.gateway import API, Caller, exchange, start_http
from harness.timing import boot_time, wait_for

LEASE = ["name", "claim", "token", "holder", "ttl_ms", "valid_ms_from_request"]


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


@pytest.fixture
def lease(caller, name):
    return caller.post("acquire", name=f"{name}/a b", ttl="10m", holder="python", value="é🙂")


@pytest.fixture
def claim(lease):
    return {"name": lease["name"], "claim": lease["claim"]}


def test_validity_of_an_acquire_counts_from_its_request(caller, name):
    sent = boot_time()
    lease = caller.post("acquire", name=name, ttl="60s")
    took = (boot_time() - sent) * 1000
    assert list(lease) == LEASE + ["record"], "keys of an acquire"
    assert 50_000 < lease["valid_ms_from_request"] <= 60_000 + took, f"validity of 60 s: {lease}"


def test_acquire_without_a_ttl_is_refused(caller, name):
    error = caller.post("acquire", 400, name=name)
    assert error["error"] == "usage" and "'ttl'" in error["message"], error
    assert caller.get(f"{API}lease/{name}")["holders"] == [], "holders after the refusal"


def test_acquire_of_a_held_lease_names_the_holder(caller, lease):
    held = caller.post("acquire", 409, name=lease["name"], ttl="15s")
    assert (held["error"], held["holder"], held["token"]) == ("held", "python", lease["token"]), "error"


def test_renewal_keeps_the_token(caller, lease, claim):
    renewed = caller.post("renew", **claim)
    assert (list(renewed), renewed["token"]) == ([key for key in LEASE if key != "holder"], lease["token"]), (
        "keys and token of a renewal"
    )


def test_renewal_of_several_claims_has_a_result_for_each(caller, lease, claim):
    many = caller.post("renew-batch", claims=[claim, claim | {"claim": "c999999"}])["claims"]
    assert (many[0]["token"], many[1]["error"]) == (lease["token"], "claim_unknown"), "results of a list"


@pytest.mark.parametrize("slash", ["/", "%2F"], ids=["plain", "encoded"])
def test_name_in_a_path_can_contain_a_slash(caller, name, lease, slash):
    holder = caller.get(f"{API}lease/{name}{slash}a%20b")["holders"][0]
    assert (holder["claim"], holder["value"]) == (lease["claim"], "é🙂"), "claim and value"


def test_list_has_the_leases_with_a_prefix(caller, name, lease):
    caller.post("acquire", name=f"{name}-outside", ttl="15s")
    listed = caller.get(f"{API}leases?prefix={name}/&limit=5")
    assert ([found["name"] for found in listed["leases"]], listed["next"]) == ([lease["name"]], None), "list"


def test_check_confirms_the_current_token(caller, lease):
    assert caller.post("check", name=lease["name"], token=lease["token"])["current"] is True, "check"


def test_check_refuses_a_stale_token(caller, lease):
    error = caller.post("check", 409, name=lease["name"], token="1")
    assert (error["error"], error["token"], error["newest"]) == ("stale_token", "1", lease["token"])


def test_readers_share_a_lease_and_check_reports_their_capacity(caller, name):
    tokens = [caller.post("acquire", name=name, ttl="10m", capacity="shared")["token"] for _ in range(2)]
    assert [caller.post("check", name=name, token=token)["capacity"] for token in tokens] == ["shared"] * 2
    assert caller.post("acquire", 409, name=name, ttl="15s")["error"] == "held", "a writer"
    assert caller.post("acquire", 409, name=name, ttl="15s", capacity="unlimited")["error"] == "capacity_mismatch", "a member"


def test_release_ends_the_claim_and_appears_in_the_history(caller, name, claim):
    assert caller.post("release", **claim)["released"] is True, "release"
    assert caller.post("renew", 410, **claim)["reason"] == "released", "reason after the release"
    assert caller.get(f"{API}history/{name}/a%20b")["tenures"][0]["holder"] == "python", "holder in the history"


def test_status_has_the_role_of_each_node(caller):
    def roles():
        return sorted(str(node.get("role")) for node in caller.get(f"{API}status")["nodes"])

    wait_for(lambda: roles() == ["follower", "follower", "leader"], 20, "roles")


def test_interface_serves_its_description(caller):
    assert caller.get(f"{API}openapi.json")["openapi"] == "3.1.0", "version of the description"


def test_every_route_takes_the_name_as_a_parameter(caller):
    name = "/odd//../a?b&c=d+e%"
    query = "?name=" + urllib.parse.quote(name, safe="")
    claim = caller.post("acquire", name=name, ttl="10m", value="here")["claim"]
    assert caller.get(f"{API}lease{query}")["holders"][0]["claim"] == claim, "holder"
    assert [member["value"] for member in caller.get(f"{API}members{query}")["members"]] == ["here"], "members"
    written = caller.ask("PUT", f"{API}record{query}", 1, Leasehold_Claim=claim, If_None_Match="*")[1]
    assert (written["name"], caller.get(f"{API}record{query}")) == (name, "1"), "name and content of the record"
    assert caller.ask("DELETE", f"{API}record{query}", Leasehold_Claim=claim, If_Match="*")[0] == 200, "deletion"
    caller.post("release", name=name, claim=claim)
    assert caller.get(f"{API}history{query}")["tenures"][0]["claim"] == claim, "past holder"


def test_duration_can_have_several_units(caller, name):
    claim = caller.post("acquire", name=name, ttl="1m30s", wait="7d")["claim"]
    assert caller.post("renew", name=name, claim=claim)["ttl_ms"] == 90_000, "TTL of 1m30s"


def test_duration_is_accepted_as_responses_have_it(caller, name):
    assert caller.post("acquire", name=name, ttl_ms=61_500)["ttl_ms"] == 61_500
    assert caller.ask("PUT", f"{API}record/{name}-free?ttl_ms=90000", 1, If_None_Match="*")[0] == 200
    assert caller.get(f"{API}records?prefix={name}")["records"][0]["ttl_ms"] == 90_000


@pytest.mark.parametrize("path", ["leases", "records"])
def test_list_takes_no_name(caller, path):
    assert caller.get(f"{API}{path}?name=a", 400)["error"] == "usage"


def test_duration_can_have_a_fraction(caller, name):
    assert caller.post("acquire", name=name, ttl="61.5s")["ttl_ms"] == 61_500, "TTL of 61.5s"


def test_concurrent_requests_all_get_their_answers(address):
    """The requests need one, two and three answers of the cluster."""
    paths = ["history/a", "lease/a?details=true", "leases?stale=true", "status"]

    def ask(path):
        caller = Caller(address)
        for _ in range(50):
            caller.get(API + path)
        return path

    with concurrent.futures.ThreadPoolExecutor(2 * len(paths)) as pool:
        assert list(pool.map(ask, paths * 2)) == paths * 2, "callers whose requests were all answered"


def test_pipelined_requests_are_answered_in_order(address):
    count = 200
    one = "GET {}lease/n{} HTTP/1.1\r\nHost: localhost\r\n{}\r\n"
    data = "".join(one.format(API, number, "" if number + 1 < count else "Connection: close\r\n") for number in range(count))
    answer = exchange(address, data.encode(), 20).decode()
    names = [json.loads(part.splitlines()[0])["name"] for part in answer.split("\r\n\r\n")[1:]]
    assert names == [f"n{number}" for number in range(count)], "order of the responses"


def test_probes_succeed_under_any_host_name(caller):
    wait_for(lambda: caller.ask("GET", "/readyz") == (200, "ok\n"), 20, "readiness")
    assert caller.get("/livez") == "ok\n", "probes"
    assert caller.ask("GET", "/livez", Host="any.example")[0] == 200, "probe with another host name"


def test_metrics_cover_raft_and_http(caller):
    caller.get(API + "leases")
    metrics = caller.get("/metrics")
    for name in ("raft_is_leader ", "raft_applied_index ", 'http_requests_total{code="200"} '):
        assert f"\nleasehold_{name}" in metrics, f"{name} is missing in {metrics}"


@pytest.mark.parametrize(("keys", "minutes"), [({}, 10), ({"grace": "1h"}, 60), ({"now": True}, 0)], ids=["ttl", "grace", "now"])
def test_revoke_leaves_the_holder_its_time(caller, claim, keys, minutes):
    assert minutes - 2 < caller.post("revoke", **claim, **keys)["remaining_ms"] / 60_000 <= minutes
    assert caller.post("renew", 410, **claim)["reason"] == "revoked"


def test_claims_and_tokens_are_refused_in_place_of_each_other(caller, lease, claim):
    token = lease["token"]
    wrong = claim | {"claim": token}
    for error in (
        *(caller.post(path, 400, **wrong) for path in ("renew", "release", "revoke")),
        caller.post("renew-batch", 400, claims=[wrong]),
        caller.post("transfer", 400, **claim, to=token),
        caller.ask("PUT", f"{API}record?name=confused", "v", Leasehold_Claim=token, If_Match="*")[1],
    ):
        assert f"{token} is a fencing token" in error["message"]
    assert f"{lease['claim']} is a claim ID" in caller.post("check", 400, name=lease["name"], token=lease["claim"])["message"]
