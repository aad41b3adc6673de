"""Pauses in the HTTP interfaces."""

from harness.access import new_credential, set_rules
from harness.consul import Agent
from harness.gateway import API, Caller, SecureCluster
from harness.kubernetes import LeaseCaller, new_lease


def test_consul_lock_is_granted_only_after_the_pause(address, admin, name):
    agent = Agent(address)
    acquire = f"{name}/leader?acquire={agent.session()}"
    admin.table("pause", f"consul/{name}/")
    agent.put(acquire, expected=False)
    admin.table("resume", f"consul/{name}/")
    agent.put(acquire)


def test_kubernetes_elector_leads_only_after_the_pause(address, admin, name):
    caller = LeaseCaller(address, name)
    admin.table("pause", f"k8s/{name}/")
    caller.create(new_lease("leader", "a"), 409, "Conflict")
    assert not admin.value(None, "list", f"k8s/{name}/")
    admin.table("resume", f"k8s/{name}/")
    caller.create(new_lease("leader", "a"))


def test_status_has_the_pauses_that_the_caller_may_read(stage):
    cluster = SecureCluster(stage, nodes=3)
    set_rules(stage, cluster.admin, "client/worker hold jobs/\n", "--force")
    for prefix in ("jobs/", "secret/"):
        cluster.admin.table("pause", prefix)
    address = cluster.leader().http_address

    def pauses(**identity):
        status = Caller(address, **identity).get(API + "status")
        assert [node["role"] for node in status["nodes"]].count("follower") == 2, status
        return [pause["prefix"] for pause in status["pauses"]]

    assert pauses(tls=cluster.identity) == ["jobs/", "secret/"]
    for client, expected in {"client/worker": ["jobs/"], "client/stranger": []}.items():
        assert pauses(tls=cluster.trust, credential=new_credential(cluster.admin, client)[1]) == expected
