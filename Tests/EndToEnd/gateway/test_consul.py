"""Consul's sessions, keys and locks, with plain HTTP and with the package py-consul."""

import base64
import concurrent.futures
import json
import uuid

import pytest

from harness import packages
from harness.access import WRONG, new_credential, set_rules
from harness.consul import Agent, blocked_read
from harness.gateway import API, SecureCluster, paused, start_gateway, start_http

KEYS_PER_SESSION = 1_000
#: How many reads of several pages an HTTP server runs at a time.
LONG_READS = 16


@pytest.fixture
def agent(address):
    return Agent(address)


def test_agent_has_a_name_and_a_leader(agent):
    own = agent.ask("GET", "agent/self")
    assert own["Config"]["NodeName"] and own["Member"]["Name"] == own["Config"]["NodeName"], f"names of the agent: {own}"
    assert ":" in agent.ask("GET", "status/leader"), "the leader has no address"


def test_session_id_is_a_uuid(agent):
    plain = agent.session()
    assert str(uuid.UUID(plain)) == plain, "form of a session ID"


@pytest.mark.parametrize(
    "fields, expected",
    [
        pytest.param({"TTL": "10m"}, ["", "10m", 15 * 10**9, "release"], id="defaults"),
        pytest.param(
            {"name": "worker", "ttl": "1m30s", "LOCKDELAY": "0s", "behavior": "delete", "checks": ["serfHealth"]},
            ["worker", "1m30s", 0, "delete"],
            id="keys_in_any_case",
        ),
    ],
)
def test_session_has_its_settings(agent, fields, expected):
    session = agent.ask("PUT", "session/create", json.dumps(fields))["ID"]
    agent.index = None
    (entry,) = agent.ask("GET", f"session/info/{session}")
    assert agent.index, "the response to a read has no X-Consul-Index"
    assert [entry[key] for key in ("Name", "TTL", "LockDelay", "Behavior")] == expected, "a session"
    assert agent.ask("PUT", f"session/renew/{session}") == [entry], "response to a renewal"


def test_list_has_the_sessions_that_exist(stage):
    agent = Agent(start_http(stage).nodes[1].http_address)
    plain, named = agent.session(), agent.session(Name="worker", TTL="10m")
    assert {entry["ID"] for entry in agent.ask("GET", "session/list")} == {plain, named}, "listed sessions"


def remaining_ms(caller, session):
    return caller.get(f"{API}lease/consul-session/{session}")["holders"][0]["remaining_ms"]


@pytest.mark.parametrize("body", [None, '{"Name": "worker"}', '{"TTL": "0s"}'])
def test_session_without_a_ttl_is_refused(agent, body):
    assert b"needs a TTL" in agent.ask("PUT", "session/create", body, 400)


@pytest.mark.parametrize("ttl, seconds", [("1m30s", 90), ("12h", 43_200)])
def test_session_lasts_twice_its_ttl(agent, caller, ttl, seconds):
    assert round(remaining_ms(caller, agent.session(TTL=ttl)) / 1000 / seconds) == 2, "TTLs that a session lasts"


@pytest.mark.parametrize("fields", [{}, {"TTL": "10m", "LockDelay": "0s", "Behavior": "delete"}], ids=["defaults", "delete"])
def test_destruction_ends_a_session_and_can_be_repeated(agent, fields):
    session = agent.session(**fields)
    for _ in range(2):
        assert agent.ask("PUT", f"session/destroy/{session}") is True, "response to a destruction"
        agent.ask("PUT", f"session/renew/{session}", status=404)
        assert agent.ask("GET", f"session/info/{session}") == [], "a destroyed session"


@pytest.mark.parametrize(
    "body",
    [
        '{"TTL": "soon"}',
        '{"TTL": "12h1s"}',
        '{"TTL": "1m", "Behavior": "keep"}',
        '{"TTL": "1m", "LockDelay": "-1s"}',
        "[]",
        '{"TTL": "1m", "Checks": ["serfHealth", "service:a"]}',
        '{"TTL": "1m", "NodeChecks": ["disk"]}',
        '{"TTL": "1m", "ServiceChecks": [{"ID": "a"}]}',
    ],
)
def test_invalid_session_is_refused(agent, body):
    agent.ask("PUT", "session/create", body, 400)


@pytest.mark.parametrize(
    "query, fields, cause",
    [
        ("dc=east", {}, b"only the datacenter dc1"),
        ("dc=dc1&dc=east", {}, b"only the datacenter dc1"),
        ("datacenter=east", {}, b"only the datacenter dc1"),
        ("ns=team", {}, b"no namespaces"),
        ("", {"X-Consul-Namespace": "team"}, b"no namespaces"),
        ("partition=team", {}, b"no partitions"),
        ("", {"X-Consul-Partition": "team"}, b"no partitions"),
    ],
)
def test_request_for_a_separate_key_space_is_refused(agent, address, name, query, fields, cause):
    agent.put(name, value=b"own")
    other = Agent(address)
    other.fields = fields
    for method, path in (("PUT", f"kv/{name}"), ("GET", f"kv/{name}"), ("DELETE", f"kv/{name}"), ("PUT", "session/create")):
        assert cause in other.ask(method, f"{path}?{query}", '{"TTL": "1m"}', 400), f"cause for {method} {path}"
    assert agent.ask("GET", f"kv/{name}?raw") == b"own"


@pytest.mark.parametrize("query", ["dc=dc1", "dc=&ns=&partition="])
def test_own_datacenter_and_empty_parameters_are_accepted(agent, name, query):
    agent.put(f"{name}?{query}", value=b"own")
    assert agent.ask("GET", f"kv/{name}?raw") == b"own"


def test_wrong_method_and_unknown_route_are_refused(agent):
    agent.ask("GET", "session/create", status=405)
    agent.ask("GET", "catalog/services", status=404)


def test_long_list_of_sessions_is_complete_and_only_a_few_run_at_a_time(stage):
    address, gateway = start_gateway(stage, start_http(stage))
    agent = Agent(address)
    created = {agent.session() for _ in range(1_100)}
    readers = [Agent(address) for _ in range(2 * LONG_READS)]
    for reader in readers:
        reader.ask("GET", "agent/self")
    # The gateway finds all requests at once when it continues.
    with paused(gateway):
        for reader in readers:
            reader.send("GET", "session/list")
    statuses = [reader.connection.getresponse().status for reader in readers]
    assert set(statuses) == {200, 429} and statuses.count(200) >= LONG_READS, f"statuses of long lists: {statuses}"
    assert created <= {entry["ID"] for entry in agent.ask("GET", "session/list")}, "a long list lacks sessions"


def test_missing_key_gets_404_with_an_index(agent, name):
    agent.ask("GET", f"kv/{name}", status=404)
    assert agent.index, "the response for a missing key has no X-Consul-Index"


def test_entry_has_its_value_flags_and_indexes(agent, name):
    value, flags = bytes(range(256)), 2**64 - 1
    agent.put(f"{name}?flags={flags}", value=value)
    agent.put("unrelated")
    old = agent.entry(f"{name}?consistent=")
    assert (old["Key"], base64.b64decode(old["Value"]), old["Flags"]) == (name, value, flags), "an entry"
    assert agent.index == old["ModifyIndex"] == old["CreateIndex"] and "Session" not in old, f"a new entry: {old}"
    assert agent.ask("GET", f"kv/{name}?raw") == value, "raw value"


def test_compare_and_set_with_zero_only_creates(agent, name):
    agent.put(f"{name}?cas=0")
    agent.put(f"{name}?cas=0", False)


def test_compare_and_set_needs_the_current_index(agent, name):
    agent.put(f"{name}?flags=7", value=b"old")
    old = agent.entry(name)
    agent.put(f"{name}?cas={old['ModifyIndex']}")
    agent.put(f"{name}?cas={old['ModifyIndex']}", False)
    agent.delete(f"{name}?cas={old['ModifyIndex']}", False)
    new = agent.entry(name)
    assert (new["Value"], new["Flags"], new["CreateIndex"]) == (None, 0, old["CreateIndex"]), "a replaced entry"
    agent.delete(f"{name}?cas={new['ModifyIndex']}")
    agent.ask("GET", f"kv/{name}", status=404)


def test_deletion_of_a_missing_key_succeeds(agent, name):
    agent.delete(name)


def test_prefix_selects_entries_and_a_separator_groups_names(agent):
    for key in ("tree/a", "tree/b/1", "tree/b/2", "tree/c%20%C3%A9", "treetop", "treetop"):
        agent.put(key)
    found = [entry["Key"] for entry in agent.ask("GET", "kv/tree/?recurse=")]
    assert found == ["tree/a", "tree/b/1", "tree/b/2", "tree/c é"], "keys with a prefix"
    assert agent.ask("GET", "kv/tree/?keys&separator=/") == ["tree/a", "tree/b/", "tree/c é"], "names"


def test_recursive_deletion_removes_only_its_prefix(agent, name):
    for key in (f"{name}top", f"{name}/a", *(f"{name}/d/{number}" for number in range(40))):
        agent.put(key)
    agent.delete(f"{name}/?recurse=")
    assert agent.ask("GET", f"kv/{name}?keys") == [f"{name}top"], "names after a recursive deletion"


@pytest.mark.parametrize(
    "target",
    ["", "a?flags=-1", f"a?flags={2**64}", "a?cas=x", "a?cas=1&acquire=b", "a" * 249],
    ids=["no_key", "negative_flags", "large_flags", "no_index", "cas_and_acquire", "long_key"],
)
def test_invalid_write_is_refused(agent, target):
    agent.ask("PUT", f"kv/{target}", status=400)


def test_value_above_16_kib_is_refused(agent):
    agent.ask("PUT", "kv/a", bytes((16 << 10) + 1), 413)


@pytest.fixture
def lock(agent, name):
    """The entry of a locked key."""
    session = agent.session()
    agent.put(f"{name}?acquire={session}&flags=7", value=b"one")
    entry = agent.entry(name)
    assert (entry["Session"], entry["Flags"]) == (session, 7), "session and flags of a lock"
    return entry


def test_lock_needs_a_session_that_exists(agent):
    assert b"invalid session" in agent.ask("PUT", f"kv/lock?acquire={uuid.uuid4()}", status=500), "Consul's message"


def test_lock_index_is_the_token_of_the_lease(admin, name, lock):
    (holder,) = admin.value(None, "get", f"consul/{name}")["holders"]
    assert holder["token"] == str(lock["LockIndex"]), "token of the lease"


def test_another_session_can_neither_acquire_nor_release_a_lock(agent, name, lock):
    two = agent.session()
    agent.put(f"{name}?acquire={two}", False, b"two")
    agent.put(f"{name}?release={two}", False, b"two")
    assert agent.entry(name) == lock, "the entry after refused writes"


@pytest.mark.parametrize("query", ["?acquire={Session}", ""], ids=["with_session", "without_session"])
def test_write_keeps_the_lock(agent, name, lock, query):
    agent.put(name + query.format(**lock), value=b"new")
    entry = agent.entry(name)
    found = entry["Session"], entry["LockIndex"], base64.b64decode(entry["Value"])
    assert found == (lock["Session"], lock["LockIndex"], b"new"), "a lock after a write"


@pytest.mark.parametrize("query", ["", "&acquire={Session}", "&cas={ModifyIndex}"], ids=["plain", "acquire", "cas"])
def test_write_that_changes_nothing_keeps_the_index_and_wakes_no_read(agent, address, name, lock, query):
    reader = blocked_read(address, name, lock["ModifyIndex"])
    agent.put(f"{name}?flags=7{query.format(**lock)}", value=b"one")
    assert agent.entry(name) == lock, "the entry after an identical write"
    agent.put(f"{name}?flags=8{query.format(**lock)}", value=b"one")
    assert reader.receive()[0]["Flags"] == 8, "flags that the blocking read has seen first"


def test_identical_value_needs_its_condition_and_can_take_a_lock(agent, name):
    agent.put(name, value=b"same")
    agent.put(f"{name}?cas={agent.entry(name)['ModifyIndex'] - 1}", False, b"same")
    session = agent.session()
    agent.put(f"{name}?acquire={session}", value=b"same")
    agent.put(f"{name}?acquire={agent.session()}", False, b"same")
    assert agent.entry(name)["Session"] == session


def test_empty_token_in_the_url_is_ignored(agent, name):
    agent.put(f"{name}?token=")


def test_native_clients_cannot_acquire_or_transfer_below_consul(caller, name, lock):
    assert caller.post("acquire", 400, name="consul/free", ttl="15s")["error"] == "name_invalid", "error of an acquire"
    (holder,) = caller.get(f"{API}lease/consul/{name}")["holders"]
    refusal = caller.post("transfer", 400, name=f"consul/{name}", claim=holder["claim"], to="c1")
    assert refusal["error"] == "name_invalid", "error of a transfer"


def test_release_keeps_the_key_and_its_lock_index(agent, name, lock):
    agent.put(f"{name}?release={lock['Session']}")
    free = agent.entry(name)
    assert "Session" not in free and free["ModifyIndex"] > lock["ModifyIndex"], f"a released key: {free}"
    assert free["LockIndex"] == lock["LockIndex"], "LockIndex after a release"


def test_next_lock_has_no_delay_and_a_higher_index_after_a_release_or_deletion(agent, name, lock):
    agent.put(f"{name}?release={lock['Session']}")
    agent.put(f"{name}?acquire={agent.session()}")
    second = agent.entry(name)["LockIndex"]
    agent.delete(name)
    agent.put(f"{name}?acquire={lock['Session']}")
    assert lock["LockIndex"] < second < agent.entry(name)["LockIndex"], "LockIndex grows, also after a deletion"


def test_session_has_at_most_1000_keys_and_its_end_frees_them_all(address):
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


def test_py_consul_locks_waits_and_releases(address, monkeypatch):
    monkeypatch.syspath_prepend(packages.installed("py-consul"))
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


@pytest.fixture(scope="module")
def secure(module_stage):
    cluster = SecureCluster(module_stage)
    set_rules(
        module_stage,
        cluster.admin,
        "client/app* hold consul-session/\nclient/* hold consul/app/\nclient/web read consul/shown/\n",
    )
    return cluster


def agent_of(cluster, identity):
    return Agent(cluster.nodes[1].http_address, cluster.trust, new_credential(cluster.admin, identity)[1])


def test_session_needs_a_credential_with_the_right_to_sessions(secure):
    address = secure.nodes[1].http_address
    for agent in (Agent(address, secure.trust), Agent(address, secure.trust, WRONG), agent_of(secure, "client/web")):
        agent.ask("PUT", "session/create", '{"TTL": "1m"}', 403)


def test_key_needs_a_right_of_its_own(secure):
    owner = agent_of(secure, "client/app-1")
    owner.ask("PUT", f"kv/web/lock?acquire={owner.session()}", status=403)
    owner.ask("GET", "kv/web/lock", status=403)


def test_write_that_changes_nothing_needs_the_right_to_write(secure):
    secure.admin.value(None, "rule", "add", "client/writer", "hold", "consul/shown/")
    agent_of(secure, "client/writer").put("shown/a", value=b"same")
    reader = agent_of(secure, "client/web")
    for query in ("", f"?cas={reader.entry('shown/a')['ModifyIndex']}"):
        reader.ask("PUT", f"kv/shown/a{query}", b"same", 403)


def test_only_the_identity_that_created_a_session_can_use_it(secure):
    owner, other = agent_of(secure, "client/app-1"), agent_of(secure, "client/app-2")
    session = owner.session()
    owner.put(f"app/lock?acquire={session}")
    entry = other.entry("app/lock")
    for path in ("session/renew/", "session/destroy/", "kv/app/other?acquire=", "kv/app/lock?acquire=", "kv/app/lock?release="):
        other.ask("PUT", path + session, status=403)
    other.ask("DELETE", "kv/app/lock", status=403)
    assert owner.entry("app/lock") == entry, "a lock after the attempts of another identity"
    owner.put(f"app/lock?release={session}")
    other.put(f"app/lock?acquire={other.session()}")
