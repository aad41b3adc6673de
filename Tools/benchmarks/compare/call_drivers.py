"""Installs the peers' clients, and builds the programs in `drivers/`, which time the calls of one client each."""

import dataclasses
import functools
import os
import pathlib
import shutil
import subprocess
import sys

from call_report import COMMAND_LINE, GO, PYTHON, SWIFT, TYPESCRIPT
from clusters import ETCD, Etcd, ZooKeeper
from harness import libraries, packages
from harness.paths import BUILD, TOP
from scenarios import FOLDER, Lab, say

TOOL = pathlib.Path(__file__).resolve().parent
SOURCES, BUILT = TOOL / "drivers", FOLDER / "drivers"
#: cslab-etcd3 is python-etcd3 for current versions of protobuf.
PYTHON_PEERS = ["cslab-etcd3==0.12.1", "aetcd==1.0.0", "kazoo==2.11.0", "aiozk==0.32.0", "grpcio==1.86.1", "protobuf==7.37.1"]
SWIFT_CONFIGURATION = "release"

#: The name of each peer in the file names and build tags of the drivers.
MODULES = {Etcd.name: "etcd", ZooKeeper.name: "zookeeper"}


@dataclasses.dataclass(frozen=True)
class Driver:
    command: list[str | pathlib.Path]
    variables: dict[str, str] = dataclasses.field(default_factory=dict)


def compile_with(checkout: pathlib.Path, *command: str | pathlib.Path) -> None:
    subprocess.run(command, env=libraries.tool_environment() | {"CHECKOUT": str(checkout)}, stdout=sys.stderr, check=True)


def build_swift(folder: pathlib.Path, checkout: pathlib.Path) -> Driver:
    flags = ["-c", SWIFT_CONFIGURATION, "--package-path", SOURCES / "swift", "--scratch-path", folder / "swift"]
    compile_with(checkout, "swift", "build", *flags, "--product", "driver")
    return Driver([folder / "swift" / SWIFT_CONFIGURATION / "driver"])


@functools.cache
def build_go(folder: pathlib.Path, checkout: pathlib.Path, module: str) -> Driver:
    compile_with(checkout, TOOL / "with-libraries", "build", "-tags", module, "-o", folder / "go", "driver")
    return Driver([folder / "go"])


def build_typescript(folder: pathlib.Path, checkout: pathlib.Path) -> Driver:
    shutil.rmtree(folder / "node", ignore_errors=True)
    shutil.copytree(SOURCES / "node", folder / "node")
    packages.install_node_types()
    # The library's build looks for the types of Node.js in its own checkout.
    if not (types := checkout / ".build/node-types").exists():
        types.parent.mkdir(exist_ok=True)
        types.symlink_to(BUILD / "node-types")
    compile_with(checkout, checkout / "Tools/clients/typescript/build", folder / "node/node_modules/leasehold")
    return Driver([packages.installed("languages") / "bin/node", folder / "node/driver.mjs"])


def python_driver(driver: str, module: str, path: pathlib.Path, **variables: str) -> Driver:
    # An installed library has its bytecode, which a new process would otherwise compile each time.
    cache = {"PYTHONPYCACHEPREFIX": str(BUILT / "bytecode"), "PYTHONDONTWRITEBYTECODE": ""}
    return Driver([sys.executable, SOURCES / f"python/{driver}_driver.py", module], {"PYTHONPATH": str(path)} | cache | variables)


@functools.cache
def install_python_peers(lab: Lab) -> pathlib.Path:
    folder = packages.install("lock-clients", PYTHON_PEERS)
    lab.versions |= dict(package.split("==") for package in PYTHON_PEERS)
    return folder


def build(lab: Lab, language: str, system: str) -> Driver:
    say(f"Building the driver: {language}, {system}")
    checkout = pathlib.Path((system == "Before" and lab.options.before_checkout) or TOP).resolve()
    module, folder = MODULES.get(system, "leasehold"), BUILT / system
    folder.mkdir(parents=True, exist_ok=True)
    # Swift and TypeScript take turns with Go's peers.
    if language == GO or (language in (SWIFT, TYPESCRIPT) and system in MODULES):
        return build_go(folder, checkout, module)
    if language == SWIFT:
        return build_swift(folder, checkout)
    if language == TYPESCRIPT:
        return build_typescript(folder, checkout)
    if language == COMMAND_LINE:
        program = ETCD.with_name("etcdctl") if system == Etcd.name else os.path.abspath(lab.programs[system])
        return python_driver("threads", f"command_{module}", SOURCES / "python", PROGRAM=str(program))
    driver = "threads" if language == PYTHON else "asyncio"
    path = checkout / "Tools/clients/python" if module == "leasehold" else install_python_peers(lab)
    return python_driver(driver, f"{driver}_{module}", path)
