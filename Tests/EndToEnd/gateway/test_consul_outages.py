"""Blocking reads through a gateway whose nodes are silent or refuse its watch."""

import contextlib
import json
import time

import pytest

from harness import wire
from harness.client import Connection
from harness.connections import WATCHES_PER_CONNECTION, WATCHES_PER_NODE, ask_together
from harness.consul import Agent, blocked_read
from harness.gateway import Caller, metrics_of, paused, start_gateway, start_http
from harness.timing import boot_time, in_time, milliseconds, say, wait_for


def watching_nodes(cluster):
    return [node for node in cluster.running if metrics_of(Caller(node.http_address))["leasehold_watches"]]


def watched_lock(cluster, address, key, ttl):
    """Locks a key, and begins the holder's blocking read. Returns the session, the reader, and the node of its watch."""
    agent = Agent(address)
    session = agent.session(TTL=f"{ttl}s")
    agent.put(f"{key}?acquire={session}")
    reader = blocked_read(address, key, agent.entry(key)["ModifyIndex"])
    return session, reader, wait_for(lambda: watching_nodes(cluster), 20, "the watch of the blocking read")[0]


@pytest.mark.alone
def test_blocking_read_survives_the_silence_of_its_node(stage, cluster):
    """The gateway has only 3 s to read the key from a new leader."""
    address, _ = start_gateway(stage, cluster)
    session, reader, node = watched_lock(cluster, address, "paused", 8)
    with paused(node.process):
        # The limit on silence is 2 s.
        time.sleep(3)
        Agent(address).ask("PUT", f"session/destroy/{session}")
        # A blocking read may return early, with the unchanged key.
        if "Session" in (entry := reader.receive()[0]):
            entry = blocked_read(address, "paused", entry["ModifyIndex"]).receive()[0]
        assert "Session" not in entry, f"the key of a destroyed session: {entry}"


def test_holder_learns_of_its_loss_although_its_watch_is_refused(stage):
    """Another watch of the gateway is served meanwhile, so the node is not silent."""
    cluster = start_http(stage)
    address, _ = start_gateway(stage, cluster)
    agent, served = Agent(address), Caller(address)
    served.send("GET", "/leasehold/v1/watch?prefix=served/")
    with contextlib.ExitStack() as stack:
        stack.callback(served.connection.getresponse().close)
        node = wait_for(lambda: watching_nodes(cluster), 20, "the watch that is served")[0]
        for _ in range(WATCHES_PER_NODE // WATCHES_PER_CONNECTION):
            connection = Connection(node.client_address, timeout=10)
            stack.callback(connection.close)
            codes = ask_together(connection, [(wire.WATCH, wire.watch_body(b"quiet/"))] * WATCHES_PER_CONNECTION)
        assert any(codes), "the node has not reached its limit of watches"
        session = agent.session(TTL="8s")
        agent.put(f"unwatched?acquire={session}")
        reader = blocked_read(address, "unwatched", agent.entry("unwatched")["ModifyIndex"])
        # The read must be waiting before the session ends.
        time.sleep(0.5)
        began = boot_time()
        agent.ask("PUT", f"session/destroy/{session}")
        response = reader.connection.getresponse()
        took = in_time(began, 10, "the end of a blocking read without a watch")
        assert response.status != 200 or "Session" not in json.load(response)[0], "the holder has not learned of its loss"
    say(f"with its watch refused, a holder learned of its loss after {milliseconds(took)}")


@pytest.mark.alone
def test_reads_fail_long_before_the_session_ends_if_the_cluster_is_silent(stage, cluster):
    address, _ = start_gateway(stage, cluster)
    agent, ttl = Agent(address), 8
    _, reader, _ = watched_lock(cluster, address, "silent", ttl)
    with paused(*(node.process for node in cluster.running)):
        began = boot_time()
        agent.send("GET", "kv/silent")
        agent.receive(500, "a read without a cluster")
        in_time(began, 6, "the failure of a read")
        reader.receive(500)
        # After the silence, the key is read again, which fails after 3 s.
        took = in_time(began, ttl / 4 + 3 + 2, "the failure of a blocking read")
    say(f"TTL {ttl} s: a blocking read failed {milliseconds(took)} after the cluster had stopped")
