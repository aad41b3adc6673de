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


def test_endpoint_that_accepts_no_connection_is_reported(line):
    error = line.failure(69, "unreachable", "get", "a", "--timeout", "200ms", "--endpoints", "127.0.0.1:9")
    assert "127.0.0.1:9: connection refused" in error["message"]


def test_flags_for_tokens_and_claims_point_to_each_other(line):
    assert "--claim c173" in line.failure(64, "usage", "release", "a", "--token", "1")["message"]
    assert "--token 173" in line.failure(64, "usage", "check", "a", "--claim", "c1")["message"]


def test_health_names_the_address_that_it_has_probed(line):
    address = ":".join(line.environment["LEASEHOLD_ENDPOINTS"].split(":")[:2])
    assert f" at {address}: alive" in line.table("node", "health", address, "--timeout", "20s")


def test_check_of_a_stale_token_names_the_newest_one(line):
    token = line.value(None, "acquire", "checked", "--ttl", "10m")["token"]
    assert f"no, the newest holder has token {token}\n" in line.run("check", "checked", "--token", "1")[1]
