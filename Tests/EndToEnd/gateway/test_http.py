"""The HTTP interface, with the client of Python's standard library."""

import itertools
import json
import signal
import socket
import threading
import urllib.parse

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.gateway import API, Caller, events_of, exchange, queue_length, start_gateway
from harness.timing import boot_time, milliseconds, say, wait_for

LEASE = ["name", "claim", "token", "holder", "ttl_ms", "valid_ms_from_request"]


@pytest.mark.timeout(120)
def test_http_interface(stage):
    """Python acquires, renews, waits and watches over HTTP, while the leader is killed and others misbehave."""
    cluster = Cluster(stage, "http", http=True)
    leader = cluster.start()
    own, other = [node.http_address for node in cluster.running if node is not leader]
    slow = slow_sender(own)
    quiet = quiet_streams(own)
    tenures(own)
    names_and_durations(own)
    waiting(own, other)
    disconnected(own, other)
    together(own)
    bad_requests(own)
    pipelined(own)
    watched(cluster, leader, own, other)
    probes(own)
    gateway(stage, cluster)
    slow()
    quiet()
    stopped_node(cluster)


def tenures(address):
    """A lease from its acquire to its release."""
    caller = Caller(address)
    sent = boot_time()
    lease = caller.post("acquire", name="jobs/a b", ttl="60s", holder="python", value="é🙂")
    took = (boot_time() - sent) * 1000
    assert list(lease) == LEASE + ["record"], "keys of an acquire"
    assert 50_000 < lease["valid_ms_from_request"] <= 60_000 + took, f"validity of 60 s: {lease}"
    held = caller.post("acquire", 409, name="jobs/a b")
    assert (held["error"], held["holder"], held["token"]) == ("held", "python", lease["token"]), "error"
    claim = {"name": "jobs/a b", "claim": lease["claim"]}
    renewed = caller.post("renew", **claim)
    assert (list(renewed), renewed["token"]) == (LEASE, lease["token"]), "keys and token of a renewal"
    many = caller.post("renew", claims=[claim, {"name": "jobs/a b", "claim": "999999"}])["claims"]
    assert (many[0]["token"], many[1]["error"]) == (lease["token"], "claim_unknown"), "results of a list"
    for path in ("jobs/a%20b", "jobs%2Fa%20b"):
        holder = caller.get(f"{API}leases/{path}")["holders"][0]
        assert (holder["claim"], holder["value"]) == (lease["claim"], "é🙂"), "claim and value"
    listed = caller.get(f"{API}leases?prefix=jobs/&limit=5")
    assert ([found["name"] for found in listed["leases"]], listed["next"]) == (["jobs/a b"], None), "list"
    assert caller.post("check", name="jobs/a b", token=lease["token"])["current"] is True, "check"
    assert caller.post("release", **claim)["released"] is True, "release"
    assert caller.post("renew", 410, **claim)["reason"] == "released", "reason after the release"
    assert caller.get(f"{API}history/jobs/a%20b")["tenures"][0]["holder"] == "python", "holder in the history"
    nodes = caller.get(f"{API}status")["nodes"]
    assert sorted(node["role"] for node in nodes) == ["follower", "follower", "leader"], "roles"
    assert caller.get(f"{API}openapi.json")["openapi"] == "3.1.0", "version of the description"
    say("a lease was acquired, renewed, read and released on one connection")


def names_and_durations(address):
    """Every route takes the name as a parameter, and durations can have several units or a fraction."""
    caller, name = Caller(address), "/odd//../a?b&c=d+e%"
    query = "?name=" + urllib.parse.quote(name, safe="")
    claim = caller.post("acquire", name=name, ttl="1m30s", wait="7d", value="here")["claim"]
    assert caller.get(f"{API}leases{query}")["holders"][0]["claim"] == claim, "holder"
    assert [member["value"] for member in caller.get(f"{API}services{query}")["members"]] == ["here"], "members"
    written = caller.ask("PUT", f"{API}records{query}", 1, Leasehold_Claim=claim, If_None_Match="*")[1]
    assert (written["name"], caller.get(f"{API}records{query}")) == (name, "1"), "name and content of the record"
    assert caller.ask("DELETE", f"{API}records{query}", Leasehold_Claim=claim, If_Match="*")[0] == 200, "deletion"
    assert caller.post("renew", name=name, claim=claim)["ttl_ms"] == 90_000, "TTL of 1m30s"
    caller.post("release", name=name, claim=claim)
    assert caller.get(f"{API}history{query}")["tenures"][0]["claim"] == claim, "past holder"
    assert caller.post("acquire", name="fraction", ttl="1.5s")["ttl_ms"] == 1500, "TTL of 1.5s"


def quiet_streams(address):
    """Opens a stream without events in each format. Returns a function that checks them, after more than 20 s."""
    responses = {}
    for path, accept in (
        (f"{API}watch?prefix=quiet/", "application/json"),
        (f"{API}watch?prefix=quiet/", "text/event-stream"),
        ("/apis/coordination.k8s.io/v1/namespaces/quiet/leases?watch=true", "application/json"),
    ):
        caller = Caller(address, timeout=12)
        caller.send("GET", path, Accept=accept)
        responses[f"{path} as {accept}"] = caller.connection.getresponse()

    def check():
        for what, response in responses.items():
            assert response.getheader("X-Accel-Buffering") == "no", f"X-Accel-Buffering of {what}"
            # Each read returns one chunk. The first can be the start of the stream.
            chunks = [response.read1() for _ in range(3)]
            assert all(chunk and chunk.strip()[:1] in (b"", b":") for chunk in chunks[1:]), f"heartbeats of {what}: {chunks}"
        say("quiet streams get heartbeats in every format")

    return check


def waiter(address, **body):
    """Acquires in a thread. Returns a function that waits for the lease, with the time of the response."""
    found = []

    def acquire():
        found.append((Caller(address, timeout=60).post("acquire", **body), boot_time()))

    thread = threading.Thread(target=acquire)
    thread.start()

    def result():
        thread.join(30)
        assert found, f"{body} was not answered"
        return found[0]

    return result


def waiting(address, other):
    """A response that waits for a lease comes with its release, at another node."""
    caller = Caller(address)
    lease = caller.post("acquire", name="queue", ttl="60s")
    result = waiter(other, name="queue", ttl="1s", wait="forever")
    wait_for(lambda: queue_length(caller, "queue") == 1, 5, "the waiting caller")
    # The claim is renewed meanwhile: it waits for longer than its TTL.
    threading.Event().wait(1.5)
    released = boot_time()
    caller.post("release", name="queue", claim=lease["claim"])
    granted, answered = result()
    assert int(granted["token"]) > int(lease["token"]), f"token {granted['token']} after {lease['token']}"
    assert granted["valid_ms_from_request"] > 1500, f"the validity does not count from the request: {granted}"
    say(f"a waiting caller got the lease {milliseconds(answered - released)} after its release")


def disconnected(address, other):
    """A caller that disconnects leaves the queue."""
    caller, gone = Caller(address), Caller(other)
    lease = caller.post("acquire", name="left", ttl="60s")
    gone.connection.request("POST", API + "acquire", json.dumps({"name": "left", "ttl": "60s", "wait": "forever"}))
    wait_for(lambda: queue_length(caller, "left") == 1, 5, "the waiting caller")
    gone.connection.close()
    wait_for(lambda: queue_length(caller, "left") == 0, 5, "the end of its claim")
    caller.post("release", name="left", claim=lease["claim"])
    assert caller.get(f"{API}leases/left")["holders"] == [], "holders after the release"
    say("a caller that disconnects leaves the queue")


def together(address):
    """Requests that need one, two and three answers of the cluster, at the same time."""
    paths = ["history/a", "leases/a?details=true", "leases?stale=true", "status"]
    answered = []

    def ask(path):
        caller = Caller(address, timeout=10)
        for _ in range(50):
            caller.get(API + path)
        answered.append(path)

    threads = [threading.Thread(target=ask, args=[path], daemon=True) for path in paths * 2]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(20)
    assert sorted(answered) == sorted(paths * 2), "callers whose requests were all answered"
    say(f"{len(threads)} callers at the same time got all their answers")


def bad_requests(address):
    """Requests that are wrong, ambiguous, too long, or from a foreign page."""
    post = f"POST {API}acquire HTTP/1.1\r\nHost: localhost\r\n"
    cases = [
        (400, "GET / HTTP/1.1\n\n"),
        (400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"),
        (400, "nonsense\r\n"),
        (400, post + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}"),
        (501, "BREW / HTTP/1.1\r\n\r\n"),
        (413, post + "Content-Length: 70000\r\n\r\n" + "a" * 70_000),
        (431, "GET / HTTP/1.1\r\nA: " + "a" * 20_000),
        (414, "GET /" + "a" * 20_000),
        (505, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
    ]
    for status, text in cases:
        answer = exchange(address, text.encode())
        assert answer.startswith(f"HTTP/1.1 {status} ".encode()), f"{text[:60]!r} got {answer[:200]!r}, not {status}"
    caller = Caller(address)
    body = {"name": "foreign"}
    for status, fields in (
        (403, {"Origin": "http://evil.example"}),
        (403, {"Sec_Fetch_Site": "cross-site"}),
        (421, {"Host": "evil.example"}),
        (401, {"Authorization": "Bearer a"}),
    ):
        assert caller.ask("POST", API + "acquire", body, **fields)[0] == status, f"status with {fields}"
    assert caller.ask("DELETE", API + "leases/a")[0] == 405, "status of DELETE"
    assert caller.ask("GET", API + "leases?token=a")[0] == 400, "status with a secret in the URL"
    assert caller.get(f"{API}leases/foreign")["holders"] == [], "holders after refused requests"
    say(f"{len(cases) + 7} bad requests got their own status, and changed nothing")


def pipelined(address):
    """Many requests in one packet are answered in order."""
    count = 200
    one = "GET {}leases/n{} HTTP/1.1\r\nHost: localhost\r\n{}\r\n"
    data = "".join(one.format(API, number, "" if number + 1 < count else "Connection: close\r\n") for number in range(count))
    answer = exchange(address, data.encode(), 20).decode()
    names = [json.loads(part.splitlines()[0])["name"] for part in answer.split("\r\n\r\n")[1:]]
    assert names == [f"n{number}" for number in range(count)], "order of the responses"
    say(f"{count} requests in one packet were answered in order")


def watched(cluster, leader, address, other):
    """An event stream and a waiting caller continue when the leader is killed."""
    stream = Caller(address)
    stream.connection.request("GET", f"{API}watch?prefix=watched/", headers={"Accept": "text/event-stream"})
    response = stream.connection.getresponse()
    assert (response.status, response.getheader("Content-Type")) == (200, "text/event-stream"), "event stream"
    events, last = [], []

    def read():
        for line in response:
            if line.startswith(b"data: "):
                events.append(json.loads(line[6:]))
            elif line.startswith(b"id: "):
                last.append(line[4:].decode().strip())

    threading.Thread(target=read, daemon=True).start()
    wait_for(lambda: last, 5, "the start of the stream")
    caller = Caller(other)
    lease = caller.post("acquire", name="watched/a", ttl="60s")
    result = waiter(address, name="watched/a", ttl="60s", wait="forever")
    wait_for(lambda: [event["event"] for event in events] == ["granted", "queued"], 5, "the first events")
    killed = boot_time()
    leader.kill()
    caller.post("release", name="watched/a", claim=lease["claim"])
    granted, answered = result()
    wait_for(lambda: len(events) == 4, 5, "the last events")
    assert [event["event"] for event in events] == ["granted", "queued", "released", "granted"], "events"
    assert events[3]["token"] == granted["token"], "token of the last event"
    # A browser that reconnects continues after the last event that it has read.
    again = Caller(other)
    again.connection.request("GET", f"{API}watch?prefix=watched/", headers={"Last-Event-ID": events[1]["position"]})
    lines = again.connection.getresponse()
    assert [event["event"] for event in itertools.islice(events_of(lines), 2)] == ["released", "granted"], "repeated events"
    caller.post("revoke", name="watched/a", now=True)
    leader.start()
    cluster.ready()
    say(f"a waiting caller got the lease {milliseconds(answered - killed)} after the leader was killed, and no event is missing")


def probes(address):
    """Probes and metrics."""
    caller = Caller(address)
    wait_for(lambda: caller.ask("GET", "/readyz")[0] == 200, 10, "readiness")
    assert (caller.get("/livez"), caller.get("/readyz")) == ("ok\n", "ok\n"), "probes"
    assert caller.ask("GET", "/livez", Host="any.example")[0] == 200, "probe with another host name"
    metrics = caller.get("/metrics")
    for name in ("raft_is_leader ", "raft_applied_index ", 'http_requests_total{code="200"} '):
        assert f"\nleasehold_{name}" in metrics, f"{name} is missing in {metrics}"


def gateway(stage, cluster):
    """The same interface in a process of its own, which cancels the acquires of its callers when it stops."""
    address, process = start_gateway(stage, cluster)
    caller = Caller(address)
    lease = caller.post("acquire", name="through", ttl="60s")
    waiting_caller = Caller(address)
    waiting_caller.connection.request("POST", API + "acquire", json.dumps({"name": "through", "wait": "forever"}))
    wait_for(lambda: queue_length(caller, "through") == 1, 5, "the waiting caller")
    process.send_signal(signal.SIGTERM)
    assert process.wait(5) == 0, "exit status of the gateway"
    processes.forget(process)
    node = Caller(f"127.0.0.1:{cluster.base + 201}")
    assert queue_length(node, "through") == 0, "waiting callers after the gateway has stopped"
    node.post("release", name="through", claim=lease["claim"])
    say("a gateway serves the same, and cleans up when it stops")


def stopped_node(cluster):
    """A node that stops takes its waiting callers out of the queue."""
    node = cluster.leader()
    caller = Caller(next(other for other in cluster.running if other is not node).http_address)
    caller.post("acquire", name="stopped", ttl="60s")
    waiting_caller = Caller(node.http_address)
    waiting_caller.send("POST", API + "acquire", {"name": "stopped", "ttl": "60s", "wait": "forever"})
    wait_for(lambda: queue_length(caller, "stopped") == 1, 5, "the waiting caller")
    node.process.send_signal(signal.SIGTERM)
    assert node.exit_within(5) == 0, "exit status of the node"
    wait_for(lambda: queue_length(caller, "stopped") == 0, 5, "the end of its claim")


def slow_sender(address):
    """Begins a request that never ends. Returns a function that checks its end."""
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)), 40)
    connection.sendall(b"GET /livez HTTP/1.1\r\nHost: loc")
    began = boot_time()

    def check():
        answer = connection.recv(1000)
        assert answer.startswith(b"HTTP/1.1 408 "), f"an incomplete request got {answer!r}"
        assert 29 < boot_time() - began < 60, "an incomplete request has not ended after 30 s"
        connection.close()
        say("an incomplete request ends after 30 s, and no other one has waited for it")

    return check
