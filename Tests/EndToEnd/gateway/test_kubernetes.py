"""The Lease API of Kubernetes, with raw HTTP and with kubectl."""

import concurrent.futures
import json
import os
import re
import shutil
import signal
import time

import pytest

from harness import processes
from harness.access import WRONG, new_token, set_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import Caller, events_of, start_gateway
from harness.kubernetes import (
    GROUP,
    KUBECTL,
    LONG,
    MERGE,
    TOKEN,
    Kubectl,
    LeaseCaller,
    holders,
    new_lease,
    now,
    released,
    renewed,
    token_of,
    version_of,
)
from harness.packages import install
from harness.timing import boot_time, say, wait_for
from harness.tls import create


@pytest.mark.timeout(180)
def test_kubernetes(stage):
    """Leases keep the rules of Kubernetes and never have two holders, for raw HTTP and for kubectl."""
    folder = install("kubectl", KUBECTL)
    cluster = Cluster(stage, "kubernetes", http=True, http_direct=True)
    leader = cluster.start()
    address = next(node.http_address for node in cluster.running if node is not leader)
    admin = CommandLine(stage.binary, cluster.endpoints)
    # These checks wait for deadlines, so they run next to the others.
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        waiting = [pool.submit(successor_waits, address, admin, way) for way in ("expire", "vacate", "delete", "revoke")]
        waiting += [pool.submit(successor_waits, address, admin, "break"), pool.submit(expired, address, admin)]
        holder_changes(address, admin)
        releases(address, admin)
        deletions(address, admin)
        anonymous_renewals(address, admin)
        without_direct(start_gateway(stage, cluster)[0], admin)
        refusals(address, admin)
        without_claim(address, admin)
        lists(address)
        watches(address, leader.http_address)
        protobuf(address, admin)
        for check in waiting:
            check.result()
    say("after expiration, a foreign release, DELETE, revoke and break, a successor waited for the deadline")
    with_kubectl(Kubectl(stage, folder, f"http://{address}"), address)
    label_watches_over_many_leases(address)
    late_reply(cluster, address)
    restored(stage, cluster, admin, address)
    with_rights(stage, folder)


def holder_changes(address, admin):
    """A Lease is a native lease with the same holder and token."""
    caller = LeaseCaller(address)
    caller.call("GET", "/held", status=404, reason="NotFound")
    first = caller.create(new_lease("held", "a", creationTimestamp=None))
    assert caller.read("held") == first, "the Lease after its creation"
    assert first["metadata"]["uid"] and first["metadata"]["creationTimestamp"], f"metadata of {first}"
    assert re.fullmatch(r"[-\d]{10}T[:\d]{8}\.\d{6}Z", first["spec"]["renewTime"]), f"format of the time in {first}"
    [holder] = holders(admin, "held")
    assert (holder["holder"], int(holder["token"])) == ("a", token_of(first)), "native holder and token"
    assert LONG * 1000 < holder["remaining_ms"] <= LONG * 1100, f"the TTL is not 1.1 lease durations: {holder}"
    caller.create(new_lease("held", "b"), 409, "AlreadyExists")
    caller.replace(renewed(first, holderIdentity="b"), 409, "Conflict")
    forged = renewed(first, leaseDurationSeconds=2 * LONG)
    forged["metadata"] = first["metadata"] | {"annotations": {TOKEN: "999999"}, "uid": "forged"}
    second = caller.replace(forged)
    assert second["metadata"] | {"resourceVersion": ""} == first["metadata"] | {"resourceVersion": ""}, "metadata"
    assert version_of(second) > version_of(first), "a renewal has kept the version"
    assert holders(admin, "held")[0]["remaining_ms"] > 2 * LONG * 1000, "a renewal has not changed the TTL"
    caller.replace(renewed(first), 409, "Conflict")
    assert caller.replace(second) == second, "the Lease after a write that changes nothing"
    for words in (["acquire", "k8s/default/native"], ["transfer", "k8s/default/held", "--claim", holder["claim"], "--to", "1"]):
        status, _, error = admin.run(*words)
        assert status != 0 and "reserved" in error, f"native {words[0]} below k8s/: {status}, {error!r}"


def releases(address, admin):
    """With `--http-direct`, a release frees the lease at once, but only on the connection of the holder's last write."""
    own, other = LeaseCaller(address), LeaseCaller(address)
    lease = own.create(new_lease("released", "a"))
    token = token_of(lease)

    def refused_release(caller, **fields):
        empty = caller.replace(released(own.read("released")), **fields)
        assert empty["spec"]["holderIdentity"] == "", "holder after a release"
        other.replace(renewed(empty, holderIdentity="b", leaseDurationSeconds=LONG), 409, "Conflict")
        again = own.replace(renewed(empty, holderIdentity="a", leaseDurationSeconds=LONG))
        assert token_of(again) == token, "token of a holder that takes its Lease back"
        return again

    refused_release(other)
    for field in ("Via", "Forwarded", "X_Forwarded_For"):
        lease = refused_release(own, **{field: "proxy"})
    other.replace(renewed(lease))
    refused_release(own)
    empty = own.replace(released(other.patch("released", {"metadata": {"labels": {"a": "b"}}})))
    assert holders(admin, "released") == [], "holders after a release"
    taken = other.replace(renewed(empty, holderIdentity="b", leaseDurationSeconds=LONG))
    assert token_of(taken) > token, "the successor has no higher token"
    assert taken["spec"]["leaseTransitions"] == empty["spec"]["leaseTransitions"] + 1, "transitions"
    other.call("DELETE", "/released", {"preconditions": {"uid": "other"}}, 409, "Conflict")
    other.call("DELETE", "/released", {"preconditions": {"resourceVersion": "1"}}, 409, "Conflict")
    assert own.call("DELETE", "/released")["status"] == "Success", "result of DELETE"
    own.call("GET", "/released", status=404, reason="NotFound")
    own.create(new_lease("released", "a"), 409, "Conflict")
    again = other.create(new_lease("released", "b"))
    assert token_of(again) == token_of(taken), "token of a holder that creates its Lease again"
    assert again["metadata"]["uid"] != taken["metadata"]["uid"], "a new object has the old uid"
    say("only the holder's own connection released a Lease at once")


def deletions(address, admin):
    """With `--http-direct`, a DELETE on the holder's connection releases, unless a proxy has forwarded it."""
    own, other = LeaseCaller(address), LeaseCaller(address)
    own.create(new_lease("deleted", "a"))
    own.call("DELETE", "/deleted", Via="proxy")
    other.create(new_lease("deleted", "b"), 409, "Conflict")
    lease = own.create(new_lease("deleted", "a"))
    own.call("DELETE", "/deleted", {"preconditions": {"resourceVersion": lease["metadata"]["resourceVersion"]}})
    assert holders(admin, "deleted") == [], "holders after the holder's DELETE"
    assert token_of(other.create(new_lease("deleted", "b"))) > token_of(lease), "the successor has no higher token"


def anonymous_renewals(address, admin):
    """A patch that names neither holder nor version renews only on the holder's connection."""
    own, other = LeaseCaller(address), LeaseCaller(address)
    own.create(new_lease("patched", "a"))
    for field in ("renewTime", "acquireTime"):
        other.patch("patched", {"spec": {field: now()}}, 409, "Conflict")
    own.call("PATCH", "/patched", {"spec": {"renewTime": now()}}, 409, "Conflict", Content_Type=MERGE, Via="proxy")
    version = own.patch("patched", {"spec": {"renewTime": now()}})["metadata"]["resourceVersion"]
    other.patch("patched", {"metadata": {"resourceVersion": version}, "spec": {"renewTime": now()}})
    own.patch("patched", {"spec": {"holderIdentity": "a", "renewTime": now()}})
    admin.value(None, "revoke", "k8s/default/patched")
    own.patch("patched", {"spec": {"renewTime": now()}}, 409, "Conflict")


def without_direct(address, admin):
    """By default, a connection proves nothing: it may belong to a proxy that adds no header."""
    caller = LeaseCaller(address)
    lease = caller.create(new_lease("shared", "a"))
    caller.patch("shared", {"spec": {"renewTime": now()}}, 409, "Conflict")
    empty = caller.replace(released(lease))
    caller.replace(renewed(empty, holderIdentity="b", leaseDurationSeconds=LONG), 409, "Conflict")
    caller.replace(renewed(empty, holderIdentity="a", leaseDurationSeconds=LONG))
    caller.call("DELETE", "/shared")
    assert [holder["holder"] for holder in holders(admin, "shared")] == ["a"], "holders after a release and a DELETE"
    say("without --http-direct, neither a release, a DELETE nor a bare patch counted as the holder's")


def successor_waits(address, admin, way):
    """However a holder loses its Lease, the next one gets it only after the deadline."""
    caller, other, seconds = LeaseCaller(address), LeaseCaller(address), 5
    deadline = boot_time() + seconds * 1.1
    first = caller.create(new_lease(way, "a", seconds))
    if way == "vacate":
        other.replace(released(first))
    elif way == "delete":
        other.call("DELETE", f"/{way}")
    elif way != "expire":
        admin.value(None, way, f"k8s/default/{way}")
        assert other.read(way)["spec"]["holderIdentity"] == "", f"holder after {way}"

    def acquire():
        # Even the old holder is refused after revoke and break.
        lease = new_lease(way, "a" if way in ("revoke", "break") else "b")
        if way != "delete":
            lease["metadata"] = other.read(way)["metadata"]
        status, value = other.ask("PUT", f"{other.leases}/{way}", lease)
        assert status in (200, 201, 409, 504), f"an acquire after {way} got {value}"
        return status < 400 and value

    second = wait_for(acquire, 20, f"a successor after {way}", interval=0.2)
    assert boot_time() >= deadline, f"after {way}, a successor came {deadline - boot_time():.2f} s before the deadline"
    assert token_of(second) > token_of(first), f"the successor after {way} has no higher token"


def expired(address, admin):
    """Expiration does not change the object. Only a renewal begins a new tenure."""
    caller = LeaseCaller(address)
    caller.create(new_lease("expired", "a", 5))
    first = caller.patch("expired", {"spec": {"leaseDurationSeconds": LONG}})
    wait_for(lambda: not holders(admin, "expired"), 20, "the expiration", interval=0.5)
    assert caller.read("expired") == first, "the Lease after its expiration"
    annotated = caller.patch("expired", {"metadata": {"annotations": {"a": "b"}}})
    assert (holders(admin, "expired"), annotated["spec"]) == ([], first["spec"]), "holders and spec after a patch"
    assert token_of(caller.replace(renewed(annotated))) > token_of(first), "a renewal after expiration kept the token"


def refusals(address, admin):
    """Invalid requests get the errors of Kubernetes."""
    caller = LeaseCaller(address)
    lease = new_lease("invalid", "a")
    for invalid in (
        new_lease("Upper"),
        new_lease(""),
        new_lease("x" * 244),
        new_lease("invalid", "a", 0),
        new_lease("invalid", "a", 100_000),
        renewed(lease, strategy="OldestEmulationVersion"),
        renewed(lease, preferredHolder="b"),
        renewed(lease, leaseTransitions=-1),
        new_lease("invalid", labels={"a": "b,c"}),
        new_lease("invalid", annotations={"$patch": "replace"}),
    ):
        caller.create(invalid, 422, "Invalid")
    for malformed in ([], lease | {"kind": "Pod"}, renewed(lease, renewTime="today"), new_lease("a", namespace="other")):
        caller.create(malformed, 400, "BadRequest")
    caller.create(new_lease("large", annotations={"a": "x" * 17_000}), 413, "RequestEntityTooLarge")
    caller.call("POST", "?fieldValidation=Strict", renewed(lease, unknown=1), 400, "BadRequest")
    caller.call("GET", "?watch=true&sendInitialEvents=true", status=422, reason="Invalid")
    caller.call("GET", "?fieldSelector=spec.holderIdentity=a", status=400, reason="BadRequest")
    caller.call("DELETE", "", status=405, reason="MethodNotAllowed")
    caller.call("PATCH", "/held", [], 415, "UnsupportedMediaType", Content_Type="application/json-patch+json")
    caller.patch("invalid", {}, 404, "NotFound")
    caller.replace(new_lease("held", "a"), 422, "Invalid")
    assert caller.ask("POST", "/api/v1/namespaces/default/events", {})[0] == 404, "status of an event"
    held = caller.create(new_lease("minimum", "a"))
    admin.value(None, "settings", "set", "ttl-minimum", "2s")
    caller.create(new_lease("invalid", "a", 1), 422, "Invalid")
    caller.replace(renewed(held, leaseDurationSeconds=1), 422, "Invalid")
    caller.replace(released(held))
    admin.value(None, "settings", "set", "ttl-minimum", "1s")
    caller.call("GET", "/invalid", status=404, reason="NotFound")


def without_claim(address, admin):
    """Dry runs, patches, and Leases without holder or duration."""
    caller = LeaseCaller(address)
    caller.call("POST", "?dryRun=All", new_lease("plain", "a"), 201)
    caller.call("GET", "/plain", status=404, reason="NotFound")
    lease = caller.replace(new_lease("plain", labels={"a": "1", "b": "2"}) | {"spec": {"holderIdentity": "a"}}, 201)
    caller.call("PUT", "/plain?dryRun=All", renewed(lease, leaseDurationSeconds=LONG))
    caller.call("DELETE", "/plain?dryRun=All")
    caller.call("DELETE", "/plain", {"dryRun": ["All"]})
    assert (caller.read("plain"), holders(admin, "plain")) == (lease, []), "Lease and holders after dry runs"
    patch = {
        "metadata": {"labels": {"a": None, "c": "3"}, "resourceVersion": lease["metadata"]["resourceVersion"]},
        "spec": {"renewTime": "2026-01-02T03:04:05+01:00"},
    }
    patched = caller.call("PATCH", "/plain", patch, Content_Type="application/strategic-merge-patch+json")
    assert patched["metadata"]["labels"] == {"b": "2", "c": "3"}, "labels after a patch"
    assert patched["spec"] == {"holderIdentity": "a", "renewTime": "2026-01-02T02:04:05.000000Z"}, "spec"
    caller.patch("plain", {"metadata": {"resourceVersion": lease["metadata"]["resourceVersion"]}}, 409, "Conflict")


def lists(address):
    """Selectors, pages and namespaces."""
    caller = LeaseCaller(address, "lists")
    for name, labels in (("a", {"app": "web"}), ("b", {"app": "db", "tier": "1"}), ("c", {})):
        last = caller.create(new_lease(name, labels=labels))

    def names(listed):
        return "".join(lease["metadata"]["name"] for lease in listed["items"])

    for query, expected in (
        ("", "abc"),
        ("labelSelector=app%3Dweb", "a"),
        ("labelSelector=app!%3Dweb", "bc"),
        ("labelSelector=!app", "c"),
        ("labelSelector=app+in+(web,db),tier", "b"),
        ("labelSelector=app%20notin%20(db)", "ac"),
        ("fieldSelector=metadata.name%3Db", "b"),
        ("fieldSelector=metadata.name!%3Db", "ac"),
    ):
        assert names(caller.call("GET", f"?{query}")) == expected, f"Leases for {query!r}"
    page = caller.call("GET", "?limit=2")
    rest = caller.call("GET", f"?limit=2&continue={page['metadata']['continue']}")
    assert (names(page), names(rest), rest["metadata"].get("continue")) == ("ab", "c", None), "pages"
    assert version_of(page) >= version_of(last), "a list is older than its Leases"
    assert names(caller.get(f"{GROUP}/leases?fieldSelector=metadata.namespace%3Dlists")) == "abc", "all namespaces"


def watches(address, other_address):
    """Each version is one event, on any node."""
    caller = LeaseCaller(address, "watches")

    def watch(query):
        return LeaseCaller(other_address, "watches").watch(query)

    lease = caller.create(new_lease("a", "a"))
    listed = version_of(caller.call("GET", ""))
    everything = watch("resourceVersion=0")
    selected = [watch("labelSelector=app%3Dweb"), watch(f"labelSelector=app%3Dweb&resourceVersion={listed}")]
    assert next(everything) == {"type": "ADDED", "object": lease}, "first event"
    resumed = watch(f"resourceVersion={listed}&fieldSelector=metadata.name%3Da")
    caller.replace(lease)
    for patch, selected_type in (
        ({"spec": {"renewTime": now()}}, None),
        ({"metadata": {"labels": {"app": "web"}}}, "ADDED"),
        ({"metadata": {"labels": None}}, "DELETED"),
    ):
        lease = caller.patch("a", patch)
        for events in (everything, resumed):
            assert next(events) == {"type": "MODIFIED", "object": lease}, f"event for {patch}"
        for events in selected if selected_type else []:
            assert next(events)["type"] == selected_type, f"event of a watch with a selector for {patch}"
    caller.call("DELETE", "/a")
    deleted = next(resumed)
    assert (deleted["type"], deleted["object"]["spec"]) == ("DELETED", lease["spec"]), "last event"
    assert version_of(deleted["object"]) > version_of(lease), "a deletion has no version of its own"
    replayed = list(watch(f"resourceVersion={version_of(lease)}&timeoutSeconds=1"))
    assert replayed == [deleted], "events of a watch that begins in the past"
    # More watches than reads of several pages may be in progress.
    caller.create(new_lease("b"))
    latest = version_of(caller.create(new_lease("c")))
    informers = [watch(f"resourceVersion={latest}") for _ in range(20)]
    lease = caller.patch("b", {"metadata": {"labels": {"a": "b"}}})
    assert [next(events)["object"] for events in informers] == [lease] * 20, "events of 20 watches"
    caller.call("GET", f"?watch=true&resourceVersion={latest + 10**9}", None, 504, "Timeout")


def label_watches_over_many_leases(address):
    """Watches with a selector read several pages, and report an object that they do not select at most once."""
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


def protobuf(address, admin):
    """Bodies as client-go has sent them since 0.32."""
    caller = LeaseCaller(address)

    def body(version, *spec):
        metadata = message(
            (1, "binary"),
            (2, ""),
            (3, "default"),
            (6, version),
            (7, 0),
            (8, b""),
            (11, message((1, "app"), (2, "web"))),
            (12, message((1, "note"), (2, "é"))),
        )
        return envelope("Lease", (1, metadata), (2, message(*spec)), (99, "unknown"))

    instant = message((1, 1_800_000_000), (2, 123_456_000))
    lease = caller.create(body("", (1, "a"), (2, LONG), (3, instant), (4, instant), (5, 0)))
    text, metadata = "2027-01-15T08:00:00.123456Z", lease["metadata"]
    assert lease["spec"] == (
        {"holderIdentity": "a", "leaseDurationSeconds": LONG, "acquireTime": text, "renewTime": text, "leaseTransitions": 0}
    ), "spec"
    assert (metadata["labels"], metadata["annotations"]["note"]) == ({"app": "web"}, "é"), "labels and annotation"
    caller.call("PUT", "/binary", body(metadata["resourceVersion"], (6, "OldestEmulationVersion")), 422, "Invalid")
    release = body(metadata["resourceVersion"], (1, ""), (2, 1))
    for malformed in (release[4:], release[:-9], envelope("Pod")):
        caller.call("PUT", "/binary", malformed, 400, "BadRequest")
    version = caller.call("PUT", "/binary", release)["metadata"]["resourceVersion"]
    assert holders(admin, "binary") == [], "holders after a release"
    caller.call("DELETE", "/binary", envelope("DeleteOptions", (2, message((1, "other")))), 409, "Conflict")
    caller.call("DELETE", "/binary", envelope("DeleteOptions", (5, "All")))
    caller.call("DELETE", "/binary", envelope("DeleteOptions", (2, message((1, metadata["uid"]), (2, version)))))
    caller.call("GET", "/binary", status=404, reason="NotFound")
    say("errors, dry runs, patches, selectors, watches and protobuf bodies work as in Kubernetes")


def late_reply(cluster, address):
    """client-go counts its lease from the reply, so a late reply must not report success."""
    caller = LeaseCaller(address)
    stopped = [node.process for node in cluster.running if node.http_address != address]
    processes.signal_all(stopped, signal.SIGSTOP)
    caller.send("POST", caller.leases, new_lease("late", "a", 1))
    # The front end reads the earlier request before it answers this one.
    Caller(address).get("/livez")
    time.sleep(0.2)
    processes.signal_all(stopped, signal.SIGCONT)
    response = caller.connection.getresponse()
    assert (response.status, response.getheader("Retry-After")) == (504, None), "status and Retry-After"
    cluster.ready()


def restored(stage, cluster, admin, address):
    """After a restore, versions continue above the old ones, and an old watch must list again."""
    file = f"{stage.directory}/backup"
    admin.value(None, "snapshot", "save", file)
    old = LeaseCaller(address).patch("plain", {"metadata": {"labels": {"after": "backup"}}})
    cluster.stop()
    new = Cluster(stage, "restored", nodes=1, http=True)
    node = new.nodes[1]
    admin.value(None, "snapshot", "restore", file, "--id", "1", "--data", node.data, "--cluster", new.members)
    new.start()
    [event] = LeaseCaller(node.http_address).watch(f"resourceVersion={version_of(old)}")
    assert (event["type"], event["object"]["code"], event["object"]["reason"]) == ("ERROR", 410, "Expired"), "event"
    lease = LeaseCaller(node.http_address).patch("plain", {"metadata": {"labels": {"after": "restore"}}})
    assert version_of(lease) > version_of(old), "a version after the restore is not above the old ones"
    say("a late acquire got 504, and a watch from before a restore got 410")


def with_kubectl(kubectl, address):
    """The commands that operators use for Leases."""
    caller, lease = LeaseCaller(address), new_lease("tool", labels={"color": "red"})
    kubectl.apply(lease, "--dry-run=server")
    kubectl.run("get", "lease", "tool", error="NotFound")
    assert "created" in kubectl.apply(lease), "apply has not created the Lease"
    watch = kubectl.start("get", "lease", "tool", "-w", "-o", "wide")
    assert watch.stdout.readline().split() == ["NAME", "HOLDER", "AGE", "TOKEN"], "columns"
    assert watch.stdout.readline().split()[0] == "tool", "first row"
    waiter = kubectl.start("wait", "lease/tool", "--for=jsonpath={.spec.holderIdentity}=a", "--timeout=30s")
    assert "unchanged" in kubectl.apply(lease), "apply has changed an equal Lease"
    assert waiter.poll() is None, "wait has ended before the Lease had a holder"
    token = token_of(caller.patch("tool", {"spec": new_lease("tool", "a")["spec"]}))
    row = watch.stdout.readline().split()
    assert (row[1], row[3]) == ("a", str(token)), "holder and token in the next row"
    assert waiter.wait(timeout=30) == 0, "exit status of wait"
    kubectl.apply(new_lease("tool", labels={"color": "blue"}))
    kubectl.run("edit", "lease", "tool")
    kubectl.run("annotate", "lease", "tool", "note=hello")
    found = json.loads(kubectl.run("get", "lease", "tool", "-o", "json"))
    assert (found["metadata"]["labels"], found["metadata"]["annotations"]["note"], token_of(found)) == (
        {"color": "green"},
        "hello",
        token,
    ), "labels, annotation and token after apply, edit and annotate"
    kubectl.apply(new_lease("other") | {"spec": {"holder": "a"}}, error='unknown field "spec.holder"')
    kubectl.apply(new_lease("other", "a", 100_000), error="leaseDurationSeconds must be")
    assert kubectl.run("get", "leases", "-A", "-l", "color=green").split()[4:6] == ["default", "tool"], "list"
    waiter = kubectl.start("wait", "lease/tool", "--for=delete", "--timeout=30s")
    assert "a" in kubectl.run("describe", "lease", "tool").split(), "describe does not show the holder"
    kubectl.run("delete", "lease", "tool")
    assert waiter.wait(timeout=30) == 0, "exit status of wait for the deletion"
    watch.kill()
    say("kubectl get -w, apply, edit, annotate, describe, wait and delete work")


def with_rights(stage, program_folder):
    """With TLS, a bearer token has the rights of its principal to the names below `k8s/`."""
    folder, trust = create(stage, "certs", "--nodes", "1"), f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(stage, "secure", nodes=1, identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-1")
    address = cluster.start().http_address
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    set_rules(stage, admin, "client/worker* hold k8s/default/\nclient/reader read k8s/default/\n")
    secrets = [new_token(admin, f"client/{name}")[1] for name in ("worker-1", "worker-2", "reader")]
    worker, rival, reader = (LeaseCaller(address, tls=trust, token=secret) for secret in secrets)
    for token in (None, WRONG):
        LeaseCaller(address, tls=trust, token=token).call("GET", "", status=401, reason="Unauthorized")
    lease = worker.create(new_lease("job", "a"))
    assert reader.read("job") == lease, "the Lease for a reader"
    reader.create(new_lease("other"), 403, "Forbidden")
    reader.patch("job", {"metadata": {"labels": {"a": "b"}}}, 403, "Forbidden")
    # Another principal can neither pose as the holder nor remove it.
    rival.replace(renewed(lease), 409, "Conflict")
    rival.replace(released(lease), 403, "Forbidden")
    rival.call("DELETE", "/job", status=403, reason="Forbidden")
    outsider = LeaseCaller(address, "other", tls=trust, token=secrets[0])
    for path in ("", "/job", "?watch=true"):
        outsider.call("GET", path, status=403, reason="Forbidden")
    kubectl = Kubectl(stage, program_folder, f"https://{address}", authority=f"{trust}/ca.crt", token=secrets[2])
    assert kubectl.run("get", "leases").split()[3:5] == ["job", "a"], "the list of kubectl"
    kubectl.run("delete", "lease", "job", error="Forbidden")
    LeaseCaller(address, tls=cluster.identity).call("DELETE", "/job")
    say("with TLS, bearer tokens have only the rights of their principals")
