"""Records through the command line and HTTP, and requests with an `Idempotency-Key`."""
import json
import signal
import subprocess
import time

import processes
from cluster import Cluster
from command_line import CommandLine, parsed
from proof import expect, expect_equal, say, wait_for
from scenarios.http import API, Caller, queue_length

RECORD = ["name", "version", "created_version", "bytes", "ttl_ms", "content"]
WRITTEN = ["name", "version"]


def records(stage):
    """Holders pass on their progress and retry with keys, also after the leader was killed."""
    cluster = Cluster(stage, "records", http=True)
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints)
    # This check needs a cluster without records.
    keyed_grant_notice(cluster)
    fenced(line)
    under_run(line)
    watched(line)
    checkpoint(line)
    unread(cluster.nodes[1].http_address)
    over_http(Caller(cluster.nodes[1].http_address))
    keyed_wait(cluster)
    keyed_failover(cluster)
    expect_equal(line.value(RECORD, "record", "get", "counter")["content"], "xxx", "content after a failover")


def fenced(line):
    """Only the holder writes, and the next holder gets the record with its grant."""
    expect_equal(line.value(None, "record", "get", "a"), None, "record of a new lease")
    first = line.value(None, "acquire", "a", "--ttl", "60s")
    line.failure(64, "version_required", "record", "put", "a", "--text", "0")
    line.failure(
        75, "held", "record", "put", "a", "--text", "0", "--if-version", "0", keys=["name", "holder", "token", "remaining_ms"])
    version = line.value(WRITTEN, "record", "put", "a", "--text", "é1", "--claim", first["claim"])["version"]
    line.value(None, "release", "a", "--claim", first["claim"])
    second = line.value(None, "acquire", "a", "--ttl", "60s")
    expect_equal((second["record"]["content"], second["record"]["version"]), ("é1", version), "record of the next grant")
    shown = [line.value(None, "get", "a"), *line.value(None, "list")]
    expect_equal([lease["record_version"] for lease in shown], [version] * 2, "version in get and list")
    line.failure(79, "ended", "record", "put", "a", "--text", "stale", "--claim", first["claim"], keys=["reason"])
    line.value(None, "release", "a", "--claim", second["claim"])
    changed = line.failure(75, "version_mismatch", "record", "delete", "a", "--if-version", "1", keys=["version"])
    expect_equal(changed["version"], version, "current version")
    expect_equal(line.value(None, "get", "a")["record_version"], version, "version in get, without a holder")
    expect_equal(line.run("record", "get", "a", "--raw")[1], "é1", "raw content")
    expect_equal([(found["name"], found["bytes"]) for found in line.value(None, "record", "list")], [("a", 3)], "list")
    line.failure(64, "record_too_long", "record", "put", "a", "--text", "x" * 16_385, "--if-version", version)
    line.failure(64, "name_reserved", "acquire", "k8s/default/a")
    line.value(WRITTEN, "record", "put", "a", "--text", "brief", "--ttl", "1s", "--if-version", version)
    wait_for(lambda: line.value(None, "record", "get", "a") is None, 10, "the end of the record's TTL", 0.2)
    say("a former holder could not overwrite the record of its successor")


def under_run(line):
    """Three commands that wait for each other append to one record. A command that fails changes nothing."""
    run = ["run", "counter", "--record", "--wait", "30s", "--", "sh", "-c"]
    append = 'printf x >> "$LEASE_RECORD"; sleep 0.1'
    workers = [processes.start([line.binary, *run, append], env=line.environment) for _ in range(3)]
    for worker in workers:
        expect_equal(worker.wait(timeout=30), 0, "exit status of run")
        processes.forget(worker)
    expect_equal(line.run(*run, append + "; exit 3")[0], 3, "exit status of a failed command")
    status, _, error = line.run(*run, 'head -c 16385 /dev/zero > "$LEASE_RECORD"')
    expect(status == 64 and "record_too_long" in error, f"a record that is too long: {status} {error}")
    expect_equal(line.value(RECORD, "record", "get", "counter")["content"], "xxx", "content after three runs")
    expect_equal(line.value(None, "get", "counter")["holders"], [], "holders after the runs")
    say("three runs continued one after the other, and failed ones left the record alone")


def checkpoint(line):
    """A command that ends normally after SIGTERM leaves its record."""
    script = 'trap \'echo saved > "$LEASE_RECORD"; exit 0\' TERM; echo; sleep 30 & wait'
    run = processes.start(
        [line.binary, "run", "checkpoint", "--record", "--", "sh", "-c", script], env=line.environment, stdout=subprocess.PIPE)
    run.stdout.readline()
    run.send_signal(signal.SIGTERM)
    expect_equal(run.wait(timeout=30), 0, "exit status of run after SIGTERM")
    processes.forget(run)
    expect_equal(line.run("record", "get", "checkpoint", "--raw")[1], "saved\n", "content after SIGTERM")


def unread(address):
    """Large responses that nobody reads take a limited amount of memory."""
    caller = Caller(address)
    for number in range(450):
        expect_equal(caller.ask("PUT", f"/v1/kv/large/{number}", "x" * 16_000), (200, True), "answer to a write")
    responses = []
    while not responses or responses[-1].status == 200:
        expect(len(responses) < 64, "responses of 10 MB are sent without limit")
        reader = Caller(address)
        reader.send("GET", "/v1/kv/large/?recurse")
        responses.append(reader.connection.getresponse())
    expect_equal(responses[-1].status, 429, "status at the limit")
    say(f"{len(responses) - 1} unread responses of 10 MB filled the memory for them")


def watched(line):
    """A watch of records has each version, and no events of claims."""
    words = ["watch", "counter", "--records", "--content", "--from", "1", "--count", "3", "-o", "jsonl"]
    events = [parsed(text, words) for text in line.run(*words)[1].splitlines()]
    expect_equal(
        [(event["event"], event["record"]["content"]) for event in events],
        [("record_created", "x"), ("record_written", "xx"), ("record_written", "xxx")], "events")


def over_http(caller):
    """Conditional requests, and a write that releases."""
    path = API + "records/web/a"
    expect_equal(caller.ask("GET", path)[0], 404, "status without a record")
    expect_equal(caller.ask("PUT", path, 1)[0], 428, "status without a condition")
    status, written = caller.ask("PUT", path, 1, If_None_Match="*")
    expect(status in (200, 201), f"status of the first write: {status}")
    expect_equal(caller.ask("PUT", path, 2, If_None_Match="*")[0], 412, "status of a second creation")
    expect_equal(caller.ask("GET", path), (200, "1"), "content")
    expect_equal(caller.response.getheader("ETag"), f'"{written["version"]}"', "ETag")
    lease = caller.post("acquire", name="web/a", ttl="60s")
    expect_equal(lease["record"]["content"], "1", "record of a grant")
    expect_equal(caller.ask("PUT", path, 2, If_Match=f'"{written["version"]}"')[0], 409, "status of a write by another client")
    claim = {"Leasehold_Claim": lease["claim"]}
    for method in ("PUT", "DELETE"):
        expect_equal(caller.ask(method, path, **claim)[0], 428, f"status of {method} with a claim and no condition")
    attempt = claim | {"If_Match": f'"{written["version"]}"'}
    expect_equal(caller.ask("PUT", path, 3, **attempt)[0], 200, "status of a write by the holder")
    expect_equal(caller.ask("PUT", path, 3, **attempt)[0], 412, "status of a late copy of that write")
    status, written = caller.ask("PUT", path + "?release=true", 2, **claim, If_Match="*")
    expect_equal((status, caller.get(API + "leases/web/a")["holders"]), (200, []), "status and holders after the release")
    listed = caller.get(API + "records?prefix=web/&content=true")["records"]
    expect_equal([found["content"] for found in listed], ["2"], "list")
    expect_equal(caller.ask("DELETE", path, If_Match=f'"{written["version"]}"')[0], 200, "status of the deletion")
    expect_equal(caller.ask("GET", path)[0], 404, "status after the deletion")


def keyed_wait(cluster):
    """A caller that loses its connection keeps its place in the queue, and continues at another node."""
    one, two = (cluster.nodes[number].http_address for number in (1, 2))
    caller, lost, body = Caller(one), Caller(one), {"name": "queue", "ttl": "3s", "wait": "forever"}
    holder = caller.post("acquire", name="queue", ttl="60s")
    lost.send("POST", API + "acquire", body, Idempotency_Key="wait")
    wait_for(lambda: queue_length(caller, "queue") == 1, 10, "a waiter")
    waiter = caller.get(API + "leases/queue?details=true")["queue"][0]["claim"]
    lost.connection.close()
    again = Caller(two)
    again.send("POST", API + "acquire", body, Idempotency_Key="wait")
    caller.post("release", name="queue", claim=holder["claim"])
    expect_equal(json.load(again.connection.getresponse()).get("claim"), waiter, "claim of the repeated acquire")


def keyed_grant_notice(cluster):
    """A waiter with a key learns of its grant at once, and not with its next renewal, also under a new leader."""
    caller, waiter = (Caller(cluster.nodes[1].http_address) for _ in range(2))
    for name in ("prompt/same-leader", "prompt/new-leader"):
        holder = caller.post("acquire", name=name, ttl="300s")
        waiter.send("POST", API + "acquire", {"name": name, "ttl": "90s", "wait": "forever"}, Idempotency_Key=name)
        wait_for(lambda: queue_length(caller, name) == 1, 10, "a waiter")
        if name.endswith("new-leader"):
            line = CommandLine(cluster.binary, cluster.endpoints)
            expect_equal(line.run("transfer-leader")[0], 0, "exit status of transfer-leader")
            # Clients renew their waiting claims within two seconds after a change of the leader.
            time.sleep(2.5)
        released_at = time.monotonic()
        caller.post("release", name=name, claim=holder["claim"])
        lease = json.load(waiter.connection.getresponse())
        expect("token" in lease, "the waiter has no grant")
        expect(time.monotonic() - released_at < 10, f"the waiter learned of the grant of {name} with its next renewal")
        caller.post("release", name=name, claim=lease["claim"])


def keyed_failover(cluster):
    """A repeated request has one effect, at any node and under any leader."""
    leader = cluster.leader()
    caller, body = Caller(leader.http_address), {"name": "keyed", "ttl": "60s"}
    first = caller.ask("POST", API + "acquire", body, Idempotency_Key="one")[1]
    write = ("PUT", API + "records/once", 1)
    written = caller.ask(*write, If_None_Match="*", Idempotency_Key="two")
    leader.process.send_signal(signal.SIGKILL)
    leader.gone()
    caller = Caller(cluster.leader().http_address)
    status, second = caller.ask("POST", API + "acquire", body, Idempotency_Key="one")
    expect_equal((status, second.get("claim"), second.get("token")), (200, first["claim"], first["token"]), "repeated acquire")
    expect_equal(caller.ask(*write, If_None_Match="*", Idempotency_Key="two"), written, "repeated write")
    status, error = caller.ask("POST", API + "acquire", {"name": "other"}, Idempotency_Key="one")
    expect_equal((status, error.get("error")), (422, "key_reused"), "another request with the same key")
    expect_equal(caller.ask("POST", API + "acquire", body, Idempotency_Key="three")[0], 409, "status with another key")
    say("an acquire and a write were repeated at another leader, without a second effect")


records.seconds = 120
