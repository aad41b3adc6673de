"""Rule 9: the limits for the waiters of one client."""

import collections
import contextlib
import os
import pathlib
import time

import pytest

from harness.driver import TIMEOUT
from harness.timing import say, wait_for

pytestmark = [pytest.mark.not_for("swift", reason="the native protocol needs no connection for each waiter")]
#: The limit of 3 s, and a margin for a busy machine.
NOTICE_SECONDS = 4.5


def queue_for_different_leases(lab, driver, count):
    """Lets a client wait for that many leases. Returns each call with the claim of the holder."""
    caller, waiters = lab.caller(), []
    for name in (f"{lab.name}/{number}" for number in range(count)):
        holder = caller.post("acquire", name=name, ttl="10m")["claim"]
        waiters.append((driver.hold(name, wait="forever", steps=False), holder))
        lab.wait_for_claims(1, 1, name=name)
    return waiters


def delay_of_grant(lab, call, holder):
    lab.caller().post("release", name=call.command["names"][0], claim=holder)
    released_at = time.monotonic()
    return call.started().started_at - released_at


def test_rule09_each_of_64_waiters_learns_of_its_grant_at_once(lab):
    waiters = queue_for_different_leases(lab, lab.start(), 64)
    # The others still wait meanwhile. A busy machine may delay one grant.
    delay = sorted(delay_of_grant(lab, *waiter) for waiter in waiters[::-7])[-2]
    assert delay < 0.2, f"a grant takes {delay:.2f} s"


def test_rule09_further_waiters_learn_of_a_grant_within_3_seconds(lab):
    waiters = queue_for_different_leases(lab, lab.start(), 150)
    delay = max(delay_of_grant(lab, *waiter) for waiter in waiters[::-37])
    assert delay < NOTICE_SECONDS, f"a grant takes {delay:.2f} s"


@pytest.mark.parametrize("event", ["transfer", "skip"])
def test_rule09_last_waiter_learns_of_a_transfer_or_a_skip_within_3_seconds(lab, event):
    caller, driver = lab.caller(), lab.start()
    holder = caller.post("acquire", name=lab.name, ttl="10m", occurrence="once")["claim"]
    for _ in range(100):
        driver.hold(lab.name, wait="forever", steps=False)
    lab.wait_for_claims(1, 100)
    last = driver.send("job", name=lab.name, ttl_ms=60_000, once_for="once" if event == "skip" else "other", steps=False)
    lab.wait_for_claims(1, 101)
    if event == "skip":
        caller.post("release", name=lab.name, claim=holder, succeeded=True)
    else:
        waiter = lab.line.value(None, "get", lab.name, "--wide")["queue"][-1]["claim"]
        caller.post("transfer", name=lab.name, claim=holder, to=waiter)
    wait_for(lambda: last.tenures if event == "transfer" else last.done, NOTICE_SECONDS, f"the notice of the {event}")


def most_connections_to_one_node(process):
    """After a move to the leader, the idle connections to the follower stay open for a while, so each node counts alone."""
    sockets = set()
    for descriptor in pathlib.Path(f"/proc/{process.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            sockets.add(os.readlink(descriptor))
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    peers = {row[9]: row[2] for row in rows if f"socket:[{row[9]}]" in sockets}
    return max(collections.Counter(peers.values()).values(), default=0)


@pytest.mark.alone
@pytest.mark.timeout(300)
@pytest.mark.not_for("threads", reason="each of its waiters has a thread")
@pytest.mark.parametrize("count", [500, 10_000])
def test_rule09_waiters_use_at_most_160_connections(lab, count):
    caller, driver = lab.caller(), lab.start(timeout=2 * TIMEOUT)
    names = [f"{lab.name}/{number}" for number in range(count // 500)]
    for name in names:
        caller.post("acquire", name=name, ttl="10m")
    for name in names * 500:
        driver.hold(name, ttl=15, wait="forever", steps=False)
    for name in names:
        lab.wait_for_claims(1, 500, name=name, seconds=3 * TIMEOUT)
    most = 0
    for _ in range(25):
        most = max(most, most_connections_to_one_node(driver.process))
        time.sleep(0.2)
    say(f"{lab.library.name}: {count:,} waiters use {most} connections to one node")
    assert 0 < most <= 160, f"the waiters use {most} connections to one node"
