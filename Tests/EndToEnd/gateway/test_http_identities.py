"""HTTP callers of a cluster with TLS: bearer tokens, certificates and browsers."""

import concurrent.futures
import json
import os
import shutil
import signal
import subprocess

import pytest

from harness import processes
from harness.access import WRONG, new_token, set_rules
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.gateway import API, Caller, metrics_of, queue_length, reachable, refused
from harness.kubernetes import LeaseCaller
from harness.ports import free_base
from harness.timing import boot_time, say, wait_for
from harness.tls import add, create, unfinished_handshakes

ORIGIN = "https://ops.example.com"
RULES = "client/worker* hold jobs/\nclient/worker* read k8s/default/\nclient/worker* read consul/\nclient/reader read jobs/\n"
#: The flood of wrong tokens has so many connections, with so many requests each.
GUESSERS, GUESSES = 100, 100


@pytest.mark.timeout(120)
def test_http_identities(stage):
    """Each HTTP request has the rights of its own caller, until that is revoked or blocked."""
    folder = create(stage, "certs")
    trust = f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(stage, "https", identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}", http_cors=ORIGIN)
    leader = cluster.start()
    node = next(other for other in cluster.running if other is not leader)
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    set_rules(stage, admin, RULES + "client/temporary hold jobs/\n")
    address, (_, secret) = node.http_address, new_token(admin)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # This check only waits, so the others run meanwhile.
        unfinished = pool.submit(unfinished_handshakes, leader.http_address)
        without_rights(address, admin, folder, trust)
        mixed_callers(address, cluster.identity, secret)
        other_principal(address, trust, secret, new_token(admin, "client/worker-3")[1])
        browsers(address, cluster.identity, secret)
        guessing(cluster, trust, secret)
        greedy_streams(address, trust, new_token(admin)[1], secret)
        rule_removed(stage, address, admin, trust)
        identifier, revoked = new_token(admin)
        ended(address, admin, ["token", "revoke", identifier], tls=trust, token=revoked)
        ended(address, admin, ["rights", "block", "client/worker-2"], tls=add(stage, folder, "client", "worker-2"))
        separate_gateway(stage, cluster, admin, folder, trust)
        unfinished.result()
    lagging(stage, cluster, node, trust)
    without_leader(cluster, node, trust, secret)
    without_tls(stage)


def without_rights(address, admin, folder, trust):
    """Status and metrics need an identity, leases a right. Neither kind of caller gets a connection to a node."""
    stranger = Caller(address, tls=trust)
    wait_for(lambda: stranger.ask("GET", "/readyz")[0] == 200, 10, "readiness without an identity")
    for path in ("/", "/livez", API + "openapi.json"):
        stranger.get(path)
    for path in ("/metrics", API + "status", API + "leases", API + "watch"):
        stranger.get(path, 401)
    for options in ({"tls": trust, "token": new_token(admin, "client/monitor")[1]}, {"tls": f"{folder}/node-1"}):
        caller = Caller(address, **options)
        caller.get(API + "status")
        caller.post("acquire", 403, name="jobs/a")
        assert metrics_of(caller)["leasehold_http_callers"] == 0, "callers with connections to the nodes"
    reader = Caller(address, tls=trust, token=new_token(admin, "client/reader")[1])
    reader.get(API + "leases?prefix=jobs/")
    for path in ("leases", "records"):
        refused(reader, "GET", API + path, 403, "denied", "jobs/")
    # An event stream answers 200, and reports errors as events.
    error = json.loads(reader.get(API + "watch"))
    assert error["error"] == "denied" and "jobs/" in error["message"], f"a watch of all names has ended with {error}"


def mixed_callers(address, administrator, secret):
    """A proxy with an administrator's certificate sends requests of several callers over one connection."""
    proxy, bearer = Caller(address, tls=administrator), f"Bearer {secret}"
    own = proxy.post("acquire", name="jobs/admin", ttl="60s")
    for status, fields in (
        (403, {"Authorization": bearer}),
        (200, {}),
        (403, {"X_Consul_Token": secret}),
        (401, {"Authorization": f"Bearer {WRONG}"}),
        (401, {"Authorization": "Bearer"}),
        (401, {"X_Consul_Token": ""}),
        (401, {"Authorization": "Basic YTpi"}),
        (400, {"Authorization": bearer, "X_Consul_Token": WRONG}),
        (200, {}),
    ):
        assert proxy.ask("GET", API + "leases", **fields)[0] == status, f"status of a list with {list(fields)}"
    for status, path, body in (
        (200, "acquire", {"name": "jobs/worker"}),
        (403, "revoke", {"name": "jobs/admin"}),
        (404, "release", {"name": "jobs/admin", "claim": own["claim"]}),
    ):
        assert proxy.ask("POST", API + path, body, Authorization=bearer)[0] == status, f"status of {path}"
    proxy.post("revoke", name="jobs/worker", now=True)
    tenure = proxy.get(API + "history/jobs/worker")["tenures"][0]
    assert (tenure["principal"], tenure["by"]) == ("client/worker", "admin/ana"), "holder and administrator"
    say("callers on one connection keep their own identities")


def other_principal(address, trust, *secrets):
    """The claim ID and the `Idempotency-Key` of another principal have no effect on that principal."""
    owner, other = (Caller(address, tls=trust, token=secret) for secret in secrets)

    def acquire(caller, key, name):
        return caller.ask("POST", API + "acquire", {"name": name, "ttl": "60s"}, Idempotency_Key=key)

    lease = acquire(owner, "first", "jobs/keyed")[1]
    status, error = acquire(other, "first", "jobs/keyed")
    assert (status, error.get("error")) == (409, "held"), "the same key and request from another principal"
    assert acquire(other, "second", "jobs/keyed-other")[0] == 200, "status with a new key"
    assert acquire(owner, "second", "jobs/keyed-own")[0] == 200, "status with the key of another principal"
    waiting = Caller(address, tls=trust, token=secrets[1])
    waiting.send("POST", API + "acquire", {"name": "jobs/keyed", "wait": "forever"})
    [waiter] = wait_for(lambda: other.get(API + "leases/jobs/keyed?details=true")["queue"], 5, "the waiting caller")
    claim = {"name": "jobs/keyed", "claim": lease["claim"]}
    for path, more in (("release", {}), ("renew", {}), ("update", {"value": "stolen"}), ("transfer", {"to": waiter["claim"]})):
        refused(other, "POST", API + path, 404, "claim_unknown", body=claim | more)
    assert acquire(owner, "first", "jobs/keyed")[1].get("claim") == lease["claim"], "claim of a repeated acquire"
    [holder] = owner.get(API + "leases/jobs/keyed")["holders"]
    assert holder["claim"] == lease["claim"] and not holder["value"], f"another principal has changed the holder: {holder}"
    say("the claim ID and the Idempotency-Key of another principal have no effect")


def browsers(address, identity, secret):
    """A browser adds its certificate to the requests of any page. So other sites need a bearer token."""
    browser, token = Caller(address, tls=identity), {"Authorization": f"Bearer {secret}"}
    for method, origin, fields, expected in (
        ("OPTIONS", ORIGIN, {}, (200, ORIGIN)),
        ("OPTIONS", "https://evil.example", {}, (405, None)),
        ("POST", ORIGIN, {}, (403, None)),
        ("POST", "https://evil.example", token, (403, None)),
        ("POST", "https://127.0.0.1:1", {}, (403, None)),
        ("POST", ORIGIN, token, (200, ORIGIN)),
    ):
        status, _ = browser.ask(method, API + "acquire", {"name": "jobs/page"}, Origin=origin, **fields)
        allowed = browser.response.getheader("Access-Control-Allow-Origin")
        assert (status, allowed) == expected, f"response to {method} from {origin} with {list(fields)}"
    _, output, _ = processes.run(["openssl", "s_client", "-connect", address], 10)
    assert "Acceptable client certificate CA names" in output, "the port does not name its CA"


def guessing(cluster, trust, secret):
    """Wrong tokens get 401. A valid one from the same address, a native client and the leader are not affected."""
    leader = cluster.leader()
    term = leader.status(5)["term"]
    client = CommandLine(cluster.binary, leader.client_address, LEASE_TLS=cluster.identity)
    guessers = [Caller(leader.http_address, tls=trust) for _ in range(GUESSERS)]
    for guesser in guessers:
        guesser.get("/livez")

    def guess():
        request = f"GET {API}leases HTTP/1.1\r\nHost: localhost\r\nX-Consul-Token: {{}}-{{}}\r\n{{}}\r\n"
        sockets = [guesser.connection.sock for guesser in guessers]
        # Pipelined, because Python is too slow to send so many requests one by one.
        for index, connection in enumerate(sockets):
            connection.sendall(
                "".join(
                    request.format(index, number, "" if number + 1 < GUESSES else "Connection: close\r\n")
                    for number in range(GUESSES)
                ).encode()
            )
        return sum(connection.makefile("rb").read().count(b"HTTP/1.1 401 ") for connection in sockets)

    worker, began = Caller(leader.http_address, tls=trust, token=secret), boot_time()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        refusals, rounds = pool.submit(guess), 0
        while not refusals.done():
            rounds += 1
            worker.post("acquire", name=f"jobs/valid-{rounds}")
            client.value(None, "acquire", f"jobs/native-{rounds}")
    seconds = boot_time() - began
    assert refusals.result() == GUESSERS * GUESSES, "number of wrong tokens that got 401"
    status = leader.status(5)
    assert (status["role"], status["term"]) == ("leader", term), "role and term after the wrong tokens"
    say(f"{GUESSERS * GUESSES} wrong tokens were refused in {seconds:.1f} s, while two clients acquired {2 * rounds} leases")


def greedy_streams(address, trust, greedy, modest):
    """One caller cannot take all event streams."""
    callers = [Caller(address, tls=trust, token=token) for token in [greedy] * 751 + [modest]]
    responses = []
    for caller in callers:
        caller.send("GET", f"{API}watch?prefix=jobs/")
        responses.append(caller.connection.getresponse())
    assert [response.status for response in responses] == [200] * 750 + [429, 200], "statuses of event streams"


def begin_streams(address, name, ttl, **identity):
    """Watches a lease that is held, and waits for it. Returns a function that reads the errors that end these requests."""
    streams = []
    for media_type in ("application/x-ndjson", "text/event-stream"):
        watcher = Caller(address, timeout=10, **identity)
        watcher.send("GET", f"{API}watch?name={name}&after=1", Accept=media_type)
        streams.append(watcher.connection.getresponse())
        assert any(b'"granted"' in line for line in streams[-1]), f"no first event as {media_type}"
    waiter, reader = (Caller(address, timeout=10, **identity) for _ in range(2))
    waiter.send("POST", API + "acquire", {"name": name, "ttl": ttl, "wait": "forever"})
    wait_for(lambda: queue_length(reader, name) == 1, 5, "the waiting caller")

    def errors():
        last_lines = [stream.read().strip().splitlines()[-1].removeprefix(b"data: ") for stream in streams]
        return [*map(json.loads, last_lines), json.load(waiter.connection.getresponse())]

    return errors


def rule_removed(stage, address, admin, trust):
    """The end of a right ends event streams and waits. The lease runs to its deadline."""
    identity, name = {"tls": trust, "token": new_token(admin, "client/temporary")[1]}, "jobs/temporary"
    holder = Caller(address, **identity)
    lease = holder.post("acquire", name=name, ttl="60s")
    # The wait ends at the next renewal of its claim.
    errors = begin_streams(address, name, "3s", **identity)
    set_rules(stage, admin, RULES, "--force")
    assert [error.get("error") for error in errors()] == ["denied", "denied", "ended"], "codes of two streams and a wait"
    holder.post("renew", 410, name=name, claim=lease["claim"])
    assert admin.value(None, "get", name)["holders"][0]["claim"] == lease["claim"], "holder before its deadline"
    say("the removal of a rule ends streams and waits")


def ended(address, admin, command, **identity):
    """The end of an identity ends its streams and waits in all three interfaces. Its lease runs to the deadline."""
    holder, consul = (Caller(address, timeout=10, **identity) for _ in range(2))
    name = f"jobs/{command[1]}"
    lease = holder.post("acquire", name=name, ttl="60s")
    consul.get("/v1/kv/a", 404)
    consul.send("GET", f"/v1/kv/a?index={consul.response.getheader('X-Consul-Index')}&wait=60s")
    kubernetes = LeaseCaller(address, timeout=10, **identity).watch("resourceVersion=0")
    errors = begin_streams(address, name, "60s", **identity)
    admin.value(None, *command)
    for error in errors():
        assert error.get("error") == "unauthenticated" and command[1] in error["message"], f"after {command}: {error}"
    [event], response = kubernetes, consul.connection.getresponse()
    assert (event["type"], event["object"]["code"], response.status) == ("ERROR", 401, 403), "Kubernetes and Consul"
    for message in (event["object"]["message"], response.read().decode()):
        assert command[1] in message, f"after {command}: {message}"
    holder.post("renew", 401, name=name, claim=lease["claim"])
    holder.get("/metrics", 401)
    assert admin.value(None, "get", name)["holders"][0]["claim"] == lease["claim"], "holder before its deadline"
    say(f"{' '.join(command[:2])} ends streams and waits with the reason")


def lagging(stage, cluster, follower, trust):
    """Requests wait at a stopped follower, which has missed one new and one revoked token."""
    others = ",".join(node.client_address for node in cluster.running if node is not follower)
    admin = CommandLine(stage.binary, others, LEASE_TLS=cluster.identity)
    identifier, secret = new_token(admin)
    old, new = Caller(follower.http_address, tls=trust, token=secret), Caller(follower.http_address, tls=trust)
    old.get(API + "leases/jobs/a")
    new.get("/livez")
    os.kill(follower.pid, signal.SIGSTOP)
    try:
        _, secret = new_token(admin)
        # The command ends only when the follower has confirmed it.
        processes.start([stage.binary, "token", "revoke", identifier], stdout=subprocess.DEVNULL, env=admin.environment)
        wait_for(lambda: identifier not in [token["id"] for token in admin.value(None, "token", "list")], 5, "the revocation")
        old.send("POST", API + "acquire", {"name": "jobs/stolen"})
        new.send("POST", API + "acquire", {"name": "jobs/new"}, Authorization=f"Bearer {secret}")
    finally:
        os.kill(follower.pid, signal.SIGCONT)
    statuses = [caller.connection.getresponse().status for caller in (old, new)]
    assert statuses == [401, 200], "statuses for a revoked and a new token"
    assert admin.value(None, "get", "jobs/stolen")["holders"] == [], "holders with a revoked token"
    say("a lagging follower accepts a new token, and refuses a revoked one")


def separate_gateway(stage, cluster, admin, folder, trust):
    """A gateway acts only for bearer tokens. With 160 files, it has connections for four callers."""
    address = f"127.0.0.1:{free_base() + 1}"
    identity = add(stage, folder, "client", "gateway", "--host", "127.0.0.1")
    processes.start(
        [
            "prlimit",
            "--nofile=160",
            stage.binary,
            "gateway",
            "--endpoints",
            cluster.endpoints,
            "--listen-http",
            address,
            "--tls",
            identity,
        ]
    )
    wait_for(lambda: reachable(address, tls=trust), 5, "the gateway")
    Caller(address, tls=cluster.identity).get(API + "leases", 401)
    callers = [Caller(address, tls=trust, token=new_token(admin, f"client/worker{number}")[1]) for number in range(7)]
    leases = [caller.post("acquire", name=f"jobs/{number}", ttl="60s") for number, caller in enumerate(callers)]
    # Only its owner can renew a claim.
    for caller, lease in zip(callers, leases):
        caller.post("renew", name=lease["name"], claim=lease["claim"])
    assert metrics_of(callers[0])["leasehold_http_callers"] == 4, "callers with connections to the nodes"
    for caller in callers[:4]:
        caller.send("GET", f"{API}watch?prefix=jobs/")
        # The stream ends when its response is dropped.
        caller.response = caller.connection.getresponse()
        assert caller.response.status == 200, "status of an event stream"
    callers[4].get(API + "leases/jobs/a", 429)
    strangers = [Caller(address, tls=trust) for _ in range(60)]
    for stranger in strangers:
        stranger.get("/livez")
    callers[5].get("/metrics")
    say("a gateway replaces idle callers and strangers, and never busy callers")


def without_leader(cluster, node, trust, secret):
    """Metrics matter most during an outage. An unknown token may be new, so it is not called wrong."""
    for other in cluster.running:
        if other is not node:
            other.kill()
    Caller(node.http_address, tls=trust, token=secret).get("/metrics")
    error = Caller(node.http_address, tls=trust, token=WRONG).get("/metrics", 503)
    assert error["error"] == "not_ready", "code for an unknown token"


def without_tls(stage):
    """Without TLS, a bearer token identifies a caller on the same machine, under any host name."""
    cluster = Cluster(stage, "plain", nodes=1, http=True)
    node = cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS="")
    idle_longest(stage, node, admin)
    caller = Caller(node.http_address, token=new_token(admin)[1])
    assert caller.ask("POST", API + "acquire", {"name": "a"}, Host="any.example")[0] == 200, "status with a token"
    caller.post("revoke", 403, name="a")


def native_connections(node):
    """The local addresses of the established connections to the client port of a node (proc_net(5))."""
    port = f":{int(node.client_address.split(':')[1]):04X}"
    with open("/proc/net/tcp", encoding="ascii") as table:
        return {local for _, local, remote, state, *_ in map(str.split, table) if remote.endswith(port) and state == "01"}


def idle_longest(stage, node, admin):
    """A gateway with connections for four callers closes those of the caller that has been idle longest."""
    address = f"127.0.0.1:{free_base() + 1}"
    processes.start(
        ["prlimit", "--nofile=160", stage.binary, "gateway", "--endpoints", node.client_address, "--listen-http", address]
    )
    wait_for(lambda: reachable(address), 5, "the gateway")
    callers, owned = [Caller(address, token=new_token(admin)[1]) for _ in range(5)], []
    Caller(address).get(API + "leases")
    for caller in callers[:4]:
        before = native_connections(node)
        caller.get(API + "leases")
        owned.append(native_connections(node) - before)
    for caller in (callers[0], callers[4]):
        caller.get(API + "leases")
    wait_for(lambda: not all(own & native_connections(node) for own in owned), 5, "the end of a connection")
    is_open = [bool(own & native_connections(node)) for own in owned]
    assert is_open == [True, False, True, True], "callers that still have a connection"
