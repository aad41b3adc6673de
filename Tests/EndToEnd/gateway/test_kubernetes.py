"""The Lease API behaves like that of Kubernetes: errors, dry runs, patches, lists, watches and protobuf."""

import json

import pytest

from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import events_of, followers, paused, start_http
from harness.kubernetes import GROUP, LONG, LeaseCaller, holders, new_lease, now, released, renewed, version_of

VALID = new_lease("invalid", "a")
INVALID = {
    "upper_case_name": new_lease("Upper"),
    "empty_name": new_lease(""),
    "long_name": new_lease("x" * 244),
    "zero_duration": new_lease("invalid", "a", 0),
    "long_duration": new_lease("invalid", "a", 100_000),
    "strategy": renewed(VALID, strategy="OldestEmulationVersion"),
    "preferred_holder": renewed(VALID, preferredHolder="b"),
    "negative_transitions": renewed(VALID, leaseTransitions=-1),
    "comma_in_label": new_lease("invalid", labels={"a": "b,c"}),
    "patch_directive": new_lease("invalid", annotations={"$patch": "replace"}),
}
MALFORMED = {
    "array": [],
    "other_kind": VALID | {"kind": "Pod"},
    "no_time": renewed(VALID, renewTime="today"),
    "other_namespace": new_lease("invalid", namespace="other"),
}


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3, http_direct=True)


@pytest.fixture
def caller(address, name):
    """A client for a namespace of its own."""
    return LeaseCaller(address, name)


@pytest.mark.parametrize("case", INVALID)
def test_invalid_lease_gets_422(caller, case):
    caller.create(INVALID[case], 422, "Invalid")
    caller.call("GET", "/invalid", status=404, reason="NotFound")


@pytest.mark.parametrize("case", MALFORMED)
def test_malformed_lease_gets_400(caller, case):
    caller.create(MALFORMED[case], 400, "BadRequest")
    caller.call("GET", "/invalid", status=404, reason="NotFound")


@pytest.mark.parametrize(
    "method, path, body, status, reason",
    [
        pytest.param("POST", "", new_lease("large", annotations={"a": "x" * 17_000}), 413, "RequestEntityTooLarge", id="large"),
        pytest.param("POST", "?fieldValidation=Strict", renewed(VALID, unknown=1), 400, "BadRequest", id="unknown_field"),
        pytest.param("GET", "?watch=true&sendInitialEvents=true", None, 422, "Invalid", id="initial_events"),
        pytest.param("GET", "?fieldSelector=spec.holderIdentity=a", None, 400, "BadRequest", id="selector_of_spec"),
        pytest.param("DELETE", "", None, 405, "MethodNotAllowed", id="delete_all"),
    ],
)
def test_unsupported_request_gets_the_error_of_kubernetes(caller, method, path, body, status, reason):
    caller.call(method, path, body, status, reason)
    assert caller.call("GET", "")["items"] == []


def test_json_patch_is_unsupported(caller):
    caller.create(new_lease("held", "a"))
    caller.call("PATCH", "/held", [], 415, "UnsupportedMediaType", Content_Type="application/json-patch+json")


def test_patch_of_a_missing_lease_gets_404(caller):
    caller.patch("missing", {}, 404, "NotFound")


def test_replacement_needs_a_version(caller):
    caller.create(new_lease("held", "a"))
    caller.replace(new_lease("held", "a"), 422, "Invalid")


def test_other_resources_get_404(caller):
    assert caller.ask("POST", "/api/v1/namespaces/default/events", {})[0] == 404, "status of an event"


def test_minimum_ttl_applies_to_acquires_and_renewals_but_not_to_releases(stage):
    cluster = start_http(stage, http_direct=True)
    caller = LeaseCaller(cluster.nodes[1].http_address)
    held = caller.create(new_lease("minimum", "a"))
    # A write gets 504 after a tenth of its duration, so even the duration that is too short must be long.
    CommandLine(stage.binary, cluster.endpoints).value(None, "settings", "set", "ttl-minimum", "3m")
    caller.create(new_lease("invalid", "a", 100), 422, "Invalid")
    caller.call("GET", "/invalid", status=404, reason="NotFound")
    caller.replace(renewed(held, leaseDurationSeconds=100), 422, "Invalid")
    caller.replace(released(held))


def test_duration_whose_ttl_exceeds_the_maximum_is_refused(stage):
    cluster = start_http(stage)
    caller = LeaseCaller(cluster.nodes[1].http_address)
    caller.create(new_lease("day", "a", 54_000))
    assert "from 1 to 54000" in caller.create(new_lease("longer", "a", 54_001), 422, "Invalid")["message"]
    CommandLine(stage.binary, cluster.endpoints).value(None, "settings", "set", "ttl-maximum", "16m")
    held = caller.create(new_lease("lowered", "a", 600))
    assert "from 1 to 600" in caller.create(new_lease("longer", "a", 601), 422, "Invalid")["message"]
    assert "from 1 to 600" in caller.replace(renewed(held, leaseDurationSeconds=601), 422, "Invalid")["message"]


def test_dry_runs_change_nothing(address, admin):
    caller = LeaseCaller(address)
    caller.call("POST", "?dryRun=All", new_lease("plain", "a"), 201)
    caller.call("GET", "/plain", status=404, reason="NotFound")
    lease = caller.replace(new_lease("plain", labels={"a": "1", "b": "2"}) | {"spec": {"holderIdentity": "a"}}, 201)
    caller.call("PUT", "/plain?dryRun=All", renewed(lease, leaseDurationSeconds=LONG))
    caller.call("DELETE", "/plain?dryRun=All")
    caller.call("DELETE", "/plain", {"dryRun": ["All"]})
    assert (caller.read("plain"), holders(admin, "plain")) == (lease, []), "Lease and holders after dry runs"


def test_patch_merges_labels_converts_times_and_checks_the_version(caller):
    lease = caller.create(new_lease("plain", labels={"a": "1", "b": "2"}) | {"spec": {"holderIdentity": "a"}})
    patch = {
        "metadata": {"labels": {"a": None, "c": "3"}, "resourceVersion": lease["metadata"]["resourceVersion"]},
        "spec": {"renewTime": "2026-01-02T03:04:05+01:00"},
    }
    patched = caller.call("PATCH", "/plain", patch, Content_Type="application/strategic-merge-patch+json")
    assert patched["metadata"]["labels"] == {"b": "2", "c": "3"}, "labels after a patch"
    assert patched["spec"] == {"holderIdentity": "a", "renewTime": "2026-01-02T02:04:05.000000Z"}, "spec"
    caller.patch("plain", {"metadata": {"resourceVersion": lease["metadata"]["resourceVersion"]}}, 409, "Conflict")


@pytest.fixture(scope="module")
def filled(address):
    """A namespace with the Leases a, b and c."""
    caller = LeaseCaller(address, "lists")
    for name, labels in (("a", {"app": "web"}), ("b", {"app": "db", "tier": "1"}), ("c", {})):
        caller.create(new_lease(name, labels=labels))
    return "lists"


def names(listed):
    return "".join(lease["metadata"]["name"] for lease in listed["items"])


@pytest.mark.parametrize(
    "query, expected",
    [
        ("", "abc"),
        ("labelSelector=app%3Dweb", "a"),
        ("labelSelector=app!%3Dweb", "bc"),
        ("labelSelector=!app", "c"),
        ("labelSelector=app+in+(web,db),tier", "b"),
        ("labelSelector=app%20notin%20(db)", "ac"),
        ("fieldSelector=metadata.name%3Db", "b"),
        ("fieldSelector=metadata.name!%3Db", "ac"),
    ],
)
def test_list_applies_its_selector(address, filled, query, expected):
    assert names(LeaseCaller(address, filled).call("GET", f"?{query}")) == expected, f"Leases for {query!r}"


def test_list_has_pages(address, filled):
    caller = LeaseCaller(address, filled)
    page = caller.call("GET", "?limit=2")
    rest = caller.call("GET", f"?limit=2&continue={page['metadata']['continue']}")
    assert (names(page), names(rest), rest["metadata"].get("continue")) == ("ab", "c", None), "pages"
    assert version_of(page) >= version_of(rest["items"][0]), "a list is older than its Leases"


def test_list_of_all_namespaces_can_select_one(caller, filled):
    caller.create(new_lease("outside"))
    assert names(caller.get(f"{GROUP}/leases?fieldSelector=metadata.namespace%3D{filled}")) == "abc", "all namespaces"


@pytest.fixture
def watch(other_address, name):
    """Begins a watch of the caller's namespace at another node."""
    return lambda query: LeaseCaller(other_address, name).watch(query)


def test_watch_has_one_event_for_each_version(caller, watch):
    lease = caller.create(new_lease("a", "a"))
    listed = version_of(caller.call("GET", ""))
    everything = watch("resourceVersion=0")
    assert next(everything) == {"type": "ADDED", "object": lease}, "first event"
    resumed = watch(f"resourceVersion={listed}&fieldSelector=metadata.name%3Da")
    caller.replace(lease)
    for patch in ({"spec": {"renewTime": now()}}, {"metadata": {"labels": {"app": "web"}}}, {"metadata": {"labels": None}}):
        lease = caller.patch("a", patch)
        for events in (everything, resumed):
            assert next(events) == {"type": "MODIFIED", "object": lease}, f"event for {patch}"
    caller.call("DELETE", "/a")
    deleted = next(resumed)
    assert (deleted["type"], deleted["object"]["spec"]) == ("DELETED", lease["spec"]), "last event"
    assert version_of(deleted["object"]) > version_of(lease), "a deletion has no version of its own"
    replayed, later = watch(f"resourceVersion={version_of(lease)}"), caller.create(new_lease("b"))
    assert [next(replayed), next(replayed)["object"]] == [deleted, later], "events of a watch that begins in the past"


def test_watch_with_a_selector_reports_when_a_lease_enters_and_leaves_it(caller, watch):
    caller.create(new_lease("a", "a"))
    listed = version_of(caller.call("GET", ""))
    marker = caller.create(new_lease("marker", labels={"app": "web"}))
    selected = [watch("labelSelector=app%3Dweb"), watch(f"labelSelector=app%3Dweb&resourceVersion={listed}")]
    # Both watches have read the existing Leases when they report the marker.
    assert [next(events)["object"] for events in selected] == [marker] * 2
    caller.patch("a", {"spec": {"renewTime": now()}})
    for labels, expected in (({"app": "web"}, "ADDED"), (None, "DELETED")):
        caller.patch("a", {"metadata": {"labels": labels}})
        for events in selected:
            assert next(events)["type"] == expected, f"event of a watch with a selector for {labels}"


def test_watch_ends_at_its_timeout(watch):
    assert list(watch("timeoutSeconds=1")) == []


def test_watches_do_not_count_towards_the_limit_of_long_reads(caller, watch):
    caller.create(new_lease("b"))
    latest = version_of(caller.create(new_lease("c")))
    informers = [watch(f"resourceVersion={latest}") for _ in range(20)]
    lease = caller.patch("b", {"metadata": {"labels": {"a": "b"}}})
    assert [next(events)["object"] for events in informers] == [lease] * 20, "events of 20 watches"


def test_watch_from_a_future_version_gets_504(caller):
    latest = version_of(caller.call("GET", ""))
    caller.call("GET", f"?watch=true&resourceVersion={latest + 10**9}", None, 504, "Timeout")


def test_lagging_node_waits_for_the_requested_version(cluster):
    follower, other = followers(cluster)
    writer = LeaseCaller(other.http_address, "lagging")
    getter, lister, watcher = (LeaseCaller(follower.http_address, "lagging") for _ in range(3))
    lease = writer.create(new_lease("a", "a"))
    for caller in (getter, lister, watcher):
        caller.read("a")
    with paused(follower.process):
        for _ in range(20):
            lease = writer.replace(renewed(lease))
        query = f"resourceVersion={version_of(lease)}"
        getter.send("GET", f"{getter.leases}/a?{query}")
        lister.send("GET", f"{lister.leases}?{query}&resourceVersionMatch=NotOlderThan")
        watcher.send("GET", f"{watcher.leases}?watch=true&{query}")
    assert json.load(getter.connection.getresponse()) == lease, "the Lease from a lagging node"
    assert json.load(lister.connection.getresponse()).get("items") == [lease], "the list from a lagging node"
    events = watcher.connection.getresponse()
    lease = writer.replace(renewed(lease))
    assert next(events_of(events)) == {"type": "MODIFIED", "object": lease}, "first event from a lagging node"


def test_list_of_a_future_version_gets_504(address):
    """A list is never older than the requested version. Kubernetes waits for that version, and then answers 504."""
    caller = LeaseCaller(address)
    version = version_of(caller.call("GET", "")) + 1000
    status, value = caller.ask("GET", f"{caller.leases}?resourceVersion={version}&resourceVersionMatch=NotOlderThan")
    assert status == 504, f"status of a list that must have the version {version} ({value['metadata']})"


def test_watch_over_several_pages_reports_an_unselected_lease_at_most_once(stage):
    address = start_http(stage).nodes[1].http_address
    caller = LeaseCaller(address, "many")
    for number in range(1_100):
        latest = version_of(caller.create(new_lease(f"{number:04}")))
    watchers = [LeaseCaller(address, "many") for _ in range(20)]
    for watcher in watchers:
        watcher.send("GET", f"{caller.leases}?watch=true&labelSelector=app&resourceVersion={latest}")
    streams = [events_of(watcher.connection.getresponse()) for watcher in watchers]
    for value in "abc":
        caller.patch("1099", {"metadata": {"labels": {"other": value}}})
    caller.patch("0000", {"metadata": {"labels": {"app": "web"}}})
    # The first change is reported, because the table of excluded objects has a limit.
    assert [[next(events)["type"] for _ in range(2)] for events in streams] == [["DELETED", "ADDED"]] * 20, "events of 20 watches"


def test_after_a_restore_versions_grow_and_an_old_watch_must_list_again(stage):
    cluster, file = start_http(stage), f"{stage.directory}/backup"
    caller, admin = LeaseCaller(cluster.nodes[1].http_address), CommandLine(stage.binary, cluster.endpoints)
    caller.create(new_lease("plain"))
    admin.value(None, "backup", "save", file)
    old = caller.patch("plain", {"metadata": {"labels": {"after": "backup"}}})
    cluster.stop()
    new = Cluster(stage, "restored", nodes=1, http=True)
    node = new.nodes[1]
    admin.value(None, "backup", "restore", file, "--data", node.data, "--nodes", new.endpoints)
    new.start()
    [event] = LeaseCaller(node.http_address).watch(f"resourceVersion={version_of(old)}")
    assert (event["type"], event["object"]["code"], event["object"]["reason"]) == ("ERROR", 410, "Expired"), "event"
    lease = LeaseCaller(node.http_address).patch("plain", {"metadata": {"labels": {"after": "restore"}}})
    assert version_of(lease) > version_of(old), "a version after the restore is not above the old ones"


def varint(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)


def message(*fields):
    """Encodes pairs of field number and value as protobuf."""
    encoded = b""
    for number, value in fields:
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value)
        else:
            content = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(content)) + content
    return encoded


def envelope(kind, *fields):
    return b"k8s\0" + message((1, message((1, "coordination.k8s.io/v1"), (2, kind))), (2, message(*fields)), (3, ""))


def binary_lease(name, version, *spec):
    """A body as client-go has sent it since 0.32."""
    labels, annotations = message((1, "app"), (2, "web")), message((1, "note"), (2, "é"))
    metadata = message((1, name), (2, ""), (3, "default"), (6, version), (7, 0), (8, b""), (11, labels), (12, annotations))
    return envelope("Lease", (1, metadata), (2, message(*spec)), (99, "unknown"))


@pytest.fixture
def client_go(address):
    return LeaseCaller(address)


@pytest.fixture
def created(client_go, name):
    instant = message((1, 1_800_000_000), (2, 123_456_000))
    return client_go.create(binary_lease(name, "", (1, "a"), (2, LONG), (3, instant), (4, instant), (5, 0)))


def test_protobuf_body_creates_a_lease(created):
    text, metadata = "2027-01-15T08:00:00.123456Z", created["metadata"]
    assert created["spec"] == (
        {"holderIdentity": "a", "leaseDurationSeconds": LONG, "acquireTime": text, "renewTime": text, "leaseTransitions": 0}
    ), "spec"
    assert (metadata["labels"], metadata["annotations"]["note"]) == ({"app": "web"}, "é"), "labels and annotation"


def test_invalid_protobuf_body_is_refused(client_go, name, created):
    version = created["metadata"]["resourceVersion"]
    client_go.call("PUT", f"/{name}", binary_lease(name, version, (6, "OldestEmulationVersion")), 422, "Invalid")
    release = binary_lease(name, version, (1, ""), (2, 1))
    for malformed in (release[4:], release[:-9], envelope("Pod")):
        client_go.call("PUT", f"/{name}", malformed, 400, "BadRequest")


def test_protobuf_body_releases_a_lease(client_go, admin, name, created):
    client_go.call("PUT", f"/{name}", binary_lease(name, created["metadata"]["resourceVersion"], (1, ""), (2, 1)))
    assert holders(admin, name) == [], "holders after a release"


def test_protobuf_delete_has_preconditions_and_dry_runs(client_go, name, created):
    path, metadata = f"/{name}", created["metadata"]
    client_go.call("DELETE", path, envelope("DeleteOptions", (2, message((1, "other")))), 409, "Conflict")
    client_go.call("DELETE", path, envelope("DeleteOptions", (5, "All")))
    client_go.call(
        "DELETE", path, envelope("DeleteOptions", (2, message((1, metadata["uid"]), (2, metadata["resourceVersion"]))))
    )
    client_go.call("GET", path, status=404, reason="NotFound")
