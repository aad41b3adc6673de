"""Rules 8 to 10: timeouts, the queue, and what a client says about a request without an answer."""

import dataclasses
import threading
import time

import pytest

from harness import errors
from harness.driver import TIMEOUT
from harness.fault_proxy import DROP, DROP_RESPONSE, RESET_AT_RESPONSE, Fault, response
from harness.timing import wait_for

NO_ANSWER = ("unreachable", "outcome_unknown")


def test_rule08_requests_to_silent_nodes_end_at_the_timeout(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.silence()
    calls = [driver.send("get", name=lab.name), driver.send("list", prefix=lab.name), driver.hold(lab.name)]
    for call in calls:
        call.error(*NO_ANSWER, seconds=10)
        assert 1.9 < call.duration < 4.5, f"{call} took {call.duration:.1f} s"


def test_rule08_timeout_covers_the_whole_response(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.rule = lambda request: Fault(trickle=0.2)
    driver.send("get", name=lab.name).error("unreachable", seconds=10)


@pytest.mark.not_for("swift", reason="it does not speak HTTP")
@pytest.mark.parametrize(
    "substitute",
    [
        b"\x00\xff" * 100,
        response(200, "{", "Leasehold-API: 1"),
        response(200, "null", "Leasehold-API: 1"),
        response(200, '{"name": 1, "claim": [], "token": "x", "valid_ms_from_request": "1e999"}', "Leasehold-API: 1"),
        response(200, '{"name": "other", "claim": "c1", "token": "1", "valid_ms_from_request": 9999}', "Leasehold-API: 1"),
        response(307, "", "Location: http://127.0.0.1:9/"),
    ],
    ids=["binary", "cut", "null", "types", "other_lease", "redirect"],
)
def test_rule08_damaged_response_is_retried(lab, substitute):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, Fault(substitute=substitute))
    assert str(driver.hold(lab.name).started().token) == lab.lease()["holders"][0]["token"]


@pytest.mark.short
@pytest.mark.for_run
def test_rule09_wait_ends_with_held(lab):
    lab.caller().post("acquire", name=lab.name, ttl="10m")
    driver = lab.start()
    driver.hold(lab.name).error("held")
    call = driver.hold(lab.name, wait=1)
    call.error("held")
    assert call.duration > 0.9 and not call.tenures
    lab.wait_for_claims(1, 0)


@pytest.mark.for_run
def test_rule09_wait_that_times_out_names_the_holder(lab):
    lab.caller().post("acquire", name=lab.name, ttl="10m", holder="the-holder")
    error = lab.start().hold(lab.name, wait=2).error("held")
    assert error.get("holder") == "the-holder" and "the-holder" in error["message"], f"the holder is not named: {error}"


@pytest.mark.for_run
@pytest.mark.parametrize("fault", ["refuse", "silence"])
def test_rule09_wait_covers_an_outage_that_has_already_begun(lab, fault):
    proxy = lab.proxy()
    getattr(proxy, fault)()
    driver = lab.start(proxy.addresses, timeout=1)
    calls = [driver.hold(f"{lab.name}/{wait}", wait=wait) for wait in (60, "forever")]
    calls.append(driver.hold(f"{lab.name}/a", f"{lab.name}/b", wait="forever"))
    calls.append(driver.send("job", name=lab.name, once_for="once", ttl_ms=60_000))
    short = driver.hold(f"{lab.name}/short", wait=4)
    short.error(*NO_ANSWER)
    assert short.duration > 3.9, "the outage has ended the wait"
    proxy.heal()
    for call in calls:
        call.started()


@pytest.mark.for_run
@pytest.mark.parametrize("is_connected", [False, True], ids=["new", "connected"])
def test_rule09_short_wait_is_short_in_an_outage(lab, is_connected):
    driver, proxy = lab.start_behind_proxy()
    if is_connected:
        driver.hold(f"{lab.name}/first").started()
    proxy.silence()
    call = driver.hold(lab.name, wait=0.2)
    call.error(*NO_ANSWER)
    # `leasehold run` exits, so it waits a second for its cancel.
    assert 0.9 < call.duration < (3 if lab.library.name == "run" else 2), f"the wait of 0.2 s took {call.duration:.1f} s"


def test_rule09_short_wait_passes_a_silent_node(lab):
    driver, proxy = lab.start_behind_proxy()
    driver.hold(f"{lab.name}/first").started()
    proxy.silence(proxy.node_in_use(f"{lab.name}/first"))
    driver.hold(lab.name, wait=0.2).started()


@pytest.mark.for_run
def test_rule09_waiter_keeps_its_place_when_its_node_is_silent(lab):
    first = lab.start().hold(lab.name)
    first.started()
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=6, wait="forever")
    lab.wait_for_claims(1, 1)
    later = lab.start().hold(lab.name, wait="forever")
    lab.wait_for_claims(1, 2)
    proxy.silence(proxy.node_in_use(lab.name))
    time.sleep(8)
    first.finish()
    wait_for(lambda: call.tenures or later.tenures, TIMEOUT, "a successor")
    assert call.tenures, "the waiter has lost its place"


@pytest.mark.for_run
def test_rule09_waiter_queues_again_after_an_outage(lab):
    first = lab.start().hold(lab.name)
    first.started()
    driver, proxy = lab.start_behind_proxy()
    call = driver.hold(lab.name, ttl=2, wait="forever")
    lab.wait_for_claims(1, 1)
    proxy.refuse()
    lab.wait_for_claims(1, 0)
    proxy.heal()
    lab.wait_for_claims(1, 1)
    first.finish()
    call.started()


def test_rule09_candidate_waits_through_outages_and_campaigns_after_a_loss(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    proxy.refuse()
    call = driver.send("lead", name=lab.name, ttl_ms=2000, value="address")
    time.sleep(3)
    proxy.heal()
    first = call.started()
    assert lab.lease()["holders"][0]["value"] == "address"
    proxy.silence()
    first.wait_for_interruption()
    proxy.heal()
    assert call.started(2).token > first.token
    lab.line.value(None, "revoke", lab.name)
    call.started(3)
    call.finish()


@pytest.mark.for_run
def test_rule09_dead_standby_delays_a_handover_by_at_most_its_ttl(lab):
    first = lab.start().hold(lab.name)
    first.started()
    standby = lab.start()
    standby.send("lead", name=lab.name, ttl_ms=4000)
    lab.wait_for_claims(1, 1)
    last = lab.start().send("lead", name=lab.name, ttl_ms=4000)
    lab.wait_for_claims(1, 2)
    standby.kill()
    first.finish()
    assert last.started().started_at - first.done["time"] < 4 + 2


@pytest.mark.for_run
@pytest.mark.parametrize("op", ["hold", "job"])
def test_rule09_dead_waiter_costs_at_most_15_seconds(lab, op):
    first = lab.start().hold(lab.name)
    first.started()
    waiter, keys = lab.start(), {"names": [lab.name]} if op == "hold" else {"name": lab.name, "once_for": "once"}
    waiter.send(op, ttl_ms=60_000, wait_ms="forever", **keys)
    lab.wait_for_claims(1, 1)
    last = lab.start().hold(lab.name, wait="forever")
    lab.wait_for_claims(1, 2)
    waiter.kill()
    first.finish()
    wait_for(lambda: last.tenures, 15 + 2, "the start of the live waiter")


@pytest.mark.for_run
def test_rule09_waiter_with_a_long_ttl_keeps_its_place(lab):
    first = lab.start().hold(lab.name)
    first.started()
    call = lab.start().hold(lab.name, ttl=600, wait="forever")
    lab.wait_for_claims(1, 1)
    lab.caller().post("acquire", 202, name=lab.name, ttl="10m", wait="forever", block=False)
    time.sleep(20)
    first.finish()
    wait_for(lambda: call.tenures, 5, "the start of the first waiter")


def start_after_a_wait(lab, way):
    """Returns a call with a TTL of 36 s that has waited. A third of that TTL is less than the TTL of a waiter."""
    first = lab.start().hold(lab.name)
    first.started()
    (driver, proxy), arrival = lab.start_behind_proxy(timeout=TIMEOUT), threading.Event()
    if way == "repeated":
        # The client learns of the grant from a retry of its acquire.
        proxy.once(lab.name, RESET_AT_RESPONSE, then=Fault(delay=arrival))
    call = driver.hold(lab.name, ttl=36, wait="forever")
    lab.wait_for_claims(1, 1)
    first.finish()
    arrival.set()
    call.started()
    return call


@pytest.mark.short
@pytest.mark.for_run
@pytest.mark.parametrize("way", ["waiting", "repeated"])
def test_rule09_work_of_a_waiter_starts_with_the_full_ttl(lab, way):
    start_after_a_wait(lab, way)
    assert lab.lease()["holders"][0]["remaining_ms"] > 18_000, "the work has started with the TTL of a waiter"


@pytest.mark.parametrize("way", ["waiting", "repeated"])
def test_rule09_validity_after_a_wait_ends_before_the_deadline(lab, way):
    inspection = start_after_a_wait(lab, way).send("inspect")
    valid_until = inspection.sent_at + inspection.result()["valid_for_ms"] / 1000
    remaining = lab.lease()["holders"][0]["remaining_ms"] / 1000
    assert valid_until < time.monotonic() + remaining, "the validity exceeds the deadline"


@pytest.mark.short
@pytest.mark.for_run
def test_rule10_acquire_whose_response_is_lost_gets_its_own_claim(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, RESET_AT_RESPONSE)
    call = driver.hold(lab.name)
    call.started()
    call.finish()
    lab.wait_for_claims(0)


def test_rule10_write_whose_response_is_lost_takes_effect_once(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.once(lab.name, RESET_AT_RESPONSE)
    version = driver.send("put_record", name=lab.name, content="first", version=None).result()["version"]
    assert driver.send("get_record", name=lab.name).result() == {"content": "first", "version": version}


@pytest.mark.short
def test_rule10_refused_retries_leave_the_outcome_unknown(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.once(lab.name, DROP_RESPONSE, then=DROP)
    call = driver.send("put_record", name=lab.name, content="written", version=None)
    wait_for(lab.record, TIMEOUT, "the write")
    proxy.refuse()
    call.error("outcome_unknown")


@pytest.mark.not_for("swift", reason="it does not speak HTTP")
@pytest.mark.parametrize(
    "substitute",
    [response(502, "<html>Bad Gateway</html>"), response(412, '{"error": "version_mismatch", "message": "from a proxy"}')],
    ids=["html", "json"],
)
def test_rule10_response_of_a_proxy_leaves_the_outcome_unknown(lab, substitute):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.rule = lambda request: Fault(substitute=substitute) if request.mentions(lab.name) else None
    driver.send("put_record", name=lab.name, content="written", version=None).error("outcome_unknown")


@pytest.mark.not_for("swift", reason="it does not speak HTTP")
@pytest.mark.parametrize(("status", "code"), [(503, "unreachable"), (403, "denied"), (429, "quota_exceeded")])
def test_rule10_error_of_a_retry_says_nothing_about_an_earlier_attempt(lab, status, code):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    refusal = dataclasses.replace(errors.table()[code], http_status=status).http_response()
    proxy.once(lab.name, RESET_AT_RESPONSE, then=Fault(substitute=refusal))
    driver.send("put_record", name=lab.name, content="written", version=None).error("outcome_unknown")


def test_rule10_request_that_was_never_sent_is_unreachable(lab):
    driver = lab.start(["127.0.0.1:9"], timeout=1)
    driver.send("put_record", name=lab.name, content="never", version=None).error("unreachable")


@pytest.mark.for_run
def test_rule10_late_attempt_of_a_released_acquire_has_no_effect(lab):
    driver, proxy = lab.start_behind_proxy()
    arrival = threading.Event()
    proxy.once(lab.name, Fault(delay=arrival))
    call = driver.hold(lab.name)
    call.started()
    call.finish()
    arrival.set()
    time.sleep(1)
    assert not lab.lease()["holders"], "the late attempt has acquired the lease"
