"""`Tools/surface.txt` lists all that users can depend on, so that each change to it is seen in review."""

import difflib
import os
import re

import pytest

from harness import public_api, surface
from harness.paths import TOP
from harness.secure_cluster import SecureCluster

FILE = TOP / "Tools/surface.txt"
UPDATE = "UPDATE_SURFACE=1 Tests/EndToEnd/run --debug surface"
HEADER = f"""The public surface of Leasehold, previews included. Tools/manual/reference/stability.md says what may change.
This file is generated. To update it: {UPDATE}
"""
OF_PROGRAM = {
    "Commands and flags": surface.commands,
    "JSON keys of commands": surface.command_results,
    "Exit statuses": surface.exit_statuses,
    "Environment variables": surface.variables,
    "Settings": surface.settings,
    "Error codes": surface.error_codes,
    "Metrics": surface.metrics,
    "HTTP routes": surface.routes,
    "HTTP schemas": surface.schemas,
}
OF_LIBRARIES = {
    "Swift": public_api.swift,
    "Python": public_api.python,
    "Go": public_api.golang,
    "TypeScript": public_api.typescript,
}


@pytest.fixture(scope="module")
def cluster(module_stage):
    cluster = SecureCluster(module_stage, nodes=1, http=True)
    cluster.start()
    return cluster


def heading_first(line):
    is_heading = re.match(
        r" +(@nonexhaustive |final )?(class|struct|enum|protocol|interface|type|leasehold|operation|object)[ ,\n]", line
    )
    return not is_heading, line


def formatted(lines):
    """Sorts the lines, and indents each `OWNER: TEXT` below its owner. Git shows that owner above each change."""
    owners = {}
    for line in lines:
        owner, *text = line.split(": ", 1)
        owners.setdefault(owner, set()).update(f"    {each.strip()}\n" for each in text)
    return "".join(f"{owner}\n{''.join(sorted(owners[owner], key=heading_first))}" for owner in sorted(owners))


def check_section(title, lines):
    present = formatted(lines)
    assert present, f"nothing was found for {title}"
    _, *parts = re.split(r"\n== (.*) ==\n\n", FILE.read_text())
    sections = dict(zip(parts[::2], parts[1::2]))
    differences = difflib.unified_diff(with_owners(sections.get(title, "")), with_owners(present), n=0)
    changes = [line for line in list(differences)[2:] if not line.startswith("@@")]
    advice = f"the surface has changed. If that is intended, run {UPDATE}"
    if os.environ.get("UPDATE_SURFACE"):
        sections[title] = present
        FILE.write_text(HEADER + "".join(f"\n== {each} ==\n\n{sections.get(each, '')}" for each in OF_PROGRAM | OF_LIBRARIES))
        changes = [line for line in changes if line.startswith("-")]
        advice = "the file was updated, but lost these lines. Commit it only if the page about stability allows that"
    if changes:
        pytest.fail("\n".join([f"{title}: {advice}", *changes]), pytrace=False)


def with_owners(section):
    entries = (entry.split("\n    ") for entry in re.split(r"\n(?! )", section.strip()))
    return [line for owner, *texts in entries for line in [f"{owner}: {text}" for text in texts] or [owner]]


@pytest.mark.parametrize("title", OF_PROGRAM)
def test_program_has_the_listed_surface(cluster, title):
    check_section(title, OF_PROGRAM[title](cluster))


@pytest.mark.timeout(600)
@pytest.mark.parametrize("title", OF_LIBRARIES)
def test_library_has_the_listed_api(stage, title):
    check_section(title, OF_LIBRARIES[title](stage))
