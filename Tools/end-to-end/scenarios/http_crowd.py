"""Many idle, slow and broken HTTP connections at once."""
import contextlib
import resource
import socket

from cluster import Cluster
from proof import Timeout, boot_time, expect, percentile, say
from scenarios.http import API

CONNECTIONS = 10_000
POST = f"POST {API}acquire HTTP/1.1\r\nHost: localhost\r\n".encode()
#: What a connection sends at first, what it sends in the end, and the status that it must get.
KINDS = [
    (b"", b"GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n", 200),
    (b"GET /livez HTTP/1.1\r\nHo", b"st: localhost\r\n\r\n", 200),
    (b"GET / HTTP/1.1\r\nA: " + b"a" * 8_000, b"a" * 9_000, 431),
    (POST + b"Transfer-Encoding: chunked\r\n\r\n2\r\n{", b"}\r\nzz\r\n", 400),
    (POST + b"Content-Length: 65536\r\n\r\n" + b" " * 65_535, b" ", 400),
]


def http_crowd(stage):
    """10,000 HTTP connections each get their answer, and do not slow down native clients."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    cluster = Cluster(stage, "crowd", http=True)
    leader = cluster.start()
    # A node uses at most a quarter of its files for HTTP. The leader gets as many connections as it takes.
    nodes, per_node = sorted(cluster.running, key=lambda node: node is not leader), min(CONNECTIONS, files // 4)
    expect(per_node * len(nodes) >= CONNECTIONS, f"a limit of {files} open files is too low")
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
            expect(answer.startswith(b"HTTP/1.1 %d " % status), f"the answer {answer!r} instead of status {status}")
    say(f"{CONNECTIONS} connections, {per_node} of them at the leader, got their answers")
    say(f"p50 of a native read: {before * 1e6:.0f} µs before, {during * 1e6:.0f} µs beside them")
    if during > 3 * before:
        raise Timeout("native reads are slower beside HTTP connections")


def latency(client):
    """The median time of a linearizable read."""
    times = []
    for _ in range(2_000):
        began = boot_time()
        client.get("crowd")
        times.append(boot_time() - began)
    return percentile(times, 0.5)


http_crowd.seconds = 120
