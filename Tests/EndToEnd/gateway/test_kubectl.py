"""The commands of kubectl that operators use for Leases."""

import json

import pytest

from harness.gateway import Caller, metrics_of
from harness.kubernetes import Kubectl, LeaseCaller, new_lease, token_of
from harness.timing import wait_for


@pytest.fixture
def kubectl(stage, address):
    return Kubectl(stage, f"http://{address}")


@pytest.fixture
def caller(address):
    return LeaseCaller(address)


def start_watching(kubectl, address, *words):
    """Returns the process of a command when its watch has begun.

    kubectl reads the Lease before that, and `get -w` drops the first event, so it would miss a change in between.
    """
    reader = Caller(address)
    wait_for(lambda: metrics_of(reader)["leasehold_watches"] == 0, 20, "the end of earlier watches")
    process = kubectl.start(*words)
    wait_for(lambda: metrics_of(reader)["leasehold_watches"], 30, "the watch of kubectl")
    assert process.poll() is None, "kubectl has ended before the change"
    return process


def test_dry_run_creates_nothing(kubectl, name):
    kubectl.apply(new_lease(name), "--dry-run=server")
    kubectl.run("get", "lease", name, error="NotFound")


def test_apply_creates_a_lease_once(kubectl, name):
    lease = new_lease(name, labels={"color": "red"})
    assert "created" in kubectl.apply(lease), "apply has not created the Lease"
    assert "unchanged" in kubectl.apply(lease), "apply has changed an equal Lease"


def test_apply_shows_why_a_lease_is_invalid(kubectl, name):
    kubectl.apply(new_lease(name) | {"spec": {"holder": "a"}}, error='unknown field "spec.holder"')
    kubectl.apply(new_lease(name, "a", 100_000), error="leaseDurationSeconds must be")


def test_apply_edit_and_annotate_keep_the_token(kubectl, caller, name):
    kubectl.apply(new_lease(name, labels={"color": "red"}))
    token = token_of(caller.patch(name, {"spec": new_lease(name, "a")["spec"]}))
    kubectl.apply(new_lease(name, labels={"color": "blue"}))
    kubectl.run("edit", "lease", name)
    kubectl.run("annotate", "lease", name, "note=hello")
    found = json.loads(kubectl.run("get", "lease", name, "-o", "json"))
    kept = found["metadata"]["labels"], found["metadata"]["annotations"]["note"], token_of(found)
    assert kept == ({"color": "green"}, "hello", token), "labels, annotation and token after apply, edit and annotate"


def test_watch_prints_a_row_with_holder_and_token(kubectl, address, caller, name):
    caller.create(new_lease(name))
    watch = start_watching(kubectl, address, "get", "lease", name, "-w", "-o", "wide")
    assert watch.stdout.readline().split() == ["NAME", "HOLDER", "AGE", "TOKEN"], "columns"
    assert watch.stdout.readline().split()[0] == name, "first row"
    token = token_of(caller.patch(name, {"spec": new_lease(name, "a")["spec"]}))
    row = watch.stdout.readline().split()
    assert (row[1], row[3]) == ("a", str(token)), "holder and token in the next row"


def test_get_selects_by_label_in_all_namespaces(kubectl, caller, name):
    caller.create(new_lease(f"a-{name}"))
    caller.create(new_lease(name, labels={"test": name}))
    assert kubectl.run("get", "leases", "-A", "-l", f"test={name}").split()[4:6] == ["default", name], "list"


def test_describe_shows_the_holder(kubectl, caller, name):
    caller.create(new_lease(name, "a"))
    assert "a" in kubectl.run("describe", "lease", name).split(), "describe does not show the holder"


def test_wait_ends_when_the_lease_has_the_holder(kubectl, address, caller, name):
    caller.create(new_lease(name))
    waiter = start_watching(kubectl, address, "wait", f"lease/{name}", "--for=jsonpath={.spec.holderIdentity}=a", "--timeout=60s")
    caller.patch(name, {"spec": new_lease(name, "a")["spec"]})
    assert waiter.wait(timeout=30) == 0, "exit status of wait"


def test_wait_ends_when_the_lease_is_deleted(kubectl, address, caller, name):
    caller.create(new_lease(name, "a"))
    waiter = start_watching(kubectl, address, "wait", f"lease/{name}", "--for=delete", "--timeout=60s")
    kubectl.run("delete", "lease", name)
    assert waiter.wait(timeout=30) == 0, "exit status of wait for the deletion"
