"""The script that inserts the planted bugs into a copy of the sources."""

import runpy

import pytest

from harness.paths import TOP

write_copy = runpy.run_path(TOP / "Tools/scripts/planted_bugs.py")["write_copy"]
RULE = "func rule() {\n    first(a,\n        b)\n    second()\n    second()\n}\n"
ENTRY = """
[[bug]]
name = "wrong-rule"
effect = "a wrong rule"
found_by = ["oneVotePerTerm"]
profiles = ["swarm"]
seeds = 1
"""
BUG = "planted(.wrongRule)"


def edit(anchor, code=BUG, file="Sources/Rule.swift"):
    return f"[[bug.edit]]\nfile = '{file}'\ncode = '{code}'\n{anchor}\n"


def plant(folder, edits):
    files = {"Sources/Rule.swift": RULE, "Simulation/Planted/PlantedBugs.swift": "", "Simulation/Planted/a.toml": ENTRY + edits}
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    write_copy(folder, folder / "copy")
    return folder / "copy/Sources/Rule.swift"


@pytest.mark.parametrize(
    ("anchor", "expected"),
    [
        ("before = 'first(a, b)'", RULE.replace("    first", f"{BUG}\n    first")),
        ("after = 'first(a, b)'", RULE.replace("b)\n", f"b)\n{BUG}\n")),
        ("replace = 'first( a,b )'", RULE.replace("first(a,\n        b)", BUG)),
        ("", f"{RULE}\n{BUG}\n"),
    ],
)
def test_code_is_inserted_into_the_copy_only(tmp_path, anchor, expected):
    assert plant(tmp_path, edit(anchor)).read_text() == expected
    assert (tmp_path / "Sources/Rule.swift").read_text() == RULE


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        (edit("after = 'third()'"), "wrong-rule: Sources/Rule.swift lacks this anchor. Set `after`"),
        (edit("replace = 'irst(a'"), "lacks this anchor"),
        (edit("before = 'second()'"), "in lines 4, 5. Extend `before`"),
        (edit("", file="Sources/Gone.swift"), "Gone.swift does not exist. Set `file`"),
        (edit("replace = 'first(a'") + edit("replace = 'a, b'"), "another bug replaces this code"),
        (edit("afer = 'first'"), "a key is missing or unknown.*afer"),
        (edit("", code="planted(.otherRule)"), "no edit contains planted"),
        ("seeds = 2", "Simulation/Planted/a.toml: Cannot overwrite"),
    ],
)
def test_entry_that_does_not_fit_is_refused(tmp_path, edits, message):
    with pytest.raises(SystemExit, match=message):
        plant(tmp_path, edits)


def test_copy_keeps_unchanged_files_and_loses_deleted_ones(tmp_path):
    rule = plant(tmp_path, edit(""))
    written = rule.stat().st_mtime_ns
    rule.with_name("Deleted.swift").touch()
    plant(tmp_path, edit(""))
    assert rule.stat().st_mtime_ns == written
    assert not rule.with_name("Deleted.swift").exists()
