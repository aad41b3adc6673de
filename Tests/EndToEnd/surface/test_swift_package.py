"""What a package that depends on Leasehold can see."""

import json
import pathlib
import re

from harness import processes, public_api
from harness.deployment import succeed
from harness.paths import TOP


def compiler_errors(stage, source):
    """Checks a file that belongs to another package."""
    path = pathlib.Path(stage.directory, "main.swift")
    path.write_text("".join(f"import {module}\n" for module in public_api.SWIFT_MODULES) + source)
    flags = ["-typecheck", "-swift-version", "6", "-package-name", "other", *public_api.swift_search_flags(stage.binary)]
    status, _, output = processes.run(["swiftc", *flags, path], 80)
    errors = re.findall(r"^/\S+ error: (.*)", output, re.MULTILINE)
    assert (status == 0) == (not errors), output
    return errors


def symbols(stage):
    return [symbol for graph in public_api.symbol_graphs(stage) for symbol in graph["symbols"]]


def test_package_exports_two_libraries_and_the_program(stage):
    package = json.loads(succeed(["swift", "package", "--scratch-path", stage.directory, "dump-package"], cwd=TOP))
    products = {product["name"]: product["targets"] for product in package["products"]}
    assert products == {module: [module] for module in public_api.SWIFT_MODULES} | {"leasehold": ["LeaseholdCommand"]}


def test_every_public_enum_can_grow(stage):
    enums = [symbol for symbol in symbols(stage) if symbol["kind"]["identifier"] == "swift.enum"]
    assert enums, "no enum was found"
    for symbol in enums:
        assert "@nonexhaustive" in public_api.declaration(symbol), f"add @nonexhaustive to {symbol['names']['title']}"


def test_switch_of_an_application_must_expect_new_cases(stage):
    source = "func handle(_ event: WatchEvent) { switch event { case .changed, .resyncRequired: break\n%s } }"
    assert compiler_errors(stage, source % "@unknown default: break") == []
    (error,) = compiler_errors(stage, source % "")
    assert "may have additional unknown values" in error


def test_public_declarations_name_no_internal_type(stage):
    named = {part.get("preciseIdentifier", "") for symbol in symbols(stage) for part in symbol["declarationFragments"]}
    # A mangled name begins with the length and the name of its module, unless that is the standard library.
    modules = {match[2][: int(match[1])] for name in named if (match := re.match(r"s:(\d+)(.*)", name))}
    assert modules and modules <= set(public_api.SWIFT_MODULES)


def test_imports_bring_no_internal_type_into_scope(stage):
    names = ["Nanoseconds", "RaftNode"]
    errors = compiler_errors(stage, "".join(f"print({name}.self)\n" for name in names))
    assert errors == [f"cannot find '{name}' in scope" for name in names]
