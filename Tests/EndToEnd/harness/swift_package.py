"""The Swift packages of the documentation: the first one of a reader, and the server with its real dependencies."""

import os
import pathlib
import re
import shutil
import subprocess

from harness.examples import examples_on
from harness.paths import SWIFT_GUIDES, TOP

SOURCES = TOP / "Tools/examples/server"

PACKAGE = """// swift-tools-version: 6.2
import PackageDescription

let common: [Target.Dependency] = [
    .product(name: "Leasehold", package: "leasehold"),
    .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
    .product(name: "Logging", package: "swift-log"),
    .product(name: "Metrics", package: "swift-metrics"),
]

let package = Package(
    name: "shop",
    platforms: [.macOS("26.0")],
    dependencies: [
        .package(name: "leasehold", path: "LEASEHOLD"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", from: "2.28.0"),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", from: "2.13.0"),
        .package(url: "https://github.com/apple/swift-log", from: "1.16.0"),
        .package(url: "https://github.com/apple/swift-metrics", from: "2.9.0"),
    ],
    targets: [
        .executableTarget(
            name: "shop", dependencies: common + [.product(name: "Hummingbird", package: "hummingbird")]),
        .executableTarget(name: "shutdown", dependencies: common),
    ])
"""


def first_package():
    """Returns the `Package.swift` of the guide "Getting started", for this checkout. Its target is `billing`."""
    arguments = examples_on(SWIFT_GUIDES / "GettingStarted.md")[0].code
    # In a release, the guide names a tag that does not exist yet when the tests run.
    arguments = re.sub(r"\.package\(.*\)", f'.package(path: "{TOP}")', arguments)
    arguments = re.sub(r'package: ".*?"', f'package: "{TOP.name}"', arguments)
    return f'// swift-tools-version: 6.2\nimport PackageDescription\nlet package = Package(name: "billing", {arguments})\n'


def build(folder):
    """Writes the package and builds it. Returns the folder of the programs `shop` and `shutdown`.

    LEASEHOLD_SERVER_BUILD names a folder to keep for the next run: the first build takes minutes.
    """
    folder = pathlib.Path(os.environ.get("LEASEHOLD_SERVER_BUILD", folder))
    shutil.rmtree(folder / "Sources", ignore_errors=True)
    for target, source in (("shop", SOURCES / "main.swift"), ("shutdown", SOURCES / "Cases/main.swift")):
        (folder / "Sources" / target).mkdir(parents=True)
        shutil.copy2(source, folder / "Sources" / target / "main.swift")
        shutil.copy2(SOURCES / "LeaseAdapters.swift", folder / "Sources" / target)
    (folder / "Package.swift").write_text(PACKAGE.replace("LEASEHOLD", str(TOP)))
    done = subprocess.run(["swift", "build", "--package-path", folder], capture_output=True, text=True, check=False)
    if done.returncode != 0:
        raise AssertionError(f"the server does not build:\n{done.stdout[-4000:]}{done.stderr[-2000:]}")
    return folder / ".build/debug"
