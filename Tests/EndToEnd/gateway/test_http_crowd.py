"""The HTTP interface at its limits: 10,000 connections, and 100,000 idempotency keys."""

import concurrent.futures
import contextlib
import json
import resource
import socket

import pytest

from harness.cluster import Cluster
from harness.gateway import API, Caller, Library, exchange, metrics_of, post
from harness.timing import boot_time, milliseconds, percentile, say, wait_for

pytestmark = [pytest.mark.nightly, pytest.mark.timeout(300)]

CONNECTIONS = 10_000
#: How many idempotency keys a cluster remembers.
KEYS = 100_000
POST = f"POST {API}acquire HTTP/1.1\r\nHost: localhost\r\n".encode()
#: What a connection sends at first, what it sends in the end, and the status that it must get.
KINDS = [
    (b"", b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", 200),
    (b"GET /livez HTTP/1.1\r\nHo", b"st: localhost\r\n\r\n", 200),
    (b"GET / HTTP/1.1\r\nA: " + b"a" * 8_000, b"a" * 9_000, 431),
    (POST + b"Transfer-Encoding: chunked\r\n\r\n2\r\n{", b"}\r\nzz\r\n", 400),
    (POST + b"Content-Length: 65536\r\n\r\n" + b" " * 65_535, b" ", 400),
]


@pytest.mark.alone
def test_10000_connections_get_their_answers_and_do_not_slow_down_native_clients(stage):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    cluster = Cluster(stage, "crowd", http=True)
    leader = cluster.start()
    # A node uses at most a quarter of its files for HTTP. The leader gets as many connections as it takes.
    nodes, per_node = sorted(cluster.running, key=lambda node: node is not leader), min(CONNECTIONS, files // 4)
    assert per_node * len(nodes) >= CONNECTIONS, f"a limit of {files} open files is too low"
    client = cluster.client()
    before = latency(client)
    with contextlib.ExitStack() as stack:
        crowd = []
        for number in range(CONNECTIONS):
            host, port = nodes[number // per_node].http_address.split(":")
            connection = stack.enter_context(socket.create_connection((host, int(port)), 10))
            first, last, status = KINDS[number % 20 if number % 20 < len(KINDS) else 0]
            connection.sendall(first)
            crowd.append((connection, last, status))
        during = latency(client)
        for connection, last, _ in crowd:
            connection.sendall(last)
        for connection, _, status in crowd:
            answer = connection.recv(64)
            assert answer.startswith(b"HTTP/1.1 %d " % status), f"the answer {answer!r} instead of status {status}"
    say(f"{CONNECTIONS} connections, {per_node} of them at the leader, got their answers")
    say(f"p50 of a native read: {before * 1e6:.0f} µs before, {during * 1e6:.0f} µs beside them")
    assert during <= 3 * before, "native reads are slower beside HTTP connections"


@pytest.mark.alone
def test_full_key_table_refuses_a_new_key_at_once_but_not_a_request_id(cluster):
    address, body = cluster.leader().http_address, {"name": "busy", "ttl": "1h"}
    caller = Caller(address)
    caller.post("acquire", **body)
    content, batch = json.dumps(body).encode(), 500

    def fill(first):
        exchange(
            address,
            b"".join(
                POST
                + b"Idempotency-Key: %d\r\nContent-Length: %d\r\n%s\r\n%s"
                % (first + number, len(content), b"Connection: close\r\n" * (number == batch - 1), content)
                for number in range(batch)
            ),
            60,
        )

    with concurrent.futures.ThreadPoolExecutor(100) as pool:
        list(pool.map(fill, range(0, KEYS, batch)))
    began = boot_time()
    status, error = caller.ask("POST", API + "acquire", {"name": "free", "ttl": "15s"}, Idempotency_Key="one more")
    took = boot_time() - began
    assert status == 429 and took < 2, f"a key beyond the limit got {status} after {took:.1f} s: {error}"
    wait_for(lambda: metrics_of(caller)["leasehold_idempotency_keys"] == KEYS, 5, "the full table in the metrics")
    post(address, "acquire", {"name": "free", "ttl": "15s"}, Library(address).fields())
    say(f"with {KEYS} keys in use, another key got 429 after {milliseconds(took)}, and a request ID got its lease")


def latency(client):
    """The median time of a linearizable read."""
    times = []
    for _ in range(2_000):
        began = boot_time()
        client.get("crowd")
        times.append(boot_time() - began)
    return percentile(times, 0.5)
