"""Finds the examples of the documentation by their IDs, on whichever page they are. ../README.md describes the convention."""

import functools
import pathlib
import re
import textwrap
from typing import NamedTuple

from harness.paths import TOP

MANUAL = TOP / "Tools/manual"
_BLOCK_OR_PROCEDURE = re.compile(
    r"^ *```(?P<language>\w*)(?P<rest>[^\n]*)\n(?P<code>.*?)^ *```|^ *<!-- id=(?P<procedure>\S+) -->$", re.DOTALL | re.MULTILINE
)
_SECTION = re.compile(r"(?:```.*?```|(?!^#+ ).)*", re.DOTALL | re.MULTILINE)


class Example(NamedTuple):
    """A block of code, or the steps of a procedure. The ID is empty if the page gives none."""

    id: str
    language: str
    code: str
    place: str


def parse(text: str, page: str) -> list[Example]:
    found = []
    for match in _BLOCK_OR_PROCEDURE.finditer(text):
        line = text.count("\n", 0, match.start()) + 1
        place = f"{page}:{line}"
        if match["procedure"]:
            found.append(Example(match["procedure"], "markdown", _SECTION.match(text, match.end())[0], place))
        else:
            label = re.fullmatch(r"(?: id=([a-z0-9-]+(?:\.[a-z]+)?))?", match["rest"])
            assert label, f"{place}: expected a language and an ID, such as ```sh id=lock-revoke"
            found.append(Example(label[1] or "", match["language"], textwrap.dedent(match["code"]), place))
    return found


def pages() -> list[pathlib.Path]:
    """The pages whose examples need a test."""
    return [TOP / "README.md", *sorted(MANUAL.rglob("*.md")), *sorted(TOP.glob("Tools/clients/*/README.md"))]


def examples_on(page: pathlib.Path) -> list[Example]:
    return parse(page.read_text(encoding="utf-8"), str(page.relative_to(TOP)))


@functools.cache
def all_examples() -> list[Example]:
    """The examples of `pages()`, and those with an ID on the pages for contributors."""
    folders = ("Tests", "Tools", "Simulation", ".github")
    others = {page for folder in folders for page in (TOP / folder).rglob("*.md")} - set(pages())
    found = [each for page in pages() for each in examples_on(page)]
    return found + [each for page in sorted(others) if " id=" in page.read_text() for each in examples_on(page) if each.id]


def example(id: str) -> str:
    """The code with this ID."""
    found = [each for each in all_examples() if each.id == id]
    assert len(found) == 1, f"{len(found)} examples have the ID {id}"
    return found[0].code


def variants(name: str) -> list[Example]:
    """The example with this ID, or its versions in several languages, such as `lock.go` and `lock.python` for `lock`."""
    found = [each for each in all_examples() if name in (each.id, each.id.partition(".")[0])]
    assert found, f"no example has the ID {name}"
    return found
