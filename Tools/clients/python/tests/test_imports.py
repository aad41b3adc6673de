"""The modules of the package form layers."""

import ast
import graphlib
import importlib.util
import pathlib

ROOT = pathlib.Path(__file__).parent.parent
MODULES = {
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__"): path
    for path in ROOT.glob("leasehold/**/*.py")
}


def imports(path):
    """Includes the imports inside functions, and those for type checkers."""
    package = ".".join(path.parent.relative_to(ROOT).parts)
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = importlib.util.resolve_name("." * node.level + (node.module or ""), package)
            yield from (f"{base}.{alias.name}" if f"{base}.{alias.name}" in MODULES else base for alias in node.names)


def test_modules_have_no_import_cycles():
    graph = {name: set(imports(path)) for name, path in MODULES.items()}
    assert {"leasehold._system", "leasehold._core.core"} <= graph["leasehold._session"]
    graphlib.TopologicalSorter(graph).prepare()
