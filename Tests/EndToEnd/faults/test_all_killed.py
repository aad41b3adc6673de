"""All nodes are killed at once while leases are held, and restarted."""

import signal
import threading
import time

import pytest

from harness import processes
from harness.client import Refused
from harness.timing import boot_time, milliseconds, say

#: The TTLs of the leases. None may expire while the cluster is down.
TTLS = [6.0, 8.0, 10.0, 12.0]
LEASES = 40
#: A restart of all nodes may extend a lease by this much, in seconds.
EXTENSION_MAX = 1.0


class Keeper(threading.Thread):
    """Renews half of the leases until the nodes are gone. Records when each lease was certainly and possibly renewed."""

    def __init__(self, cluster, claims):
        super().__init__(daemon=True)
        self.client = cluster.client(timeout=0.2, attempt=0.2)
        self.claims = claims
        #: By name: when the last acknowledged renewal was sent, and when the last attempt ended.
        self.known, self.possible = {}, {}
        self.is_over = False

    def run(self):
        while not self.is_over:
            batch = [(claim, name) for name, claim in self.claims.items()]
            try:
                statuses = self.client.renew(batch)
            except Exception:  # The nodes are gone. The renewal in flight may have taken effect.
                now = boot_time()
                self.possible = {name: now for name in self.claims}
                return
            for (_, name), status in zip(batch, statuses):
                if status["state"] == "holding":
                    self.known[name], self.possible[name] = self.client.sent, self.client.replied
            time.sleep(0.05)


@pytest.mark.disk
# With renewals, the last log entry is recent. Without them, only the pulse advances the log time.
@pytest.mark.parametrize("renewing", [True, pytest.param(False, marks=pytest.mark.nightly)], ids=["renewing", "idle"])
def test_leases_keep_their_remaining_time_when_all_nodes_are_killed(cluster, renewing):
    client = cluster.client()
    held, extended = {}, {}
    for number in range(LEASES):
        name, ttl = f"held/{number:02}", TTLS[number % len(TTLS)]
        claim, token, _ = client.acquire(name, ttl, value=b"v%d" % number)
        held[name] = (claim, token, ttl)
        # The leader created the log entry, and with it the deadline, between these two times.
        extended[name] = (client.sent, client.replied)
    keeper = Keeper(cluster, {name: held[name][0] for name in list(held)[::2]} if renewing else {})
    if renewing:
        keeper.start()
    time.sleep(1.3)
    before = {}
    for name in held:
        before[name] = client.get(name)["holders"][0]["remaining"]
    kill_began = boot_time()
    processes.signal_all([node.process for node in cluster.running], signal.SIGKILL)
    for node in cluster.running:
        node.gone()
    kill_ended = boot_time()
    keeper.is_over = True
    if renewing:
        keeper.join(5)
    for name in keeper.known:
        # At least the last acknowledged renewal, at most the last attempt.
        extended[name] = (keeper.known[name], max(keeper.possible[name], keeper.known[name]))

    # Long enough to reveal a clock that runs during the outage.
    time.sleep(1.5)
    start_began = boot_time()
    for node in cluster.nodes.values():
        node.start()
    cluster.ready()
    reader = cluster.client()
    extensions = []
    for name, (claim, token, ttl) in held.items():
        lease = reader.get(name)
        read = reader.replied
        assert len(lease["holders"]) == 1, f"holders of {name} after the restart"
        holder = lease["holders"][0]
        assert (holder["claim"], holder["token"]) == (claim, token), f"claim and token of {name}"
        # Log time starts only with the nodes, and runs no faster than real time.
        least = ttl - (kill_ended - extended[name][0]) - (read - start_began)
        assert holder["remaining"] >= least - 0.001, (
            f"{name} has {holder['remaining']:.3f} s left after the restart, less than {least:.3f} s"
        )
        # At most 1 s more in real time, and never more than before in log time.
        most = ttl - max(kill_began - extended[name][1], 0)
        extensions.append(holder["remaining"] - most)
        assert holder["remaining"] <= most + EXTENSION_MAX, (
            f"{name} has {holder['remaining']:.3f} s left after the restart, but had at most {most:.3f} s when killed"
        )
        if name not in keeper.claims:
            assert holder["remaining"] <= before[name] + 0.000_001, (
                f"{name} has {holder['remaining']:.3f} s left after the restart, but had {before[name]:.3f} s before"
            )
    say(
        f"{LEASES} leases survived a restart of all nodes; down for {start_began - kill_ended:.1f} s, read "
        f"{milliseconds(boot_time() - start_began)} after the first start"
    )
    say(
        f"the restart changed the remaining time by {min(extensions) * 1000:+.0f} to "
        f"{max(extensions) * 1000:+.0f} ms (at most +1000)"
    )
    wait_for_expiration(cluster, held, extended, kill_ended, start_began)
    cluster.agree()


def wait_for_expiration(cluster, held, extended, kill_ended, start_began):
    """The lease with the earliest deadline is granted to another client after its TTL, and not before."""
    contender = cluster.client()
    name = min(held, key=lambda name: held[name][2] + extended[name][0])
    claim, token, ttl = held[name]
    earliest = start_began + ttl - (kill_ended - extended[name][0])
    while True:
        try:
            _, newer, _ = contender.acquire(name, 5, holder="contender")
            break
        except Refused as refused:
            assert refused.code == "held", f"error of an acquire of {name}"
        time.sleep(0.02)
    assert contender.replied >= earliest, f"{name} was granted again {earliest - contender.replied:.3f} s too early"
    assert newer > token, f"{name} was granted under token {newer} after token {token}"
    say(f"{name} was granted again {milliseconds(contender.replied - earliest)} after the earliest possible time")
