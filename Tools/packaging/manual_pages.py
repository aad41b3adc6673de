"""Converts the help of `leasehold` to manual pages."""

import functools
import re
import time

from release import SUMMARY

#: A line of a list of commands or flags.
ROW = re.compile(r"  (\S+(?: \S+)*)  +(\S.*)")
AFTER_DESCRIPTION = re.compile(r"Flags:\n|\w+ flags:\n|Example")


def escape(text):
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq").replace("`", r"\(ga")
    text = re.sub(r"[^\x00-\x7f]", lambda match: rf"\[u{ord(match[0]):04X}]", text)
    return r"\&" + text if text.startswith(".") else text


def convert_paragraph(lines):
    """Indented lines are commands, so they keep their layout."""
    result, is_literal = [], False
    for line in lines:
        if line.startswith("  ") != is_literal:
            is_literal = not is_literal
            result += [".RS 2", ".EX"] if is_literal else [".EE", ".RE"]
        result.append(escape(line.removeprefix("  ")))
    return result + ([".EE", ".RE"] if is_literal else [])


def convert(name, summary, help_text, release, see_also):
    date = time.strftime("%Y-%m-%d", time.gmtime(release.time))
    usage = re.search(r"^Usage: (.*)", help_text, re.MULTILINE)[1]
    page = [f'.TH {name.upper()} 1 {date} "Leasehold {release.version}" "Leasehold Manual"']
    page += [".SH NAME", rf"{escape(name)} \- {escape(summary)}", ".SH SYNOPSIS", escape(usage), ".SH DESCRIPTION"]
    # The help has its flags first, but a manual page has its whole description before the options.
    for block in sorted(help_text.strip().split("\n\n"), key=lambda block: bool(AFTER_DESCRIPTION.match(block))):
        first, *rest = lines = block.splitlines()
        rows = [ROW.fullmatch(line) for line in re.sub(r"\n {8,}", " ", block).splitlines()[1:]]
        if first.startswith("Usage: "):
            continue
        if example := re.fullmatch(r"Example(?:, (.*))?:", first):
            condition = [f"{example[1][0].upper()}{example[1][1:]}:"] if example[1] else []
            page += [".SH EXAMPLE", *convert_paragraph(condition + rest)]
        elif first.endswith(":") and rows and all(rows):
            page.append(".SH OPTIONS" if first == "Flags:" else f".SS {escape(first[:-1])}")
            for row in rows:
                page += [".TP", rf"\fB{escape(row[1])}\fR", escape(row[2])]
        else:
            page += ([] if page[-1].startswith(".SH") else [".PP"]) + convert_paragraph(lines)
    return "\n".join([*page, ".SH SEE ALSO", see_also, ""])


@functools.cache
def manual_pages(release):
    """The text of each page, by its name: `leasehold`, and one for each command, such as `leasehold-node-list`."""
    overview = release.output("help")
    see_also = r"Each command has a page, such as \fBleasehold\-serve\fR(1)."
    pages = {"leasehold": convert("leasehold", SUMMARY, overview, release, see_also)}
    for row in filter(None, map(ROW.fullmatch, overview.splitlines())):
        words = row[1].split()
        name = "-".join(["leasehold", *words])
        pages[name] = convert(name, row[2].rstrip("."), release.output(*words, "--help"), release, r"\fBleasehold\fR(1)")
    return pages
