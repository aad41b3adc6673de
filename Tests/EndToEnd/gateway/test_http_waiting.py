"""HTTP requests that stay open: blocking acquires, held renewals, event streams and incomplete requests."""

import itertools
import json
import select
import signal
import socket
import time

import pytest

from harness.gateway import API, Caller, Library, events_of, followers, paused, post, queue_length, start_gateway, start_http
from harness.timing import boot_time, milliseconds, say, wait_for

QUIET_STREAMS = {
    "json_lines": (f"{API}watch?prefix=quiet/", "application/json"),
    "server_sent_events": (f"{API}watch?prefix=quiet/", "text/event-stream"),
    "kubernetes": ("/apis/coordination.k8s.io/v1/namespaces/quiet/leases?watch=true", "application/json"),
}


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


@pytest.fixture(scope="module", autouse=True)
def incomplete_request(address, background):
    """The future answer to a request that never ends, with its delay. The other tests use the same node meanwhile."""

    def send():
        host, port = address.split(":")
        began = boot_time()
        with socket.create_connection((host, int(port)), 60) as connection:
            connection.sendall(b"GET /livez HTTP/1.1\r\nHost: loc")
            return connection.recv(1000), boot_time() - began

    return background.submit(send)


@pytest.fixture(scope="module", autouse=True)
def quiet_streams(address):
    """Streams without events. They collect heartbeats while the other tests run."""
    responses = {}
    for what, (path, accept) in QUIET_STREAMS.items():
        caller = Caller(address, timeout=20)
        caller.send("GET", path, Accept=accept)
        responses[what] = caller.connection.getresponse()
    return responses


def block(address, name, ttl="10m"):
    """Begins a blocking acquire of a held lease. Returns its caller when it is in the queue."""
    waiter, reader = Caller(address), Caller(address)
    before = queue_length(reader, name)
    waiter.send("POST", API + "acquire", {"name": name, "ttl": ttl, "wait": "forever"})
    wait_for(lambda: queue_length(reader, name) == before + 1, 20, "the waiting caller")
    return waiter


def grant_of(waiter):
    response = waiter.connection.getresponse()
    lease = json.load(response)
    assert response.status == 200 and "record" in lease, f"the waiter got {response.status}: {lease}"
    return lease


def test_blocking_acquire_outlasts_its_ttl_and_is_granted_at_the_release(caller, other_address, name):
    lease = caller.post("acquire", name=name, ttl="10m")
    waiter = block(other_address, name, ttl="4s")
    time.sleep(4.5)
    caller.post("release", name=name, claim=lease["claim"])
    granted = grant_of(waiter)
    assert int(granted["token"]) > int(lease["token"]), f"token {granted['token']} after {lease['token']}"
    assert granted["valid_ms_from_request"] > 4500, f"the validity does not count from the request: {granted}"


def test_waiter_that_disconnects_leaves_the_queue(caller, other_address, name):
    lease = caller.post("acquire", name=name, ttl="10m")
    block(other_address, name).connection.close()
    wait_for(lambda: queue_length(caller, name) == 0, 20, "the end of its claim")
    caller.post("release", name=name, claim=lease["claim"])
    assert caller.get(f"{API}lease/{name}")["holders"] == [], "holders after the release"


def test_gateway_that_stops_takes_its_waiters_out_of_the_queue(stage, shared_cluster, caller, name):
    gateway, process = start_gateway(stage, shared_cluster)
    lease = Caller(gateway).post("acquire", name=name, ttl="10m")
    waiter = block(gateway, name)
    process.send_signal(signal.SIGTERM)
    assert process.wait(20) == 0, "exit status of the gateway"
    wait_for(lambda: queue_length(caller, name) == 0, 20, "waiting callers after the gateway has stopped")
    caller.post("release", name=name, claim=lease["claim"])
    waiter.connection.close()


def test_leader_that_stops_takes_its_waiters_out_of_the_queue(cluster):
    node = cluster.leader()
    caller = Caller(next(other for other in cluster.running if other is not node).http_address)
    caller.post("acquire", name="stopped", ttl="10m")
    waiter = block(node.http_address, "stopped")
    node.process.send_signal(signal.SIGTERM)
    assert node.exit_within(20) == 0, "exit status of the node"
    wait_for(lambda: queue_length(caller, "stopped") == 0, 20, "the end of its claim")
    waiter.connection.close()


def server_sent_events(address, query):
    """Begins an event stream. Returns its events when it has reported its first position."""
    stream = Caller(address)
    stream.send("GET", f"{API}watch?{query}", Accept="text/event-stream")
    response = stream.connection.getresponse()
    assert (response.status, response.getheader("Content-Type")) == (200, "text/event-stream"), "event stream"
    assert any(line.startswith(b"id: ") for line in response), "the start of the stream"
    return (json.loads(line[6:]) for line in response if line.startswith(b"data: "))


def test_stream_and_waiter_continue_when_the_leader_is_killed(cluster):
    leader = cluster.leader()
    address, other = (node.http_address for node in cluster.running if node is not leader)
    stream, caller = server_sent_events(address, "prefix=watched/"), Caller(other)
    lease = caller.post("acquire", name="watched/a", ttl="60s")
    waiter = block(address, "watched/a", ttl="60s")
    events = list(itertools.islice(stream, 2))
    assert [event["event"] for event in events] == ["granted", "queued"], "the first events"
    killed = boot_time()
    leader.kill()
    caller.post("release", name="watched/a", claim=lease["claim"])
    granted = grant_of(waiter)
    say(f"a waiting caller got the lease {milliseconds(boot_time() - killed)} after the leader was killed")
    events += itertools.islice(stream, 2)
    assert [event["event"] for event in events] == ["granted", "queued", "released", "granted"], "events"
    assert events[3]["token"] == granted["token"], "token of the last event"
    # A browser that reconnects continues after the last event that it has read.
    caller.send("GET", f"{API}watch?prefix=watched/", Last_Event_ID=events[1]["position"])
    lines = caller.connection.getresponse()
    assert [event["event"] for event in itertools.islice(events_of(lines), 2)] == ["released", "granted"], "repeated events"


def queue_up(address, name, ttl="60s", wait="forever"):
    """Returns the claims of a holder and of a waiter, as bodies of requests. The waiter's connection is closed."""
    holder = Caller(address).post("acquire", name=name, ttl="10m")
    waiter = post(address, "acquire", {"name": name, "ttl": ttl, "wait": wait, "block": False}, Library(address).fields(), 202)
    assert list(waiter) == ["name", "claim", "position"], "keys of a waiting claim"
    return [{"name": name, "claim": lease["claim"]} for lease in (holder, waiter)]


def await_grant(address, holder, waiter):
    """Releases while a renewal waits. The response must come well before the renewal's own wait ends."""
    caller, sent = Caller(address), boot_time()
    caller.send("POST", API + "renew", waiter | {"wait": "20s"})
    assert not select.select([caller.connection.sock], [], [], 0.3)[0], "the renewal of a waiting claim was not held"
    Caller(address).post("release", **holder)
    released = boot_time()
    lease, answered = grant_of(caller), boot_time()
    assert 50_000 < lease["valid_ms_from_request"] <= 60_000 + (answered - sent) * 1000, f"validity of 60 s: {lease}"
    assert answered - released < 10, f"the waiter learned of its grant after {answered - released:.1f} s"


def test_renewal_at_another_node_is_held_until_the_grant(address, other_address, name):
    holder, waiter = queue_up(address, name)
    assert Caller(other_address).post("renew", 202, **waiter)["claim"] == waiter["claim"], "claim that still waits"
    await_grant(other_address, holder, waiter)


def test_renewal_is_not_held_if_one_of_its_claims_holds(address, other_address, name):
    results = Caller(other_address, timeout=15).post("renew-batch", claims=queue_up(address, name), wait="20s")["claims"]
    assert [("token" in result, "position" in result) for result in results] == [(True, False), (False, True)], "results"


def test_release_of_a_waiting_claim_leaves_the_queue(address, other_address, name):
    caller = Caller(other_address)
    caller.post("release", **queue_up(address, name)[1])
    assert queue_length(caller, name) == 0, "waiters after a release"


def test_open_connection_does_not_keep_a_waiting_claim_alive(address, other_address, name):
    _, waiter = queue_up(address, name, ttl="6s")
    caller = Caller(other_address, timeout=15)
    # The response comes after a third of the TTL.
    caller.post("renew", 202, **waiter, wait="20s")
    wait_for(lambda: queue_length(caller, name) == 0, 30, "the expiration of a waiter that does not renew", 0.1)
    assert caller.post("renew", 410, **waiter)["reason"] == "expired", "reason"


def test_held_renewal_reports_the_end_of_a_limited_wait(address, other_address, name):
    _, waiter = queue_up(address, name, wait="2s")
    assert Caller(other_address, timeout=15).post("renew", 410, **waiter, wait="20s")["reason"] == "cancelled", "reason"


def test_waiter_does_not_depend_on_the_node_at_which_it_began(cluster):
    first, second = followers(cluster)
    holder, waiter = queue_up(first.http_address, "silent")
    with paused(first.process):
        await_grant(second.http_address, holder, waiter)


def test_node_and_gateway_without_a_leader_are_not_ready_and_end_blocking_acquires(stage, cluster, line):
    node = cluster.leader()
    addresses = [node.http_address, start_gateway(stage, cluster)[0]]

    def is_ready(expected):
        statuses = [Caller(address).ask("GET", "/readyz")[0] for address in addresses]
        statuses.append(200 if line.run("node", "health", node.client_address, "--ready")[0] == 0 else 503)
        return statuses == [200 if expected else 503] * 3

    wait_for(lambda: is_ready(True), 20, "the readiness of a node and a gateway", 0.1)
    caller = Caller(node.http_address)
    caller.post("acquire", name="cut", ttl="10m")
    waiters = [block(address, "cut", ttl="60s") for address in addresses]
    with paused(*(other.process for other in cluster.running if other is not node)):
        began = boot_time()
        wait_for(lambda: is_ready(False), 20, "503 from /readyz, and a failure of health --ready", 0.2)
        unready = boot_time() - began
        for waiter in waiters:
            response = waiter.connection.getresponse()
            error = json.load(response)
            assert (response.status, error["error"]) in ((503, "unreachable"), (503, "no_quorum"), (504, "outcome_unknown")), (
                f"error: {error}"
            )
        ended = boot_time() - began
        caller.get("/livez")
    wait_for(lambda: is_ready(True), 20, "the readiness after the outage", 0.1)
    wait_for(lambda: queue_length(caller, "cut") == 0, 20, "the end of the claims of failed acquires")
    say(f"without a leader, /readyz failed within {unready:.1f} s, and blocking acquires within {ended:.1f} s")


def test_kubernetes_watch_at_a_node_without_a_leader_ends(cluster):
    node = cluster.leader()
    watcher = Caller(node.http_address)
    watcher.send("GET", "/apis/coordination.k8s.io/v1/leases?watch=true")
    response = watcher.connection.getresponse()
    with paused(*(other.process for other in cluster.running if other is not node)):
        # Heartbeats would keep a single read going.
        event = json.loads(wait_for(lambda: response.read1().strip(), 30, "the last event"))
        assert (event["type"], event["object"]["code"], response.read()) == ("ERROR", 503, b"")


@pytest.mark.parametrize("what", QUIET_STREAMS)
def test_quiet_stream_gets_heartbeats(quiet_streams, what):
    response = quiet_streams[what]
    assert response.getheader("X-Accel-Buffering") == "no", f"X-Accel-Buffering of {what}"
    # Each read returns one chunk. The first can be the start of the stream.
    chunks = [response.read1() for _ in range(3)]
    assert all(chunk and chunk.strip()[:1] in (b"", b":") for chunk in chunks[1:]), f"heartbeats of {what}: {chunks}"


def test_incomplete_request_ends_after_30_seconds(incomplete_request):
    answer, seconds = incomplete_request.result()
    assert answer.startswith(b"HTTP/1.1 408 "), f"an incomplete request got {answer!r}"
    assert 29 < seconds < 60, "an incomplete request has not ended after 30 s"
