"""The command line explains common mistakes."""

import pytest

from harness.cluster import Cluster


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = Cluster(module_stage, "mistakes", nodes=1)
    cluster.start()
    return cluster


def test_mistyped_variable_of_a_client_is_refused(line, monkeypatch):
    endpoints = line.environment["LEASEHOLD_ENDPOINTS"]
    monkeypatch.setitem(line.environment, "LEASEHOLD_ENDPOINT", "prod")
    line.table("list")
    monkeypatch.delitem(line.environment, "LEASEHOLD_ENDPOINTS")
    assert "did you mean LEASEHOLD_ENDPOINTS?" in line.failure(64, "usage", "list")["message"]
    line.table("list", "--endpoints", endpoints)


def test_mistyped_variable_of_a_node_is_refused(line, monkeypatch):
    monkeypatch.setitem(line.environment, "LEASEHOLD_SERVE_BACKUPDIR", "/x")
    assert "did you mean LEASEHOLD_SERVE_BACKUP_DIR?" in line.failure(64, "usage", "serve", "--check")["message"]


def test_variables_of_kubernetes_services_are_ignored(line, monkeypatch):
    for name in ("PORT", "SERVICE_HOST", "CREDENTIAL_PORT"):
        monkeypatch.setitem(line.environment, f"LEASEHOLD_{name}", "tcp://10.0.0.1:7401")
    line.table("list")
