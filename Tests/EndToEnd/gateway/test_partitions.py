"""Partition groups over HTTP, and `leasehold partitions`."""

import json

import pytest

from harness.command_line import check_documented
from harness.deployment import succeed
from harness.examples import example
from harness.gateway import API, Caller, metrics_of, start_http
from harness.timing import boot_time, wait_for


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


def register(caller, group, worker, count=4, status=200):
    terms = {"worker": str(worker), "partition_count": count, "holder": f"host-{worker}", "ttl": "10m"}
    return caller.post("acquire", status, name=f"{group}/workers", capacity="unlimited", **terms)


def own(caller, group, worker, number, count=4):
    terms = {"worker": str(worker), "partition_count": count, "holder": f"host-{worker}", "ttl": "10m"}
    return caller.post("acquire", name=f"{group}/{number}", **terms)


@pytest.mark.nightly
def test_index_from_the_future_is_named_as_the_cause(address):
    error = Caller(address).get(f"{API}partitions/future?min_index={1 << 60}", 503)
    assert error["error"] == "not_ready" and "has not reached the index" in error["message"]


def test_example_of_the_manual(address):
    script = example("http-partitions").replace("127.0.0.1:7601", address)
    script = script.replace("curl ", "curl -sf ")
    # A follower may apply an acquire a moment after the leader has answered it, so the reads are repeated below.
    member, _, lease, _ = map(json.loads, succeed(["bash", "-ec", script], 60).splitlines())
    caller = Caller(address)
    assert caller.get(f"{API}assignments/clicks?worker=8127&min_index={member['claim']}")["assigned"] == [0, 1, 2, 3]
    group = caller.get(f"{API}partitions/clicks?min_index={lease['claim']}")
    assert group["partitions"][0] == {
        "partition": 0,
        "state": "owned",
        "owner": "8127",
        "token": lease["token"],
        "target": "8127",
        "declines": 0,
    }
    assert [partition["state"] for partition in group["partitions"][1:]] == ["unowned"] * 3


def test_read_waits_until_the_assignment_changes(caller, address, other_address, name, background):
    claim = register(caller, name, 1)["claim"]
    first = caller.get(f"{API}assignments/{name}?worker=1&min_index={claim}")
    path = f"{API}assignments/{name}?worker=1&version={first['version']}&min_index={first['index']}"
    began = boot_time()
    assert caller.get(f"{path}&wait=300ms")["version"] == first["version"] and boot_time() - began >= 0.29
    waiting = background.submit(Caller(address).get, f"{path}&wait=20s")
    own(caller, name, 1, 3)
    register(Caller(other_address), name, 2)
    called = waiting.result(30)
    assert called["roll_call"] != first["roll_call"], "a change of an owner must not end the wait"
    assert called["assigned"] == [0, 1, 2, 3], "the newcomer waits for the older worker"
    caller.post("renew", name=f"{name}/workers", claim=claim)
    changed = caller.get(f"{API}assignments/{name}?worker=1&version={called['version']}&min_index={called['index']}&wait=20s")
    assert changed["assigned"] == [0, 3] and changed["workers_version"] != first["workers_version"]


def test_invalid_workers_are_refused(caller, name):
    register(caller, name, 1)
    error = register(caller, name, 2, count=5, status=409)
    assert (error["error"], error["partition_count"]) == ("partition_count_mismatch", 4)
    for terms in ({"partition_count": 4}, {"worker": "2"}, {"worker": "2", "partition_count": 3}):
        assert caller.post("acquire", 400, name=f"{name}/3", ttl="15s", **terms)["error"] == "usage"
    assert caller.get(f"{API}partitions/{'x' * 248}", 400)["error"] == "name_invalid"
    assert caller.get(f"{API}partitions/{name}-unknown")["partitions"] == []


def test_command_shows_owners_moves_and_partitions_without_an_owner(caller, admin, name):
    claim = register(caller, name, 1, count=8)["claim"]
    for number in range(7):
        own(caller, name, 1, number, count=8)
    register(caller, name, 2, count=8)
    caller.post("renew", name=f"{name}/workers", claim=claim)
    # The command may ask a follower, which applies an entry a moment later.
    rows = wait_for(lambda: "3 moving" in (text := admin.run("partitions", name)[1]) and text, 30, "the moves")
    rows = [" ".join(row.split()) for row in rows.splitlines()]
    assert rows[0] == f"{name}: 8 partitions, 2 workers; 3 moving, 1 without an owner, 0 failing"
    assert rows[3:5] == ["host-1 1 active 0 7 0-6", "host-2 2 active 0 0 -"]
    assert rows[7:] == ["4-6 moving host-1 host-2", "7 no owner - host-2"]
    check_documented(admin, "partitions", name)


def test_declined_partition_goes_to_another_worker_and_is_reported(caller, admin, name):
    first = register(caller, name, 1)
    register(caller, name, 2)
    caller.post("renew", name=first["name"], claim=first["claim"])
    caller.post("update", name=first["name"], claim=first["claim"], value="2")
    rows = wait_for(lambda: "1 failing" in (text := admin.run("partitions", name)[1]) and text, 30, "the decline")
    assert "1 failing - host-2" in " ".join(rows.split())
    grant = own(caller, name, 2, 1)
    assert caller.get(f"{API}assignments/{name}?worker=2&min_index={grant['claim']}")["assigned"] == [1, 2, 3]
    assert caller.get(f"{API}partitions/{name}?min_index={grant['claim']}")["partitions"][1]["state"] == "owned"
    wait_for(lambda: metrics_of(caller)["leasehold_partitions_declined"] == 1, 30, "the decline in the metrics")
    assert metrics_of(caller)["leasehold_partitions_unowned"] >= 3
