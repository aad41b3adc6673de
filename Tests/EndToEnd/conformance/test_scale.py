"""Many leases, and many acquires, in one process."""

import statistics
import time

import pytest

from harness.gateway import start_http
from harness.processes import processor_seconds
from harness.timing import say

pytestmark = [pytest.mark.alone, pytest.mark.timeout(300)]


@pytest.mark.not_for("threads", reason="each of its leases has a thread")
def test_one_process_keeps_10000_leases_over_three_leader_kills(lab):
    lab.cluster = start_http(lab.stage, nodes=3)
    driver, began = lab.start(timeout=60), time.monotonic()
    calls = [driver.hold(f"{lab.name}/{number}", ttl=15, steps=False) for number in range(10_000)]
    tenures = [call.started(seconds=90) for call in calls]
    say(f"{lab.library.name}: 10,000 leases after {time.monotonic() - began:.1f} s")
    used, began = processor_seconds(driver.process), time.monotonic()
    for _ in range(3):
        leader = lab.cluster.leader()
        leader.kill()
        time.sleep(8)
        leader.start()
        time.sleep(8)
    say(f"keeping them takes {(processor_seconds(driver.process) - used) / (time.monotonic() - began):.1%} of a core")
    assert sum(not tenure.is_working for tenure in tenures) == 0, "lost leases"
    assert len(driver.send("list", prefix=lab.name).result()["names"]) == 10_000


def test_rate_of_acquires_and_releases(lab):
    """The goal is 2,000 pairs a second. The test only reports the rate, which depends on the machine."""
    driver = lab.start()
    used = processor_seconds(driver.process)
    pairs = int(driver.send("cycle", prefix=f"{lab.name}/", workers=64, ms=10_000).result()["pairs"])
    cost = (processor_seconds(driver.process) - used) / pairs
    say(f"{lab.library.name}: {pairs / 10:,.0f} pairs a second, and {cost * 1e6:.0f} µs of the client's processor time for each")
    assert driver.send("list", prefix=f"{lab.name}/").result()["names"] == []


def test_rate_of_grants_with_200_waiters_for_one_lease(lab):
    """The goal is 0.8 of the rate with two. The test only reports the rates, which depend on the machine."""
    driver, rates = lab.start(), {2: [], 200: []}
    # Alternating rounds spread the changing load of a machine over both.
    for workers in [*rates] * 3:
        call = driver.send("cycle", prefix=lab.name, workers=workers, ms=4000, contended=True)
        rates[workers].append(int(call.result(seconds=90)["pairs"]) / 4)
        lab.wait_for_claims(0)
    few, many = map(statistics.median, rates.values())
    say(f"{lab.library.name}: {few:,.0f} grants a second with 2 waiters, and {many:,.0f} with 200: {many / few:.2f} of the rate")
