"""The client libraries, and how to build and start their drivers."""

import dataclasses
import fcntl
import functools
import json
import os
import shlex
import shutil
import sys

from harness import packages, processes
from harness.paths import PYTHON_CLIENT, TESTS, TOP

DRIVERS = TESTS / "conformance/drivers"
#: `threads` and `asyncio` are the two forms of the Python library. `-k go` would select other tests too.
NAMES = ("swift", "threads", "asyncio", "golang", "typescript")


@dataclasses.dataclass(frozen=True)
class Library:
    name: str
    #: The command that starts its driver, and the variables that it needs.
    command: tuple
    environment: dict = dataclasses.field(default_factory=dict)

    @property
    def is_native(self):
        """Whether it speaks the native protocol, and not HTTP."""
        return self.name in ("swift", "run")


def tool_environment():
    """The environment in which the compilers of Go and TypeScript are found."""
    return os.environ | {"PATH": f"{packages.installed('languages')}/bin:{os.environ['PATH']}"}


def _compile(command, **options):
    status, output, error = processes.run(command, 600, env=tool_environment(), **options)
    assert status == 0, f"{shlex.join(map(str, command))} failed:\n{output}{error}"


def _build_golang(folder, top):
    _compile(["go", "build", "-buildvcs=false", "-o", folder / "driver"], cwd=top / DRIVERS.relative_to(TOP) / "go")


def _build_fleet(folder, top):
    """Lets the program choose source addresses. Thousands of clients also look less often for a suspension of the machine."""
    changes = {
        "client.go": [("new(net.Dialer)", "NewDialer()"), ("type dialFunc", "var NewDialer func() *net.Dialer\ntype dialFunc")],
        "renewer.go": [("resumeCheckInterval = 100 ", "resumeCheckInterval = 5000 ")],
    }
    source = top / "Tools/clients/go"
    for name, replacements in changes.items():
        text = (source / name).read_text()
        for old, new in replacements:
            assert old in text, f"{name} no longer contains {old}"
            text = text.replace(old, new)
        (folder / name).write_text(text)
    overlay = folder / "overlay.json"
    overlay.write_text(json.dumps({"Replace": {str(source / name): str(folder / name) for name in changes}}))
    command = ["go", "build", "-buildvcs=false", "-overlay", overlay, "-o", folder / "fleet"]
    _compile(command, cwd=top / "Tests/EndToEnd/programs/fleet")


def fleet_program():
    return _built("fleet", _build_fleet) / "fleet"


def _build_typescript(folder, top):
    _compile([top / "Tools/clients/typescript/build", folder / "node_modules/leasehold"])
    shutil.copy(top / DRIVERS.relative_to(TOP) / "node.mjs", folder)


def _built(name, build, top=TOP):
    """Returns the folder of a driver. One worker of a run builds it."""
    folder, run = top / ".build/drivers" / name, os.environ.get("PYTEST_XDIST_TESTRUNUID", str(os.getpid()))
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "built-by", "a+", encoding="utf-8") as mark:
        fcntl.flock(mark, fcntl.LOCK_EX)
        mark.seek(0)
        if mark.read() != run:
            build(folder, top)
            mark.truncate(0)
            mark.write(run)
    return folder


def node_modules():
    """Returns a folder with the package of the TypeScript library."""
    return _built("typescript", _build_typescript) / "node_modules"


def run_node(*arguments, **variables):
    """Runs Node.js with that package in reach of `require`. Returns its exit status and all its output."""
    command = [packages.installed("languages") / "bin/node", *arguments]
    status, output, error = processes.run(command, 300, env=os.environ | {"NODE_PATH": str(node_modules())} | variables)
    return status, output + error


@functools.cache
def library(name, top=TOP):
    """Returns a library of `NAMES`, or `run`, or with `other` the one whose driver is the command in CONFORMANCE_DRIVER.

    `top` can be the checkout of another version, with a release build.
    """
    binary = os.environ["LEASEHOLD"] if top == TOP else top / ".build/release/leasehold"
    drivers, python_client = (top / folder.relative_to(TOP) for folder in (DRIVERS, PYTHON_CLIENT))
    match name:
        case "swift":
            return Library(name, (os.path.join(os.path.dirname(binary), "leasehold-driver"),))
        case "threads" | "asyncio":
            return Library(name, (sys.executable, drivers / f"python_{name}.py"), {"PYTHONPATH": str(python_client)})
        case "run":
            return Library(name, (sys.executable, drivers / "run.py", binary))
        case "golang":
            return Library(name, (_built(name, _build_golang, top) / "driver",))
        case "typescript":
            driver = _built(name, _build_typescript, top) / "node.mjs"
            return Library(name, (packages.installed("languages") / "bin/node", driver))
    return Library(name, tuple(shlex.split(os.environ["CONFORMANCE_DRIVER"])))
