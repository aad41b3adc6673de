"""Rules 14 to 16: tokens, names, capacities, limits, records and watches."""

import itertools
import threading
import time

import pytest

from harness.driver import HANG_MS, TIMEOUT
from harness.fault_proxy import DROP, DROP_RESPONSE, Fault
from harness.timing import wait_for


@pytest.mark.not_for("swift", reason="its protocol has no numbers in text")
def test_rule14_numbers_above_2_to_the_53_keep_all_digits(lab):
    driver, proxy = lab.start_behind_proxy()
    # The numbers of a new cluster have 16 digits, and are below 2^52. The client sees a 9 as their first digit.
    digits = lab.caller().post("acquire", name=lab.name, ttl="15s")["token"][:8]
    proxy.replacement = (digits.encode(), b"9" + digits[1:].encode())
    calls = [driver.hold(f"{lab.name}/{number}") for number in range(8)]
    tokens = [call.started().token for call in calls]
    actual = [int("9" + lab.lease(f"{lab.name}/{number}")["holders"][0]["token"][1:]) for number in range(8)]
    assert any(token > 2**53 and token % 2 for token in actual), "there is no token that a float would round"
    assert tokens == actual, "tokens have lost digits"
    for number, call in enumerate(calls):
        assert driver.send("get", name=f"{lab.name}/{number}").result()["holders"][0]["token"] == str(actual[number])
        for content in ("first", "second"):
            call.send("save", content=content).result()
        call.finish()
        lab.wait_for_claims(0, name=f"{lab.name}/{number}")


@pytest.mark.short
def test_rule14_names_and_values_pass_unchanged(lab):
    name, text = f'{lab.name}//../a b+c?d=%20&e#"\\é😀', '\ufeff"quoted" \\ \n é😀'
    driver = lab.start()
    call = driver.hold(name, value=text)
    token = str(call.started().token)
    lease = driver.send("get", name=name).result()
    assert (lease["holders"][0]["token"], lease["holders"][0]["value"], lease["waiter_count"]) == (token, text, 0)
    assert driver.send("list", prefix=name[:-1]).result()["names"] == [name]
    call.send("update", value="changed").result()
    assert lab.lease(name)["holders"][0]["value"] == "changed"
    call.send("save", content=text).result()
    assert driver.send("get_record", name=name).result()["content"] == text


@pytest.mark.for_run
def test_rule14_readers_share_a_lease_and_exclude_a_writer(lab):
    readers = [lab.start().hold(lab.name, capacity="shared") for _ in range(2)]
    tenures = [reader.started() for reader in readers]
    writer = lab.start().hold(lab.name, wait="forever")
    lab.wait_for_claims(2, 1)
    for reader in readers:
        reader.finish()
    assert writer.started().started_at > max(tenure.stopped_at for tenure in tenures)


@pytest.mark.for_run
def test_rule14_semaphore_admits_its_capacity(lab):
    driver = lab.start()
    calls = [driver.hold(lab.name, capacity=2) for _ in range(2)]
    for call in calls:
        call.started()
    driver.hold(lab.name, capacity=2).error("held")
    third = driver.hold(lab.name, capacity=2, wait="forever")
    lab.wait_for_claims(2, 1)
    calls[0].finish()
    third.started()


def test_rule14_limits_are_reported_with_their_codes(lab):
    lab.line.value(None, "quota", "set", f"{lab.name}/limited/", "1")
    driver = lab.start()
    call = driver.hold(f"{lab.name}/limited/first")
    tenure = call.started()
    driver.hold(f"{lab.name}/limited/second").error("quota_exceeded")
    driver.hold("x" * 256).error("name_invalid")
    driver.hold(lab.name, value="x" * 4097).error("too_large")
    driver.hold(lab.name, ttl=0.001).error("ttl_out_of_range")
    driver.send("lead", name=lab.name, ttl_ms=1).error("ttl_out_of_range")
    call.send("save", content="x" * (16 * 1024 + 1)).error("too_large")
    call.send("save", content="x" * 16 * 1024).result()
    tenure.check_held()


@pytest.mark.short
def test_rule15_next_holder_gets_the_record(lab):
    call = lab.start().hold(lab.name)
    assert call.started().records == [None]
    rival = lab.queue_rival()
    for save in [call.send("save", content="concurrent") for _ in range(5)]:
        save.result()
    call.send("save", content="last").result()
    call.finish()
    assert rival.started().records == ["last"]


def test_rule15_delayed_save_does_not_undo_a_later_one(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    call = driver.hold(lab.name, ttl=8)
    call.started()
    arrival = threading.Event()
    proxy.drop_retries("earlier", Fault(delay=arrival))
    call.send("save", content="earlier").error("outcome_unknown")
    proxy.heal()
    proxy.reset()
    call.send("save", content="later").result()
    arrival.set()
    time.sleep(1)
    assert lab.record() == "later"


def test_rule15_overlapping_saves_succeed_and_the_later_one_wins(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    call = driver.hold(lab.name, ttl=60)
    call.started()
    proxy.drop_retries("earlier", DROP)
    earlier = call.send("save", content="earlier")
    wait_for(lambda: any(request.mentions("earlier") for request in proxy.requests), TIMEOUT, "the first save")
    later = call.send("save", content="newest")
    time.sleep(1)
    proxy.heal()
    proxy.reset()
    earlier.result()
    later.result()
    assert lab.record() == "newest"


def test_rule15_holder_saves_after_a_save_with_an_unknown_outcome(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    call = driver.hold(lab.name, ttl=8)
    call.started()
    proxy.drop_retries("earlier", DROP_RESPONSE)
    call.send("save", content="earlier").error("outcome_unknown")
    proxy.heal()
    proxy.reset()
    call.send("save", content="later").result()
    assert lab.record() == "later"


def test_rule15_save_outlasts_an_outage_that_its_lease_survives(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    call = driver.hold(lab.name)
    call.started()
    proxy.refuse()
    save = call.send("save", content="saved")
    time.sleep(4)
    proxy.heal()
    save.result()
    assert lab.record() == "saved"


def test_rule15_save_gives_up_after_one_ttl(lab):
    driver, proxy = lab.start_behind_proxy(timeout=1)
    call = driver.hold(lab.name, ttl=6)
    tenure = call.started()
    proxy.drop_retries("unanswered", DROP)
    save = call.send("save", content="unanswered")
    save.error("outcome_unknown")
    assert 4 < save.duration < 9, f"the save has ended after {save.duration:.1f} s"
    tenure.check_held()


def test_rule15_writes_in_flight_at_a_loss_fail_with_lost(lab):
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    call = driver.hold(lab.name, ttl=6, cleanup_ms=HANG_MS)
    call.started()
    proxy.rule = lambda request: DROP if request.mentions("unanswered") or request.is_command("update") else None
    writes = [call.send("save", content="unanswered"), call.send("update", value="unanswered")]
    lab.line.value(None, "revoke", lab.name)
    assert [write.error("lost")["reason"] for write in writes] == ["revoked", "revoked"]


def test_rule15_delayed_update_does_not_undo_a_later_one(lab):
    driver, proxy = lab.start_behind_proxy(timeout=2)
    call, other = driver.hold(lab.name), driver.hold(f"{lab.name}/other")
    call.started()
    other.started()
    arrival = threading.Event()
    faults = iter([Fault(delay=arrival)])

    def drop_save(request):
        return DROP if request.mentions("still-open") else None

    proxy.rule = lambda request: next(faults, DROP) if request.is_command("update") else drop_save(request)
    # While an older request is open, the cluster does not refuse the late one as expired.
    other.send("save", content="still-open")
    wait_for(lambda: any(map(drop_save, proxy.requests)), TIMEOUT, "the older request")
    call.send("update", value="earlier").error("outcome_unknown")
    proxy.rule = drop_save
    proxy.reset()
    call.send("update", value="later").result()
    arrival.set()
    time.sleep(1)
    assert lab.lease()["holders"][0]["value"] == "later", "the late update has replaced a newer one"


def test_rule15_record_without_a_holder_needs_its_version(lab):
    driver = lab.start()
    assert driver.send("get_record", name=lab.name).result() == {"content": None, "version": None}
    first = driver.send("put_record", name=lab.name, content="first", version=None).result()["version"]
    driver.send("put_record", name=lab.name, content="again", version=None).error("version_mismatch")
    second = driver.send("put_record", name=lab.name, content="", version=first).result()["version"]
    driver.send("delete_record", name=lab.name, version=first).error("version_mismatch")
    assert driver.send("get_record", name=lab.name).result() == {"content": "", "version": second}
    driver.send("delete_record", name=lab.name, version=second).result()
    assert lab.record() is None


def grant(lab, numbers):
    caller = lab.caller()
    return [caller.post("acquire", name=f"{lab.name}/{number:04}", ttl="10m")["name"] for number in numbers]


def begin_watch(lab, driver, proxy):
    """Returns a watch that has begun, but has had no event."""
    call = driver.send("watch", prefix=f"{lab.name}/")
    wait_for(lambda: any(request.mentions(lab.name) for request in proxy.requests), TIMEOUT, "the request of the watch")
    time.sleep(1)
    return call


def check_changes(call, names, seconds=TIMEOUT):
    wait_for(lambda: call.done or call.changes[-1:] and call.changes[-1]["name"] == names[-1], seconds, "the last event")
    changes = [(change["kind"], change["name"]) for change in call.changes]
    assert changes == [("granted", name) for name in names], f"events are missing or repeated; end of the watch: {call.done}"


def test_rule16_watch_misses_nothing_between_connections(lab):
    driver, proxy = lab.start_behind_proxy()
    call, names, numbers = begin_watch(lab, driver, proxy), [], itertools.count()
    for _ in range(3):
        proxy.refuse()
        names += grant(lab, itertools.islice(numbers, 5))
        proxy.heal()
        time.sleep(1)
        names += grant(lab, itertools.islice(numbers, 5))
        check_changes(call, names)
    check_changes(lab.start().send("watch", prefix=f"{lab.name}/", after=call.changes[9]["position"]), names[10:])


def test_rule16_watch_leaves_a_silent_node(lab):
    driver, proxy = lab.start_behind_proxy()
    call = begin_watch(lab, driver, proxy)
    proxy.silence(proxy.node_in_use(lab.name))
    check_changes(call, grant(lab, range(3)), seconds=40)


def test_rule16_watch_reports_discarded_events(lab):
    # The log of a cluster begins long after this position.
    call = lab.start().send("watch", prefix=f"{lab.name}/", after="2.0")
    wait_for(lambda: call.changes, TIMEOUT, "the first event")
    names = grant(lab, range(1))
    wait_for(lambda: len(call.changes) > 1, TIMEOUT, "the next event")
    assert (call.changes[0]["kind"], call.changes[1]["name"]) == ("resync_required", names[0])


def test_rule16_list_has_all_pages(lab):
    names = grant(lab, range(1100))
    assert lab.start().send("list", prefix=f"{lab.name}/").result()["names"] == names, "the list is incomplete"
