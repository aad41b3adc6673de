"""The HTTP interface, with the client of Python's standard library."""
import http.client
import itertools
import json
import signal
import socket
import threading
import urllib.parse

import processes
from client import tls_context
from cluster import Cluster, free_base
from proof import boot_time, expect, expect_equal, milliseconds, say, wait_for

API = "/leasehold/v1/"
LEASE = ["name", "claim", "token", "holder", "ttl_ms", "valid_ms_from_request"]


class Caller:
    """An HTTP client with one connection. `tls` is a certificate folder, and `token` a bearer token."""

    def __init__(self, address, timeout=30, tls=None, token=None):
        self.fields = {"Authorization": f"Bearer {token}"} if token else {}
        self.response = None
        #: The path below which a proxy serves the interface.
        self.prefix = ""
        if tls:
            self.connection = http.client.HTTPSConnection(address, timeout=timeout, context=tls_context(tls, None))
        else:
            self.connection = http.client.HTTPConnection(address, timeout=timeout)

    def send(self, method, path, body=None, **fields):
        """Sends a request without waiting for its response."""
        headers = self.fields | {name.replace("_", "-"): value for name, value in fields.items()}
        self.connection.request(method, self.prefix + path, None if body is None else json.dumps(body), headers)

    def ask(self, method, path, body=None, **fields):
        """Sends a request. Returns the status and the value of the response."""
        self.send(method, path, body, **fields)
        response = self.response = self.connection.getresponse()
        content = response.read()
        for name, value in (("X-Content-Type-Options", "nosniff"), ("Cache-Control", "no-store"), ("Leasehold-API", "1")):
            expect_equal(response.getheader(name), value, name)
        is_json = response.getheader("Content-Type") == "application/json"
        return response.status, json.loads(content) if is_json and content else content.decode()

    def post(self, path, status=200, **body):
        """Sends a request that must have this status, and returns the response."""
        found, value = self.ask("POST", API + path, body)
        expect_equal(found, status, f"status of {path} {body} ({value})")
        return value

    def get(self, path, status=200):
        found, value = self.ask("GET", path)
        expect_equal(found, status, f"status of {path} ({value})")
        return value


def events_of(lines):
    """The objects in a stream of JSON lines, without its heartbeats."""
    return (json.loads(line) for line in lines if line.strip())


def http_interface(stage):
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
    expect_equal(list(lease), LEASE + ["record"], "keys of an acquire")
    expect(50_000 < lease["valid_ms_from_request"] <= 60_000 + took, f"validity of 60 s: {lease}")
    held = caller.post("acquire", 409, name="jobs/a b")
    expect_equal((held["error"], held["holder"], held["token"]), ("held", "python", lease["token"]), "error")
    claim = {"name": "jobs/a b", "claim": lease["claim"]}
    renewed = caller.post("renew", **claim)
    expect_equal((list(renewed), renewed["token"]), (LEASE, lease["token"]), "keys and token of a renewal")
    many = caller.post("renew", claims=[claim, {"name": "jobs/a b", "claim": "999999"}])["claims"]
    expect_equal((many[0]["token"], many[1]["error"]), (lease["token"], "claim_unknown"), "results of a list")
    for path in ("jobs/a%20b", "jobs%2Fa%20b"):
        holder = caller.get(f"{API}leases/{path}")["holders"][0]
        expect_equal((holder["claim"], holder["value"]), (lease["claim"], "é🙂"), "claim and value")
    listed = caller.get(f"{API}leases?prefix=jobs/&limit=5")
    expect_equal(([found["name"] for found in listed["leases"]], listed["next"]), (["jobs/a b"], None), "list")
    expect_equal(caller.post("check", name="jobs/a b", token=lease["token"])["current"], True, "check")
    expect_equal(caller.post("release", **claim)["released"], True, "release")
    expect_equal(caller.post("renew", 410, **claim)["reason"], "released", "reason after the release")
    expect_equal(caller.get(f"{API}history/jobs/a%20b")["tenures"][0]["holder"], "python", "holder in the history")
    nodes = caller.get(f"{API}status")["nodes"]
    expect_equal(sorted(node["role"] for node in nodes), ["follower", "follower", "leader"], "roles")
    expect_equal(caller.get(f"{API}openapi.json")["openapi"], "3.1.0", "version of the description")
    say("a lease was acquired, renewed, read and released on one connection")


def names_and_durations(address):
    """Every route takes the name as a parameter, and durations can have several units or a fraction."""
    caller, name = Caller(address), "/odd//../a?b&c=d+e%"
    query = "?name=" + urllib.parse.quote(name, safe="")
    claim = caller.post("acquire", name=name, ttl="1m30s", wait="7d", value="here")["claim"]
    expect_equal(caller.get(f"{API}leases{query}")["holders"][0]["claim"], claim, "holder")
    expect_equal([member["value"] for member in caller.get(f"{API}services{query}")["members"]], ["here"], "members")
    written = caller.ask("PUT", f"{API}records{query}", 1, Leasehold_Claim=claim, If_None_Match="*")[1]
    expect_equal((written["name"], caller.get(f"{API}records{query}")), (name, "1"), "name and content of the record")
    expect_equal(caller.ask("DELETE", f"{API}records{query}", Leasehold_Claim=claim, If_Match="*")[0], 200, "deletion")
    expect_equal(caller.post("renew", name=name, claim=claim)["ttl_ms"], 90_000, "TTL of 1m30s")
    caller.post("release", name=name, claim=claim)
    expect_equal(caller.get(f"{API}history{query}")["tenures"][0]["claim"], claim, "past holder")
    expect_equal(caller.post("acquire", name="fraction", ttl="1.5s")["ttl_ms"], 1500, "TTL of 1.5s")


def quiet_streams(address):
    """Opens a stream without events in each format. Returns a function that checks them, after more than 20 s."""
    responses = {}
    for path, accept in (
            (f"{API}watch?prefix=quiet/", "application/json"), (f"{API}watch?prefix=quiet/", "text/event-stream"),
            ("/apis/coordination.k8s.io/v1/namespaces/quiet/leases?watch=true", "application/json")):
        caller = Caller(address, timeout=12)
        caller.send("GET", path, Accept=accept)
        responses[f"{path} as {accept}"] = caller.connection.getresponse()

    def check():
        for what, response in responses.items():
            expect_equal(response.getheader("X-Accel-Buffering"), "no", f"X-Accel-Buffering of {what}")
            # Each read returns one chunk. The first can be the start of the stream.
            chunks = [response.read1() for _ in range(3)]
            expect(all(chunk and chunk.strip()[:1] in (b"", b":") for chunk in chunks[1:]), f"heartbeats of {what}: {chunks}")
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
        expect(found, f"{body} was not answered")
        return found[0]

    return result


def queue_length(caller, name):
    return caller.get(f"{API}leases/{name}")["waiter_count"]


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
    expect(int(granted["token"]) > int(lease["token"]), f"token {granted['token']} after {lease['token']}")
    expect(granted["valid_ms_from_request"] > 1500, f"the validity does not count from the request: {granted}")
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
    expect_equal(caller.get(f"{API}leases/left")["holders"], [], "holders after the release")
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
    expect_equal(sorted(answered), sorted(paths * 2), "callers whose requests were all answered")
    say(f"{len(threads)} callers at the same time got all their answers")


def exchange(address, data, timeout=5):
    """Sends bytes and returns everything until the connection ends."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout) as connection:
        connection.sendall(data)
        received = b""
        while True:
            part = connection.recv(1 << 16)
            if not part:
                return received
            received += part


def bad_requests(address):
    """Requests that are wrong, ambiguous, too long, or from a foreign page."""
    post = f"POST {API}acquire HTTP/1.1\r\nHost: localhost\r\n"
    cases = [
        (400, "GET / HTTP/1.1\n\n"), (400, "GET / HTTP/1.1\r\nHost : a\r\n\r\n"), (400, "nonsense\r\n"),
        (400, post + "Content-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n{}"), (501, "BREW / HTTP/1.1\r\n\r\n"),
        (413, post + "Content-Length: 70000\r\n\r\n" + "a" * 70_000), (431, "GET / HTTP/1.1\r\nA: " + "a" * 20_000),
        (414, "GET /" + "a" * 20_000), (505, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"),
    ]
    for status, text in cases:
        answer = exchange(address, text.encode())
        expect(answer.startswith(f"HTTP/1.1 {status} ".encode()), f"{text[:60]!r} got {answer[:200]!r}, not {status}")
    caller = Caller(address)
    body = {"name": "foreign"}
    for status, fields in (
            (403, {"Origin": "http://evil.example"}), (403, {"Sec_Fetch_Site": "cross-site"}),
            (421, {"Host": "evil.example"}), (401, {"Authorization": "Bearer a"})):
        expect_equal(caller.ask("POST", API + "acquire", body, **fields)[0], status, f"status with {fields}")
    expect_equal(caller.ask("DELETE", API + "leases/a")[0], 405, "status of DELETE")
    expect_equal(caller.ask("GET", API + "leases?token=a")[0], 400, "status with a secret in the URL")
    expect_equal(caller.get(f"{API}leases/foreign")["holders"], [], "holders after refused requests")
    say(f"{len(cases) + 7} bad requests got their own status, and changed nothing")


def pipelined(address):
    """Many requests in one packet are answered in order."""
    count = 200
    one = "GET {}leases/n{} HTTP/1.1\r\nHost: localhost\r\n{}\r\n"
    data = "".join(one.format(API, number, "" if number + 1 < count else "Connection: close\r\n") for number in range(count))
    answer = exchange(address, data.encode(), 20).decode()
    names = [json.loads(part.splitlines()[0])["name"] for part in answer.split("\r\n\r\n")[1:]]
    expect_equal(names, [f"n{number}" for number in range(count)], "order of the responses")
    say(f"{count} requests in one packet were answered in order")


def watched(cluster, leader, address, other):
    """An event stream and a waiting caller continue when the leader is killed."""
    stream = Caller(address)
    stream.connection.request("GET", f"{API}watch?prefix=watched/", headers={"Accept": "text/event-stream"})
    response = stream.connection.getresponse()
    expect_equal((response.status, response.getheader("Content-Type")), (200, "text/event-stream"), "event stream")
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
    expect_equal([event["event"] for event in events], ["granted", "queued", "released", "granted"], "events")
    expect_equal(events[3]["token"], granted["token"], "token of the last event")
    # A browser that reconnects continues after the last event that it has read.
    again = Caller(other)
    again.connection.request("GET", f"{API}watch?prefix=watched/", headers={"Last-Event-ID": events[1]["position"]})
    lines = again.connection.getresponse()
    expect_equal([event["event"] for event in itertools.islice(events_of(lines), 2)], ["released", "granted"], "repeated events")
    caller.post("revoke", name="watched/a", now=True)
    leader.start()
    cluster.ready()
    say(f"a waiting caller got the lease {milliseconds(answered - killed)} after the leader was killed, and no event is missing")


def metrics_of(caller):
    """The samples of /metrics, by name with labels."""
    samples = (line.rsplit(" ", 1) for line in caller.get("/metrics").splitlines() if not line.startswith("#"))
    return {name: float(value) for name, value in samples}


def probes(address):
    """Probes and metrics."""
    caller = Caller(address)
    wait_for(lambda: caller.ask("GET", "/readyz")[0] == 200, 10, "readiness")
    expect_equal((caller.get("/livez"), caller.get("/readyz")), ("ok\n", "ok\n"), "probes")
    expect_equal(caller.ask("GET", "/livez", Host="any.example")[0], 200, "probe with another host name")
    metrics = caller.get("/metrics")
    for name in ("raft_is_leader ", "raft_applied_index ", 'http_requests_total{code="200"} '):
        expect(f"\nleasehold_{name}" in metrics, f"{name} is missing in {metrics}")


def start_gateway(stage, cluster, *flags, port=None):
    """Starts a gateway, which survives the nodes. Returns its address and its process."""
    address = f"127.0.0.1:{port or free_base() + 1}"
    process = processes.start(
        [stage.binary, "gateway", "--endpoints", cluster.endpoints, "--listen-http", address, *flags])
    wait_for(lambda: reachable(address), 10, "the gateway")
    return address, process


def gateway(stage, cluster):
    """The same interface in a process of its own, which cancels the acquires of its callers when it stops."""
    address, process = start_gateway(stage, cluster)
    caller = Caller(address)
    lease = caller.post("acquire", name="through", ttl="60s")
    waiting_caller = Caller(address)
    waiting_caller.connection.request("POST", API + "acquire", json.dumps({"name": "through", "wait": "forever"}))
    wait_for(lambda: queue_length(caller, "through") == 1, 5, "the waiting caller")
    process.send_signal(signal.SIGTERM)
    expect_equal(process.wait(5), 0, "exit status of the gateway")
    processes.forget(process)
    node = Caller(f"127.0.0.1:{cluster.base + 201}")
    expect_equal(queue_length(node, "through"), 0, "waiting callers after the gateway has stopped")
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
    expect_equal(node.exit_within(5), 0, "exit status of the node")
    wait_for(lambda: queue_length(caller, "stopped") == 0, 5, "the end of its claim")


def reachable(address, **options):
    try:
        return Caller(address, **options).get("/livez") == "ok\n"
    except OSError:
        return False


def slow_sender(address):
    """Begins a request that never ends. Returns a function that checks its end."""
    host, port = address.split(":")
    connection = socket.create_connection((host, int(port)), 40)
    connection.sendall(b"GET /livez HTTP/1.1\r\nHost: loc")
    began = boot_time()

    def check():
        answer = connection.recv(1000)
        expect(answer.startswith(b"HTTP/1.1 408 "), f"an incomplete request got {answer!r}")
        expect(29 < boot_time() - began < 60, "an incomplete request has not ended after 30 s")
        connection.close()
        say("an incomplete request ends after 30 s, and no other one has waited for it")

    return check


http_interface.seconds = 120
