"""Rules 4 to 7: a client keeps its leases as long as a majority can be reached."""

import itertools
import statistics
import time

import pytest

from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, DROP_RESPONSE
from harness.timing import say, wait_for


def gaps(times):
    return [later - earlier for earlier, later in itertools.pairwise(times)]


@pytest.mark.for_run
def test_rule04_lease_is_renewed_at_a_third_of_its_ttl(lab):
    driver, proxy = lab.start_behind_proxy()
    driver.hold(lab.name, ttl=3).started().check_held(6)
    interval = statistics.median(gaps([request.time for request in proxy.requests if request.mentions(lab.name)]))
    assert 0.7 < interval < 1.3, f"renewals are {interval:.2f} s apart"
    assert not driver.messages, "warnings without a fault"


def test_rule04_lease_is_renewed_while_its_work_blocks(lab):
    driver = lab.start()
    call = driver.hold(lab.name, ttl=3)
    tenure = call.started()
    call.send("block", ms=5000)
    tenure.check_held(6)
    call.finish()
    assert not driver.messages, "warnings without a fault"


def test_rule04_many_leases_share_their_renewals(lab):
    driver, proxy = lab.start_behind_proxy()
    # With such names, 60,000 bytes are fewer than 1,000 claims.
    calls = [driver.hold(f"{lab.name}/{number:0200}", ttl=6, steps=False) for number in range(400)]
    tenures = [call.started() for call in calls]
    count = len(proxy.requests)
    time.sleep(7)
    assert all(tenure.is_working for tenure in tenures), "a lease was lost"
    assert len(proxy.requests) - count < 100, f"{len(proxy.requests) - count} requests have renewed 400 leases"


@pytest.mark.for_run
def test_rule04_failed_renewal_is_no_loss(lab):
    driver, proxy = lab.start_behind_proxy()
    tenure = driver.hold(lab.name, ttl=8).started()
    proxy.refuse()
    tenure.check_held(4.5)
    proxy.heal()
    tenure.check_held(5)


def test_rule04_renewals_do_not_queue_behind_other_requests(lab):
    driver, proxy = lab.start_behind_proxy(timeout=30)
    tenure = driver.hold(lab.name, ttl=5).started()
    proxy.rule = lambda request: DROP if request.mentions("unanswered") else None
    for number in range(150):
        driver.send("get", name=f"unanswered/{number}")
        driver.hold(f"unanswered/{number}")
    tenure.check_held(8)


@pytest.mark.short
@pytest.mark.for_run
def test_rule05_holder_leaves_a_silent_node(lab):
    driver, proxy = lab.start_behind_proxy()
    tenure = driver.hold(lab.name, ttl=4).started()
    proxy.silence(proxy.node_in_use(lab.name))
    tenure.check_held(4.2)


@pytest.mark.for_run
def test_rule05_holder_finds_the_last_node_that_answers(lab):
    driver, proxy = lab.start_behind_proxy()
    tenure = driver.hold(lab.name, ttl=6).started()
    for _ in range(2):
        current = proxy.node_in_use(lab.name)
        proxy.silence(current, current % 3 + 1)
        tenure.check_held(6.5)


@pytest.mark.for_run
def test_rule05_first_request_passes_a_silent_node(lab):
    proxy = lab.proxy()
    proxy.silence()
    call = lab.start(proxy.addresses).hold(lab.name, ttl=10)
    proxy.silence(wait_for(lambda: proxy.connections, TIMEOUT, "the first connection")[0].node)
    assert call.started().started_at - call.sent_at < 5, "the grant is late"


def attempt_times(lab, seconds):
    """When a new candidate connects while all connections are reset."""
    proxy = lab.proxy()
    proxy.refuse()
    driver = lab.start(proxy.addresses)
    driver.send("lead", name=lab.name, ttl_ms=10_000)
    time.sleep(seconds)
    driver.kill()
    return [connection.time for connection in proxy.connections]


@pytest.mark.for_run
def test_rule06_attempts_slow_down_in_an_outage(lab):
    times = attempt_times(lab, 5)
    say(f"{len(times)} attempts in 5 s")
    assert len(times) < 150, f"{len(times)} attempts in 5 s"
    assert len(times) > 5, "the client has stopped trying"
    # A round has one attempt at each node. A busy machine can stretch a round, but hardly all of the first three.
    rounds = gaps(times[::3])
    say(f"rounds of {[round(seconds, 2) for seconds in rounds]} s")
    assert max(rounds[-3:]) > 2 * min(rounds[:3]), "the pauses do not grow"


@pytest.mark.for_run
def test_rule06_two_clients_pause_for_different_times(lab):
    first, second = ([gap for gap in gaps(attempt_times(lab, 5)) if gap > 0.03] for _ in range(2))
    difference = statistics.median(abs(a - b) / max(a, b) for a, b in zip(first, second))
    assert difference > 0.02, f"the pauses of two clients differ by only {difference:.1%}"


def test_rule06_attempts_at_silent_nodes_slow_down(lab):
    # A client skips the endpoints that have an open attempt. With six endpoints, the next one never has.
    proxies = lab.proxy(), lab.proxy()
    for proxy in proxies:
        proxy.silence()
    addresses = [address for proxy in proxies for address in proxy.addresses]
    # A native client dials apart from its attempts, so the number of its connections grows with the list.
    lab.start(addresses[:1] if lab.library.is_native else addresses, timeout=30).send("get", name=lab.name)
    # A busy machine can only lower the count. An attempt each second gives 20.
    time.sleep(20)
    count = sum(len(proxy.connections) for proxy in proxies)
    assert count < 17, f"{count} connections in 20 s"


@pytest.mark.not_for("swift", reason="its requests share one connection")
def test_rule06_waiter_sends_no_acquire_while_it_cancels_the_previous_acquire(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.once(lab.name, DROP_RESPONSE, then=DROP)
    call = driver.hold(lab.name, ttl=60, wait="forever")
    cancel, *_ = wait_for(lambda: [one for one in proxy.requests if one.is_command("cancel")], 30, "a cancel")
    time.sleep(6)
    # The last attempt of the first acquire can arrive a moment after the cancel.
    assert not [one for one in proxy.requests if one.is_command("acquire") and one.time > cancel.time + 2]
    proxy.heal()
    proxy.reset()
    call.started()


@pytest.mark.not_for("swift", reason="its requests share one connection")
def test_rule06_wait_that_ends_during_the_cancel_sends_no_last_acquire(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.once(lab.name, DROP_RESPONSE, then=DROP)
    call = driver.hold(lab.name, ttl=60, wait=8)
    cancel, *_ = wait_for(lambda: [one for one in proxy.requests if one.is_command("cancel")], 30, "a cancel")
    assert "error" in call.ended()
    assert not [one for one in proxy.requests if one.is_command("acquire") and one.time > cancel.time + 2]


def test_rule06_pauses_of_a_renewal_stay_within_a_tenth_of_the_ttl(lab):
    driver, proxy = lab.start_behind_proxy()
    tenure = driver.hold(lab.name, ttl=15).started()
    proxy.refuse()
    end = tenure.wait_for_interruption()["time"]
    # The renewal is due 10 s before the end. The limit of 1.5 s is doubled for a busy machine.
    times = [connection.time for connection in proxy.connections if end - 9 < connection.time < end]
    longest = max(gaps([end - 9, *times, end]))
    assert longest < 3, f"a renewal has paused for {longest:.1f} s"


def test_rule07_blocked_log_handler_delays_neither_renewals_nor_a_loss(lab):
    driver, proxy = lab.start_behind_proxy(DRIVER_LOG="blocked")
    call, revoked = driver.hold(lab.name, ttl=4, steps=False), driver.hold(f"{lab.name}/revoked", ttl=4, steps=False)
    tenure = call.started()
    revoked.started()
    lab.line.value(None, "revoke", f"{lab.name}/revoked")
    wait_for(lambda: driver.messages, TIMEOUT, "a warning about the loss")
    revoked.error("lost", seconds=10)
    time.sleep(5)
    assert tenure.is_working, "the lease was lost"
    proxy.silence()
    tenure.wait_for_interruption(6)
