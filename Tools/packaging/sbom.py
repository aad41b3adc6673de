"""The software bill of materials of the program and the image: https://cyclonedx.org/docs/1.6/json."""

import email
import hashlib
import json
import platform
import re
import time
import urllib.parse

from formats import image_libraries
from release import run

#: The repositories of Swift whose code --static-swift-stdlib links. Their version is that of the toolchain.
SWIFT_LIBRARIES = ("swift", "swift-corelibs-libdispatch")


def _library(name, version, purl):
    return {"type": "library", "bom-ref": name, "name": name, "version": version, "purl": purl}


def _swift_libraries():
    version, tag = re.search(r"Swift version (\S+) \((.*)\)", run("swift", "--version")).groups()
    return [_library(name, version, f"pkg:github/swiftlang/{name}@{urllib.parse.quote(tag)}") for name in SWIFT_LIBRARIES]


def _image_packages(release):
    system = platform.freedesktop_os_release()
    for path, entry in sorted(image_libraries(release).items()):
        if path.startswith("var/lib/dpkg/status.d/"):
            status = email.message_from_bytes(entry.content)
            name, version = status["Package"], status["Version"]
            # Debian's advisories name source packages, which scanners read from `upstream`.
            source = status.get("Source", name).split()[0]
            qualifiers = f"arch={release.architecture}&distro={system['ID']}-{system['VERSION_ID']}&upstream={source}"
            package = urllib.parse.quote(f"{name}@{version}", safe="@:")
            yield _library(name, version, f"pkg:deb/{system['ID']}/{package}?{qualifiers}")


def build_sbom(release, output):
    linked, packages = _swift_libraries(), list(_image_packages(release))
    product = {"name": "leasehold", "version": release.version}
    hashes = [{"alg": "SHA-256", "content": hashlib.sha256(release.program.read_bytes()).hexdigest()}]
    program = product | {"type": "application", "bom-ref": "program", "hashes": hashes}
    document = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.6",
        "version": 1,
        "metadata": {
            "timestamp": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(release.time)),
            "component": product | {"type": "container", "bom-ref": "image"},
        },
        "components": [program, *linked, *packages],
        "dependencies": [
            {"ref": name, "dependsOn": [part["bom-ref"] for part in parts]}
            for name, parts in (("image", [program, *packages]), ("program", linked))
        ],
    }
    path = output / f"leasehold-{release.version}-sbom-{release.architecture}.cdx.json"
    path.write_text(json.dumps(document, indent=2) + "\n")
    return path
