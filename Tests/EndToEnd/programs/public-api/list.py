"""Prints the exported declarations of the given modules, one on each line.

The text comes from the source, because `inspect.signature` prints annotations differently in each version of Python.
"""

import ast
import functools
import importlib
import inspect
import sys
import typing

FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


@functools.cache
def definitions(module):
    return {node.name: node for node in ast.parse(inspect.getsource(sys.modules[module])).body if hasattr(node, "name")}


def definition_of(value):
    """Exported classes name the package as their module, so this searches all its modules."""
    for name, module in sys.modules.items():
        if name.startswith("leasehold") and vars(module).get(value.__name__) is value and value.__name__ in definitions(name):
            return definitions(name)[value.__name__]
    raise LookupError(f"no module defines {value}")


def is_public(name):
    return not name.startswith("_") or (
        name.endswith("__") and name not in ("__module__", "__slots__", "__repr__", "__del__", "__getstate__", "__reduce__")
    )


def heading(node):
    """The decorators and the first line of a class or function."""
    return " ".join(ast.unparse(node).splitlines()[: len(node.decorator_list) + 1]).removesuffix(":")


def assignments(node):
    """Yields each target of a statement, with the text of its annotation."""
    if isinstance(node, ast.AnnAssign):
        yield node.target, f": {ast.unparse(node.annotation)}"
    elif isinstance(node, ast.Assign):
        yield from ((part, "") for target in node.targets for part in getattr(target, "elts", [target]))


def members(definition):
    """Yields the name and the declaration of each member, also of attributes that methods assign."""
    for node in definition.body:
        if isinstance(node, FUNCTIONS):
            # Applications have no session, so they cannot call a constructor that needs one.
            if not (node.name == "__init__" and "Session" in heading(node)):
                yield node.name, heading(node)
            for target, annotation in (each for statement in ast.walk(node) for each in assignments(statement)):
                if isinstance(target, ast.Attribute) and ast.unparse(target.value) == "self":
                    yield target.attr, target.attr + annotation
        for target, _ in assignments(node):
            yield target.id, ast.unparse(node)


def describe_class(value, exported):
    """Includes the members of private base classes, unless an exported base class lists them."""
    bases = [base for base in value.__mro__[1:-1] if base in exported or base.__module__ == "builtins"]
    yield f"class {value.__name__}({', '.join(base.__name__ for base in bases)})".removesuffix("()")
    overridden = set()
    for owner in value.__mro__:
        if owner.__module__.startswith("leasehold") and not any(issubclass(base, owner) for base in bases):
            found = list(members(definition_of(owner)))
            yield from (text for name, text in found if is_public(name) and name not in overridden)
            overridden.update(name for name, _ in found)


def describe(value, exported):
    if inspect.isclass(value):
        return describe_class(value, exported)
    if typing.get_origin(value) is typing.Literal:
        return [f"| {alternative!r}" for alternative in typing.get_args(value)]
    if inspect.isfunction(function := inspect.unwrap(value)):
        return [heading(definitions(function.__module__)[function.__name__])]
    return [f"= {value!r}"]


if __name__ == "__main__":
    modules = map(importlib.import_module, sys.argv[1:])
    exports = {f"{module.__name__}.{name}": getattr(module, name) for module in modules for name in module.__all__}
    for name, value in exports.items():
        for line in describe(value, list(exports.values())):
            print(f"{name}: {line}")
