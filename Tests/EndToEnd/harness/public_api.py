"""Lists the public API of each library, with the tools of its language."""

import json
import os
import pathlib
import sys

import pytest

from harness import libraries, packages
from harness.deployment import succeed
from harness.paths import BUILD, PROGRAMS, PYTHON_CLIENT, TOP

LISTERS = PROGRAMS / "public-api"
SWIFT_MODULES = ("Leasehold", "LeaseholdTesting")
#: The compiler adds these to nearly every type.
IMPLICIT_PROTOCOLS = {"Copyable", "Escapable", "SendableMetatype", "BitwiseCopyable"}


def swift_search_flags(binary):
    """The flags with which Swift's tools find the modules that were built with the program."""
    built = pathlib.Path(binary).resolve().parent
    if not (built / "Modules").exists() and not built.is_relative_to(BUILD.resolve()):
        pytest.skip("needs the Swift modules, and LEASEHOLD names a copy of the program")
    return [word for folder in [built / "Modules", *built.glob("C*.build")] for word in ("-I", folder)]


def symbol_graphs(stage):
    """Includes the graphs of extensions to the types of other modules."""
    target = json.loads(succeed(["swift", "-print-target-info"]))["target"]["triple"]
    command = ["swift", "symbolgraph-extract", "-target", target, *swift_search_flags(stage.binary)]
    for module in SWIFT_MODULES:
        succeed([*command, "-module-name", module, "-skip-synthesized-members", "-output-dir", stage.directory])
    return [json.loads(path.read_text()) for path in pathlib.Path(stage.directory).glob("*.symbols.json")]


def declaration(symbol):
    return "".join(fragment["spelling"] for fragment in symbol["declarationFragments"])


def swift(stage):
    for graph in symbol_graphs(stage):
        paths = {each["identifier"]["precise"]: [graph["module"]["name"], *each["pathComponents"]] for each in graph["symbols"]}
        protocols = {}
        for relation in graph["relationships"]:
            if relation["kind"] in ("conformsTo", "inheritsFrom"):
                name = relation.get("targetFallback") or paths[relation["target"]][-1]
                protocols.setdefault(relation["source"], set()).add(name.split(".")[-1])
        for symbol in graph["symbols"]:
            identifier = symbol["identifier"]["precise"]
            is_type = symbol["kind"]["identifier"] in ("swift.struct", "swift.class", "swift.enum", "swift.protocol")
            owner = ".".join(paths[identifier] if is_type else paths[identifier][:-1])
            yield f"{owner}: {declaration(symbol)}"
            if adopted := sorted(protocols.get(identifier, set()) - IMPLICIT_PROTOCOLS):
                yield f"{owner}: inherits {', '.join(adopted)}"


def python(_):
    command = [sys.executable, "-B", LISTERS / "list.py", "leasehold", "leasehold.testing", "leasehold.testing.fixtures"]
    return succeed(command, env=os.environ | {"PYTHONPATH": f"{PYTHON_CLIENT}:{BUILD / 'pytest'}"}).splitlines()


def golang(_):
    module = TOP / "Tools/clients/go"
    # No other module can import a package below `internal`.
    folders = {path.parent for path in module.glob("**/*.go") if "internal" not in path.relative_to(module).parts}
    return succeed(["go", "run", LISTERS / "list.go", *folders], 600, env=libraries.tool_environment()).splitlines()


def typescript(_):
    environment = libraries.tool_environment() | {"NODE_PATH": str(packages.installed("languages") / "lib/node_modules")}
    return succeed(["node", LISTERS / "list.cjs", libraries.node_modules() / "leasehold"], env=environment).splitlines()
