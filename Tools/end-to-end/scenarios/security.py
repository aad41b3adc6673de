"""TLS: who is let in, what others are told, and life with certificates. OpenSSL and Python's `ssl` are foreign peers."""
import os
import shutil
import signal
import socket
import ssl
import threading
import time

import history
import processes
from client import Closed, Connection, ConnectionRefusedByNode, Late
from cluster import Cluster
from command_line import CommandLine
from proof import boot_time, expect, expect_equal, milliseconds, say, wait_for
from scenarios.kills import verify

STORM = 400
ROUNDS = 3


def create(stage, name, *words):
    """Creates certificates for three nodes and an administrator. Returns the folder."""
    folder = f"{stage.directory}/{name}"
    status, _, error = processes.run([stage.binary, "cert", "create", folder, "--admin", "ana", *words], 10)
    expect_equal((status, error), (0, ""), "exit status and errors of cert create")
    return folder


def add(stage, folder, *words):
    """Creates another identity. Returns its folder."""
    status, _, error = processes.run([stage.binary, "cert", words[0], folder, *words[1:]], 10)
    expect_equal((status, error), (0, ""), f"exit status and errors of cert {words[0]}")
    return f"{folder}/{words[0]}-{words[1]}"


def security(stage):
    """Clients and nodes prove who they are. All others get a reason, in the protocol that they use."""
    certificates_folder = create(stage, "certs")
    identity = add(stage, certificates_folder, "client", "worker")
    cluster = Cluster(stage, "secure", identity=identity, tls=f"{certificates_folder}/node-{{id}}")
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    tenure = line.value(None, "acquire", "jobs/nightly", "--ttl", "60s")
    expect_equal(line.value(None, "get", "jobs/nightly")["holders"][0]["token"], tenure["token"], "token of the lease")
    result = line.value(None, "bench", "--workload", "cycle", "--through-sdk", "--connections", "8", "--seconds", "1")
    expect(result["ops"] > 0 and result["errors"] == 0, f"the Swift library does not work over TLS: {result}")
    refused_clients(stage, cluster, certificates_folder, identity)
    foreign_protocols(stage, cluster, certificates_folder, identity)
    refused_nodes(stage, certificates_folder)
    storm(cluster, identity)
    expect_equal(line.value(None, "release", "jobs/nightly", "--claim", tenure["claim"])["released"], True, "release")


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
        ("", 78, "tls_required", "--tls"), (f"{other}/admin-ana", 78, "untrusted_node", "not trusted"),
        (stranger, 77, "unauthenticated", "issuer"), (expired, 77, "unauthenticated", "expired"),
        (nameless, 77, "unauthenticated", "leasehold:"), (anonymous, 77, "unauthenticated", "no certificate"),
        (f"{stage.directory}/nowhere", 78, "certificate_invalid", "nowhere/ca.crt"),
        (folder, 78, "certificate_invalid", f"{folder}/admin-ana"),
    ]
    for endpoints in (cluster.endpoints, cluster.addresses[0]):
        for identity_folder, status, code, words in cases:
            line = CommandLine(stage.binary, endpoints, LEASE_TLS=identity_folder)
            for command in (["get", "jobs/nightly"], ["status"]):
                began = boot_time()
                error = line.failure(status, code, *command)
                expect(words in error["message"], f"the message does not contain {words!r}: {error['message']}")
                expect(boot_time() - began < 5, f"{command[0]} has waited although time does not help")
    plain = Cluster(stage, "plain", nodes=1)
    plain.start()
    CommandLine(stage.binary, plain.endpoints, LEASE_TLS=identity).failure(78, "tls_not_spoken", "get", "a")
    without = CommandLine(stage.binary, plain.endpoints, LEASE_TLS="", LEASE_OPENSSL="/nowhere")
    without.value(None, "acquire", "a", "--ttl", "5s")
    CommandLine(stage.binary, plain.endpoints, LEASE_TLS=identity, LEASE_OPENSSL="/nowhere").failure(
        69, "tls_unavailable", "get", "a")
    say(f"{len(cases)} identities are refused with their own reason; without --tls, no OpenSSL is needed")


def sign(folder, identity, uri, begin, end, usage="clientAuth"):
    """Lets OpenSSL replace the certificate of an identity: another URI, and another period of validity."""
    configuration = f"{identity}/openssl.cnf"
    with open(configuration, "w", encoding="utf-8") as file:
        file.write(
            f"[ca]\ndefault_ca=a\n[a]\nnew_certs_dir={identity}\ndatabase={identity}/index\nrand_serial=yes\n"
            f"default_md=sha256\npolicy=p\nx509_extensions=x\n[p]\ncommonName=supplied\n[x]\n"
            f"basicConstraints=critical,CA:FALSE\nextendedKeyUsage={usage}\nsubjectAltName=URI:{uri}\n")
    open(f"{identity}/index", "w", encoding="utf-8").close()
    for command in (
            ["openssl", "req", "-new", "-key", f"{identity}/tls.key", "-subj", "/CN=admin\\/eve", "-out", f"{identity}/r"],
            ["openssl", "ca", "-batch", "-notext", "-config", configuration, "-cert", f"{folder}/ca.crt", "-keyfile",
             f"{folder}/ca.key", "-startdate", begin, "-enddate", end, "-in", f"{identity}/r", "-out",
             f"{identity}/tls.crt"]):
        status, _, error = processes.run(command, 10)
        expect_equal(status, 0, f"exit status of {' '.join(command[:2])} ({error})")


def foreign_protocols(stage, cluster, folder, identity):
    """HTTP, other versions of TLS, other ports, and connections that never finish their handshake."""
    address = cluster.addresses[0]
    host, port = address.split(":")
    silent = [socket.create_connection((host, int(port))) for _ in range(4)]
    for count, connection in enumerate(silent):
        connection.sendall(b"\x16\x03\x01\x02\x00"[:count])
    began = boot_time()
    with socket.create_connection((host, int(port)), 2) as connection:
        connection.sendall(b"GET / HTTP/1.1\r\n\r\n")
        expect(connection.recv(100).startswith(b"HTTP/1.1 400 "), "HTTP got no answer in HTTP")
    client = ["openssl", "s_client", "-connect", address, "-CAfile", f"{folder}/ca.crt", "-verify_return_error",
              "-cert", f"{identity}/tls.crt", "-key", f"{identity}/tls.key"]
    for flags, accepted in (
            (["-alpn", "leasehold-client"], True), (["-alpn", "leasehold-client", "-tls1_2"], False),
            (["-alpn", "http/1.1"], False)):
        status, output, error = processes.run(client + flags, 10)
        expect_equal(status == 0, accepted, f"whether openssl connects with {flags} ({error[-300:]})")
        expect(not accepted or "TLSv1.3" in output and "Verify return code: 0" in output, f"openssl says {output[-500:]}")
    for options, port_address in (({"protocol": None}, address), ({}, cluster.nodes[1].peer_address)):
        try:
            Connection(port_address, tls=identity, **options).close()
        except (ConnectionRefusedByNode, ssl.SSLError):
            continue
        expect(False, f"{port_address} accepts a client with {options}")
    try:
        Connection(cluster.nodes[1].peer_address, tls=identity, protocol="leasehold-peer").close()
        expect(False, "the port for nodes accepts a client")
    except ConnectionRefusedByNode as refusal:
        expect_equal(refusal.code, "authentication", "code of the refusal on the port for nodes")
    for connection in silent:
        connection.settimeout(8)
        expect_equal(connection.recv(1), b"", "answer to an incomplete handshake")
        connection.close()
    expect(boot_time() - began < 8, "an incomplete handshake has not ended after 5 s")
    say("HTTP, TLS 1.2, other protocol names and unfinished handshakes are refused")


def refused_nodes(stage, folder):
    """A node does not start without protection, or with a certificate that is not its own."""
    mixed = f"{stage.directory}/mixed"
    shutil.copytree(f"{folder}/node-1", mixed)
    shutil.copy(f"{folder}/node-2/tls.key", mixed)
    cases = [
        ({"listen_client": "0.0.0.0:0"}, 78, "--insecure"), ({"listen_peer": "[::]:0"}, 78, "--tls"),
        ({"tls": f"{folder}/node-2"}, 78, "this is node 1"), ({"tls": mixed}, 78, "mixed/tls.key"),
        ({"tls": f"{folder}/node-1", "insecure": True}, 64, "--insecure"), ({"plaintext": "accept"}, 64, "--tls"),
    ]
    cluster = Cluster(stage, "refused", nodes=1)
    node = cluster.nodes[1]
    for flags, status, words in cases:
        node.start(**flags)
        expect_equal(node.exit_within(5), status, f"exit status of a node with {flags}")
        expect(words in node.said(), f"the error for {flags} does not contain {words!r}: {node.said()}")
    node.start()
    cluster.ready()
    say(f"{len(cases)} unsafe command lines of serve are refused")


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
    expect_equal((status["role"], status["term"]), ("leader", term), "role and term of the leader after the storm")
    expect_equal(len(connected), ROUNDS * STORM, "number of clients that were served")
    say(f"{len(connected)} clients have connected in {milliseconds(boot_time() - began)}, and the leader stayed")


def serial(address, identity):
    """The serial number of the certificate that a node shows."""
    host, port = address.split(":")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(f"{identity}/ca.crt")
    context.set_alpn_protocols(["leasehold-client"])
    with socket.create_connection((host, int(port)), 2) as plain, context.wrap_socket(plain, server_hostname=host) as one:
        return one.getpeercert()["serialNumber"]


def certificates(stage):
    """Renews all certificates and replaces the CA while clients work. No request fails, and no node restarts."""
    folder = create(stage, "certs")
    # Machines have copies of their folders.
    copies = f"{stage.directory}/copies"
    identity = f"{copies}/admin-ana"

    def distribute():
        shutil.copytree(folder, copies, dirs_exist_ok=True)
        for node in cluster.nodes.values():
            if node.is_running:
                node.process.send_signal(signal.SIGHUP)

    cluster = Cluster(stage, "renewed", identity=identity, tls=f"{copies}/node-{{id}}")
    distribute()
    cluster.start()
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    tenure = line.value(None, "acquire", "kept", "--ttl", "60s")
    bench = threading.Thread(
        target=lambda: results.append(line.value(None, "bench", "--workload", "cycle", "--seconds", "8", seconds=30)))
    results = []
    bench.start()
    serials = {serial(address, identity) for address in cluster.addresses}
    expect_equal(len(serials), 3, "number of different certificates")
    for words in (["authority", folder, "--next"], ["renew", folder], ["authority", folder, "--drop-old"]):
        status, _, error = processes.run([stage.binary, "cert", *words], 10)
        expect_equal((status, error), (0, ""), f"exit status and errors of cert {words[0]}")
        distribute()
        for node in cluster.nodes.values():
            wait_for(lambda: "certificate_loaded" in node.said(), 5, "the new certificate")
        line.value(None, "renew", "kept", "--claim", tenure["claim"])
    expect(not serials & {serial(address, identity) for address in cluster.addresses}, "an old certificate is in use")
    # Half of a new set changes nothing.
    shutil.copy(f"{folder}/node-2/tls.key", f"{copies}/node-1/tls.key")
    cluster.nodes[1].process.send_signal(signal.SIGHUP)
    cluster.nodes[1].process.send_signal(signal.SIGHUP)
    serial(cluster.addresses[0], identity)
    bench.join()
    expect_equal((results[0]["errors"], results[0]["unknown"]), (0, 0), "failed operations during the renewals")
    expect_equal([node.starts for node in cluster.nodes.values()], [1, 1, 1], "number of starts")
    status, output, _ = processes.run([stage.binary, "cert", "list", folder], 10)
    expect(status == 0 and "node/3" in output, "cert list does not show the identities")
    say(f"all certificates and the CA were replaced during {results[0]['ops']} operations, none of which failed")


def migration(stage):
    """Moves a running cluster from plaintext to TLS, one node at a time. No acknowledged write is lost."""
    folder = create(stage, "certs")
    identity = f"{folder}/admin-ana"
    cluster = Cluster(stage, "migrated")
    cluster.start()
    writers = [history.Writer(cluster, str(number)) for number in range(2)]
    for writer in writers:
        writer.start()

    def restart(**flags):
        for node in cluster.nodes.values():
            node.process.send_signal(signal.SIGTERM)
            expect_equal(node.exit_within(5), 0, f"exit status of node {node.id}")
            node.start(**flags)
            cluster.ready()
            time.sleep(0.3)

    own = {"tls": f"{folder}/node-{{id}}"}
    restart(**own, plaintext="accept")
    line = CommandLine(stage.binary, cluster.endpoints, LEASE_TLS=identity)
    line.value(None, "acquire", "secure", "--ttl", "60s")
    modes = [(node["protection"], node["plaintext_connections"] > 0) for node in line.value(None, "status")["nodes"]]
    expect(all(mode == "migration" for mode, _ in modes) and any(plain for _, plain in modes), f"status shows {modes}")
    for writer in writers:
        writer.finish()
    verify(cluster, writers)
    cluster.identity = identity
    restart(**own)
    expect_equal(line.value(None, "get", "secure")["name"], "secure", "name of the lease after the migration")
    CommandLine(stage.binary, cluster.endpoints, LEASE_TLS="").failure(78, "tls_required", "get", "secure")
    say("every node was restarted twice, and now refuses connections without TLS")


security.seconds = 180
certificates.seconds = 90
migration.seconds = 120
