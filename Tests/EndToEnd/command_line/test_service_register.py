"""`leasehold service register` keeps a member registered, and warns when it cannot."""

import contextlib
import json
import pathlib
import signal

import pytest

from harness import processes
from harness.cluster import Cluster
from harness.command_line import GRANT, TENURE, check_keys
from harness.timing import wait_for


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "services", nodes=1)
    cluster.start()
    return cluster


class Registration:
    """A running `service register` that has registered once."""

    def __init__(self, stage, line, name, ttl):
        self._output, self._errors = (pathlib.Path(stage.directory, file) for file in ("register.json", "register.log"))
        words = ["service", "register", name, "--value", "v", "--ttl", ttl, "--holder", "one", "-o", "json"]
        with self._output.open("wb") as output, self._errors.open("wb") as errors:
            self.process = processes.start([line.binary, *words], stdout=output, stderr=errors, env=line.environment)
        wait_for(lambda: self.tenures, 30, "first registration")

    @property
    def tenures(self):
        return [json.loads(text) for text in self._output.read_text().split("\n")[:-1]]

    @property
    def warnings(self):
        return self._errors.read_text()

    def stop(self, *signals):
        for number in signals:
            self.process.send_signal(number)
        assert self.process.wait(timeout=30) == 0, "exit status of service register after a signal"


def claims(line, name):
    return [holder["claim"] for holder in line.value(None, "get", name)["holders"]]


@contextlib.contextmanager
def stopped(cluster):
    cluster.nodes[1].process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        cluster.nodes[1].process.send_signal(signal.SIGCONT)


def test_member_is_registered_and_found(stage, line):
    tenure = Registration(stage, line, "services/found", "60s").tenures[0]
    check_keys(tenure, TENURE, ["service register"])
    assert (tenure["holder"], tenure["ttl_ms"], claims(line, "services/found")) == ("one", 60_000, [tenure["claim"]]), (
        "registration"
    )
    row = line.table("service", "members", "services/found").splitlines()[1]
    assert row.split()[:3] == ["v", "one", tenure["claim"]], "row of service members"


def test_sigterm_releases_the_registration(stage, line):
    registration = Registration(stage, line, "services/released", "10m")
    registration.stop(signal.SIGTERM)
    assert claims(line, "services/released") == [], "members after SIGTERM"
    assert registration.warnings == ""


def test_revoked_member_warns_and_registers_again(stage, line):
    registration = Registration(stage, line, "services/a", "6s")
    line.value(None, "revoke", "services/a", "--claim", registration.tenures[0]["claim"], "--now")
    wait_for(lambda: len(registration.tenures) == 2, 30, "registration after the loss")
    assert claims(line, "services/a") == [registration.tenures[1]["claim"]], "members after the loss"
    registration.stop(signal.SIGTERM)
    assert registration.warnings == "leasehold: the registration of services/a was lost (revoked); registering again\n", (
        "warnings"
    )
    assert claims(line, "services/a") == [], "members after SIGTERM"


def test_member_that_expired_locally_warns_of_the_loss_and_of_the_missing_release(stage, cluster, line):
    registration = Registration(stage, line, "services/expired", "2s")
    with stopped(cluster):
        loss = "the registration of services/expired was lost (expired_locally): no node answered"
        wait_for(lambda: loss in registration.warnings, 30, "a warning about the loss")
        registration.stop(signal.SIGTERM)
    assert "services/expired could not be released; the member is listed until its TTL has passed" in registration.warnings


def test_second_signal_ends_the_wait_for_a_silent_cluster(stage, cluster, line):
    registration = Registration(stage, line, "services/b", "10m")
    with stopped(cluster):
        registration.process.send_signal(signal.SIGINT)
        registration.process.send_signal(signal.SIGTERM)
        # The release would time out after 10 s.
        registration.process.wait(timeout=8)
        registration.stop()
    assert "services/b could not be released" in registration.warnings, "no warning about the failed release"


def test_first_registration_fails_under_an_exclusive_lease(line):
    line.value(GRANT, "acquire", "services/exclusive", "--ttl", "10m")
    line.failure(64, "capacity_mismatch", "service", "register", "services/exclusive", "--value", "v")


def test_first_registration_fails_without_a_cluster(line):
    line.failure(
        69, "unreachable", "service", "register", "s", "--value", "v", "--endpoints", "127.0.0.1:1", "--timeout", "300ms"
    )
