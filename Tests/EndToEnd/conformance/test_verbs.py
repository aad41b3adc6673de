"""Rule 32: every library has the same verbs and defaults."""

import time

import pytest

from harness.access import set_rules
from harness.driver import TIMEOUT
from harness.gateway import SecureCluster
from harness.timing import wait_for
from harness.tls import add


@pytest.mark.short
def test_rule32_lease_without_a_block_is_current_until_its_release(lab):
    driver = lab.start()
    lease = driver.send("acquire", name=lab.name, ttl_ms=600_000)
    token = lease.result()["token"]
    state = lease.send("inspect").result()
    assert state["is_valid"] and not state["stopping"] and 500_000 < state["valid_for_ms"] <= 600_000, state
    assert driver.send("check", name=lab.name, token=token).result()["is_current"]
    lease.send("save", content="saved").result()
    for _ in range(2):
        lease.send("release").result()
    lease.check_unusable()
    assert driver.hold(lab.name).started().records == ["saved"]
    stale = driver.send("check", name=lab.name, token=token)
    assert stale.error("stale_token")["class"] == "ended"


def test_rule32_lease_without_a_block_is_renewed_until_the_client_closes(lab):
    driver = lab.start()
    kept, lost = (driver.send("acquire", name=name, ttl_ms=4000) for name in (lab.name, f"{lab.name}/lost"))
    kept.result()
    lost.result()
    lab.line.value(None, "revoke", f"{lab.name}/lost")
    time.sleep(5)
    assert kept.send("inspect").result()["is_valid"], "the lease was not renewed"
    lost.check_unusable()
    driver.terminate()
    lab.wait_for_claims(0)
    assert lab.end_reasons() == ["expired"], "close has released a lease whose work may still run"


def wait_for_values(observer, values):
    def latest():
        assert not observer.done, f"the observer has ended: {observer.done}"
        return [[holder["value"] for holder in holders] for holders in observer.observations[-1:]]

    wait_for(lambda: latest() == [values], TIMEOUT, f"an observation of {values}")


@pytest.mark.short
def test_rule32_observer_follows_the_leader(lab):
    driver = lab.start()
    observer = driver.send("observe", name=lab.name)
    wait_for_values(observer, [])
    driver.hold(f"{lab.name}/longer", value="other").started()
    leader = driver.lead(lab.name, value="first")
    token = leader.started().token
    wait_for_values(observer, ["first"])
    leader.send("update", value="second").result()
    wait_for_values(observer, ["second"])
    leader.finish()
    wait_for_values(observer, [])
    assert {holder["token"] for holders in observer.observations for holder in holders} == {str(token)}


def test_rule32_observer_of_a_service_begins_with_its_members_and_survives_an_outage(lab):
    def register(value):
        return lab.caller().post("acquire", name=lab.name, ttl="10m", capacity="unlimited", value=value)

    first, _ = register("first"), register("second")
    driver, proxy = lab.start_behind_proxy(timeout=1)
    observer = driver.send("observe", name=lab.name)
    wait_for_values(observer, ["first", "second"])
    assert len(observer.observations[0]) == 2, "the first element is not the present state"
    proxy.refuse()
    lab.caller().post("release", name=lab.name, claim=first["claim"])
    register("third")
    time.sleep(3)
    proxy.heal()
    wait_for_values(observer, ["second", "third"])


def test_rule32_observer_ends_when_it_loses_the_right_to_read(lab):
    lab.cluster = secure = SecureCluster(lab.stage)
    observer = lab.start(LEASEHOLD_TLS=add(lab.stage, secure.certificates, "client", "observer")).send("observe", name=lab.name)
    wait_for_values(observer, [])
    secure.admin.value(None, "acquire", lab.name, "--ttl", "10m", "--value", "first")
    wait_for_values(observer, ["first"])
    set_rules(lab.stage, secure.admin, "client/other hold\n")
    observer.error("denied")


def test_rule32_lease_is_unusable_before_its_transfer_is_sent(lab):
    driver, proxy = lab.start_behind_proxy(timeout=TIMEOUT)
    call = driver.hold(lab.name, ttl=600)
    call.started()
    _, last = (lab.caller().post("acquire", 202, name=lab.name, ttl="10m", wait="forever", block=False) for _ in range(2))
    with proxy.holding_requests("transfer") as wait_for_request:
        transfer = call.send("transfer", claim=last["claim"])
        wait_for_request()
        state = call.send("inspect").result()
        assert state["stopping"] and not state["is_valid"], f"the lease is usable during its transfer: {state}"
    transfer.result()
    call.result()
    assert [holder["claim"] for holder in lab.lease()["holders"]] == [last["claim"]]


def test_rule32_refused_transfer_leaves_the_lease_unusable(lab):
    lease = lab.start().send("acquire", name=lab.name, ttl_ms=600_000)
    lease.result()
    lease.send("transfer", claim="c1").error("transfer_refused")
    lease.check_unusable()
    lease.send("release").result()
    lab.wait_for_claims(0)


@pytest.mark.for_run
def test_rule32_default_ttl_is_15_seconds(lab):
    driver = lab.start()
    commands = {"hold": {"names": [f"{lab.name}/hold"]}, "lead": {}, "job": {"once_for": "once"}, "partitions": {"count": 1}}
    if lab.library.name != "run":
        commands |= {"acquire": {}, "register": {"value": "address"}}
    for op, keys in commands.items():
        driver.send(op, name=f"{lab.name}/{op}", **keys)
        name = f"{lab.name}/{op}" + "/0" * (op == "partitions")
        lab.wait_for_claims(1, name=name)
        assert 11_000 < lab.lease(name)["holders"][0]["remaining_ms"] < 16_000, f"{op} has another TTL"


@pytest.mark.for_run
def test_rule32_leader_can_have_a_lock_delay(lab):
    driver, proxy = lab.start_behind_proxy()
    call = driver.lead(lab.name, ttl=2, lock_delay_ms=6000)
    call.started()
    proxy.refuse()
    assert lab.start().lead(lab.name).started().started_at - call.sent_at > 7.9, "the lease had no lock-delay"
