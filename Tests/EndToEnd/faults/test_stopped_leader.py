"""A leader that is stopped, replaced, and resumed."""

import collections
import os
import signal
import time

from harness import wire
from harness.client import Closed, Connection, Late, Refused
from harness.timing import boot_time, milliseconds, say

TTL = 2.0
NAMES = [f"contested/{number}" for number in range(5)]
#: Connections with a completed handshake before the stop, and connections that are opened while the node is stopped.
GREETED, NEW = 40, 10


class Asker:
    """A connection that remembers its requests, to check each answer."""

    def __init__(self, node, greeted):
        self.connection = Connection(node.client_address, greet=greeted)
        if not greeted:
            self.connection.send(wire.client_hello(self.connection.instance))
        self.asked = {}

    def ask(self, what, operation, body):
        correlation = self.connection.next_correlation()
        self.connection.send(wire.request(correlation, operation, body))
        self.asked[correlation] = what

    def ask_all(self, claims, turn):
        """Sends one round of reads, stale reads, lists and renewals of the old holder's claims."""
        name = NAMES[turn % len(NAMES)]
        self.ask("get", wire.GET, wire.get_body(name.encode()))
        self.ask("renew", wire.COMMAND, wire.renew([(claims[name], name.encode())]))
        self.ask("list", wire.LIST, wire.list_body(b"contested/"))
        self.ask("stale get", wire.GET, wire.get_body(name.encode(), stale=True))
        self.ask("renew all", wire.COMMAND, wire.renew([(claims[name], name.encode()) for name in NAMES]))


def holders_in(answer):
    """The claim IDs of all holders in an answer."""
    leases = [answer["lease"]] if answer["kind"] == "lease" else answer.get("leases", [])
    return {holder["claim"] for lease in leases for holder in lease["holders"]}


def verify(what, answer, old_claims):
    """Checks that an answer neither shows the old holder as the current one nor renews its claim."""
    if answer["kind"] in ("lease", "page"):
        shown = holders_in(answer) & old_claims
        # A stale read may show an old state, because it contains the index and the staleness.
        assert not shown or what == "stale get", f"a {what} at the resumed node shows the old holder: {answer}"
    elif answer["kind"] == "outcome":
        assert answer["outcome"] == "renewed", f"outcome of a {what}"
        for status in answer["statuses"]:
            assert status["state"] in ("ended", "unknown"), f"a {what} at the resumed node returned {status}"
    else:
        assert answer["kind"] in ("notLeader", "refused", "unknown"), f"a {what} returned {answer}"


def test_resumed_leader_neither_shows_nor_renews_the_old_holder(cluster):
    """A leader is stopped for two TTLs, and other clients acquire its leases. After it resumes, its answers are correct."""
    leader = cluster.leader()
    first = cluster.client()
    claims, tokens = {}, {}
    for name in NAMES:
        claims[name], tokens[name], _ = first.acquire(name, TTL, holder="first")
    askers = [Asker(leader, greeted=True) for _ in range(GREETED)]
    statuses = first.renew([(claims[name], name) for name in NAMES])
    assert all(status["state"] == "holding" for status in statuses), f"renewals before the stop returned {statuses}"
    renewed = first.sent
    os.kill(leader.pid, signal.SIGSTOP)
    stopped = boot_time()
    askers += [Asker(leader, greeted=False) for _ in range(NEW)]

    second = cluster.client(attempt=0.3)
    second.addresses.remove(leader.client_address)
    newer, rounds = {}, 0
    while len(newer) < len(NAMES) or boot_time() < stopped + 2 * TTL:
        for asker in askers:
            asker.ask_all(claims, rounds)
        rounds += 1
        for name in NAMES:
            if name in newer:
                continue
            try:
                _, newer[name], _ = second.acquire(name, 600, holder="second")
            except Refused as refused:
                assert refused.code in ("held", "unreachable"), f"an acquire was refused with {refused.code}"
                continue
            assert second.replied >= renewed + TTL, f"{name} was granted again while its holder still held it"
            taken = second.replied - renewed
            assert newer[name] > tokens[name], f"{name} was granted under token {newer[name]} after token {tokens[name]}"
        time.sleep(0.1)
    os.kill(leader.pid, signal.SIGCONT)
    stopped_for = boot_time() - stopped

    kinds, answered = collections.Counter(), collections.Counter()
    for asker in askers:
        kinds.update(answers_of(asker, set(claims.values()), answered))
    for what in ("get", "renew"):
        assert answered[what] >= 100, f"only {answered[what]} answers to a {what}, too few for a result"
    asked = sum(len(asker.asked) for asker in askers)
    say(
        f"stopped for {stopped_for:.1f} s; other clients got all {len(NAMES)} leases within {milliseconds(taken)} of the "
        f"last renewal (TTL {TTL:g} s)"
    )
    say(
        f"{asked} requests on {len(askers)} connections to the stopped node: "
        + ", ".join(f"{count} {kind}" for kind, count in sorted(kinds.items()))
    )
    old = cluster.client()
    for status in old.renew([(claims[name], name) for name in NAMES]):
        assert status["state"] in ("ended", "unknown"), f"a renewal of the old holder returned {status}"
    for name in NAMES:
        holders = old.get(name)["holders"]
        assert [holder["token"] for holder in holders] == [newer[name]], f"tokens of {name}"
    cluster.agree()


def answers_of(asker, old_claims, answered):
    """Checks all answers on a connection, until all requests are answered or it is closed."""
    kinds = collections.Counter()
    missing = dict(asker.asked)
    end = boot_time() + 10
    while missing:
        try:
            kind, body = asker.connection.receive(max(end - boot_time(), 0))
        except Closed:
            kinds["unanswered on a closed connection"] += len(missing)
            break
        except Late:
            kinds["unanswered"] += len(missing)
            break
        if kind != wire.ANSWER:
            continue
        answer = wire.read_answer(body)
        what = missing.pop(answer["correlation"], None)
        assert what is not None, f"an answer without a request: {answer}"
        verify(what, answer, old_claims)
        answered[what] += 1
        kinds["stale read" if what == "stale get" else wire.code_of(answer) or answer["kind"]] += 1
    asker.connection.close()
    return kinds
