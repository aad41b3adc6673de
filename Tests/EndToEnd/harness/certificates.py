"""Builds certificates that no CA would issue."""

import itertools
import pathlib
import shutil
import ssl

from harness import processes, wire
from harness.client import Connection, ConnectionRefusedByNode


def der(tag, *parts):
    """Encodes a value."""
    content = b"".join(parts)
    length = len(content)
    if length < 128:
        return bytes([tag, length]) + content
    size = (length.bit_length() + 7) // 8
    return bytes([tag, 128 | size]) + length.to_bytes(size, "big") + content


def slow_certificate():
    """A certificate whose key is a compressed point on an explicit curve. Decoding it takes a fifth of a second."""

    def integer(value):
        return der(2, value.to_bytes(value.bit_length() // 8 + 1, "big"))

    def identifier(digits):
        return der(6, bytes.fromhex("2a8648ce3d" + digits))

    # The time for a modular square root grows with the square of the number of factors 2 in the prime minus 1.
    prime = next(odd for odd in itertools.count((1 << 648) + 1, 1 << 649) if pow(3, odd - 1, odd) == 1)
    x = next(x for x in itertools.count(1) if pow(x**3 + x + 1, prime // 2, prime) == 1)
    point = b"\2" + x.to_bytes((prime.bit_length() + 7) // 8, "big")
    field, coefficients = der(0x30, identifier("0101"), integer(prime)), der(0x30, der(4, b"\1") * 2)
    curve = der(0x30, integer(1), field, coefficients, der(4, point), integer(7), integer(1))
    key = der(0x30, der(0x30, identifier("0201"), curve), der(3, b"\0" + point))
    algorithm, validity = der(0x30, identifier("040302")), der(0x30, der(0x17, b"260101000000Z") * 2)
    content = der(0x30, integer(1), algorithm, der(0x30), validity, der(0x30), key)
    return ssl.DER_cert_to_PEM_cert(der(0x30, content, algorithm, der(3, b"\0")))


AUTHORITY = "basicConstraints=critical,CA:TRUE"


def uris(*names):
    """The extension with these alternative names. In DER, because OpenSSL's own syntax has no zero bytes."""
    return "subjectAltName=DER:" + der(0x30, *(der(0x86, name) for name in names)).hex()


def issue(stage, name, issuer, *extensions, subject=None):
    """Creates the folder of an identity that trusts the cluster. Without an issuer, it signs itself."""
    identity = pathlib.Path(stage.directory, name)
    identity.mkdir()
    (identity / "extensions").write_text("\n".join(["subjectKeyIdentifier=hash", *extensions, ""]))
    name_flag = ["-subj", "/" if subject == "" else f"/CN={subject or name}"]
    signature = ["-CA", issuer[0], "-CAkey", issuer[1]] if issuer else ["-signkey", "tls.key"]
    for words in (
        [*"req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout tls.key -out request".split(), *name_flag],
        ["x509", "-req", "-in", "request", *signature, "-days", "90", "-extfile", "extensions", "-out", "tls.crt"],
    ):
        status, _, error = processes.run(["openssl", *words], 10, cwd=identity)
        assert status == 0, f"exit status of openssl {words[0]} ({error})"
    shutil.copy(f"{stage.directory}/certs/ca.crt", identity)
    return str(identity)


def signer(identity):
    """The certificate and the key of a CA."""
    return f"{identity}/tls.crt", f"{identity}/tls.key"


def concatenate(target, *sources):
    pathlib.Path(target).write_text("".join(pathlib.Path(source).read_text() for source in sources))


def reason(node, identity):
    """Why a node refuses an identity."""
    try:
        Connection(node.client_address, tls=identity, timeout=10).close()
    except ConnectionRefusedByNode as refusal:
        assert refusal.code == "authentication", f"code of the refusal of {identity}"
        return str(refusal)
    raise AssertionError(f"the node accepts {identity}")


def refusal_of_proxy(node, identity):
    """The code with which a node refuses a connection that acts for an administrator; None if it accepts it."""
    connection = Connection(node.client_address, tls=identity, greet=False, timeout=10)
    connection.send(wire.client_hello(7, method=2, proof=b"admin/ana"))
    try:
        return connection.read_welcome(10)
    except ConnectionRefusedByNode as refusal:
        return refusal.code
    finally:
        connection.close()
