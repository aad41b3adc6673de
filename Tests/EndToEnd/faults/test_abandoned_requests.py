"""Requests whose caller has left before a busy node reads them."""

import time

import pytest

from harness import wire
from harness.client import Connection
from harness.gateway import API, Caller, metrics_of, paused, start_http
from harness.timing import wait_for


@pytest.mark.parametrize("protocol", ["http", "native"])
def test_renewal_is_dropped_and_a_release_takes_effect(stage, protocol):
    cluster = start_http(stage)
    node, client = cluster.nodes[1], cluster.client()
    observer = Caller(node.http_address)
    # This also connects the HTTP port to its node.
    observer.post("acquire", name="other", ttl="10m")
    kept, released = (client.acquire(name, 600)[0] for name in ("kept", "released"))
    with paused(node):
        if protocol == "http":
            for path, name, claim in (("renew", "kept", kept), ("release", "released", released)):
                caller = Caller(node.http_address)
                caller.send("POST", API + path, {"name": name, "claim": f"c{claim}"})
                caller.connection.close()
        else:
            connection = Connection(node.client_address, greet=False)
            commands = [wire.renew([(kept, b"kept")]), wire.release(connection.instance, 1, client.newest_seen, released)]
            requests = [wire.request(number, wire.COMMAND, command) for number, command in enumerate(commands, 1)]
            connection.send(wire.client_hello(connection.instance) + b"".join(requests))
            connection.close()
        # A node drops only requests that are late.
        time.sleep(0.3)
    releases = 'leasehold_tenures_ended_total{reason="released"}'
    page = wait_for(lambda: (page := metrics_of(observer)).get(releases) and page, 30, "the release")
    assert page["leasehold_renewals_total"] == 0
