"""Rules 3, 11 and 32: a holder learns who has revoked its lease, and a release says why the work has failed."""

import re

import pytest

from harness.driver import TIMEOUT
from harness.gateway import SecureCluster
from harness.timing import wait_for
from harness.tls import add

OPS = ["hold", "lead", "partitions", "job"]


def start_work(lab, driver, op, ttl_ms=60_000, **keys):
    """Returns a call whose work has started, and the name of its lease."""
    own = {"hold": {"names": [lab.name]}, "partitions": {"count": 1}, "job": {"once_for": "2026-Q4"}}.get(op, {})
    call = driver.send(op, name=lab.name, ttl_ms=ttl_ms, **own, **keys)
    return call, call.started().names[0]


def first_tenure(lab, name):
    return wait_for(lambda: lab.line.value(None, "history", name), TIMEOUT, "the end of the tenure", interval=0.1)[-1]


def check_names_the_error(lab, tenure):
    pattern = r".*\b3\b.*" if lab.library.name == "run" else r"(\w+\.)*(WorkFailed|DriverError)"
    assert tenure["result"] == "failed" and re.fullmatch(pattern, tenure["failure_reason"]), f"no type of an error: {tenure}"


@pytest.mark.short
@pytest.mark.for_run
@pytest.mark.parametrize("flag", ["--grace=1m", "--now"])
def test_rule03_holder_learns_who_has_revoked_its_lease_and_why(lab, flag):
    call, name = start_work(lab, lab.start(), "hold", ttl_ms=4000)
    lab.line.value(None, "revoke", name, flag, "--by", "ops", "--note", "INC-12")
    error = call.error("lost")
    assert (error["reason"], error["by"], error["note"]) == ("revoked", "ops", "INC-12")
    assert "ops" in error["message"] and "INC-12" in error["message"], error
    if lab.library.name != "run":
        call.driver.wait_for_warning("INC-12")
    tenure = first_tenure(lab, name)
    # Only `run` stops work by force, and says so in its release.
    failure = "stopped: a lease was revoked" if lab.library.name == "run" and flag != "--now" else None
    assert (tenure["reason"], tenure["note"], tenure["failure_reason"]) == ("revoked", "INC-12", failure)


@pytest.mark.short
@pytest.mark.parametrize(("op", "keys"), [("save", {"content": "late"}), ("update", {"value": "late"})])
def test_rule03_refused_write_names_who_has_revoked_the_lease(lab, op, keys):
    call, name = start_work(lab, lab.start(), "hold", ttl_ms=600_000, cleanup_ms=2000)
    author, note = "a" * 200, "n" * 255
    lab.line.value(None, "revoke", name, "--now", "--by", author, "--note", note)
    for error in (call.send(op, **keys).error("lost"), call.error("lost")):
        assert (error["reason"], error["by"], error["note"]) == ("revoked", author, note)


@pytest.mark.not_for("run", reason="its `lead` ends at a loss")
def test_rule03_leader_logs_who_has_revoked_its_lease(lab):
    call, name = start_work(lab, lab.start(), "lead", ttl_ms=4000)
    lab.line.value(None, "revoke", name, "--by", "ops", "--note", "INC-12")
    call.started(2)
    call.driver.wait_for_warning("INC-12")


@pytest.mark.short
@pytest.mark.for_run
@pytest.mark.parametrize("op", OPS)
def test_rule11_release_names_the_type_of_the_error(lab, op):
    call, name = start_work(lab, lab.start(), op)
    call.send("fail")
    check_names_the_error(lab, first_tenure(lab, name))


def test_rule11_error_during_a_stop_is_a_failure(lab):
    call, name = start_work(lab, lab.start(), "lead", finish_ms=0, fail_at_end=True)
    call.driver.terminate()
    check_names_the_error(lab, first_tenure(lab, name))


@pytest.mark.for_run
@pytest.mark.parametrize("op", OPS)
def test_rule11_stopped_work_has_failed_only_if_it_is_a_job(lab, op):
    call, name = start_work(lab, lab.start(), op)
    call.driver.terminate()
    tenure = first_tenure(lab, name)
    if op == "job":
        assert tenure["result"] == "failed" and "stopped" in tenure["failure_reason"], tenure
    else:
        assert (tenure["result"], tenure["failure_reason"]) == (None, None)


@pytest.mark.parametrize("cause", ["closed", "revoked"])
def test_rule11_job_says_why_it_was_stopped(lab, cause):
    call, name = start_work(lab, lab.start(), "job", ttl_ms=4000)
    if cause == "closed":
        call.driver.send("close")
    else:
        lab.line.value(None, "revoke", name, "--grace", "1m")
    expected = {"closed": "stopped: the client was closed", "revoked": "stopped: the lease was revoked"}[cause]
    assert first_tenure(lab, name)["failure_reason"] == expected


def test_rule11_release_says_that_the_work_has_hung(lab):
    _, name = start_work(lab, lab.start(), "hold", steps=False, progress_timeout_ms=500)
    assert first_tenure(lab, name)["failure_reason"] == "the work has hung"


@pytest.mark.for_run
def test_rule11_successful_job_has_no_reason(lab):
    call, name = start_work(lab, lab.start(), "job")
    call.finish()
    tenure = first_tenure(lab, name)
    assert (tenure["occurrence"], tenure["result"], tenure["failure_reason"]) == ("2026-Q4", "succeeded", None)


def test_rule32_read_shows_who_holds_a_lease_since_when_and_for_what(lab):
    lab.cluster = secure = SecureCluster(lab.stage)
    driver = lab.start(LEASEHOLD_TLS=add(lab.stage, secure.certificates, "client", "worker"))
    start_work(lab, driver, "job", ttl_ms=600_000, cleanup_ms=600_000)
    (holder,) = driver.send("get", name=lab.name).result()["holders"]
    assert (holder["identity"], holder["occurrence"], holder["revocation"]) == ("client/worker", "2026-Q4", None)
    secure.admin.value(None, "revoke", lab.name, "--note", "INC-12")
    (earlier,) = secure.admin.value(None, "get", lab.name)["holders"]
    (holder,) = driver.send("get", name=lab.name).result()["holders"]
    assert "INC-12" in holder["revocation"]["note"] and holder["revocation"] == earlier["revocation"]
    assert holder["granted_at_ms"] == earlier["granted_at_ms"]
    assert 0 < earlier["duration_ms"] <= holder["duration_ms"] < 60_000
