"""TLS: who is let in, how others are refused, and life with certificates. OpenSSL and Python's `ssl` are foreign peers."""

import concurrent.futures
import contextlib
import datetime
import os
import pathlib
import re
import shutil
import signal
import socket
import ssl
import threading

import pytest

from harness import history, network, processes, wire
from harness.client import Closed, Connection, ConnectionRefusedByNode, Late, tls_context
from harness.cluster import Cluster
from harness.command_line import CommandLine
from harness.timing import Timeout, boot_time, milliseconds, say, wait_for
from harness.tls import add, create, log_lines, reload_files, sign, unfinished_handshakes
from harness.workload import verify

STORM = 400
ROUNDS = 3
#: The remaining days of a certificate at which a node warns.
WARNING_DAYS = (30, 7, 1)


@pytest.mark.timeout(180)
def test_security(stage):
    """Clients and nodes prove who they are. All others get a reason, in the protocol that they use."""
    certificates_folder = create(stage, "certs")
    identity = add(stage, certificates_folder, "client", "worker")
    cluster = Cluster(stage, "secure", identity=identity, tls=f"{certificates_folder}/node-{{id}}")
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    tenure = line.value(None, "acquire", "jobs/nightly", "--ttl", "60s")
    assert line.value(None, "get", "jobs/nightly")["holders"][0]["token"] == tenure["token"], "token of the lease"
    result = line.value(None, "bench", "--workload", "cycle", "--through-sdk", "--connections", "8", "--seconds", "1")
    assert result["ops"] > 0 and result["errors"] == 0, f"the Swift library does not work over TLS: {result}"
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        # This check only waits, so the others run meanwhile.
        unfinished = pool.submit(unfinished_handshakes, cluster.addresses[0])
        refused_clients(stage, cluster, certificates_folder, identity)
        logged_refusals(stage, cluster.nodes[1], certificates_folder, identity)
        plaintext_node(stage, identity)
        foreign_protocols(cluster, certificates_folder, identity)
        refused_nodes(stage, certificates_folder)
        core_files(stage, certificates_folder)
        unfinished.result()
    storm(cluster, identity)
    assert line.value(None, "release", "jobs/nightly", "--claim", tenure["claim"])["released"] is True, "release"


def refused_clients(stage, cluster, folder, identity):
    """Every identity that the cluster does not accept gets its own error."""
    other = create(stage, "other", "--nodes", "1")
    expired = f"{stage.directory}/expired"
    shutil.copytree(identity, expired)
    sign(folder, expired, "leasehold:client/late", "20200101000000Z", "20200201000000Z")
    nameless = f"{stage.directory}/nameless"
    shutil.copytree(identity, nameless)
    sign(folder, nameless, "leasehold:nobody", "20200101000000Z", "20900101000000Z")
    stranger = f"{stage.directory}/stranger"
    shutil.copytree(f"{other}/admin-ana", stranger)
    shutil.copy(f"{folder}/ca.crt", stranger)
    anonymous = f"{stage.directory}/anonymous"
    os.makedirs(anonymous)
    shutil.copy(f"{folder}/ca.crt", anonymous)
    cases = [
        ("", 78, "tls_required", "--tls"),
        (f"{other}/admin-ana", 78, "untrusted_node", "not trusted"),
        (stranger, 77, "unauthenticated", "issuer"),
        (expired, 77, "unauthenticated", "expired"),
        (nameless, 77, "unauthenticated", "leasehold:"),
        (anonymous, 77, "unauthenticated", "no certificate"),
        (f"{stage.directory}/nowhere", 78, "certificate_invalid", "nowhere/ca.crt"),
        (folder, 78, "certificate_invalid", f"{folder}/admin-ana"),
    ]
    for endpoints in (cluster.endpoints, cluster.addresses[0]):
        for identity_folder, status, code, words in cases:
            line = CommandLine(stage.binary, endpoints, LEASE_TLS=identity_folder)
            for command in (["get", "jobs/nightly"], ["status"]):
                began = boot_time()
                error = line.failure(status, code, *command)
                assert words in error["message"], f"the message does not contain {words!r}: {error['message']}"
                assert boot_time() - began < 5, f"{command[0]} has waited although time does not help"
    say(f"{len(cases)} identities are refused with their own reason")


def logged_refusals(stage, node, folder, identity):
    """The client and the log get the same reason, with issuer and times. The log also has the client's address."""
    early = shutil.copytree(identity, f"{stage.directory}/early")
    sign(folder, early, "leasehold:client/early", "20900101000000Z", "20900201000000Z")

    def issuer(authority):
        return re.search(r"CN ?= ?(.*)", processes.run(["openssl", "x509", "-noout", "-subject", "-in", authority], 10)[1])[1]

    own, other = issuer(f"{folder}/ca.crt"), issuer(f"{stage.directory}/other/ca.crt")
    for name, parts in (
        ("anonymous", ["no certificate"]),
        ("stranger", ["issuer", other, "valid from"]),
        ("expired", ["expired", own, "2020-02-01"]),
        ("early", ["not yet valid", own, "2090-01-01"]),
    ):
        context, reasons, days = tls_context(f"{stage.directory}/{name}"), {}, {utc_now().date()}

        def logged():
            # The node logs only one refusal a second.
            with contextlib.closing(Connection(node.client_address, tls=context, greet=False, timeout=5)) as connection:
                connection.send(wire.client_hello(7))
                kind, body = connection.receive(5)
                assert kind == wire.CONNECTION_ERROR, f"response to the identity {name}"
                reasons[connection.socket.getsockname()[1]] = wire.read_connection_error(body)["message"]
            log = node.said()
            return next((text for port, text in reasons.items() if f"refused 127.0.0.1:{port}: {text}" in log), None)

        reason = wait_for(logged, 10, f"the address and the reason for the identity {name} in the log", 0.1)
        assert all(part in reason for part in parts), f"the refusal does not contain all of {parts}: {reason}"
        has_clock = any(f"clock says {day}" in reason for day in days | {utc_now().date()})
        assert has_clock or name == "anonymous", f"the refusal does not name the time of the node: {reason}"
    say("refused certificates are logged with address, issuer and times")


def utc_now():
    return datetime.datetime.now(datetime.timezone.utc)


def plaintext_node(stage, identity):
    """A node without TLS needs no OpenSSL, and tells clients of other protocols what is wrong."""
    plain = Cluster(stage, "plain", nodes=1)
    node = plain.start(before=["env", "LEASE_OPENSSL=/nowhere"])
    error = CommandLine(stage.binary, plain.endpoints, LEASE_TLS=identity).failure(78, "tls_not_spoken", "get", "a")
    assert "--tls" in error["message"], f"the message does not name the flag: {error['message']}"
    refused_http(node)
    without = CommandLine(stage.binary, plain.endpoints, LEASE_TLS="", LEASE_OPENSSL="/nowhere")
    without.value(None, "acquire", "a", "--ttl", "5s")
    CommandLine(stage.binary, plain.endpoints, LEASE_TLS=identity, LEASE_OPENSSL="/nowhere").failure(
        69, "tls_unavailable", "get", "a"
    )
    say("without --tls, no OpenSSL is needed")


def refused_http(node):
    """The ports for clients and nodes answer HTTP in HTTP."""
    for address in (node.client_address, node.peer_address):
        host, port = address.split(":")
        with socket.create_connection((host, int(port)), 5) as connection:
            connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
            assert connection.recv(100).startswith(b"HTTP/1.1 400 "), f"HTTP got no answer in HTTP at {address}"


def foreign_protocols(cluster, folder, identity):
    """HTTP, other versions of TLS, and other ports."""
    address = cluster.addresses[0]
    refused_http(cluster.nodes[1])
    client = [
        "openssl",
        "s_client",
        "-connect",
        address,
        "-CAfile",
        f"{folder}/ca.crt",
        "-verify_return_error",
        "-cert",
        f"{identity}/tls.crt",
        "-key",
        f"{identity}/tls.key",
    ]
    for flags, accepted in (
        (["-alpn", "leasehold-client"], True),
        (["-alpn", "leasehold-client", "-tls1_2"], False),
        (["-alpn", "http/1.1"], False),
    ):
        status, output, error = processes.run(client + flags, 10)
        assert (status == 0) == accepted, f"whether openssl connects with {flags} ({error[-300:]})"
        assert not accepted or "TLSv1.3" in output and "Verify return code: 0" in output, f"openssl says {output[-500:]}"
    for options, port_address in (({"protocol": None}, address), ({}, cluster.nodes[1].peer_address)):
        try:
            Connection(port_address, tls=identity, **options).close()
        except (ConnectionRefusedByNode, ssl.SSLError):
            continue
        assert False, f"{port_address} accepts a client with {options}"
    try:
        Connection(cluster.nodes[1].peer_address, tls=identity, protocol="leasehold-peer").close()
        assert False, "the port for nodes accepts a client"
    except ConnectionRefusedByNode as refusal:
        assert refusal.code == "authentication", "code of the refusal on the port for nodes"
    say("HTTP, TLS 1.2 and other protocol names are refused")


def refused_nodes(stage, folder):
    """A node does not start without protection, or with a certificate that is not its own."""
    mixed = f"{stage.directory}/mixed"
    shutil.copytree(f"{folder}/node-1", mixed)
    shutil.copy(f"{folder}/node-2/tls.key", mixed)
    unprotected = ["(tls_required)", "--tls", "--insecure"]
    # No socket is opened at these addresses.
    exposed = ("0.0.0.0:0", "[::]:0", f"{network.ADDRESS}:0")
    cases = [({f"listen_{port}": address}, 78, unprotected) for port in ("client", "peer", "http") for address in exposed]
    cases += [
        ({"tls": f"{folder}/node-2"}, 78, ["this is node 1"]),
        ({"tls": mixed}, 78, ["mixed/tls.key"]),
        ({"tls": f"{folder}/node-1", "insecure": True}, 64, ["--insecure"]),
        ({"plaintext": "accept"}, 64, ["--tls"]),
        ({"tls": f"{folder}/node-1", "before": ["env", "LEASE_OPENSSL=/nowhere"]}, 69, ["(tls_unavailable)", "libssl3"]),
    ]
    cluster = Cluster(stage, "refused", nodes=1)
    node = cluster.nodes[1]
    for flags, status, parts in cases:
        node.start(**flags)
        assert node.exit_within(5) == status, f"exit status of a node with {flags}"
        assert all(part in node.said() for part in parts), f"the error for {flags} lacks one of {parts}: {node.said()}"
    gateway = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS="")
    for address in exposed:
        message = gateway.failure(78, "tls_required", "gateway", "--listen-http", address, seconds=5)["message"]
        assert "--tls" in message and "--insecure" in message, f"the gateway does not name both flags: {message}"
    node.start()
    cluster.ready()
    say(f"{len(cases) + len(exposed)} unsafe command lines of serve and gateway are refused")


def core_files(stage, folder):
    """A node with a key writes no core file. Linux gives the files in /proc of such a process to root (proc(5))."""
    # For root, only another group shows the difference.
    before = ["setpriv", "--regid", "65534", "--clear-groups", "--pdeathsig", "keep"] if os.getegid() == 0 else []
    if processes.run([*before, "env", "true"], 5)[0] != 0:
        say("not checked, because this user cannot change its group: core files")
        return
    for name, tls in (("dumpable", None), ("not-dumpable", f"{folder}/node-1")):
        cluster = Cluster(stage, name, nodes=1, tls=tls)
        node = cluster.nodes[1]
        node.start(before=before)
        wait_for(lambda: " serving " in node.said(), 10, "the start of a node")
        is_dumpable = os.stat(f"/proc/{node.pid}/status").st_gid == (65534 if before else os.getegid())
        assert is_dumpable == (tls is None), f"whether a node with the certificate folder {tls} can write a core file"
        node.kill()
    say("a node with a key writes no core file")


def storm(cluster, identity):
    """Hundreds of clients that connect at once, again and again, do not replace the leader."""
    leader = cluster.leader()
    term, began = leader.status()["term"], boot_time()
    connected = []

    def connect():
        try:
            Connection(leader.client_address, tls=identity, timeout=20).close()
            connected.append(1)
        except (OSError, Closed, Late, ConnectionRefusedByNode):
            pass

    for _ in range(ROUNDS):
        threads = [threading.Thread(target=connect) for _ in range(STORM)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
    status = wait_for(leader.status, 5, "an answer of the leader")
    assert (status["role"], status["term"]) == ("leader", term), "role and term of the leader after the storm"
    assert len(connected) == ROUNDS * STORM, "number of clients that were served"
    say(f"{len(connected)} clients have connected in {milliseconds(boot_time() - began)}, and the leader stayed")


def serial(address, identity):
    """The serial number of the certificate that a node shows."""
    host, port = address.split(":")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{identity}/ca.crt")
    context.set_alpn_protocols(["leasehold-client"])
    with socket.create_connection((host, int(port)), 2) as plain, context.wrap_socket(plain, server_hostname=host) as one:
        return one.getpeercert()["serialNumber"]


@pytest.mark.timeout(90)
def test_certificates(stage):
    """Renews all certificates and replaces the CA while clients work. No request fails, and no node restarts."""
    folder = create(stage, "certs")
    # Machines have copies of their folders.
    copies = f"{stage.directory}/copies"
    identity = f"{copies}/admin-ana"

    def distribute():
        loaded = {node.id: len(log_lines(node, "certificate_loaded")) for node in cluster.running}
        shutil.copytree(folder, copies, dirs_exist_ok=True)
        for node in cluster.running:
            reload_files(node, "certificate_loaded", loaded[node.id])

    cluster = Cluster(stage, "renewed", identity=identity, tls=f"{copies}/node-{{id}}")
    distribute()
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    tenure = line.value(None, "acquire", "kept", "--ttl", "60s")
    bench = threading.Thread(
        target=lambda: results.append(line.value(None, "bench", "--workload", "cycle", "--seconds", "8", seconds=30))
    )
    results = []
    bench.start()
    established = [Connection(address, tls=identity, timeout=5) for address in cluster.addresses]
    serials = {serial(address, identity) for address in cluster.addresses}
    assert len(serials) == 3, "number of different certificates"
    for words in (["authority", folder, "--next"], ["renew", folder], ["authority", folder, "--drop-old"]):
        status, _, error = processes.run([stage.binary, "cert", *words], 10)
        assert (status, error) == (0, ""), f"exit status and errors of cert {words[0]}"
        distribute()
        line.value(None, "renew", "kept", "--claim", tenure["claim"])
    assert not serials & {serial(address, identity) for address in cluster.addresses}, "an old certificate is in use"
    threshold = short_lifetimes(cluster, folder, copies)
    unusable_files(cluster.nodes[1], copies, identity)
    expiration_warnings(cluster, line, threshold)
    bench.join()
    assert (results[0]["errors"], results[0]["unknown"]) == (0, 0), "failed operations during the renewals"
    for connection in established:
        assert connection.ask(wire.STATUS, timeout=5)["kind"] == "status", "answer on a connection from before"
        connection.close()
    assert [node.starts for node in cluster.nodes.values()] == [1, 1, 1], "number of starts"
    status, output, _ = processes.run([stage.binary, "cert", "list", folder], 10)
    assert status == 0 and "node/3" in output, "cert list does not show the identities"
    say(f"all certificates and the CA were replaced during {results[0]['ops']} operations, none of which failed")


def short_lifetimes(cluster, folder, copies):
    """Gives the nodes certificates that have 30, 7 and 1 days left in a few seconds. Returns that time."""
    threshold = utc_now().replace(microsecond=0) + datetime.timedelta(seconds=6)
    for node, days in zip(cluster.running, WARNING_DAYS):
        assert log_lines(node, "certificate_expires") == [], "warnings about a certificate that lasts for years"
        known, end = len(log_lines(node, "certificate_loaded")), threshold + datetime.timedelta(days=days)
        sign(
            folder,
            f"{copies}/node-{node.id}",
            f"leasehold:node/{node.id},IP:127.0.0.1",
            "20200101000000Z",
            end.strftime("%Y%m%d%H%M%SZ"),
            "serverAuth,clientAuth",
        )
        reload_files(node, "certificate_loaded", known)
        # The node answers after the turn in which it may have warned.
        wait_for(node.status, 5, f"an answer of node {node.id}")
    counts = [len(log_lines(node, "certificate_expires")) for node in cluster.running]
    if utc_now() >= threshold:
        raise Timeout("the nodes have loaded their certificates too late")
    assert counts == [0, 1, 1], "warnings with a little more than 30, 7 and 1 days left"
    return threshold


def unusable_files(node, copies, identity):
    """A node reports files that it cannot use, and continues with the old ones."""
    before = serial(node.client_address, identity)
    other_key = pathlib.Path(copies, "node-2/tls.key").read_bytes()
    for name, content in (("tls.key", other_key), ("tls.crt", b"no PEM"), ("ca.crt", None)):
        path = pathlib.Path(copies, f"node-{node.id}", name)
        original, known = path.read_bytes(), len(log_lines(node, "certificate_invalid"))
        if content:
            path.write_bytes(content)
        else:
            path.unlink()
        report = reload_files(node, "certificate_invalid", known)
        assert str(path) in report, f"the log does not name {path}: {report}"
        assert serial(node.client_address, identity) == before, f"serial number beside an unusable {name}"
        Connection(node.client_address, tls=identity, timeout=5).close()
        path.write_bytes(original)
    say("a wrong key, a file without PEM and a missing file are logged, and the old files stay in use")


def expiration_warnings(cluster, line, threshold):
    """Each node warns once more when fewer than 30, 7 and 1 days are left. `status` shows the days."""
    wait_for(lambda: utc_now() > threshold + datetime.timedelta(seconds=0.1), 10, "the time of the next warnings")
    for node, known in zip(cluster.running, (0, 1, 1)):
        warning = reload_files(node, "certificate_expires", known)
        assert "leasehold cert renew" in warning, f"the warning does not say what to do: {warning}"
    days = [node["certificate_days"] for node in line.value(None, "status")["nodes"]]
    assert days == [limit - 1 for limit in WARNING_DAYS], "full days that the certificates have left"
    assert ", 29 days" in line.table("status"), "the table of status does not show the days"
    assert [len(log_lines(node, "certificate_expires")) for node in cluster.running] == [1, 2, 2], "number of warnings"
    say("nodes warn 30, 7 and 1 days before their certificates expire")


@pytest.mark.timeout(120)
def test_migration(stage):
    """Moves a running cluster from plaintext to TLS, one node at a time. No acknowledged write is lost."""
    if not network.is_available():
        say("not checked, because this user cannot create a network namespace: --insecure beyond loopback")
        migrate(stage, "127.0.0.1", "local")
        return
    with network.isolated():
        migrate(stage, "0.0.0.0", "unprotected")


def migrate(stage, host, first_protection):
    """The four steps of a migration, each under load. From the first step on, clients can connect at this host."""
    folder = create(stage, "certs")
    identity = f"{folder}/admin-ana"
    cluster = Cluster(stage, "migrated")
    cluster.start()
    plain, line = (CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=tls) for tls in ("", identity))

    def start_writers(label, **options):
        started = [history.Writer(cluster, f"{label}-{number}", **options) for number in range(2)]
        for writer in started:
            writer.start()
        return started

    def finish(writers):
        for writer in writers:
            writer.finish()
            writer.client.close()

    def restart(writers, **flags):
        for node in cluster.nodes.values():
            node.process.send_signal(signal.SIGTERM)
            assert node.exit_within(5) == 0, f"exit status of node {node.id}"
            node.start(listen_client=node.client_address.replace("127.0.0.1", host), **flags)
            cluster.ready()
            goals = [writer.operations + 20 for writer in writers]
            wait_for(
                lambda: all(writer.failure or writer.operations >= goal for writer, goal in zip(writers, goals)),
                20,
                f"writes after the restart of node {node.id}",
            )

    def column(command_line, key):
        return [node[key] for node in command_line.value(None, "status")["nodes"]]

    old = start_writers("plain")
    restart(old, insecure=True)
    assert column(plain, "protection") == [first_protection] * 3, "protection after step 1"
    line.failure(78, "tls_not_spoken", "get", "secure")

    own = {"tls": f"{folder}/node-{{id}}"}
    restart(old, **own, plaintext="accept")
    line.value(None, "acquire", "secure", "--ttl", "60s")
    assert column(line, "protection") == ["migration"] * 3, "protection after step 2"
    assert any(column(line, "plaintext_connections")), "status shows no connection without TLS"

    finish(old)
    cluster.identity = identity
    new = start_writers("secure", principal=b"admin/ana")
    wait_for(lambda: column(line, "plaintext_connections") == [0, 0, 0], 10, "the end of all connections without TLS")

    restart(new, **own)
    finish(new)
    verify(cluster, old + new)
    assert column(line, "protection") == ["tls"] * 3, "protection after step 4"
    assert len(line.value(None, "get", "secure")["holders"]) == 1, "number of holders after the migration"
    plain.failure(78, "tls_required", "get", "secure")
    say("every node was restarted three times under load, and now refuses connections without TLS")
