"""Rule 26: the class of an error decides what a client does. The codes come from errors.json."""

import collections
import math
import re

import pytest

from harness import errors
from harness.driver import TIMEOUT
from harness.fault_proxy import Fault
from harness.timing import wait_for

speaks_http = pytest.mark.not_for("swift", reason="it does not speak HTTP")
#: More than one round over all nodes.
REFUSALS = 4


def errors_of(lab, *classes):
    """The errors of these classes that the library's protocol has, and an unknown one of each class."""
    known = [error for error in errors.table().values() if error.error_class in classes]
    known = [error for error in known if (error.native_body if lab.library.is_native else error.http_status)]
    assert known, f"the table has no errors of {classes}"
    return known + [errors.from_the_future(error_class) for error_class in classes]


def answer(proxy, request, error):
    return Fault(answer=error.native_response(request) if proxy.is_native else error.http_response())


def refuse_acquires(lab, proxy, cases, times=math.inf):
    """Gives each error a lease whose acquires get that error. Returns the errors by the names of their leases."""
    by_name, counts = {f"{lab.name}.{error.code}.": error for error in cases}, collections.Counter()

    def rule(request):
        if not request.is_command("acquire"):
            return None
        name = next(filter(request.mentions, by_name))
        counts[name] += 1
        return answer(proxy, request, by_name[name]) if counts[name] <= times else None

    proxy.rule = rule
    return by_name


def check_reported(call, error):
    # The native protocol has numbers, so a client cannot name a new code.
    is_nameless = call.driver.library.is_native and error.code not in errors.table()
    reported = call.error("unrecognized" if is_nameless else error.code)
    assert reported["class"] == error.error_class, f"{error.code} has another class: {reported}"
    if call.driver.library.name == "run" and error.exit_status:
        assert reported["exit_status"] == error.exit_status, f"{error.code} has another exit status: {reported}"


@pytest.mark.for_run
@pytest.mark.parametrize("error_class", ["final", "access"])
def test_rule26_error_ends_a_new_standby(lab, error_class):
    driver, proxy = lab.start_behind_proxy(timeout=3)
    for name, error in refuse_acquires(lab, proxy, errors_of(lab, error_class)).items():
        check_reported(driver.lead(name), error)


@pytest.mark.for_run
@pytest.mark.parametrize("error_class", ["busy", "unavailable", "unknown", "ended"])
def test_rule26_standby_asks_again_after_an_error(lab, error_class):
    driver, proxy = lab.start_behind_proxy()
    names = refuse_acquires(lab, proxy, errors_of(lab, error_class), REFUSALS)
    for call in [driver.hold(name, wait="forever", steps=False) for name in names]:
        call.started(seconds=60)


@pytest.mark.short
@pytest.mark.for_run(is_short=True)
def test_rule26_standby_waits_for_a_full_quota_and_says_so(lab):
    lab.line.value(None, "quota", "set", f"{lab.name}/", "1")
    other = lab.caller().post("acquire", name=f"{lab.name}/other", ttl="10m")
    driver = lab.start()
    call = driver.hold(f"{lab.name}/standby", wait="forever")
    driver.wait_for_warning("quota")
    lab.caller().post("release", name=other["name"], claim=other["claim"])
    call.started()


@pytest.mark.for_run
def test_rule26_call_without_a_wait_reports_a_busy_cluster(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    # A client replaces an expired request by itself.
    cases = [error for error in errors_of(lab, "busy") if error.code != "request_expired"]
    for name, error in refuse_acquires(lab, proxy, cases).items():
        check_reported(driver.hold(name), error)


@pytest.mark.for_run
def test_rule26_refused_identity_does_not_end_a_standby_that_was_accepted(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    holder = lab.caller().post("acquire", name=lab.name, ttl="10m")
    call = driver.lead(lab.name, ttl=2)
    for error in (errors.table()["denied"], errors.from_the_future("access")):
        lab.wait_for_claims(1, 1)
        count = len(proxy.requests)
        proxy.rule = lambda request, error=error: answer(proxy, request, error) if request.is_command("acquire") else None
        # The claim expires in an outage, so the standby must acquire again.
        wait_for(lambda: any(sent.is_command("renew") for sent in proxy.requests[count:]), TIMEOUT, "a renewal")
        proxy.refuse()
        lab.wait_for_claims(1, 0)
        proxy.reconnect()
        wait_for(
            lambda: call.done or sum(sent.is_command("acquire") for sent in proxy.requests[count:]) >= REFUSALS,
            TIMEOUT,
            "acquires",
        )
        assert not call.done, f"the standby has ended: {call.done}"
        proxy.heal()
    lab.caller().post("release", name=lab.name, claim=holder["claim"])
    call.started()


@speaks_http
def test_rule26_request_id_changes_after_a_refusal_but_not_after_an_unknown_outcome(lab):
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    for name, error in refuse_acquires(lab, proxy, map(errors.from_the_future, ["busy", "unknown"]), times=1).items():
        driver.hold(name, wait="forever").started()
        acquires = [request.data for request in proxy.requests if request.is_command("acquire") and request.mentions(name)]
        ids = {re.search(rb"(?i)\nleasehold-request: *(\S+)", data)[1] for data in acquires}
        assert len(ids) == (2 if error.error_class == "busy" else 1), f"{len(ids)} request IDs after {error.code}"


@speaks_http
@pytest.mark.parametrize("error_class", [None, "future"], ids=["missing", "future"])
def test_rule26_status_decides_without_a_known_class(lab, error_class):
    driver, proxy = lab.start_behind_proxy()
    final, unknown = refuse_acquires(
        lab, proxy, [errors.Error(f"future_{status}", error_class, status) for status in (429, 500)], REFUSALS
    )
    assert driver.lead(final).error("future_429")["class"] == "final"
    driver.lead(unknown).started()
