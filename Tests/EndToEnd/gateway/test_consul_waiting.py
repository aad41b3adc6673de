"""How Consul's clients learn of a change or a lost lock: blocking reads, expiration and lock-delays."""

import concurrent.futures
import os
import time

import pytest

from harness.consul import Agent, blocked_read
from harness.gateway import start_http
from harness.timing import boot_time, in_time, milliseconds, say, wait_for

#: How many bytes of events a node keeps for watches.
EVENT_BYTES = 16 << 20
#: Seconds within which a blocking read must wake. Its own wait is longer.
WAKE_LIMIT = 15
#: The TTL, in seconds, of sessions whose end a test waits for. They last twice as long.
SHORT_TTL = 3


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


@pytest.fixture
def agent(address):
    return Agent(address)


def woken(reader, status=200):
    """Returns the response to a blocking read whose change has happened."""
    began = boot_time()
    value = reader.receive(status)
    in_time(began, WAKE_LIMIT, "waking a blocking read")
    return value


def acquire_time(agent, key, session):
    """Tries to lock a key until it succeeds. Returns the time of the response."""
    wait_for(lambda: agent.ask("PUT", f"kv/{key}?acquire={session}"), 20, f"the lock of {key}", 0.05)
    return boot_time()


@pytest.fixture
def index(agent, name):
    """The index before the test's first write."""
    agent.ask("GET", f"kv/{name}", status=404)
    return agent.index


def test_change_of_another_key_does_not_end_a_blocking_read(agent, other_address, name, index):
    began = boot_time()
    idle = blocked_read(other_address, name, index, "500ms")
    agent.put(f"{name}-not")
    idle.receive(404)
    assert boot_time() - began >= 0.5, "a change of another key has ended a blocking read"


def test_blocking_read_wakes_at_a_change_of_its_key_or_below_its_prefix(agent, other_address, name, index):
    key, prefix = (blocked_read(other_address, target, index) for target in (f"{name}/a", f"{name}/?recurse"))
    agent.put(f"{name}-not")
    # Both reads must be waiting before the changes.
    time.sleep(0.3)
    agent.put(f"{name}/b")
    assert [entry["Key"] for entry in woken(prefix)] == [f"{name}/b"], "keys after a change below a prefix"
    agent.put(f"{name}/a")
    assert woken(key)[0]["ModifyIndex"] > index, "ModifyIndex grows"


def test_blocking_read_reports_a_change_since_its_index(agent, other_address, name, index):
    agent.put(name)
    woken(blocked_read(other_address, name, index))


def test_blocking_read_reports_a_deletion(agent, other_address, name):
    for key in "ba":
        agent.put(f"{name}/{key}")
    before = agent.entry(f"{name}/a")["ModifyIndex"]
    deletion = blocked_read(other_address, f"{name}/a", before)
    agent.delete(f"{name}/a")
    woken(deletion, 404)
    assert deletion.index > before, "X-Consul-Index grows with a deletion"
    # No remaining key shows this change. Only the kept events do.
    woken(blocked_read(other_address, f"{name}/?recurse", before))


def test_blocking_read_from_an_index_whose_events_are_discarded_reports_only_changes(stage):
    address = start_http(stage).nodes[1].http_address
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
    woken(blocked_read(address, "old/deleted", deleted), 404)
    woken(blocked_read(address, "old/?recurse", deleted))


@pytest.mark.parametrize("behavior, delay", [("release", 1), ("delete", 1), ("release", 0)])
def test_destruction_frees_a_key_after_the_lock_delay(agent, other_address, name, behavior, delay):
    session, successor = agent.session(Behavior=behavior, LockDelay=f"{delay}s"), agent.session()
    agent.put(f"{name}?acquire={session}")
    reader = blocked_read(other_address, name, agent.entry(name)["ModifyIndex"])
    began = boot_time()
    agent.ask("PUT", f"session/destroy/{session}")
    entries = woken(reader, 404 if behavior == "delete" else 200)
    assert not entries or "Session" not in entries[0], f"the key of a destroyed session: {entries}"
    if delay:
        assert acquire_time(agent, name, successor) - began >= delay, f"{name} had no lock-delay"
    else:
        agent.put(f"{name}?acquire={successor}")


@pytest.mark.parametrize("flags", [[], ["--now"]], ids=["at_deadline", "now"])
def test_holder_learns_of_a_revocation_at_once_and_others_wait_for_its_end(agent, address, admin, name, flags):
    session, successor = agent.session(LockDelay="0s"), agent.session()
    agent.put(f"{name}?acquire={session}")
    reader = blocked_read(address, name, agent.entry(name)["ModifyIndex"])
    admin.value(None, "revoke", f"consul/{name}", *flags)
    assert "Session" not in woken(reader)[0], "a revoked key names its session"
    agent.put(f"{name}?acquire={successor}", bool(flags))
    agent.put(f"{name}?acquire={session}", False)


def test_revocation_of_a_session_frees_its_keys(agent, admin, name):
    session = agent.session(LockDelay="0s")
    agent.put(f"{name}?acquire={session}")
    admin.value(None, "revoke", f"consul-session/{session}", "--now")
    agent.ask("PUT", f"session/renew/{session}", status=404)
    assert "Session" not in agent.entry(name), "the key of a revoked session is locked"


def let_expire(address, other):
    """Lets a session with two keys expire. Returns what a reader and a successor observe, with delays in seconds."""
    agent = Agent(address)
    successor, session = agent.session(), agent.session(TTL=f"{SHORT_TTL}s", LockDelay="1s")
    agent.put(f"expires/a?acquire={session}")
    reader = blocked_read(other, "expires/a", agent.entry("expires/a")["ModifyIndex"])
    # A lock renews its session.
    began = boot_time()
    agent.put(f"expires/b?acquire={session}")
    return {
        "session": session,
        "first_entry": reader.receive()[0],
        "woken_after": boot_time() - began,
        "second_entry": agent.entry("expires/b"),
        "free_after": acquire_time(agent, "expires/a", successor) - began,
    }


def keep_renewing(address, other):
    """Renews a session at another node for longer than its lifetime. Returns its key's entry at first, and after each renewal."""
    agent, renewer = Agent(address), Agent(other)
    session = agent.session(TTL=f"{SHORT_TTL}s")
    agent.put(f"renewed?acquire={session}")
    entries, end = [agent.entry("renewed")], boot_time() + 2 * SHORT_TTL + 1
    while boot_time() < end:
        time.sleep(0.2)
        renewer.ask("PUT", f"session/renew/{session}")
        entries.append(agent.entry("renewed"))
    return entries


@pytest.fixture(scope="module", autouse=True)
def expiration(address, other_address, background):
    return background.submit(let_expire, address, other_address)


@pytest.fixture(scope="module", autouse=True)
def renewals(address, other_address, background):
    return background.submit(keep_renewing, address, other_address)


def test_reader_wakes_when_a_session_expires_after_twice_its_ttl(expiration):
    entry, seconds = expiration.result()["first_entry"], expiration.result()["woken_after"]
    assert "Session" not in entry and 2 * SHORT_TTL <= seconds < WAKE_LIMIT, f"the entry after {seconds:.2f} s: {entry}"
    say(f"TTL {SHORT_TTL} s: a reader woke after {milliseconds(seconds)}")


def test_expired_session_loses_all_keys_and_cannot_be_used(agent, expiration):
    session = expiration.result()["session"]
    assert "Session" not in expiration.result()["second_entry"], "the second key of an expired session is locked"
    agent.ask("PUT", f"session/renew/{session}", status=404)
    agent.ask("PUT", f"kv/expires/c?acquire={session}", status=500)


def test_lock_delay_follows_an_expiration(expiration):
    free = expiration.result()["free_after"]
    assert free >= 2 * SHORT_TTL + 1, f"the key was free after {free:.2f} s"


def test_renewals_at_any_node_keep_the_keys_of_a_session_unchanged(renewals):
    first, *later = renewals.result()
    assert "Session" in first and later == [first] * len(later), "status of a renewal, and the key"
