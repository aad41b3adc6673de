"""Clients that record what the cluster acknowledged, and a check of these records that shares no code with the product."""

import collections
import random
import threading

from harness.client import Refused, UnknownOutcome

#: The TTL of leases that must not expire before they are checked.
LONG = 3600.0
#: The TTL of contended leases. A claim with an unknown outcome must not block them for long.
SHORT = 2.0
SHARED = 4

Grant = collections.namedtuple("Grant", "name claim token sent replied")


class Writer(threading.Thread):
    """A client that acquires new leases, renews them, and competes with others for a few names."""

    def __init__(self, cluster, label, pace=0.002, **identity):
        super().__init__(daemon=True)
        self.client = cluster.client(timeout=8, attempt=0.4, **identity)
        self.label, self.pace = label, pace
        self.own = {}
        self.unknown = set()
        #: Grants of contended leases, each with the time when its release was first sent, if any.
        self.shared = []
        self.renewals = self.operations = self.unknown_count = 0
        self.longest_gap = 0.0
        self.failure = None
        self._over = threading.Event()

    def finish(self):
        self._over.set()
        self.join(15)
        if self.failure:
            raise self.failure
        assert not self.is_alive(), "a load client did not stop"

    def run(self):
        number = 0
        try:
            while not self._over.wait(self.pace):
                number += 1
                self.take(f"own/{self.label}/{number:06}")
                if number % 4 == 0:
                    self.renew()
                self.fight(f"shared/{random.randrange(SHARED)}")
        except Exception as failure:  # Raised again by finish().
            self.failure = failure

    def _done(self):
        self.operations += 1
        self.longest_gap = max(self.longest_gap, self.client.replied - self.client.first_sent)

    def take(self, name):
        try:
            claim, token, _ = self.client.acquire(name, LONG)
        except UnknownOutcome:
            self.unknown.add(name)
            self.unknown_count += 1
            return
        self._done()
        self.own[name] = Grant(name, claim, token, self.client.first_sent, self.client.replied)

    def renew(self):
        grants = random.sample(list(self.own.values()), min(len(self.own), 16))
        try:
            statuses = self.client.renew([(grant.claim, grant.name) for grant in grants])
        except UnknownOutcome:
            self.unknown_count += 1
            return
        self._done()
        self.renewals += 1
        for grant, status in zip(grants, statuses):
            assert status["state"] == "holding" and status["token"] == grant.token, (
                f"{grant.name} was granted under token {grant.token}, but a renewal returned {status}"
            )

    def fight(self, name):
        try:
            claim, token, _ = self.client.acquire(name, SHORT)
        except UnknownOutcome:
            self.unknown_count += 1
            return
        except Refused as refused:
            assert refused.code == "held", f"an acquire of {name} was refused with {refused.code}"
            return
        grant = Grant(name, claim, token, self.client.first_sent, self.client.replied)
        self._done()
        released = None
        try:
            reason = self.client.release(claim, name)
            released = self.client.first_sent
            self._done()
            assert reason in ("released", "expired"), f"a release of {name} returned {reason}"
        except UnknownOutcome:
            self.unknown_count += 1
        self.shared.append((grant, released))


def verify(writers, leases):
    """Checks that all acknowledged leases exist and that tokens increase. `leases` is the cluster's list by name."""
    grants = [grant for writer in writers for grant in writer.own.values()]
    for grant in grants:
        holders = leases.get(grant.name, {"holders": []})["holders"]
        found = [(holder["claim"], holder["token"]) for holder in holders]
        assert found == [(grant.claim, grant.token)], (
            f"{grant.name} was granted as claim {grant.claim} under token {grant.token}, but the cluster has {found}"
        )
    tokens = collections.Counter(grant.token for grant in grants)
    assert not tokens or max(tokens.values()) == 1, "a token was issued twice"
    for name in {grant.name for writer in writers for grant, _ in writer.shared}:
        verify_order([entry for writer in writers for entry in writer.shared if entry[0].name == name])
    return len(grants)


def verify_order(entries):
    """Checks the grants of one name: later grants have higher tokens, and no two clients hold it at once.

    A client certainly holds the lease from the answer to its acquire until it sends the release or the TTL has passed.
    """
    entries.sort(key=lambda entry: entry[0].replied)
    for (first, released), (second, _) in zip(entries, entries[1:]):
        if second.sent >= first.replied and second.token <= first.token:
            raise AssertionError(f"{first.name}: token {second.token} was granted after token {first.token}")
        if released is not None and second.sent >= first.replied:
            end = min(released, first.sent + SHORT)
            assert second.replied >= end, f"{first.name} was granted to two clients at once: {first}, {second}"
