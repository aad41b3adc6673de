"""Rule 20: credentials, certificates and host names as people save and type them."""

import os
import pathlib
import shutil

import pytest

from harness import processes
from harness.access import new_credential
from harness.gateway import SecureCluster, start_http
from harness.network import Names
from harness.tls import add

MARK = "\ufeff"


@pytest.fixture(scope="module")
def shared_cluster(module_stage):
    cluster = SecureCluster(module_stage)
    add(module_stage, cluster.certificates, "client", "worker")
    return cluster


def copy_identity(lab, name="client"):
    return shutil.copytree(f"{lab.cluster.certificates}/client-worker", pathlib.Path(lab.stage.directory, name))


def check_connects(lab, addresses=None, **options):
    lab.start(addresses, **options).send("get", name=lab.name).result()


def check_refused(lab, causes, **variables):
    error = lab.start(timeout=600, **variables).hold(lab.name).ended().get("error")
    assert error and error["code"] == "certificate_invalid", error
    assert any(cause in error["message"] for cause in causes), error


@pytest.mark.short
def test_rule20_files_may_come_from_windows(lab):
    folder, trust = copy_identity(lab), lab.cluster.trust
    (folder / "credential").write_text(f" {new_credential(lab.cluster.admin)[1]}\n")
    for path in folder.iterdir():
        path.write_bytes((MARK + path.read_text().replace("\n", "\r\n")).encode())
    check_connects(lab, LEASEHOLD_TLS=str(folder))
    check_connects(lab, LEASEHOLD_TLS=trust, LEASEHOLD_CREDENTIAL_FILE=str(folder / "credential"))


@pytest.mark.short
def test_rule20_last_certificate_of_a_large_bundle_is_trusted(lab):
    folder = copy_identity(lab)
    command = f"openssl req -x509 -config /dev/null -key {folder}/tls.key -subj /CN=Other"
    status, other, error = processes.run(command.split(), 10)
    assert status == 0, error
    bundle = f"# Főtanúsítvány\n{other}\n" * 200 + MARK + (folder / "ca.crt").read_text()
    (folder / "ca.crt").write_bytes(bundle.encode())
    check_connects(lab, LEASEHOLD_TLS=str(folder))


@pytest.mark.parametrize("name", ["credential", "ca.crt", "tls.crt", "tls.key"])
def test_rule20_pipe_and_endless_file_are_refused_with_the_cause(lab, name):
    for cause, create in [("cannot be a pipe", os.mkfifo), ("exceeds the limit", lambda path: path.symlink_to("/dev/zero"))]:
        folder = copy_identity(lab, cause.split()[-1])
        (folder / name).unlink(missing_ok=True)
        create(folder / name)
        if name == "credential":
            check_refused(lab, [cause], LEASEHOLD_TLS=lab.cluster.trust, LEASEHOLD_CREDENTIAL_FILE=str(folder / name))
        else:
            check_refused(lab, [cause], LEASEHOLD_TLS=str(folder))


def test_rule20_quoted_credential_and_encrypted_key_are_refused_with_the_cause(lab):
    folder = copy_identity(lab)
    (folder / "credential").write_text(f'"{new_credential(lab.cluster.admin)[1]}"')
    check_refused(lab, ["quotes"], LEASEHOLD_TLS=lab.cluster.trust, LEASEHOLD_CREDENTIAL_FILE=str(folder / "credential"))
    status, key, error = processes.run(f"openssl pkcs8 -topk8 -passout pass:abcd -in {folder}/tls.key".split(), 10)
    assert status == 0, error
    (folder / "tls.key").write_text(key)
    check_refused(lab, ["encrypted", "passphrase"], LEASEHOLD_TLS=str(folder))


@pytest.mark.parametrize("known_as", ["plain", "node.example", "node.example."])
def test_rule20_host_name_may_end_with_a_dot(lab, namespace, known_as):
    if known_as == "plain":
        lab.cluster = start_http(lab.stage, http_host="node.example")
    else:
        lab.cluster = SecureCluster(lab.stage, hosts=known_as)
    host, port = lab.addresses()[0].split(":")
    names = Names(lab.stage.directory, f"{host} node.example node.example.")
    check_connects(lab, [f"node.example.:{port}"], prefix=names.prefix, LEASEHOLD_TLS=lab.cluster.identity or "")


@pytest.mark.not_for("swift", reason="it identifies the nodes of a Leasehold CA by their URI")
@pytest.mark.short
def test_rule20_host_name_with_a_dot_must_still_match(lab, namespace):
    lab.cluster = SecureCluster(lab.stage, hosts="node.example")
    host, port = lab.addresses()[0].split(":")
    names = Names(lab.stage.directory, f"{host} other.example other.example.")
    driver = lab.start([f"other.example.:{port}"], prefix=names.prefix, LEASEHOLD_TLS=lab.cluster.identity)
    assert driver.hold(lab.name).ended()["error"]["code"] == "untrusted_node"
