"""Inserts the bugs of Simulation/Planted into a copy of the package. The README there describes their entries."""

import json
import re
import sys
import textwrap
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TOP = Path(__file__).resolve().parents[2]
COPY = TOP / ".build/planted"
#: What the build of the simulator reads.
COPIED = ["Package.swift", "Sources/**/*", "Simulation/**/*.swift", "Simulation/CViewerPage/**/*"]
POSITIONS = ("before", "after", "replace")


class EntryError(Exception):
    """The entry of a bug is malformed, or no longer fits the sources."""


@dataclass(frozen=True)
class Edit:
    """Code for one place of a file. Without a position, it is appended to the file."""

    file: str
    code: str
    position: str | None = None
    anchor: str = ""


@dataclass(frozen=True)
class Bug:
    #: The file that contains the entry.
    origin: Path
    name: str
    effect: str
    found_by: list[str]
    profiles: list[str]
    seeds: int
    edits: list[Edit]

    @property
    def case(self) -> str:
        """The name in Swift."""
        return re.sub("-(.)", lambda match: match[1].upper(), self.name)


@dataclass(frozen=True)
class Change:
    """Replaces a range of a file's text. The range of an insertion is empty."""

    start: int
    end: int
    text: str
    bug: Bug


def read_edit(keys: dict[str, str]) -> Edit:
    for position in POSITIONS:
        if position in keys:
            return Edit(position=position, anchor=keys.pop(position), **keys)
    return Edit(**keys)


def read_bug(origin: Path, keys: dict[str, Any]) -> Bug:
    try:
        bug = Bug(origin=origin, edits=[read_edit(edit) for edit in keys.pop("edit", [])], **keys)
    except TypeError as error:
        raise EntryError(f"{origin}: {keys.get('name')}: a key is missing or unknown ({error})") from None
    if not any(f"planted(.{bug.case})" in edit.code for edit in bug.edits):
        raise EntryError(f"{origin}: {bug.name}: no edit contains planted(.{bug.case}), so the bug could never be found")
    return bug


def read_bugs(top: Path) -> list[Bug]:
    bugs: list[Bug] = []
    for path in sorted(top.glob("Simulation/Planted/*.toml")):
        origin = path.relative_to(top)
        try:
            entries = tomllib.loads(path.read_text(encoding="utf-8-sig"))["bug"]
        except tomllib.TOMLDecodeError as error:
            raise EntryError(f"{origin}: {error}") from None
        bugs += [read_bug(origin, keys) for keys in entries]
    return bugs


def locate(edit: Edit, bug: Bug, sources: dict[str, bytes]) -> Change:
    """Finds the place of an edit. Indentation and line breaks do not matter, so formatting breaks no anchor."""
    subject = f"{bug.origin}: {bug.name}: {edit.file}"
    if edit.file not in sources:
        raise EntryError(f"{subject} does not exist. Set `file` to the file that now has the rule.")
    text, code = sources[edit.file].decode(), edit.code.strip()
    if edit.position is None:
        return Change(len(text), len(text), f"\n{code}\n", bug)
    tokens = [rf"\b{word}\b" if word else re.escape(sign) for word, sign in re.findall(r"(\w+)|(\S)", edit.anchor)]
    matches = list(re.finditer(r"\s*".join(tokens), text))
    quoted = textwrap.indent(edit.anchor.strip(), "    ")
    if not matches:
        raise EntryError(f"{subject} lacks this anchor. Set `{edit.position}` to the code that has replaced it.\n{quoted}")
    if len(matches) > 1:
        lines = ", ".join(str(text.count("\n", 0, match.start()) + 1) for match in matches)
        raise EntryError(f"{subject} has this anchor in lines {lines}. Extend `{edit.position}` until it is unique.\n{quoted}")
    start, end = matches[0].span()
    if edit.position == "replace":
        return Change(start, end, code, bug)
    offset = text.rfind("\n", 0, start) + 1 if edit.position == "before" else text.index("\n", end) + 1
    return Change(offset, offset, code + "\n", bug)


def apply(changes: list[Change], text: str) -> str:
    parts: list[str] = []
    done = 0
    for change in sorted(changes, key=lambda change: (change.start, change.end)):
        if change.start < done:
            raise EntryError(f"{change.bug.origin}: {change.bug.name}: another bug replaces this code. Choose another anchor.")
        parts += [text[done : change.start], change.text]
        done = change.end
    return "".join(parts) + text[done:]


def declarations(bugs: list[Bug]) -> Iterator[tuple[str, str]]:
    """The names of the bugs for all targets, and their trials for the search."""

    def cases(names: list[str]) -> str:
        return "[" + ", ".join(f".{name}" for name in names) + "]"

    names = "".join(f'    case {bug.case} = "{bug.name}"\n' for bug in bugs)
    yield "Sources/LeaseholdBase/PlantedBug.swift", f"public enum PlantedBug: String, CaseIterable, Sendable {{\n{names}}}\n"
    trials = "".join(
        f"        case .{bug.case}: Trial(properties: {cases(bug.found_by)}, profiles: {cases(bug.profiles)}, "
        f"seeds: {bug.seeds}, summary: {json.dumps(bug.effect, ensure_ascii=False)})\n"
        for bug in bugs
    )
    extension = f"extension PlantedBug {{\n    var trial: Trial {{\n        switch self {{\n{trials}        }}\n    }}\n}}\n"
    yield "Simulation/simulate/Mutants/PlantedBug+Trial.swift", f"import LeaseholdBase\nimport Simulator\n\n{extension}"


def planted_sources(top: Path) -> dict[str, bytes]:
    """Returns the files of the package with all bugs. Reports all edits that do not fit, and not only the first."""
    bugs = read_bugs(top)
    paths = (path for pattern in COPIED for path in top.glob(pattern) if path.is_file())
    sources = {str(path.relative_to(top)): path.read_bytes() for path in paths}
    changes: dict[str, list[Change]] = {}
    errors: list[str] = []
    for bug in bugs:
        for edit in bug.edits:
            try:
                changes.setdefault(edit.file, []).append(locate(edit, bug, sources))
            except EntryError as error:
                errors.append(str(error))
    if errors:
        raise EntryError("\n".join(errors))
    for file, changes_of_file in changes.items():
        sources[file] = apply(changes_of_file, sources[file].decode()).encode()
    sources["Sources/LeaseholdBase/PlantedBugs.swift"] = sources.pop("Simulation/Planted/PlantedBugs.swift")
    return sources | {file: text.encode() for file, text in declarations(bugs)}


def write_copy(top: Path, copy: Path) -> None:
    """Brings the copy up to date. Files that have not changed keep their times, so the next build is incremental."""
    try:
        sources = {copy / file: content for file, content in planted_sources(top).items()}
    except EntryError as error:
        sys.exit(f"{error}\nSee Simulation/Planted/README.md. Tools/scripts/check-planted-bugs repeats this check.")
    for path in [path for pattern in COPIED for path in copy.glob(pattern) if path.is_file() and path not in sources]:
        path.unlink()
    for path, content in sources.items():
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


if __name__ == "__main__":
    write_copy(TOP, COPY)
