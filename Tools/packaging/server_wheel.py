"""The program as a wheel: https://packaging.python.org/en/latest/specifications/binary-distribution-format/."""

import base64
import hashlib
import platform

from formats import Entry, copy_of, notices, write_zip
from release import NEWEST_SYMBOLS, REPOSITORY, SUMMARY

METADATA = """\
Metadata-Version: 2.4
Name: leasehold-server
Version: {version}
Summary: The server and the command line of Leasehold, a {summary}
Project-URL: Source, {repository}
{licenses}
Description-Content-Type: text/markdown

Installs the program `leasehold`. `leasehold dev` starts a cluster on this machine. TLS needs the system's OpenSSL 3.

The library for Python is `leasehold-client`.
"""
WHEEL = "Wheel-Version: 1.0\nGenerator: leasehold\nRoot-Is-Purelib: false\nTag: {tag}\n"


def _record(path, content):
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{path},sha256={digest},{len(content)}\n"


def build_server_wheel(release, output):
    name = f"leasehold_server-{release.version}"
    tag = f"py3-none-manylinux_{NEWEST_SYMBOLS['GLIBC'].replace('.', '_')}_{platform.machine()}"
    licenses = "\n".join(f"License-File: {file}" for file in notices())
    metadata = METADATA.format(version=release.version, summary=SUMMARY, repository=REPOSITORY, licenses=licenses)
    entries = {
        # pip copies the program itself to `bin`. A launcher in Python would slow down every command.
        f"{name}.data/scripts/leasehold": copy_of(release.program, 0o755),
        f"{name}.dist-info/METADATA": Entry(metadata.encode()),
        f"{name}.dist-info/WHEEL": Entry(WHEEL.format(tag=tag).encode()),
        **notices(f"{name}.dist-info/licenses/"),
    }
    records = "".join(_record(path, entry.content) for path, entry in entries.items())
    entries[f"{name}.dist-info/RECORD"] = Entry(f"{records}{name}.dist-info/RECORD,,\n".encode())
    return write_zip(output / f"{name}-{tag}.whl", entries, release)
