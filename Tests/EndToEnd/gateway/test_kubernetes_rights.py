"""With TLS, a credential has the rights of its identity to the names below `k8s/`."""

import pytest

from harness.access import WRONG, new_credential, set_rules
from harness.gateway import SecureCluster
from harness.kubernetes import Kubectl, LeaseCaller, new_lease, released, renewed


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    cluster = SecureCluster(module_stage)
    set_rules(module_stage, cluster.admin, "client/worker* hold k8s/default/\nclient/reader read k8s/default/\n")
    return cluster


@pytest.fixture
def connect(shared_cluster, address, admin):
    """Returns a client with a new credential of an identity."""
    return lambda identity, namespace="default": LeaseCaller(
        address, namespace, tls=shared_cluster.trust, credential=new_credential(admin, f"client/{identity}")[1]
    )


@pytest.fixture
def lease(connect, name):
    return connect("worker-1").create(new_lease(name, "a"))


@pytest.mark.parametrize("credential", [None, WRONG], ids=["missing", "wrong"])
def test_request_without_a_valid_credential_gets_401(shared_cluster, address, credential):
    LeaseCaller(address, tls=shared_cluster.trust, credential=credential).call("GET", "", status=401, reason="Unauthorized")


def test_reader_cannot_write(connect, name, lease):
    reader = connect("reader")
    assert reader.read(name) == lease, "the Lease for a reader"
    reader.create(new_lease("other"), 403, "Forbidden")
    reader.patch(name, {"metadata": {"labels": {"a": "b"}}}, 403, "Forbidden")


def test_another_identity_can_neither_pose_as_the_holder_nor_remove_it(connect, name, lease):
    rival = connect("worker-2")
    rival.replace(renewed(lease), 409, "Conflict")
    rival.replace(released(lease), 403, "Forbidden")
    rival.call("DELETE", f"/{name}", status=403, reason="Forbidden")


@pytest.mark.parametrize("path", ["", "/job", "?watch=true"], ids=["list", "get", "watch"])
def test_namespace_without_a_rule_is_forbidden(connect, path):
    connect("worker-1", "other").call("GET", path, status=403, reason="Forbidden")


def test_kubectl_has_the_rights_of_its_credential(stage, shared_cluster, address, admin, name, lease):
    credential = new_credential(admin, "client/reader")[1]
    kubectl = Kubectl(stage, f"https://{address}", authority=f"{shared_cluster.trust}/ca.crt", credential=credential)
    assert [name, "a"] in [row.split()[:2] for row in kubectl.run("get", "leases").splitlines()], "the list of kubectl"
    kubectl.run("delete", "lease", name, error="Forbidden")


def test_administrator_can_delete_a_held_lease(shared_cluster, address, name, lease):
    LeaseCaller(address, tls=shared_cluster.identity).call("DELETE", f"/{name}")
