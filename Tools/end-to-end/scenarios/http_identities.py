"""HTTP callers of a cluster with TLS: bearer tokens, certificates and browsers."""
import concurrent.futures
import json
import os
import shutil

import processes
from cluster import Cluster, free_base
from command_line import CommandLine
from proof import boot_time, expect, expect_equal, say, wait_for
from scenarios.http import API, Caller, metrics_of, queue_length, reachable
from scenarios.rights import set_rules, wait_for_rights
from scenarios.security import add, create
from scenarios.tokens import WRONG, new_token

ORIGIN = "https://ops.example.com"


def http_identities(stage):
    """Each HTTP request has the rights of its own caller, until that is revoked or blocked."""
    folder = create(stage, "certs")
    trust = f"{stage.directory}/trust"
    os.makedirs(trust)
    shutil.copy(f"{folder}/ca.crt", trust)
    cluster = Cluster(
        stage, "https", identity=f"{folder}/admin-ana", http=True, tls=f"{folder}/node-{{id}}", http_cors=ORIGIN)
    leader = cluster.start()
    node = next(other for other in cluster.running if other is not leader)
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=cluster.identity)
    wait_for_rights(admin)
    set_rules(stage, admin, "client/worker* hold jobs/\n")
    address, (_, secret) = node.http_address, new_token(admin)
    without_rights(address, admin, folder, trust)
    mixed_callers(address, cluster.identity, secret)
    browsers(address, cluster.identity, secret)
    guessing(address, trust, secret)
    greedy_streams(address, trust, new_token(admin)[1], secret)
    identifier, revoked = new_token(admin)
    ended(address, admin, ["token", "revoke", identifier], tls=trust, token=revoked)
    ended(address, admin, ["rights", "block", "client/worker-2"], tls=add(stage, folder, "client", "worker-2"))
    separate_gateway(stage, cluster, admin, folder, trust)
    without_leader(cluster, node, trust, secret)
    without_tls(stage)


def without_rights(address, admin, folder, trust):
    """Status and metrics need an identity, leases a right. Neither kind of caller gets a connection to a node."""
    stranger = Caller(address, tls=trust)
    for path in ("/", "/livez", "/readyz", API + "openapi.json"):
        stranger.get(path)
    for path in ("/metrics", API + "status", API + "leases", API + "watch"):
        stranger.get(path, 401)
    for options in ({"tls": trust, "token": new_token(admin, "client/monitor")[1]}, {"tls": f"{folder}/node-1"}):
        caller = Caller(address, **options)
        caller.get(API + "status")
        caller.post("acquire", 403, name="jobs/a")
        expect_equal(metrics_of(caller)["leasehold_http_callers"], 0, "callers with connections to the nodes")


def mixed_callers(address, administrator, secret):
    """A proxy with an administrator's certificate sends requests of several callers over one connection."""
    proxy, bearer = Caller(address, tls=administrator), f"Bearer {secret}"
    own = proxy.post("acquire", name="jobs/admin", ttl="60s")
    for status, fields in (
            (403, {"Authorization": bearer}), (200, {}), (403, {"X_Consul_Token": secret}),
            (401, {"Authorization": f"Bearer {WRONG}"}), (401, {"Authorization": "Bearer"}), (401, {"X_Consul_Token": ""}),
            (401, {"Authorization": "Basic YTpi"}), (400, {"Authorization": bearer, "X_Consul_Token": WRONG}), (200, {})):
        expect_equal(proxy.ask("GET", API + "leases", **fields)[0], status, f"status of a list with {list(fields)}")
    for status, path, body in (
            (200, "acquire", {"name": "jobs/worker"}), (403, "revoke", {"name": "jobs/admin"}),
            (404, "release", {"name": "jobs/admin", "claim": own["claim"]})):
        expect_equal(proxy.ask("POST", API + path, body, Authorization=bearer)[0], status, f"status of {path}")
    proxy.post("revoke", name="jobs/worker", now=True)
    tenure = proxy.get(API + "history/jobs/worker")["tenures"][0]
    expect_equal((tenure["principal"], tenure["by"]), ("client/worker", "admin/ana"), "holder and administrator")
    say("callers on one connection keep their own identities")


def browsers(address, identity, secret):
    """A browser adds its certificate to the requests of any page. So other sites need a bearer token."""
    browser, token = Caller(address, tls=identity), {"Authorization": f"Bearer {secret}"}
    for method, origin, fields, expected in (
            ("OPTIONS", ORIGIN, {}, (200, ORIGIN)), ("OPTIONS", "https://evil.example", {}, (405, None)),
            ("POST", ORIGIN, {}, (403, None)), ("POST", "https://evil.example", token, (403, None)),
            ("POST", "https://127.0.0.1:1", {}, (403, None)), ("POST", ORIGIN, token, (200, ORIGIN))):
        status, _ = browser.ask(method, API + "acquire", {"name": "jobs/page"}, Origin=origin, **fields)
        allowed = browser.response.getheader("Access-Control-Allow-Origin")
        expect_equal((status, allowed), expected, f"response to {method} from {origin} with {list(fields)}")
    _, output, _ = processes.run(["openssl", "s_client", "-connect", address], 10)
    expect("Acceptable client certificate CA names" in output, "the port does not name its CA")


def guessing(address, trust, secret):
    """Wrong tokens get 401, and a valid one from the same address keeps working."""

    def guess(thread):
        caller = Caller(address, tls=trust)
        return [caller.ask("GET", API + "leases", X_Consul_Token=f"{thread}-{number}")[0] for number in range(100)]

    worker, began = Caller(address, tls=trust, token=secret), boot_time()
    with concurrent.futures.ThreadPoolExecutor(20) as pool:
        guesses = [pool.submit(guess, thread) for thread in range(20)]
        while not all(future.done() for future in guesses):
            worker.get(API + "leases/jobs/a")
    expect_equal({status for future in guesses for status in future.result()}, {401}, "statuses of wrong tokens")
    say(f"2000 wrong tokens were refused in {boot_time() - began:.1f} s, and a valid one kept working")


def greedy_streams(address, trust, greedy, modest):
    """One caller cannot take all event streams."""
    callers = [Caller(address, tls=trust, token=token) for token in [greedy] * 251 + [modest]]
    responses = []
    for caller in callers:
        caller.send("GET", f"{API}watch?prefix=jobs/")
        responses.append(caller.connection.getresponse())
    expect_equal([response.status for response in responses], [200] * 250 + [429, 200], "statuses of event streams")


def ended(address, admin, command, **identity):
    """The end of an identity ends its event stream and its wait. Its lease runs to the deadline."""
    holder, waiter, watcher = (Caller(address, timeout=10, **identity) for _ in range(3))
    name = f"jobs/{command[1]}"
    lease = holder.post("acquire", name=name, ttl="60s")
    watcher.send("GET", f"{API}watch?name={name}&after=1")
    events = watcher.connection.getresponse()
    expect_equal(json.loads(events.readline())["event"], "granted", "first event")
    waiter.send("POST", API + "acquire", {"name": name, "wait": "forever"})
    wait_for(lambda: queue_length(holder, name) == 1, 5, "the waiting caller")
    admin.value(None, *command)
    for error in (json.loads(events.read().splitlines()[-1]), json.load(waiter.connection.getresponse())):
        expect(error.get("error") == "unauthenticated" and command[1] in error["message"], f"after {command}: {error}")
    holder.post("renew", 401, name=name, claim=lease["claim"])
    holder.get("/metrics", 401)
    expect_equal(admin.value(None, "get", name)["holders"][0]["claim"], lease["claim"], "holder before its deadline")
    say(f"{' '.join(command[:2])} ends streams and waits with the reason")


def separate_gateway(stage, cluster, admin, folder, trust):
    """A gateway acts only for bearer tokens. With 160 files, it has connections for four callers."""
    address = f"127.0.0.1:{free_base() + 1}"
    identity = add(stage, folder, "client", "gateway", "--host", "127.0.0.1")
    processes.start(
        ["prlimit", "--nofile=160", stage.binary, "gateway", "--endpoints", cluster.endpoints, "--listen-http", address,
         "--tls", identity])
    wait_for(lambda: reachable(address, tls=trust), 5, "the gateway")
    Caller(address, tls=cluster.identity).get(API + "leases", 401)
    callers = [Caller(address, tls=trust, token=new_token(admin, f"client/worker{number}")[1]) for number in range(7)]
    leases = [caller.post("acquire", name=f"jobs/{number}", ttl="60s") for number, caller in enumerate(callers)]
    # Only its owner can renew a claim.
    for caller, lease in zip(callers, leases):
        caller.post("renew", name=lease["name"], claim=lease["claim"])
    expect_equal(metrics_of(callers[0])["leasehold_http_callers"], 4, "callers with connections to the nodes")
    for caller in callers[:4]:
        caller.send("GET", f"{API}watch?prefix=jobs/")
        # The stream ends when its response is dropped.
        caller.response = caller.connection.getresponse()
        expect_equal(caller.response.status, 200, "status of an event stream")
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
    expect_equal(error["error"], "not_ready", "code for an unknown token")


def without_tls(stage):
    """Without TLS, a bearer token identifies a caller on the same machine, under any host name."""
    cluster = Cluster(stage, "plain", nodes=1, http=True)
    node = cluster.start()
    admin = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS="")
    wait_for_rights(admin)
    caller = Caller(node.http_address, token=new_token(admin)[1])
    expect_equal(caller.ask("POST", API + "acquire", {"name": "a"}, Host="any.example")[0], 200, "status with a token")
    caller.post("revoke", 403, name="a")


http_identities.seconds = 120
