"""Reads the files with the credential and the certificates of a client."""

from __future__ import annotations

import codecs
import errno
import os
import re
import ssl
import stat

from ._core.errors import LeaseholdError

#: How every credential begins, and its length.
_SECRET_PREFIX, _SECRET_LENGTH = b"leasehold_", 53
_MAX_CREDENTIAL_BYTES = 4096
_MAX_PEM_BYTES = 1 << 20


def _file_error(path: str, failure: Exception | None, expected: str) -> LeaseholdError:
    if type(failure) is OSError and failure.errno in (errno.EMFILE, errno.ENFILE):
        return LeaseholdError("unreachable", f"{path} was not read, because too many files are open")
    if isinstance(failure, FileNotFoundError):
        problem = "does not exist"
    elif isinstance(failure, PermissionError):
        problem = "is not readable for this user"
    else:
        problem = f"does not contain {expected}"
    return LeaseholdError("certificate_invalid", f"{path} {problem}")


def _read_file(path: str, max_bytes: int, expected: str) -> bytes:
    """Reads a file to its end."""
    try:
        # Opening a named pipe would wait for its writer.
        mode = os.stat(path).st_mode
        if stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode):
            reason = "is read again later to notice changes, so it cannot be a pipe; save it in a file"
            raise LeaseholdError("certificate_invalid", f"{path} {reason}")
        # A buffer would cost two more system calls, and each of them lets another thread take the GIL.
        with open(path, "rb", buffering=0) as file:
            content = b""
            while len(content) <= max_bytes and (part := file.read(max_bytes + 1 - len(content))):
                content += part
    except OSError as failure:
        raise _file_error(path, failure, expected) from None
    if len(content) > max_bytes:
        raise LeaseholdError("certificate_invalid", f"{path} exceeds the limit of {max_bytes >> 10} KiB")
    return content


def read_credential(path: str) -> str:
    """Ignores a byte order mark, and white space around the credential."""
    credential = _read_file(path, _MAX_CREDENTIAL_BYTES, "a credential").removeprefix(codecs.BOM_UTF8).strip()
    if credential.startswith((b'"', b"'")):
        raise LeaseholdError("certificate_invalid", f"the credential in {path} is in quotes; remove them")
    if not re.fullmatch(rb"[!-~]+", credential):
        raise _file_error(path, None, "a credential")
    if len(credential) < _SECRET_LENGTH and _SECRET_PREFIX.startswith(credential[: len(_SECRET_PREFIX)]):
        raise _file_error(path, None, "a complete credential")
    return credential.decode()


def create_context(authorities: str | None = None) -> ssl.SSLContext:
    """Trusts the CAs in a PEM text. If it is missing or empty, the context trusts those of the system."""
    context = ssl.create_default_context(cadata=authorities)
    # The other ports of a node then refuse the handshake.
    context.set_alpn_protocols(["http/1.1"])
    return context


def load_context(folder: str, has_certificate: bool) -> ssl.SSLContext:
    """Loads a folder from `leasehold cert`."""
    authority, certificate, key = (os.path.join(folder, name) for name in ("ca.crt", "tls.crt", "tls.key"))
    # Only comments and byte order marks are not ASCII. OpenSSL would skip a certificate behind a mark in a bundle.
    authorities = _read_file(authority, _MAX_PEM_BYTES, "a certificate").decode("ascii", "ignore")
    if not authorities:
        raise _file_error(authority, None, "a certificate")
    try:
        context = create_context(authorities)
    except OSError as failure:
        raise _file_error(authority, failure, "a certificate") from None
    # The CA may be an intermediate. This is `ssl.VERIFY_X509_PARTIAL_CHAIN`, which Python 3.9 lacks.
    context.verify_flags |= 0x80000
    if has_certificate:
        # OpenSSL opens these files itself. It has no limit, and does not say which of the two is unusable.
        _read_file(certificate, _MAX_PEM_BYTES, "a certificate")
        _read_file(key, _MAX_PEM_BYTES, "a key")
        try:
            # Without a password, OpenSSL would ask for one at the terminal.
            context.load_cert_chain(certificate, key, password="")
        except OSError as failure:
            expected = f"the unencrypted key of {certificate}, or that file is incomplete"
            raise _file_error(key, failure, expected) from None
    return context
