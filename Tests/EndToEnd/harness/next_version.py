"""A version that really differs from this one, in the two ways that a later release may."""

import shutil

from harness.deployment import succeed
from harness.paths import BUILD, TOP

#: From level 4 on, acquires of names with this prefix are refused.
RESERVED_PREFIX = "next/"

#: What every response, and every other message with optional fields, gains.
OPTIONAL_FIELDS = (7).to_bytes(8, "little")

#: For each file in Sources: a text, and its replacement.
CHANGES = {
    "LeaseholdCommand/Commands/Dispatcher.swift": ('let version = "', 'let version = "9'),
    "LeaseModel/Limits/Settings+Level.swift": ("let knownLevel: UInt64 = 3", "let knownLevel: UInt64 = 4"),
    "LeaseStateMachine/Claims/StateMachine+Acquire.swift": (
        "let nameHash = claimStore.hash(command.name)",
        f'if settings.level >= 4, command.name.hasPrefix(text: "{RESERVED_PREFIX}") {{ return .refused(.nameReserved) }}\n'
        "let nameHash = claimStore.hash(command.name)",
    ),
    # An event grows at its end.
    "LeaseholdWire/Watching/WatchedEvent.swift": (
        "let size = bytes.count - start",
        "bytes.append(uint64: 7)\nlet size = bytes.count - start",
    ),
    "LeaseholdWire/Frames/Fields.swift": ("Fields() { append(uint16: 0) }", "Fields() { append(uint16: 8); append(uint64: 7) }"),
}


def changed_sources():
    """Yields the path and the new text of each changed file."""
    for name, (old, new) in CHANGES.items():
        text = (TOP / "Sources" / name).read_text()
        assert text.count(old) == 1, f"Sources/{name} must contain {old!r} once; adapt CHANGES"
        yield f"Sources/{name}", text.replace(old, new)


def build():
    """Returns the program. It is a debug build, which takes a fifth of the time."""
    folder = BUILD / "next-version"
    for name in ("Sources", "Tests", "Simulation", "Tools"):
        shutil.rmtree(folder / name, ignore_errors=True)
        shutil.copytree(TOP / name, folder / name, symlinks=True, ignore=shutil.ignore_patterns("node_modules"))
    shutil.copy2(TOP / "Package.swift", folder)
    for path, text in changed_sources():
        (folder / path).write_text(text)
    succeed(["swift", "build", "--product", "leasehold"], 1200, cwd=folder)
    return folder / ".build/debug/leasehold"
