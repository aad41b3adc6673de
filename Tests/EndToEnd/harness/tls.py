"""Certificate folders from `leasehold cert`, and checks of nodes that use them."""

import signal
import socket

from harness import processes
from harness.timing import boot_time, wait_for


def create(stage, name, *words):
    """Creates certificates for an administrator, and by default for the nodes 127.0.0.1 to 3. Returns the folder."""
    if "--nodes" not in words:
        words += ("--nodes", "127.0.0.1,127.0.0.2,127.0.0.3")
    folder = f"{stage.directory}/{name}"
    status, _, error = processes.run([stage.binary, "cert", "create", folder, "--admin", "ana", *words], 10)
    assert (status, error) == (0, ""), "exit status and errors of cert create"
    return folder


def add(stage, folder, *words):
    """Creates another identity. Returns its folder."""
    status, _, error = processes.run([stage.binary, "cert", words[0], folder, *words[1:]], 10)
    assert (status, error) == (0, ""), f"exit status and errors of cert {words[0]}"
    return f"{folder}/{words[0]}-{words[1]}"


def sign(folder, identity, uri, begin, end, usage="clientAuth"):
    """Lets OpenSSL replace the certificate of an identity: another URI, and another period of validity."""
    configuration = f"{identity}/openssl.cnf"
    with open(configuration, "w", encoding="utf-8") as file:
        file.write(
            f"[ca]\ndefault_ca=a\n[a]\nnew_certs_dir={identity}\ndatabase={identity}/index\nrand_serial=yes\n"
            f"default_md=sha256\npolicy=p\nx509_extensions=x\n[p]\ncommonName=supplied\n[x]\n"
            f"basicConstraints=critical,CA:FALSE\nextendedKeyUsage={usage}\nsubjectAltName=URI:{uri}\n"
        )
    open(f"{identity}/index", "w", encoding="utf-8").close()
    for command in (
        ["openssl", "req", "-new", "-key", f"{identity}/tls.key", "-subj", "/CN=admin\\/eve", "-out", f"{identity}/r"],
        f"openssl ca -batch -notext -config {configuration} -cert {folder}/ca.crt -keyfile {folder}/ca.key "
        f"-startdate {begin} -enddate {end} -in {identity}/r -out {identity}/tls.crt".split(),
    ):
        status, _, error = processes.run(command, 10)
        assert status == 0, f"exit status of {' '.join(command[:2])} ({error})"


def openssl_client(address, identity, *flags):
    """The command that connects with OpenSSL."""
    return ["openssl", "s_client", "-connect", address, "-cert", f"{identity}/tls.crt", "-key", f"{identity}/tls.key", *flags]


def unfinished_handshakes(address):
    """Connections that send nothing, or only the first 1 to 4 bytes of a hello, end after 5 s."""
    host, port = address.split(":")
    silent = [socket.create_connection((host, int(port)), 8) for _ in range(5)]
    for count, connection in enumerate(silent):
        connection.sendall(b"\x16\x03\x01\x02"[:count])
    began = boot_time()
    for connection in silent:
        assert connection.recv(1) == b"", "answer to an incomplete handshake"
        connection.close()
    assert boot_time() - began < 8, "an incomplete handshake has not ended after 5 s"


def log_lines(node, event):
    """The lines of an event in the log of a node."""
    return [line for line in node.said().splitlines() if line.split()[2:3] == [event]]


def reload_files(node, event, known):
    """Sends SIGHUP until the log has more than `known` lines of an event. Returns the last one."""

    def new_lines():
        node.process.send_signal(signal.SIGHUP)
        return log_lines(node, event)[known:]

    # Without a signal, a node checks its files only every 10 s.
    return wait_for(new_lines, 5, f"{event} in the log of node {node.id}")[-1]
