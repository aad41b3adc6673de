"""HTTP clients of a cluster with TLS: each request has the rights of its own credential or certificate."""

import concurrent.futures
import json
import subprocess

import pytest

from harness import processes
from harness.access import WRONG, new_credential, set_rules
from harness.command_line import CommandLine
from harness.gateway import (
    API,
    Caller,
    SecureCluster,
    followers,
    metrics_of,
    paused,
    queue_length,
    reachable,
    refused,
    start_http,
)
from harness.kubernetes import LeaseCaller
from harness.ports import free_base
from harness.timing import boot_time, say, wait_for
from harness.tls import add, unfinished_handshakes

ORIGIN = "https://ops.example.com"
RULES = "client/worker* hold jobs/\nclient/worker* read k8s/default/\nclient/worker* read consul/\nclient/reader read jobs/\n"
#: The flood of wrong credentials has so many connections, with so many requests each.
GUESSERS, GUESSES = 100, 100


def start_with_rules(stage, nodes=1, rules=RULES):
    cluster = SecureCluster(stage, nodes, http_cors=ORIGIN)
    set_rules(stage, cluster.admin, rules)
    return cluster


def new_identity(cluster, identity="client/worker"):
    """The options of a `Caller` with a new credential."""
    return {"tls": cluster.trust, "credential": new_credential(cluster.admin, identity)[1]}


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_with_rules(module_stage, nodes=3)


@pytest.fixture(scope="module")
def silent_connections(shared_cluster, background):
    """This check only waits, so the other tests run meanwhile."""
    return background.submit(unfinished_handshakes, shared_cluster.nodes[1].http_address)


@pytest.fixture(scope="module")
def secret(admin):
    return new_credential(admin)[1]


@pytest.fixture
def job(name):
    return f"jobs/{name}"


@pytest.fixture
def with_certificate(shared_cluster, address):
    """A proxy or a browser that has an administrator's certificate."""
    return Caller(address, tls=shared_cluster.identity)


@pytest.mark.usefixtures("silent_connections")
def test_probes_page_and_description_need_no_identity(shared_cluster, address):
    stranger = Caller(address, tls=shared_cluster.trust)
    wait_for(lambda: stranger.ask("GET", "/readyz")[0] == 200, 20, "readiness without an identity")
    for path in ("/", "/livez", API + "openapi.json"):
        stranger.get(path)


@pytest.mark.parametrize("path", ["/metrics", API + "status", API + "leases", API + "watch"])
def test_other_routes_need_an_identity(shared_cluster, address, path):
    Caller(address, tls=shared_cluster.trust).get(path, 401)


def test_caller_without_rights_reads_the_status_and_gets_no_connection_to_a_node(stage):
    cluster = start_with_rules(stage)
    address = cluster.nodes[1].http_address
    Caller(address, tls=cluster.trust).get(API + "leases", 401)
    for options in (new_identity(cluster, "client/monitor"), {"tls": f"{cluster.certificates}/node-127.0.0.1"}):
        caller = Caller(address, **options)
        caller.get(API + "status")
        caller.post("acquire", 403, name="jobs/a", ttl="15s")
        assert metrics_of(caller)["leasehold_http_identities"] == 0, "callers with channels to the nodes"


def test_read_beyond_the_rights_names_the_allowed_prefix(shared_cluster, address):
    reader = Caller(address, **new_identity(shared_cluster, "client/reader"))
    reader.get(API + "leases?prefix=jobs/")
    for path in ("leases", "records"):
        refused(reader, "GET", API + path, 403, "denied", "jobs/")
    # An event stream answers 200, and reports errors as events.
    error = json.loads(reader.get(API + "watch"))
    assert error["error"] == "denied" and "jobs/" in error["message"], f"a watch of all names has ended with {error}"


def test_each_request_on_a_connection_has_its_own_identity(with_certificate, secret):
    for status, fields in (
        (403, {"Authorization": f"Bearer {secret}"}),
        (200, {}),
        (403, {"X_Consul_Token": secret}),
        (401, {"Authorization": f"Bearer {WRONG}"}),
        (401, {"Authorization": "Bearer"}),
        (401, {"X_Consul_Token": ""}),
        (401, {"Authorization": "Basic YTpi"}),
        (400, {"Authorization": f"Bearer {secret}", "X_Consul_Token": WRONG}),
        (200, {}),
    ):
        assert with_certificate.ask("GET", API + "leases", **fields)[0] == status, f"status of a list with {list(fields)}"


def test_credential_does_not_gain_the_rights_of_the_proxy_that_forwards_it(with_certificate, secret, job):
    proxy = with_certificate
    own = proxy.post("acquire", name=f"{job}/admin", ttl="10m")
    for status, path, body in (
        (200, "acquire", {"name": job, "ttl": "10m"}),
        (403, "revoke", {"name": own["name"]}),
        (404, "release", {"name": own["name"], "claim": own["claim"]}),
    ):
        assert proxy.ask("POST", API + path, body, Authorization=f"Bearer {secret}")[0] == status, f"status of {path}"
    proxy.post("revoke", name=job, now=True)
    tenure = proxy.get(f"{API}history/{job}")["tenures"][0]
    assert (tenure["identity"], tenure["by"]) == ("client/worker", "admin/ana"), "holder and administrator"


def test_each_identity_has_its_own_idempotency_keys(shared_cluster, address, job):
    owner, other = (
        Caller(address, **new_identity(shared_cluster, identity)) for identity in ("client/worker", "client/worker-3")
    )

    def acquire(caller, key, name):
        return caller.ask("POST", API + "acquire", {"name": name, "ttl": "10m"}, Idempotency_Key=key)

    lease = acquire(owner, "first", job)[1]
    status, error = acquire(other, "first", job)
    assert (status, error.get("error")) == (409, "held"), "the same key and request from another identity"
    assert acquire(other, "second", f"{job}/other")[0] == 200, "status with a new key"
    assert acquire(owner, "second", f"{job}/own")[0] == 200, "status with the key of another identity"
    assert acquire(owner, "first", job)[1].get("claim") == lease["claim"], "claim of a repeated acquire"


def test_claim_id_of_another_identity_has_no_effect(shared_cluster, address, job):
    owner, rival = Caller(address, **new_identity(shared_cluster)), new_identity(shared_cluster, "client/worker-3")
    other, waiting = Caller(address, **rival), Caller(address, **rival)
    lease = owner.post("acquire", name=job, ttl="10m")
    waiting.send("POST", API + "acquire", {"name": job, "ttl": "15s", "wait": "forever"})
    [waiter] = wait_for(lambda: other.get(f"{API}lease/{job}?details=true")["queue"], 20, "the waiting caller")
    claim = {"name": job, "claim": lease["claim"]}
    for path, more in (("release", {}), ("renew", {}), ("update", {"value": "stolen"}), ("transfer", {"to": waiter["claim"]})):
        refused(other, "POST", API + path, 404, "claim_unknown", body=claim | more)
    [holder] = owner.get(f"{API}lease/{job}")["holders"]
    assert holder["claim"] == lease["claim"] and not holder["value"], f"another identity has changed the holder: {holder}"


@pytest.mark.parametrize(
    "method, origin, has_credential, expected",
    [
        pytest.param("OPTIONS", ORIGIN, False, (200, ORIGIN), id="listed_preflight"),
        pytest.param("OPTIONS", "https://evil.example", False, (405, None), id="foreign_preflight"),
        pytest.param("POST", ORIGIN, False, (403, None), id="listed_without_credential"),
        pytest.param("POST", "https://evil.example", True, (403, None), id="foreign_with_credential"),
        pytest.param("POST", "https://127.0.0.1:1", False, (403, None), id="other_port"),
        pytest.param("POST", ORIGIN, True, (200, ORIGIN), id="listed_with_credential"),
    ],
)
def test_other_site_needs_a_listed_origin_and_a_credential(
    with_certificate, secret, job, method, origin, has_credential, expected
):
    """A browser adds its certificate to the requests of any page."""
    fields = {"Authorization": f"Bearer {secret}"} if has_credential else {}
    status, _ = with_certificate.ask(method, API + "acquire", {"name": job, "ttl": "15s"}, Origin=origin, **fields)
    allowed = with_certificate.response.getheader("Access-Control-Allow-Origin")
    assert (status, allowed) == expected, f"response to {method} from {origin} with {list(fields)}"


def test_port_names_the_ca_whose_certificates_it_accepts(address):
    _, output, _ = processes.run(["openssl", "s_client", "-connect", address], 20)
    assert "Acceptable client certificate CA names" in output, "the port does not name its CA"


def test_port_does_not_send_the_root_certificate(address):
    _, output, _ = processes.run(["openssl", "s_client", "-connect", address, "-showcerts"], 20)
    assert output.count("BEGIN CERTIFICATE") == 1


@pytest.mark.alone
def test_flood_of_wrong_credentials_affects_neither_other_clients_nor_the_leader(stage):
    cluster = start_with_rules(stage, nodes=3)
    identity, leader = new_identity(cluster), cluster.ready()
    client = CommandLine(cluster.binary, leader.client_address, LEASEHOLD_TLS=cluster.identity)
    guessers = [Caller(leader.http_address, tls=cluster.trust) for _ in range(GUESSERS)]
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

    worker, before, began = Caller(leader.http_address, **identity), leader.status(20), boot_time()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        refusals, rounds = pool.submit(guess), 0
        while not refusals.done():
            rounds += 1
            worker.post("acquire", name=f"jobs/valid-{rounds}", ttl="15s")
            client.value(None, "acquire", f"jobs/native-{rounds}")
    seconds = boot_time() - began
    assert refusals.result() == GUESSERS * GUESSES, "number of wrong credentials that got 401"
    status = leader.status(20)
    assert (status["role"], status["term"]) == (before["role"], before["term"]), "role and term after the wrong credentials"
    say(f"{GUESSERS * GUESSES} wrong credentials were refused in {seconds:.1f} s, while two clients acquired {2 * rounds} leases")


def test_one_caller_cannot_take_all_event_streams(stage):
    cluster = start_with_rules(stage)
    callers = [
        Caller(cluster.nodes[1].http_address, **identity) for identity in [new_identity(cluster)] * 751 + [new_identity(cluster)]
    ]
    responses = []
    for caller in callers:
        caller.send("GET", f"{API}watch?prefix=jobs/")
        responses.append(caller.connection.getresponse())
    assert [response.status for response in responses] == [200] * 750 + [429, 200], "statuses of event streams"


def begin_streams(address, name, ttl, **identity):
    """Watches a lease that is held, and waits for it. Returns a function that reads the errors that end these requests."""
    streams = []
    for media_type in ("application/x-ndjson", "text/event-stream"):
        watcher = Caller(address, **identity)
        watcher.send("GET", f"{API}watch?name={name}&after=1", Accept=media_type)
        streams.append(watcher.connection.getresponse())
        assert any(b'"granted"' in line for line in streams[-1]), f"no first event as {media_type}"
    waiter, reader = (Caller(address, timeout=15, **identity) for _ in range(2))
    waiter.send("POST", API + "acquire", {"name": name, "ttl": ttl, "wait": "forever"})
    wait_for(lambda: queue_length(reader, name) == 1, 20, "the waiting caller")

    def errors():
        last_lines = [stream.read().strip().splitlines()[-1].removeprefix(b"data: ") for stream in streams]
        return [*map(json.loads, last_lines), json.load(waiter.connection.getresponse())]

    return errors


def test_removal_of_a_rule_ends_streams_and_waits_but_not_the_lease(stage, job):
    cluster = start_with_rules(stage, rules=RULES + "client/temporary hold jobs/\n")
    address, identity = cluster.nodes[1].http_address, new_identity(cluster, "client/temporary")
    holder = Caller(address, **identity)
    lease = holder.post("acquire", name=job, ttl="10m")
    # The wait ends at the next renewal of its claim.
    errors = begin_streams(address, job, "6s", **identity)
    set_rules(stage, cluster.admin, RULES, "--force")
    assert [error.get("error") for error in errors()] == ["denied", "denied", "lost"], "codes of two streams and a wait"
    holder.post("renew", 410, name=job, claim=lease["claim"])
    assert cluster.admin.value(None, "get", job)["holders"][0]["claim"] == lease["claim"], "holder before its deadline"


@pytest.mark.parametrize("way", ["revoke", "block"])
def test_end_of_an_identity_ends_its_requests_in_all_interfaces_but_not_its_lease(
    stage, shared_cluster, address, admin, job, way
):
    if way == "revoke":
        identifier, secret = new_credential(admin)
        command, identity = ["credential", "revoke", identifier], {"tls": shared_cluster.trust, "credential": secret}
    else:
        command = ["rule", "block", "client/worker-2"]
        identity = {"tls": add(stage, shared_cluster.certificates, "client", "worker-2")}
    holder, consul = (Caller(address, **identity) for _ in range(2))
    lease = holder.post("acquire", name=job, ttl="10m")
    consul.get("/v1/kv/a", 404)
    consul.send("GET", f"/v1/kv/a?index={consul.response.getheader('X-Consul-Index')}&wait=60s")
    kubernetes = LeaseCaller(address, **identity).watch("resourceVersion=0")
    errors = begin_streams(address, job, "10m", **identity)
    admin.value(None, *command)
    for error in errors():
        assert error.get("error") == "unauthenticated" and way in error["message"], f"after {command}: {error}"
    [event], response = kubernetes, consul.connection.getresponse()
    assert (event["type"], event["object"]["code"], response.status) == ("ERROR", 401, 403), "Kubernetes and Consul"
    for message in (event["object"]["message"], response.read().decode()):
        assert way in message, f"after {command}: {message}"
    holder.post("renew", 401, name=job, claim=lease["claim"])
    holder.get("/metrics", 401)
    assert admin.value(None, "get", job)["holders"][0]["claim"] == lease["claim"], "holder before its deadline"


def test_lagging_follower_accepts_a_new_credential_and_refuses_a_revoked_one(stage):
    cluster = start_with_rules(stage, nodes=3)
    follower = followers(cluster)[0]
    others = ",".join(node.client_address for node in cluster.running if node is not follower)
    admin = CommandLine(stage.binary, others, LEASEHOLD_TLS=cluster.identity)
    identifier, secret = new_credential(admin)
    old, new = (Caller(follower.http_address, tls=cluster.trust, credential=credential) for credential in (secret, None))
    old.get(API + "lease/jobs/a")
    new.get("/livez")
    with paused(follower.process):
        _, secret = new_credential(admin)
        # The command ends only when the follower has confirmed it.
        processes.start([stage.binary, "credential", "revoke", identifier], stdout=subprocess.DEVNULL, env=admin.environment)
        wait_for(
            lambda: identifier not in [credential["id"] for credential in admin.value(None, "credential", "list")],
            20,
            "the revocation",
        )
        old.send("POST", API + "acquire", {"name": "jobs/stolen", "ttl": "15s"})
        new.send("POST", API + "acquire", {"name": "jobs/new", "ttl": "15s"}, Authorization=f"Bearer {secret}")
    statuses = [caller.connection.getresponse().status for caller in (old, new)]
    assert statuses == [401, 200], "statuses for a revoked and a new credential"
    assert admin.value(None, "get", "jobs/stolen")["holders"] == [], "holders with a revoked credential"


def test_node_without_a_leader_serves_metrics_and_does_not_call_an_unknown_credential_wrong(stage):
    cluster = start_with_rules(stage, nodes=3)
    node, identity = followers(cluster)[0], new_identity(cluster)
    # The follower must have applied the credential.
    cluster.agree()
    for other in cluster.running:
        if other is not node:
            other.kill()
    Caller(node.http_address, **identity).get("/metrics")
    error = Caller(node.http_address, tls=cluster.trust, credential=WRONG).get("/metrics", 503)
    assert error["error"] in ("not_ready", "no_quorum"), "code for an unknown credential"


def test_credential_without_tls_identifies_a_local_caller_under_any_host_name(stage):
    cluster = start_http(stage)
    caller = Caller(cluster.nodes[1].http_address, credential=new_credential(CommandLine(stage.binary, cluster.endpoints))[1])
    body = {"name": "a", "ttl": "15s"}
    assert caller.ask("POST", API + "acquire", body, Host="any.example")[0] == 200, "status with a credential"
    caller.post("revoke", 403, name="a")


def start_small_gateway(stage, cluster, identity=None):
    """Returns the address of a gateway with 160 files."""
    address = f"127.0.0.1:{free_base() + 1}"
    flags = ["--endpoints", cluster.endpoints, "--listen-http", address, *(["--tls", identity] if identity else [])]
    processes.start(["prlimit", "--nofile=160", stage.binary, "gateway", *flags])
    wait_for(lambda: reachable(address, tls=identity), 20, "the gateway")
    return address


@pytest.fixture
def gateway(stage, shared_cluster, name):
    identity = add(stage, shared_cluster.certificates, "client", name, "--host", "127.0.0.1")
    return start_small_gateway(stage, shared_cluster, identity)


@pytest.fixture(scope="module")
def workers(shared_cluster):
    return [new_identity(shared_cluster, f"client/worker{number}") for number in range(7)]


def test_gateway_does_not_act_for_a_certificate(shared_cluster, gateway):
    Caller(gateway, tls=shared_cluster.identity).get(API + "leases", 401)


def test_callers_of_a_gateway_do_not_depend_on_its_files(gateway, workers, job):
    callers = [Caller(gateway, **identity) for identity in workers]
    leases = [caller.post("acquire", name=f"{job}/{number}", ttl="10m") for number, caller in enumerate(callers)]
    # Only its owner can renew a claim.
    for caller, lease in zip(callers, leases):
        caller.post("renew", name=lease["name"], claim=lease["claim"])
    assert metrics_of(callers[0])["leasehold_http_identities"] == len(workers), "callers with channels to the nodes"


def test_strangers_do_not_displace_the_connection_of_a_known_caller(shared_cluster, gateway, workers):
    known = Caller(gateway, **workers[0])
    known.get(API + "lease/jobs/a")
    strangers = [Caller(gateway, tls=shared_cluster.trust) for _ in range(60)]
    for stranger in strangers:
        stranger.get("/livez")
    known.get("/metrics")


def test_unfinished_handshakes_end(silent_connections):
    silent_connections.result()
