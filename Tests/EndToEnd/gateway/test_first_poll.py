"""The first poll of a waiter needs no log entry, and every other poll renews."""

import functools
import itertools
import json
import time

import pytest

from harness import baseline
from harness.access import new_credential
from harness.cluster import Cluster
from harness.gateway import API, Caller, SecureCluster, start_gateway, start_http
from harness.ports import free_base
from harness.proxy import HOST, Proxy
from harness.timing import wait_for

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    return start_http(module_stage, nodes=3)


def queue_up(caller):
    """Returns the holder's claim, the waiter's claim, and a function that repeats the waiter's acquire."""
    name = f"polled/{next(NUMBERS)}"
    held = {"name": name, "claim": caller.post("acquire", name=name, ttl="10m")["claim"]}
    body = {"name": name, "ttl": "1m", "wait": "forever", "block": False}
    acquire = functools.partial(caller.ask, "POST", API + "acquire", body, Idempotency_Key=name)
    return held, {"name": name, "claim": acquire()[1]["claim"]}, acquire


def poll_renews(caller, poller=None, before=lambda acquire: None, **keys):
    """Whether the request after an acquire has renewed the claim. The history shows its last renewal."""
    held, claim, acquire = queue_up(caller)
    before(acquire)
    time.sleep(0.01)
    between = 1000 * time.time()
    time.sleep(0.01)
    (poller or caller).post("renew", 202, **claim, **({"wait": "100ms"} | keys))
    caller.post("release", **held)
    caller.post("release", **claim)
    return caller.get(f"{API}history/{claim['name']}")["tenures"][0]["renewed_at_ms"] > between


def test_first_poll_does_not_renew(caller):
    # On a busy machine, a poll can come too late.
    wait_for(lambda: not poll_renews(caller), 30, "a poll without a renewal")


def test_every_other_request_renews(caller, other_address):
    assert poll_renews(caller, before=lambda acquire: acquire()), "after a repeated acquire"
    assert poll_renews(caller, before=lambda acquire: time.sleep(0.1)), "a late poll"
    assert poll_renews(caller, before=lambda acquire: caller.get(API + "leases")), "after a request through the same proxy"
    assert poll_renews(caller, Caller(other_address)), "at another node"
    assert poll_renews(caller, wait=None), "without wait"


def test_validity_of_a_grant_ends_with_its_claim(caller, address):
    wait_for(lambda: check_grant(caller, address), 30, "a grant without a renewal")


def check_grant(caller, address):
    """Returns whether the grant has come without a renewal."""
    held, claim, _ = queue_up(caller)
    time.sleep(0.05)
    sent_at = 1000 * time.time()
    caller.send("POST", API + "renew", claim | {"wait": "20s"})
    time.sleep(0.05)
    Caller(address).post("release", **held)
    grant = json.load(caller.connection.getresponse())
    caller.post("release", **claim)
    renewed_at = caller.get(f"{API}history/{claim['name']}")["tenures"][0]["renewed_at_ms"]
    assert sent_at + grant["valid_ms_from_request"] <= renewed_at + 60_000
    return renewed_at < sent_at


def test_another_identity_on_a_shared_connection_learns_nothing(stage):
    cluster = SecureCluster(stage)
    cluster.admin.value(None, "rule", "add", "client/*", "hold")
    owner, other = (new_credential(cluster.admin, f"client/{name}")[1] for name in ("owner", "other"))
    proxy = Caller(cluster.leader().http_address, tls=cluster.trust, credential=owner)
    as_other = {"Authorization": f"Bearer {other}"}
    assert proxy.ask("GET", API + "leases", **as_other)[0] == 200
    for _ in range(5):
        _, claim, _ = queue_up(proxy)
        assert proxy.ask("POST", API + "renew", claim | {"wait": "100ms"}, **as_other)[1]["error"] == "claim_unknown"


def test_clients_behind_nginx_share_one_connection_safely(stage):
    address = start_http(stage, nodes=1, http_host=HOST).nodes[1].http_address
    sharing = {"127.0.0.1:7700;": f"{address}; keepalive 1;", "version 1.1;": 'version 1.1; proxy_set_header Connection "";'}
    proxy = Proxy(stage, "nginx", free_base() + 1, changes=sharing)
    client, neighbor = proxy.connect(), proxy.connect()
    wait_for(lambda: not poll_renews(client, neighbor), 30, "a poll that arrives on the connection of the acquire")
    assert poll_renews(client, before=lambda acquire: queue_up(neighbor)), "after the acquire of another client"
    wait_for(lambda: check_grant(client, address), 30, "a grant without a renewal")


@pytest.mark.nightly
@pytest.mark.timeout(1700)
@pytest.mark.parametrize("old_part", ["nodes", "gateway"])
def test_only_the_first_poll_does_not_renew_if_either_side_is_the_baseline(stage, monkeypatch, old_part):
    old = str(baseline.checkout() / ".build/release/leasehold")
    cluster = Cluster(stage, "mixed", nodes=1)
    if old_part == "nodes":
        cluster.binary = old
    cluster.start()
    if old_part == "gateway":
        monkeypatch.setattr(stage, "binary", old)
    caller = Caller(start_gateway(stage, cluster)[0])
    wait_for(lambda: not poll_renews(caller), 30, "a poll without a renewal")
    assert poll_renews(caller, before=lambda acquire: acquire()), "after a repeated acquire"
