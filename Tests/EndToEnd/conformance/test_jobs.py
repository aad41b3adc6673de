"""Rule 31: a scheduled run belongs to an occurrence."""

import calendar
import datetime
import re
import time
import zoneinfo

import pytest

from harness.conformance import Lab
from harness.driver import HANG_MS, TIMEOUT
from harness.fault_proxy import DROP
from harness.timing import wait_for

pytestmark = pytest.mark.for_run

#: The warning of a client that has given up recording a success.
GAVE_UP = "may run (it )?again"


def job(lab, driver, ttl_ms=60_000, **keys):
    occurrence = {} if "once_per" in keys else {"once_for": "2026-Q4"}
    return driver.send("job", name=lab.name, ttl_ms=ttl_ms, **(occurrence | keys))


def check_runs(call):
    """Lets a job succeed, and returns its occurrence."""
    call.started()
    call.finish()
    assert (call.result()["ran"], call.result()["value"]) == (True, "result")
    return call.result()["occurrence"]


def check_skipped(call, cause):
    wait_for(lambda: call.done or call.tenures, TIMEOUT, "the end of the job")
    assert not call.tenures, "the occurrence has run twice"
    result = call.result()
    assert (result["ran"], result["occurrence"], result["token"]) == (
        False,
        cause.result()["occurrence"],
        str(cause.started().token),
    )


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule31_success_skips_only_its_own_occurrence(lab):
    driver = lab.start()
    first = job(lab, driver)
    first.started()
    # A native waiter learns of its end from its next renewal.
    same, other = job(lab, driver, ttl_ms=9000), job(lab, driver, once_for="2027-Q1")
    lab.wait_for_claims(1, 2)
    assert check_runs(first) == "2026-Q4"
    check_skipped(same, first)
    assert check_runs(other) == "2027-Q1"
    check_skipped(job(lab, driver), first)


def test_rule31_occurrence_that_is_only_remembered_as_a_hash_is_skipped(lab):
    caller = lab.caller()
    # A job remembers eight successes in full.
    for number in range(10):
        claim = caller.post("acquire", name=lab.name, ttl="1m", occurrence=f"day-{number}")["claim"]
        caller.post("release", name=lab.name, claim=claim, succeeded=True)
    call = job(lab, lab.start(), once_for="day-0")
    wait_for(lambda: call.done or call.tenures, TIMEOUT, "the end of the job")
    assert not call.tenures, "the occurrence has run twice"
    assert (call.result()["ran"], call.result()["token"]) == (False, "0")


def test_rule31_attempts_can_be_limited(lab):
    driver = lab.start()
    job(lab, driver, max_attempts=2, fail_names=[lab.name]).error("work_failed")
    second = job(lab, driver, max_attempts=2)
    second.started()
    waiter = job(lab, driver, ttl_ms=9000, max_attempts=2)
    lab.wait_for_claims(1, 1)
    second.send("fail")
    waiter.error("attempts_exhausted")
    job(lab, driver, max_attempts=2).error("attempts_exhausted")
    check_runs(job(lab, driver, max_attempts=2, once_for="2027-Q1"))


@pytest.mark.not_for("swift", "run", reason="the native protocol announces a grant without a request")
def test_rule31_grant_that_was_never_used_is_no_attempt(lab):
    first = job(lab, lab.start(), once_for="2026-Q3")
    first.started()
    driver, proxy = lab.start_behind_proxy()
    proxy.rule = lambda request: DROP if request.mentions("/renew") else None
    job(lab, driver, max_attempts=1, ttl_ms=600_000)
    wait_for(lambda: any(request.mentions("/renew") for request in proxy.requests), TIMEOUT, "the renewal of the waiter")
    check_runs(first)
    lab.wait_for_claims(1)
    driver.terminate()
    lab.wait_for_claims(0)
    check_runs(job(lab, first.driver, max_attempts=1))


def test_rule31_forced_run_neither_causes_a_skip_nor_is_skipped(lab):
    driver = lab.start()
    for is_forced in (True, False, True):
        check_runs(job(lab, driver, force=is_forced))


@pytest.mark.parametrize("keys", [{}, {"finish_ms": 0}], ids=["interrupted", "stopped"])
def test_rule31_job_that_was_stopped_is_no_success(lab, keys):
    driver = lab.start()
    call = job(lab, driver, **keys)
    call.started()
    driver.terminate()
    check_runs(job(lab, lab.start()))
    call.error("cancelled")


@pytest.mark.not_for("run", reason="it kills its command at the end of the grace")
def test_rule31_job_that_returns_at_the_end_of_its_grace_is_no_success(lab):
    driver = lab.start()
    call = job(lab, driver, ttl_ms=600_000, grace_ms=200, finish_ms=HANG_MS)
    call.started()
    driver.terminate()
    call.error("cancelled")
    check_runs(job(lab, lab.start()))


def succeed_in_outage(lab, ttl_ms):
    """Returns a job whose client has begun to record its success, and the proxy that drops all its requests."""
    driver, proxy = lab.start_behind_proxy(timeout=2)
    call = job(lab, driver, ttl_ms=ttl_ms)
    tenure = call.started()
    proxy.rule = lambda request: DROP
    call.send("finish")
    wait_for(lambda: tenure.stopped_at and proxy.requests[-1].time > tenure.stopped_at, TIMEOUT, "the release")
    return call, proxy


def count_warnings(call, pattern):
    return sum(bool(re.search(pattern, message)) for message in call.driver.messages)


def test_rule31_success_outlasts_an_outage_that_its_lease_survives(lab):
    call, proxy = succeed_in_outage(lab, ttl_ms=600_000)
    wait_for(lambda: call.done or count_warnings(call, "still trying"), TIMEOUT, "the warning of a long wait")
    assert not call.done, "the success was given up while the lease was valid"
    proxy.heal()
    proxy.reset()
    assert call.result()["ran"]
    assert (count_warnings(call, "still trying"), count_warnings(call, GAVE_UP)) == (1, 0)
    check_skipped(job(lab, lab.start()), call)
    if not lab.library.is_native:
        releases = [request.data for request in proxy.requests if request.is_command("release")]
        assert len({re.search(rb"(?i)leasehold-request: (\S+)", data)[1] for data in releases}) == 1, "request IDs"


def test_rule31_success_that_cannot_be_recorded_is_logged_before_the_call_returns(lab):
    call, _ = succeed_in_outage(lab, ttl_ms=6000)
    call.ended()
    assert count_warnings(call, GAVE_UP) == 1, f"the call has returned without one warning: {call.driver.messages}"


def check_wait_is_cut_short(call, began):
    # The rule allows 2 s, and the rest is for a busy machine. The fault to catch takes 5 minutes.
    seconds = call.ended()["time"] - began
    assert seconds < 4, f"the wait for the cluster has gone on for {seconds:.1f} s"
    assert count_warnings(call, GAVE_UP) == 1, f"the call has returned without one warning: {call.driver.messages}"


@pytest.mark.short
def test_rule31_stop_ends_the_wait_for_a_success(lab):
    call, _ = succeed_in_outage(lab, ttl_ms=600_000)
    began = time.monotonic()
    call.driver.terminate()
    check_wait_is_cut_short(call, began)


@pytest.mark.not_for("threads", reason="only closing the client cancels the call of another thread")
def test_rule31_cancellation_ends_the_wait_for_a_success(lab):
    call, _ = succeed_in_outage(lab, ttl_ms=600_000)
    check_wait_is_cut_short(call, call.send("cancel").sent_at)


def test_rule31_job_that_was_lost_is_no_success(lab):
    driver = lab.start()
    call = job(lab, driver, ttl_ms=6000)
    call.started()
    lab.line.value(None, "revoke", lab.name, "--grace", "10m")
    call.error("lost")
    check_runs(job(lab, driver))


def test_rule31_occurrence_follows_the_calendar_of_its_zone(lab):
    driver = lab.start(TZ="Asia/Tokyo")
    # The dates of the first two zones always differ.
    for period, keys, pattern in [
        ("day", {"at": "00:00", "zone": "Pacific/Kiritimati"}, "%Y-%m-%d"),
        ("day", {"at": "00:00", "zone": "Pacific/Pago_Pago"}, "%Y-%m-%d"),
        ("week", {"at": "Mon 00:00", "zone": "UTC"}, "%G-W%V"),
        ("month", {"at": "1 00:00", "zone": "UTC"}, "%Y-%m"),
        (3_600_000, {}, "%Y-%m-%dT%H:00Z"),
        (3_600_000, {"zone": "Asia/Kolkata"}, "%Y-%m-%dT%H:00+05:30"),
    ]:
        zone, tolerance = zoneinfo.ZoneInfo(keys.get("zone", "UTC")), datetime.timedelta(minutes=1)
        before = datetime.datetime.now(zone)
        occurrence = check_runs(job(lab, driver, once_per=period, force=True, **keys))
        assert occurrence in [(moment + tolerance).strftime(pattern) for moment in (before, datetime.datetime.now(zone))]
    job(lab, driver, once_per=7 * 3_600_000, at="00:00", zone="UTC").error("usage")
    job(lab, driver, once_per="day", at="00:00", zone="Europe/Atlantis").error("usage")


@pytest.mark.timeout(150)
def test_rule31_scheduler_may_fire_early_without_a_firing_time(lab: Lab) -> None:
    driver = lab.start()
    wait_for(lambda: 55 < time.time() % 60 < 57, 125, "the last seconds of a minute")
    expected = time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(time.time() + 30))
    assert check_runs(job(lab, driver, once_per=60_000)) == expected, "an early run has taken the previous occurrence"


@pytest.mark.short
def test_rule31_period_above_an_hour_needs_a_firing_time_and_a_zone(lab: Lab) -> None:
    driver = lab.start()
    for period, day in [(5_400_000, ""), ("day", ""), ("week", "[A-Z][a-z]{2} "), ("month", r"\d+ ")]:
        for keys in ({}, {"zone": "UTC"}):
            message = job(lab, driver, once_per=period, fail_names=[lab.name], **keys).error("usage")["message"]
            assert re.search(day + r"\d+:\d\d", message), f"the error has no example for the period {period}: {message}"
            assert keys or "zone" in message.lower(), f"the error does not ask for the zone: {message}"


@pytest.mark.short
def test_rule31_zone_that_ignores_daylight_saving_time_is_refused(lab: Lab) -> None:
    driver = lab.start()
    for zone, regions in [
        ("EST", ["America/New_York"]),
        ("MST", ["America/Denver", "America/Phoenix"]),
        ("GMT", ["UTC", "Europe/London"]),
        ("BST", []),
        ("PST", []),
    ]:
        for keys in ({"once_per": 3_600_000}, {"once_per": "day", "at": "22:00"}):
            message = job(lab, driver, zone=zone, fail_names=[lab.name], **keys).error("usage")["message"]
            assert all(region in message for region in regions), f"the error does not name the region: {message}"


@pytest.mark.short
def test_rule31_occurrence_is_named_by_the_latest_firing(lab):
    driver, now = lab.start(), datetime.datetime.now(zoneinfo.ZoneInfo("Asia/Kolkata"))
    soon, later, day = now + datetime.timedelta(seconds=30), now + datetime.timedelta(hours=2), datetime.timedelta(days=1)
    weekday = ("mon", "TUE", "Wed", "thu", "FRI", "Sat", "sun")[later.weekday()]
    for period, at, expected in [
        ("day", f"{later:%H:%M}", f"{later - day:%Y-%m-%d}"),
        # This firing has just passed, or is within the tolerance.
        ("day", f"{soon.hour}:{soon:%M}", f"{soon:%Y-%m-%d}"),
        ("week", f"{weekday} {later:%H:%M}", f"{later - 7 * day:%G-W%V}"),
        ("month", f"{later.day} {later:%H:%M}", f"{later.replace(day=1) - day:%Y-%m}"),
    ]:
        name = f"{lab.name}/{len(driver.calls)}/{period}"
        call = driver.send("job", name=name, ttl_ms=60_000, once_per=period, at=at, zone="Asia/Kolkata")
        assert check_runs(call) == expected, f"the occurrence for {at} is wrong"
        assert lab.line.value(None, "job", "list", name)[0]["done"] == [expected], "the cluster has another occurrence"


def test_rule31_invalid_firing_time_is_refused(lab):
    driver = lab.start()
    cases = [("day", "24:00"), ("day", "Sun 22:00"), ("week", "22:00"), ("month", "32 22:00")]
    without_period, without_zone = {"at": "22:00"}, {"once_per": "day", "at": "22:00"}
    for keys in [without_period, without_zone, *({"once_per": period, "at": at, "zone": "UTC"} for period, at in cases)]:
        job(lab, driver, fail_names=[lab.name], **keys).error("usage")


@pytest.mark.timeout(150)
def test_rule31_wait_through_an_outage_does_not_change_the_occurrence(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    proxy.refuse()
    wait_for(lambda: time.time() % 60 < 50, TIMEOUT, "a minute with time left")
    began = time.time()
    call = job(lab, driver, once_per=60_000, wait_ms="forever")
    time.sleep(65 - began % 60)
    proxy.heal()
    assert check_runs(call) == time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime(began)), "waiting has changed the occurrence"


takes_next_run = pytest.mark.not_for("swift", "run", reason="it computes the next run from a cron expression")


def stated_next_runs(proxy):
    """The milliseconds until the next run that each acquire has stated."""
    acquires = [request.data for request in proxy.requests if request.is_command("acquire")]
    return [int(re.search(rb"(?i)leasehold-next-run: (\d+)ms\r", data)[1]) for data in acquires]


@pytest.mark.short
@takes_next_run
@pytest.mark.parametrize(
    ("seconds", "period"), [(7200, 7200), (20, 60), (-5, 60), (1000 * 86_400, 366 * 86_400)], ids=["2h", "20s", "past", "1000d"]
)
def test_rule31_next_run_makes_a_run_scheduled(lab, seconds, period):
    driver, proxy = lab.start_behind_proxy()
    check_runs(job(lab, driver, next_run_at_ms=int(1000 * (time.time() + seconds))))
    assert stated_next_runs(proxy)[0] == pytest.approx(1000 * max(seconds, 0), abs=15_000)
    assert lab.line.value(None, "job", "list", lab.name)[0]["period_ms"] == pytest.approx(1000 * period, abs=15_000)


@pytest.mark.short
@takes_next_run
def test_rule31_impossible_next_run_is_logged_and_the_work_runs(lab: Lab) -> None:
    driver, proxy = lab.start_behind_proxy()
    for year in (2001, 2150):
        next_run = calendar.timegm((year, 6, 15, 0, 0, 0))
        check_runs(job(lab, driver, once_for=str(year), next_run_at_ms=1000 * next_run))
        driver.wait_for_warning(f"{year}-06-1")
    first = next(request.data for request in proxy.requests if request.is_command("acquire"))
    wait_ms = int(re.search(rb'"wait": ?"(\d+)ms"', first)[1])
    assert wait_ms == pytest.approx(86_400_000, abs=60_000), "the wait after a next run in the past"


@takes_next_run
def test_rule31_each_attempt_states_the_time_that_is_left(lab):
    driver, proxy = lab.start_behind_proxy()
    proxy.rule = lambda request: DROP if request.is_command("acquire") else None
    call = job(lab, driver, next_run_at_ms=int(1000 * (time.time() + 7200)))
    wait_for(lambda: len(stated_next_runs(proxy)) >= 2, TIMEOUT, "the second attempt")
    proxy.heal()
    proxy.reset()
    check_runs(call)
    stated = stated_next_runs(proxy)
    assert stated[-1] < stated[0] - 500, f"the attempts have repeated an old number: {stated}"


@pytest.mark.short
@takes_next_run
def test_rule31_next_run_is_refused_beside_a_period(lab):
    next_run = int(1000 * (time.time() + 60))
    job(lab, lab.start(), once_per=60_000, next_run_at_ms=next_run, fail_names=[lab.name]).error("usage")
