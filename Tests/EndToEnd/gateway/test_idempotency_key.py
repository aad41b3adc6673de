"""HTTP requests with an `Idempotency-Key`."""

import json
import time

import pytest

from harness.gateway import API, Caller, queue_length
from harness.timing import wait_for


def test_waiter_keeps_its_queue_position_and_continues_at_another_node(cluster):
    one, two = (cluster.nodes[number].http_address for number in (1, 2))
    caller, lost, body = Caller(one), Caller(one), {"name": "queue", "ttl": "3s", "wait": "forever"}
    holder = caller.post("acquire", name="queue", ttl="60s")
    lost.send("POST", API + "acquire", body, Idempotency_Key="wait")
    wait_for(lambda: queue_length(caller, "queue") == 1, 10, "a waiter")
    waiter = caller.get(API + "lease/queue?details=true")["queue"][0]["claim"]
    lost.connection.close()
    again = Caller(two)
    again.send("POST", API + "acquire", body, Idempotency_Key="wait")
    caller.post("release", name="queue", claim=holder["claim"])
    assert json.load(again.connection.getresponse()).get("claim") == waiter, "claim of the repeated acquire"


@pytest.mark.parametrize("leader", ["same_leader", "new_leader"])
def test_waiter_learns_of_its_grant_before_its_next_renewal(cluster, line, leader):
    caller, waiter = (Caller(cluster.nodes[1].http_address) for _ in range(2))
    holder = caller.post("acquire", name="prompt", ttl="300s")
    waiter.send("POST", API + "acquire", {"name": "prompt", "ttl": "90s", "wait": "forever"}, Idempotency_Key="prompt")
    wait_for(lambda: queue_length(caller, "prompt") == 1, 10, "a waiter")
    if leader == "new_leader":
        assert line.run("node", "transfer-leader")[0] == 0, "exit status of transfer-leader"
        # Clients renew their waiting claims within two seconds after a change of the leader.
        time.sleep(2.5)
    released_at = time.monotonic()
    caller.post("release", name="prompt", claim=holder["claim"])
    lease = json.load(waiter.connection.getresponse())
    assert "token" in lease, "the waiter has no grant"
    assert time.monotonic() - released_at < 10, "the waiter learned of the grant with its next renewal"
    caller.post("release", name="prompt", claim=lease["claim"])


def test_repeated_request_has_one_effect_under_a_new_leader(cluster):
    leader = cluster.leader()
    caller, body = Caller(leader.http_address), {"name": "keyed", "ttl": "60s"}
    first = caller.ask("POST", API + "acquire", body, Idempotency_Key="one")[1]
    write = ("PUT", API + "record/once", 1)
    written = caller.ask(*write, If_None_Match="*", Idempotency_Key="two")
    leader.kill()
    caller = Caller(cluster.leader().http_address)
    status, second = caller.ask("POST", API + "acquire", body, Idempotency_Key="one")
    assert (status, second.get("claim"), second.get("token")) == (200, first["claim"], first["token"]), "repeated acquire"
    assert caller.ask(*write, If_None_Match="*", Idempotency_Key="two") == written, "repeated write"
    status, error = caller.ask("POST", API + "acquire", {"name": "other", "ttl": "15s"}, Idempotency_Key="one")
    assert (status, error.get("error")) == (422, "key_reused"), "another request with the same key"
    assert caller.ask("POST", API + "acquire", body, Idempotency_Key="three")[0] == 409, "status with another key"
