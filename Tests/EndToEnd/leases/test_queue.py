"""A long queue for one lease, with a change of leader in between."""

import select
import struct

import pytest

from harness import wire
from harness.client import Connection
from harness.cluster import Cluster
from harness.timing import boot_time, percentile, say

NAME = "jobs/wanted"
WAITERS = 1000
TTL = 600
FOREVER = (1 << 64) - 1
GRANTED = 4


class Waiter:
    """A waiting client with its own connection."""

    def __init__(self, number):
        self.number = number
        self.connection = None
        self.sequence = 0
        self.claim = None
        self.instance = None

    def connect(self, address):
        if self.connection:
            self.connection.close()
        self.connection = Connection(address, self.instance, timeout=5)
        self.instance = self.connection.instance

    def ask(self, make):
        """Sends a command to the connected node, which must answer it."""
        self.sequence += 1
        answer = self.connection.ask(wire.COMMAND, make(self.instance, self.sequence, 0), timeout=10)
        assert (answer["kind"], wire.code_of(answer)) == ("outcome", None), f"answer to waiter {self.number}"
        return answer

    def queue(self):
        """Enters the queue. Returns the position."""
        answer = self.ask(lambda *header: wire.acquire(*header, NAME.encode(), int(TTL * 1e9), wait=FOREVER))
        self.claim = answer["claim"]
        assert answer["status"]["state"] == "waiting", f"state of waiter {self.number}"
        return answer["status"]["position"]

    def receive_grant(self):
        """Waits for the message that reports the grant."""
        kind, body = self.connection.receive(5)
        assert (kind, body[0]) == (wire.PUSH, GRANTED), f"message to waiter {self.number}"
        assert struct.unpack_from("<Q", body, 1)[0] == self.claim, "claim in the message"

    def confirm(self):
        """Renews the claim. Returns the token."""
        answer = self.connection.ask(wire.COMMAND, wire.renew([(self.claim, NAME.encode())]), timeout=5)
        status = answer["statuses"][0]
        assert status["state"] == "holding", f"state of waiter {self.number} after the message"
        return status["token"]

    def release(self):
        self.ask(lambda *header: wire.release(*header, self.claim, NAME.encode()))


@pytest.mark.nightly
def test_waiters_get_the_lease_in_order_across_a_failover(stage):
    """1,000 clients wait for one lease. Each gets it in turn with a single message, and the others get none."""
    cluster = Cluster(stage, "queue")
    leader = cluster.start()
    client = cluster.client()
    claim, token, _ = client.acquire(NAME, TTL)
    waiters = [Waiter(number) for number in range(1, WAITERS + 1)]
    for waiter in waiters:
        waiter.connect(leader.client_address)
        assert waiter.queue() == waiter.number, "queue position"
    client.release(claim, NAME)

    delays = []
    for index, waiter in enumerate(waiters):
        began = boot_time()
        waiter.receive_grant()
        delays.append(boot_time() - began)
        latest = waiter.confirm()
        assert latest > token, f"token {latest} was granted after {token}"
        token = latest
        if index % 50 == 0:
            expect_no_messages(waiters[index:])
        if index == WAITERS // 2:
            leader.kill()
            leader = cluster.leader(other_than=leader.id)
            for other in waiters[index:]:
                other.connect(leader.client_address)
        waiter.release()
    assert client.get(NAME)["holders"] == [], "holders at the end"
    for waiter in waiters:
        waiter.connection.close()
    say(
        f"{WAITERS} waiters got the lease in order, with a new leader in between; from release to the next grant "
        f"{percentile(delays, 0.5) * 1000:.1f} ms (median), at most {max(delays) * 1000:.0f} ms"
    )


def expect_no_messages(waiters):
    """Fails if one of the waiters receives a message."""
    poller = select.poll()
    for waiter in waiters:
        poller.register(waiter.connection.socket, select.POLLIN)
    assert len(poller.poll(20)) == 0, "waiters that received a message out of turn"
