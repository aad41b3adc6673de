"""What client libraries need from the HTTP interface: request IDs, waiting without blocking, and truthful errors."""

import concurrent.futures
import contextlib
import json
import select
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, Library, metrics_of, post, queue_length, start_gateway
from harness.timing import Timeout, boot_time, milliseconds, say, wait_for


@contextlib.contextmanager
def paused(nodes):
    processes.signal_all([node.process for node in nodes], signal.SIGSTOP)
    try:
        yield
    finally:
        processes.signal_all([node.process for node in nodes], signal.SIGCONT)


@pytest.mark.timeout(90)
def test_http_libraries(stage):
    """Requests with IDs take effect once, only callers keep their claims alive, and a node without a leader says so."""
    cluster = Cluster(stage, "libraries", http=True)
    leader = cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints)
    one, two = [node.http_address for node in cluster.running if node is not leader]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        checks = (request_ids, cancellation, held_renewal, ghost_waiter, limited_wait)
        for check in [pool.submit(check, one, two) for check in checks]:
            check.result()
    say("a request ID took effect once, and a waiter that stopped renewing left the queue")
    silent_node(cluster)
    without_leader(stage, cluster, admin)


def request_ids(one, two):
    """Any node answers a repetition, and no key is used."""
    library, body = Library(one), {"name": "ids", "ttl": "60s"}
    fields = library.fields()
    first, second = (post(address, "acquire", body, fields) for address in (one, two))
    assert (second["claim"], second["token"]) == (first["claim"], first["token"]), "repeated acquire"
    assert post(two, "acquire", {"name": "ids/other"}, fields, 422)["error"] == "key_reused", "error of other content"
    foreign = library.fields() | {"Leasehold_Cluster": "1" * 32}
    assert post(one, "acquire", {"name": "ids/other"}, foreign, 409)["error"] == "wrong_cluster", "error"
    post(one, "acquire", {"name": "ids/other"}, {"Leasehold_Request": library.fields()["Leasehold_Request"]}, 400)
    post(one, "release", {"name": "ids", "claim": first["claim"]}, library.fields(lowest=library.sequence + 1))
    # The acquire is below the lowest unanswered request now. A late copy must not take the lease again.
    post(two, "acquire", body, fields, 410)
    caller = Caller(one)
    for name in ("ids", "ids/other"):
        assert caller.get(f"{API}leases/{name}")["holders"] == [], f"holders of {name}"
    assert metrics_of(caller)["leasehold_idempotency_keys"] == 0, "keys in use"


def cancellation(one, two):
    """A cancel ends the claim of an acquire, whichever arrives first."""
    library = Library(one)
    for name, is_late in (("cancel/after", False), ("cancel/before", True)):
        body, fields = {"name": name, "ttl": "60s"}, library.fields()
        if not is_late:
            post(one, "acquire", body, fields)
        post(two, "cancel", {"name": name, "request": fields["Leasehold_Request"]}, library.fields())
        post(one, "acquire", body, fields, 410)
        assert Caller(one).get(f"{API}leases/{name}")["holders"] == [], f"holders of {name}"


def queue_up(address, name, ttl="60s", wait="forever"):
    """Returns the claims of a holder and of a waiter, as bodies of requests. The waiter's connection is closed."""
    holder = Caller(address).post("acquire", name=name, ttl="60s")
    waiter = post(address, "acquire", {"name": name, "ttl": ttl, "wait": wait, "block": False}, Library(address).fields(), 202)
    assert list(waiter) == ["name", "claim", "position"], "keys of a waiting claim"
    return [{"name": name, "claim": lease["claim"]} for lease in (holder, waiter)]


def await_grant(address, holder, waiter):
    """Releases while a renewal waits. Returns the seconds from the release to the waiter's response."""
    caller, sent = Caller(address), boot_time()
    caller.send("POST", API + "renew", waiter | {"wait": "20s"})
    assert not select.select([caller.connection.sock], [], [], 0.3)[0], "the renewal of a waiting claim was not held"
    released = boot_time()
    Caller(address).post("release", **holder)
    response = caller.connection.getresponse()
    lease, answered = json.load(response), boot_time()
    assert response.status == 200 and "record" in lease, f"the waiter got {response.status}: {lease}"
    assert 50_000 < lease["valid_ms_from_request"] <= 60_000 + (answered - sent) * 1000, f"validity of 60 s: {lease}"
    if answered - released > 5:
        raise Timeout(f"the waiter learned of its grant after {answered - released:.1f} s")
    return answered - released


def held_renewal(one, two):
    """Another node continues the wait, and answers at the grant. A release leaves the queue."""
    holder, waiter = queue_up(one, "held")
    caller = Caller(two)
    assert caller.post("renew", 202, **waiter)["claim"] == waiter["claim"], "claim that still waits"
    # One claim holds, so this response is not held.
    results = Caller(two, timeout=10).post("renew", claims=[holder, waiter], wait="20s")["claims"]
    assert [("token" in result, "position" in result) for result in results] == [(True, False), (False, True)], "results"
    await_grant(two, holder, waiter)
    _, leaving = queue_up(one, "leaves")
    caller.post("release", **leaving)
    assert queue_length(caller, "leaves") == 0, "waiters after a release"


def ghost_waiter(one, two):
    """A held renewal ends after a third of the TTL, and its open connection does not keep the claim alive."""
    _, waiter = queue_up(one, "ghost", ttl="3s")
    caller = Caller(two, timeout=10)
    caller.post("renew", 202, **waiter, wait="20s")
    wait_for(lambda: queue_length(caller, "ghost") == 0, 10, "the expiration of a waiter that does not renew", 0.1)
    assert caller.post("renew", 410, **waiter)["reason"] == "expired", "reason"


def limited_wait(one, two):
    """The cluster ends a claim when its wait has passed, and a held renewal reports that."""
    _, waiter = queue_up(one, "limited", wait="2s")
    assert Caller(two, timeout=10).post("renew", 410, **waiter, wait="20s")["reason"] == "cancelled", "reason"


def silent_node(cluster):
    """A waiter does not depend on the node at which it began."""
    leader = cluster.leader()
    first, second = [node for node in cluster.running if node is not leader]
    holder, waiter = queue_up(first.http_address, "silent")
    with paused([first]):
        took = await_grant(second.http_address, holder, waiter)
    say(f"a waiter whose first node was paused got the lease {milliseconds(took)} after its release")


def without_leader(stage, cluster, admin):
    """A node that is cut off is not ready, and ends blocking acquires. So does a gateway."""
    node = cluster.ready()
    addresses, others = [node.http_address, start_gateway(stage, cluster)[0]], [one for one in cluster.running if one is not node]

    def is_ready(expected):
        statuses = [Caller(address).ask("GET", "/readyz")[0] for address in addresses]
        statuses.append(200 if admin.run("health", node.client_address, "--ready")[0] == 0 else 503)
        return statuses == [200 if expected else 503] * 3

    wait_for(lambda: is_ready(True), 10, "the readiness of a node and a gateway", 0.1)
    caller, waiters = Caller(node.http_address), [Caller(address, timeout=15) for address in addresses]
    caller.post("acquire", name="cut", ttl="60s")
    for waiter in waiters:
        waiter.send("POST", API + "acquire", {"name": "cut", "ttl": "60s", "wait": "forever"})
    wait_for(lambda: queue_length(caller, "cut") == 2, 5, "the waiting callers")
    with paused(others):
        began = boot_time()
        wait_for(lambda: is_ready(False), 8, "503 from /readyz, and a failure of health --ready", 0.2)
        unready = boot_time() - began
        for waiter in waiters:
            response = waiter.connection.getresponse()
            error = json.load(response)
            assert (response.status, error["error"]) in ((503, "unreachable"), (504, "outcome_unknown")), f"error: {error}"
        ended = boot_time() - began
        caller.get("/livez")
    wait_for(lambda: is_ready(True), 10, "the readiness after the outage", 0.1)
    wait_for(lambda: queue_length(caller, "cut") == 0, 10, "the end of the claims of failed acquires")
    say(f"without a leader, /readyz failed within {unready:.1f} s, and blocking acquires within {ended:.1f} s")
