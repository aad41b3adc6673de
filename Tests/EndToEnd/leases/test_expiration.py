"""A lease is never granted to another client before its TTL has passed."""

import random
import threading
import time

from harness.client import Refused, UnknownOutcome
from harness.timing import boot_time, percentile, say, wait_for

TTLS = [0.5, 0.7, 1.0, 1.5, 2.5, 4.0]
NAMES_EACH = 12
CONTENDERS = 6
#: The desired longest delay of the next grant. It is printed, not checked.
GOAL = 0.5


class Tenure:
    """A lease whose holder has stopped renewing it."""

    def __init__(self, name, ttl, claim, token, sent):
        self.name, self.ttl, self.claim, self.token = name, ttl, claim, token
        #: The time before the first byte of the last successful acquire or renewal was sent. The log entry that set the deadline
        #: is newer, and log time runs no faster than real time. So no other client may be granted the lease before `sent + ttl`.
        self.sent = sent
        self.granted_again = None


class Contender(threading.Thread):
    """Tries to acquire its leases until each is granted."""

    def __init__(self, cluster, tenures):
        super().__init__(daemon=True)
        self.client = cluster.client(timeout=20, attempt=0.5)
        self.open = list(tenures)
        self.failure = None
        self.polls = 0

    def run(self):
        try:
            while self.open:
                for tenure in list(self.open):
                    self.poll(tenure)
                time.sleep(0.01)
        except Exception as failure:  # Raised again in the main thread.
            self.failure = failure

    def poll(self, tenure):
        self.polls += 1
        try:
            _, token, _ = self.client.acquire(tenure.name, 60, holder="contender")
        except Refused as refused:
            assert refused.code == "held", f"an acquire of {tenure.name} was refused with {refused.code}"
            assert refused.answer["error"]["token"] == tenure.token, f"token of the holder of {tenure.name}"
            return
        except UnknownOutcome:
            return
        tenure.granted_again = self.client.replied
        early = tenure.sent + tenure.ttl - tenure.granted_again
        assert early <= 0, f"{tenure.name} was granted again {early * 1000:.3f} ms before its TTL of {tenure.ttl} s"
        assert token > tenure.token, f"{tenure.name} was granted under token {token} after token {tenure.token}"
        self.open.remove(tenure)


def hold(cluster, label, ttls):
    """Acquires leases, renews some of them a few times, and then stops renewing them."""
    holder = cluster.client()
    tenures = []
    for number in range(NAMES_EACH):
        for ttl in ttls:
            name = f"{label}/{ttl}/{number:02}"
            claim, token, valid_for = holder.acquire(name, ttl)
            assert valid_for <= ttl, f"an acquire with a TTL of {ttl} s is valid for {valid_for} s"
            tenures.append(Tenure(name, ttl, claim, token, holder.sent))
    for _ in range(random.randrange(1, 4)):
        time.sleep(0.05)
        for tenure in tenures[::2]:
            status = holder.renew([(tenure.claim, tenure.name)])[0]
            if status["state"] == "holding":
                assert status["valid_for"] <= tenure.ttl, f"a renewal is valid for {status['valid_for']} s"
                tenure.sent = holder.sent
    return tenures


def contend(cluster, tenures, disturb=None):
    """Waits until all leases are granted again. Returns the delay of each after its TTL, in seconds."""
    contenders = [Contender(cluster, tenures[index::CONTENDERS]) for index in range(CONTENDERS)]
    for contender in contenders:
        contender.start()
    if disturb:
        disturb()

    def over():
        for contender in contenders:
            if contender.failure:
                raise contender.failure
        return not any(contender.is_alive() for contender in contenders)

    wait_for(over, 30, "a new grant of every lease")
    late = [tenure.granted_again - tenure.sent - tenure.ttl for tenure in tenures]
    return late, sum(contender.polls for contender in contenders)


def test_lease_is_never_granted_again_before_its_ttl(cluster):
    tenures = hold(cluster, "quiet", TTLS)
    late, polls = contend(cluster, tenures)
    report("all nodes running", tenures, late, polls)


def test_new_leader_never_grants_a_lease_before_its_ttl(cluster):
    # A new leader takes over the log time, so grants can only be later.
    tenures = hold(cluster, "failover", TTLS[2:])

    def kill_leader():
        time.sleep(0.3)
        began = boot_time()
        leader = cluster.leader()
        leader.kill()
        cluster.leader(other_than=leader.id)
        leader.start()
        say(f"the leader was killed and replaced within {(boot_time() - began) * 1000:.0f} ms")

    late, polls = contend(cluster, tenures, kill_leader)
    report("leader killed meanwhile", tenures, late, polls)
    cluster.ready()
    cluster.agree()


def report(how, tenures, late, polls):
    say(
        f"{how}: {len(tenures)} leases with TTLs of {min(t.ttl for t in tenures)} to {max(t.ttl for t in tenures)} s, "
        f"{polls} attempts: none granted early; delay {min(late) * 1000:.0f} / {percentile(late, 0.5) * 1000:.0f} / "
        f"{max(late) * 1000:.0f} ms (min, median, max; goal {GOAL * 1000:.0f})"
    )
