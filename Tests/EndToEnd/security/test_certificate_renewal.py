"""Running nodes load renewed certificates, keep the old ones if the new ones are unusable, and warn before they expire."""

import datetime
import pathlib
import shutil
import socket
import ssl
import subprocess

import pytest

from harness import processes, wire
from harness.client import Connection
from harness.cluster import Cluster
from harness.command_line import CommandLine, parsed
from harness.secure_cluster import SecureCluster
from harness.timing import say, wait_for
from harness.tls import add, create, log_lines, reload_files, sign

#: The remaining days of a certificate at which a node warns.
WARNING_DAYS = (30, 7, 1)


def serial(address, identity):
    """The serial number of the certificate that a node shows."""
    host, port = address.split(":")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{identity}/ca.crt")
    context.set_alpn_protocols(["leasehold-client"])
    with socket.create_connection((host, int(port)), 10) as plain, context.wrap_socket(plain, server_hostname=host) as one:
        return one.getpeercert()["serialNumber"]


def utc_now():
    return datetime.datetime.now(datetime.timezone.utc)


def test_ca_and_all_certificates_are_replaced_without_a_failed_request(stage):
    folder = create(stage, "certs")
    # Machines have copies of their folders.
    copies = shutil.copytree(folder, f"{stage.directory}/copies")
    identity = f"{copies}/admin-ana"
    # With a long timeout, no election fails a request on a busy machine.
    cluster = Cluster(stage, "renewed", identity=identity, tls=f"{copies}/node-{{host}}", election_timeout="2s")
    leader = cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASEHOLD_TLS=identity)
    tenure = line.value(None, "acquire", "kept", "--ttl", "1h")
    established = [Connection(address, tls=identity, timeout=10) for address in cluster.addresses]
    serials = {serial(address, identity) for address in cluster.addresses}
    assert len(serials) == 3, "number of different certificates"
    idle = leader.status(10)["commit"]
    command = [stage.binary, "bench", "cycle", "--duration", "3s", "-o", "json"]
    bench = processes.start(command, env=line.environment, stdout=subprocess.PIPE, text=True)
    # The files must not change while the benchmark reads them.
    wait_for(lambda: leader.status(10)["commit"] > idle + 100, 30, "the start of the load")
    for words in (["add-ca", folder], ["renew", folder], ["drop-old-ca", folder]):
        status, _, error = processes.run([stage.binary, "cert", *words], 10)
        assert (status, error) == (0, ""), f"exit status and errors of cert {words[0]}"
        loaded = {node.id: len(log_lines(node, "certificate_loaded")) for node in cluster.running}
        shutil.copytree(folder, copies, dirs_exist_ok=True)
        for node in cluster.running:
            reload_files(node, "certificate_loaded", loaded[node.id])
        line.value(None, "renew", "kept", "--claim", tenure["claim"])
    assert not serials & {serial(address, identity) for address in cluster.addresses}, "an old certificate is in use"
    result = parsed(bench.communicate(timeout=30)[0], command)
    assert (bench.returncode, result["errors"], result["unknown"]) == (0, 0, 0), "failed operations during the renewals"
    for connection in established:
        assert connection.ask(wire.STATUS, timeout=10)["kind"] == "status", "answer on a connection from before"
        connection.close()
    assert [node.starts for node in cluster.running] == [1, 1, 1], "number of starts"
    status, output, _ = processes.run([stage.binary, "cert", "list", folder], 10)
    assert status == 0 and "node/127.0.0.3" in output, "cert list does not show the identities"
    say(f"all certificates and the CA were replaced during {result['ops']} operations, none of which failed")


@pytest.fixture(scope="module")
def node(module_stage):
    return SecureCluster(module_stage, nodes=1).start()


@pytest.mark.parametrize("name", ["tls.key", "tls.crt", "ca.crt"], ids=["wrong-key", "no-pem", "missing-ca"])
def test_node_reports_an_unusable_file_and_keeps_the_old_ones(node, name):
    certs, identity = node.cluster.certs, node.cluster.identity
    before, path = serial(node.client_address, identity), pathlib.Path(certs, "node-127.0.0.1", name)
    original, known = path.read_bytes(), len(log_lines(node, "certificate_invalid"))
    content = {"tls.key": pathlib.Path(certs, "node-127.0.0.2/tls.key").read_bytes(), "tls.crt": b"no PEM"}.get(name)
    if content:
        path.write_bytes(content)
    else:
        path.unlink()
    try:
        report = reload_files(node, "certificate_invalid", known)
        assert str(path) in report, f"the log does not name {path}: {report}"
        assert serial(node.client_address, identity) == before, f"serial number beside an unusable {name}"
        Connection(node.client_address, tls=identity, timeout=10).close()
    finally:
        path.write_bytes(original)


@pytest.mark.nightly
def test_nodes_warn_30_7_and_1_days_before_their_certificates_expire(stage):
    cluster = SecureCluster(stage)
    cluster.start()
    # At this time, the certificates have exactly 30, 7 and 1 days left.
    threshold = utc_now().replace(microsecond=0) + datetime.timedelta(seconds=8)
    for node, days in zip(cluster.running, WARNING_DAYS):
        assert log_lines(node, "certificate_expires") == [], "warnings about a certificate that lasts for years"
        known, end = len(log_lines(node, "certificate_loaded")), threshold + datetime.timedelta(days=days)
        folder, names = f"{cluster.certs}/node-{node.host}", f"leasehold:node/{node.host},IP:{node.host}"
        sign(cluster.certs, folder, names, "20200101000000Z", end.strftime("%Y%m%d%H%M%SZ"), "serverAuth,clientAuth")
        reload_files(node, "certificate_loaded", known)
        # The node answers after the turn in which it may have warned.
        wait_for(node.status, 10, f"an answer of node {node.id}")
    counts = [len(log_lines(node, "certificate_expires")) for node in cluster.running]
    assert utc_now() < threshold, "the nodes have loaded their certificates too late"
    assert counts == [0, 1, 1], "warnings with a little more than 30, 7 and 1 days left"

    wait_for(lambda: utc_now() > threshold + datetime.timedelta(seconds=0.1), 10, "the time of the next warnings")
    for node, known in zip(cluster.running, counts):
        warning = reload_files(node, "certificate_expires", known)
        assert "leasehold cert renew" in warning, f"the warning does not say what to do: {warning}"
    cluster.ready()
    days = [node["certificate_days"] for node in cluster.admin.value(None, "status")["nodes"]]
    assert days == [limit - 1 for limit in WARNING_DAYS], "full days that the certificates have left"
    assert ", 29 days" in cluster.admin.table("status", "--wide"), "the table of status does not show the days"
    assert [len(log_lines(node, "certificate_expires")) for node in cluster.running] == [1, 2, 2], "number of warnings"


def test_renewal_with_more_hosts_keeps_the_old_ones(stage):
    certs, line = create(stage, "certs"), CommandLine(stage.binary, "")
    add(stage, certs, "client", "web", "--host", "old.example")
    line.table("cert", "renew", certs, "--host", "all.example,127.0.0.2=two.example,client/web=new.example")
    for name, expected in (
        ("node-127.0.0.1", {"all"}),
        ("node-127.0.0.2", {"all", "two"}),
        ("client-web", {"old", "new"}),
        ("admin-ana", set()),
    ):
        text = processes.run(["openssl", "x509", "-noout", "-text", "-in", f"{certs}/{name}/tls.crt"], 10)[1]
        found = {label for label in ("all", "two", "old", "new") if f"DNS:{label}.example" in text}
        assert found == expected, f"host names of {name}"


def test_last_dot_of_a_host_is_not_part_of_the_certificate(stage):
    certs = create(stage, "certs", "--nodes", "127.0.0.1", "--host", "leases.example.")
    check = ["openssl", "x509", "-noout", "-checkhost", "leases.example", "-in", f"{certs}/node-127.0.0.1/tls.crt"]
    assert "does match" in processes.run(check, 10)[1]


def test_renewal_refuses_a_host_for_an_unknown_node(stage):
    CommandLine(stage.binary, "").failure(
        64, "usage", "cert", "renew", create(stage, "certs"), "--host", "127.0.0.4=lost.example"
    )


def test_list_accepts_new_certificates_with_a_short_lifetime(stage):
    certs, line = create(stage, "certs"), CommandLine(stage.binary, "")
    line.table("cert", "renew", certs, "--ttl", "1d")
    assert line.run("cert", "list", certs)[0] == 0, "exit status of cert list for new certificates of one day"


def test_certificates_are_created_on_a_file_system_like_nfs(stage):
    """NFS refuses RENAME_NOREPLACE."""
    strace = ["strace", "-f", "-o", "/dev/null", "-e", "trace=renameat2", "-e", "inject=renameat2:error=EINVAL"]
    for words in (["create", "certs", "--nodes", "any"], ["client", "certs", "worker"], ["renew", "certs"]):
        status, _, error = processes.run([*strace, stage.binary, "cert", *words], 30, cwd=stage.directory)
        assert status == 0, f"exit status of cert {words[0]} ({error})"
