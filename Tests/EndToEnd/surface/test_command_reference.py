"""Generates the manual's command reference from the help, and fails if the page differs."""

import os
import re
import textwrap

from harness.command_line import CommandLine
from harness.paths import TOP
from harness.surface import FLAG_HEADING, flags_of, rows

PAGE = TOP / "Tools/manual/reference/commands.md"
UPDATE = "UPDATE_SURFACE=1 Tests/EndToEnd/run --debug surface"
INTRODUCTION = f"""# Commands

<!-- This page is generated. To update it: {UPDATE} -->

Look up a command of `leasehold`. This is the text of `leasehold COMMAND --help`. See also
[Exit codes](error-codes.md#exit-codes), [JSON output](json-output.md) and [Configuration](configuration.md).
Most examples need a running `leasehold dev`."""
COMMON_FLAGS = ("--endpoints", "--timeout", "--tls", "--credential-file", "--output", "--help")


def prose(text):
    """Marks flags and variables as code, and escapes what Markdown would interpret."""
    text = re.sub(r"(?<![\w-])--[a-z][a-z-]*|\b[A-Z]+_[A-Z_0-9]+", r"`\g<0>`", text)
    return re.sub(r"[*\[]", r"\\\g<0>", text).replace("<", "&lt;")


def code(text, language="text"):
    return f"```{language}\n{textwrap.dedent(text)}\n```"


def table(flags, title="Flag"):
    cells = ((f"`{flag}`".replace("|", "` or `"), prose(meaning).replace("|", r"\|")) for flag, meaning in flags)
    return f"| {title} | Meaning |\n|---|---|" + "".join(f"\n| {flag} | {meaning} |" for flag, meaning in cells)


def paragraphs(help_text, common):
    for paragraph in help_text.strip().split("\n\n"):
        heading, _, rest = paragraph.partition("\n")
        if heading.startswith("Usage: "):
            yield code(paragraph.removeprefix("Usage: "))
        elif group := FLAG_HEADING.match(heading):
            flags = rows(rest)
            assert len(flags) == len(re.findall(r"^  -", rest, re.MULTILINE)), rest
            if own := [row for row in flags if row not in common]:
                yield table(own, f"{group[1]} flag" if group[1] else "Flag")
            if shared := [f"`{row[0].split()[0]}`" for row in flags if row in common]:
                yield f"[Common flags](#common-flags): {'all' if len(shared) == len(common) else ', '.join(shared)}."
        elif heading.startswith("Example"):
            heading = heading.replace(", while leasehold dev runs", "").replace(", and", ", if")
            yield from (prose(heading), code(rest, "sh"))
        else:
            yield code(paragraph) if re.search(r"^  ", paragraph, re.MULTILINE) else prose(paragraph)


def test_command_reference_has_the_help_of_every_command(stage):
    line = CommandLine(stage.binary, "")
    common = [row for row in flags_of(line.table("get", "--help")) if row[0].split()[0] in COMMON_FLAGS]
    parts = [INTRODUCTION, "## Common flags", table(common)]
    for group in filter(rows, line.table("help").split("\n\n")):
        parts.append(f"## {group.split(':')[0]}")
        for name, _ in rows(group):
            parts += [f"### {name}", *paragraphs(line.table(*name.split(), "--help"), common)]
    page = "\n\n".join(parts) + "\n"
    if os.environ.get("UPDATE_SURFACE"):
        PAGE.write_text(page)
    assert PAGE.read_text().splitlines() == page.splitlines(), f"the help has changed: run {UPDATE}"
