"""A Kubernetes Lease never has two holders: renewals, releases, deletions and deadlines."""

import re
import time

import pytest

from harness.gateway import Caller, followers, paused, start_gateway, start_http
from harness.kubernetes import LONG, MERGE, TOKEN, LeaseCaller, holders, new_lease, now, released, renewed, token_of, version_of
from harness.timing import boot_time, wait_for

#: The duration, in seconds, of Leases whose deadline a test waits for.
SHORT = 4
LOSSES = ["expire", "vacate", "delete", "revoke"]


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3, http_direct=True)


@pytest.fixture
def own(address):
    """The holder's connection."""
    return LeaseCaller(address)


@pytest.fixture
def other(address):
    return LeaseCaller(address)


@pytest.fixture
def lease(own, name):
    return own.create(new_lease(name, "a"))


def held_by(holder, lease):
    return renewed(lease, holderIdentity=holder, leaseDurationSeconds=LONG)


def test_created_lease_has_the_metadata_and_time_format_of_kubernetes(own, name):
    own.call("GET", f"/{name}", status=404, reason="NotFound")
    first = own.create(new_lease(name, "a", creationTimestamp=None))
    assert own.read(name) == first, "the Lease after its creation"
    assert first["metadata"]["uid"] and first["metadata"]["creationTimestamp"], f"metadata of {first}"
    assert re.fullmatch(r"[-\d]{10}T[:\d]{8}\.\d{6}Z", first["spec"]["renewTime"]), f"format of the time in {first}"


def test_lease_is_a_native_lease_with_the_same_holder_and_token(admin, name, lease):
    [holder] = holders(admin, name)
    assert (holder["holder"], int(holder["token"])) == ("a", token_of(lease)), "native holder and token"
    assert LONG * 1500 < holder["remaining_ms"] <= LONG * 1600, f"the TTL is not 1.6 lease durations: {holder}"


def test_second_holder_is_refused(own, name, lease):
    own.create(new_lease(name, "b"), 409, "AlreadyExists")
    own.replace(renewed(lease, holderIdentity="b"), 409, "Conflict")


def test_renewal_cannot_forge_the_token_or_the_uid(own, lease):
    second = own.replace(renewed(lease) | {"metadata": lease["metadata"] | {"annotations": {TOKEN: "999999"}, "uid": "forged"}})
    assert second["metadata"] | {"resourceVersion": ""} == lease["metadata"] | {"resourceVersion": ""}, "metadata"


def test_renewal_can_extend_the_duration(own, admin, name, lease):
    own.replace(renewed(lease, leaseDurationSeconds=2 * LONG))
    assert holders(admin, name)[0]["remaining_ms"] > 2 * LONG * 1500, "a renewal has not changed the TTL"


def test_renewal_makes_the_earlier_version_stale(own, lease):
    assert version_of(own.replace(renewed(lease))) > version_of(lease), "a renewal has kept the version"
    own.replace(renewed(lease), 409, "Conflict")


def test_write_that_changes_nothing_keeps_the_version(own, lease):
    assert own.replace(lease) == lease, "the Lease after a write that changes nothing"


def test_native_clients_cannot_acquire_or_transfer_below_k8s(admin, name, lease):
    claim = holders(admin, name)[0]["claim"]
    for words in (["acquire", "k8s/default/native"], ["transfer", f"k8s/default/{name}", "--claim", claim, "--to", "c1"]):
        status, _, error = admin.run(*words)
        assert status != 0 and "only through" in error, f"native {words[0]} below k8s/: {status}, {error!r}"


def check_still_held(own, other, empty):
    """The object has no holder, but only the former one can take it."""
    assert empty["spec"]["holderIdentity"] == "", "holder after a release"
    other.replace(held_by("b", empty), 409, "Conflict")
    return own.replace(held_by("a", empty))


def test_release_on_another_connection_does_not_free_the_lease(own, other, lease):
    again = check_still_held(own, other, other.replace(released(lease)))
    assert token_of(again) == token_of(lease), "token of a holder that takes its Lease back"


@pytest.mark.parametrize("field", ["Via", "Forwarded", "X_Forwarded_For"])
def test_forwarded_release_does_not_free_the_lease(own, other, lease, field):
    again = check_still_held(own, other, own.replace(released(lease), **{field: "proxy"}))
    assert token_of(again) == token_of(lease)


def test_release_does_not_free_a_lease_that_another_connection_has_renewed(own, other, lease):
    again = check_still_held(own, other, own.replace(released(other.replace(renewed(lease)))))
    assert token_of(again) == token_of(lease)


@pytest.mark.parametrize("earlier", ["created", "taken_back"])
def test_release_on_the_connection_of_the_holder_frees_the_lease_at_once(own, other, admin, name, lease, earlier):
    if earlier == "taken_back":
        own.replace(held_by("a", other.replace(released(lease))))
    # A change of the labels does not make the other connection the holder's.
    empty = own.replace(released(other.patch(name, {"metadata": {"labels": {"a": "b"}}})))
    assert holders(admin, name) == [], "holders after a release"
    taken = other.replace(held_by("b", empty))
    assert token_of(taken) > token_of(lease), "the successor has no higher token"
    assert taken["spec"]["leaseTransitions"] == empty["spec"].get("leaseTransitions", 0) + 1, "transitions"


@pytest.mark.parametrize("preconditions", [{"uid": "other"}, {"resourceVersion": "1"}], ids=["uid", "version"])
def test_delete_checks_its_preconditions(own, name, lease, preconditions):
    own.call("DELETE", f"/{name}", {"preconditions": preconditions}, 409, "Conflict")


def test_after_a_delete_on_another_connection_only_the_holder_creates_the_lease(own, other, name, lease):
    assert other.call("DELETE", f"/{name}")["status"] == "Success", "result of DELETE"
    other.call("GET", f"/{name}", status=404, reason="NotFound")
    other.create(new_lease(name, "b"), 409, "Conflict")
    again = own.create(new_lease(name, "a"))
    assert token_of(again) == token_of(lease), "token of a holder that creates its Lease again"
    assert again["metadata"]["uid"] != lease["metadata"]["uid"], "a new object has the old uid"


def test_forwarded_delete_does_not_free_the_lease(own, other, name, lease):
    own.call("DELETE", f"/{name}", Via="proxy")
    other.create(new_lease(name, "b"), 409, "Conflict")
    own.create(new_lease(name, "a"))


def test_delete_on_the_connection_of_the_holder_frees_the_lease_at_once(own, other, admin, name, lease):
    own.call("DELETE", f"/{name}", {"preconditions": {"resourceVersion": lease["metadata"]["resourceVersion"]}})
    assert holders(admin, name) == [], "holders after the holder's DELETE"
    assert token_of(other.create(new_lease(name, "b"))) > token_of(lease), "the successor has no higher token"


def test_patch_without_holder_or_version_renews_only_on_the_connection_of_the_holder(own, other, name, lease):
    for field in ("renewTime", "acquireTime"):
        other.patch(name, {"spec": {field: now()}}, 409, "Conflict")
    own.call("PATCH", f"/{name}", {"spec": {"renewTime": now()}}, 409, "Conflict", Content_Type=MERGE, Via="proxy")
    own.patch(name, {"spec": {"renewTime": now()}})


def test_patch_with_version_or_holder_renews_on_any_connection(own, other, name, lease):
    other.patch(name, {"metadata": {"resourceVersion": lease["metadata"]["resourceVersion"]}, "spec": {"renewTime": now()}})
    own.patch(name, {"spec": {"holderIdentity": "a", "renewTime": now()}})


def test_patch_does_not_renew_a_revoked_lease(own, admin, name, lease):
    admin.value(None, "revoke", f"k8s/default/{name}")
    own.patch(name, {"spec": {"renewTime": now()}}, 409, "Conflict")


def test_without_http_direct_no_connection_counts_as_that_of_the_holder(stage, shared_cluster, admin, name):
    """The connection may belong to a proxy that adds no header."""
    caller = LeaseCaller(start_gateway(stage, shared_cluster)[0])
    lease = caller.create(new_lease(name, "a"))
    caller.patch(name, {"spec": {"renewTime": now()}}, 409, "Conflict")
    check_still_held(caller, caller, caller.replace(released(lease)))
    caller.call("DELETE", f"/{name}")
    assert [holder["holder"] for holder in holders(admin, name)] == ["a"], "holders after a release and a DELETE"


def test_late_reply_does_not_report_success(cluster):
    """client-go counts its lease from the reply."""
    node = followers(cluster)[0]
    caller = LeaseCaller(node.http_address)
    caller.call("GET", "")
    with paused(*(other.process for other in cluster.running if other is not node)):
        caller.send("POST", caller.leases, new_lease("late", "a", 1))
        # The node reads the request on the open connection before it answers on a new one.
        Caller(node.http_address).get("/livez")
        time.sleep(0.2)
    response = caller.connection.getresponse()
    assert (response.status, response.getheader("Retry-After")) == (504, None), "status and Retry-After"


def create_short(caller, prefix):
    """Returns the name of a new short Lease, the Lease, and the earliest time at which it can end."""
    for attempt in range(20):
        name, deadline = f"{prefix}-{attempt}", boot_time() + SHORT * 1.6
        status, lease = caller.ask("POST", caller.leases, new_lease(name, "a", SHORT))
        # 504 is the right answer if a busy machine needs a tenth of the duration for the write.
        if status != 504:
            break
    assert status == 201, f"status of a short Lease ({lease})"
    return name, lease, deadline


def succeed(other, name, way):
    """Tries to take a Lease until it succeeds. Returns the Lease, and the time of that response."""

    def acquire():
        # Even the old holder is refused after a revocation.
        lease = new_lease(name, "a" if way == "revoke" else "b")
        if way != "delete":
            lease["metadata"] = other.read(name)["metadata"]
        status, value = other.ask("PUT", f"{other.leases}/{name}", lease)
        assert status in (200, 201, 409, 504), f"an acquire after {way} got {value}"
        return status < 400 and value

    return wait_for(acquire, 40, f"a successor after {way}", interval=0.2), boot_time()


@pytest.fixture(scope="module", autouse=True)
def losses(address, admin, background):
    """A holder loses its Lease in each way. The successors wait while the other tests run."""
    found = {}
    for way in LOSSES:
        other = LeaseCaller(address)
        name, first, deadline = create_short(LeaseCaller(address), way)
        if way == "vacate":
            other.replace(released(first))
        elif way == "delete":
            other.call("DELETE", f"/{name}")
        elif way != "expire":
            admin.value(None, way, f"k8s/default/{name}")
        holder = None if way == "delete" else other.read(name)["spec"]["holderIdentity"]
        found[way] = first, deadline, holder, background.submit(succeed, other, name, way)
    return found


@pytest.fixture(scope="module", autouse=True)
def expiring(address):
    """A short Lease that shows a long duration, so that a later renewal has enough time."""
    caller = LeaseCaller(address)
    return caller.patch(create_short(caller, "expiring")[0], {"spec": {"leaseDurationSeconds": LONG}})


def test_lease_that_an_administrator_ends_shows_no_holder(losses):
    _, _, holder, _ = losses["revoke"]
    assert holder == "", "holder after the revocation"


@pytest.mark.parametrize("way", LOSSES)
def test_successor_waits_for_the_deadline(losses, way):
    first, deadline, _, successor = losses[way]
    second, taken_at = successor.result()
    assert taken_at >= deadline, f"after {way}, a successor came {deadline - taken_at:.2f} s before the deadline"
    assert token_of(second) > token_of(first), f"the successor after {way} has no higher token"


def test_expiration_keeps_the_object_and_only_a_renewal_begins_a_new_tenure(own, admin, expiring):
    name = expiring["metadata"]["name"]
    wait_for(lambda: not holders(admin, name), 40, "the expiration", interval=0.2)
    assert own.read(name) == expiring, "the Lease after its expiration"
    annotated = own.patch(name, {"metadata": {"annotations": {"a": "b"}}})
    assert (holders(admin, name), annotated["spec"]) == ([], expiring["spec"]), "holders and spec after a patch"
    assert token_of(own.replace(renewed(annotated))) > token_of(expiring), "a renewal after expiration kept the token"
