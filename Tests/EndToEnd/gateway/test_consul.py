"""Consul's sessions and keys, with plain HTTP and with the package py-consul."""

import base64
import concurrent.futures
import contextlib
import json
import os
import shutil
import signal
import site
import time
import uuid

import pytest

from harness import packages, processes, wire
from harness.access import WRONG, new_token, set_rules
from harness.client import Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.connections import WATCHES_PER_CONNECTION, WATCHES_PER_NODE, ask_together
from harness.consul import PACKAGES, Agent
from harness.gateway import Caller, metrics_of, start_gateway
from harness.timing import Timeout, boot_time, milliseconds, say, wait_for
from harness.tls import create

KEYS_PER_SESSION = 1_000
#: How many reads of several pages an HTTP server runs at a time.
LONG_READS = 16
#: How many bytes of events a node keeps for watches.
EVENT_BYTES = 16 << 20


def blocked_read(address, target, index, wait="25s"):
    """Begins a blocking read. Returns the client that receives its response."""
    return Agent(address).send("GET", f"kv/{target}{'&' if '?' in target else '?'}index={index}&wait={wait}")


def in_time(began, limit, what):
    """Returns the seconds since `began`. More than the limit is a timeout."""
    took = boot_time() - began
    if took > limit:
        raise Timeout(f"{what} took {took:.2f} s, more than {limit:g} s")
    return took


@pytest.mark.timeout(120)
def test_consul(stage):
    """Consul's clients create sessions, lock keys and wait for changes, with the rights of their tokens."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        installation = pool.submit(packages.install, "py-consul", PACKAGES)
        cluster = Cluster(stage, "consul", http=True)
        cluster.start()
        first, second, _ = [node.http_address for node in cluster.running]
        admin = CommandLine(stage.binary, cluster.endpoints)
        sessions(Agent(first))
        # These checks mostly wait, and each has its own keys.
        waiting = [pool.submit(check, first, second) for check in (expiration, renewal, destruction)]
        keys(Agent(first))
        locks(Agent(first), admin)
        blocking_reads(first, second)
        revocation(first, admin)
        for check in waiting:
            check.result()
        key_limit(first)
        site.addsitedir(str(installation.result()))
    python_package(first)
    address, gateway = start_gateway(stage, cluster)
    long_lists(address, gateway)
    old_index(first)
    silent_node(cluster, address)
    refused_watch(cluster, address)
    silent_cluster(cluster, address)
    cluster.stop()
    rights(stage)


def long_lists(address, gateway):
    """A list of sessions with several pages is complete, and only a few such lists take memory at a time."""
    agent = Agent(address)
    created = {agent.session() for _ in range(1_100)}
    readers = [Agent(address) for _ in range(2 * LONG_READS)]
    for reader in readers:
        reader.ask("GET", "agent/self")
    # The gateway finds all requests at once when it continues.
    gateway.send_signal(signal.SIGSTOP)
    for reader in readers:
        reader.send("GET", "session/list")
    gateway.send_signal(signal.SIGCONT)
    statuses = [reader.connection.getresponse().status for reader in readers]
    assert set(statuses) == {200, 429} and statuses.count(200) >= LONG_READS, f"statuses of long lists: {statuses}"
    assert created <= {entry["ID"] for entry in agent.ask("GET", "session/list")}, "a long list lacks sessions"


def sessions(agent):
    """Sessions have Consul's defaults, and their keys may have any case."""
    own = agent.ask("GET", "agent/self")
    assert own["Config"]["NodeName"] and own["Member"]["Name"] == own["Config"]["NodeName"], f"names of the agent: {own}"
    assert ":" in agent.ask("GET", "status/leader"), "the leader has no address"
    plain = agent.ask("PUT", "session/create")["ID"]
    assert str(uuid.UUID(plain)) == plain, "form of a session ID"
    named = agent.session(name="worker", ttl="1m30s", LOCKDELAY="0s", behavior="delete", checks=["serfHealth"])
    for session, expected in ((plain, ["", "", 15 * 10**9, "release"]), (named, ["worker", "1m30s", 0, "delete"])):
        agent.index = None
        (entry,) = agent.ask("GET", f"session/info/{session}")
        assert agent.index, "the response to a read has no X-Consul-Index"
        assert [entry[key] for key in ("Name", "TTL", "LockDelay", "Behavior")] == expected, "a session"
        assert agent.ask("PUT", f"session/renew/{session}") == [entry], "response to a renewal"
    assert {entry["ID"] for entry in agent.ask("GET", "session/list")} == {plain, named}, "listed sessions"
    native = Caller(f"{agent.connection.host}:{agent.connection.port}")
    remaining = native.get(f"/leasehold/v1/leases/consul-session/{plain}")["holders"][0]["remaining_ms"]
    assert round(remaining / 3_600_000) == 24, "hours of a session without a TTL"
    remaining = native.get(f"/leasehold/v1/leases/consul-session/{named}")["holders"][0]["remaining_ms"]
    assert round(remaining / 90_000) == 2, "TTLs that a session lasts"
    for session in (plain, named, named):
        assert agent.ask("PUT", f"session/destroy/{session}") is True, "response to a destruction"
        agent.ask("PUT", f"session/renew/{session}", status=404)
        assert agent.ask("GET", f"session/info/{session}") == [], "a destroyed session"
    agent.session(TTL="12h")
    for body in (
        '{"TTL": "soon"}',
        '{"TTL": "12h1s"}',
        '{"Behavior": "keep"}',
        '{"LockDelay": "-1s"}',
        "[]",
        '{"Checks": ["serfHealth", "service:a"]}',
        '{"NodeChecks": ["disk"]}',
        '{"ServiceChecks": [{"ID": "a"}]}',
    ):
        agent.ask("PUT", "session/create", body, 400)
    agent.ask("GET", "session/create", status=405)
    agent.ask("GET", "catalog/services", status=404)


def keys(agent):
    """Values, flags, compare-and-set and prefixes."""
    agent.index = None
    agent.ask("GET", "kv/tree/a", status=404)
    assert agent.index, "the response for a missing key has no X-Consul-Index"
    value, flags = bytes(range(256)), 2**64 - 1
    agent.put(f"tree/a?cas=0&flags={flags}", value=value)
    agent.put("tree/a?cas=0", False)
    agent.put("unrelated")
    old = agent.entry("tree/a?consistent=")
    assert (old["Key"], base64.b64decode(old["Value"]), old["Flags"]) == ("tree/a", value, flags), "an entry"
    assert agent.index == old["ModifyIndex"] == old["CreateIndex"] and "Session" not in old, f"a new entry: {old}"
    assert agent.ask("GET", "kv/tree/a?raw") == value, "raw value"
    agent.put(f"tree/a?cas={old['ModifyIndex']}")
    agent.put(f"tree/a?cas={old['ModifyIndex']}", False)
    agent.delete(f"tree/a?cas={old['ModifyIndex']}", False)
    new = agent.entry("tree/a")
    assert (new["Value"], new["Flags"], new["CreateIndex"]) == (None, 0, old["CreateIndex"]), "a replaced entry"
    for key in ("tree/b/1", "tree/b/2", "tree/c%20%C3%A9", "treetop", "treetop"):
        agent.put(key)
    found = [entry["Key"] for entry in agent.ask("GET", "kv/tree/?recurse=")]
    assert found == ["tree/a", "tree/b/1", "tree/b/2", "tree/c é"], "keys with a prefix"
    assert agent.ask("GET", "kv/tree/?keys&separator=/") == ["tree/a", "tree/b/", "tree/c é"], "names"
    agent.delete(f"tree/a?cas={new['ModifyIndex']}")
    agent.ask("GET", "kv/tree/a", status=404)
    agent.delete("tree/a")
    for number in range(40):
        agent.put(f"tree/d/{number}")
    agent.delete("tree/?recurse=")
    assert agent.ask("GET", "kv/tree?keys") == ["treetop"], "names after a recursive deletion"
    for target in ("", "a?flags=-1", f"a?flags={2**64}", "a?cas=x", "a?cas=1&acquire=b", "a" * 249):
        agent.ask("PUT", f"kv/{target}", status=400)
    agent.ask("PUT", "kv/a", bytes((16 << 10) + 1), 413)


def locks(agent, admin):
    """A locked key is a lease. LockIndex is its token, and a release has no lock-delay."""
    one, two = agent.session(Name="one"), agent.session(Name="two")
    assert b"invalid session" in agent.ask("PUT", f"kv/lock?acquire={uuid.uuid4()}", status=500), "Consul's message"
    agent.put(f"lock?acquire={one}&flags=7", value=b"one")
    first = agent.entry("lock")
    assert (first["Session"], first["Flags"]) == (one, 7), "session and flags of a lock"
    (holder,) = admin.value(None, "get", "consul/lock")["holders"]
    assert holder["token"] == str(first["LockIndex"]), "token of the lease"
    agent.put(f"lock?acquire={two}", False, b"two")
    agent.put(f"lock?release={two}", False, b"two")
    assert agent.entry("lock") == first, "the entry after refused writes"
    # Locks are advisory: a write needs no session.
    for target in (f"lock?acquire={one}", "lock"):
        agent.put(target, value=target.encode())
        entry = agent.entry("lock")
        assert (entry["Session"], entry["LockIndex"], base64.b64decode(entry["Value"]).decode()) == (
            one,
            first["LockIndex"],
            target,
        ), "a lock after a write"
    native = Caller(f"{agent.connection.host}:{agent.connection.port}")
    assert native.post("acquire", 400, name="consul/free")["error"] == "name_reserved", "error of an acquire"
    refusal = native.post("transfer", 400, name="consul/lock", claim=holder["claim"], to="1")
    assert refusal["error"] == "name_reserved", "error of a transfer"
    agent.put(f"lock?release={one}")
    free = agent.entry("lock")
    assert "Session" not in free and free["ModifyIndex"] > entry["ModifyIndex"], f"a released key: {free}"
    assert free["LockIndex"] == first["LockIndex"], "LockIndex after a release"
    agent.put(f"lock?acquire={two}")
    second = agent.entry("lock")["LockIndex"]
    agent.delete("lock")
    agent.put(f"lock?acquire={one}")
    assert first["LockIndex"] < second < agent.entry("lock")["LockIndex"], "LockIndex grows, also after a deletion"
    say("sessions, keys and locks behave as in Consul, and LockIndex is the fencing token")


def blocking_reads(address, other):
    """A read waits for its own key or prefix, and misses no change since its index."""
    agent = Agent(other)
    agent.ask("GET", "kv/watched/a", status=404)
    before, began = agent.index, boot_time()
    key, prefix = blocked_read(address, "watched/a", before), blocked_read(address, "watched/?recurse", before)
    idle = blocked_read(address, "watched/a", before, "500ms")
    agent.put("watched-not")
    idle.receive(404)
    assert boot_time() - began >= 0.5, "a change of another key has ended a blocking read"
    began = boot_time()
    agent.put("watched/b")
    assert [entry["Key"] for entry in prefix.receive()] == ["watched/b"], "keys after a change below a prefix"
    agent.put("watched/a")
    assert key.receive()[0]["ModifyIndex"] > before, "ModifyIndex grows"
    blocked_read(address, "watched/a", before).receive()
    deletion = blocked_read(address, "watched/a", key.index)
    agent.delete("watched/a")
    deletion.receive(404)
    assert deletion.index > key.index, "X-Consul-Index grows with a deletion"
    # No remaining key shows this change. Only the kept events do.
    blocked_read(address, "watched/?recurse", key.index).receive()
    in_time(began, 10, "waking five blocking reads")


def acquire_time(agent, key, session, seconds=10):
    """Tries to lock a key until it succeeds. Returns the time of the response."""
    wait_for(lambda: agent.ask("PUT", f"kv/{key}?acquire={session}"), seconds, f"the lock of {key}", 0.05)
    return boot_time()


def expiration(address, other):
    """A session expires after twice its TTL, with all its keys. Readers learn it at once, and the lock-delay follows."""
    agent = Agent(address)
    session, successor = agent.session(TTL="1s", LockDelay="1s"), agent.session()
    lock_briefly(agent, "expires/a", session)
    began = boot_time()
    lock_briefly(agent, "expires/b", session)
    old = agent.entry("expires/a")
    entry = blocked_read(other, "expires/a", old["ModifyIndex"]).receive()[0]
    woken = in_time(began, 6, "the end of a session with a TTL of 1 s")
    assert "Session" not in entry and woken >= 2, f"the entry after {woken:.2f} s: {entry}"
    assert "Session" not in agent.entry("expires/b"), "the second key of an expired session is locked"
    agent.ask("PUT", f"session/renew/{session}", status=404)
    agent.ask("PUT", f"kv/expires/c?acquire={session}", status=500)
    free = acquire_time(agent, "expires/a", successor) - began
    assert free >= 3, f"the key was free after {free:.2f} s"
    say(f"TTL 1 s, lock-delay 1 s: a reader woke after {milliseconds(woken)}, the key was free after {milliseconds(free)}")


def lock_briefly(agent, key, session):
    """Locks a key with a short session, which a busy machine may let expire."""
    agent.send("PUT", f"kv/{key}?acquire={session}")
    response = agent.connection.getresponse()
    content = response.read()
    if b"invalid session" in content:
        raise Timeout(f"the session has expired before the lock of {key}")
    assert (response.status, content.strip()) == (200, b"true"), f"response to the lock of {key}"


def renewal(address, other):
    """Renewals at any node keep the keys of a session beyond its lifetime, and do not change them."""
    agent, renewer = Agent(address), Caller(other)
    renewed_at = began = boot_time()
    session = agent.session(TTL="1s")
    lock_briefly(agent, "renewed", session)
    entry = agent.entry("renewed")

    def renew():
        nonlocal renewed_at
        sent, (status, _), found = boot_time(), renewer.ask("PUT", f"/v1/session/renew/{session}"), agent.entry("renewed")
        in_time(renewed_at, 1.9, "a renewal")
        assert (status, found) == (200, entry), "status of a renewal, and the key"
        renewed_at = sent
        return sent > began + 3

    wait_for(renew, 10, "renewals for 3 s", 0.2)


def destruction(address, other):
    """The end of a session releases or deletes its keys. Either way, the lock-delay applies unless it is zero."""
    agent = Agent(address)
    successor = agent.session()
    for behavior, status, delay in (("release", 200, 1), ("delete", 404, 1), ("release", 200, 0)):
        key, session = f"destroyed/{behavior}-{delay}", agent.session(Behavior=behavior, LockDelay=f"{delay}s")
        agent.put(f"{key}?acquire={session}")
        reader = blocked_read(other, key, agent.entry(key)["ModifyIndex"])
        began = boot_time()
        agent.ask("PUT", f"session/destroy/{session}")
        entries = reader.receive(status)
        in_time(began, 5, "waking a reader")
        assert not entries or "Session" not in entries[0], f"the key of a destroyed session: {entries}"
        if delay:
            assert acquire_time(agent, key, successor) - began >= delay, f"{key} had no lock-delay"
        else:
            agent.put(f"{key}?acquire={successor}")


def revocation(address, admin):
    """The holder of a revoked key learns it at once. Others get the key only after the holder's deadline."""
    agent = Agent(address)
    session, successor = agent.session(LockDelay="0s"), agent.session()
    for key, flags in (("revoked/later", []), ("revoked/now", ["--now"])):
        agent.put(f"{key}?acquire={session}")
        reader, began = blocked_read(address, key, agent.entry(key)["ModifyIndex"]), boot_time()
        admin.value(None, "revoke", f"consul/{key}", *flags)
        assert "Session" not in reader.receive()[0], "a revoked key names its session"
        in_time(began, 10, "waking the holder of a revoked key")
        agent.put(f"{key}?acquire={successor}", bool(flags))
    agent.put(f"revoked/later?acquire={session}", False)
    agent.put(f"revoked/session?acquire={session}")
    admin.value(None, "revoke", f"consul-session/{session}", "--now")
    agent.ask("PUT", f"session/renew/{session}", status=404)
    assert "Session" not in agent.entry("revoked/session"), "the key of a revoked session is locked"


def key_limit(address):
    """A session has at most 1,000 keys, and its end frees them all."""
    agent, threads = Agent(address), 25
    session = agent.session(Behavior="delete")

    def lock(first):
        own = Agent(address)
        for number in range(first, KEYS_PER_SESSION, threads):
            own.put(f"many/{number}?acquire={session}")

    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(lock, range(threads)))
    agent.ask("PUT", f"kv/many/more?acquire={session}", status=429)
    agent.put("many/plain")
    assert len(agent.ask("GET", "kv/many/?recurse")) == KEYS_PER_SESSION + 1, "entries on two pages"
    agent.ask("PUT", f"session/destroy/{session}")
    assert agent.ask("GET", "kv/many/?keys") == ["many/plain"], "keys after the end of the session"


def python_package(address):
    """The calls of py-consul."""
    from consul import Consul, NotFound

    host, port = address.split(":")
    client = Consul(host, int(port), consistency="consistent")
    one, two = (client.session.create(name=name, ttl=60, lock_delay=0) for name in ("one", "two"))
    assert client.session.renew(one)["TTL"] == "60s", "TTL of a renewed session"
    assert client.session.info(two)[1]["Name"] == "two", "name of a session"
    assert {one, two} <= {entry["ID"] for entry in client.session.list()[1]}, "the list lacks a session"
    assert [client.kv.put("py/lock", "é", acquire=session) for session in (one, two)] == [True, False], "locks"
    index, entry = client.kv.get("py/lock")
    assert (entry["Value"].decode(), entry["Session"]) == ("é", one), "value and session"
    client.session.destroy(one)
    assert "Session" not in client.kv.get("py/lock", index=index, wait="20s")[1], "the key is still locked"
    assert client.session.info(one)[1] is None, "a destroyed session"
    try:
        assert not client.session.renew(one), "a destroyed session was renewed"
    except NotFound:
        pass
    assert client.kv.put("py/lock", None, acquire=two) and client.kv.put("py/lock", None, release=two), "a second lock"
    assert client.kv.get("py/", keys=True)[1] == ["py/lock"], "names"
    assert client.kv.delete("py/", recurse=True), "a recursive deletion"
    assert client.kv.get("py/lock")[1] is None, "a deleted key"
    client.http.session.close()
    say("py-consul locks, waits and releases")


def old_index(address):
    """A blocking read of an unchanged key waits, even if the events since its index have been discarded."""
    agent, threads = Agent(address), 10
    for key in ("old/kept", "old/deleted"):
        agent.put(key)
    kept, deleted = (agent.entry(key)["ModifyIndex"] for key in ("old/kept", "old/deleted"))
    agent.delete("old/deleted")

    def write(number):
        own = Agent(address)
        for _ in range(EVENT_BYTES // 15_000 // threads):
            own.put(f"filler/{number}", value=os.urandom(16_000))

    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(write, range(threads)))
    began = boot_time()
    blocked_read(address, "old/kept", kept, "500ms").receive()
    assert boot_time() - began >= 0.5, "a blocking read from an old index has not waited"
    blocked_read(address, "old/deleted", deleted).receive(404)
    blocked_read(address, "old/?recurse", deleted).receive()
    in_time(began, 10, "reporting a deletion that is older than the kept events")


def watching_nodes(cluster):
    return [node for node in cluster.running if metrics_of(Caller(node.http_address))["leasehold_watchers"]]


def watched_lock(cluster, address, key, ttl):
    """Locks a key, and begins the holder's blocking read. Returns the session, the reader, and the node of its watch."""
    agent = Agent(address)
    session = agent.session(TTL=f"{ttl}s")
    agent.put(f"{key}?acquire={session}")
    wait_for(lambda: not watching_nodes(cluster), 5, "the end of earlier watches")
    reader = blocked_read(address, key, agent.entry(key)["ModifyIndex"])
    return session, reader, wait_for(lambda: watching_nodes(cluster), 5, "the watch of the blocking read")[0]


def silent_node(cluster, address):
    """The read of a holder survives the silence of the node that serves its watch, and still reports the loss."""
    session, reader, node = watched_lock(cluster, address, "paused", 8)
    node.process.send_signal(signal.SIGSTOP)
    try:
        # The limit on silence is 2 s.
        time.sleep(3)
        Agent(address).ask("PUT", f"session/destroy/{session}")
        # A blocking read may return early, with the unchanged key.
        if "Session" in (entry := reader.receive()[0]):
            entry = blocked_read(address, "paused", entry["ModifyIndex"]).receive()[0]
        assert "Session" not in entry, f"the key of a destroyed session: {entry}"
    finally:
        node.process.send_signal(signal.SIGCONT)
    cluster.ready()
    say("a blocking read survived a paused node")


def refused_watch(cluster, address):
    """A holder learns of its loss although no node serves its watch, while another watch of the gateway is served."""
    agent, served = Agent(address), Caller(address)
    wait_for(lambda: not watching_nodes(cluster), 10, "the end of earlier watches")
    served.send("GET", "/leasehold/v1/watch?prefix=served/")
    with contextlib.ExitStack() as stack:
        stack.callback(served.connection.getresponse().close)
        node = wait_for(lambda: watching_nodes(cluster), 5, "the watch that is served")[0]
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
        took = in_time(began, 5, "the end of a blocking read without a watch")
        assert response.status != 200 or "Session" not in json.load(response)[0], "the holder has not learned of its loss"
    say(f"with its watch refused, a holder learned of its loss after {milliseconds(took)}")


def silent_cluster(cluster, address):
    """A holder that cannot hear the cluster gets 500 long before its session ends, and so does its next read."""
    agent, ttl = Agent(address), 8
    _, reader, _ = watched_lock(cluster, address, "silent", ttl)
    nodes, began = [node.process for node in cluster.running], boot_time()
    processes.signal_all(nodes, signal.SIGSTOP)
    try:
        agent.send("GET", "kv/silent")
        agent.receive(500, "a read without a cluster")
        in_time(began, 6, "the failure of a read")
        reader.receive(500)
        # After the silence, the key is read again, which fails after 3 s.
        took = in_time(began, ttl / 4 + 3 + 2, "the failure of a blocking read")
    finally:
        processes.signal_all(nodes, signal.SIGCONT)
    say(f"TTL {ttl} s: a blocking read failed {milliseconds(took)} after the cluster had stopped")


def rights(stage):
    """X-Consul-Token names a principal. It needs rights for sessions and keys, and cannot use another one's session."""
    folder, trust = create(stage, "certs"), f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(stage, "rights", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}")
    address = cluster.start().http_address
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    set_rules(stage, admin, "client/app* hold consul-session/\nclient/* hold consul/app/\n")
    owner, other, keys_only = (Agent(address, trust, new_token(admin, f"client/{name}")[1]) for name in ("app-1", "app-2", "web"))
    for agent in (Agent(address, trust), Agent(address, trust, WRONG), keys_only):
        agent.ask("PUT", "session/create", status=403)
    session = owner.session()
    owner.put(f"app/lock?acquire={session}")
    owner.ask("PUT", f"kv/web/lock?acquire={session}", status=403)
    owner.ask("GET", "kv/web/lock", status=403)
    entry = other.entry("app/lock")
    for path in ("session/renew/", "session/destroy/", "kv/app/other?acquire=", "kv/app/lock?acquire=", "kv/app/lock?release="):
        other.ask("PUT", path + session, status=403)
    other.ask("DELETE", "kv/app/lock", status=403)
    assert owner.entry("app/lock") == entry, "a lock after the attempts of another principal"
    owner.put(f"app/lock?release={session}")
    other.put(f"app/lock?acquire={other.session()}")
    say("only the principal that has created a session can use it")
